// Package s3blob keeps the masters' blobs in an S3-compatible bucket.
package s3blob

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/s3"
)

// Settings locate a bucket.
type Settings struct {
	// where masters store file content: s3://bucket/prefix?endpoint=https://host&region=name;
	// empty: in each master's data directory
	Bucket string `yaml:"bucket" json:"bucket"`
	// S3 credentials in the format of ~/.aws/credentials; if empty, the AWS_ environment variables are used
	CredentialsFile string `yaml:"credentials_file" json:"credentials_file"`
}

// A Store is a [blob.Store] with one object per blob. It also takes over the blobs that a master stored in its
// directory before it had a bucket. If the bucket cannot be used, errors have code unavailable.
type Store struct {
	bucket s3.Bucket
	local  blob.Dir
}

// Open returns a store without accessing the bucket. No other cluster may use its prefix. The arguments and errors are
// those of [s3.Open].
func Open(s Settings, local blob.Dir, allowed []netip.Prefix) (*Store, error) {
	bucket, err := s3.Open(s.Bucket, s.CredentialsFile, allowed)
	if err != nil {
		return nil, err
	}
	return &Store{bucket, local}, nil
}

// String returns s3://bucket/prefix.
func (s *Store) String() string { return s.bucket.String() }

// Put implements [blob.Store].
func (s *Store) Put(ctx context.Context, id blob.ID, content io.Reader) error {
	content = blob.Verified(id, content)
	if _, err := content.Read(nil); crm.CodeOf(err) == crm.CodeCorrupt { // the client does not read empty content
		return err
	}
	return wrapError(s.bucket.Put(ctx, id.String(), content, id.Size))
}

// Open implements [blob.Store]. It first moves a blob that is only in the directory, because the masters take a blob
// that opens as durable.
func (s *Store) Open(ctx context.Context, id blob.ID) (blob.Reader, error) {
	if err := s.move(ctx, id); err != nil {
		return nil, err
	}
	size, err := s.bucket.Size(ctx, id.String())
	if err != nil {
		return nil, wrapError(err)
	}
	if size != id.Size {
		return nil, &crm.Error{Code: crm.CodeCorrupt, Op: "verify file content", Item: id.Owner.String(),
			Message: fmt.Sprintf("the bucket has %d bytes instead of %d", size, id.Size)}
	}
	o := &object{get: func(offset int64) (io.ReadCloser, error) { return s.bucket.GetFrom(ctx, id.String(), offset) }}
	return struct {
		*io.SectionReader
		io.Closer
	}{io.NewSectionReader(o, 0, size), o}, nil
}

// Delete implements [blob.Store].
func (s *Store) Delete(ctx context.Context, id blob.ID) error {
	return errors.Join(s.local.Delete(ctx, id), wrapError(s.bucket.Remove(ctx, id.String())))
}

// List implements [blob.Store]. It skips objects that are not blobs.
func (s *Store) List(ctx context.Context) iter.Seq2[blob.Info, error] {
	return func(yield func(blob.Info, error) bool) {
		local := map[blob.ID]bool{}
		for info, err := range s.local.List(ctx) {
			if local[info.ID] = true; !yield(info, err) || err != nil {
				return
			}
		}
		for o, err := range s.bucket.Objects(ctx, "") {
			if err != nil {
				yield(blob.Info{}, wrapError(err))
				return
			}
			if id, err := blob.ParseID(o.Name); err == nil && !local[id] && !yield(blob.Info{ID: id, StoredAt: o.StoredAt}, nil) {
				return
			}
		}
	}
}

