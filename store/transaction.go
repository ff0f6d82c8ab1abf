package store

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"
)

// A transaction holds the state and methods that Tx and JournalTx share.
type transaction struct {
	f            *file
	bolt         *bolt.Tx
	topBuckets   []*table // the few top-level buckets opened so far
	prealloc     [4]table // preallocated tables, enough for most transactions
	preallocUsed int      // number of preallocated tables in use
	done         bool
	key          [recordKeySize]byte // scratch space for recordKey

	readerCount *atomic.Int64 // counter of open read transactions, to decrement when this one ends; see readTxTracker

	changed          []RecordKey // records changed by this transaction, added to the changeLog at commit; may contain duplicates
	discardedCorrupt []RecordKey // unreadable records that were replaced or dropped
	pagesChecked     bool        // the page structure has been verified
}

func (f *file) begin(writable bool) (*transaction, error) {
	if writable {
		f.writerMu.Lock()
		if err := f.ensureWritable("begin"); err != nil {
			f.writerMu.Unlock()
			return nil, err
		}
	}
	f.swapMu.RLock()
	b, err := f.beginBolt(writable)
	if err != nil {
		f.swapMu.RUnlock()
		if writable {
			f.writerMu.Unlock()
		}
		return nil, f.wrapError("begin", err)
	}
	t := &transaction{f: f, bolt: b, topBuckets: make([]*table, 0, 4)}
	if !writable {
		t.readerCount = f.readers.enter()
	}
	return t, nil
}

// beginBolt begins a bbolt transaction. The caller must hold f.swapMu, and also f.writerMu if writable.
func (f *file) beginBolt(writable bool) (*bolt.Tx, error) {
	if f.bolt == nil {
		return nil, berrors.ErrDatabaseNotOpen
	}
	return f.bolt.Begin(writable)
}

func (t *transaction) end(writable bool) {
	t.done = true
	if t.readerCount != nil {
		t.readerCount.Add(-1)
	}
	t.f.swapMu.RUnlock()
	if writable {
		t.f.writerMu.Unlock()
	}
}

// Writable reports whether the transaction may write.
func (t *transaction) Writable() bool { return t.bolt.Writable() }

// IsLatest reports whether no other transaction can have read a newer state of the file yet. It may return false
// for the latest state, such as during a commit or after a failed one.
func (t *transaction) IsLatest() bool { return t.f.lastCommitID.Load() <= int64(t.bolt.ID()) }

// Rollback ends the transaction without effect. After Commit it does nothing.
func (t *transaction) Rollback() error {
	if t.done {
		return nil
	}
	writable := t.bolt.Writable()
	err := t.bolt.Rollback()
	t.end(writable)
	return t.f.wrapError("roll back", err)
}

// commit makes the transaction durable. It ends the transaction even on error.
func (t *transaction) commit() error {
	if t.done || !t.bolt.Writable() {
		return t.f.wrapError("commit", berrors.ErrTxNotWritable)
	}
	t.f.lastCommitID.Store(int64(t.bolt.ID()))
	t.f.changes.add(t.bolt.ID(), t.changed)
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
		t.end(true)
	}()
	before, start := t.bolt.Stats(), time.Now()
	err := t.f.opts.Disk.runWithHooks(DiskCommit, t.f.path, t.writeAndSync)
	after := t.bolt.Stats()
	return CommitStats{Duration: time.Since(start), Write: after.GetWriteTime() - before.GetWriteTime(), Pages: int(after.GetWrite() - before.GetWrite()), DiscardedCorrupt: t.discardedCorrupt}, err
}

// writeAndSync writes and syncs the pages of the transaction.
func (t *transaction) writeAndSync() error {
	f, id := t.f, t.bolt.ID()
	if err := t.bolt.Commit(); err != nil {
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
	for _, open := range t.topBuckets {
		if open.name == b.name {
			return open
		}
	}
	open := t.newTable(t.bolt.Bucket(b.topLevelName()))
	if open == nil {
		panic(missingBucket(b.name))
	}
	open.name = b.name
	t.topBuckets = append(t.topBuckets, open)
	return open
}

// newTable wraps b in a table. It returns nil if b is nil.
func (t *transaction) newTable(b *bolt.Bucket) *table {
	if b == nil {
		return nil
	}
	open := new(table)
	if t.preallocUsed < len(t.prealloc) {
		open = &t.prealloc[t.preallocUsed]
		t.preallocUsed++
	}
	open.boltBucket = b
	return open
}

// clearBucket deletes the contents of a top-level bucket.
func (t *transaction) clearBucket(b bucket) error {
	t.topBuckets = slices.DeleteFunc(t.topBuckets, func(open *table) bool { return open.name == b.name })
	err := t.bolt.DeleteBucket(b.topLevelName())
	if err == nil {
		_, err = t.bolt.CreateBucket(b.topLevelName())
	}
	return t.f.wrapError("clear "+b.name, err)
}

// put writes to a top-level bucket. bbolt retains v until the transaction ends, so the caller must not
// modify it.
func (t *transaction) put(b bucket, k, v []byte) error {
	return t.f.wrapError("write "+b.name, t.topBucket(b).Put(k, v))
}

func (t *transaction) delete(b bucket, k []byte) error {
	return t.f.wrapError("delete from "+b.name, t.topBucket(b).Delete(k))
}

func (t *transaction) get(b bucket, k []byte) []byte { return t.topBucket(b).Get(k) }

// getChecksummed returns the verified body of a checksummed value, or nil if there is none.
func (t *transaction) getChecksummed(b bucket, k []byte) ([]byte, error) {
	v := t.get(b, k)
	if v == nil {
		return nil, nil
	}
	body, err := verifyChecksum(k, v)
	if err != nil {
		return nil, t.f.corruptError(fmt.Sprintf("%s %x", b.name, k), err)
	}
	return body, nil
}

func (t *transaction) putChecksummed(b bucket, k, body []byte) error {
	return t.put(b, k, addChecksum(k, body))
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

// WriteTo writes the transaction's snapshot to w as a valid file of the same kind. The copy includes freed
// pages with their old contents.
func (t *transaction) WriteTo(w io.Writer) (int64, error) {
	n, err := t.bolt.WriteTo(w)
	return n, t.f.wrapError("copy", err)
}

// Size returns the size of the file as the transaction sees it, in bytes.
func (t *transaction) Size() int64 { return t.bolt.Size() }
