package datadir

import (
	"encoding/json"
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/blob/s3blob"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/internal/s3"
	"github.com/tradepost-crm/tradepost/server/config"
)

const (
	// BlobsDir holds file content; see [blob.Dir].
	BlobsDir = "blobs"
	// BucketFile names the bucket that has a master's file content, if one does. It lets commands find the content
	// without the master's settings.
	BucketFile = "bucket.json"
)

// Blobs returns the blob directory of the node in dir.
func Blobs(dir string) blob.Dir { return blob.Dir(filepath.Join(fscrypt.DataPath(dir), BlobsDir)) }

// BucketOf returns the bucket that s configures, or the zero value. Each cluster has its own prefix, because its
// masters delete the objects there that no record needs.
func BucketOf(s config.Settings, id Identity) s3blob.Settings {
	if s.Files.Bucket == "" || id.Role != auth.RoleMaster {
		return s3blob.Settings{}
	}
	return s3blob.Settings{Bucket: s3.Join(s.Files.Bucket, id.Cluster), CredentialsFile: absolute(s.Files.CredentialsFile)}
}

// OpenBlobs returns the store of the node in dir: an [*s3blob.Store], or its [blob.Dir] if bucket is the zero value.
func OpenBlobs(dir string, bucket s3blob.Settings, allowed []netip.Prefix) (blob.Store, error) {
	if bucket.Bucket == "" {
		return Blobs(dir), nil
	}
	return s3blob.Open(bucket, Blobs(dir), allowed)
}

// LastBlobs returns the store that the stopped node in dir last used.
func LastBlobs(dir string) (blob.Store, error) {
	var bucket s3blob.Settings
	path := filepath.Join(dir, BucketFile)
	b, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(b, &bucket)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, Errorf("find file content", path, "%v; start the node once to write the file again", err)
	}
	return OpenBlobs(dir, bucket, config.AllNetworks)
}

// SaveBucket writes the [BucketFile] of dir. The zero value writes none, and is an error with code invalid if the file
// exists, because the master would run without its files.
func SaveBucket(dir string, bucket s3blob.Settings) error {
	path := filepath.Join(dir, BucketFile)
	if bucket.Bucket != "" {
		b, _ := json.Marshal(bucket) // it has only strings
		return atomicfile.Write(path, b, 0o600)
	}
	if !Missing(path) {
		return config.Invalid("files.bucket", "not set, but this master's file content is in the bucket that %s names; "+
			"set it again, or see \"Stop using a bucket\" in docs/operations/files.md", path)
	}
	return nil
}
