package crm

import "slices"

// FieldForgotten says of a record that nobody keeps what it was before this was set, and
// whether it was erased: then it takes no edits either.
const FieldForgotten FieldID = 7

const (
	statusErased  = "erased"
	statusCleaned = "cleaned"
)

// ErasedText stands where a text that a record must have was erased.
const ErasedText = "(erased)"

// Erased reports whether the record was erased. What is left of it is about nobody, but for
// the name and address that papers still need.
func (r *Record) Erased() bool { return r.Value(FieldForgotten).Str() == statusErased }

// Forgotten returns the Rev from which on nothing is to be known of what the record was
// before; 0 if there is none.
func (r *Record) Forgotten() Rev {
	if c := r.Cell(FieldForgotten); c != nil {
		return c.Stamp.Rev
	}
	return 0
}

// evident refuses what would make an erasure tell what is not so: head office makes it once, and
// then each node says for itself, and no person for it, that it has forgotten.
func (d *decider) evident(e *Entity, op *Op) error {
	told := func(c Input) bool { return c.Field == ErasureAcknowledged }
	switch own := Acknowledgement(d.m.Node, []RecordID{op.Record}); {
	case op.Kind == OpCreate && d.env.Admin && !slices.ContainsFunc(op.Cells, told):
		return nil
	case op.Kind == OpSetAdd && d.m.Actor == own.Actor && len(op.Cells) == 1 && told(op.Cells[0]) && op.Cells[0].Value.Equal(own.Ops[0].Cells[0].Value):
		return nil
	}
	return reject(CodeForbidden, e.Name, "it is evidence: a master makes it, for who may erase a person, and each node adds only that it has forgotten")
}

// erase does what new erasures ask for. It comes after all rules, for none may stand in its
// way, and only the masters do it: they hold all that is about a record.
func (d *decider) erase() error {
	if d.env.Rev == Pending {
		return nil
	}
	for _, id := range slices.Clone(d.created) {
		if a := d.work[id]; a.Entity == EntityErasure {
			if err := (&eraser{decider: d, listed: map[RecordID]bool{}}).all(a); err != nil {
				return err
			}
		}
	}
	return nil
}

// An eraser carries out one erasure.
type eraser struct {
	*decider
	listed map[RecordID]bool // what goes by it
	merged []string          // what was merged into that, "entity:id" each
}

func (x *eraser) all(a *Record) error {
	for _, text := range a.Value(ErasureRecords).Set() {
		_, id, err := x.Schema().ParseSubject(text)
		if err != nil {
			return reject(CodeOf(err), "records", "%v", err)
		}
		x.listed[id] = true
	}
	for _, part := range []struct {
		field  FieldID
		forget func(*Entity, *Record) error
	}{{ErasureRecords, x.remove}, {ErasureNamed, x.name}, {ErasureCleaned, x.clean}, {ErasureEmptied, x.empty}} {
		for _, text := range a.Value(part.field).Set() {
			e, id, err := x.Schema().ParseSubject(text)
			if err != nil {
				return reject(CodeOf(err), "erasure", "%v", err)
			}
			if e.System {
				return reject(CodeForbidden, e.Name, "records of the cluster itself are not erased")
			}
			r, err := x.record(e.ID, id)
			if err == nil && r != nil {
				err = part.forget(e, r)
			}
			if err == nil {
				err = x.forgetAbout(e, id, part.field != ErasureCleaned)
			}
			if err != nil {
				return err
			}
		}
	}
	if len(x.merged) > 0 { // old copies have their sealed values, under keys of their own
		x.put(a, ErasureRecords, ChoicesValue(append(x.merged, a.Value(ErasureRecords).Set()...)...))
	}
	return nil
}

// remove deletes a record for good. One that others lead to, such as the orders of a
// customer, stays without anything about a person, so that sums and reports do not change.
func (x *eraser) remove(e *Entity, r *Record) error {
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
	x.forget(r, statusErased)
	return nil
}

func (x *eraser) name(e *Entity, r *Record) error {
	x.bare(e, x.edit(r), true)
	return nil
}

func (x *eraser) empty(e *Entity, r *Record) error {
	if !r.Deleted {
		x.bare(e, x.edit(r), false)
	}
	return nil
}

func (x *eraser) clean(_ *Entity, r *Record) error {
	if !r.Erased() {
		x.forget(x.edit(r), statusCleaned)
	}
	return nil
}

// forget has every node drop what r was before. It is sent whole, for what it lacks now.
func (d *decider) forget(r *Record, status string) {
	d.put(r, FieldForgotten, ChoiceValue(status))
	r.Entered = d.env.Rev
}

