package sim

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// undoneOnce checks I30: of all the undos of one edit, at most one changes a given field, and at most one
// deletes or restores a given record.
func undoneOnce(h *History) error {
	type change struct {
		undone EditID
		record store.RecordKey
		field  crm.FieldID // 0 for a deletion or restore
	}
	t, undoneBy := h.NewestTimeline(), map[change]EditID{}
	for d := range h.survivingDecisions() {
		e := h.Edit(d.Edit)
		if e == nil || e.Undoes == 0 {
			continue
		}
		for _, op := range e.Ops {
			k := recordOf(op)
			for _, f := range changedFields(op, t.State(k, d.Rev-1), t.State(k, d.Rev)) {
				h.countCase()
				c := change{e.Undoes, k, f}
				if first := undoneBy[c]; first != 0 && first != e.ID {
					return fmt.Errorf("edit %d undid edit %d, and edit %d undoes it again in %s at rev %d", first, e.Undoes, e.ID, k, d.Rev)
				}
				undoneBy[c] = e.ID
			}
		}
	}
	return nil
}

// changedFields returns the fields of op that differ between two states of its record, or field 0 if the
// record was deleted or restored.
func changedFields(op crm.Op, before, after *crm.Record) (out []crm.FieldID) {
	if before == nil {
		return nil
	}
	if before.Deleted != after.Deleted {
		return []crm.FieldID{0}
	}
	for _, in := range op.Cells {
		if !before.Value(in.Field).Equal(after.Value(in.Field)) {
			out = append(out, in.Field)
		}
	}
	return out
}

// repeatsUndo reports whether op, an op of d, undoes a change that an earlier decision has already undone.
// Such an op has no effect.
func (t *Timeline) repeatsUndo(d *Decision, op crm.Op) bool {
	if op.Undoes == (crm.EditID{}) {
		return false
	}
	isSame := func(o crm.Op) bool { return o.Undoes == op.Undoes && o.Record == op.Record && o.Kind == op.Kind }
	for last := d.Rev - 1; t != nil; t, last = t.parent, min(last, t.StartRev) {
		for rev := t.StartRev + 1; rev <= last; rev++ {
			earlier := t.Decision(rev)
			if !slices.ContainsFunc(earlier.Mutation.Ops, isSame) {
				continue
			}
			survivor := t.survivorOf(op, rev)
			if slices.ContainsFunc(earlier.Writes, func(r *crm.Record) bool { return r.ID == op.Record || r.ID == survivor }) {
				return true
			}
		}
	}
	return false
}
