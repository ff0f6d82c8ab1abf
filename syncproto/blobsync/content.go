package blobsync

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
)

// maxVerifiedAtOpen is the size up to which Open verifies a blob before the first byte is read.
const maxVerifiedAtOpen = 4 << 20

// Open is [Replicator.Fetch] followed by [blob.Store.Open]. A corrupt blob of up to 4 MiB is replaced first, or the
// error has code corrupt. For a larger one, reading it from start to end gives that error in place of the last bytes.
func (r *Replicator) Open(ctx context.Context, id blob.ID) (blob.Reader, error) {
	defer r.Hold(id.Owner)()
	if err := r.Fetch(ctx, id); err != nil {
		return nil, err
	}
	if id.Size <= maxVerifiedAtOpen {
		if err := r.Verify(ctx, id); err != nil && (r.cfg.Shared || r.Fetch(ctx, id) != nil) {
			return nil, err
		}
	}
	r.touch(id)
	content, err := r.cfg.Store.Open(ctx, id)
	if err != nil {
		return nil, err
	}
	onCorrupt := func(cause error) error { return r.quarantine(ctx, id, cause) }
	return &verifyingReader{Reader: content, next: blob.Verified(id, content), id: id, onCorrupt: onCorrupt}, nil
}

// ReadAll returns the verified content of a blob. The errors are those of [Replicator.Open].
func (r *Replicator) ReadAll(ctx context.Context, id blob.ID) ([]byte, error) {
	content, err := r.Open(ctx, id)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	return io.ReadAll(content)
}

// A verifyingReader verifies a blob that is read from its start.
type verifyingReader struct {
	blob.Reader
	next      io.Reader
	id        blob.ID
	onCorrupt func(error) error
}

func (v *verifyingReader) Read(p []byte) (int, error) {
	n, err := v.next.Read(p)
	if crm.CodeOf(err) == crm.CodeCorrupt {
		err = errors.Join(err, v.onCorrupt(err))
	}
	return n, err
}

func (v *verifyingReader) Seek(offset int64, whence int) (int64, error) {
	at, err := v.Reader.Seek(offset, whence)
	if v.next = v.Reader; at == 0 {
		v.next = blob.Verified(v.id, v.Reader)
	}
	return at, err
}

// UploadLifetime is how long a client's unfinished upload is kept after its last write.
const UploadLifetime = 24 * time.Hour

// Suffixes of names in the staging directory. A blob from another node has its ID as its name.
const (
	uploadSuffix  = "_upload"  // after the owner
	corruptSuffix = ".corrupt" // after the ID
)

// An Upload is content that a client sends to this node in any number of requests. Its hash is not known until the
// end. It is safe for concurrent use.
type Upload struct {
	r     *Replicator
	owner crm.RecordID
}

// Upload returns the unfinished upload of an owner, which may be empty.
func (r *Replicator) Upload(owner crm.RecordID) Upload { return Upload{r, owner} }

// Size returns the number of bytes stored.
func (u Upload) Size() (int64, error) {
	return u.r.cfg.Dir.Staging().Size(u.owner.String() + uploadSuffix)
}

// ErrOffset means that an [Upload] does not have the expected size, because another request has changed it.
var ErrOffset = errors.New("the upload is at another offset")

// Append stores b durably. The error is [ErrOffset] unless the upload has offset bytes, or may have code disk_full.
func (u Upload) Append(offset int64, b []byte) error {
	return u.at(offset, func(p *blob.Partial) error {
		_, err := p.Write(b)
		return err
	})
}

// Commit moves the content into the store, like [Replicator.Put]. It also returns the first 512 bytes, which show the
// media type. The error is [ErrOffset] unless the upload has size bytes.
func (u Upload) Commit(ctx context.Context, size int64) (id blob.ID, head []byte, err error) {
	head = make([]byte, min(size, 512))
	err = u.at(size, func(p *blob.Partial) (err error) {
		if _, err = p.ReadAt(head, 0); err == nil {
			id, err = u.r.commit(ctx, p, u.owner)
		}
		return err
	})
	return id, head, err
}

func (u Upload) at(offset int64, fn func(*blob.Partial) error) error {
	mu := &u.r.appends[int(u.owner[len(u.owner)-1])%len(u.r.appends)]
	mu.Lock()
	defer mu.Unlock()
	if size, err := u.Size(); err != nil || size != offset {
		return cmp.Or(err, ErrOffset)
	}
	p, err := u.r.cfg.Dir.Staging().Open(u.owner.String() + uploadSuffix)
	if err != nil {
		return err
	}
	return errors.Join(fn(p), p.Close())
}
