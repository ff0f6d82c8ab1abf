package store

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/boltfile"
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

// A historyTable manages the field history in one transaction.
type historyTable struct {
	t      *transaction
	opened *kv.Table // nil until it is needed
	growth int       // bytes added since the last trim
}

// bucket returns the history bucket.
func (h *historyTable) bucket() *kv.Table {
	if h.opened == nil {
		h.opened = h.t.topBucket(bucketHistory)
	}
	return h.opened
}

// add stores the values of old that r replaces, in a row keyed by r's revision. A record's
// history rows form a chain: the record's revision locates the newest row, and the revision stored in each
// row locates the previous one. Creating a record therefore writes no row, and rows are written in key
// order.
func (h *historyTable) add(k RecordKey, old, r *crm.Record) error {
	switch {
	case old == nil || old.Stamp == r.Stamp || r.Entity.Properties().NoHistory:
		return nil
	case old.Stamp.Rev >= r.Stamp.Rev, // old is from another timeline
		r.Replaces(old),
		r.ErasureRev() > old.Stamp.Rev && (r.Erased() || r.Entity == crm.EntityReview):
		return h.erase(k, old.Stamp.Rev)
	}
	if err := h.put(historyKey(r.Stamp.Rev, k), old.PartsReplacedBy(r)); err != nil || r.ErasureRev() <= old.Stamp.Rev {
		return err
	}
	return h.eraseFields(k, r, old.Stamp.Rev)
}

func (h *historyTable) put(key []byte, replaced *crm.Record) error {
	b := h.bucket()
	b.FillPercent = boltfile.SequentialFillPercent
	v := checksum.Fill(key, crm.AppendRecord(make([]byte, checksum.Size, 128), replaced))
	h.growth += len(key) + len(v)
	return h.t.f.kv.WrapError("write history", b.Put(key, v))
}

// eraseFields removes the fields that were cleaned after a revision from r's history.
func (h *historyTable) eraseFields(k RecordKey, r *crm.Record, since crm.Rev) error {
	isCleaned := func(c crm.Cell) bool { return r.CleanedRev(c.Field) > since }
	rev := r.Stamp.Rev
	for previous, err := range h.chain(r) {
		if err != nil {
			return h.eraseByScan(map[RecordKey]bool{k: true})
		}
		if key := historyKey(rev, k); slices.ContainsFunc(previous.Cells, isCleaned) {
			h.growth -= len(key) + len(h.bucket().Get(key))
			previous.Cells = slices.DeleteFunc(previous.Cells, isCleaned)
			if err := h.put(key, previous); err != nil {
				return err
			}
		}
		rev = previous.Stamp.Rev
	}
	return nil
}

// erase deletes the record's history up to rev.
func (h *historyTable) erase(k RecordKey, rev crm.Rev) error {
	b := h.bucket()
	for {
		key := historyKey(rev, k)
		v := b.Get(key)
		if v == nil {
			return nil
		}
		previous, err := decodeHistory(key, v)
		if err != nil || previous.Stamp.Rev >= rev { // the chain is broken, so scan for the remaining rows
			return h.eraseByScan(map[RecordKey]bool{k: true})
		}
		rev = previous.Stamp.Rev
		h.growth -= len(key) + len(v)
		if err := b.Delete(key); err != nil {
			return h.t.f.kv.WrapError("delete from history", err)
		}
	}
}

// EraseHistory deletes the history of r, which must be the stored state of its record.
func (tx *Tx) EraseHistory(r *crm.Record) error {
	return tx.history.erase(RecordKey{r.Entity, r.ID}, r.Stamp.Rev)
}

// EraseMergedHistory deletes the history of merged records whose survivor is not in this file, and returns
// the number of records whose history it deleted. This is needed because the tombstone of a merged record
// stays when its survivor moves to another territory, and its history holds all of the record's former
// values. It reads every tombstone and skips corrupt records.
func (tx *Tx) EraseMergedHistory() (int, error) {
	b := tx.history.bucket()
	n := 0
	for c := newRowCursor(rowSource{bucket: tx.topBucket(bucketDead)}, keyRange{}, false); len(c.key) == recordKeySize; c.next() {
		k := recordKeyAt(c.key)
		r, err := tx.Record(k.Entity, k.ID)
		if err == nil && r != nil && r.Merged() && b.Get(historyKey(r.Stamp.Rev, k)) != nil {
			var survivor *crm.Record
			if survivor, err = crm.Survivor(tx.Record, k.Entity, k.ID); survivor == nil && err == nil {
				n++
				err = tx.history.erase(k, r.Stamp.Rev)
			}
		}
		if err != nil && crm.CodeOf(err) != crm.CodeCorrupt {
			return n, err
		}
	}
	return n, nil
}

// eraseByScan deletes the history of records whose chain cannot be followed. It scans all keys.
func (h *historyTable) eraseByScan(records map[RecordKey]bool) error {
	return h.drop(func(key, _ []byte) (drop, more bool) {
		return len(key) != historyKeySize || records[recordKeyAt(key)], true
	})
}

