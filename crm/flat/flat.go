// Package flat presents an entity as a table with one value per column, for Parquet files and SQL.
//
// An address becomes one column per part, such as billing_address_city. An amount of money becomes a number
// and a currency code, such as total and total_currency.
package flat

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// A Column is a field, or a part of one.
type Column struct {
	Name  string
	Kind  crm.Kind // Text for a part
	Field *crm.Field

	part func(crm.Value) string // nil for the whole value
}

// Value returns the column's value in a record. An empty part is null.
func (c Column) Value(rec *crm.Record) crm.Value {
	v := c.Field.Display(rec.Value(c.Field.ID))
	if c.part == nil || v.IsNull() {
		return v
	}
	if text := c.part(v); text != "" {
		return crm.TextValue(text)
	}
	return crm.Value{}
}

// Fields returns the ID, the active fields except files, and the fields that say when and by whom a record
// was created and updated. It includes encrypted fields only if withEncrypted is set.
func Fields(e *crm.Entity, withEncrypted bool) []*crm.Field {
	fields := append([]*crm.Field{e.FieldByID(crm.FieldIDField)}, e.ActiveFields()...)
	for _, id := range []crm.FieldID{crm.FieldCreatedAt, crm.FieldCreatedBy, crm.FieldUpdatedAt, crm.FieldUpdatedBy} {
		fields = append(fields, e.FieldByID(id))
	}
	return slices.DeleteFunc(fields, func(f *crm.Field) bool {
		return f == nil || f.Kind == crm.File || f.Kind == crm.Encrypted && !withEncrypted
	})
}

// Columns returns the columns for fields of e, in order and without repetitions. If the name of a part is
// taken, underscores are appended to it.
func Columns(e *crm.Entity, fields []*crm.Field) []Column {
	var columns []Column
	addPart := func(f *crm.Field, suffix string, part func(crm.Value) string) {
		name := f.Name + "_" + suffix
		for e.Field(name) != nil {
			name += "_"
		}
		columns = append(columns, Column{Name: name, Kind: crm.Text, Field: f, part: part})
	}
	for i, f := range fields {
		switch {
		case slices.Contains(fields[:i], f):
		case f.Kind == crm.Address:
			for _, p := range []catalog.AddressPart{catalog.Street, catalog.City, catalog.State, catalog.PostalCode, catalog.Country} {
				addPart(f, string(p), func(v crm.Value) string { return p.Of(v.Address()) })
			}
		default:
			columns = append(columns, Column{Name: f.Name, Kind: f.Kind, Field: f})
			if f.Money {
				addPart(f, "currency", crm.Value.Currency)
			}
		}
	}
	return columns
}
