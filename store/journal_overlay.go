package store

import (
	"bytes"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// PutOverlay stores a record with its pending mutations applied. A deleted record in the overlay hides the
// one in the base. s is the schema of the base and determines the record's derived rows, such as index
// entries. Like [Tx.Put], it also replaces an unreadable record. The caller must not modify r until the
// transaction ends.
func (tx *JournalTx) PutOverlay(s *crm.Schema, r *crm.Record) error {
	k := RecordKey{r.Entity, r.ID}
	old, _, err := tx.loadForReplace(k)
	if err != nil {
		return err
	}
	key := k.bytes()
	if err := tx.put(bucketOverlay, key, checksum.Fill(key, crm.AppendRecord(make([]byte, checksum.Size, 256), r))); err != nil {
		return err
	}
	return tx.updateOverlayRows(s, k, old, r)
}

// DropOverlay removes the record from the overlay, if it is there.
func (tx *JournalTx) DropOverlay(s *crm.Schema, e crm.EntityID, id crm.RecordID) error {
	k := RecordKey{e, id}
	old, ok, err := tx.loadForReplace(k)
	if err != nil || !ok {
		return err
	}
	if err := tx.delete(bucketOverlay, k.bytes()); err != nil {
		return err
	}
	return tx.updateOverlayRows(s, k, old, nil)
}

// ClearOverlay empties the overlay and its derived rows, even if they are corrupt. To repair a corrupt
// overlay, call it and then rebase the outbox in the same transaction.
func (tx *JournalTx) ClearOverlay() error {
	for k := range tx.OverlayKeys() {
		tx.noteChange(k)
	}
	tx.overlayChanged = true
	if err := tx.rows.clear(); err != nil {
		return err
	}
	return tx.clearBucket(bucketOverlay)
}

// loadForReplace returns the overlay record that is about to be replaced or dropped, and whether one
// exists. If the record is unreadable, it deletes the record's rows and returns nil and true.
func (tx *JournalTx) loadForReplace(k RecordKey) (old *crm.Record, ok bool, err error) {
	if dropped := tx.rows.dropped[k.Entity][k.ID]; dropped != nil {
		return dropped.successor, dropped.successor != nil, nil
	}
	old, err = tx.Overlay(k.Entity, k.ID)
	if crm.CodeOf(err) != crm.CodeCorrupt {
		return old, old != nil, err
	}
	if err := tx.checkRepairable(); err != nil {
		return nil, false, err
	}
	tx.discardedCorrupt = append(tx.discardedCorrupt, k)
	return nil, true, tx.rows.deleteUnreadableRows(map[RecordKey]bool{k: true})
}

// updateOverlayRows updates the derived rows of one record, or rebuilds all rows if those in the file were
// built for another schema.
func (tx *JournalTx) updateOverlayRows(s *crm.Schema, k RecordKey, old, updated *crm.Record) error {
	tx.noteChange(k)
	tx.overlayChanged = true
	ok, err := tx.rowsCurrent(s)
	if err != nil {
		return err
	}
	if !ok {
		return tx.rebuildRows(s)
	}
	e := s.EntityByID(k.Entity)
	switch dropped := tx.rows.dropped[k.Entity][k.ID]; {
	case dropped != nil:
		dropped.successor = updated
	case old != nil && updated == nil:
		tx.rows.dropLater(e, old)
	default:
		return tx.rows.replace(k.Entity, e, old, e, updated)
	}
	return nil
}

// rowsCurrent reports whether the overlay's rows were built for the row layout of s.
func (tx *JournalTx) rowsCurrent(s *crm.Schema) (bool, error) {
	if tx.layout == 0 {
		var err error
		if tx.layout, err = tx.number(bucketJournalState, "layout"); err != nil {
			return false, err
		}
	}
	return tx.layout == rowLayout(s), nil
}

func (tx *JournalTx) rebuildRows(s *crm.Schema) error {
	if err := tx.rows.clear(); err != nil {
		return err
	}
	for r, err := range tx.overlayRecords(nil) {
		if err != nil {
			return err
		}
		if err := tx.rows.replace(r.Entity, nil, nil, s.EntityByID(r.Entity), r); err != nil {
			return err
		}
	}
	tx.layout = rowLayout(s)
	return tx.setNumber(bucketJournalState, "layout", tx.layout)
}

// Overlay returns the record in the overlay, nil if there is none.
func (tx *JournalTx) Overlay(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	k := RecordKey{e, id}
	v := tx.get(bucketOverlay, tx.recordKey(k))
	if v == nil {
		return nil, nil
	}
	return tx.decodeOverlay(k, v)
}

func (tx *JournalTx) decodeOverlay(k RecordKey, v []byte) (*crm.Record, error) {
	r, _, err := tx.decodeRecord(k, v)
	if err != nil {
		return nil, tx.f.kv.CorruptError("overlay "+k.String(), err)
	}
	return r, nil
}

// OverlayIntact reports whether every overlay record has a valid checksum.
func (tx *JournalTx) OverlayIntact() bool {
	return tx.topBucket(bucketOverlay).ForEach(func(k, v []byte) error {
		_, err := checksum.Verify(k, v)
		return err
	}) == nil
}

// HasOverlay reports whether any record is in the overlay.
func (tx *JournalTx) HasOverlay() bool {
	if !tx.Writable() {
		return len(tx.overlayEntities()) > 0
	}
	k, _ := tx.topBucket(bucketOverlay).Cursor().First()
	return k != nil
}

// overlayEntities returns the entities that have records in the overlay. The caller must not modify the result.
func (tx *JournalTx) overlayEntities() []crm.EntityID {
	entities, _ := tx.memos.entities.get(&tx.transaction, func() (entities []crm.EntityID, _ error) {
		c := tx.topBucket(bucketOverlay).Cursor()
		for k, _ := c.First(); k != nil; {
			var whole [recordKeySize]byte // a corrupt key can be shorter
			copy(whole[:], k)
			e := recordKeyAt(whole[:]).Entity
			if slices.Contains(entities, e) { // or out of order
				break
			}
			entities = append(entities, e)
			k, _ = c.Seek(entityKey(e + 1))
		}
		return entities, nil
	})
	return entities
}

// HasOverlayOf reports whether the overlay has any record of entity e.
func (tx *JournalTx) HasOverlayOf(e crm.EntityID) bool { return tx.hasOverlayForEntity(e) }

// hasOverlayForEntity reports whether the overlay has any record of entity e, or any record at all if e is
// 0.
func (tx *JournalTx) hasOverlayForEntity(e crm.EntityID) bool {
	if e == 0 {
		return tx.HasOverlay()
	}
	if !tx.Writable() {
		return slices.Contains(tx.overlayEntities(), e)
	}
	key := entityKey(e)
	k, _ := tx.topBucket(bucketOverlay).Seek(key, prefixEnd(key))
	return bytes.HasPrefix(k, key)
}

func (tx *JournalTx) hasOverlay(k RecordKey) bool {
	return (tx.Writable() || tx.hasOverlayForEntity(k.Entity)) && tx.topBucket(bucketOverlay).Has(tx.recordKey(k))
}

// OverlayKeys yields the keys of all overlay records, ordered by entity and ID. Do not write to the
// transaction while iterating.
func (tx *JournalTx) OverlayKeys() iter.Seq[RecordKey] {
	return func(yield func(RecordKey) bool) {
		c := newRowCursor(rowSource{bucket: tx.topBucket(bucketOverlay)}, prefixRange(nil), false)
		for len(c.key) == recordKeySize && yield(recordKeyAt(c.key)) {
			c.next()
		}
	}
}

// overlayRecords yields the overlay's records whose key begins with prefix.
func (tx *JournalTx) overlayRecords(prefix []byte) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		c := newRowCursor(rowSource{bucket: tx.topBucket(bucketOverlay)}, prefixRange(prefix), false)
		for ; c.key != nil; c.next() {
			if len(c.key) != recordKeySize {
				yield(nil, tx.f.kv.CorruptError("overlay", errWrongLength))
				return
			}
			r, err := tx.decodeOverlay(recordKeyAt(c.key), c.value)
			if !yield(r, err) || err != nil {
				return
			}
		}
	}
}
