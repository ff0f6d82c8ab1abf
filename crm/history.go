package crm

import (
	"cmp"
	"slices"
	"time"
)

// KeptDeleted is how long a deleted record can be restored at least.
const KeptDeleted = 60 * 24 * time.Hour

// ReplacedBy returns what of r is not in next, a later state of the same record: its
// Stamp, whether it was deleted, and the cells that next has not as they were.
func (r *Record) ReplacedBy(next *Record) *Record {
	was := &Record{Entity: r.Entity, ID: r.ID, Stamp: r.Stamp, Deleted: r.Deleted}
	for _, c := range r.Cells {
		if n := next.Cell(c.Field); n == nil || n.Stamp != c.Stamp {
			was.Cells = append(was.Cells, c)
		}
	}
	return was
}

// Before returns r as it was before its last change, of which past is what that has replaced. Where
// it was then the values say.
func (r *Record) Before(past *Record) *Record {
	out := r.Clone()
	out.Cells = slices.DeleteFunc(out.Cells, func(c Cell) bool { return c.Stamp.Node == r.Stamp.Node && c.Stamp.Seq == r.Stamp.Seq })
	for _, c := range past.Cells {
		out.SetCell(c)
	}
	out.Stamp, out.Deleted = past.Stamp, past.Deleted
	return out
}

// With returns r as the author of m saw it after saving: m's ops on it, whatever the
// masters will decide. A merge counts as a deletion.
func (r *Record) With(m *Mutation) *Record {
	stamp := Stamp{Rev: Pending, HLC: m.HLC, Node: m.Node, Seq: m.Seq, Actor: m.Actor}
	out := r.Clone()
	for _, op := range m.Ops {
		if op.Record != r.ID {
			continue
		}
		out.Stamp = stamp
		switch {
		case op.Kind == OpDelete || !op.Merges().IsZero():
			out.Deleted = true
			continue
		case op.Kind == OpRestore:
			out.Deleted = false
		}
		for _, in := range op.Cells {
			if v := entered(out.Value(in.Field), op.Kind, in.Value); !v.Equal(out.Value(in.Field)) {
				out.SetCell(Cell{Field: in.Field, Value: v, Stamp: stamp, Elems: ElemStamps(v, stamp)})
			}
		}
	}
	return out
}

// entered returns the value that an op leaves, for who entered it.
func entered(was Value, kind OpKind, v Value) Value {
	switch {
	case kind == OpSetAdd:
		return ChoicesValue(slices.Concat(was.set, v.set)...)
	case kind == OpSetRemove:
		return without(was, v)
	case kind == OpCounterAdd:
		if sum, ok := Add(was, v); ok {
			return sum
		}
	case kind == OpFill && !was.IsNull():
		return was
	}
	return v
}

// without returns the elements of a that are not in b; Null if there are none.
func without(a, b Value) Value {
	rest := slices.DeleteFunc(slices.Clone(a.set), func(s string) bool { return slices.Contains(b.set, s) })
	if len(rest) == 0 {
		return Value{}
	}
	return ChoicesValue(rest...)
}

// StepKind says what a Step did.
type StepKind string

// The kinds of Step.
const (
	StepCreated  StepKind = "created"
	StepChanged  StepKind = "changed" // of one field
	StepDeleted  StepKind = "deleted"
	StepRestored StepKind = "restored"
)

// A Step is one thing that somebody has done to a record.
type Step struct {
	Kind     StepKind
	Stamp    Stamp   // who, when and where
	Field    FieldID // of StepChanged
	From, To Value   // of StepChanged
	Known    bool    // of StepChanged: whether From is known, which may be Null
}

// By reports whether the Mutation did it.
func (s Step) By(node NodeID, seq Seq) bool { return s.Stamp.Node == node && s.Stamp.Seq == seq }

// History returns what was done to a record, the newest first, each step at the time at
// which its author took it. past is what was replaced, the newest first. Values that
// follow from others are left out, and so are those a record was made with.
func History(now *Record, past []*Record) []Step {
	h := historian{now: now, newer: map[FieldID]Cell{}, made: now.Cell(FieldCreatedAt)}
	for _, c := range now.Cells {
		h.newer[c.Field] = c
	}
	at, deleted, known := now.Stamp, now.Deleted, now.Stamp.Rev
	for _, was := range past {
		if was.Deleted != deleted {
			kind := StepRestored
			if deleted {
				kind = StepDeleted
			}
			h.steps = append(h.steps, Step{Kind: kind, Stamp: at})
		}
		for _, c := range was.Cells {
			h.change(c.Field, c.Value, true)
			h.newer[c.Field] = c
		}
		at, deleted, known = was.Stamp, was.Deleted, was.Stamp.Rev
	}
	if deleted {
		h.steps = append(h.steps, Step{Kind: StepDeleted, Stamp: at})
	}
	for f, c := range h.newer {
		h.change(f, Value{}, c.Stamp.Rev > known)
	}
	if h.made != nil {
		h.steps = append(h.steps, Step{Kind: StepCreated, Stamp: h.made.Stamp})
	}
	slices.SortFunc(h.steps, func(a, b Step) int {
		return cmp.Or(cmp.Compare(b.Stamp.HLC, a.Stamp.HLC), compareStamps(a.Stamp, b.Stamp), cmp.Compare(b.Kind, a.Kind), cmp.Compare(a.Field, b.Field))
	})
	return h.steps
}

// A historian goes back in the history of a record.
type historian struct {
	now   *Record
	made  *Cell            // that says when the record was made
	newer map[FieldID]Cell // as they were after the steps still to come
	steps []Step
}

// change notes the step from a value to what is newer.
func (h *historian) change(f FieldID, from Value, known bool) {
	c := h.newer[f]
	first := h.made != nil && c.Stamp.Node == h.made.Stamp.Node && c.Stamp.Seq == h.made.Stamp.Seq
	if f < FirstField || c.Stamp.Derived() || first || known && from.Equal(c.Value) {
		return
	}
	h.steps = append(h.steps, Step{Kind: StepChanged, Stamp: c.Stamp, Field: f, From: from, To: c.Value, Known: known})
}
