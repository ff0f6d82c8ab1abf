package importer

import (
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// normalizePhones converts the rows' phone numbers as the commit would. The import needs the stored form
// earlier, to recognize unchanged rows and duplicates, and to log values that an undo can compare. The links
// must be resolved, because a contact's number may belong to the country of its account.
func (r *runner) normalizePhones(rd *store.Reader, items []*item) error {
	e := r.mapping.entity
	if !slices.ContainsFunc(r.mapping.targets, func(t target) bool { return t.field.ElementKind() == crm.Phone }) {
		return nil
	}
	for _, it := range items {
		if !it.viable() {
			continue
		}
		changes, err := it.draft.changes(it.existing)
		if err != nil {
			continue // planStep reports the row as failed
		}
		op := crm.Op{Kind: crm.OpCreate, Entity: e.ID, Record: it.draft.id, Cells: inputs(changes)}
		if it.existing != nil {
			op.Kind, op.Record = crm.OpPatch, it.existing.ID
		}
		n := app.PhoneNormalizer{Reader: rd}
		for _, l := range it.draft.links {
			if l.field.Name != e.Parent {
				continue
			}
			parent, _ := r.linkValue(l, it.existing.value(l.field)) // fillLinks reports a missing parent
			if nt := r.newTargets[l.key()]; nt != nil {
				values, _ := nt.draft.changes(nil) // createStep reports invalid values
				parent, n.Ops = crm.LinkValue(nt.id), []crm.Op{{Entity: nt.mapping.entity.ID, Record: nt.id, Cells: inputs(values)}}
			}
			op.Cells = append(op.Cells, crm.Input{Field: l.field.ID, Value: parent})
		}
		cells, err := n.Cells(op)
		if err != nil {
			return err
		}
		for _, c := range cells {
			if app.HasPhones(e, c) {
				it.draft.values[e.FieldByID(c.Field)] = c.Value
			}
		}
	}
	return nil
}
