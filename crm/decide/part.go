package decide

import (
	"encoding/binary"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// part undoes the merge of a record: it comes back as it was, with what led to it and has
// not been moved since, and the other one gives back what it got from it, unless somebody
// has changed that.
func (d *decider) part(e *crm.Entity, id crm.RecordID) error {
	merge, err := d.record(crm.EntityMerge, crm.MergeID(e.ID, id))
	if err != nil {
		return err
	}
	into, err := crm.ParseRecordID(merge.Value(crm.MergeInto).Str())
	if err != nil {
		return reject(crm.CodeInvalid, e.Name, "the record of its merge is damaged: %v", err)
	}
	kept, err := d.record(e.ID, into)
	if err != nil {
		return err
	}
	if kept == nil || kept.Deleted {
		if later, err := d.survivor(e.ID, into); later != nil || err != nil {
			return reject(crm.CodeGuard, e.Name, "the record that it was merged into has been merged into %s since; undo that first", e.TitleOf(later))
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
	d.tell(merge, crm.MergeStatus, crm.ChoiceValue(crm.StatusUndone))
	merge.Entered = d.env.Rev // to be sent whole: replicas forget the values too
	merge.Cells = slices.DeleteFunc(merge.Cells, func(c crm.Cell) bool {
		return c.Field >= crm.GoneCells || c.Field == crm.MergeMoved || c.Field == crm.MergeTitle
	})
	return d.moveMerges(gone)
}

// revive makes the merged record again from what the merge record has of it: its tombstone
// may be gone.
func (d *decider) revive(e *crm.Entity, id crm.RecordID, merge *crm.Record) (*crm.Record, error) {
	old, err := d.record(e.ID, id)
	if err != nil {
		return nil, err
	}
	fresh := old == nil
	if fresh {
		old = &crm.Record{Entity: e.ID, ID: id}
	}
	r := d.edit(old)
	if fresh {
		d.was[len(d.was)-1] = nil
	}
	r.Cells, r.Deleted, r.Entered = nil, false, d.env.Rev
	r.Territory = crm.TerritoryID(merge.Value(crm.MergeTerritory).Int())
	for _, c := range merge.Cells {
		if c.Field >= crm.GoneCells && c.Field < crm.PriorCells {
			c.Field -= crm.GoneCells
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
func (d *decider) giveBack(e *crm.Entity, merge, kept *crm.Record) error {
	if err := d.writable(e, kept.Territory); err != nil {
		return err
	}
	kept = d.edit(kept)
	before := kept.Clone()
	for _, prior := range merge.Cells {
		if prior.Field < crm.PriorCells {
			continue
		}
		prior.Field -= crm.PriorCells
		f, cur := e.FieldByID(prior.Field), kept.Cell(prior.Field)
		if f == nil || cur == nil {
			continue
		}
		from := merge.Cell(prior.Field + crm.GoneCells)
		switch {
		case sameEdit(cur.Stamp, merge.Cell(crm.FieldCreatedAt).Stamp):
			prior.Stamp.Rev = d.env.Rev
			kept.SetCell(prior)
		case f.Kind == crm.Choices:
			d.divideSets(kept, prior, from)
		case f.Rule() == crm.Counter && from != nil:
			if err := d.count(kept, f, from.Value.Negate()); err != nil {
				return err
			}
		case from != nil && sameEdit(cur.Stamp, from.Stamp):
			prior.Stamp.Rev = d.env.Rev
			kept.SetCell(prior)
		}
	}
	return d.resettle(e, before, kept)
}

// divideSets removes the elements that came with the merged record.
func (d *decider) divideSets(kept *crm.Record, prior crm.Cell, from *crm.Cell) {
	if from == nil {
		return
	}
	cur, out := kept.Cell(prior.Field), map[string]crm.Stamp{}
	for i, elem := range cur.Value.Set() {
		at, came := slices.BinarySearch(from.Value.Set(), elem)
		if !came || !sameEdit(cur.Elems[i], from.Elems[at]) || slices.Contains(prior.Value.Set(), elem) {
			out[elem] = cur.Elems[i]
		}
	}
	d.putSet(kept, prior.Field, out)
}

// moveBack has the links that the merge has moved lead to the record again, but for those
// that somebody has changed since.
func (d *decider) moveBack(merge, gone *crm.Record, into crm.RecordID) error {
	for b := movedOf(merge); len(b) > 0; b = b[movedSize:] {
		c := d.Schema().EntityByID(crm.EntityID(binary.BigEndian.Uint16(b)))
		if c == nil {
			continue
		}
		id := crm.FieldID(binary.BigEndian.Uint16(b[2:]))
		f := c.FieldByID(id)
		r, err := d.record(c.ID, crm.RecordID(b[4:movedSize]))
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
