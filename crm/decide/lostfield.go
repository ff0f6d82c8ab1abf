package decide

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// takeValuesOfLostFields removes the values of fields whose definitions a restore has lost from the mutation, so that
// the rest of it applies. It returns an op for each of those values.
func takeValuesOfLostFields(d *decider) (taken []crm.Op) {
	if !hasLostSchema(d.m, d.env.Lineage) {
		return nil
	}
	m := *d.m
	m.Ops = slices.Clone(m.Ops)
	for i, op := range d.m.Ops {
		e := d.Schema().EntityByID(op.Entity)
		isLost := func(in crm.Input) bool { return in.Field >= crm.FirstField && e.FieldByID(in.Field) == nil }
		if e == nil || e.System || !slices.ContainsFunc(op.Cells, isLost) {
			continue
		}
		rest := &m.Ops[i]
		rest.Cells = slices.DeleteFunc(slices.Clone(op.Cells), isLost)
		cells := op.Cells
		if op.Kind == crm.OpTransition {
			rest.Kind, rest.Cells, cells = crm.OpPatch, nil, cells[len(cells)-1:]
		}
		if op.Kind == crm.OpTransition || op.Kind == crm.OpCreate {
			op.Kind = crm.OpPatch
		}
		for _, in := range cells {
			if isLost(in) && !in.Value.IsNull() {
				taken = append(taken, crm.Op{Kind: op.Kind, Entity: op.Entity, Record: op.Record, Cells: []crm.Input{in}})
			}
		}
	}
	d.m = &m
	return taken
}

// parkValuesOfLostFields puts the result of takeValuesOfLostFields in the review queue.
func parkValuesOfLostFields(d *decider, ops []crm.Op) error {
	const message = "A restore at head office lost a field, so this edit was saved without its value; " +
		"ask an administrator to create the field again, and then save the value"
	for i, op := range ops {
		r, err := d.record(op.Entity, op.Record)
		if err != nil {
			return err
		}
		if r != nil && r.Erased() {
			continue
		}
		if err := d.checkReviewBytes(); err != nil {
			return err
		}
		item := d.newReview("parked", i, r)
		d.setSubject(item, &op)
		d.completeReview(item, crm.CodeUnknownField, message, crm.Value{}, crm.Value{})
		d.setField(item, crm.ReviewOps, d.reviewOpsValue([]crm.Op{op}))
	}
	return nil
}
