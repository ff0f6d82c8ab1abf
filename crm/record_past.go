package crm

import (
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
		return SetDifference(old, v)
	case kind == OpCounterAdd:
		if sum, ok := Add(old, v); ok {
			return sum
		}
	case kind == OpFill && !old.IsNull():
		return old
	}
	return v
}

// SetDifference returns the elements of a that are not in b; Null if there are none.
func SetDifference(a, b Value) Value {
	rest := slices.DeleteFunc(slices.Clone(a.set), func(s string) bool { return slices.Contains(b.set, s) })
	if len(rest) == 0 {
		return Value{}
	}
	return ChoicesValue(rest...)
}