// trim deletes the oldest rows while the history exceeds its size limit.
func (h *historyTable) trim() error {
	if h.growth == 0 {
		return nil
	}
	stored, err := h.t.number(bucketState, "history")
	if err != nil {
		return err
	}
	size := int(stored) + h.growth
	limit := cmp.Or(h.t.f.opts.MaxHistoryBytes, DefaultMaxHistoryBytes)
	excess := size - limit
	err = h.drop(func(key, v []byte) (drop, more bool) {
		drop = excess > 0
		excess -= len(key) + len(v)
		return drop, drop
	})
	if err != nil {
		return err
	}
	size = int(stored) + h.growth
	h.growth = 0
	return h.t.setNumber(bucketState, "history", uint64(max(size, 0)))
}

// drop passes the history rows to pick, oldest first. It deletes each row for which pick sets drop,
// and stops when more is false.
func (h *historyTable) drop(pick func(key, v []byte) (drop, more bool)) error {
	b := h.bucket()
	var keys [][]byte
	c := b.Cursor()
	for key, v := c.First(); key != nil; key, v = c.Next() {
		drop, more := pick(key, v)
		if drop {
			keys = append(keys, bytes.Clone(key))
			h.growth -= len(key) + len(v)
		}
		if !more {
			break
		}
	}
	for _, key := range keys {
		if err := b.Delete(key); err != nil {
			return h.t.f.kv.WrapError("delete from history", err)
		}
	}
	return nil
}

func decodeHistory(key, v []byte) (*crm.Record, error) {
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
func (tx *Tx) History(r *crm.Record) iter.Seq2[*crm.Record, error] { return tx.history.chain(r) }

// chain yields the rows of r, newest first.
func (h *historyTable) chain(r *crm.Record) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		b, k := h.bucket(), RecordKey{r.Entity, r.ID}
		for rev := r.Stamp.Rev; ; {
			key := historyKey(rev, k)
			v := b.Get(key)
			if v == nil {
				return
			}
			previous, err := decodeHistory(key, v)
			if err == nil && previous.Stamp.Rev >= rev {
				err = errDanglingRow
			}
			if err != nil {
				yield(nil, h.t.f.kv.CorruptError("history of "+k.String(), err))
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
	for c := newRowCursor(rowSource{bucket: tx.history.bucket()}, prefixRange(prefix), false); len(c.key) == historyKeySize; c.next() {
		out = append(out, recordKeyAt(c.key))
	}
	return out
}

// History returns the values that each change to rec replaced, newest first, up to about 1,000 changes;
// see [Tx.History]. rec must come from this Reader. The history of pending edits is reconstructed by
// applying the outbox's mutations to the committed record.
func (r *Reader) History(rec *crm.Record) ([]*crm.Record, error) {
	return r.HistoryUpTo(rec, maxHistoryChanges)
}

// HistoryUpTo is like History, with another limit on the number of changes.
func (r *Reader) HistoryUpTo(rec *crm.Record, limit int) ([]*crm.Record, error) {
	if r.scope != nil {
		return r.visibleHistory(rec, limit)
	}
	var out []*crm.Record
	committed := rec
	if rec.Stamp.Rev == crm.Pending && r.overlay != nil {
		var err error
		if out, committed, err = r.pendingHistory(rec); committed == nil || err != nil {
			return out, err
		}
	}
	for previous, err := range r.base.History(committed) {
		if err != nil || len(out) >= limit {
			return out, err
		}
		out = append(out, previous)
	}
	return out, nil
}

// visibleHistory returns the history of a record without the fields that the actor cannot see.
func (r *Reader) visibleHistory(rec *crm.Record, limit int) ([]*crm.Record, error) {
	rec, err := r.unrestrictedReader.Record(rec.Entity, rec.ID)
	if rec == nil || err != nil {
		return nil, err
	}
	history, err := r.unrestrictedReader.HistoryUpTo(rec, limit)
	for _, previous := range history {
		r.scope.StripHidden(previous)
	}
	return history, err
}

// pendingHistory returns the values that pending edits replaced, and the committed record, which is nil if
// there is none.
func (r *Reader) pendingHistory(rec *crm.Record) (out []*crm.Record, committed *crm.Record, err error) {
	committed, err = r.base.Record(rec.Entity, rec.ID)
	if err != nil {
		return nil, nil, err
	}
	state := committed
	if state == nil {
		state = &crm.Record{Entity: rec.Entity, ID: rec.ID}
	}
	for seq, err := range r.overlay.PendingFor(RecordKey{rec.Entity, rec.ID}, 0) {
		if err != nil {
			return nil, nil, err
		}
		e, where, err := r.overlay.Entry(seq)
		if err != nil {
			return nil, nil, err
		}
		if where != InOutbox || e.Redacted {
			continue
		}
		m, err := crm.DecodeMutation(e.Bytes)
		if err != nil {
			return nil, nil, r.overlay.f.kv.CorruptError("outbox", err)
		}
		next := state.WithMutation(m)
		if state.Stamp != (crm.Stamp{}) && next.Stamp != state.Stamp {
			out = append(out, state.PartsReplacedBy(next))
		}
		state = next
	}
	if previous := state.PartsReplacedBy(rec); len(previous.Cells) > 0 || previous.Deleted != rec.Deleted {
		out = append(out, previous)
	}
	slices.Reverse(out)
	return out, committed, nil
}

// ChangedAt returns the records that have a history row at rev.
func (r *Reader) ChangedAt(rev crm.Rev) []RecordKey { return r.base.ChangedAt(rev) }
