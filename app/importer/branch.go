package importer

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A branch is what columns say of the record that a link leads to: in
// "order.external_id" and "order.account.name" order is a branch, and account one
// of it. One column tells which record is meant; the others are for a record that is
// made because nobody has it yet.
type branch struct {
	field *crm.Field // the link
	by    *crm.Field // of the target, what the record is found by
	makes bool       // where it is missing
	m     *mapping   // of the target
	rest  string     // of the path that was parsed
}

// parseBranch reads what follows a link in a path: external_id where nothing does.
// It is nil where the cells hold record ids, which are understood as well.
func (m *mapping) parseBranch(f *crm.Field, rest string) (*branch, error) {
	to := m.schema.Entity(f.Target)
	if rest == "" {
		rest = "external_id"
		if to == nil || to.Field(rest) == nil {
			return nil, nil
		}
	}
	if to == nil || rest == "id" {
		return nil, nil
	}
	name, _, deep := strings.Cut(rest, ".")
	by := to.Field(name)
	switch {
	case by == nil && !strings.Contains(rest, "+"):
		return nil, &crm.Error{Code: crm.CodeUnknownField, Item: f.Name + "." + rest, Message: to.Name + " has no such field" + query.Suggest(name, fieldNames(to))}
	case deep && by != nil && by.Kind != crm.Link && by.Kind != crm.Address:
		return nil, misuse("--map", "%s.%s has no parts", f.Name, name)
	}
	return &branch{field: f, rest: rest, makes: m.makesLink(f.Name)}, nil
}

// makesLink reports whether --create-links covers the link: it names it, or one
// that it hangs on.
func (m *mapping) makesLink(name string) bool {
	return slices.ContainsFunc(m.makes, func(path string) bool { return path == "" || path == name })
}

// checkMakes refuses a path of --create-links that leads over no link.
func (m *mapping) checkMakes(api.ImportSpec) error {
	for _, path := range m.makes {
		e := m.entity
		for name := range strings.SplitSeq(path, ".") {
			f := e.Field(name)
			if f == nil || f.Kind != crm.Link || m.schema.Entity(f.Target) == nil {
				return misuse("--create-links", "%s has no link %q", e.Name, name)
			}
			e = m.schema.Entity(f.Target)
		}
	}
	return nil
}

func (m *mapping) branchOf(f *crm.Field) *branch {
	i := slices.IndexFunc(m.branches, func(b *branch) bool { return b.field == f })
	if i < 0 {
		return nil
	}
	return m.branches[i]
}

// grow adds a column to the branch of its link.
func (m *mapping) grow(t target) error {
	b := m.branchOf(t.field)
	if b == nil {
		b = m.sprout(t)
		m.targets = append(m.targets, target{column: t.column, field: t.field, branch: b, optional: t.optional})
	}
	return b.m.addTarget(t.column, t.branch.rest)
}

// growConstant adds a value that every row gives the branch of its link.
func (m *mapping) growConstant(t target, value string) error {
	b := m.branchOf(t.field)
	if b == nil {
		b = m.sprout(t)
		m.set = append(m.set, constant{target{column: -1, field: t.field, branch: b, optional: t.optional}, value})
	}
	return b.m.addSet(api.ImportSpec{Set: []string{t.branch.rest + "=" + value}})
}

func (m *mapping) sprout(t target) *branch {
	b := t.branch
	b.m = &mapping{schema: m.schema, entity: m.schema.Entity(t.field.Target), header: m.header, cards: m.cards, values: m.values,
		makes: m.below(t.field.Name), path: m.path + t.field.Name + "."}
	m.branches = append(m.branches, b)
	return b
}

// below returns the paths of --create-links as they are seen from a link's target. A
// link that is made is made with all that its columns name.
func (m *mapping) below(link string) []string {
	if m.makesLink(link) {
		return []string{""}
	}
	var out []string
	for _, path := range m.makes {
		if rest, ok := strings.CutPrefix(path, link+"."); ok {
			out = append(out, rest)
		}
	}
	return out
}

// speaksFor reports whether a column has somewhere to go.
func (m *mapping) speaksFor(column int) bool {
	return slices.ContainsFunc(m.targets, func(t target) bool { return t.column == column }) ||
		slices.ContainsFunc(m.branches, func(b *branch) bool { return b.m.speaksFor(column) })
}

// settleBranches finds out what the records of the links are found by: external_id,
// else another unique field that a column fills, else what was named first.
func (m *mapping) settleBranches() error {
	for _, b := range m.branches {
		by, further := b.key()
		if k := by.field.Kind; k == crm.Address || k == crm.Choices || k == crm.Link || by.last != nil {
			return misuse("--map", "%s%s.%s: a record cannot be looked up by a field of kind %s", m.path, b.field.Name, by.field.Name, k)
		}
		if further != nil && !b.makes {
			return misuse("--map", "%s%s.%s: only a record that is made is given more than what it is found by; say --create-links %s%s", m.path, b.field.Name, further.Name, m.path, b.field.Name)
		}
		b.by, b.m.key = by.field, by.field
		if i := slices.IndexFunc(m.targets, func(t target) bool { return t.branch == b }); i >= 0 {
			m.targets[i].column = by.column
		}
		if err := b.m.distinct(); err != nil {
			return err
		}
		if err := b.m.settleBranches(); err != nil {
			return err
		}
	}
	return nil
}

// key returns what tells the records of the branch apart, and another field that one
// which is made is given, if there is any.
func (b *branch) key() (by target, further *crm.Field) {
	all := slices.Clone(b.m.targets)
	for _, c := range b.m.set {
		if all == nil || len(b.m.targets) > 0 {
			all = append(all, c.target)
		}
	}
	by = all[0]
	for _, t := range all {
		if t.column >= 0 && t.field.Unique && (!by.field.Unique || t.field.Name == "external_id") {
			by = t
		}
	}
	for _, t := range all {
		if t.field != by.field {
			return by, t.field
		}
	}
	return by, nil
}
