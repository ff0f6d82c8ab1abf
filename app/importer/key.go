package importer

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// findKey settles which field tells rows apart: the one named, else external_id
// if a column fills it.
func (m *mapping) findKey(name string) error {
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
		return misuse("--key", "%s is not unique, so it does not tell records apart; these do: %s", name, strings.Join(uniqueNames(m.entity), ", "))
	case m.keyFrom != nil:
		m.targets = slices.DeleteFunc(m.targets, func(t target) bool { return t.field == f })
	case !slices.ContainsFunc(m.targets, func(t target) bool { return t.field == f }):
		if explicit {
			return misuse("--key", `no column fills %s; say --map "Header=%s" or --key-from`, name, name)
		}
		return nil
	}
	m.key = f
	return nil
}

func uniqueNames(e *crm.Entity) []string {
	names := []string{"id"}
	for _, f := range e.Fields {
		if f.Unique {
			names = append(names, f.Name)
		}
	}
	return names
}

// distinct refuses two columns for one value. Lines of a street are the
// exception, and texts that may be silent: they are put below each other.
func (m *mapping) distinct() error {
	for i, t := range m.targets {
		for _, o := range m.targets[:i] {
			if t.same(o) {
				return misuse("--map", `the columns %q and %q both mean %s; leave one out with --map "%s="`, m.header[o.column], m.header[t.column], m.path+t.field.Name, m.header[t.column])
			}
		}
	}
	return nil
}

// same reports whether two columns give one value, so that one of them is too much.
func (t target) same(o target) bool {
	return t.field == o.field && !(t.optional && o.optional && t.field.Kind == crm.Text) && (t.field.Kind != crm.Address || t.part == o.part && t.part != catalog.Street)
}

// taken reports whether another column gives what t would.
func (m *mapping) taken(t target) bool {
	if t.branch != nil {
		b := m.branchOf(t.field)
		return b != nil && !b.makes
	}
	return slices.ContainsFunc(m.targets, t.same)
}
