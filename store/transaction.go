package store

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// A transaction holds the state and methods that Tx and JournalTx share.
type transaction struct {
	f            *file
	bolt         *bolt.Tx // read-only in a file with a write-ahead log
	writable     bool
	id           int       // number of the last commit that the transaction sees or, if it is writable, of its own
	snapshot     *snapshot // the buffers on top of bolt; nil in a file without a write-ahead log
	draft        *draft    // the writes of a writable transaction that has a snapshot
	logErr       error     // why draft cannot be committed
	topBuckets   []*table  // the few top-level buckets opened so far
	prealloc     [4]table  // preallocated tables, enough for most transactions
	preallocUsed int       // number of preallocated tables in use
	done         bool
	key          [recordKeySize]byte // scratch space for recordKey

	readerCount *atomic.Int64 // counter of open read transactions, to decrement when this one ends; see readTxTracker

	changed          []RecordKey // records changed by this transaction, added to the changeLog at commit; may contain duplicates
	discardedCorrupt []RecordKey // unreadable records that were replaced or dropped
	pagesChecked     bool        // the page structure has been verified
}

func (f *file) begin(writable bool) (*transaction, error) {
	t := &transaction{f: f, writable: writable, topBuckets: make([]*table, 0, 4)}
	opened := false
	if writable {
		f.nextMu.Lock()
		f.writerMu.Lock()
		f.nextMu.Unlock()
		defer func() {
			if !opened { // also if a Disk hook panics
				f.writerMu.Unlock()
			}
		}()
		if err := f.ensureWritable("begin"); err != nil {
			return nil, err
		}
		if f.wal != nil && f.bolt != nil && !f.opts.ReadOnly {
			t.logErr = f.wal.prepare()
		}
	}
	f.swapMu.RLock()
	if err := t.open(); err != nil {
		f.swapMu.RUnlock()
		return nil, f.wrapError("begin", err)
	}
	if opened = true; !writable {
		t.readerCount = f.readers.enter()
	}
	return t, nil
}

// open begins the bbolt transaction and finds the buffers that belong to it.
func (t *transaction) open() (err error) {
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
	if t.id = t.snapshot.commit; t.writable {
		t.id, t.draft = t.id+1, newDraft(t.snapshot.active, w.scratch)
	}
	return nil
}

// activeBuffer returns the newest buffer of a transaction that has a snapshot.
func (t *transaction) activeBuffer() buffer {
	if t.draft != nil {
		return t.draft.buffer
	}
	return t.snapshot.active
}

// beginBolt begins a bbolt transaction. The caller must hold f.swapMu, and also f.writerMu if writable.
func (f *file) beginBolt(writable bool) (*bolt.Tx, error) {
	if f.bolt == nil {
		return nil, berrors.ErrDatabaseNotOpen
	}
	return f.bolt.Begin(writable)
}

func (t *transaction) end() {
	t.done = true
	if t.readerCount != nil {
		t.readerCount.Add(-1)
	}
	t.f.swapMu.RUnlock()
	if t.writable {
		t.f.writerMu.Unlock()
	}
}

// Writable reports whether the transaction may write.
func (t *transaction) Writable() bool { return t.writable }

// IsLatest reports whether no other transaction can have read a newer state of the file yet. It may return false
// for the latest state, such as during a commit or after a failed one.
func (t *transaction) IsLatest() bool { return t.f.lastCommitID.Load() <= int64(t.id) }

// Rollback ends the transaction without effect. After Commit it does nothing.
func (t *transaction) Rollback() error {
	if t.done {
		return nil
	}
	err := t.bolt.Rollback()
	t.end()
	return t.f.wrapError("roll back", err)
}

// commit makes the transaction durable. It ends the transaction even on error.
func (t *transaction) commit() error {
	if t.done || !t.writable {
		return t.f.wrapError("commit", berrors.ErrTxNotWritable)
	}
	if t.draft != nil && t.draft.isEmpty() {
		return t.Rollback()
	}
	t.f.lastCommitID.Store(int64(t.id))
	t.f.changes.add(t.id, t.changed)
	stats, err := t.commitAndEnd()
	if err != nil {
		return t.f.wrapError("commit", err)
	}
	t.f.recordCommit(stats)
	return nil
}

// commitAndEnd commits the bbolt transaction and ends this one, even if a Disk hook panics.
func (t *transaction) commitAndEnd() (CommitStats, error) {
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
		Duration:         time.Since(start),
		Write:            after.GetWriteTime() - before.GetWriteTime(),
		Pages:            int(after.GetWrite() - before.GetWrite()),
		DiscardedCorrupt: t.discardedCorrupt,
	}, err
}

