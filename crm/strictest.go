package crm

// Stricter reports whether f has the policy [Strictest] and a is a stricter value for it than b. True is
// stricter than false, and an earlier date or time is stricter than a later one. Null counts as false, or
// as never.
func (f *Field) Stricter(a, b Value) bool {
	switch {
	case f.Policy != Strictest:
		return false
	case f.Kind == Bool:
		return a.Bool() && !b.Bool()
	}
	return !a.IsNull() && (b.IsNull() || Compare(a, b) < 0)
}

// IsOptOut reports whether f has the policy [Strictest] and v restricts anything: it is true, a date or a
// time.
func (f *Field) IsOptOut(v Value) bool { return f.Stricter(v, Value{}) }

// OnlyOptsOut reports whether op is a patch of a record of e whose values are all opt-outs.
func (op *Op) OnlyOptsOut(e *Entity) bool {
	for _, c := range op.Cells {
		if f := e.FieldByID(c.Field); f == nil || !f.IsOptOut(c.Value) {
			return false
		}
	}
	return op.Kind == OpPatch && len(op.Cells) > 0
}
