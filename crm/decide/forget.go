package decide

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// evident refuses what would make an erasure tell what is not so: head office makes it once, and
// then each node says for itself, and no person for it, that it has forgotten.
func (d *decider) evident(e *crm.Entity, op *crm.Op) error {
	told := func(c crm.Input) bool { return c.Field == crm.ErasureAcknowledged }
	switch own := crm.Acknowledgement(d.m.Node, []crm.RecordID{op.Record}); {
	case op.Kind == crm.OpCreate && d.env.Admin && !slices.ContainsFunc(op.Cells, told):
		return nil
	case op.Kind == crm.OpSetAdd && d.m.Actor == own.Actor && len(op.Cells) == 1 && told(op.Cells[0]) && op.Cells[0].Value.Equal(own.Ops[0].Cells[0].Value):
		return nil
	}
	return reject(crm.CodeForbidden, e.Name, "it is evidence: a master makes it, for who may erase a person, and each node adds only that it has forgotten")
}

// erase does what new erasures ask for. It comes after all rules, for none may stand in its
// way, and only the masters do it: they hold all that is about a record.
func (d *decider) erase() error {
	if d.env.Rev == crm.Pending {
		return nil
	}
	for _, id := range slices.Clone(d.created) {
		if a := d.work[id]; a.Entity == crm.EntityErasure {
			if err := (&eraser{decider: d, listed: map[crm.RecordID]bool{}}).all(a); err != nil {
				return err
			}
		}
	}
	return nil
}

// An eraser carries out one erasure.
type eraser struct {
	*decider
	listed map[crm.RecordID]bool // what goes by it
	merged []string              // what was merged into that, "entity:id" each
}

func (x *eraser) all(a *crm.Record) error {
	for _, text := range a.Value(crm.ErasureRecords).Set() {
		_, id, err := x.Schema().ParseSubject(text)
		if err != nil {
			return reject(crm.CodeOf(err), "records", "%v", err)
		}
		x.listed[id] = true
	}
	for _, part := range []struct {
		field  crm.FieldID
		forget func(*crm.Entity, *crm.Record) error
	}{{crm.ErasureRecords, x.remove}, {crm.ErasureNamed, x.name}, {crm.ErasureCleaned, x.clean}, {crm.ErasureEmptied, x.empty}} {
		for _, text := range a.Value(part.field).Set() {
			e, id, err := x.Schema().ParseSubject(text)
			if err != nil {
				return reject(crm.CodeOf(err), "erasure", "%v", err)
			}
			if e.System {
				return reject(crm.CodeForbidden, e.Name, "records of the cluster itself are not erased")
			}
			r, err := x.record(e.ID, id)
			if err == nil && r != nil {
				err = part.forget(e, r)
			}
			if err == nil {
				err = x.forgetAbout(e, id, part.field != crm.ErasureCleaned)
			}
			if err != nil {
				return err
			}
		}
	}
	if len(x.merged) > 0 { // old copies have their sealed values, under keys of their own
		x.put(a, crm.ErasureRecords, crm.ChoicesValue(append(x.merged, a.Value(crm.ErasureRecords).Set()...)...))
	}
	return nil
}

// remove deletes a record for good. One that others lead to, such as the orders of a
// customer, stays without anything about a person, so that sums and reports do not change.
func (x *eraser) remove(e *crm.Entity, r *crm.Record) error {
	if !r.Deleted {
		needed, err := x.needed(e, r)
		if err != nil {
			return err
		}
		if needed {
			x.bare(e, x.edit(r), false)
			return nil
		}
	}
	r = x.edit(r)
	r.Deleted, r.Cells = true, nil
	x.forget(r, crm.StatusErased)
	return nil
}

func (x *eraser) name(e *crm.Entity, r *crm.Record) error {
	x.bare(e, x.edit(r), true)
	return nil
}

func (x *eraser) empty(e *crm.Entity, r *crm.Record) error {
	if !r.Deleted {
		x.bare(e, x.edit(r), false)
	}
	return nil
}

func (x *eraser) clean(_ *crm.Entity, r *crm.Record) error {
	if !r.Erased() {
		x.forget(x.edit(r), crm.StatusCleaned)
	}
	return nil
}