// commitToLog commits the draft to the write-ahead log.
func (t *transaction) commitToLog() (CommitStats, error) {
	if t.logErr != nil {
		return CommitStats{}, t.logErr
	}
	start := time.Now()
	err := t.f.opts.Disk.runWithHooks(DiskCommit, t.f.path, func() error { return t.f.wal.commit(t.draft) })
	took := time.Since(start)
	return CommitStats{Duration: took, Write: took, LogBytes: len(t.draft.record), DiscardedCorrupt: t.discardedCorrupt}, err
}

// writeAndSync writes and syncs the pages of the transaction.
func (t *transaction) writeAndSync() error {
	f, id := t.f, t.bolt.ID()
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
func (f *file) commitVisible(id int) bool {
	b, err := f.bolt.Begin(false)
	if err != nil {
		return false
	}
	defer b.Rollback()
	return b.ID() == id
}

// recordKey encodes k into a reused buffer. The result must not be modified and is valid until the next
// call.
func (t *transaction) recordKey(k RecordKey) []byte { return appendRecordKey(t.key[:0], k) }

// topBucket opens a top-level bucket. It panics with missingBucket if the bucket does not exist.
func (t *transaction) topBucket(b bucket) *table {
	name := b.top()
	for _, open := range t.topBuckets {
		if open.path.top == name {
			return open
		}
	}
	stored := t.bolt.Bucket([]byte(name))
	if stored == nil {
		panic(missingBucket(b.name))
	}
	open := t.openTable(bucketPath{top: name}, stored)
	t.topBuckets = append(t.topBuckets, open)
	return open
}

// clearBucket deletes the contents of a top-level bucket.
func (t *transaction) clearBucket(b bucket) error {
	t.topBuckets = slices.DeleteFunc(t.topBuckets, func(open *table) bool { return open.path.top == b.top() })
	if t.draft != nil {
		t.draft.clear(b.top())
		return nil
	}
	return t.f.wrapError("clear "+b.name, recreateBucket(t.bolt, b.topLevelName()))
}

// put writes to a top-level bucket. bbolt retains v until the transaction ends, so the caller must not
// modify it.
func (t *transaction) put(b bucket, k, v []byte) error {
	if err := t.topBucket(b).Put(k, v); err != nil {
		return t.f.wrapError("write "+b.name, err)
	}
	return nil
}

func (t *transaction) delete(b bucket, k []byte) error {
	if err := t.topBucket(b).Delete(k); err != nil {
		return t.f.wrapError("delete from "+b.name, err)
	}
	return nil
}

func (t *transaction) get(b bucket, k []byte) []byte { return t.topBucket(b).Get(k) }

// getChecksummed returns the verified body of a checksummed value, or nil if there is none.
func (t *transaction) getChecksummed(b bucket, k []byte) ([]byte, error) {
	v := t.get(b, k)
	if v == nil {
		return nil, nil
	}
	body, err := checksum.Verify(k, v)
	if err != nil {
		return nil, t.f.corruptError(fmt.Sprintf("%s %x", b.name, k), err)
	}
	return body, nil
}

func (t *transaction) putChecksummed(b bucket, k, body []byte) error {
	return t.put(b, k, checksum.Add(k, body))
}

// number returns a checksummed uint64 from the bucket, or 0 if there is none.
func (t *transaction) number(b bucket, name string) (uint64, error) {
	v, err := t.getChecksummed(b, []byte(name))
	if err != nil || v == nil {
		return 0, err
	}
	if len(v) != 8 {
		return 0, t.f.corruptError(b.name+" "+name, errWrongLength)
	}
	return binary.BigEndian.Uint64(v), nil
}

func (t *transaction) setNumber(b bucket, name string, n uint64) error {
	return t.putChecksummed(b, []byte(name), binary.BigEndian.AppendUint64(nil, n))
}

// Meta returns a copy of the small named blob, or nil if there is none.
func (t *transaction) Meta(name string) ([]byte, error) {
	v, err := t.getChecksummed(bucketMeta, []byte(name))
	return append([]byte(nil), v...), err
}

// SetMeta stores v under the given name. A nil v deletes the entry.
func (t *transaction) SetMeta(name string, v []byte) error {
	if v == nil {
		return t.delete(bucketMeta, []byte(name))
	}
	return t.putChecksummed(bucketMeta, []byte(name), v)
}
