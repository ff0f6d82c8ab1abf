package campaign

import (
	"cmp"
	"iter"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// A record is a row with the Reader that it came from, and is valid for as long as the Reader is.
type record struct {
	crm.Row
	rd *store.Reader
}

// load returns a record, which does not exist if it is deleted, merged, erased or hidden.
func load(rd *store.Reader, e crm.EntityID, id crm.RecordID) (record, error) {
	r, err := rd.Record(e, id)
	if r == nil || r.Deleted || r.Erased() {
		return record{rd: rd}, err
	}
	return record{rd.Row(r), rd}, err
}

func (r record) fieldID(name string) crm.FieldID {
	return r.rd.FullSchema().EntityByID(r.Record.Entity).Field(name).ID
}

// stampOf returns the stamp of the edit that last set or cleared a field.
func (r record) stampOf(name string) crm.Stamp {
	if c := r.Record.Cell(r.fieldID(name)); c != nil {
		return c.Stamp
	}
	return crm.Stamp{}
}

// restoredAt returns the revision at which r last left the recycle bin, or 0.
func (r record) restoredAt() crm.Rev {
	if c := r.Record.Cell(crm.FieldRestored); c != nil {
		return c.Stamp.Rev
	}
	return 0
}

// patch adds a change of r to req, if r exists.
func (r record) patch(req *crm.Request, v channel.Values) {
	if r.Exists() {
		req.Ops = append(req.Ops, v.Patch(r.rd, r.Record))
	}
}

// guard makes req fail if the named fields change before it is committed.
func (r record) guard(req *crm.Request, names ...string) {
	for _, name := range names {
		req.Guards = append(req.Guards, crm.Guard{
			Kind:   crm.GuardEquals,
			Entity: r.Record.Entity,
			Record: r.Record.ID,
			Field:  r.fieldID(name),
			Value:  r.Value(name),
		})
	}
}

// all yields the records of every page of a list.
func all(rd *store.Reader, e *crm.Entity, where *query.Expr) iter.Seq2[record, error] {
	return func(yield func(record, error) bool) {
		for l := (query.List{Entity: e, Where: where, Limit: query.MaxLimit}); ; {
			page, err := rd.List(l)
			if err != nil {
				yield(record{}, err)
				return
			}
			for _, r := range page.Records {
				if !yield(record{rd.Row(r), rd}, nil) {
					return
				}
			}
			if l.Cursor = page.Next; l.Cursor == "" {
				return
			}
		}
	}
}

// having calls fn for each visible record that has a value in an indexed field.
func having(rd *store.Reader, entity crm.EntityID, field string, v crm.Value, fn func(record)) error {
	e := rd.Schema().EntityByID(entity)
	if e == nil || e.Field(field) == nil {
		return nil
	}
	for r, err := range rd.Having(e, e.Field(field), v) {
		if err != nil {
			return err
		}
		fn(record{rd.Row(r), rd})
	}
	return nil
}

// errorValue returns the value of a last_error field.
func errorValue(err error) crm.Value {
	if err == nil {
		return crm.Value{}
	}
	return crm.TextValue(channel.Clip(cmp.Or(app.ErrorOf(err).Message, "internal error; see the job queue"), 500))
}
