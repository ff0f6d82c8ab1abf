package importer

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// chooseKey chooses the field that identifies rows: the named one, or else external_id if a column maps to
// it.
func (m *mapping) chooseKey(name string) error {
	explicit := name != ""
	if !explicit {
		name = "external_id"
	}
	f := m.entity.Field(name)
	switch {
	case f == nil && !explicit && m.keyFrom == nil:
		return nil
	case f == nil:
		return &crm.Error{Code: crm.CodeUnknownField, Item: name, Message: m.entity.Name + " has no such field" + query.Suggest(name, fieldNames(m.entity))}
	case !f.Unique && f.ID != crm.FieldIDField:
		return usageError("--key", "%s is not unique, so it cannot be the key; use one of: %s", name, strings.Join(uniqueFieldNames(m.entity), ", "))
	case m.keyFrom != nil:
		m.targets = slices.DeleteFunc(m.targets, func(t target) bool { return t.field == f })
	case !slices.ContainsFunc(m.targets, func(t target) bool { return t.field == f }):
		if explicit {
			return usageError("--key", `no column maps to %s; pass --map "Header=%s" or --key-from`, name, name)
		}
		return nil
	}
	m.key = f
	return nil
}

func uniqueFieldNames(e *crm.Entity) []string {
	names := []string{"id"}
	for _, f := range e.Fields {
		if f.Unique {
			names = append(names, f.Name)
		}
	}
	return names
}

// checkDistinctTargets returns an error if two columns map to the same field or address part. Street lines
// and optional text columns are exempt, because they are joined with newlines.
func (m *mapping) checkDistinctTargets() error {
	for i, t := range m.targets {
		for _, o := range m.targets[:i] {
			if t.conflictsWith(o) {
				return usageError("--map", `the columns %q and %q both map to %s; ignore one with --map "%s="`, m.header[o.column], m.header[t.column], m.pathPrefix+t.field.Name, m.header[t.column])
			}
		}
	}
	return nil
}

// conflictsWith reports whether two columns map to the same field or address part and cannot be joined.
func (t target) conflictsWith(o target) bool {
	return t.field == o.field && !(t.optional && o.optional && t.field.Kind == crm.Text) && (t.field.Kind != crm.Address || t.part == o.part && t.part != catalog.Street)
}

// isTargetMapped reports whether another column already maps to t's field or address part.
func (m *mapping) isTargetMapped(t target) bool {
	if t.link != nil {
		lm := m.linkMappingOf(t.field)
		return lm != nil && !lm.create
	}
	return slices.ContainsFunc(m.targets, t.conflictsWith)
}