// SetAside moves a corrupt object to the named file in the staging directory. An object that is intact when it is read
// again stays in the bucket.
func (s *Store) SetAside(ctx context.Context, id blob.ID, name string) error {
	r, err := s.bucket.Get(ctx, id.String())
	if err != nil {
		return wrapError(err)
	}
	defer r.Close()
	staging := s.local.Staging()
	if err := os.RemoveAll(staging.Path(name)); err != nil {
		return err
	}
	p, err := staging.Open(name)
	if err != nil {
		return err
	}
	_, err = io.Copy(p, io.LimitReader(r, id.Size+1))
	got, readErr := p.ID(id.Owner)
	if err := errors.Join(err, readErr, p.Sync(), p.Close()); err != nil || got == id {
		return errors.Join(err, p.Discard())
	}
	return wrapError(s.bucket.Remove(ctx, id.String()))
}

// marksDir has one object for each timeline that has used the store. Only its time matters.
const marksDir = "timelines/"

// MarkInUse records that a timeline uses the store now. It returns when another one last did, or the zero time.
func (s *Store) MarkInUse(ctx context.Context, timeline uint64) (otherAt time.Time, _ error) {
	name := strconv.FormatUint(timeline, 10)
	for o, err := range s.bucket.Objects(ctx, marksDir) {
		if err != nil {
			return otherAt, wrapError(err)
		}
		if o.Name != name && o.StoredAt.After(otherAt) {
			otherAt = o.StoredAt
		}
	}
	return otherAt, wrapError(s.bucket.Put(ctx, marksDir+name, strings.NewReader(name), int64(len(name))))
}

// RemoveMarks deletes what MarkInUse has stored.
func (s *Store) RemoveMarks(ctx context.Context) error {
	names, err := s.bucket.List(ctx, marksDir)
	for _, name := range names {
		err = errors.Join(err, s.bucket.Remove(ctx, marksDir+name))
	}
	return wrapError(err)
}

// MoveLocal moves every blob of the directory to the bucket, and returns their number. It can be interrupted and repeated.
func (s *Store) MoveLocal(ctx context.Context) (moved int, err error) {
	for info, err := range s.local.List(ctx) {
		if err == nil {
			err = s.move(ctx, info.ID)
		}
		if err != nil {
			return moved, err
		}
		moved++
	}
	return moved, nil
}

// move moves a blob to the bucket if it is in the directory. It drops a corrupt copy: the other masters move theirs.
func (s *Store) move(ctx context.Context, id blob.ID) error {
	r, err := s.local.Open(ctx, id)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = errors.Join(s.Put(ctx, id, r), r.Close())
	}
	if err != nil && crm.CodeOf(err) != crm.CodeCorrupt {
		return err
	}
	return s.local.Delete(ctx, id)
}

func wrapError(err error) error {
	if err == nil || errors.Is(err, fs.ErrNotExist) || crm.CodeOf(err) == crm.CodeCorrupt {
		return err
	}
	return &crm.Error{Code: crm.CodeUnavailable, Op: "access file content", Err: err,
		Message: "the masters cannot use their bucket; try again later, or check files.bucket and its credentials"}
}

// An object serves consecutive reads from one request.
type object struct {
	get func(offset int64) (io.ReadCloser, error)

	mu     sync.Mutex    // protects the fields below
	body   io.ReadCloser // nil if no request is open
	offset int64         // of the next byte of body
}

// ReadAt fills p, which must be within the object.
func (o *object) ReadAt(p []byte, offset int64) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	// The server may have closed an open request while a slow reader paused, so its failure is not final.
	if o.body != nil && o.offset == offset && o.read(p) == nil {
		return len(p), nil
	}
	o.closeBody()
	body, err := o.get(offset)
	if err == nil {
		o.body, o.offset = body, offset
		err = o.read(p)
	}
	if err != nil {
		o.closeBody()
		return 0, wrapError(errors.New(err.Error())) // the EOF of a connection must not be taken for truncated content
	}
	return len(p), nil
}

func (o *object) read(p []byte) error {
	n, err := io.ReadFull(o.body, p)
	o.offset += int64(n)
	return err
}

func (o *object) closeBody() {
	if o.body != nil {
		o.body.Close()
		o.body = nil
	}
}

func (o *object) Close() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closeBody()
	return nil
}
