package importer

import (
	"cmp"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

// authorize fails the rows that the user has no permission to store. The commit checks permissions again
// once the links are resolved. Checking early lets a dry run report these rows. It returns an error if
// the user has lost the import permission, except in the second pass, which must give each row its outcome.
func (r *runner) authorize(rd *store.Reader, items []*item) error {
	if !rd.Restricted() {
		return nil
	}
	denied := r.CheckPermission(rd)
	if denied != nil && (r.Retry == nil || crm.CodeOf(denied) != crm.CodeForbidden) {
		return denied
	}
	importable, err := rd.ForAction(access.Import)
	if err != nil {
		return err
	}
	for _, it := range items {
		if !it.viable() {
			continue
		}
		changes, err := it.draft.changes(it.existing)
		if err != nil || it.existing != nil && hasNoEffect(r.mapping.entity, it.existing.Record, changes) {
			continue // planStep reports the row as failed or unchanged
		}
		op := crm.Op{Kind: crm.OpCreate, Entity: r.mapping.entity.ID, Record: it.draft.id, Cells: inputs(changes)}
		if it.existing != nil {
			op.Kind, op.Record = crm.OpPatch, it.existing.ID
		}
		err = cmp.Or(denied, rd.PrecheckOps([]crm.Op{op}))
		if err == nil && it.existing != nil {
			err = checkImportable(importable, op)
		}
		switch {
		case crm.CodeOf(err) == crm.CodeForbidden:
			it.err = r.mapping.rowError(it.draft.row, -1, err)
		case err != nil && !isRowError(crm.CodeOf(err)):
			return err
		}
	}
	return nil
}

// checkImportable returns a crm.CodeForbidden error if the record of op is outside the access level for imports.
func checkImportable(importable *store.Reader, op crm.Op) error {
	if rec, err := importable.Record(op.Entity, op.Record); rec != nil || err != nil {
		return err
	}
	return &crm.Error{Code: crm.CodeForbidden, Message: "your role does not let you change this record with an import; ask an administrator"}
}

// viable reports whether the row has neither failed nor been skipped.
func (it *item) viable() bool { return it.err == nil && it.skipReason == "" }

// checkModeAndRequired validates a row that is new or differs from its record. It returns an error if the
// import's mode does not allow the row, a required value is missing, or a historical time is in the future.
func (r *runner) checkModeAndRequired(it *item) *rowError {
	d := it.draft
	switch {
	case it.existing != nil && r.spec.Mode == api.ImportCreate && !r.priorEdits[d.id]:
		const text = "a record with this key exists and differs; --mode upsert would update it"
		return &rowError{line: d.row.line, code: crm.CodeExists, subject: r.keyName(), text: text}
	case it.existing != nil:
		return nil
	case r.spec.Mode == api.ImportUpdate:
		return r.notFoundError(d)
	}
	if rowErr := r.mapping.checkRequired(d); rowErr != nil {
		return rowErr
	}
	for _, t := range r.mapping.targets {
		if v := d.values[t.field]; t.field.Historical && v.Kind() == crm.Instant && !r.file.UploadedAt.IsZero() && v.Time().After(r.file.UploadedAt) {
			message := v.String() + " is in the future; check the date and its time zone"
			return r.mapping.targetError(d.row, t, &crm.Error{Code: crm.CodeInvalid, Message: message})
		}
	}
	return nil
}
