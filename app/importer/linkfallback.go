package importer

import (
	"iter"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// Headers that say that a column has no names.
var (
	idHeader  = regexp.MustCompile(`(?i)ids?$`)
	keyHeader = regexp.MustCompile(`(?i)(number|code|key|sku|[ _]no\.?|#)$`)
)

// addFallbacks gives each link whose path names no lookup field the lookups to try after external_id.
func (m *mapping) addFallbacks() {
	for _, lm := range m.links {
		lm.mapping.addFallbacks()
		if !lm.anyField || len(lm.mapping.targets)+len(lm.mapping.constants) > 1 || lm.create && lm.valueSuffices() {
			continue
		}
		key, _ := lm.lookupTarget()
		header := ""
		if key.column >= 0 {
			header = m.header[key.column]
		}
		if idHeader.MatchString(header) {
			continue
		}
		last := lm
		for _, f := range keyFields(lm.mapping.entity) {
			last = last.addFallback(f)
		}
		if f := nameField(lm.mapping.entity); f != nil && !keyHeader.MatchString(header) {
			last.addFallback(f).createByDefault = m.isCompanyColumn(lm, key.column)
		}
	}
}

// isCompanyColumn reports whether a column has the names of accounts that are created without --create-links: its
// header, such as Company, was matched automatically, and is not the field's own name, as in an export.
func (m *mapping) isCompanyColumn(lm *linkMapping, column int) bool {
	matchedBy := m.matchedBy[column]
	return len(m.createLinks) == 0 && lm.field.Name == field.Account && (m.entity.Name == "contact" || m.entity.Name == "opportunity") &&
		(matchedBy == "name" || matchedBy == "alias") && m.header[column] != lm.field.Name
}

// keyFields returns the unique text fields of e other than external_id, and its email address if that has an index.
func keyFields(e *crm.Entity) []*crm.Field {
	return slices.DeleteFunc(e.ActiveFields(), func(f *crm.Field) bool {
		isKey := f.Unique && (f.Kind == crm.Text || f.Kind == crm.Email) && f.Name != field.ExternalID
		return !isKey && !(f.Name == field.Email && f.Kind == crm.Email && f.Indexed)
	})
}

// nameField returns the field with the names of e's records. It returns nil if there is none, or if it is a key.
func nameField(e *crm.Entity) *crm.Field {
	if e.IsPerson() && e.Field(field.FirstName) != nil {
		return fullNameFields[e.Name]
	}
	if len(e.Title) != 1 {
		return nil
	}
	if f := e.Field(e.Title[0]); f.Kind == crm.Text && !f.Unique {
		return f
	}
	return nil
}

// addFallback sets and returns lm's fallback, which looks up the same text in the field f.
func (lm *linkMapping) addFallback(f *crm.Field) *linkMapping {
	m := *lm.mapping
	t, _ := lm.lookupTarget()
	if t.field, m.key = f, f; isFullName(f) {
		t.field, t.lastWordField = m.entity.Field(field.FirstName), m.entity.Field(field.LastName)
	}
	if t.column >= 0 {
		m.targets = []target{t}
	} else {
		m.constants = []constant{{t, m.constants[0].text}}
	}
	lm.fallback = &linkMapping{field: lm.field, lookupField: f, create: lm.create, mapping: &m, isFallback: true}
	return lm.fallback
}

// lookups yields lm and its fallbacks. lm may be nil.
func (lm *linkMapping) lookups() iter.Seq[*linkMapping] {
	return func(yield func(*linkMapping) bool) {
		for next := lm; next != nil && yield(next); next = next.fallback {
		}
	}
}

// createsTargets reports whether lm or one of its fallbacks may create missing targets.
func (lm *linkMapping) createsTargets() bool {
	return lm != nil && (lm.create || lm.createByDefault || lm.fallback.createsTargets())
}

// valueSuffices reports whether a target can be created from the lookup value alone.
func (lm *linkMapping) valueSuffices() bool {
	key, _ := lm.lookupTarget()
	return lm.mapping.checkRequired(&draft{values: map[*crm.Field]crm.Value{key.field: crm.TextValue("any")}}) == nil
}

// next returns the link with the first fallback for which its text is a valid value. An email address is never a name.
func (l linkRef) next() (linkRef, bool) {
	if l.lookupField.Kind == crm.Email {
		return l, false
	}
	for lm := range l.fallback.lookups() {
		if lm.lookupField.Kind == crm.Email && !strings.Contains(l.text, "@") { // cheaper than a parse error
			continue
		}
		if v, err := lm.lookupField.ParseText(l.text); err == nil {
			l.linkMapping, l.value = lm, v
			return l, true
		}
	}
	return l, false
}

// useFallbacks moves the links that match no record and no row to their next lookup, and reports whether there were any.
func (r *runner) useFallbacks(drafts []*draft) (changed bool) {
	for _, d := range drafts {
		for i, l := range d.links {
			if l.fallback == nil || r.hasTarget(l) {
				continue
			}
			if next, ok := l.next(); ok {
				d.links[i], changed = next, true
			}
		}
	}
	return changed
}

// mayBeName reports whether a new record may be named after the link's text. Unless the user chose the lookup field,
// text without letters is more likely an unknown key.
func (l linkRef) mayBeName() bool {
	isEmail := strings.Contains(l.text, "@") && !strings.Contains(l.text, " ")
	return !l.isFallback || l.lookupField.IsIdentifier() || strings.ContainsFunc(l.text, unicode.IsLetter) && !isEmail
}

// createsNoLinks reports whether the spec turns off the creation of linked records.
func createsNoLinks(spec api.ImportSpec) bool {
	return slices.Equal(spec.CreateLinks, []string{api.CreateNoLinks})
}
