package importer

import (
	"cmp"
	"errors"
	"maps"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// authorize fails the rows that the user may not store. The commit checks again, with the links;
// checking here lets a dry run report them, and keeps their linked records from being created.
func (r *runner) authorize(rd *store.Reader, items []*item) error {
	if !rd.Limited() {
		return nil
	}
	for _, it := range items {
		if !it.viable() {
			continue
		}
		changes, err := it.d.changes(it.have)
		if err != nil || it.have != nil && len(changes) == 0 {
			continue // see plan
		}
		op := crm.Op{Kind: crm.OpCreate, Entity: r.m.entity.ID, Record: it.d.id, Cells: inputs(changes)}
		if it.have != nil {
			op.Kind, op.Record = crm.OpPatch, it.have.ID
		}
		switch err := rd.Permit([]crm.Op{op}); {
		case crm.CodeOf(err) == crm.CodeForbidden:
			it.bad = r.m.rowError(it.d.row, -1, err)
		case err != nil && !ofOneRow(crm.CodeOf(err)):
			return err
		}
	}
	return nil
}

// viable reports whether the row has neither failed nor been skipped.
func (it *item) viable() bool { return it.bad == nil && it.skip == "" }

// dropUnusedLinks fails the rows that cannot be stored even once their linked records exist, and
// cancels the creation of the records that no other row needs.
func (r *runner) dropUnusedLinks(items []*item) {
	if len(r.making) == 0 {
		return
	}
	used := map[linkKey]bool{}
	var use func(*draft)
	use = func(d *draft) {
		for _, l := range d.links {
			if m := r.making[l.key()]; m != nil && !used[l.key()] {
				used[l.key()] = true
				use(m.d)
			}
		}
	}
	for _, it := range items {
		if it.viable() {
			it.bad = r.precheck(it)
		}
		if it.viable() {
			use(it.d)
		}
	}
	maps.DeleteFunc(r.making, func(k linkKey, _ *made) bool { return !used[k] })
}

// precheck returns why a row will fail, as far as that is known before its linked records exist.
func (r *runner) precheck(it *item) *rowError {
	d, createsLink := it.d, false
	for _, l := range d.links {
		switch _, err := r.linked(l, it.have.value(l.field)); {
		case errors.Is(err, errUnmade):
			createsLink = true
		case err != nil && !l.optional:
			return cmp.Or(l.unmade, r.m.rowError(d.row, l.column, err))
		}
	}
	if !createsLink {
		return nil
	}
	if _, err := d.changes(it.have); err != nil {
		return r.m.rowError(d.row, -1, err)
	}
	return r.checkMode(it, d.links...)
}

// checkMode returns why a row that differs from its record, or has none, does not fit the import's
// mode or lacks a required value. The pending links count as filled.
func (r *runner) checkMode(it *item, pending ...linkText) *rowError {
	d := it.d
	switch {
	case it.have != nil && r.spec.Mode == api.ImportCreate && !r.begun[d.id]:
		return &rowError{line: d.row.line, code: crm.CodeExists, of: r.keyName(), text: "a record with this key exists and differs; --mode upsert would update it"}
	case it.have != nil:
		return nil
	case r.spec.Mode == api.ImportUpdate:
		return r.noSuch(d)
	}
	if f := r.m.missing(d, pending...); f != nil {
		return &rowError{line: d.row.line, code: crm.CodeRequired, of: f.Name, text: f.Name + ": a new " + r.m.entity.Name + " needs it"}
	}
	return nil
}
