package decide

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// withoutRepeatedUndo returns op without the changes that an earlier mutation has already undone, or nil if
// none is left. Two nodes that undo the same edit build the same ops, and those must take effect once.
func withoutRepeatedUndo(d *decider, op *crm.Op) (*crm.Op, error) {
	if op.Undoes == (crm.EditID{}) {
		return op, nil
	}
	log, err := storedUndoLog(d.View, op)
	if err != nil {
		return nil, err
	}
	if changesWholeRecord(op) {
		if log.Has(op.Undoes, 0) {
			return nil, nil
		}
		return op, nil
	}
	rest := *op
	rest.Cells = slices.DeleteFunc(slices.Clone(op.Cells), func(c crm.Input) bool { return log.Has(op.Undoes, c.Field) })
	if len(rest.Cells) == 0 {
		return nil, nil
	}
	return &rest, nil
}

func changesWholeRecord(op *crm.Op) bool { return len(op.Cells) == 0 || !op.MergeSurvivorID().IsZero() }

// storedUndoLog returns the undo log of op's record before the mutation. The log of a merged record is in
// its merge record and continues in its survivor.
func storedUndoLog(v crm.View, op *crm.Op) (crm.UndoLog, error) {
	r, err := v.Record(op.Entity, op.Record)
	if err != nil {
		return "", err
	}
	if r != nil && !r.Merged() {
		return r.UndoLog(), nil
	}
	survivor, err := crm.Survivor(v.Record, op.Entity, op.Record)
	if survivor == nil || err != nil {
		return "", err
	}
	merge, err := v.Record(crm.EntityMerge, crm.MergeID(op.Entity, op.Record))
	if err != nil {
		return "", err
	}
	return crm.UndoLog(merge.Value(crm.MergedCellsOffset+crm.FieldUndone).Str()) + " " + survivor.UndoLog(), nil
}

// logUndo adds the changes that op has undone to the undo log of its record, if the mutation wrote that
// record.
func logUndo(d *decider, op *crm.Op) error {
	if op.Undoes == (crm.EditID{}) {
		return nil
	}
	r := d.working[op.Ref()]
	if r == nil && !changesWholeRecord(op) {
		survivor, err := d.merges.survivor(op.Entity, op.Record)
		if survivor == nil || err != nil {
			return err
		}
		r = d.working[survivor.Ref()]
	}
	if r == nil || r.Merged() {
		return nil
	}
	log := r.UndoLog()
	if changesWholeRecord(op) {
		log = log.With(op.Undoes, 0)
	} else {
		for _, c := range op.Cells {
			log = log.With(op.Undoes, c.Field)
		}
	}
	d.setDerived(r, crm.FieldUndone, crm.TextValue(string(log)))
	return nil
}

// repeatsResolution reports whether the mutation closes a review item that another edit has already closed in the
// same way and with the same result. Such a mutation is a no-op.
func repeatsResolution(d *decider) (bool, error) {
	m := d.m
	if !slices.ContainsFunc(m.Guards, func(g crm.Guard) bool { return g.Entity == crm.EntityReview }) {
		return false, nil
	}
	isClosedStatus := func(c crm.Input) bool { return c.Field == crm.ReviewStatus && c.Value.Str() != "open" }
	closes := false
	for i := range m.Ops {
		op := &m.Ops[i]
		closes = closes || op.Entity == crm.EntityReview && slices.ContainsFunc(op.Cells, isClosedStatus)
		if ok, err := isInEffect(d, op, m.Ops[i+1:]); !ok || err != nil {
			return false, err
		}
	}
	return closes, nil
}

// isInEffect reports whether op's record already has the state that op would give it, ignoring the fields that
// the later ops set. A counter increment cannot be detected, so it counts as already applied.
func isInEffect(d *decider, op *crm.Op, later []crm.Op) (bool, error) {
	r, err := d.Record(op.Entity, op.Record)
	switch {
	case r == nil || err != nil:
		return false, err
	case d.checkHeld(d.Schema().EntityByID(r.Entity), r.Territory) != nil: // do not disclose another site's values
		return false, nil
	case !op.MergeSurvivorID().IsZero():
		return r.Merged(), nil
	case op.Kind == crm.OpDelete:
		return r.Deleted, nil
	case op.Kind == crm.OpCounterAdd, op.Kind == crm.OpSetAdd, op.Kind == crm.OpSetRemove, op.Kind == crm.OpFill:
		return true, nil
	}
	for i, in := range op.Cells {
		if op.Entity == crm.EntityReview && in.Field == crm.ReviewDecision { // two decisions can have the same result
			continue
		}
		setsField := func(c crm.Input) bool { return c.Field == in.Field }
		setLater := slices.ContainsFunc(op.Cells[i+1:], setsField) ||
			slices.ContainsFunc(later, func(o crm.Op) bool { return o.Ref() == op.Ref() && slices.ContainsFunc(o.Cells, setsField) })
		c := r.Cell(in.Field)
		if derived := c != nil && c.Stamp.Derived(); !setLater && !derived && !r.Value(in.Field).Equal(in.Value) {
			return false, nil
		}
	}
	return !r.Deleted, nil
}
