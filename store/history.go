package store

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"iter"

	"github.com/tradepost-crm/tradepost/crm"
)

// DefaultHistory is how many bytes of replaced values a base file keeps: those of
// about a million changes.
const DefaultHistory = 128 << 20

const historyKeySize = 8 + keySize

func historyKey(rev crm.Rev, k RecordKey) []byte {
	return appendRecordKey(binary.BigEndian.AppendUint64(make([]byte, 0, historyKeySize), uint64(rev)), k)
}

// history returns the bucket.
func (tx *Tx) history() *table {
	if tx.past == nil {
		tx.past = tx.open(tx.bolt.Bucket(bucketHistory.top()))
	}
	return tx.past
}

// remember keeps what r replaces. The rows of a record are a chain: the record's Rev
// leads to the newest one, and the Rev in each to the one before it, so that creations
// cost nothing, and rows come in order of their keys.
func (tx *Tx) remember(k RecordKey, old, r *crm.Record) error {
	switch {
	case old == nil || old.Stamp == r.Stamp || r.Entity == crm.EntityMerge: // who parts records has their values forgotten
		return nil
	case old.Stamp.Rev >= r.Stamp.Rev, // of another timeline
		r.Forgotten() > old.Stamp.Rev:
		return tx.forget(k, old.Stamp.Rev)
	}
	b := tx.history()
	b.FillPercent = fullPages
	key := historyKey(r.Stamp.Rev, k)
	v := closeSeal(key, crm.AppendRecord(make([]byte, sealSize, 128), old.ReplacedBy(r)))
	tx.grown += len(key) + len(v)
	return tx.f.failure("write history", b.Put(key, v))
}

// forget drops what is known of the record's past up to rev.
func (tx *Tx) forget(k RecordKey, rev crm.Rev) error {
	b := tx.history()
	for {
		key := historyKey(rev, k)
		v := b.Get(key)
		if v == nil {
			return nil
		}
		was, err := tx.decodePast(key, v)
		if err != nil || was.Stamp.Rev >= rev { // nothing leads to the rest
			return tx.forgetLost(map[RecordKey]bool{k: true})
		}
		rev = was.Stamp.Rev
		tx.grown -= len(key) + len(v)
		if err := b.Delete(key); err != nil {
			return tx.f.failure("delete from history", err)
		}
	}
}

// ForgetMerged drops the history of merged records whose survivor is not in this file, and
// returns how many had one. A tombstone stays behind when its survivor moves to another
// territory, and its history has all values that the record had. ForgetMerged reads every
// tombstone, and skips damaged records.
func (tx *Tx) ForgetMerged() (int, error) {
	b := tx.history()
	if b == nil {
		return 0, nil
	}
	n := 0
	for c := newRowCursor(source{bucket: tx.top(bucketDead)}, keyRange{}, false); len(c.key) == keySize; c.next() {
		k := recordKeyAt(c.key)
		r, err := tx.Record(k.Entity, k.ID)
		if err == nil && r != nil && r.Merged() && b.Get(historyKey(r.Stamp.Rev, k)) != nil {
			var kept *crm.Record
			if kept, err = crm.Survivor(tx.Record, k.Entity, k.ID); kept == nil && err == nil {
				n++
				err = tx.forget(k, r.Stamp.Rev)
			}
		}
		if err != nil && crm.CodeOf(err) != crm.CodeCorrupt {
			return n, err
		}
	}
	return n, nil
}

// forgetLost drops the past of records to which no chain leads. It reads all keys.
func (tx *Tx) forgetLost(lost map[RecordKey]bool) error {
	return tx.dropHistory(func(key, _ []byte) (drop, more bool) {
		return len(key) != historyKeySize || lost[recordKeyAt(key)], true
	})
}

// trimHistory drops the oldest rows of a history that has grown too large. The size is
// kept as the bucket's sequence.
func (tx *Tx) trimHistory() error {
	if tx.grown == 0 {
		return nil
	}
	b := tx.history()
	size := int(b.Sequence()) + tx.grown
	most := cmp.Or(tx.f.opts.History, DefaultHistory)
	excess := size - most
	err := tx.dropHistory(func(key, v []byte) (drop, more bool) {
		drop = excess > 0
		excess -= len(key) + len(v)
		return drop, drop
	})
	if err != nil {
		return err
	}
	size = int(b.Sequence()) + tx.grown
	tx.grown = 0
	return tx.f.failure("write history", b.SetSequence(uint64(max(size, 0))))
}

// dropHistory drops rows from the oldest on, until pick wants no more.
func (tx *Tx) dropHistory(pick func(key, v []byte) (drop, more bool)) error {
	b := tx.history()
	var keys [][]byte
	c := b.Cursor()
	for key, v := c.First(); key != nil; key, v = c.Next() {
		drop, more := pick(key, v)
		if drop {
			keys = append(keys, bytes.Clone(key))
			tx.grown -= len(key) + len(v)
		}
		if !more {
			break
		}
	}
	for _, key := range keys {
		if err := b.Delete(key); err != nil {
			return tx.f.failure("delete from history", err)
		}
	}
	return nil
}

func (tx *Tx) decodePast(key, v []byte) (*crm.Record, error) {
	body, err := unseal(key, v)
	if err != nil {
		return nil, err
	}
	k := recordKeyAt(key)
	return crm.DecodeRecord(k.Entity, k.ID, body)
}

// Past yields what each change of r has replaced, the newest first, as
// [crm.Record.ReplacedBy] makes it. It ends where the record was made, or with what this
// file has kept: it drops the oldest of all that it has replaced, a replica may get
// several changes as one, and one that was filled anew begins anew.
func (tx *Tx) Past(r *crm.Record) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		b, k := tx.history(), RecordKey{r.Entity, r.ID}
		for rev := r.Stamp.Rev; ; {
			key := historyKey(rev, k)
			v := b.Get(key)
			if v == nil {
				return
			}
			was, err := tx.decodePast(key, v)
			if err == nil && was.Stamp.Rev >= rev {
				err = errRow
			}
			if err != nil {
				yield(nil, tx.f.corrupt("history of "+k.String(), err))
				return
			}
			if !yield(was, nil) {
				return
			}
			rev = was.Stamp.Rev
		}
	}
}

// ChangedAt returns the records of which something was replaced at rev.
func (tx *Tx) ChangedAt(rev crm.Rev) []RecordKey {
	var out []RecordKey
	prefix := binary.BigEndian.AppendUint64(nil, uint64(rev))
	for c := newRowCursor(source{bucket: tx.history()}, prefixRange(prefix), false); len(c.key) == historyKeySize; c.next() {
		out = append(out, recordKeyAt(c.key))
	}
	return out
}
