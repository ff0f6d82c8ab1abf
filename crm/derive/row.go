package derive

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A linkReader follows links between records, and keeps the first error.
type linkReader struct {
	schema *crm.Schema
	load   func(crm.EntityID, crm.RecordID) (*crm.Record, error)
	err    error
}

func (l *linkReader) record(e *crm.Entity, id crm.RecordID) crm.Row {
	if e == nil {
		return crm.Row{}
	}
	r, err := l.load(e.ID, id)
	if l.err = cmp.Or(l.err, err); r == nil || r.Deleted {
		return crm.Row{}
	}
	return e.Row(r)
}

func (l *linkReader) follow(from crm.Row, field string) crm.Row {
	id := from.Link(field)
	if id.IsZero() {
		return crm.Row{}
	}
	return l.record(l.schema.Entity(from.Entity.Field(field).Target), id)
}

// billed returns the document that names the customer of doc: doc itself, or the invoice of a credit note.
func (l *linkReader) billed(doc crm.Row) crm.Row {
	if (entity{doc.Entity}).name() == "credit_note" {
		return l.follow(doc, field.Invoice)
	}
	return doc
}

// first returns the first record in v whose indexed field has the value.
func (l *linkReader) first(v crm.View, entityName, field string, value crm.Value) crm.Row {
	e := l.schema.Entity(entityName)
	if e == nil || e.Field(field) == nil || !e.Field(field).Indexed && !e.Field(field).Unique || value.IsNull() {
		return crm.Row{}
	}
	for r, err := range v.Having(e, e.Field(field), value) {
		l.err = cmp.Or(l.err, err)
		return e.Row(r)
	}
	return crm.Row{}
}

// recordsAfter returns a function that reads the records of v as they would be after ops.
func recordsAfter(v crm.View, ops []crm.Op) func(crm.EntityID, crm.RecordID) (*crm.Record, error) {
	return func(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
		r, err := v.Record(e, id)
		first := slices.IndexFunc(ops, func(op crm.Op) bool { return op.Entity == e && op.Record == id })
		switch {
		case err != nil || first < 0:
			return r, err
		case r == nil:
			r = ops[first].Draft()
		}
		return r.WithMutation(&crm.Mutation{Ops: ops[first:]}), nil
	}
}
