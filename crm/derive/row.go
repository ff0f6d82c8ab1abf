package derive

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A row is a record with its entity. The zero value stands for a missing record.
type row struct {
	e *crm.Entity
	r *crm.Record
}

// get returns the value of a field of any kind, or Null if the record or the field is missing.
func (r row) get(name string) crm.Value {
	if r.r == nil || r.e.Field(name) == nil {
		return crm.Value{}
	}
	return r.r.Value(r.e.Field(name).ID)
}

// A linkReader follows links between records, and keeps the first error.
type linkReader struct {
	schema *crm.Schema
	load   func(crm.EntityID, crm.RecordID) (*crm.Record, error)
	err    error
}

func (l *linkReader) record(e *crm.Entity, id crm.RecordID) row {
	if e == nil {
		return row{}
	}
	r, err := l.load(e.ID, id)
	if l.err = cmp.Or(l.err, err); r == nil || r.Deleted {
		return row{}
	}
	return row{e, r}
}

func (l *linkReader) follow(from row, field string) row {
	id := from.get(field).Link()
	if id.IsZero() {
		return row{}
	}
	return l.record(l.schema.Entity(from.e.Field(field).Target), id)
}

// billed returns the document that names the customer of doc: doc itself, or the invoice of a credit note.
func (l *linkReader) billed(doc row) row {
	if (entity{doc.e}).name() == "credit_note" {
		return l.follow(doc, "invoice")
	}
	return doc
}

// first returns the first record in v whose indexed field has the value.
func (l *linkReader) first(v crm.View, entityName, field string, value crm.Value) row {
	e := l.schema.Entity(entityName)
	if e == nil || e.Field(field) == nil || !e.Field(field).Indexed && !e.Field(field).Unique || value.IsNull() {
		return row{}
	}
	for r, err := range v.Having(e, e.Field(field), value) {
		l.err = cmp.Or(l.err, err)
		return row{e, r}
	}
	return row{}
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
