package catalog

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// Missing returns what brings a schema of an earlier release up to this one: a request
// per stock entity that it lacks, whole or some fields and indexes of it, in the order of
// Entities; and the stock roles if there are none at all.
// What is there stays as it is, also where somebody has taken a name or a number for
// something else: then what links to an entity that is not there is left out too.
func Missing(s *crm.Schema) []crm.Request {
	var out []crm.Request
	added := map[string]bool{}
	astray := func(f *crm.Field) bool { return f.Target != "" && s.Entity(f.Target) == nil && !added[f.Target] }
	for _, e := range Entities() {
		live, ops := s.EntityByID(e.ID), crm.MetadataOps(e)
		switch {
		case live == nil && s.Entity(e.Name) == nil:
			added[e.Name] = true
			if slices.ContainsFunc(e.Fields, astray) {
				delete(added, e.Name)
				continue
			}
		case live == nil || live.Name != e.Name:
			continue
		default:
			ops = nil
			known := map[string]bool{}
			for _, f := range live.Fields {
				known[f.Name] = true
			}
			for _, f := range e.Fields {
				if live.FieldByID(f.ID) == nil && !known[f.Name] && !astray(f) {
					known[f.Name] = true
					ops = append(ops, crm.MetadataOps(&crm.Entity{ID: e.ID, Fields: []*crm.Field{f}})[1])
				}
			}
			ops = append(ops, addIndexes(s, live, e.Indexes, known)...)
		}
		if len(ops) > 0 {
			out = append(out, crm.Request{Actor: "cluster", Intent: "catalog.grow", Ops: ops})
		}
	}
	if added["pipeline"] && added["stage"] {
		out = append(out, Records("cluster"))
	}
	if added["retention_rule"] && added["processing"] {
		out = append(out, PrivacyRecords("cluster"))
	}
	if added["saved_report"] && added["dashboard_card"] {
		out = append(out, Dashboards("cluster")...)
	}
	if len(s.Rights) == 0 {
		out = append(out, Roles("cluster")...)
	}
	return out
}

// addIndexes returns the op that gives the live entity those of the indexes that it lacks
// and has the fields for.
func addIndexes(s *crm.Schema, live *crm.Entity, indexes []crm.Index, known map[string]bool) []crm.Op {
	var lacking []crm.Index
	for _, x := range indexes {
		taken := slices.ContainsFunc(live.Indexes, func(o crm.Index) bool { return o.ID == x.ID })
		if !taken && !slices.ContainsFunc(x.Fields, func(name string) bool { return !known[name] }) {
			lacking = append(lacking, x)
		}
	}
	if lacking == nil {
		return nil
	}
	grown := *live
	grown.Fields, grown.Indexes = nil, slices.Concat(lacking, live.Indexes)
	op := crm.MetadataOps(&grown)[0]
	op.Kind, op.Seen = crm.OpPatch, crm.Token{Rev: s.Version}
	op.Cells = slices.DeleteFunc(op.Cells, func(c crm.Input) bool { return c.Field != crm.MetaDefinition })
	return []crm.Op{op}
}
