package store

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/boltfile"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
	"github.com/tradepost-crm/tradepost/store/internal/kv"
)

// DefaultMaxHistoryBytes is the default size limit of the field history in a base file, enough for about a
// million changes.
const DefaultMaxHistoryBytes = 128 << 20

const historyKeySize = 8 + recordKeySize

func historyKey(rev crm.Rev, k RecordKey) []byte {
	return appendRecordKey(binary.BigEndian.AppendUint64(make([]byte, 0, historyKeySize), uint64(rev)), k)
}

// history returns the history bucket.
func (tx *Tx) history() *kv.Table {
	if tx.historyTable == nil {
		tx.historyTable = tx.topBucket(bucketHistory)
	}
	return tx.historyTable
}

// recordHistory stores the values of old that r replaces, in a row keyed by r's revision. A record's
// history rows form a chain: the record's revision locates the newest row, and the revision stored in each
// row locates the previous one. Creating a record therefore writes no row, and rows are written in key
// order.
func (tx *Tx) recordHistory(k RecordKey, old, r *crm.Record) error {
	switch {
	case old == nil || old.Stamp == r.Stamp || r.Entity.Properties().NoHistory:
		return nil
	case old.Stamp.Rev >= r.Stamp.Rev, // old is from another timeline
		r.Replaces(old),
		r.ErasureRev() > old.Stamp.Rev && (r.Erased() || r.Entity == crm.EntityReview):
		return tx.eraseHistory(k, old.Stamp.Rev)
	}
	if err := putHistory(tx, historyKey(r.Stamp.Rev, k), old.PartsReplacedBy(r)); err != nil || r.ErasureRev() <= old.Stamp.Rev {
		return err
	}
	return eraseFieldHistory(tx, k, r, old.Stamp.Rev)
}

func putHistory(tx *Tx, key []byte, replaced *crm.Record) error {
	b := tx.history()
	b.FillPercent = boltfile.SequentialFillPercent
	v := checksum.Fill(key, crm.AppendRecord(make([]byte, checksum.Size, 128), replaced))
	tx.historyGrowth += len(key) + len(v)
	return tx.f.kv.WrapError("write history", b.Put(key, v))
}

// eraseFieldHistory removes the fields that were cleaned after a revision from r's history.
func eraseFieldHistory(tx *Tx, k RecordKey, r *crm.Record, since crm.Rev) error {
	isCleaned := func(c crm.Cell) bool { return r.CleanedRev(c.Field) > since }
	rev := r.Stamp.Rev
	for previous, err := range tx.History(r) {
		if err != nil {
			return tx.eraseHistoryByScan(map[RecordKey]bool{k: true})
		}
		if key := historyKey(rev, k); slices.ContainsFunc(previous.Cells, isCleaned) {
			tx.historyGrowth -= len(key) + len(tx.history().Get(key))
			previous.Cells = slices.DeleteFunc(previous.Cells, isCleaned)
			if err := putHistory(tx, key, previous); err != nil {
				return err
			}
		}
		rev = previous.Stamp.Rev
	}
	return nil
}

// eraseHistory deletes the record's history up to rev.
func (tx *Tx) eraseHistory(k RecordKey, rev crm.Rev) error {
	b := tx.history()
	for {
		key := historyKey(rev, k)
		v := b.Get(key)
		if v == nil {
			return nil
		}
		previous, err := tx.decodeHistory(key, v)
		if err != nil || previous.Stamp.Rev >= rev { // the chain is broken, so scan for the remaining rows
			return tx.eraseHistoryByScan(map[RecordKey]bool{k: true})
		}
		rev = previous.Stamp.Rev
		tx.historyGrowth -= len(key) + len(v)
		if err := b.Delete(key); err != nil {
			return tx.f.kv.WrapError("delete from history", err)
		}
	}
}

