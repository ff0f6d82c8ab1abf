// Package history turns the stored states of a record into a list of changes, and builds the ops that undo
// some of them.
package history

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// StepKind is the type of a Step.
type StepKind string

// The kinds of Step.
const (
	StepCreated  StepKind = "created"
	StepChanged  StepKind = "changed" // one field changed
	StepDeleted  StepKind = "deleted"
	StepRestored StepKind = "restored"
)

// A Step is one entry in a record's history.
type Step struct {
	Kind      StepKind
	Stamp     crm.Stamp   // actor, time and node
	Field     crm.FieldID // for StepChanged
	From, To  crm.Value   // for StepChanged
	FromKnown bool        // for StepChanged: whether the previous value is available; if so, a Null From means that the field was empty
}

// IsFromMutation reports whether the step belongs to the mutation with the given node and seq.
func (s Step) IsFromMutation(node crm.NodeID, seq crm.Seq) bool {
	return s.Stamp.Node == node && s.Stamp.Seq == seq
}

// Steps returns a record's changes, newest first, ordered by the time at which their authors made them.
// past holds the replaced states, newest first. Derived values and the record's initial values are
// omitted.
func Steps(current *crm.Record, past []*crm.Record) []Step {
	steps := appliedSteps(current, past)
	slices.SortFunc(steps, func(a, b Step) int {
		return cmp.Or(
			cmp.Compare(b.Stamp.HLC, a.Stamp.HLC),
			crm.CompareStampsNewestFirst(a.Stamp, b.Stamp),
			cmp.Compare(b.Kind, a.Kind),
			cmp.Compare(a.Field, b.Field),
		)
	})
	return steps
}

// appliedSteps returns a record's changes. Those of each field are in the reverse of the order in which they were applied.
func appliedSteps(current *crm.Record, past []*crm.Record) []Step {
	h := historyBuilder{current: current, cellsAfterStep: map[crm.FieldID]crm.Cell{}, createdAt: current.Cell(crm.FieldCreatedAt)}
	for _, c := range current.Cells {
		h.cellsAfterStep[c.Field] = c
	}
	at, deleted, oldestKnownRev := current.Stamp, current.Deleted, current.Stamp.Rev
	for _, old := range past {
		if old.Deleted != deleted {
			kind := StepRestored
			if deleted {
				kind = StepDeleted
			}
			h.steps = append(h.steps, Step{Kind: kind, Stamp: at})
		}
		for _, c := range old.Cells {
			h.addChangeStep(c.Field, c.Value, true)
			h.cellsAfterStep[c.Field] = c
		}
		at, deleted, oldestKnownRev = old.Stamp, old.Deleted, old.Stamp.Rev
	}
	if deleted {
		h.steps = append(h.steps, Step{Kind: StepDeleted, Stamp: at})
	}
	for f, c := range h.cellsAfterStep {
		h.addChangeStep(f, crm.Value{}, c.Stamp.Rev > max(oldestKnownRev, current.CleanedRev(f)))
	}
	if h.createdAt != nil {
		h.steps = append(h.steps, Step{Kind: StepCreated, Stamp: h.createdAt.Stamp})
	}
	return h.steps
}

// A historyBuilder walks a record's history backward and collects steps.
type historyBuilder struct {
	current        *crm.Record
	createdAt      *crm.Cell                // the record's created_at cell
	cellsAfterStep map[crm.FieldID]crm.Cell // each cell as it was right after the step being visited
	steps          []Step
}

// addChangeStep records the step that changed field f from the given value to the one in h.cellsAfterStep.
// known reports whether from is the actual previous value. System fields, derived values, initial values
// and unchanged values are skipped.
func (h *historyBuilder) addChangeStep(f crm.FieldID, from crm.Value, known bool) {
	c := h.cellsAfterStep[f]
	isInitial := h.createdAt != nil && c.Stamp.Node == h.createdAt.Stamp.Node && c.Stamp.Seq == h.createdAt.Stamp.Seq
	if f < crm.FirstField || c.Stamp.Derived() || isInitial || known && from.Equal(c.Value) {
		return
	}
	h.steps = append(h.steps, Step{Kind: StepChanged, Stamp: c.Stamp, Field: f, From: from, To: c.Value, FromKnown: known})
}
