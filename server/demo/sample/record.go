package sample

import (
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// builtIn returns the schema of the built-in entities.
var builtIn = sync.OnceValue(func() *crm.Schema {
	s, err := crm.NewSchema(1, catalog.Entities()...)
	if err != nil {
		panic(err) // the catalog is compiled in
	}
	return s
})

// A cell is a value for the named field.
type cell struct {
	field string
	value crm.Value
}

// create returns the op that creates a record from the cells that are not null.
// It panics on an unknown field, which is a bug in this package.
func create(entity crm.EntityID, id crm.RecordID, cells ...cell) crm.Op {
	e := builtIn().EntityByID(entity)
	op := crm.Op{Kind: crm.OpCreate, Entity: entity, Record: id, Cells: make([]crm.Input, 0, len(cells))}
	for _, c := range cells {
		f := e.Field(c.field)
		if f == nil {
			panic("sample: " + e.Name + " has no field " + c.field)
		}
		if !c.value.IsNull() {
			op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: c.value})
		}
	}
	return op
}

func text(field, s string) cell               { return cell{field, crm.TextValue(s)} }
func choice(field, s string) cell             { return cell{field, crm.ChoiceValue(s)} }
func link(field string, id crm.RecordID) cell { return cell{field, crm.LinkValue(id)} }
func boolean(field string, b bool) cell       { return cell{field, crm.BoolValue(b)} }
func integer(field string, n int) cell        { return cell{field, crm.IntegerValue(int64(n))} }
func quantity(n int) cell                     { return cell{field.Quantity, crm.DecimalValue(int64(n), 0, "")} }
func createdAt(t time.Time) cell              { return instant(field.CreatedAt, t) }

// date returns the calendar date of t in t's location, or null for the zero time.
func date(field string, t time.Time) cell {
	if t.IsZero() {
		return cell{field: field}
	}
	return cell{field, crm.DateValue(t)}
}

// instant returns t, or null for the zero time.
func instant(field string, t time.Time) cell {
	if t.IsZero() {
		return cell{field: field}
	}
	return cell{field, crm.InstantMillis(t.UnixMilli())}
}

// money returns an amount in minor units of the country's currency.
func money(minor int64, c *country) crm.Value { return crm.DecimalValue(minor, c.decimals, c.currency) }
