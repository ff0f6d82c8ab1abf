package sim

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// deletedStayDeleted checks I14: a deleted record comes back only through a restore of it or of the record
// that it was deleted with, or through an edit if its entity's delete policy allows that.
func deletedStayDeleted(h *History) error {
	schema := h.schema()
	for t := range h.survivingTimelines() {
		for i := range t.Decisions {
			d := &t.Decisions[i]
			for _, r := range d.Writes {
				h.countCase()
				before := t.State(keyOf(r), d.Rev-1)
				if before == nil || !before.Deleted || r.Deleted || d.mayRestore(schema, t, before) {
					continue
				}
				return fmt.Errorf("%s was deleted at rev %d and reappears at rev %d, by edit %d, which does not restore it",
					keyOf(r), before.Stamp.Rev, d.Rev, d.Edit)
			}
		}
	}
	return nil
}

// mayRestore reports whether the decision may bring back the tombstone.
func (d *Decision) mayRestore(schema *crm.Schema, t *Timeline, tombstone *crm.Record) bool {
	e := schema.EntityByID(tombstone.Entity)
	for _, op := range d.Mutation.Ops {
		targetsRecord := recordOf(op) == keyOf(tombstone)
		if targetsRecord && (op.Kind == crm.OpRestore || e.DeletePolicy() == crm.EditWins && op.Kind != crm.OpDelete) {
			return true
		}
		owner := t.State(recordOf(op), d.Rev-1)
		if op.Kind == crm.OpRestore && e.Owned && owner != nil && owner.Stamp == tombstone.Stamp {
			return true
		}
	}
	return false
}

// recordOf returns the key of an op's record.
func recordOf(op crm.Op) store.RecordKey {
	return store.RecordKey{Entity: op.Entity, ID: op.Record}
}
