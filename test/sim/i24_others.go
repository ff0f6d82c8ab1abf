package sim

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// otherFieldsKept checks I24: fields that a mutation does not name keep their values, stamps and elements,
// including fields that the author's schema lacks. Fields that were and still are derived may change.
// So may an order's status, which its shipments determine. The review items of collisions are derived
// too, a repair may close any review item, and an edit of a merged record applies to its survivor.
func otherFieldsKept(h *History) error {
	for _, t := range h.Timelines {
		for i := range t.Decisions {
			d := &t.Decisions[i]
			merges := slices.ContainsFunc(d.Writes, func(r *crm.Record) bool { return r.Entity == crm.EntityMerge })
			for _, r := range d.Writes {
				h.countCase()
				err := d.checkOtherFields(t, t.State(keyOf(r), d.Rev-1), r)
				if err := h.unless(exemptMergedFields.when(merges), err); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (d *Decision) checkOtherFields(t *Timeline, before, after *crm.Record) error {
	if before == nil || before.Entity == crm.EntityReview && before.Value(crm.ReviewKind).Str() == crm.KindCollision {
		return nil
	}
	named := map[crm.FieldID]bool{}
	if after.Entity == crm.EntityReview && after.Value(crm.ReviewResolution).Str() == crm.ResolutionRepaired {
		named[crm.ReviewStatus] = true
	}
	for _, op := range d.Mutation.Ops {
		targetsRecord := recordOf(op) == keyOf(after) || t.survivorOf(op, d.Rev-1) == after.ID
		for _, c := range op.Cells {
			named[c.Field] = named[c.Field] || targetsRecord
		}
	}
	for _, c := range before.Cells {
		current := after.Cell(c.Field)
		if current != nil && current.Stamp.Derived() && (c.Stamp.Derived() || after.Entity == catalog.Order && current.Value.Str() == "shipped") {
			continue
		}
		if !named[c.Field] && (current == nil || current.Stamp != c.Stamp || !current.Value.Equal(c.Value) || !slices.Equal(current.Elems, c.Elems)) {
			return fmt.Errorf("edit %d does not name field %d of %s and changes it at rev %d", d.Edit, c.Field, keyOf(after), d.Rev)
		}
	}
	return nil
}

// survivorOf returns the record that the op's record was merged into as of rev, or the zero ID.
func (t *Timeline) survivorOf(op crm.Op, rev crm.Rev) crm.RecordID {
	lookup := func(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
		return t.State(store.RecordKey{Entity: e, ID: id}, rev), nil
	}
	survivor, err := crm.Survivor(lookup, op.Entity, op.Record)
	if err != nil || survivor == nil {
		return crm.RecordID{}
	}
	return survivor.ID
}
