package crm

import (
	"encoding/binary"
	"slices"
)

// part undoes the merge of a record: it comes back as it was, with what led to it and has
// not been moved since, and the other one gives back what it got from it, unless somebody
// has changed that.
func (d *decider) part(e *Entity, id RecordID) error {
	merge, err := d.record(EntityMerge, MergeID(e.ID, id))
	if err != nil {
		return err
	}
	into, err := ParseRecordID(merge.Value(MergeInto).Str())
	if err != nil {
		return reject(CodeInvalid, e.Name, "the record of its merge is damaged: %v", err)
	}
	kept, err := d.record(e.ID, into)
	if err != nil {
		return err
	}
	if kept == nil || kept.Deleted {
		if later, err := d.survivor(e.ID, into); later != nil || err != nil {
			return reject(CodeGuard, e.Name, "the record that it was merged into has been merged into %s since; undo that first", e.TitleOf(later))
		}
	}
	gone, err := d.revive(e, id, merge)
	if err != nil {
		return err
	}
	if kept != nil && !kept.Deleted {
		if err := d.giveBack(e, merge, kept); err != nil {
			return err
		}
	}
	if err := d.moveBack(merge, gone, into); err != nil {
		return err
	}
	merge = d.edit(merge)
	d.tell(merge, MergeStatus, ChoiceValue(statusUndone))
	merge.Entered = d.env.Rev // to be sent whole: replicas forget the values too
	merge.Cells = slices.DeleteFunc(merge.Cells, func(c Cell) bool { return c.Field >= goneCells || c.Field == MergeMoved || c.Field == MergeTitle })
	return d.moveMerges(gone)
}

// MergeUndone returns the Rev at which the merge that r records was undone. It returns 0
// if the merge stands or r is not a merge record.
func (r *Record) MergeUndone() Rev {
	if r.Entity != EntityMerge || r.Value(MergeStatus).Str() != statusUndone {
		return 0
	}
	return r.Cell(MergeStatus).Stamp.Rev
}

// revive makes the merged record again from what the merge record has of it: its tombstone
// may be gone.
func (d *decider) revive(e *Entity, id RecordID, merge *Record) (*Record, error) {
	old, err := d.record(e.ID, id)
	if err != nil {
		return nil, err
	}
	fresh := old == nil
	if fresh {
		old = &Record{Entity: e.ID, ID: id}
	}
	r := d.edit(old)
	if fresh {
		d.was[len(d.was)-1] = nil
	}
	r.Cells, r.Deleted, r.Entered = nil, false, d.env.Rev
	r.Territory = TerritoryID(merge.Value(MergeTerritory).Int())
	for _, c := range merge.Cells {
		if c.Field >= goneCells && c.Field < priorCells {
			c.Field -= goneCells
			r.Cells = append(r.Cells, c)
		}
	}
	d.touchUnique(e, r)
	if err := d.settle(e, r); err != nil {
		return nil, err
	}
	return r, d.writable(e, r.Territory)
}

// giveBack takes out of kept what the merge, or its author, has put there.
func (d *decider) giveBack(e *Entity, merge, kept *Record) error {
	if err := d.writable(e, kept.Territory); err != nil {
		return err
	}
	kept = d.edit(kept)
	before := kept.Clone()
	for _, prior := range merge.Cells {
		if prior.Field < priorCells {
			continue
		}
		prior.Field -= priorCells
		f, cur := e.FieldByID(prior.Field), kept.Cell(prior.Field)
		if f == nil || cur == nil {
			continue
		}
		from := merge.Cell(prior.Field + goneCells)
		switch {
		case sameEdit(cur.Stamp, merge.Cell(FieldCreatedAt).Stamp):
			prior.Stamp.Rev = d.env.Rev
			kept.set(prior)
		case f.Kind == Choices:
			d.divideSets(kept, prior, from)
		case f.Rule() == Counter && from != nil:
			if err := d.count(kept, f, from.Value.negative()); err != nil {
				return err
			}
		case from != nil && sameEdit(cur.Stamp, from.Stamp):
			prior.Stamp.Rev = d.env.Rev
			kept.set(prior)
		}
	}
	return d.resettle(e, before, kept)
}

// divideSets removes the elements that came with the merged record.
func (d *decider) divideSets(kept *Record, prior Cell, from *Cell) {
	if from == nil {
		return
	}
	cur, out := kept.Cell(prior.Field), map[string]Stamp{}
	for i, elem := range cur.Value.set {
		at, came := slices.BinarySearch(from.Value.set, elem)
		if !came || !sameEdit(cur.Elems[i], from.Elems[at]) || slices.Contains(prior.Value.set, elem) {
			out[elem] = cur.Elems[i]
		}
	}
	d.putSet(kept, prior.Field, out)
}

// negative returns -v of a number.
func (v Value) negative() Value {
	v.num = -v.num
	return v
}

// moveBack has the links that the merge has moved lead to the record again, but for those
// that somebody has changed since.
func (d *decider) moveBack(merge, gone *Record, into RecordID) error {
	for b := movedOf(merge); len(b) > 0; b = b[movedSize:] {
		c := d.Schema().EntityByID(EntityID(binary.BigEndian.Uint16(b)))
		if c == nil {
			continue
		}
		id := FieldID(binary.BigEndian.Uint16(b[2:]))
		f := c.FieldByID(id)
		r, err := d.record(c.ID, RecordID(b[4:movedSize]))
		if err != nil {
			return err
		}
		if id == 0 && r != nil && r.Root == into {
			d.takeNote(r, gone)
		}
		if f == nil || r == nil || r.Deleted {
			continue
		}
		if to := r.Value(f.ID).Link(); to != into && !(to.IsZero() && r.ID == into) {
			continue
		}
		if err := d.followParent(c, d.relink(r, f, gone.ID), f, gone); err != nil {
			return err
		}
	}
	return nil
}
