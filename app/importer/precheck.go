package importer

import (
	"cmp"
	"errors"
	"maps"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// authorize fails the rows that the user has no permission to store. The commit checks permissions again
// once the links are resolved. Checking early lets a dry run report these rows, and prevents link targets
// from being created for them.
func (r *runner) authorize(rd *store.Reader, items []*item) error {
	if !rd.Restricted() {
		return nil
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
		switch err := rd.PrecheckOps([]crm.Op{op}); {
		case crm.CodeOf(err) == crm.CodeForbidden:
			it.err = r.mapping.rowError(it.draft.row, -1, err)
		case err != nil && !isRowError(crm.CodeOf(err)):
			return err
		}
	}
	return nil
}

// viable reports whether the row has neither failed nor been skipped.
func (it *item) viable() bool { return it.err == nil && it.skipReason == "" }

// precheckAndPruneTargets fails the rows that cannot be stored even once their linked records exist. It
// then cancels the creation of the link targets that no remaining row needs.
func (r *runner) precheckAndPruneTargets(items []*item) {
	if len(r.newTargets) == 0 {
		return
	}
	used := map[linkKey]bool{}
	var markUsed func(*draft)
	markUsed = func(d *draft) {
		for _, l := range d.links {
			if nt := r.newTargets[l.key()]; nt != nil && !used[l.key()] {
				used[l.key()] = true
				markUsed(nt.draft)
			}
		}
	}
	for _, it := range items {
		if it.viable() {
			it.err = r.precheck(it)
		}
		if it.viable() {
			markUsed(it.draft)
		}
	}
	maps.DeleteFunc(r.newTargets, func(k linkKey, _ *newTarget) bool { return !used[k] })
}

// precheck returns why a row will fail, as far as that is known before its linked records exist.
func (r *runner) precheck(it *item) *rowError {
	d, createsLink := it.draft, false
	for _, l := range d.links {
		switch _, err := r.linkValue(l, it.existing.value(l.field)); {
		case errors.Is(err, errNotCreated):
			createsLink = true
		case err != nil && !l.optional:
			return cmp.Or(l.createErr, r.mapping.rowError(d.row, l.column, cmp.Or(r.hierarchy.explain(l, d.row.line), err)))
		}
	}
	if !createsLink {
		return nil
	}
	if _, err := d.changes(it.existing); err != nil {
		return r.mapping.rowError(d.row, -1, err)
	}
	return r.checkModeAndRequired(it, d.links...)
}

// checkModeAndRequired validates a row that is new or differs from its record. It returns an error if the
// import's mode does not allow the row, a required value is missing, or a historical time is in the future.
// The links in pending are not resolved yet, but count as filled.
func (r *runner) checkModeAndRequired(it *item, pending ...linkRef) *rowError {
	d := it.draft
	switch {
	case it.existing != nil && r.spec.Mode == api.ImportCreate && !r.priorEdits[d.id]:
		return &rowError{line: d.row.line, code: crm.CodeExists, subject: r.keyName(), text: "a record with this key exists and differs; --mode upsert would update it"}
	case it.existing != nil:
		return nil
	case r.spec.Mode == api.ImportUpdate:
		return r.notFoundError(d)
	}
	if f := r.mapping.missingRequiredField(d, pending...); f != nil {
		return &rowError{line: d.row.line, code: crm.CodeRequired, subject: f.Name, text: f.Name + ": required for a new " + r.mapping.entity.Name}
	}
	for _, t := range r.mapping.targets {
		if v := d.values[t.field]; t.field.Historical && !v.IsNull() && !r.file.UploadedAt.IsZero() && v.Time().After(r.file.UploadedAt) {
			return r.mapping.targetError(d.row, t, &crm.Error{Code: crm.CodeInvalid, Message: v.String() + " is in the future; check the date and its time zone"})
		}
	}
	return nil
}
