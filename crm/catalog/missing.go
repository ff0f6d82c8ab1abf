package catalog

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// UpgradeRequests returns the requests that bring an older schema up to date. There is one request per
// built-in entity that is missing or lacks fields or indexes, in the order of Entities, followed by the
// built-in roles if there are no roles at all.
//
// Existing definitions are never changed. If a custom definition uses a built-in name or ID, the built-in
// one is skipped, along with anything that links to a skipped entity.
func UpgradeRequests(s *crm.Schema) []crm.Request {
	var out []crm.Request
	added := map[string]bool{}
	hasMissingTarget := func(f *crm.Field) bool { return f.Target != "" && s.Entity(f.Target) == nil && !added[f.Target] }
	for _, e := range Entities() {
		existing := s.EntityByID(e.ID)
		var ops []crm.Op
		switch {
		case existing == nil && s.Entity(e.Name) == nil:
			added[e.Name] = true
			if slices.ContainsFunc(e.Fields, hasMissingTarget) {
				delete(added, e.Name)
				continue
			}
			ops = crm.MetadataOps(e)
		case existing == nil || existing.Name != e.Name:
			continue
		default:
			fieldNames := map[string]bool{}
			for _, f := range existing.Fields {
				fieldNames[f.Name] = true
			}
			for _, f := range e.Fields {
				if existing.FieldByID(f.ID) == nil && !fieldNames[f.Name] && !hasMissingTarget(f) {
					fieldNames[f.Name] = true
					ops = append(ops, crm.MetadataOps(&crm.Entity{ID: e.ID, Fields: []*crm.Field{f}})[1])
				}
			}
			ops = append(ops, addIndexesOps(s, existing, e.Indexes, fieldNames)...)
		}
		if len(ops) > 0 {
			out = append(out, crm.Request{Actor: "cluster", Intent: "catalog.grow", Ops: ops})
		}
	}
	if added["pipeline"] && added["stage"] {
		out = append(out, PipelineRequest("cluster"))
	}
	if added["retention_rule"] && added["processing"] {
		out = append(out, PrivacyRequest("cluster"))
	}
	if added["payment_term"] {
		out = append(out, PaymentTermsRequest("cluster"))
	}
	if added["saved_report"] && added["dashboard_card"] {
		out = append(out, DashboardRequests("cluster")...)
	}
	if len(s.Permissions) == 0 {
		out = append(out, RoleRequests("cluster")...)
	}
	return out
}

// addIndexesOps returns an op that adds the missing indexes to the existing entity, or nil if there are
// none to add. An index is skipped unless all of its fields are in fieldNames.
func addIndexesOps(s *crm.Schema, existing *crm.Entity, indexes []crm.Index, fieldNames map[string]bool) []crm.Op {
	var missing []crm.Index
	for _, x := range indexes {
		idInUse := slices.ContainsFunc(existing.Indexes, func(o crm.Index) bool { return o.ID == x.ID })
		if !idInUse && !slices.ContainsFunc(x.Fields, func(name string) bool { return !fieldNames[name] }) {
			missing = append(missing, x)
		}
	}
	if missing == nil {
		return nil
	}
	updated := *existing
	updated.Fields, updated.Indexes = nil, slices.Concat(missing, existing.Indexes)
	op := crm.MetadataOps(&updated)[0]
	op.Kind, op.BaseVersion = crm.OpPatch, crm.Version{Rev: s.Version}
	op.Cells = slices.DeleteFunc(op.Cells, func(c crm.Input) bool { return c.Field != crm.MetaDefinition })
	return []crm.Op{op}
}
