package decide

import (
	"fmt"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Draft is the working state of the records while a mutation is being decided.
type Draft struct{ d *decider }

// Schema returns the schema that the Mutation is decided under.
func (dr *Draft) Schema() *crm.Schema { return dr.d.Schema() }

// NextSchema returns the schema after the mutation, without its rules. While Derive runs, it is the same
// as Schema.
func (dr *Draft) NextSchema() *crm.Schema {
	if dr.d.nextSchema != nil {
		return dr.d.nextSchema
	}
	return dr.d.Schema()
}

// Optimistic reports whether this is a replica's tentative decision. Such a decision may lack records that
// the replica does not hold, and the masters decide the mutation again.
func (dr *Draft) Optimistic() bool { return dr.d.env.Rev == crm.Pending }

// Mutation returns the mutation being decided. The caller must not modify it.
func (dr *Draft) Mutation() *crm.Mutation { return dr.d.m }

// Before returns the state before the mutation.
func (dr *Draft) Before() crm.View { return dr.d.View }

// Site returns the name of the author's site.
func (dr *Draft) Site() string { return dr.d.env.Site }

// AtMaster reports whether the edit was made at a master.
func (dr *Draft) AtMaster() bool { return dr.d.env.AtMaster }

// Changes yields the old and new state of each record written so far, in order of first write. The old
// state is nil for a new record. The caller must not modify either.
func (dr *Draft) Changes() iter.Seq2[*crm.Record, *crm.Record] {
	return func(yield func(was, now *crm.Record) bool) {
		for i, r := range dr.d.written {
			if !yield(dr.d.originals[i], r) {
				return
			}
		}
	}
}

// Written returns the new states that [Draft.Changes] yields. Later writes append to them. Do not modify the slice.
func (dr *Draft) Written() []*crm.Record { return dr.d.written }

// Record returns the record or its tombstone, nil if neither is known here.
func (dr *Draft) Record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	return dr.d.record(e, id)
}

// Children yields the live records of c.Entity whose link field c.Field points to parent.
func (dr *Draft) Children(c crm.Child, parent crm.RecordID) iter.Seq2[*crm.Record, error] {
	return dr.d.withWrites(dr.d.View.Children(c, parent), func(r *crm.Record) bool {
		return r.Entity == c.Entity.ID && !r.Deleted && r.Value(c.Field.ID).Link() == parent
	})
}

// HavingNow is like [Draft.Having] for a field with a single value, but includes the changes of the mutation.
func (dr *Draft) HavingNow(e *crm.Entity, f *crm.Field, v crm.Value) iter.Seq2[*crm.Record, error] {
	key := f.EqualityKey(v)
	return dr.d.withWrites(dr.Having(e, f, v), func(r *crm.Record) bool {
		return r.Entity == e.ID && !r.Deleted && !r.Value(f.ID).IsNull() && f.EqualityKey(r.Value(f.ID)) == key
	})
}

// Lookup returns the live record whose unique field has the value, as it was before the
// Mutation; nil if there is none.
func (dr *Draft) Lookup(e *crm.Entity, f *crm.Field, v crm.Value) (*crm.Record, error) {
	id, ok, err := dr.d.View.Lookup(e, f, v)
	if !ok || err != nil {
		return nil, err
	}
	return dr.d.View.Record(e.ID, id)
}

// Under yields the live records whose Root is root, except the root record itself.
func (dr *Draft) Under(root crm.RecordID) iter.Seq2[*crm.Record, error] {
	return dr.d.withWrites(dr.d.View.Under(root), func(r *crm.Record) bool { return r.Root == root && r.ID != root && !r.Deleted })
}

// SetByOp reports whether an op of the mutation sets or clears the record's field.
func (dr *Draft) SetByOp(r *crm.Record, f *crm.Field) bool {
	return slices.ContainsFunc(dr.d.m.Ops, func(op crm.Op) bool {
		return op.Ref() == r.Ref() && slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return c.Field == f.ID })
	})
}

// Set stores v as a derived value of the field; see [crm.Stamp.Derived]. A record that Changes or Children
// already yielded may not reflect the change until it is yielded again.
func (dr *Draft) Set(r *crm.Record, f crm.FieldID, v crm.Value) { dr.d.setDerived(r, f, v) }

// Enter stores v as if the mutation's author had entered it. Unlike a derived value, it is not overwritten
// silently by a concurrent edit.
func (dr *Draft) Enter(r *crm.Record, f crm.FieldID, v crm.Value) { dr.d.put(dr.d.edit(r), f, v) }

// Create creates a derived record from the cells that are not Null. It does nothing if a record with that
// id exists.
func (dr *Draft) Create(e *crm.Entity, id crm.RecordID, cells ...crm.Input) error {
	old, err := dr.d.record(e.ID, id)
	if old != nil || err != nil {
		return err
	}
	r := dr.d.edit(&crm.Record{Entity: e.ID, ID: id, Entered: dr.d.env.Rev})
	dr.d.originals[len(dr.d.originals)-1] = nil
	dr.d.put(r, crm.FieldCreatedAt, crm.InstantMillis(dr.d.env.HLC.Millis()))
	dr.d.put(r, crm.FieldCreatedBy, crm.TextValue(dr.d.m.Actor))
	for _, c := range cells {
		dr.Set(r, c.Field, c.Value)
	}
	return dr.d.assignTerritory(e, r)
}

// NewID returns an id to pass to Create for a record that is derived from the record sourceID. It is
// unique per mutation and label. It is based on the mutation's HLC rather than its Seq, because Seq
// changes when a disk's edits are renumbered.
func (dr *Draft) NewID(sourceID crm.RecordID, label string) crm.RecordID {
	return sourceID.Derive(fmt.Sprintf("%s %d %d", label, dr.d.m.Node, dr.d.m.HLC))
}

// Now returns the effective time of the Mutation.
func (dr *Draft) Now() crm.HLC { return dr.d.env.HLC }

// Writable reports whether the author's site may write the record.
func (dr *Draft) Writable(r *crm.Record) bool {
	return dr.d.checkWritable(dr.d.Schema().EntityByID(r.Entity), r.Territory) == nil
}

// MoveToRootOf moves r and its children to the root and territory of target. It does nothing and reports
// false if the author's site may not write there.
func (dr *Draft) MoveToRootOf(r, target *crm.Record) (bool, error) {
	e := dr.d.Schema().EntityByID(r.Entity)
	if dr.d.checkWritable(e, target.Territory) != nil {
		return false, nil
	}
	if r.Root == target.Root && r.Territory == target.Territory {
		return true, nil
	}
	return true, dr.d.moveTree(e, dr.d.moveChild(r, target), map[crm.RecordRef]bool{})
}

// Refuse returns the error that rejects the Mutation.
func (dr *Draft) Refuse(reason *crm.Error) error { return &rejection{reason: *reason} }

// ReportUnapplied keeps a value that was meant for the field f of r as the losing side of a conflict.
func (dr *Draft) ReportUnapplied(r *crm.Record, f *crm.Field, lost crm.Cell, message string) {
	var kept crm.Cell
	if c := r.Cell(f.ID); c != nil {
		kept = *c
	}
	d := dr.d
	item := d.newFieldReview("conflict", -1, d.Schema().EntityByID(r.Entity), r, f, &crm.Op{Entity: r.Entity, Record: r.ID})
	d.completeReview(item, crm.CodeConflict, message, conflictSide(f, kept.Value, kept.Stamp), conflictSide(f, lost.Value, lost.Stamp))
	d.setLoser(item, lost.Stamp)
	d.raiseOutcome(crm.Merged, "", "")
}
