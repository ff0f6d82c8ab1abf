package records

import (
	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/store"
)

// checkTerritories refuses an edit that the reviewer has not read if it names a record outside its branch's territories.
// The masters checked the records that existed when an entry joined its dispute, but a branch can also name an ID that
// another site creates later, because imports derive IDs from keys.
func (r *reapplication) checkTerritories(unscoped *store.Reader, ops []crm.Op) error {
	entry := r.current
	isRead := !r.isDispute && entry.ID == r.id
	if r.checked == nil {
		r.checked = map[crm.RecordRef]bool{}
	}
	for i := range ops {
		for _, ref := range decide.NamedRecords(unscoped.Schema(), &ops[i]) {
			if r.checked[ref] {
				continue
			}
			rec, err := app.Survivor(unscoped, unscoped.Schema().EntityByID(ref.Entity), ref.ID)
			if err == nil && rec != nil && !isRead && !(r.isDispute && rec.ID == ref.ID && r.isKnown(rec)) {
				err = checkHeldByAuthor(unscoped, entry, rec)
			}
			if err != nil {
				return err
			}
			r.checked[ref] = true
		}
	}
	return nil
}

// isKnown reports whether rec is older than the current entry, or was created by applying its dispute.
func (r *reapplication) isKnown(rec *crm.Record) bool {
	created := rec.Cell(crm.FieldCreatedAt)
	return created != nil && (created.Stamp.Rev <= r.current.Cell(crm.FieldCreatedAt).Stamp.Rev || r.applied[editOf(created.Stamp)])
}

// checkHeldByAuthor returns an error unless rec is in the entry's territory, or the node of the entry's edit holds it.
func checkHeldByAuthor(unscoped *store.Reader, entry, rec *crm.Record) error {
	if rec.Territory == entry.Territory || rec.Territory == crm.Shared {
		return nil
	}
	held, err := access.LimitOf(unscoped, nodeOfEntry(entry))
	if isRemoved := crm.CodeOf(err) == crm.CodeForbidden; !isRemoved && (err != nil || held.Allows(rec.Territory)) {
		return err
	}
	const message = "an edit refers to a record outside the territories of its site; check that edit separately"
	return &crm.Error{Code: crm.CodeForbidden, Message: message}
}
