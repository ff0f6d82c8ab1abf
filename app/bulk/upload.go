package bulk

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// An upload is a blob in the format of a jobfile.File. No record owns it, so a branch neither sends nor
// receives it, and a backup omits it.

const (
	// spaceCheckBytes is the number of uploaded bytes between checks of the free disk space.
	spaceCheckBytes = 64 << 20
	// deleteTimeout limits the deletion of a blob, which may be in a bucket.
	deleteTimeout = 10 * time.Second
)

func (fst *fileStore) blobs() *blobsync.Replicator { return fst.cfg.App.Env().Blobs }

func (e *jobEntry) hasUpload() bool { return e.upload != blob.ID{} }

// storeUpload encrypts and stores the file of a new job.
func (j *Jobs) storeUpload(ctx context.Context, entry *jobEntry, owner crm.RecordID, r io.Reader) error {
	if j.cfg.FetchKeys != nil {
		j.cfg.FetchKeys(ctx)
	}
	if err := j.cluster.checkSharedKey(); err != nil {
		return err
	}
	hash := sha256.New()
	plaintext := &uploadReader{Reader: io.TeeReader(r, hash), ctx: ctx, files: j.files}
	content, err := jobfile.EncryptReader(plaintext, j.cfg.Keys)
	if err == nil {
		entry.upload, err = j.files.blobs().Put(ctx, owner, content)
	}
	entry.File.Bytes, entry.File.SHA256 = plaintext.size, hex.EncodeToString(hash.Sum(nil))
	return err
}

// checkSharedKey returns an error if there are other masters, and they could not decrypt a blob.
func (c *cluster) checkSharedKey() error {
	if c == nil || c.cfg.CheckEncryption == nil {
		return nil
	}
	if masters, err := c.masters.Suffrage(); err != nil || len(masters) == 1 {
		return err
	}
	return c.cfg.CheckEncryption()
}

// An uploadReader fails when an upload gets too large for Config.MaxFileBytes or for the disk.
type uploadReader struct {
	io.Reader
	ctx           context.Context
	files         *fileStore
	size, checked int64 // bytes read, and bytes for which the disk has room
}

func (r *uploadReader) Read(p []byte) (int, error) {
	if r.size >= r.checked {
		if err := cmp.Or(r.ctx.Err(), r.files.checkFreeSpace(spaceCheckBytes)); err != nil {
			return 0, err
		}
		r.checked += spaceCheckBytes
	}
	n, err := r.Reader.Read(p)
	r.size += int64(n)
	if limit := r.files.cfg.MaxFileBytes; r.size > limit {
		return 0, &crm.Error{Code: crm.CodeTooLarge, Message: fmt.Sprintf("the file is larger than %d MiB; import it in parts", limit>>20)}
	}
	return n, err
}

// A jobUpload describes the upload of an open job.
type jobUpload struct {
	api.JobFile
	file    importer.File // without Open
	content blob.ID
	actor   string
}

// An uploadReaderAt reads the plaintext of an upload at any offset. It opens the blob on demand, so that a plan holds
// no file while it waits. It does not verify the blob's hash; each member of an archive has a checksum.
type uploadReaderAt struct {
	files *fileStore
	id    blob.ID

	mu        sync.Mutex
	content   blob.Reader // nil while it is closed
	plaintext io.ReaderAt
}

func (u *uploadReaderAt) ReadAt(p []byte, offset int64) (int, error) {
	if offset < 0 || offset > u.id.Size {
		return 0, io.EOF
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.content == nil {
		if err := u.open(); err != nil {
			return 0, diskError("import", err)
		}
	}
	n, err := u.plaintext.ReadAt(p, offset)
	if err != io.EOF {
		err = diskError("import", err)
	}
	return n, err
}

func (u *uploadReaderAt) open() error {
	content, err := u.files.blobs().Open(context.Background(), u.id) // see openUpload
	if err != nil {
		return err
	}
	if u.plaintext, err = jobfile.DecryptReaderAt(content, u.files.cfg.Keys); err != nil {
		return errors.Join(err, content.Close())
	}
	u.content = content
	return nil
}

func (u *uploadReaderAt) release() {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.content != nil {
		u.content.Close()
		u.content = nil
	}
}

// openUpload returns the plaintext of an upload. It has no context, because a plan outlives the request that made it.
func (fst *fileStore) openUpload(id blob.ID) (io.ReadCloser, error) {
	return fst.openBlob(context.Background(), id)
}

// openBlob returns the plaintext of an upload or a segment. A master downloads it first if needed.
func (fst *fileStore) openBlob(ctx context.Context, id blob.ID) (io.ReadCloser, error) {
	content, err := fst.blobs().Open(ctx, id)
	if err != nil {
		return nil, err
	}
	plaintext, err := jobfile.DecryptReader(content, fst.cfg.Keys)
	if err != nil {
		return nil, errors.Join(err, content.Close())
	}
	return struct {
		io.Reader
		io.Closer
	}{plaintext, content}, nil
}

// deleteBlob deletes a blob, if id is not zero. After a failure, the blob is collected later.
func (fst *fileStore) deleteBlob(id blob.ID) {
	if id == (blob.ID{}) {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), deleteTimeout)
	defer cancel()
	if err := fst.blobs().Delete(ctx, id); err != nil {
		fst.cfg.Logger.Warn("cannot delete an import file; it will be collected later", "error", err)
	}
}

// Upload stores a file as a new job. It rejects a file that has an unsupported type, is too large,
// exceeds the caller's quota, or would fill the node's data disk.
func (j *Jobs) Upload(ctx context.Context, name string, c app.Caller, r io.Reader) (api.Job, error) {
	name = name[strings.LastIndexAny(name, `/\`)+1:]
	if name == "" || len(name) > 255 {
		return api.Job{}, &crm.Error{Code: crm.CodeInvalid, Op: "upload", Item: "name", Message: "a file name is required, such as customers.csv"}
	}
	body := bufio.NewReaderSize(r, importer.HeadBytes)
	head, _ := body.Peek(importer.HeadBytes) // storeUpload will get the same read error and report it
	file := api.JobFile{Name: name, Archive: importer.IsArchive(name, head)}
	if err := importer.CheckFileType(name, head); err != nil && !file.Archive {
		return api.Job{}, err
	}
	release := func() {}
	defer func() { release() }()
	job := api.Job{State: api.JobUploaded, Actor: c.Actor, File: file}
	return j.create(ctx, "upload", c, job, func(entry *jobEntry, reserved *reservation) error {
		owner := blobOwner(entry.Timeline, entry.ID, 0)
		release = j.files.blobs().Hold(owner)
		return j.storeUpload(ctx, entry, owner, quotaReader{body, j.table, reserved})
	})
}
