package crm

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm/field"
)

// A Layout specifies which fields of an entity are displayed, and where. An empty part means the default.
type Layout struct {
	List   []string  `json:"list,omitempty"`   // list columns
	Card   []string  `json:"card,omitempty"`   // shown with the title on a board card, on a phone and in a picker
	Header []string  `json:"header,omitempty"` // key figures at the top of the record page
	Create []string  `json:"create,omitempty"` // inputs of the quick-create form, which always adds the required fields
	Page   []Section `json:"page,omitempty"`   // sections of the record page, top to bottom
	Hidden []string  `json:"hidden,omitempty"` // fields that the page leaves out
}

// without returns a copy of l without the fields for which drop is true, and without the sections that become empty.
func (l Layout) without(drop func(name string) bool) Layout {
	keep := func(names []string) []string { return slices.DeleteFunc(slices.Clone(names), drop) }
	out := Layout{List: keep(l.List), Card: keep(l.Card), Header: keep(l.Header), Create: keep(l.Create), Hidden: keep(l.Hidden)}
	for _, s := range l.Page {
		if s.Fields = keep(s.Fields); len(s.Fields) > 0 {
			out.Page = append(out.Page, s)
		}
	}
	return out
}

// or returns l with its empty parts taken from other. Page and Hidden are one part.
func (l Layout) or(other Layout) Layout {
	for part, fallback := range map[*[]string][]string{&l.List: other.List, &l.Card: other.Card, &l.Header: other.Header, &l.Create: other.Create} {
		if len(*part) == 0 {
			*part = fallback
		}
	}
	if len(l.Page)+len(l.Hidden) == 0 {
		l.Page, l.Hidden = other.Page, other.Hidden
	}
	return l
}

// A Section is a part of a page, with a heading.
type Section struct {
	Label  string   `json:"label"`
	Fields []string `json:"fields"`
}

// The maximum numbers of fields in a layout that is derived from an entity's fields.
const (
	maxListColumns = 6
	maxCardFields  = 3
)

// LayoutOf returns the effective layout of e. A part that e's own layout leaves empty comes from fallback, or else is
// derived from the fields. Retired fields are removed. Fields that are neither placed nor hidden are appended to the
// page, so that a new field is visible immediately.
func LayoutOf(e *Entity, fallback Layout) Layout {
	isRetired := func(name string) bool { f := e.Field(name); return f == nil || f.Retired }
	out := fallback.without(isRetired)
	if e.Layout != nil {
		out = e.Layout.without(isRetired).or(out)
	}
	for _, f := range e.Fields {
		if (f.Internal || e.maintainsForSetting(f)) && !slices.Contains(out.Hidden, f.Name) {
			out.Hidden = append(slices.Clip(out.Hidden), f.Name)
		}
	}
	out = out.or(Layout{List: e.defaultColumns()})
	values := slices.DeleteFunc(slices.Clone(out.List), func(name string) bool { return slices.Contains(e.Title, name) })
	out = out.or(Layout{Card: values[:min(len(values), maxCardFields)], Create: out.List})
	placed := slices.Clone(out.Hidden)
	for _, s := range out.Page {
		placed = append(placed, s.Fields...)
	}
	out.Page = append(out.Page, e.defaultSections(placed, len(out.Page) > 0)...)
	return out
}

// defaultColumns returns the default list columns: the title fields, then fields suited to sorting and
// filtering.
func (e *Entity) defaultColumns() []string {
	out := slices.DeleteFunc(slices.Clone(e.Title), func(name string) bool { return e.Field(name).Retired })
	for _, matches := range []func(*Field) bool{
		func(f *Field) bool { return f.Kind == Link || f.Kind == Choice },
		func(f *Field) bool { return f.Kind != Address && f.Kind != Choices },
	} {
		for _, f := range e.ActiveFields() {
			if len(out) < maxListColumns && matches(f) && !slices.Contains(out, f.Name) &&
				f.Name != field.ExternalID && !e.maintainsForSetting(f) {
				out = append(out, f.Name)
			}
		}
	}
	return out
}

// defaultSections lays out the fields that are not placed yet. Title fields come first, and addresses get
// their own section.
func (e *Entity) defaultSections(placed []string, hasSections bool) []Section {
	main, addresses := Section{Label: e.Label}, Section{Label: "Addresses"}
	if hasSections {
		main.Label = "More"
	}
	add := func(f *Field) {
		switch {
		case slices.Contains(placed, f.Name):
		case f.Kind == Address:
			addresses.Fields = append(addresses.Fields, f.Name)
		default:
			main.Fields = append(main.Fields, f.Name)
		}
		placed = append(placed, f.Name)
	}
	for _, name := range e.Title {
		if f := e.Field(name); f.ID >= FirstField && !f.Retired {
			add(f)
		}
	}
	for _, f := range e.ActiveFields() {
		add(f)
	}
	return slices.DeleteFunc([]Section{main, addresses}, func(s Section) bool { return len(s.Fields) == 0 })
}

// LabelOf derives a label from a name: "order_date" becomes "Order date". It returns "" if the name has
// capitals and so needs no label.
func LabelOf(name string) string {
	if name == "" || name != strings.ToLower(name) {
		return ""
	}
	return strings.ToUpper(name[:1]) + strings.ReplaceAll(name[1:], "_", " ")
}
