package decide

import (
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A metaKey names an entity (field 0) or a field of the metadata by number.
type metaKey struct {
	entity int64
	field  int64
}

// checkSchema judges a Mutation that changes metadata: what it leaves must be a
// schema, because no node could work under one that is not. Metadata is never
// deleted: records decided under it stay.
func (d *decider) checkSchema() error {
	var changed []*crm.Record
	for _, id := range d.order {
		if r := d.work[id]; r.Entity == crm.EntityEntity || r.Entity == crm.EntityField {
			changed = append(changed, r)
		}
	}
	if len(changed) == 0 {
		return nil
	}
	meta := liveMetadata(d.Schema())
	for _, r := range changed {
		if r.Deleted {
			return reject(crm.CodeInvalid, r.Value(crm.MetaName).Str(), "metadata is never deleted: records made under it remain")
		}
		meta[metaKeyOf(r)] = r
	}
	var entities, fields []*crm.Record
	for _, k := range slices.SortedFunc(maps.Keys(meta), func(a, b metaKey) int {
		return slices.Compare([]int64{a.entity, a.field}, []int64{b.entity, b.field})
	}) {
		if k.field == 0 {
			entities = append(entities, meta[k])
		} else {
			fields = append(fields, meta[k])
		}
	}
	var err error
	if d.next, err = crm.SchemaOf(entities, fields); err != nil {
		return reject(crm.CodeInvalid, "schema", "the change would leave metadata that no node can use: %v", err)
	}
	return d.checkKinds(d.next)
}

// checkKinds rejects another kind for a field: its records hold values of the first.
func (d *decider) checkKinds(now *crm.Schema) error {
	for _, e := range d.Schema().Entities {
		for _, f := range e.Fields {
			if n := now.EntityByID(e.ID).FieldByID(f.ID); n != nil && n.Kind != f.Kind {
				return reject(crm.CodeInvalid, e.Name+"."+f.Name, "the kind of a field never changes, and this one is of kind %s: add another field, and retire this one", f.Kind)
			}
		}
	}
	return nil
}

func metaKeyOf(r *crm.Record) metaKey {
	if r.Entity == crm.EntityEntity {
		return metaKey{entity: r.Value(crm.MetaNumber).Int()}
	}
	return metaKey{r.Value(crm.MetaEntity).Int(), r.Value(crm.MetaNumber).Int()}
}

// liveMetadata writes the schema's own entities as the records that define them.
func liveMetadata(s *crm.Schema) map[metaKey]*crm.Record {
	out := map[metaKey]*crm.Record{}
	for _, e := range s.Entities {
		if e.ID < crm.FirstEntity {
			continue
		}
		for _, op := range crm.MetadataOps(e) {
			r := &crm.Record{Entity: op.Entity, ID: op.Record}
			for _, c := range op.Cells {
				r.SetCell(crm.Cell{Field: c.Field, Value: c.Value})
			}
			out[metaKeyOf(r)] = r
		}
	}
	return out
}
