package decide

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// saveMergedKeys stores in the merge record the unique values that now resolve to the survivor: the merged
// record's values, and any survivor values that the mutation replaced. See [crm.SurvivorByKey].
func (mg *merger) saveMergedKeys(e *crm.Entity, merge, source, survivor *crm.Record) {
	var keys []string
	prior := mg.original(survivor)
	for _, f := range e.Fields {
		if !f.Unique {
			continue
		}
		if v := source.Value(f.ID); !v.IsNull() {
			keys = append(keys, crm.MergedKey(e, f, v))
		}
		if prior == nil {
			continue
		}
		if v := prior.Value(f.ID); !v.IsNull() && !v.Equal(survivor.Value(f.ID)) {
			keys = append(keys, crm.MergedKey(e, f, v))
		}
	}
	if keys != nil {
		mg.put(merge, crm.MergeKeys, crm.ChoicesValue(keys...))
	}
}

// keyHolder looks up value v of the unique field f as of before the mutation. It returns the live record that
// has the value or, if that record was merged, its survivor. It returns nil if there is no such record, or
// if the mutation has removed the value from it.
func (mg *merger) keyHolder(e *crm.Entity, f *crm.Field, v crm.Value) (*crm.Record, error) {
	id, ok, err := mg.Lookup(e, f, v)
	if err != nil || ok && mg.working[e.Ref(id)] != nil {
		return nil, err
	}
	if !ok {
		survivor, err := crm.SurvivorByKey(mg.View, e, f, v)
		if survivor == nil || err != nil {
			return nil, err
		}
		id = survivor.ID
	}
	r, err := mg.record(e.ID, id)
	if r == nil || err != nil || r.Deleted {
		return nil, err
	}
	return r, nil
}

// withoutImportKey returns the cells of an imported row without the key that its record id is derived from.
func withoutImportKey(e *crm.Entity, op *crm.Op) []crm.Input {
	return slices.DeleteFunc(slices.Clone(op.Cells), func(c crm.Input) bool {
		f := e.FieldByID(c.Field)
		return f != nil && f.Unique && op.Record == crm.KeyedID(e, f, c.Value)
	})
}
