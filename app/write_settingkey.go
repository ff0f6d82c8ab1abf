package app

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// resolveSettings replaces each name that several groups of settings have, such as a stage of several pipelines, with
// the key of the one in the record's group. The edit then keeps its meaning if settings are renamed before it syncs.
// The decision reports a name that the group lacks.
func resolveSettings(rd *store.Reader, req *crm.Request) error {
	resolve := func(ref crm.RecordRef, in crm.Input, ops []crm.Op) (crm.Value, error) {
		e := rd.Schema().EntityByID(ref.Entity)
		if e == nil || in.Value.Kind() != crm.Choice {
			return in.Value, nil
		}
		f := e.FieldByID(in.Field)
		if f == nil || f.Within == "" || f.Setting(in.Value) != nil {
			return in.Value, nil
		}
		var cells []crm.Input
		for i := range ops {
			if ops[i].Ref() == ref {
				cells = append(cells, ops[i].Cells...)
			}
		}
		stored, err := rd.Record(ref.Entity, ref.ID)
		v, _ := f.Resolve(in.Value, e.GroupAfter(f, stored, cells))
		return v, err
	}
	for i := range req.Ops {
		op := &req.Ops[i]
		for j, in := range op.Cells {
			v, err := resolve(op.Ref(), in, req.Ops[:i+1])
			if err != nil {
				return err
			}
			if v.Str() != in.Value.Str() {
				op.Cells = slices.Clone(op.Cells)
				op.Cells[j].Value = v
			}
		}
	}
	req.Guards = slices.Clone(req.Guards)
	for i, g := range req.Guards {
		v, err := resolve(crm.RecordRef{Entity: g.Entity, ID: g.Record}, crm.Input{Field: g.Field, Value: g.Value}, nil)
		if err != nil {
			return err
		}
		req.Guards[i].Value = v
	}
	return nil
}

// addImpliedSettings adds the stage to a patch of only the pipeline, and the pipeline to a new record with only a stage.
// Unlike a derived value, it is then covered by undo and conflict detection. If the caller may not set the field, the
// decision derives it.
func addImpliedSettings(rd, unscoped *store.Reader, ops []crm.Op) error {
	for i, op := range ops {
		e := unscoped.Schema().EntityByID(op.Entity)
		if e == nil {
			continue
		}
		j := slices.IndexFunc(e.Fields, func(f *crm.Field) bool { return f.Within != "" && !f.Retired })
		if j < 0 || slices.ContainsFunc(ops[:i], func(earlier crm.Op) bool { return earlier.Ref() == op.Ref() }) {
			continue
		}
		in, err := impliedSetting(unscoped, e.Fields[j], e.Field(e.Fields[j].Within), op)
		if err != nil {
			return err
		}
		if in.Value.IsNull() {
			continue
		}
		op.Cells = append(slices.Clone(op.Cells), in)
		if SortInputs(op.Cells); rd.PrecheckOps([]crm.Op{op}) == nil {
			ops[i] = op
		}
	}
	return nil
}

// impliedSetting returns the value of f or within that follows from the other in op, or Null.
func impliedSetting(rd *store.Reader, f, within *crm.Field, op crm.Op) (none crm.Input, err error) {
	if within == nil || within.Retired {
		return none, nil
	}
	draft := op.Draft()
	group := draft.Cell(within.ID)
	if s := f.Setting(draft.Value(f.ID)); op.Kind == crm.OpCreate && s != nil && group == nil {
		return crm.Input{Field: within.ID, Value: crm.ChoiceValue(s.GroupKey)}, nil
	}
	if op.Kind != crm.OpPatch || group == nil || draft.Cell(f.ID) != nil {
		return none, nil
	}
	stored, err := rd.Record(op.Entity, op.Record)
	if stored == nil || err != nil {
		return none, err
	}
	if from := f.Setting(stored.Value(f.ID)); from != nil && from.GroupKey != group.Value.Str() {
		if to := f.Settings.In(group.Value.Str()).Closest(from.Name, from.Result); to != nil {
			return crm.Input{Field: f.ID, Value: to.Value()}, nil
		}
	}
	return none, nil
}
