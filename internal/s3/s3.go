// Package s3 stores objects under one prefix of an S3-compatible bucket. Backups and file content use it.
package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/tradepost-crm/tradepost/internal/dirowner"
	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/internal/flow"
)

// stallTimeout is how long a request may move no bytes.
const stallTimeout = 2 * time.Minute

// maxDocumentBytes limits a response other than an object. A page of a listing has at most 1,000 names.
const maxDocumentBytes = 4 << 20

// limitedTransport limits the responses that the client parses as XML.
type limitedTransport struct{ http.RoundTripper }

func (t limitedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if isObject := r.Method == http.MethodGet && r.URL.RawQuery == "" && resp.StatusCode/100 == 2; !isObject {
		resp.Body = http.MaxBytesReader(nil, resp.Body, maxDocumentBytes)
	}
	return resp, nil
}

// A Bucket is a prefix in a bucket. It is safe for concurrent use. The error for a missing object is [fs.ErrNotExist].
type Bucket struct {
	client         *minio.Client
	bucket, prefix string
}

// Open returns the bucket at s3://bucket/prefix?endpoint=URL&region=NAME without accessing it. credentialsFile has the
// format of ~/.aws/credentials; if it is "", the AWS_ environment variables are used. The bucket connects to a private
// address only if a prefix in allowed contains it. Errors never quote the URL, which may contain secrets.
func Open(location, credentialsFile string, allowed []netip.Prefix) (Bucket, error) {
	return OpenAs(dirowner.Unchanged, location, credentialsFile, allowed)
}

// fileCredentials reads a credentials file, and runs its credential_process, with the given rights.
type fileCredentials struct {
	credentials.Provider
	rights dirowner.Rights
}

func (f fileCredentials) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	return dirowner.With(f.rights, func() (credentials.Value, error) { return f.Provider.RetrieveWithCredContext(c) })
}

// OpenAs is [Open] with the rights with which credentialsFile is used.
func OpenAs(rights dirowner.Rights, location, credentialsFile string, allowed []netip.Prefix) (Bucket, error) {
	u, err := url.Parse(location)
	if err != nil || u.Scheme != "s3" || u.Host == "" || u.User != nil {
		return Bucket{}, errors.New("must be s3://bucket/prefix, without credentials")
	}
	q := u.Query()
	for key := range q {
		if key != "endpoint" && key != "region" {
			return Bucket{}, fmt.Errorf("unknown parameter %q: only endpoint and region are supported", key)
		}
	}
	endpoint, err := url.Parse(cmp.Or(q.Get("endpoint"), "https://s3.amazonaws.com"))
	if err != nil || endpoint.Scheme != "https" && endpoint.Scheme != "http" ||
		endpoint.Host == "" || endpoint.User != nil || strings.Trim(endpoint.Path, "/") != "" {
		return Bucket{}, errors.New("the endpoint must be a URL such as https://s3.example.com:9000")
	}
	keys := credentials.NewEnvAWS()
	if credentialsFile != "" {
		keys = credentials.New(fileCredentials{&credentials.FileAWSCredentials{Filename: credentialsFile}, rights})
	}
	transport := egress.Transport(allowed)
	transport.DisableCompression = true
	dial := transport.DialContext
	transport.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return flow.Watch(c, stallTimeout), nil
	}
	client, err := minio.New(endpoint.Host, &minio.Options{
		Creds: keys, Secure: endpoint.Scheme == "https", Region: q.Get("region"), Transport: limitedTransport{transport}, MaxRetries: 3,
	})
	return Bucket{client, u.Host, strings.TrimLeft(strings.TrimRight(u.Path, "/")+"/", "/")}, err
}

// Join appends a name to the path of a location, and keeps its parameters.
func Join(location, name string) string {
	path, parameters, _ := strings.Cut(location, "?")
	return strings.TrimSuffix(strings.TrimRight(path, "/")+"/"+name+"?"+parameters, "?")
}

// String returns s3://bucket/prefix.
func (b Bucket) String() string { return strings.TrimRight("s3://"+b.bucket+"/"+b.prefix, "/") }

// Put stores size bytes of r atomically. It buffers up to 16 MiB.
func (b Bucket) Put(ctx context.Context, name string, r io.Reader, size int64) error {
	// Buckets with object lock require the MD5.
	_, err := b.client.PutObject(ctx, b.bucket, b.prefix+name, r, size, minio.PutObjectOptions{SendContentMd5: true})
	return wrapError(err)
}

// Get returns an object's content.
func (b Bucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	return b.GetFrom(ctx, name, 0)
}

// GetFrom returns an object's content from offset, which must be 0 or less than its size.
func (b Bucket) GetFrom(ctx context.Context, name string, offset int64) (io.ReadCloser, error) {
	var options minio.GetObjectOptions
	if offset > 0 {
		_ = options.SetRange(offset, 0) // the range is valid
	}
	r, _, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.bucket, b.prefix+name, options)
	return r, wrapError(err)
}

// Size returns an object's size in bytes.
func (b Bucket) Size(ctx context.Context, name string) (int64, error) {
	info, err := b.client.StatObject(ctx, b.bucket, b.prefix+name, minio.StatObjectOptions{})
	return info.Size, wrapError(err)
}

// Remove removes an object. A missing object is not an error.
func (b Bucket) Remove(ctx context.Context, name string) error {
	return wrapError(b.client.RemoveObject(ctx, b.bucket, b.prefix+name, minio.RemoveObjectOptions{}))
}

// An Object is an entry of a listing.
type Object struct {
	Name     string // relative to the listed directory
	StoredAt time.Time
}

// Objects yields the entries directly in dir, which is "" or ends with a slash. It stops after an error.
func (b Bucket) Objects(ctx context.Context, dir string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		for o := range b.client.ListObjectsIter(ctx, b.bucket, minio.ListObjectsOptions{Prefix: b.prefix + dir}) {
			if !yield(Object{strings.TrimPrefix(o.Key, b.prefix+dir), o.LastModified}, wrapError(o.Err)) || o.Err != nil {
				return
			}
		}
		if err := ctx.Err(); err != nil { // the listing may be incomplete
			yield(Object{}, err)
		}
	}
}

// List returns the names that Objects yields.
func (b Bucket) List(ctx context.Context, dir string) (names []string, err error) {
	for o, err := range b.Objects(ctx, dir) {
		if err != nil {
			return nil, err
		}
		names = append(names, o.Name)
	}
	return names, nil
}

func wrapError(err error) error {
	switch {
	case minio.ToErrorResponse(err).Code == "NoSuchKey":
		return fs.ErrNotExist
	case errors.Is(err, fs.ErrNotExist): // a missing credentials file must not be taken for a missing object
		return errors.New(err.Error())
	}
	return err
}
