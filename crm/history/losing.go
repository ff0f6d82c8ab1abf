package history

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// LosingSteps returns the values in a record's open conflicts that lost to a later edit on arrival, oldest first. The
// record never had them, so they are not in its history. The steps have no From.
func LosingSteps(v crm.View, r *crm.Record) (steps []Step, err error) {
	e, created := v.Schema().EntityByID(r.Entity), r.Cell(crm.FieldCreatedAt)
	for entry, err := range crm.ReviewsAbout(v, r.Ref()) {
		if err != nil {
			return nil, err
		}
		if s, ok := losingStep(e, entry); ok && created != nil && s.Stamp.HLC > created.Stamp.HLC {
			steps = append(steps, s)
		}
	}
	slices.SortFunc(steps, func(a, b Step) int {
		return cmp.Or(cmp.Compare(a.Stamp.HLC, b.Stamp.HLC), cmp.Compare(a.Stamp.Node, b.Stamp.Node), cmp.Compare(a.Stamp.Seq, b.Stamp.Seq))
	})
	return steps, nil
}

// losingStep returns the value of the edit that created a review entry, if it lost and the field still accepts it.
func losingStep(e *crm.Entity, entry *crm.Record) (s Step, ok bool) {
	f, lost := e.Field(entry.Value(crm.ReviewField).Str()), entry.Cell(crm.ReviewLost)
	isOpenConflict := entry.Value(crm.ReviewKind).Str() == "conflict" && entry.Value(crm.ReviewStatus).Str() == "open"
	if !isOpenConflict || lost == nil || f == nil || f.ConflictPolicy() != crm.Latest || f.Kind == crm.Encrypted {
		return s, false
	}
	var side crm.Side
	edit := entry.Cell(crm.FieldCreatedAt).Stamp
	if lost.Stamp.Edit() != edit.Edit() || json.Unmarshal([]byte(lost.Value.Str()), &side) != nil {
		return s, false // the entry was changed
	}
	isOwn := side.Node == edit.Node && side.At != nil && side.At.Equal(edit.HLC.Time())
	value, err := f.ParseJSON(side.Value)
	edit.Actor = side.Actor
	return Step{Kind: StepChanged, Stamp: edit, Field: f.ID, To: value}, isOwn && err == nil
}

// withLosing inserts each losing step before the first later step of its field, as if the edits had arrived in the order
// of their times. It modifies steps.
func withLosing(steps map[crm.FieldID][]Step, losing []Step) map[crm.FieldID][]Step {
	byField := map[crm.FieldID][]Step{}
	for _, s := range losing {
		byField[s.Field] = append(byField[s.Field], s)
	}
	for f, rest := range byField {
		var merged []Step
		for _, s := range steps[f] {
			for ; len(rest) > 0 && rest[0].Stamp.HLC <= s.Stamp.HLC; rest = rest[1:] {
				if lost := rest[0]; s.FromKnown {
					lost.From, lost.FromKnown, s.From = s.From, true, lost.To
					merged = append(merged, lost)
				}
			}
			merged = append(merged, s)
		}
		steps[f] = merged
	}
	return steps
}
