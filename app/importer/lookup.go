package importer

import (
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// existing finds the records that the items' drafts mean: by their key, else by the id
// that a creation would give them, which they keep when somebody changes their key.
func (r *runner) existing(rd *store.Reader, items []*item) error {
	for _, it := range items {
		rec, err := r.meant(rd, it.d)
		if err != nil {
			return err
		}
		switch {
		case rec == nil:
		case rec.Deleted, rec.Erased():
			it.bad = r.m.rowError(it.d.row, -1, gone(r.m.entity, rec))
		default:
			it.have = newCurrent(rd, rec)
			if r.Retry != nil && r.m.key != nil && lostKey(rec, r.m.key.ID) {
				delete(it.d.values, r.m.key) // see reportDuplicates
			}
		}
	}
	return nil
}

// gone says why a row cannot be entered in a record.
func gone(e *crm.Entity, rec *crm.Record) error {
	name := strings.ToLower(e.Label)
	if rec.Erased() {
		return &crm.Error{Code: crm.CodeErased, Item: rec.ID.String(), Message: "the " + name + " was erased, because the person asked for that; leave the row out, or give it another key if it is new"}
	}
	if rec.Merged() {
		return &crm.Error{Code: crm.CodeDeleted, Item: rec.ID.String(), Message: "the " + name + " was merged into another; use the key of that one, or undo the merge"}
	}
	return &crm.Error{Code: crm.CodeDeleted, Item: rec.ID.String(), Message: "the " + name + " was deleted; restore it first"}
}

func (r *runner) meant(rd *store.Reader, d *draft) (*crm.Record, error) {
	e := r.m.entity
	if r.m.key == nil || r.m.key.ID == crm.FieldIDField {
		return rd.Record(e.ID, d.id)
	}
	id, ok, err := rd.Lookup(e, r.m.key, d.key)
	if err != nil {
		return nil, err
	}
	if ok {
		return rd.Record(e.ID, id)
	}
	if id, err := crm.ParseRecordID(d.key.Str()); r.m.cards && err == nil { // an export names so a record that has no external_id
		if rec, err := rd.Record(e.ID, id); rec != nil || err != nil {
			delete(d.values, r.m.key)
			return rec, err
		}
	}
	return rd.Record(e.ID, d.id)
}

// filterBytes bounds a filter that asks for many values; see query.MaxLength.
const filterBytes = 6000

// find calls fn with each live record of the entity whose field has one of the values.
func find(rd *store.Reader, e *crm.Entity, by *crm.Field, values []crm.Value, fn func(*crm.Record)) error {
	if by.Unique {
		for _, v := range values {
			id, ok, err := rd.Lookup(e, by, v)
			if err != nil {
				return err
			}
			if !ok {
				continue
			}
			rec, err := rd.Record(e.ID, id)
			if err != nil {
				return err
			}
			fn(rec)
		}
		return nil
	}
	for len(values) > 0 {
		literals, size := []string{}, 0
		for len(values) > 0 && (size == 0 || size < filterBytes) && len(literals) < 100 {
			lit := query.Literal(values[0])
			literals, values = append(literals, lit), values[1:]
			size += len(lit) + 2
		}
		where, err := query.Parse(rd.Schema(), e, by.Name+" in ["+strings.Join(literals, ", ")+"]")
		if err != nil {
			return err
		}
		for l := (query.List{Entity: e, Where: where, Limit: query.MaxLimit}); ; {
			page, err := rd.List(l)
			if err != nil {
				return err
			}
			for _, rec := range page.Records {
				fn(rec)
			}
			if l.Cursor = page.Next; l.Cursor == "" {
				break
			}
		}
	}
	return nil
}
