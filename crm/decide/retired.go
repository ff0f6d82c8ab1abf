package decide

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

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
func (d *decider) excused(f *crm.Field) bool {
	return f.Retired || d.outdated()
}

// allows is Field.Allows, and lets a record leave a stage that is no option any more.
func (d *decider) allows(f *crm.Field, from, to string) bool {
	return f.Allows(from, to) || f.CheckOption(from) != nil
}

// misfit judges a value that its field does not take, for the reason why. If that may
// be because the field has changed since its author last heard of it, the value waits
// on the attention list and the rest of the edit goes on.
func (d *decider) misfit(i int, r *crm.Record, f *crm.Field, op *crm.Op, in crm.Input, why error) error {
	rej, ok := asRejection(why)
	if !ok || f == nil || f.ID < crm.FirstField || !d.outdated() {
		return why
	}
	e := d.Schema().EntityByID(r.Entity)
	again := crm.Op{Kind: op.Kind, Entity: op.Entity, Record: op.Record, Seen: op.Seen, Cells: []crm.Input{in}}
	switch {
	case op.Kind == crm.OpTransition:
		again.Cells = op.Cells
	case op.Kind == crm.OpCreate:
		again.Kind = crm.OpPatch
	}
	if fits, rest := sift(f, in.Value); !rest.IsNull() && op.Kind != crm.OpSetRemove {
		again.Kind, again.Cells = crm.OpSetAdd, []crm.Input{{Field: f.ID, Value: rest}}
		if !fits.IsNull() {
			if err := d.assign(i, e, r, op, crm.Input{Field: f.ID, Value: fits}); err != nil {
				return err
			}
		}
	}
	n := d.fieldNote("parked", i, e, r, f, op)
	d.park(n, rej.why.Code, fmt.Sprintf("%s was changed while this edit was on its way, and the value waits: %s", f.Label, rej.why.Message), crm.Value{}, crm.Value{})
	d.tell(n, crm.AttentionOps, d.listed([]crm.Op{again}))
	return nil
}

// sift parts a set into the elements that are options of the field and the others. Of
// a value that is no set it returns nothing.
func sift(f *crm.Field, v crm.Value) (fits, rest crm.Value) {
	var good, bad []string
	for _, s := range v.Set() {
		if f.CheckOption(s) == nil {
			good = append(good, s)
		} else {
			bad = append(bad, s)
		}
	}
	if good != nil {
		fits = crm.ChoicesValue(good...)
	}
	if bad != nil {
		rest = crm.ChoicesValue(bad...)
	}
	return fits, rest
}

// tellRetired notes that a value goes into a field that its author did not know to be
// retired.
func (d *decider) tellRetired(i int, e *crm.Entity, r *crm.Record, f *crm.Field, op *crm.Op, v crm.Value) {
	if f.Retired && d.outdated() && !v.IsNull() && !r.Value(f.ID).Equal(v) {
		d.keep(d.fieldNote("conflict", i, e, r, f, op), f.Label, side(v, d.stamp))
	}
}

// tellNew notes that a new record is of an entity that its author did not know to be
// retired.
func (d *decider) tellNew(i int, e *crm.Entity, r *crm.Record, op *crm.Op) {
	if e.Retired && d.outdated() {
		n := d.note("conflict", i, r)
		d.subject(n, op)
		d.keep(n, e.Label, crm.Value{})
	}
}

// keep fills a note about what is kept out of sight. Nothing is left to do, so it is
// closed.
func (d *decider) keep(n *crm.Record, label string, kept crm.Value) {
	msg := label + " went out of use while this edit was on its way; what the edit says there is kept, out of sight until head office brings it back"
	d.park(n, crm.CodeRetired, msg, kept, crm.Value{})
	d.tell(n, crm.AttentionStatus, crm.ChoiceValue("resolved"))
	d.tell(n, crm.AttentionResolved, crm.TextValue("kept"))
	d.verdict(crm.Merged, crm.CodeRetired, msg)
}
