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