// needed reports whether a living record that stays links to r.
func (x *eraser) needed(e *Entity, r *Record) (bool, error) {
	for _, c := range x.Schema().Entities {
		for _, f := range c.Fields {
			if f.Kind != Link || f.Target != e.Name {
				continue
			}
			for other, err := range (&Draft{x.decider}).Children(Child{c, f}, r.ID) {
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
func (d *decider) bare(e *Entity, r *Record, named bool) {
	r.Cells = slices.DeleteFunc(r.Cells, func(c Cell) bool {
		f := e.FieldByID(c.Field)
		return f == nil || f.ID >= FirstField && !impersonal(f) && !(named && (f.Kind == Address || slices.Contains(e.Title, f.Name)))
	})
	for _, f := range e.Fields {
		if f.Required && f.Kind == Text && !f.Unique && r.Cell(f.ID) == nil {
			d.put(r, f.ID, TextValue(ErasedText))
		}
	}
	d.forget(r, statusErased)
}

// impersonal reports whether a field says nothing by which a person is known.
func impersonal(f *Field) bool {
	switch f.Kind {
	case Link, Choice, Bool, Integer, Decimal:
		return true
	case Choices:
		return len(f.Options) > 0
	case Date, Instant:
		return f.Required || f.Indexed // an invoice's date, and not a birthday
	case Text:
		return f.Series != "" || f.Name == territoryField || f.Name == "currency"
	}
	return false
}

// forgetAbout takes the values out of what the attention list and merges tell of a record, and
// out of the tombstones of those that were merged into it. Those go with it if it goes.
func (x *eraser) forgetAbout(e *Entity, id RecordID, goes bool) error {
	attention, merge := x.Schema().EntityByID(EntityAttention), x.Schema().EntityByID(EntityMerge)
	for n, err := range x.Having(attention, attention.FieldByID(AttentionRecord), TextValue(id.String())) {
		if err != nil {
			return err
		}
		x.forgetNote(n)
	}
	for _, f := range []FieldID{MergeInto, MergeRecord} {
		for m, err := range x.Having(merge, merge.FieldByID(f), TextValue(id.String())) {
			if err != nil {
				return err
			}
			if w := x.work[m.ID]; w != nil && w.Forgotten() == x.env.Rev || m.Value(MergeEntity).Str() != e.Name {
				continue
			}
			m = x.edit(m)
			m.Cells = slices.DeleteFunc(m.Cells, func(c Cell) bool { return c.Field >= goneCells || c.Field == MergeMoved || c.Field == MergeTitle })
			x.forget(m, statusCleaned)
			gone, err := ParseRecordID(m.Value(MergeRecord).Str())
			if err != nil || f == MergeRecord {
				continue
			}
			old, err := x.record(e.ID, gone)
			if err != nil {
				return err
			}
			if old != nil && old.Deleted {
				old = x.edit(old)
				old.Cells = nil
				x.forget(old, statusErased)
			}
			if goes && m.Value(MergeStatus).Str() == statusMerged {
				x.merged = append(x.merged, SubjectText(e, gone))
			}
			if err := x.forgetAbout(e, gone, goes); err != nil {
				return err
			}
		}
	}
	return nil
}

// forgetNote leaves of a note that there was one.
func (x *eraser) forgetNote(n *Record) {
	n = x.edit(n)
	n.Cells = slices.DeleteFunc(n.Cells, func(c Cell) bool {
		return slices.Contains([]FieldID{AttentionKept, AttentionLost, AttentionBase, AttentionOps, AttentionResolved}, c.Field)
	})
	x.put(n, AttentionMessage, TextValue(ErasedText))
	if n.Value(AttentionStatus).Str() == "open" {
		x.put(n, AttentionStatus, ChoiceValue("dismissed"))
	}
	x.forget(n, statusCleaned)
}

const lateEdit = "it was erased, because the person that it is about asked for that; it takes no more edits"

// late judges an edit of a record that was erased. What somebody has entered who could not know
// is left out, and the note of it does not tell it.
func (d *decider) late(i int, e *Entity, r *Record, op *Op) error {
	if d.env.Rev == Pending || d.saw(r.Cell(FieldForgotten).Stamp, op) {
		return reject(CodeErased, e.Name, lateEdit)
	}
	d.noteLate(i, r, op)
	return nil
}

func (d *decider) noteLate(i int, r *Record, op *Op) {
	n := d.note("conflict", i, r)
	d.subject(n, op)
	d.tell(n, AttentionCode, TextValue(string(CodeErased)))
	d.tell(n, AttentionMessage, TextValue("What you have entered was left out: "+lateEdit))
	d.verdict(Merged, CodeErased, lateEdit)
}

// dropLate takes what is personal out of a new record about somebody who was erased, made by who
// could not know. Papers and deals, which have amounts, stay as they were entered: goods may be on
// their way.
func (d *decider) dropLate(r, erased *Record) {
	e := d.Schema().EntityByID(r.Entity)
	i := slices.IndexFunc(d.m.Ops, func(op Op) bool { return op.Record == r.ID })
	if i < 0 || r.Erased() || !slices.Contains(d.created, r.ID) || d.saw(erased.Cell(FieldForgotten).Stamp, &d.m.Ops[i]) ||
		slices.ContainsFunc(e.Fields, func(f *Field) bool { return f.Money }) {
		return
	}
	d.bare(e, r, false)
	d.noteLate(i, r, &d.m.Ops[i])
}

// withoutErased returns the ops without what they say of records that were erased, and whether
// there was such a thing. Who is rejected for another reason may not have it told either.
func (d *decider) withoutErased(ops []Op) ([]Op, bool, error) {
	if d.env.Rev == Pending {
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
func (d *decider) isErased(e EntityID, id RecordID) (bool, error) {
	r, err := d.Record(e, id)
	if r != nil || err != nil {
		return r != nil && r.Erased(), err
	}
	of, erasure := d.Schema().EntityByID(e), d.Schema().EntityByID(EntityErasure)
	if of == nil {
		return false, nil
	}
	for _, err := range d.Having(erasure, erasure.FieldByID(ErasureRecords), ChoicesValue(SubjectText(of, id))) {
		return err == nil, err
	}
	return false, nil
}
