package vendorexport

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// A File is a table in an export.
type File struct {
	Name   string
	Entity string // "" if its rows need not become records
	Rows   []Row
}

// A Row describes the record that a row must become. An amount has the form "12.50 EUR", a time is in RFC 3339 format
// and UTC, a link is the Key of its target, and a list is separated by semicolons.
type Row struct {
	Key     string            // the entity, a space, and the value of its KeyField
	Fields  map[string]string // by name; "" if the field must be empty
	Custom  map[string]string // by label
	Phrases []string          // text that any of the fields must contain, such as a status of the company's own
	Markers map[string]string // by header: text that must be stored, unless its column is reported as not kept
}

// KeyField returns the field that identifies the records of an entity, however the import stores the vendor's IDs.
func KeyField(entity string) string {
	if entity == "user" || entity == "file" {
		return "name"
	}
	return "created_at"
}

// Files returns the tables of the export. It computes their rows from the model, not from the cells.
func (x Export) Files() (files []File) {
	for _, f := range x.Vendor.layouts() {
		file := File{Name: f.name}
		if len(f.keeps) > 0 {
			file.Entity = kinds[kindIndex(f.kinds[0])].entity
		}
		for r := range x.records(f) {
			file.Rows = append(file.Rows, x.expectedRow(f, r))
		}
		files = append(files, file)
	}
	return files
}

func (x Export) expectedRow(f *layout, r record) Row {
	row := Row{Key: x.expected(r["id"]), Fields: map[string]string{}, Custom: map[string]string{}, Markers: map[string]string{}}
	for _, keep := range f.keeps {
		field, source, _ := strings.Cut(keep, "=")
		value := r[cmp.Or(source, field)]
		if _, ok := value.(unspecified); ok {
			continue
		}
		if field == "*" {
			row.Phrases = append(row.Phrases, x.expected(value))
		} else {
			row.Fields[field] = x.expected(value)
		}
	}
	for _, label := range f.customLabels() {
		row.Custom[label] = x.expected(r[label])
	}
	for _, c := range f.columns {
		if c.template == markerTemplate {
			row.Markers[c.header] = x.Vendor.text(x.cell(r, c))
		}
	}
	return row
}

// expected formats a value for a Row.
func (x Export) expected(value any) string {
	switch value := value.(type) {
	case nil:
		return ""
	case date:
		return value.Format(time.DateOnly)
	case time.Time:
		return value.Format(time.RFC3339)
	case money:
		return value.number() + " " + value.currency
	case ref:
		entity := kinds[kindIndex(value.kind)].entity
		return entity + " " + x.expected(x.record(value)[KeyField(entity)])
	case []ref:
		return join(value, func(r ref) string { return x.expected(r) })
	}
	return fmt.Sprint(value)
}
