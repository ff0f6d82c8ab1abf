package importer

import (
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// findExisting finds the record for each draft by its key. It falls back to the derived id, which a record
// keeps when its key is changed.
func (r *runner) findExisting(rd *store.Reader, items []*item) error {
	for _, it := range items {
		rec, err := r.findRecord(rd, it.draft)
		if err != nil {
			return err
		}
		switch {
		case rec == nil:
		case rec.Deleted, rec.Erased():
			it.err = r.mapping.rowError(it.draft.row, -1, deletedError(r.mapping.entity, rec))
		default:
			it.existing = newExistingRecord(rd, rec)
			if r.Retry != nil && r.mapping.key != nil && keyWasDropped(rec, r.mapping.key.ID) {
				delete(it.draft.values, r.mapping.key) // the masters dropped this key as a duplicate, so do not set it again; see reportDuplicates
			}
		}
	}
	return nil
}

// deletedError returns why a row cannot be imported into an erased, merged or deleted record.
func deletedError(e *crm.Entity, rec *crm.Record) error {
	name := strings.ToLower(e.Label)
	if rec.Erased() {
		return &crm.Error{Code: crm.CodeErased, Item: rec.ID.String(), Message: "the " + name + " was erased at the person's request; remove the row, or give it another key if it is new"}
	}
	if rec.Merged() {
		return &crm.Error{Code: crm.CodeDeleted, Item: rec.ID.String(), Message: "the " + name + " was merged into another; use the key of that one, or undo the merge"}
	}
	return &crm.Error{Code: crm.CodeDeleted, Item: rec.ID.String(), Message: "the " + name + " was deleted; restore it first"}
}

func (r *runner) findRecord(rd *store.Reader, d *draft) (*crm.Record, error) {
	e := r.mapping.entity
	if r.mapping.key == nil || r.mapping.key.ID == crm.FieldIDField {
		return rd.Record(e.ID, d.id)
	}
	id, ok, err := rd.Lookup(e, r.mapping.key, d.key)
	if err != nil {
		return nil, err
	}
	if ok {
		return rd.Record(e.ID, id)
	}
	if id, err := crm.ParseRecordID(d.key.Str()); r.mapping.isVObject && err == nil { // an export uses the id for a record without an external_id
		if rec, err := rd.Record(e.ID, id); rec != nil || err != nil {
			delete(d.values, r.mapping.key)
			return rec, err
		}
	}
	return rd.Record(e.ID, d.id)
}

// maxFilterBytes limits the size of a filter with many values; see query.MaxLength.
const maxFilterBytes = 6000

// findByValues calls fn with each live record of the entity whose field has one of the values.
func findByValues(rd *store.Reader, e *crm.Entity, field *crm.Field, values []crm.Value, fn func(*crm.Record)) error {
	if field.Unique {
		for _, v := range values {
			id, ok, err := rd.Lookup(e, field, v)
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
		for len(values) > 0 && (size == 0 || size < maxFilterBytes) && len(literals) < 100 {
			lit := query.Literal(values[0])
			literals, values = append(literals, lit), values[1:]
			size += len(lit) + 2
		}
		where, err := query.Parse(rd.Schema(), e, field.Name+" in ["+strings.Join(literals, ", ")+"]")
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
