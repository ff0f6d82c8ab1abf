package store

import (
	"encoding/binary"
	"fmt"

	"github.com/tradepost-crm/tradepost/store/internal/checksum"
	"github.com/tradepost-crm/tradepost/store/internal/kv"
)

// A transaction holds the state and methods that Tx and JournalTx share.
type transaction struct {
	f   *file
	kv  *kv.Tx
	key [recordKeySize]byte // scratch space for recordKey

	changed          []RecordKey // records changed by this transaction, added to the changeLog at commit; may contain duplicates
	discardedCorrupt []RecordKey // unreadable records that were replaced or dropped
	pagesChecked     bool        // the page structure has been verified
}

func (f *file) begin(writable bool) (transaction, error) {
	t, err := f.kv.Begin(writable)
	return transaction{f: f, kv: t}, err
}

// Writable reports whether the transaction may write.
func (t *transaction) Writable() bool { return t.kv.Writable() }

// Rollback ends the transaction without effect. After Commit it does nothing.
func (t *transaction) Rollback() error { return t.kv.Rollback() }

// commit makes the transaction durable. It ends the transaction even on error.
func (t *transaction) commit() error {
	writes := t.kv.NeedsCommit()
	if writes {
		t.f.lastCommitID.Store(int64(t.kv.ID()))
		t.f.changes.add(t.kv.ID(), t.changed)
	}
	s, err := t.kv.Commit()
	if writes && err == nil {
		t.f.recordCommit(CommitStats{
			Duration: s.Duration, Write: s.Write, Pages: s.Pages, LogBytes: s.LogBytes,
			DiscardedCorrupt: t.discardedCorrupt,
		})
	}
	return err
}

// topBucket opens a top-level bucket.
func (t *transaction) topBucket(b bucket) *kv.Table { return t.kv.Table(b.top()) }

// clearBucket deletes the contents of a top-level bucket.
func (t *transaction) clearBucket(b bucket) error { return t.kv.Clear(b.top()) }

// IsLatest reports whether no other transaction can have read a newer state of the file yet. It may return false
// for the latest state, such as during a commit or after a failed one.
func (t *transaction) IsLatest() bool { return t.f.lastCommitID.Load() <= int64(t.kv.ID()) }

// recordKey encodes k into a reused buffer. The result must not be modified and is valid until the next
// call.
func (t *transaction) recordKey(k RecordKey) []byte { return appendRecordKey(t.key[:0], k) }

// put writes to a top-level bucket. bbolt retains v until the transaction ends, so the caller must not
// modify it.
func (t *transaction) put(b bucket, k, v []byte) error {
	if err := t.topBucket(b).Put(k, v); err != nil {
		return t.f.kv.WrapError("write "+b.name, err)
	}
	return nil
}

func (t *transaction) delete(b bucket, k []byte) error {
	if err := t.topBucket(b).Delete(k); err != nil {
		return t.f.kv.WrapError("delete from "+b.name, err)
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
		return nil, t.f.kv.CorruptError(fmt.Sprintf("%s %x", b.name, k), err)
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
		return 0, t.f.kv.CorruptError(b.name+" "+name, errWrongLength)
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
