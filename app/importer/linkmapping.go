package importer

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A linkMapping maps columns to the target record of a link. Link mappings nest: the paths
// "order.external_id" and "order.account.name" create one for order, which contains one for account. One
// column identifies the target. The others are used only if the target is missing and gets created.
type linkMapping struct {
	field       *crm.Field // the link field
	lookupField *crm.Field // the target's field used for the lookup
	create      bool       // create the target if it is missing
	mapping     *mapping   // the mapping for the target entity
	targetPath  string     // the part of the path after the link

	anyField        bool         // the path names no lookup field; see addFallbacks
	fallback        *linkMapping // the lookup to try if this one finds nothing; may be nil
	isFallback      bool
	createByDefault bool // create a missing target if the user has permission, although create is false
}

// parseLinkMapping parses rest, the part of a path after the link field f. An empty rest means
// external_id and its fallbacks. It returns nil if the cells can hold only record ids. A cell may hold a
// record id even if there is a link mapping.
func (m *mapping) parseLinkMapping(f *crm.Field, rest string) (*linkMapping, error) {
	targetEntity, anyField := m.schema.Entity(f.Target), rest == ""
	if anyField {
		rest = "external_id"
		if targetEntity == nil || targetEntity.Field(rest) == nil {
			return nil, nil
		}
	}
	if targetEntity == nil || rest == "id" {
		return nil, nil
	}
	name, _, nested := strings.Cut(rest, ".")
	lookupField := targetEntity.Field(name)
	switch {
	case lookupField == nil && !strings.Contains(rest, "+"):
		message := targetEntity.Name + " has no such field" + query.Suggest(name, fieldNames(targetEntity))
		return nil, &crm.Error{Code: crm.CodeUnknownField, Item: f.Name + "." + rest, Message: message}
	case nested && lookupField != nil && lookupField.Kind != crm.Link && lookupField.Kind != crm.Address:
		return nil, usageError("--map", "%s.%s has no parts", f.Name, name)
	}
	return &linkMapping{field: f, targetPath: rest, anyField: anyField, create: m.createsLink(f.Name)}, nil
}

// createsLink reports whether --create-links covers the link, either by naming it or by naming a parent
// link.
func (m *mapping) createsLink(name string) bool {
	return slices.ContainsFunc(m.createLinks, func(path string) bool { return path == "" || path == name })
}

// checkCreateLinks rejects a --create-links path that contains anything but links.
func (m *mapping) checkCreateLinks(spec api.ImportSpec) error {
	if createsNoLinks(spec) {
		return nil
	}
	for _, path := range m.createLinks {
		e := m.entity
		for name := range strings.SplitSeq(path, ".") {
			f := e.Field(name)
			if f == nil || f.Kind != crm.Link || m.schema.Entity(f.Target) == nil {
				return usageError("--create-links", "%s has no link %q", e.Name, name)
			}
			e = m.schema.Entity(f.Target)
		}
	}
	return nil
}

func (m *mapping) linkMappingOf(f *crm.Field) *linkMapping {
	i := slices.IndexFunc(m.links, func(lm *linkMapping) bool { return lm.field == f })
	if i < 0 {
		return nil
	}
	return m.links[i]
}

// addLinkColumn adds a column to the linkMapping of its link.
func (m *mapping) addLinkColumn(t target) error {
	lm := m.linkMappingOf(t.field)
	if lm == nil {
		lm = m.addLinkMapping(t)
		m.targets = append(m.targets, target{column: t.column, field: t.field, link: lm, optional: t.optional})
	}
	return lm.mapping.addTarget(t.column, t.link.targetPath, t.joined...)
}

// addLinkConstant adds a constant value to the linkMapping of its link.
func (m *mapping) addLinkConstant(t target, value string) error {
	lm := m.linkMappingOf(t.field)
	if lm == nil {
		lm = m.addLinkMapping(t)
		m.constants = append(m.constants, constant{target{column: -1, field: t.field, link: lm, optional: t.optional}, value})
	}
	return lm.mapping.addConstants(api.ImportSpec{Set: []string{t.link.targetPath + "=" + value}})
}

func (m *mapping) addLinkMapping(t target) *linkMapping {
	lm := t.link
	lm.mapping = &mapping{
		schema:           m.schema,
		entity:           m.schema.Entity(t.field.Target),
		header:           m.header,
		isVObject:        m.isVObject,
		cellReplacements: m.cellReplacements,
		identifiers:      m.identifiers,
		createLinks:      m.nestedCreatePaths(t.field.Name),
		pathPrefix:       m.pathPrefix + t.field.Name + ".",
	}
	m.links = append(m.links, lm)
	return lm
}

// nestedCreatePaths returns the --create-links paths relative to a link's target. Creating a target
// implies creating all nested targets that its columns name.
func (m *mapping) nestedCreatePaths(link string) []string {
	if m.createsLink(link) {
		return []string{""}
	}
	var out []string
	for _, path := range m.createLinks {
		if rest, ok := strings.CutPrefix(path, link+"."); ok {
			out = append(out, rest)
		}
	}
	return out
}

// isMapped reports whether a column is mapped to a field.
func (m *mapping) isMapped(column int) bool {
	return slices.ContainsFunc(m.targets, func(t target) bool { return t.column == column || slices.Contains(t.joined, column) }) ||
		slices.ContainsFunc(m.links, func(lm *linkMapping) bool { return lm.mapping.isMapped(column) })
}

// chooseLinkKeys chooses the lookup field of each link: external_id, or else another mapped unique field,
// or else the first mapped field.
func (m *mapping) chooseLinkKeys() error {
	for _, lm := range m.links {
		key, otherField := lm.lookupTarget()
		if k := key.field.Kind; k == crm.Address || k == crm.Choices || k == crm.Link || key.lastWordField != nil {
			return usageError("--map", "%s%s.%s: a record cannot be looked up by a field of kind %s", m.pathPrefix, lm.field.Name, key.field.Name, k)
		}
		if otherField != nil && !lm.create {
			return usageError("--map", "%s%s.%s: fields other than the lookup field can be set "+
				"only on newly created linked records; pass --create-links %s%s",
				m.pathPrefix, lm.field.Name, otherField.Name, m.pathPrefix, lm.field.Name)
		}
		lm.lookupField, lm.mapping.key = key.field, key.field
		if i := slices.IndexFunc(m.targets, func(t target) bool { return t.link == lm }); i >= 0 {
			m.targets[i].column, m.targets[i].joined = key.column, key.joined
		}
		if err := lm.mapping.checkDistinctTargets(); err != nil {
			return err
		}
		if err := lm.mapping.chooseLinkKeys(); err != nil {
			return err
		}
	}
	return nil
}

// lookupTarget returns the column or constant by which the linked record is looked up. otherField is
// another mapped field of that record, or nil if there is none.
func (lm *linkMapping) lookupTarget() (key target, otherField *crm.Field) {
	all := slices.Clone(lm.mapping.targets)
	for _, c := range lm.mapping.constants {
		if all == nil || len(lm.mapping.targets) > 0 {
			all = append(all, c.target)
		}
	}
	key = all[0]
	for _, t := range all {
		if t.column >= 0 && t.field.Unique && (!key.field.Unique || t.field.Name == field.ExternalID) {
			key = t
		}
	}
	for _, t := range all {
		if t.field != key.field {
			return key, t.field
		}
	}
	return key, nil
}
