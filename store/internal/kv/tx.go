package kv

import (
	"slices"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"
)

// ErrNotWritable is wrapped by the error for a write in a read transaction.
var ErrNotWritable = berrors.ErrTxNotWritable

// A Tx is a transaction. It sees a snapshot from its start and its own writes, and belongs to one goroutine.
type Tx struct {
	f           *File
	bolt        *bolt.Tx // read-only if there is a snapshot
	writable    bool
	id          int       // number of the last commit that the transaction sees or, if it is writable, of its own
	snapshot    *snapshot // the buffers on top of bolt; nil without a write-ahead log, and after BeginDirect
	draft       *draft    // the writes of a writable transaction that has a snapshot
	logErr      error     // why draft cannot be committed
	topBuckets  []*Table  // the few top-level buckets opened so far
	spareTables []Table   // allocated but not yet in use; many reads are served from caches and open none
	done        bool
	copyable    bool // the bbolt transaction holds everything; see BeginCopy

	readerCount *atomic.Int64 // counter of open read transactions, to decrement when this one ends; see readTxTracker
}

// Begin starts a transaction, which the caller must end with Commit or Rollback. A writable transaction waits for
// the previous one to end.
func (f *File) Begin(writable bool) (*Tx, error) { return f.begin(writable, false) }

func (f *File) begin(writable, direct bool) (*Tx, error) {
	t := &Tx{f: f, writable: writable}
	opened := false
	if writable {
		f.waiting.Add(1)
		f.writerMu.Lock()
		f.waiting.Add(-1)
		defer func() {
			if !opened { // also if a Disk hook panics
				f.writerMu.Unlock()
			}
		}()
		if err := f.ensureWritable("begin"); err != nil {
			return nil, err
		}
		if direct {
			if err := f.stopLog(); err != nil {
				return nil, f.WrapError("begin", err)
			}
		} else if f.wal != nil && f.bolt != nil && !f.opts.ReadOnly {
			t.logErr = f.wal.prepare()
		}
	}
	f.swapMu.RLock()
	if err := t.open(direct); err != nil {
		f.swapMu.RUnlock()
		return nil, f.WrapError("begin", err)
	}
	if opened = true; !writable {
		t.readerCount = f.readers.enter()
	}
	return t, nil
}

// open begins the bbolt transaction and finds the buffers that belong to it.
func (t *Tx) open(direct bool) (err error) {
	w := t.f.wal
	if w == nil {
		if t.bolt, err = t.f.beginBolt(t.writable); err == nil {
			t.id = t.bolt.ID()
		}
		return err
	}
	if t.writable && t.f.opts.ReadOnly {
		return berrors.ErrDatabaseReadOnly
	}
	if direct {
		return w.openDirect(t)
	}
	for {
		t.snapshot = w.current.Load()
		if t.bolt, err = t.f.beginBolt(false); err != nil {
			return err
		}
		if w.current.Load().epoch == t.snapshot.epoch { // otherwise bbolt may be newer than the buffers
			break
		}
		if err := t.bolt.Rollback(); err != nil {
			return err
		}
	}
	if t.id = t.snapshot.commitAt(t.bolt.ID()); t.writable {
		t.id, t.draft = t.id+1, newDraft(t.snapshot.active, w.scratch)
	}
	return nil
}

// activeBuffer returns the newest buffer of a transaction that has a snapshot.
func (t *Tx) activeBuffer() buffer {
	if t.draft != nil {
		return t.draft.buffer
	}
	return t.snapshot.active
}

// beginBolt begins a bbolt transaction. The caller must hold f.swapMu, and also f.writerMu if writable.
func (f *File) beginBolt(writable bool) (*bolt.Tx, error) {
	if f.bolt == nil {
		return nil, berrors.ErrDatabaseNotOpen
	}
	return f.bolt.Begin(writable)
}

func (t *Tx) end() {
	t.done = true
	if t.bypassesLog() {
		t.f.wal.endDirect()
	}
	if t.readerCount != nil {
		t.readerCount.Add(-1)
	}
	t.f.swapMu.RUnlock()
	if t.writable {
		t.f.writerMu.Unlock()
	}
}

// Writable reports whether the transaction may write.
func (t *Tx) Writable() bool { return t.writable }

// Logged reports whether the transaction is writable and commits to a write-ahead log.
func (t *Tx) Logged() bool { return t.draft != nil }

// Done reports whether the transaction has ended.
func (t *Tx) Done() bool { return t.done }

// ID returns the number of the last commit that the transaction sees or, if it is writable, of its own.
func (t *Tx) ID() int { return t.id }

// Size returns the size of the bbolt file as the transaction sees it, in bytes.
func (t *Tx) Size() int64 { return t.bolt.Size() }

