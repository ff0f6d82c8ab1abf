package crm

import (
	"slices"
	"strings"
)

// A Layout specifies which fields of an entity are displayed, and where.
type Layout struct {
	List   []string  `json:"list,omitempty"`   // list columns; empty: the default columns
	Page   []Section `json:"page,omitempty"`   // sections of the record page, top to bottom
	Hidden []string  `json:"hidden,omitempty"` // fields that the page leaves out
}

// A Section is a part of a page, with a heading.
type Section struct {
	Label  string   `json:"label"`
	Fields []string `json:"fields"`
}

// maxListColumns is the maximum number of columns in a default list layout.
const maxListColumns = 6

// LayoutOf returns the effective layout of e. Retired fields are removed. Fields that e's layout neither
// places nor hides are appended to the page, so that a new field is visible immediately. An entity without
// a layout gets a default one derived from its fields.
func LayoutOf(e *Entity) Layout {
	var custom Layout
	if e.Layout != nil {
		custom = *e.Layout
	}
	isRetired := func(name string) bool { f := e.Field(name); return f == nil || f.Retired }
	out := Layout{List: slices.DeleteFunc(slices.Clone(custom.List), isRetired), Hidden: slices.DeleteFunc(slices.Clone(custom.Hidden), isRetired)}
	placed := slices.Clone(out.Hidden)
	for _, s := range custom.Page {
		if s.Fields = slices.DeleteFunc(slices.Clone(s.Fields), isRetired); len(s.Fields) > 0 {
			out.Page, placed = append(out.Page, s), append(placed, s.Fields...)
		}
	}
	if len(out.List) == 0 {
		out.List = e.defaultColumns()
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
			if len(out) < maxListColumns && matches(f) && !slices.Contains(out, f.Name) && f.Name != "external_id" {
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