// forget has every node drop what r was before. It is sent whole, for what it lacks now.
func (d *decider) forget(r *crm.Record, status string) {
	d.put(r, crm.FieldForgotten, crm.ChoiceValue(status))
	r.Entered = d.env.Rev
}

// needed reports whether a living record that stays links to r.
func (x *eraser) needed(e *crm.Entity, r *crm.Record) (bool, error) {
	for _, c := range x.Schema().Entities {
		for _, f := range c.Fields {
			if f.Kind != crm.Link || f.Target != e.Name {
				continue
			}
			for other, err := range (&Draft{x.decider}).Children(crm.Child{Entity: c, Field: f}, r.ID) {
				if err != nil || !x.listed[other.ID] {
					return err == nil, err
				}
			}
		}
	}
	return false, nil
}

// bare takes out of r what could be about a person, but for the name and address if they are
// named. What people count by stays.
func (d *decider) bare(e *crm.Entity, r *crm.Record, named bool) {
	r.Cells = slices.DeleteFunc(r.Cells, func(c crm.Cell) bool {
		f := e.FieldByID(c.Field)
		return f == nil || f.ID >= crm.FirstField && !impersonal(f) && !(named && (f.Kind == crm.Address || slices.Contains(e.Title, f.Name)))
	})
	for _, f := range e.Fields {
		if f.Required && f.Kind == crm.Text && !f.Unique && r.Cell(f.ID) == nil {
			d.put(r, f.ID, crm.TextValue(crm.ErasedText))
		}
	}
	d.forget(r, crm.StatusErased)
}

// impersonal reports whether a field says nothing by which a person is known.
func impersonal(f *crm.Field) bool {
	switch f.Kind {
	case crm.Link, crm.Choice, crm.Bool, crm.Integer, crm.Decimal:
		return true
	case crm.Choices:
		return len(f.Options) > 0
	case crm.Date, crm.Instant:
		return f.Required || f.Indexed // an invoice's date, and not a birthday
	case crm.Text:
		return f.Series != "" || f.Name == territoryField || f.Name == "currency"
	}
	return false
}

// forgetAbout takes the values out of what the attention list and merges tell of a record, and
// out of the tombstones of those that were merged into it. Those go with it if it goes.
func (x *eraser) forgetAbout(e *crm.Entity, id crm.RecordID, goes bool) error {
	attention, merge := x.Schema().EntityByID(crm.EntityAttention), x.Schema().EntityByID(crm.EntityMerge)
	for n, err := range x.Having(attention, attention.FieldByID(crm.AttentionRecord), crm.TextValue(id.String())) {
		if err != nil {
			return err
		}
		x.forgetNote(n)
	}
	for _, f := range []crm.FieldID{crm.MergeInto, crm.MergeRecord} {
		for m, err := range x.Having(merge, merge.FieldByID(f), crm.TextValue(id.String())) {
			if err != nil {
				return err
			}
			if w := x.work[m.ID]; w != nil && w.Forgotten() == x.env.Rev || m.Value(crm.MergeEntity).Str() != e.Name {
				continue
			}
			m = x.edit(m)
			m.Cells = slices.DeleteFunc(m.Cells, func(c crm.Cell) bool {
				return c.Field >= crm.GoneCells || c.Field == crm.MergeMoved || c.Field == crm.MergeTitle
			})
			x.forget(m, crm.StatusCleaned)
			gone, err := crm.ParseRecordID(m.Value(crm.MergeRecord).Str())
			if err != nil || f == crm.MergeRecord {
				continue
			}
			old, err := x.record(e.ID, gone)
			if err != nil {
				return err
			}
			if old != nil && old.Deleted {
				old = x.edit(old)
				old.Cells = nil
				x.forget(old, crm.StatusErased)
			}
			if goes && m.Value(crm.MergeStatus).Str() == crm.StatusMerged {
				x.merged = append(x.merged, crm.SubjectText(e, gone))
			}
			if err := x.forgetAbout(e, gone, goes); err != nil {
				return err
			}
		}
	}
	return nil
}

