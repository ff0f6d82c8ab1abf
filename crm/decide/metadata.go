package decide

import (
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A metaKey identifies the metadata record of a field by its entity and field numbers. If field is 0, it
// identifies the entity's own metadata record.
type metaKey struct {
	entity int64
	field  int64
}

// checkSchema rejects a metadata change that would leave an invalid schema, which no node could use.
// Metadata is never deleted, because existing records depend on it.
func (d *decider) checkSchema() error {
	var changed []*crm.Record
	for _, r := range d.written {
		if r.Entity == crm.EntityEntity || r.Entity == crm.EntityField {
			changed = append(changed, r)
		}
	}
	if len(changed) == 0 {
		if settings, written := nextSettings(d); written {
			d.nextSchema = d.Schema().WithSettings(settings)
		}
		return nil
	}
	meta := metadataRecordsOf(d.Schema())
	for _, r := range changed {
		if r.Deleted {
			return reject(crm.CodeInvalid, r.Value(crm.MetaName).Str(), "metadata cannot be deleted, because existing records depend on it")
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
	if d.nextSchema, err = crm.SchemaOf(entities, fields); err != nil {
		return reject(crm.CodeInvalid, "schema", "the change would make the schema invalid: %v", err)
	}
	return d.checkFieldKindsUnchanged(d.nextSchema)
}

// checkFieldKindsUnchanged rejects a change of a field's kind, because existing records hold values of the
// old kind.
func (d *decider) checkFieldKindsUnchanged(next *crm.Schema) error {
	for _, e := range d.Schema().Entities {
		for _, f := range e.Fields {
			if n := next.EntityByID(e.ID).FieldByID(f.ID); n != nil && n.Kind != f.Kind {
				return reject(crm.CodeInvalid, e.Name+"."+f.Name, "the kind of a field cannot be changed from %s: add a new field and retire this one", f.Kind)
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

// metadataRecordsOf converts the schema's non-system entities back to their metadata records.
func metadataRecordsOf(s *crm.Schema) map[metaKey]*crm.Record {
	out := map[metaKey]*crm.Record{}
	for _, e := range s.Entities {
		if e.ID.IsSystem() {
			continue
		}
		for _, op := range crm.MetadataOps(e) {
			r := &crm.Record{Entity: op.Entity, ID: op.Record, Cells: make([]crm.Cell, 0, len(op.Cells))}
			for _, c := range op.Cells {
				r.SetCell(crm.Cell{Field: c.Field, Value: c.Value})
			}
			out[metaKeyOf(r)] = r
		}
	}
	return out
}
