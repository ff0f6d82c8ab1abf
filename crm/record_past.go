package crm

import (
	"cmp"
	"slices"
	"time"
)

// DeletedRetention is the minimum time for which a deleted record can be restored.
const DeletedRetention = 60 * 24 * time.Hour

// PartsReplacedBy returns the parts of r that next, a later state of the same record, replaced: the Stamp,
// the Deleted flag and the cells that changed.
func (r *Record) PartsReplacedBy(next *Record) *Record {
	old := &Record{Entity: r.Entity, ID: r.ID, Stamp: r.Stamp, Deleted: r.Deleted}
	for _, c := range r.Cells {
		if n := next.Cell(c.Field); n == nil || n.Stamp != c.Stamp {
			old.Cells = append(old.Cells, c)
		}
	}
	return old
}

// BeforeLastChange returns r as it was before its last change. past holds the parts that this change
// replaced; see [Record.PartsReplacedBy]. Root and Territory are not restored, because they can be
// computed from the field values.
func (r *Record) BeforeLastChange(past *Record) *Record {
	out := r.Clone()
	out.Cells = slices.DeleteFunc(out.Cells, func(c Cell) bool {
		if c.Stamp.Derived() { // its stamp names no mutation
			return c.Stamp.Rev > past.Stamp.Rev
		}
		return c.Stamp.Node == r.Stamp.Node && c.Stamp.Seq == r.Stamp.Seq
	})
	for _, c := range past.Cells {
		out.SetCell(c)
	}
	out.Stamp, out.Deleted = past.Stamp, past.Deleted
	return out
}

// WithMutation returns r with m's ops applied, as the author saw it after saving, regardless of what the
// masters decide. A merge counts as a deletion.
func (r *Record) WithMutation(m *Mutation) *Record {
	stamp := Stamp{Rev: Pending, HLC: m.HLC, Node: m.Node, Seq: m.Seq, Actor: m.Actor}
	out := r.Clone()
	for _, op := range m.Ops {
		if op.Ref() != r.Ref() {
			continue
		}
		out.Stamp = stamp
		switch {
		case op.Kind == OpDelete || !op.MergeSurvivorID().IsZero():
			out.Deleted = true
			continue
		case op.Kind == OpRestore:
			out.Deleted = false
		}
		for _, in := range op.Cells {
			if v := appliedValue(out.Value(in.Field), op.Kind, in.Value); !v.Equal(out.Value(in.Field)) {
				out.SetCell(Cell{Field: in.Field, Value: v, Stamp: stamp, Elems: ElemStamps(v, stamp)})
			}
		}
	}
	return out
}

// appliedValue returns the value that results from applying an op to old, as its author sees it.
func appliedValue(old Value, kind OpKind, v Value) Value {
	switch {
	case kind == OpSetAdd:
		return ChoicesValue(slices.Concat(old.set, v.set)...)
	case kind == OpSetRemove:
		return setDifference(old, v)
	case kind == OpCounterAdd:
		if sum, ok := Add(old, v); ok {
			return sum
		}
	case kind == OpFill && !old.IsNull():
		return old
	}
	return v
}

// setDifference returns the elements of a that are not in b; Null if there are none.
func setDifference(a, b Value) Value {
	rest := slices.DeleteFunc(slices.Clone(a.set), func(s string) bool { return slices.Contains(b.set, s) })
	if len(rest) == 0 {
		return Value{}
	}
	return ChoicesValue(rest...)
}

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
	Stamp     Stamp   // actor, time and node
	Field     FieldID // for StepChanged
	From, To  Value   // for StepChanged
	FromKnown bool    // for StepChanged: whether the previous value is available; if so, a Null From means that the field was empty
}

// IsFromMutation reports whether the step belongs to the mutation with the given node and seq.
func (s Step) IsFromMutation(node NodeID, seq Seq) bool {
	return s.Stamp.Node == node && s.Stamp.Seq == seq
}

// History returns a record's changes, newest first, ordered by the time at which their authors made them.
// past holds the replaced states, newest first. Derived values and the record's initial values are
// omitted.
func History(current *Record, past []*Record) []Step {
	h := historyBuilder{current: current, cellsAfterStep: map[FieldID]Cell{}, createdAt: current.Cell(FieldCreatedAt)}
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
		h.addChangeStep(f, Value{}, c.Stamp.Rev > max(oldestKnownRev, current.CleanedRev(f)))
	}
	if h.createdAt != nil {
		h.steps = append(h.steps, Step{Kind: StepCreated, Stamp: h.createdAt.Stamp})
	}
	slices.SortFunc(h.steps, func(a, b Step) int {
		return cmp.Or(
			cmp.Compare(b.Stamp.HLC, a.Stamp.HLC),
			compareStampsNewestFirst(a.Stamp, b.Stamp),
			cmp.Compare(b.Kind, a.Kind),
			cmp.Compare(a.Field, b.Field),
		)
	})
	return h.steps
}

// A historyBuilder walks a record's history backward and collects steps.
type historyBuilder struct {
	current        *Record
	createdAt      *Cell            // the record's created_at cell
	cellsAfterStep map[FieldID]Cell // each cell as it was right after the step being visited
	steps          []Step
}

// addChangeStep records the step that changed field f from the given value to the one in h.cellsAfterStep.
// known reports whether from is the actual previous value. System fields, derived values, initial values
// and unchanged values are skipped.
func (h *historyBuilder) addChangeStep(f FieldID, from Value, known bool) {
	c := h.cellsAfterStep[f]
	isInitial := h.createdAt != nil && c.Stamp.Node == h.createdAt.Stamp.Node && c.Stamp.Seq == h.createdAt.Stamp.Seq
	if f < FirstField || c.Stamp.Derived() || isInitial || known && from.Equal(c.Value) {
		return
	}
	h.steps = append(h.steps, Step{Kind: StepChanged, Stamp: c.Stamp, Field: f, From: from, To: c.Value, FromKnown: known})
}