// BlocksAWriter reports whether another writable transaction is waiting for this one to end.
func (t *Tx) BlocksAWriter() bool { return t.f.waiting.Load() > 0 }

// Rollback ends the transaction without effect. After Commit it does nothing.
func (t *Tx) Rollback() error {
	if t.done {
		return nil
	}
	err := t.bolt.Rollback()
	t.end()
	return t.f.WrapError("roll back", err)
}

// NeedsCommit reports whether Commit would write anything. With a write-ahead log, a transaction without writes
// does not, and leaves its ID to the next one.
func (t *Tx) NeedsCommit() bool {
	return t.writable && !t.done && (t.draft == nil || !t.draft.isEmpty())
}

// Commit makes a writable transaction durable and always ends it. On error, none of the writes are in the file.
// The exception is code unsynced: the writes are then visible but may not be durable.
func (t *Tx) Commit() (CommitStats, error) {
	if t.done || !t.writable {
		return CommitStats{}, t.f.WrapError("commit", ErrNotWritable)
	}
	if !t.NeedsCommit() {
		return CommitStats{}, t.Rollback()
	}
	stats, err := t.commitAndEnd()
	return stats, t.f.WrapError("commit", err)
}

// commitAndEnd commits the bbolt transaction and ends this one, even if a Disk hook panics.
func (t *Tx) commitAndEnd() (CommitStats, error) {
	defer func() {
		_ = t.bolt.Rollback() // cleans up after a failure that bbolt did not roll back; otherwise a no-op
		t.end()
	}()
	if t.draft != nil {
		return t.commitToLog()
	}
	before, start := t.bolt.Stats(), time.Now()
	err := t.f.opts.Disk.runWithHooks(DiskCommit, t.f.path, t.writeAndSync)
	after := t.bolt.Stats()
	return CommitStats{
		Duration: time.Since(start),
		Write:    after.GetWriteTime() - before.GetWriteTime(),
		Pages:    int(after.GetWrite() - before.GetWrite()),
	}, err
}

// commitToLog commits the draft to the write-ahead log.
func (t *Tx) commitToLog() (CommitStats, error) {
	if t.logErr != nil {
		return CommitStats{}, t.logErr
	}
	start := time.Now()
	err := t.f.opts.Disk.runWithHooks(DiskCommit, t.f.path, func() error { return t.f.wal.commit(t.draft) })
	took := time.Since(start)
	return CommitStats{Duration: took, Write: took, LogBytes: len(t.draft.record)}, err
}

// writeAndSync writes and syncs the pages of the transaction.
func (t *Tx) writeAndSync() error {
	f, id := t.f, t.bolt.ID()
	if t.bypassesLog() {
		if err := putLogPosition(t.bolt, logPosition{commit: t.id}); err != nil {
			return err
		}
	}
	if err := f.commitBolt(t.bolt); err != nil {
		if f.commitVisible(id) {
			return f.markUnsynced(err)
		}
		return err
	}
	if !f.opts.usesSyncHook() {
		return nil
	}
	return f.finalSync(func() error { return f.sync(f.path) })
}

// commitVisible reports whether new transactions see the commit with the given bbolt transaction ID.
func (f *File) commitVisible(id int) bool {
	b, err := f.bolt.Begin(false)
	if err != nil {
		return false
	}
	defer b.Rollback()
	return b.ID() == id
}

// Table opens a top-level bucket. If it is missing, Table panics; see [Tx.RecoverCorruption].
func (t *Tx) Table(name string) *Table {
	for _, open := range t.topBuckets {
		if open.path.Top == name {
			return open
		}
	}
	stored := t.bolt.Bucket([]byte(name))
	if stored == nil {
		panic(missingBucket(name))
	}
	open := t.openTable(Path{Top: name}, stored)
	if t.topBuckets == nil {
		t.topBuckets = make([]*Table, 0, 4)
	}
	t.topBuckets = append(t.topBuckets, open)
	return open
}

// Clear deletes the contents of a top-level bucket.
func (t *Tx) Clear(name string) error {
	t.topBuckets = slices.DeleteFunc(t.topBuckets, func(open *Table) bool { return open.path.Top == name })
	if t.draft != nil {
		t.draft.clear(name)
		return nil
	}
	return t.f.WrapError("clear "+name, recreateBucket(t.bolt, []byte(name)))
}

// ReleaseMappedPages frees the resident memory of the pages that a large scan has read, where the system allows it.
// It does nothing in a writable transaction, whose size can exceed the mapping.
func (t *Tx) ReleaseMappedPages() {
	if !t.writable {
		releaseMappedPages(t.bolt.DB(), t.bolt.Size())
	}
}
