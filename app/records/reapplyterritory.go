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
	entry, isRead := r.current, r.isRead()
	if r.checked == nil {
		r.checked = map[crm.RecordRef]bool{}
	}
	for i := range ops {
		if !isRead && !r.isDispute { // the masters keep such an op out of a dispute, so that it can be applied separately
			if err := checkPlacedByAuthor(unscoped, entry, &ops[i]); err != nil {
				return err
			}
		}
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
			r.checked[ref] = !isRead || ref == ops[i].Ref() // accepting a link does not accept edits of its target
		}
	}
	return nil
}

// isRead reports whether the reviewer chose the current edit by itself.
func (r *reapplication) isRead() bool { return !r.isDispute && !r.inBulk && r.current.ID == r.id }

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
	held, err := heldByAuthor(unscoped, entry)
	if err != nil || held.Allows(rec.Territory) {
		return err
	}
	return outsideTerritoriesError()
}

// checkPlacedByAuthor returns an error unless op passes [decide.PlacesWithin] for the node of the entry's edit.
func checkPlacedByAuthor(unscoped *store.Reader, entry *crm.Record, op *crm.Op) error {
	held, err := heldByAuthor(unscoped, entry)
	if err != nil {
		return err
	}
	if within, err := decide.PlacesWithin(unscoped, op, held.Allows); within || err != nil {
		return err
	}
	return outsideTerritoriesError()
}

// heldByAuthor returns the territories of the node of the entry's edit. A removed node has only that of the entry.
func heldByAuthor(unscoped *store.Reader, entry *crm.Record) (access.TerritoryLimit, error) {
	held, err := access.LimitOf(unscoped, nodeOfEntry(entry))
	if crm.CodeOf(err) == crm.CodeForbidden {
		return access.TerritoryLimit{entry.Territory}, nil
	}
	return held, err
}

func outsideTerritoriesError() error {
	const message = "an edit refers to a record outside the territories of its site; check that edit separately"
	return &crm.Error{Code: crm.CodeForbidden, Message: message}
}
