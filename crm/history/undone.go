package history

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// wholeRecord is the field of deletions and restores, as in a [crm.UndoLog]. Its value is true for a deleted record.
const wholeRecord crm.FieldID = 0

// stepsByField returns the steps after a record's creation, in the order in which they were applied.
func stepsByField(r *crm.Record, past []*crm.Record) map[crm.FieldID][]Step {
	out := map[crm.FieldID][]Step{}
	for _, s := range slices.Backward(appliedSteps(r, past)) {
		if s.Kind != StepChanged {
			s.From, s.To, s.FromKnown = crm.BoolValue(s.Kind == StepRestored), crm.BoolValue(s.Kind == StepDeleted), true
		}
		if s.Kind != StepCreated {
			out[s.Field] = append(out[s.Field], s)
		}
	}
	return out
}

// withoutUndone removes each undo, and the steps that it reverted, from the steps of one field. An undo is a step that
// follows one in the log and returns to an earlier value. It stays if it is selected, so that it can be undone in turn.
func withoutUndone(steps []Step, log crm.UndoLog, selected Selection) (out []Step) {
	for _, s := range steps {
		first := -1
		if n := len(out); n > 0 && !selected(s.Stamp) && log.Has(out[n-1].Stamp.Edit(), s.Field) {
			for first = n - 1; first >= 0 && !(out[first].FromKnown && out[first].From.Equal(s.To)); {
				first--
			}
		}
		if first < 0 {
			out = append(out, s)
		} else {
			out = out[:first]
		}
	}
	return out
}

// WithOriginalStamps returns a copy of r in which each value that an undo restored has the stamp of the edit that first
// set it, or that created the record. past holds the replaced states, newest first.
func WithOriginalStamps(r *crm.Record, past []*crm.Record) *crm.Record {
	out, created := r.Clone(), r.Cell(crm.FieldCreatedAt)
	for f, all := range stepsByField(r, past) {
		if f == wholeRecord {
			f = crm.FieldRestored
		}
		now := r.Cell(f)
		if now == nil || created == nil || now.Stamp != all[len(all)-1].Stamp {
			continue
		}
		cell := *now
		cell.Stamp = created.Stamp
		if steps := withoutUndone(all, r.UndoLog(), func(crm.Stamp) bool { return false }); len(steps) > 0 {
			cell.Stamp = steps[len(steps)-1].Stamp
		}
		out.SetCell(cell)
	}
	return out
}

// UndoneStamps returns the stamps of the changes of a field that were undone. past and losing are as in [UndoAll].
func UndoneStamps(r *crm.Record, past []*crm.Record, losing []Step, f crm.FieldID) (stamps []crm.Stamp) {
	all, log := withLosing(stepsByField(r, past), losing)[f], r.UndoLog()
	inEffect := map[crm.Stamp]bool{}
	for _, s := range withoutUndone(all, log, func(crm.Stamp) bool { return false }) {
		inEffect[s.Stamp] = true
	}
	actors := map[string]bool{} // the log has only the newest of an actor's consecutive changes
	for _, s := range slices.Backward(all) {
		if !inEffect[s.Stamp] && (actors[s.Stamp.Actor] || log.Has(s.Stamp.Edit(), f)) {
			stamps, actors[s.Stamp.Actor] = append(stamps, s.Stamp), true
		}
	}
	return stamps
}

// withoutSum removes the consecutive values that add up to total, and reports whether there are any.
func withoutSum(values []crm.Value, total crm.Value) ([]crm.Value, bool) {
	for first := range values {
		var sum crm.Value
		for n, v := range values[first:] {
			if sum, _ = crm.Add(sum, v); sum.Equal(total) {
				return slices.Concat(values[:first], values[first+n+1:]), true
			}
		}
	}
	return values, false
}
