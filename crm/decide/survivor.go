package decide

import "github.com/tradepost-crm/tradepost/crm"

// survivor is [Survivor] with the working copies.
func (d *decider) survivor(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	return crm.Survivor(d.record, e, id)
}

// lead has a link that leads to a merged record lead to the one that stands for it, and
// returns that one; nil if the target was not merged.
func (d *decider) lead(r *crm.Record, f *crm.Field) (*crm.Record, error) {
	target, was := d.Schema().Entity(f.Target), r.Value(f.ID).Link()
	if target == nil {
		return nil, nil
	}
	kept, err := d.survivor(target.ID, was)
	if kept == nil || err != nil {
		return nil, err
	}
	d.relink(r, f, kept.ID)
	for id := was; id != kept.ID; { // whoever undoes one of the merges takes it back
		m, err := d.record(crm.EntityMerge, crm.MergeID(target.ID, id))
		if m == nil || err != nil {
			return kept, err
		}
		if b := movedOf(m); len(b) < maxMoved*movedSize {
			setMoved(d, d.edit(m), appendMoved(b, r, f))
		}
		if id, err = crm.ParseRecordID(m.Value(crm.MergeInto).Str()); err != nil {
			return kept, nil
		}
	}
	return kept, nil
}

// leadTouched has the links that the Mutation sets lead to what stands for merged records,
// before anything follows from them.
func (d *decider) leadTouched() error {
	if d.env.Rev == crm.Pending {
		return nil
	}
	for i := range d.touched {
		t := &d.touched[i]
		r := d.work[t.record]
		if t.field.Kind != crm.Link || r == nil || r.Deleted || r.Value(t.field.ID).IsNull() {
			continue
		}
		target, id := d.Schema().Entity(t.field.Target), r.Value(t.field.ID).Link()
		if target == nil {
			continue
		}
		found, err := d.record(target.ID, id)
		switch {
		case err != nil:
			return err
		case found != nil && found.Erased():
			d.dropLate(r, found)
		case found != nil && !found.Deleted:
			t.found = id
		default:
			if _, err := d.lead(r, t.field); err != nil {
				return err
			}
		}
	}
	return nil
}

// relink has a link lead to another record. It stays the link of who has set it, and seen
// by who has seen it, so its Rev stays too, and replicas need the record whole. A record
// does not link to itself.
func (d *decider) relink(r *crm.Record, f *crm.Field, to crm.RecordID) *crm.Record {
	r = d.edit(r)
	c := *r.Cell(f.ID)
	if c.Value = crm.LinkValue(to); r.ID == to {
		c.Value = crm.Value{}
	}
	r.SetCell(c)
	r.Entered = d.env.Rev
	return r
}

// redirect makes an edit of a record that was merged one of the record that stands for
// it, and reports whether it was. Who edits it elsewhere, and has not heard of the merge,
// loses nothing.
func (d *decider) redirect(i int, e *crm.Entity, op *crm.Op) (bool, error) {
	if e.System || op.Kind == crm.OpCreate {
		return false, nil
	}
	kept, err := d.survivor(e.ID, op.Record)
	if kept == nil || err != nil {
		return false, err
	}
	if kept.Erased() {
		return true, d.late(i, e, kept, op)
	}
	if op.Kind == crm.OpRestore {
		return true, d.part(e, op.Record)
	}
	if err := d.writable(e, kept.Territory); err != nil {
		return true, err
	}
	merge, err := d.record(crm.EntityMerge, crm.MergeID(e.ID, op.Record))
	if err != nil {
		return true, err
	}
	to := *op
	to.Record = kept.ID
	switch into := op.Merges(); {
	case op.Kind == crm.OpDelete:
		d.suggest(i, e, kept, []crm.Op{{Kind: crm.OpDelete, Entity: e.ID, Record: kept.ID, Seen: crm.Token{Timeline: uint32(d.m.Timeline)}}},
			e.TitleOf(kept)+" stays: it was merged with the record that you deleted. Delete it too if you still want to")
		return true, nil
	case !into.IsZero():
		return true, d.mergeAgain(i, e, kept, into)
	}
	d.via = merge
	defer func() { d.via = nil }()
	if kept.Deleted {
		return true, d.editDeleted(i, e, kept, &to)
	}
	return true, d.assignAll(i, e, kept, &to)
}

// origin returns the stamp that a value had in the record that the author saw, if it has
// come from there by the merge; else one that nobody can have seen.
func origin(merge *crm.Record, s crm.Stamp) crm.Stamp {
	for i := range merge.Cells {
		c := &merge.Cells[i]
		if c.Field < crm.GoneCells || c.Field >= crm.PriorCells {
			continue
		}
		if sameEdit(c.Stamp, s) {
			return c.Stamp
		}
		for _, elem := range c.Elems {
			if sameEdit(elem, s) {
				return elem
			}
		}
	}
	s.Rev = crm.Pending
	return s
}

// sameEdit reports whether two stamps are of one edit, whenever it came into the record.
func sameEdit(a, b crm.Stamp) bool {
	a.Rev, b.Rev = 0, 0
	return a == b
}

// leadAll has the links of a record that comes back lead to what stands for merged ones.
func (d *decider) leadAll(e *crm.Entity, r *crm.Record) error {
	for _, f := range e.Fields {
		to := r.Value(f.ID).Link()
		target := d.Schema().Entity(f.Target)
		if to.IsZero() || target == nil {
			continue
		}
		found, err := d.record(target.ID, to)
		if err == nil && (found == nil || found.Deleted) {
			_, err = d.lead(r, f)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
