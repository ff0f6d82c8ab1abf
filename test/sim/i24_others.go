package sim

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// othersKept is I24: whatever a decision writes, the fields that its Mutation does
// not name keep their values, stamps and elements, those included that the schema
// of its author does not know. What follows from others, and did before, may change. A merge
// changes what the two records have to do with, and an edit of a merged record the
// one that stands for it.
func othersKept(h *History) error {
	for _, t := range h.Timelines {
		for i := range t.Decisions {
			d := &t.Decisions[i]
			if slices.ContainsFunc(d.Writes, func(r *crm.Record) bool { return r.Entity == crm.EntityMerge }) {
				continue
			}
			for _, r := range d.Writes {
				if err := d.keepsOthers(t, t.State(keyOf(r), d.Rev-1), r); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (d *Decision) keepsOthers(t *Timeline, before, after *crm.Record) error {
	if before == nil {
		return nil
	}
	named := map[crm.FieldID]bool{}
	for _, op := range d.Mutation.Ops {
		about := recordOf(op) == keyOf(after) || t.standsFor(op, d.Rev-1) == after.ID
		for _, c := range op.Cells {
			named[c.Field] = named[c.Field] || about
		}
	}
	for _, c := range before.Cells {
		now := after.Cell(c.Field)
		if now != nil && now.Stamp.Derived() && c.Stamp.Derived() {
			continue
		}
		if !named[c.Field] && (now == nil || now.Stamp != c.Stamp || !now.Value.Equal(c.Value) || !slices.Equal(now.Elems, c.Elems)) {
			return fmt.Errorf("edit %d does not name field %d of %s and changes it at rev %d", d.Edit, c.Field, keyOf(after), d.Rev)
		}
	}
	return nil
}

// standsFor returns the record that the one of the op was merged into, as of a Rev; zero
// if it was not.
func (t *Timeline) standsFor(op crm.Op, rev crm.Rev) crm.RecordID {
	at := func(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
		return t.State(store.RecordKey{Entity: e, ID: id}, rev), nil
	}
	kept, err := crm.Survivor(at, op.Entity, op.Record)
	if err != nil || kept == nil {
		return crm.RecordID{}
	}
	return kept.ID
}
