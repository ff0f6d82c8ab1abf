package importer

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// fullNameFields has, by entity, the lookup field that stands for a person's first and last name. It is not in the schema.
var fullNameFields = map[string]*crm.Field{
	"contact": {Name: "name", Kind: crm.Text, Max: 255},
	"lead":    {Name: "name", Kind: crm.Text, Max: 255},
}

func isFullName(f *crm.Field) bool { return f.ID == 0 }

// lookupValue returns the value by which a lookup in the field f finds a record of e with the given values.
func lookupValue(e *crm.Entity, f *crm.Field, value func(*crm.Field) crm.Value) crm.Value {
	if !isFullName(f) {
		return value(f)
	}
	return crm.TextValue(strings.TrimSpace(value(e.Field(field.FirstName)).Str() + " " + value(e.Field(field.LastName)).Str()))
}

// findByFullNames calls fn with each live person who may have one of the names, and with others of the same last name.
// The last name may begin at any word, or be missing.
func findByFullNames(rd *store.Reader, e *crm.Entity, names []crm.Value, fn func(*crm.Record)) error {
	last := e.Field(field.LastName)
	var lastNames []crm.Value
	seen := map[string]bool{}
	for _, name := range names {
		for rest := spellingOf(name); rest != ""; _, rest, _ = strings.Cut(rest, " ") {
			if v := crm.TextValue(rest); !seen[rest] && last.Check(v) == nil {
				seen[rest], lastNames = true, append(lastNames, v)
			}
		}
	}
	if err := findByValues(rd, e, last, lastNames, fn); err != nil {
		return err
	}
	where, err := query.Parse(rd.Schema(), e, "last_name == null && first_name != null")
	if err != nil {
		return err
	}
	return findAll(rd, e, where, fn)
}

// matchFullName matches a header such as Name to a person's first and last name, unless another column has one of these.
func (m *mapping) matchFullName(header string) (target, bool) {
	if !m.entity.IsPerson() || !slices.Contains([]string{"name", "fullname", "contactname"}, normalizeName(header)) {
		return target{}, false
	}
	t, err := m.parseTarget("first_name+last_name")
	isPart := func(h string) bool {
		other, _ := m.matchAlias(h)
		return other.field == t.field || other.field == t.lastWordField
	}
	return t, err == nil && !m.hasTarget(t.field) && !m.hasTarget(t.lastWordField) && !slices.ContainsFunc(m.header, isPart)
}
