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

// OnlyOptsOut reports whether op does nothing but opt out r, a record of e: r is live, and op is a patch whose
// values are all opt-outs at least as strict as r's.
func (op *Op) OnlyOptsOut(e *Entity, r *Record) bool {
	for _, c := range op.Cells {
		if f := e.FieldByID(c.Field); f == nil || !f.IsOptOut(c.Value) || f.Stricter(r.Value(f.ID), c.Value) {
			return false
		}
	}
	return op.Kind == OpPatch && len(op.Cells) > 0 && !r.Deleted
}