// EraseMergedHistory deletes the history of merged records whose survivor is not in this file, and returns
// the number of records whose history it deleted. This is needed because the tombstone of a merged record
// stays when its survivor moves to another territory, and its history holds all of the record's former
// values. It reads every tombstone and skips corrupt records.
func (tx *Tx) EraseMergedHistory() (int, error) {
	b := tx.history()
	if b == nil {
		return 0, nil
	}
	n := 0
	for c := newRowCursor(rowSource{bucket: tx.topBucket(bucketDead)}, keyRange{}, false); len(c.key) == recordKeySize; c.next() {
		k := recordKeyAt(c.key)
		r, err := tx.Record(k.Entity, k.ID)
		if err == nil && r != nil && r.Merged() && b.Get(historyKey(r.Stamp.Rev, k)) != nil {
			var survivor *crm.Record
			if survivor, err = crm.Survivor(tx.Record, k.Entity, k.ID); survivor == nil && err == nil {
				n++
				err = tx.eraseHistory(k, r.Stamp.Rev)
			}
		}
		if err != nil && crm.CodeOf(err) != crm.CodeCorrupt {
			return n, err
		}
	}
	return n, nil
}

// eraseHistoryByScan deletes the history of records whose chain cannot be followed. It scans all keys.
func (tx *Tx) eraseHistoryByScan(records map[RecordKey]bool) error {
	return tx.dropHistory(func(key, _ []byte) (drop, more bool) {
		return len(key) != historyKeySize || records[recordKeyAt(key)], true
	})
}

// trimHistory deletes the oldest rows while the history exceeds its size limit.
func (tx *Tx) trimHistory() error {
	if tx.historyGrowth == 0 {
		return nil
	}
	stored, err := tx.number(bucketState, "history")
	if err != nil {
		return err
	}
	size := int(stored) + tx.historyGrowth
	limit := cmp.Or(tx.f.opts.MaxHistoryBytes, DefaultMaxHistoryBytes)
	excess := size - limit
	err = tx.dropHistory(func(key, v []byte) (drop, more bool) {
		drop = excess > 0
		excess -= len(key) + len(v)
		return drop, drop
	})
	if err != nil {
		return err
	}
	size = int(stored) + tx.historyGrowth
	tx.historyGrowth = 0
	return tx.setNumber(bucketState, "history", uint64(max(size, 0)))
}

// dropHistory passes the history rows to pick, oldest first. It deletes each row for which pick sets drop,
// and stops when more is false.
func (tx *Tx) dropHistory(pick func(key, v []byte) (drop, more bool)) error {
	b := tx.history()
	var keys [][]byte
	c := b.Cursor()
	for key, v := c.First(); key != nil; key, v = c.Next() {
		drop, more := pick(key, v)
		if drop {
			keys = append(keys, bytes.Clone(key))
			tx.historyGrowth -= len(key) + len(v)
		}
		if !more {
			break
		}
	}
	for _, key := range keys {
		if err := b.Delete(key); err != nil {
			return tx.f.kv.WrapError("delete from history", err)
		}
	}
	return nil
}

func (tx *Tx) decodeHistory(key, v []byte) (*crm.Record, error) {
	body, err := checksum.Verify(key, v)
	if err != nil {
		return nil, err
	}
	k := recordKeyAt(key)
	return crm.DecodeRecord(k.Entity, k.ID, body)
}

// History yields the values that each change to r replaced, newest first, in the form built by
// [crm.Record.PartsReplacedBy]. It goes back to the record's creation at most. The history may be incomplete:
// the oldest rows are trimmed, a replica may receive several changes as one, and a re-bootstrapped replica
// starts with none.
func (tx *Tx) History(r *crm.Record) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		b, k := tx.history(), RecordKey{r.Entity, r.ID}
		for rev := r.Stamp.Rev; ; {
			key := historyKey(rev, k)
			v := b.Get(key)
			if v == nil {
				return
			}
			previous, err := tx.decodeHistory(key, v)
			if err == nil && previous.Stamp.Rev >= rev {
				err = errDanglingRow
			}
			if err != nil {
				yield(nil, tx.f.kv.CorruptError("history of "+k.String(), err))
				return
			}
			if !yield(previous, nil) {
				return
			}
			rev = previous.Stamp.Rev
		}
	}
}

// ChangedAt returns the records that have a history row at rev.
func (tx *Tx) ChangedAt(rev crm.Rev) []RecordKey {
	var out []RecordKey
	prefix := binary.BigEndian.AppendUint64(nil, uint64(rev))
	for c := newRowCursor(rowSource{bucket: tx.history()}, prefixRange(prefix), false); len(c.key) == historyKeySize; c.next() {
		out = append(out, recordKeyAt(c.key))
	}
	return out
}
