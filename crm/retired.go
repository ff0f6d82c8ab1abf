package crm

import "fmt"

// Shown returns the fields that people are offered: all but the retired ones, by id.
func (e *Entity) Shown() []*Field {
	out := make([]*Field, 0, len(e.Fields))
	for _, f := range e.Fields {
		if !f.Retired {
			out = append(out, f)
		}
	}
	return out
}

// outdated reports whether the author worked under another schema than this one, as
// one does whose branch is cut off while head office changes it.
func (d *decider) outdated() bool {
	return d.m.Schema != 0 && d.m.Schema != d.Schema().Version
}

// isRetired reports whether an author must take notice that something is retired.
func (d *decider) isRetired(retired bool) bool {
	return retired && !d.outdated()
}

// excused reports whether the field may stay empty though it is required.
func (d *decider) excused(f *Field) bool {
	return f.Retired || d.outdated()
}

// allows is Field.Allows, and lets a record leave a stage that is no option any more.
func (d *decider) allows(f *Field, from, to string) bool {
	return f.Allows(from, to) || f.checkOption(from) != nil
}

// misfit judges a value that its field does not take, for the reason why. If that may
// be because the field has changed since its author last heard of it, the value waits
// on the attention list and the rest of the edit goes on.
func (d *decider) misfit(i int, r *Record, f *Field, op *Op, in Input, why error) error {
	rej, ok := asRejection(why)
	if !ok || f == nil || f.ID < FirstField || !d.outdated() {
		return why
	}
	e := d.Schema().EntityByID(r.Entity)
	again := Op{Kind: op.Kind, Entity: op.Entity, Record: op.Record, Seen: op.Seen, Cells: []Input{in}}
	switch {
	case op.Kind == OpTransition:
		again.Cells = op.Cells
	case op.Kind == OpCreate:
		again.Kind = OpPatch
	}
	if fits, rest := f.sift(in.Value); !rest.IsNull() && op.Kind != OpSetRemove {
		again.Kind, again.Cells = OpSetAdd, []Input{{f.ID, rest}}
		if !fits.IsNull() {
			if err := d.assign(i, e, r, op, Input{f.ID, fits}); err != nil {
				return err
			}
		}
	}
	n := d.fieldNote("parked", i, e, r, f, op)
	d.park(n, rej.why.Code, fmt.Sprintf("%s was changed while this edit was on its way, and the value waits: %s", f.Label, rej.why.Message), Value{}, Value{})
	d.tell(n, AttentionOps, d.listed([]Op{again}))
	return nil
}

// sift parts a set into the elements that are options of the field and the others. Of
// a value that is no set it returns nothing.
func (f *Field) sift(v Value) (fits, rest Value) {
	var good, bad []string
	for _, s := range v.set {
		if f.checkOption(s) == nil {
			good = append(good, s)
		} else {
			bad = append(bad, s)
		}
	}
	if good != nil {
		fits = ChoicesValue(good...)
	}
	if bad != nil {
		rest = ChoicesValue(bad...)
	}
	return fits, rest
}

// tellRetired notes that a value goes into a field that its author did not know to be
// retired.
func (d *decider) tellRetired(i int, e *Entity, r *Record, f *Field, op *Op, v Value) {
	if f.Retired && d.outdated() && !v.IsNull() && !r.Value(f.ID).Equal(v) {
		d.keep(d.fieldNote("conflict", i, e, r, f, op), f.Label, side(v, d.stamp))
	}
}

// tellNew notes that a new record is of an entity that its author did not know to be
// retired.
func (d *decider) tellNew(i int, e *Entity, r *Record, op *Op) {
	if e.Retired && d.outdated() {
		n := d.note("conflict", i, r)
		d.subject(n, op)
		d.keep(n, e.Label, Value{})
	}
}

// keep fills a note about what is kept out of sight. Nothing is left to do, so it is
// closed.
func (d *decider) keep(n *Record, label string, kept Value) {
	msg := label + " went out of use while this edit was on its way; what the edit says there is kept, out of sight until head office brings it back"
	d.park(n, CodeRetired, msg, kept, Value{})
	d.tell(n, AttentionStatus, ChoiceValue("resolved"))
	d.tell(n, AttentionResolved, TextValue("kept"))
	d.verdict(Merged, CodeRetired, msg)
}
