package blobsync

import (
	"context"
	"io"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/internal/blob"
)

// syncInterval is the time between syncs of a partial blob, which bounds what a power loss repeats.
const syncInterval = 5 * time.Second

// An inbox gives all streams of a blob the same partial file. Streams can therefore overlap, as those of a broken
// connection and its replacement do, and a node can pass content on while it arrives.
type inbox struct {
	r    *Replicator
	mu   sync.Mutex // protects open and each incoming's users
	open map[blob.ID]*incoming
}

// An incoming is a blob that streams are using.
type incoming struct {
	r     *Replicator
	id    blob.ID
	users int
	grew  signal

	mu       sync.Mutex    // protects the rest; held during I/O
	partial  *blob.Partial // nil until it is needed
	stored   bool          // the store has the blob
	syncedAt time.Time
}

// acquire returns a blob and the number of its bytes that this node has. The caller must call release, even after an
// error.
func (b *inbox) acquire(ctx context.Context, id blob.ID) (in *incoming, size int64, err error) {
	b.mu.Lock()
	if b.open[id] == nil {
		b.open[id] = &incoming{r: b.r, id: id, syncedAt: time.Now()}
	}
	in = b.open[id]
	in.users++
	b.mu.Unlock()

	in.mu.Lock()
	in.stored, err = b.r.Has(ctx, id)
	in.mu.Unlock()
	if err == nil {
		size, err = in.size()
	}
	return in, size, err
}

func (b *inbox) release(in *incoming) {
	b.mu.Lock()
	in.users--
	unused := in.users == 0
	if unused {
		delete(b.open, in.id)
	}
	b.mu.Unlock()
	if unused && in.partial != nil {
		_ = in.partial.Close() // the hash detects bytes that were lost
	}
	b.r.tasks.changed.broadcast()
}

func (b *inbox) inUse(id blob.ID) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.open[id] != nil
}

func (in *incoming) size() (int64, error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.stored {
		return in.id.Size, nil
	}
	size, err := in.r.cfg.Dir.Staging().Size(in.id.String())
	return min(size, in.id.Size), err
}

func (in *incoming) openLocked() (err error) {
	if in.partial == nil {
		in.partial, err = in.r.cfg.Dir.Staging().Open(in.id.String())
	}
	return err
}

// write appends the bytes of p, which starts at offset, that the partial file lacks.
func (in *incoming) write(p []byte, offset int64) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.stored {
		return nil
	}
	if err := in.openLocked(); err != nil {
		return err
	}
	known := in.partial.Size() - offset
	if known < 0 { // another stream completed the blob with the wrong hash
		return errAbandoned
	}
	if _, err := in.partial.Write(p[min(known, int64(len(p))):]); err != nil {
		return err
	}
	in.grew.broadcast()
	if t := in.r.tasks.find(taskKey{in.id, down}); t != nil {
		t.offset.Store(in.partial.Size())
		t.moved.Add(int64(len(p)))
	}
	if time.Since(in.syncedAt) < syncInterval {
		return nil
	}
	in.syncedAt = time.Now()
	return in.partial.Sync()
}

// commit moves the complete blob into the store. The error has code corrupt if the hash is wrong.
func (in *incoming) commit(ctx context.Context) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.stored {
		if err := in.openLocked(); err != nil {
			return err
		}
		err := in.partial.Commit(ctx, in.r.cfg.Store, in.id)
		if in.partial, in.stored = nil, err == nil; err != nil {
			return err
		}
		in.r.tracker.added(in.id)
	}
	in.r.touch(in.id)
	in.r.tasks.downloaded(in.id)
	return nil
}

// awaitBeyond waits until this node has more than offset bytes, and returns how many.
func (in *incoming) awaitBeyond(ctx context.Context, offset int64) (int64, error) {
	for ctx.Err() == nil {
		grew := in.grew.next()
		if size, err := in.size(); size > offset || err != nil {
			return size, err
		}
		wait(ctx, grew, time.Time{})
	}
	return 0, ctx.Err()
}

// A source reads a blob from its partial file, or from the store once it is there.
type source struct {
	in      *incoming
	content blob.Reader // nil until the store is first read
}

func (s *source) readAt(ctx context.Context, p []byte, offset int64) (err error) {
	if s.content == nil {
		if ok, err := s.in.readPartial(p, offset); ok || err != nil {
			return err
		}
		content, err := s.in.r.cfg.Store.Open(ctx, s.in.id)
		if err != nil {
			return err
		}
		s.content = content
		if _, err := content.Seek(offset, io.SeekStart); err != nil {
			return err
		}
	}
	_, err = io.ReadFull(s.content, p) // reads are consecutive, and ReadAt would cost a bucket one request each
	return err
}

func (s *source) close() {
	if s.content != nil {
		_ = s.content.Close() // it was only read
	}
}

// readPartial fills p from the partial file. It returns false if the blob has moved to the store.
func (in *incoming) readPartial(p []byte, offset int64) (bool, error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.stored {
		return false, nil
	}
	if err := in.openLocked(); err != nil {
		return false, err
	}
	_, err := in.partial.ReadAt(p, offset)
	return true, err
}
