package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/tradepost-crm/tradepost/internal/egress"
)

// A location is a parsed Settings.Target.
type location struct {
	name           string   // for messages and labels: the directory, or s3://bucket/prefix
	endpoint       *url.URL // nil for a directory
	bucket, prefix string
	region         string
}

// parseLocation parses a target. Its errors never quote the URL, which may contain secrets.
func parseLocation(text string) (location, error) {
	if filepath.IsAbs(text) {
		return location{name: filepath.Clean(text)}, nil
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "s3" || u.Host == "" || u.User != nil {
		return location{}, errors.New("must be an absolute path or s3://bucket/prefix, without credentials")
	}
	q := u.Query()
	for key := range q {
		if key != "endpoint" && key != "region" {
			return location{}, fmt.Errorf("unknown parameter %q: only endpoint and region are supported", key)
		}
	}
	endpoint, err := url.Parse(cmp.Or(q.Get("endpoint"), "https://s3.amazonaws.com"))
	if err != nil || endpoint.Scheme != "https" && endpoint.Scheme != "http" || endpoint.Host == "" || endpoint.User != nil || strings.Trim(endpoint.Path, "/") != "" {
		return location{}, errors.New("the endpoint must be a URL such as https://s3.example.com:9000")
	}
	prefix := strings.TrimLeft(strings.TrimRight(u.Path, "/")+"/", "/")
	return location{name: strings.TrimRight("s3://"+u.Host+"/"+prefix, "/"), endpoint: endpoint, bucket: u.Host, prefix: prefix, region: q.Get("region")}, nil
}

// A bucket stores objects on an S3-compatible server.
type bucket struct {
	location
	client *minio.Client
}

func openBucket(loc location, credentialsFile string, allowed []netip.Prefix) (bucket, error) {
	keys := credentials.NewEnvAWS()
	if credentialsFile != "" {
		keys = credentials.NewFileAWSCredentials(credentialsFile, "")
	}
	client, err := minio.New(loc.endpoint.Host, &minio.Options{Creds: keys, Secure: loc.endpoint.Scheme == "https", Region: loc.region, Transport: egress.Transport(allowed), MaxRetries: 3})
	return bucket{loc, client}, err
}

func (b bucket) put(ctx context.Context, name string, r io.Reader, size int64) error {
	// Buckets with object lock require the MD5.
	_, err := b.client.PutObject(ctx, b.bucket, b.prefix+name, r, size, minio.PutObjectOptions{SendContentMd5: true})
	return err
}

func (b bucket) get(ctx context.Context, name string) (io.ReadCloser, error) {
	r, _, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.bucket, b.prefix+name, minio.GetObjectOptions{})
	if minio.ToErrorResponse(err).Code == "NoSuchKey" {
		return nil, fs.ErrNotExist
	}
	return r, err
}

func (b bucket) list(ctx context.Context) (names []string, err error) {
	for o := range b.client.ListObjects(ctx, b.bucket, minio.ListObjectsOptions{Prefix: b.prefix}) {
		names, err = append(names, strings.TrimPrefix(o.Key, b.prefix)), cmp.Or(err, o.Err)
	}
	return names, cmp.Or(err, ctx.Err())
}

func (b bucket) remove(ctx context.Context, name string) error {
	return b.client.RemoveObject(ctx, b.bucket, b.prefix+name, minio.RemoveObjectOptions{})
}
