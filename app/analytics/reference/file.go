package reference

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

// Limits of a table.
const (
	maxRows    = 100_000
	maxColumns = 100
	maxJoins   = 16
)

// A file is the validated content of a reference table.
type file struct {
	name      string
	old       *crm.Entity // nil for a new table
	reference crm.Reference
	columns   map[string][]crm.Value // by field name and row
	fields    []*crm.Field           // in the order of the file; their IDs are not valid
	rows      []int                  // the first row with each key
	result    api.ReferenceImport
}

// parseFile validates the content of a table. old is its current definition, or nil.
func parseFile(ctx context.Context, name string, old *crm.Entity, content []byte, opts api.ReferenceOptions) (*file, error) {
	g, err := importer.ReadGrid(ctx, content, opts.Encoding, opts.Decimals, maxRows)
	switch {
	case err != nil:
		return nil, err
	case old != nil && old.Reference == nil:
		return nil, app.Invalid("name", "the entity %s is not a reference table; choose another name", name)
	case g.Len() == 0:
		return nil, app.Invalid("file", "the file has no rows below its header")
	case len(g.Header) > maxColumns:
		return nil, app.Invalid("file", "the file has more than %d columns; remove those that you do not need", maxColumns)
	}
	f := &file{name: name, old: old, columns: map[string][]crm.Value{}, result: api.ReferenceImport{Warnings: g.Warnings, DuplicateKeys: []string{}}}
	if old != nil {
		f.reference = *old.Reference
	}
	if err := cmp.Or(f.setKey(g.Header, opts.Key), f.setJoins(opts.Join)); err != nil {
		return nil, err
	}
	for i := range g.Header {
		if err := f.addColumn(g, i); err != nil {
			return nil, err
		}
	}
	return f, f.selectRows(g, opts.KeepFirst)
}

// specialFields lists the field names that have a meaning in every entity.
var specialFields = []string{field.ID, field.CreatedAt, field.CreatedBy, field.UpdatedAt, field.UpdatedBy, field.Territory, field.Owner}

// fieldName derives the name of a field from the header of the i-th column.
func fieldName(header string, i int) string {
	name := strings.Join(strings.FieldsFunc(crm.FoldText(header), func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }), "_")
	if name = cmp.Or(name, fmt.Sprint(i+1)); name[0] < 'a' || query.Reserved(name) || slices.Contains(specialFields, name) {
		name = "column_" + name
	}
	return name[:min(len(name), 63)]
}

func (f *file) setKey(header []string, want string) error {
	want = cmp.Or(want, f.reference.Key, header[0])
	for i, h := range header {
		if name := fieldName(h, i); name == want || crm.FoldText(h) == crm.FoldText(want) {
			if f.old != nil && name != f.reference.Key {
				return app.Invalid("key", "the key of %s is %s and cannot be changed; rename the column, or import a new table", f.name, f.reference.Key)
			}
			f.reference.Key = name
			return nil
		}
	}
	return app.Invalid("key", "the file has no column %q%s", app.Truncate(want), query.Suggest(want, header))
}

func (f *file) setJoins(text string) error {
	if text == "" && f.old != nil {
		return nil
	}
	f.reference.Joins = nil
	for item := range strings.SplitSeq(text, ",") {
		name, path, named := strings.Cut(strings.TrimSpace(item), "=")
		if !named {
			name, path = f.name, name
		}
		entity, field, ok := strings.Cut(path, ".")
		if !ok || len(f.reference.Joins) == maxJoins {
			return app.Invalid("join", "specify 1 to %d fields that hold the key, such as account.billing_address.postal_code", maxJoins)
		}
		f.reference.Joins = append(f.reference.Joins, crm.Join{Entity: entity, Field: field, Name: name})
	}
	return nil
}

// existing returns the field that the table already has under that name, or nil.
func (f *file) existing(name string) *crm.Field {
	if f.old == nil {
		return nil
	}
	return f.old.Field(name)
}

func (f *file) addColumn(g *importer.Grid, i int) (err error) {
	name := fieldName(g.Header[i], i)
	field := &crm.Field{Name: name, Label: app.Truncate(strings.TrimSpace(g.Header[i])), Kind: crm.Text}
	if field.Label == "" || field.Label == name {
		field.Label = crm.LabelOf(name)
	}
	switch {
	case f.columns[name] != nil:
		return app.Invalid("file", "two columns would be named %s; rename one", name)
	case f.existing(name) != nil:
		*field = *f.existing(name)
	case name == f.reference.Key: // always text, to keep leading zeros
		field.Required, field.Unique, field.IgnoreCase = true, true, true
	case g.IsNumeric(i):
		field.Kind = crm.Decimal
	}
	f.fields = append(f.fields, field)
	f.columns[name], err = g.Values(i, field)
	for _, v := range f.columns[name] {
		field.Scale = max(field.Scale, v.Scale())
	}
	return err
}

// selectRows sets f.rows and reports the duplicates. They must equal the first row with their key, unless keepFirst is set.
func (f *file) selectRows(g *importer.Grid, keepFirst bool) error {
	firstRow := map[string]int{}
	var conflicts []string
	for row, key := range f.columns[f.reference.Key] {
		first, seen := firstRow[crm.FoldCase(key.Str())]
		switch {
		case key.IsNull():
			return app.Invalid(fmt.Sprint("line ", g.Line(row)), "the row has no %s; fill it in, or remove the row", f.reference.Key)
		case !seen:
			firstRow[crm.FoldCase(key.Str())], f.rows = row, append(f.rows, row)
			continue
		case !keepFirst && f.rowsDiffer(first, row):
			conflicts = append(conflicts, fmt.Sprintf("%q in lines %d and %d", app.Truncate(key.Str()), g.Line(first), g.Line(row)))
		}
		if f.result.Duplicates++; len(f.result.DuplicateKeys) < maxExamples && !slices.Contains(f.result.DuplicateKeys, key.Str()) {
			f.result.DuplicateKeys = append(f.result.DuplicateKeys, key.Str())
		}
	}
	if conflicts != nil {
		return app.Invalid("key", "duplicate keys have different values (%d in total): %s; correct the file, or choose to keep the first row of each key",
			len(conflicts), strings.Join(conflicts[:min(len(conflicts), maxExamples)], ", "))
	}
	return nil
}

func (f *file) rowsDiffer(a, b int) bool {
	for name, values := range f.columns {
		if name != f.reference.Key && !values[a].Equal(values[b]) {
			return true
		}
	}
	return false
}

// spec returns the definition of the table. It retires the fields that the file lacks.
func (f *file) spec() schemadiff.Spec {
	label := crm.LabelOf(f.name)
	e := crm.Entity{Name: f.name, Label: label, Plural: label, Home: crm.HomeShared, Scope: crm.ScopeCompany, Title: []string{f.reference.Key}}
	if f.old != nil {
		e = *f.old
	}
	absent := slices.DeleteFunc(e.ActiveFields(), func(field *crm.Field) bool { return f.columns[field.Name] != nil })
	e.Fields, e.Reference = slices.Concat(f.fields, absent), &f.reference
	spec := schemadiff.EntitySpec(&e)
	spec.Want.Set("retired", false)
	for _, field := range spec.Fields {
		field.Want.Set("retired", f.columns[field.Name] == nil)
	}
	return schemadiff.Spec{Entities: []schemadiff.Entity{spec}}
}
