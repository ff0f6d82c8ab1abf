package importer

import (
	"cmp"
	"errors"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// findExisting finds the record for each draft by its key.
func (r *runner) findExisting(rd *store.Reader, items []*item) error {
	for _, it := range items {
		rec, err := r.findRecord(rd, it.draft)
		switch {
		case errors.Is(err, errSharedEmail):
			it.err = r.mapping.rowError(it.draft.row, -1, err)
		case err != nil:
			return err
		case rec == nil:
		case r.migrates && (rec.Erased() || rec.Deleted && !rec.Merged()):
			if it.skipReason = deletedSkipReason; !rec.Erased() {
				r.addDifference(it, rec, "", deletedSkipReason)
			}
		case rec.Deleted, rec.Erased():
			it.err = r.mapping.rowError(it.draft.row, -1, deletedError(r.mapping.entity, rec))
		default:
			if it.err = cmp.Or(it.err, r.mapping.checkSameSource(it.draft, rec)); it.err != nil {
				continue
			}
			it.existing = newExistingRecord(rd, rec)
			if err := r.loadHistory(rd, it); err != nil {
				return err
			}
			if err := keepAutomaticValues(rd, r.mapping.entity, it.draft, rec); err != nil {
				return err
			}
			if err := r.mapping.noteIgnoredBalance(rd, it.draft, rec); err != nil {
				return err
			}
			if r.Retry != nil && r.mapping.key != nil && keyWasDropped(rec, r.mapping.key.ID) {
				delete(it.draft.values, r.mapping.key) // the masters dropped this key as a duplicate, so do not set it again; see reportDuplicates
			}
		}
	}
	r.planMergedRows(items)
	return nil
}

// deletedError returns why a row cannot be imported into an erased, merged or deleted record.
func deletedError(e *crm.Entity, rec *crm.Record) error {
	name := strings.ToLower(e.Label)
	if rec.Erased() {
		message := "the " + name + " was erased at the person's request; remove the row, or give it another key if it is new"
		return &crm.Error{Code: crm.CodeErased, Item: rec.ID.String(), Message: message}
	}
	if rec.Merged() {
		message := "the " + name + " was merged into another that you cannot see; ask an administrator"
		return &crm.Error{Code: crm.CodeDeleted, Item: rec.ID.String(), Message: message}
	}
	return &crm.Error{Code: crm.CodeDeleted, Item: rec.ID.String(), Message: "the " + name + " was deleted; restore it first"}
}

// findRecord returns the draft's record or its tombstone, or nil if there is neither. It falls back to the
// derived id, which a record keeps when its key is changed. For a merged record, it returns the survivor and
// sets d.merged.
func (r *runner) findRecord(rd *store.Reader, d *draft) (*crm.Record, error) {
	e, key := r.mapping.entity, r.mapping.key
	if key == nil || key.ID == crm.FieldIDField {
		rec, err := d.recordByID(rd, e, d.id)
		if f, v := r.mapping.externalID(d); rec == nil && err == nil && r.mapping.keyIsOptional {
			// The row was added to an export, or another cluster exported it.
			return d.recordByKey(rd, e, f, v)
		}
		return rec, err
	}
	if isPersonEmail(e, key) {
		return d.recordByEmail(rd, e)
	}
	if rec, err := d.recordByKey(rd, e, key, d.key); rec != nil || err != nil {
		return rec, err
	}
	if id, err := crm.ParseRecordID(d.key.Str()); key.Name == field.ExternalID && err == nil {
		// The key is the UID of an exported vCard, or the id column of a partial export.
		if rec, err := d.recordByID(rd, e, id); rec != nil || err != nil {
			delete(d.values, key)
			return rec, err
		}
	}
	return d.recordByID(rd, e, d.id)
}

var errSharedEmail = &crm.Error{Code: crm.CodeDuplicateKey, Item: field.Email,
	Message: "several records have this address; merge them, or match on another column"}

// recordByEmail returns the person who has the draft's key among their addresses. Like the row of a merged record, one
// that has a secondary address has lower priority than the person's own row.
func (d *draft) recordByEmail(rd *store.Reader, e *crm.Entity) (*crm.Record, error) {
	switch found, err := crm.WithEmail(rd, e, d.key.Str()); {
	case err != nil:
		return nil, err
	case len(found) > 1:
		return nil, errSharedEmail
	case len(found) == 1:
		d.merged = !strings.EqualFold(e.Row(found[0]).Text(field.Email), d.key.Str())
		return found[0], nil
	}
	return d.recordByID(rd, e, d.id)
}

func (d *draft) recordByKey(rd *store.Reader, e *crm.Entity, f *crm.Field, v crm.Value) (*crm.Record, error) {
	rec, err := rd.RecordByKey(e, f, v)
	d.merged = rec != nil && f.EqualityKey(rec.Value(f.ID)) != f.EqualityKey(v)
	return rec, err
}

func (d *draft) recordByID(rd *store.Reader, e *crm.Entity, id crm.RecordID) (*crm.Record, error) {
	rec, err := rd.Record(e.ID, id)
	if err != nil || rec != nil && !rec.Deleted {
		return rec, err
	}
	if rec.ImportUndone() {
		return nil, nil
	}
	survivor, err := rd.Survivor(e.ID, id)
	d.merged = survivor != nil
	return cmp.Or(survivor, rec), err
}

// maxFilterBytes limits the size of a filter with many values; see query.MaxLength.
const maxFilterBytes = 6000

// findByValues calls fn with each live record of the entity that matches the filter "field in [values]".
func findByValues(rd *store.Reader, e *crm.Entity, field *crm.Field, values []crm.Value, fn func(*crm.Record)) error {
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
		if err := findAll(rd, e, where, fn); err != nil {
			return err
		}
	}
	return nil
}

// findAll calls fn with each live record of the entity that matches the filter.
func findAll(rd *store.Reader, e *crm.Entity, where *query.Expr, fn func(*crm.Record)) error {
	for l := (query.List{Entity: e, Where: where, Limit: query.MaxLimit}); ; {
		page, err := rd.ListFunc(l, func(rec *crm.Record) error { fn(rec); return nil })
		if err != nil {
			return err
		}
		if l.Cursor = page.Next; l.Cursor == "" {
			return nil
		}
	}
}

// normalizeLookups spells territory codes and similar keys as the commit would, so that unchanged rows are recognized
// and an undo can compare the logged values.
func (r *runner) normalizeLookups(rd *store.Reader, items []*item) error {
	lookups := app.LookupResolver{Reader: rd}
	for _, f := range r.mapping.entity.Fields {
		if f.Lookup == "" {
			continue
		}
		for _, it := range items {
			v := it.draft.values[f]
			if v.IsNull() || v.Equal(it.existing.value(f)) {
				continue
			}
			key, err := lookups.Resolve(f, v)
			if err != nil && crm.CodeOf(err) != crm.CodeNotFound { // the commit reports an unknown key
				return err
			}
			it.draft.values[f] = key
		}
	}
	return nil
}