// forgetNote leaves of a note that there was one.
func (x *eraser) forgetNote(n *crm.Record) {
	n = x.edit(n)
	n.Cells = slices.DeleteFunc(n.Cells, func(c crm.Cell) bool {
		return slices.Contains([]crm.FieldID{crm.AttentionKept, crm.AttentionLost, crm.AttentionBase, crm.AttentionOps, crm.AttentionResolved}, c.Field)
	})
	x.put(n, crm.AttentionMessage, crm.TextValue(crm.ErasedText))
	if n.Value(crm.AttentionStatus).Str() == "open" {
		x.put(n, crm.AttentionStatus, crm.ChoiceValue("dismissed"))
	}
	x.forget(n, crm.StatusCleaned)
}

const lateEdit = "it was erased, because the person that it is about asked for that; it takes no more edits"

// late judges an edit of a record that was erased. What somebody has entered who could not know
// is left out, and the note of it does not tell it.
func (d *decider) late(i int, e *crm.Entity, r *crm.Record, op *crm.Op) error {
	if d.env.Rev == crm.Pending || d.saw(r.Cell(crm.FieldForgotten).Stamp, op) {
		return reject(crm.CodeErased, e.Name, lateEdit)
	}
	d.noteLate(i, r, op)
	return nil
}

func (d *decider) noteLate(i int, r *crm.Record, op *crm.Op) {
	n := d.note("conflict", i, r)
	d.subject(n, op)
	d.tell(n, crm.AttentionCode, crm.TextValue(string(crm.CodeErased)))
	d.tell(n, crm.AttentionMessage, crm.TextValue("What you have entered was left out: "+lateEdit))
	d.verdict(crm.Merged, crm.CodeErased, lateEdit)
}

// dropLate takes what is personal out of a new record about somebody who was erased, made by who
// could not know. Papers and deals, which have amounts, stay as they were entered: goods may be on
// their way.
func (d *decider) dropLate(r, erased *crm.Record) {
	e := d.Schema().EntityByID(r.Entity)
	i := slices.IndexFunc(d.m.Ops, func(op crm.Op) bool { return op.Record == r.ID })
	if i < 0 || r.Erased() || !slices.Contains(d.created, r.ID) || d.saw(erased.Cell(crm.FieldForgotten).Stamp, &d.m.Ops[i]) ||
		slices.ContainsFunc(e.Fields, func(f *crm.Field) bool { return f.Money }) {
		return
	}
	d.bare(e, r, false)
	d.noteLate(i, r, &d.m.Ops[i])
}

// withoutErased returns the ops without what they say of records that were erased, and whether
// there was such a thing. Who is rejected for another reason may not have it told either.
func (d *decider) withoutErased(ops []crm.Op) ([]crm.Op, bool, error) {
	if d.env.Rev == crm.Pending {
		return ops, false, nil
	}
	out, found := slices.Clone(ops), false
	for i, op := range out {
		erased, err := d.isErased(op.Entity, op.Record)
		for _, c := range op.Cells {
			if e := d.Schema().EntityByID(op.Entity); err == nil && !erased && e != nil && !c.Value.Link().IsZero() {
				if f := e.FieldByID(c.Field); f != nil && d.Schema().Entity(f.Target) != nil {
					erased, err = d.isErased(d.Schema().Entity(f.Target).ID, c.Value.Link())
				}
			}
		}
		if err != nil {
			return nil, false, err
		}
		if erased {
			out[i].Cells, found = nil, true
		}
	}
	return out, found, nil
}

// isErased reports whether the record was erased, also if its tombstone is gone.
func (d *decider) isErased(e crm.EntityID, id crm.RecordID) (bool, error) {
	r, err := d.Record(e, id)
	if r != nil || err != nil {
		return r != nil && r.Erased(), err
	}
	of, erasure := d.Schema().EntityByID(e), d.Schema().EntityByID(crm.EntityErasure)
	if of == nil {
		return false, nil
	}
	for _, err := range d.Having(erasure, erasure.FieldByID(crm.ErasureRecords), crm.ChoicesValue(crm.SubjectText(of, id))) {
		return err == nil, err
	}
	return false, nil
}
