package access

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// checkPlacement refuses an op that creates a record in, or moves it to, a territory that the actor's site does
// not hold. Without this check, a record's owner could put it in any territory by editing at a master, which
// holds them all. It returns the record and the error to show, or a nil error if the op is allowed.
func (s *Scope) checkPlacement(d *decide.Draft, op *crm.Op) (*crm.Record, *crm.Error, error) {
	e := d.Schema().EntityByID(op.Entity)
	if e.System || e.IsSettings() && e.Home != crm.HomeRoot || e.Home == crm.HomeShared || s.customerIdentity != nil {
		return nil, nil, nil
	}
	if actionOf(op) == Delete {
		return s.checkMergePlacement(e, op)
	}
	before, err := s.targetRecord(op)
	if err != nil {
		return nil, nil, err
	}
	a, id := Create, op.Record
	if before != nil {
		a, id = Edit, before.ID
	}
	after, err := d.Record(e.ID, id)
	if after == nil || err != nil || s.level(a, e.ID) == All {
		return nil, nil, err
	}
	if after.Deleted && (before != nil || after.Merged()) { // a new record counts even if the edit deletes it, because it can be restored
		return nil, nil, nil
	}
	if changesSharing(e, before, after) {
		return after, sharingDenial(e), nil
	}
	if before != nil && before.Territory == after.Territory {
		return nil, nil, nil
	}
	if former := (formerScope{s}); former.applies(e.ID) && d.Writable(after) {
		if ok, err := former.missedUserChange(s.user, field.Site); ok || err != nil {
			return nil, nil, err
		}
	}
	if ok, err := s.mayPlace(e, after); ok || err != nil {
		return nil, nil, err
	}
	const message = "your role does not let you put a record in a territory that your site does not hold; " +
		"choose one of your site's territories, or ask an administrator"
	return after, &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: message}, nil
}

// checkMergePlacement is checkPlacement for a merge, which moves values and children to the survivor's territory.
// It allows any other op.
func (s *Scope) checkMergePlacement(e *crm.Entity, op *crm.Op) (*crm.Record, *crm.Error, error) {
	if op.MergeSurvivorID().IsZero() || s.level(Edit, e.ID) == All {
		return nil, nil, nil
	}
	merged, err := s.targetRecord(op)
	if merged == nil || err != nil {
		return nil, nil, err
	}
	survivor, err := s.targetRecord(&crm.Op{Entity: op.Entity, Record: op.MergeSurvivorID()})
	if err != nil || (merged.Territory == crm.Shared) == (survivor != nil && survivor.Territory == crm.Shared) {
		return nil, nil, err
	}
	return merged, sharingDenial(e), nil
}

// changesSharing reports whether an edit sets a record's territory field to the shared territory, or changes that
// field of a shared record. before is nil for a new record.
func changesSharing(e *crm.Entity, before, after *crm.Record) bool {
	f := e.Field(field.Territory)
	switch {
	case f == nil || e.Parent != "":
		return false
	case before == nil:
		return after.Territory == crm.Shared && choseTerritory(e, after)
	}
	return (before.Territory == crm.Shared || after.Territory == crm.Shared) && !before.Value(f.ID).Equal(after.Value(f.ID))
}

// choseTerritory reports whether an edit named r's territory, instead of leaving it to the node.
func choseTerritory(e *crm.Entity, r *crm.Record) bool {
	f := e.Field(field.Territory)
	return f != nil && e.Parent == "" && !r.Value(f.ID).IsNull() && !r.Cell(f.ID).Stamp.Derived()
}

func sharingDenial(e *crm.Entity) *crm.Error {
	const message = "your role does not let you move a record into or out of the shared territory, " +
		"which every branch receives; ask an administrator"
	return &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: message}
}

// mayPlace reports whether the actor may put r in its territory.
func (s *Scope) mayPlace(e *crm.Entity, r *crm.Record) (bool, error) {
	if held, err := s.HoldsTerritory(r.Territory); held || err != nil || e.Home == crm.HomeHeadOffice {
		return held, err
	}
	if r.Territory == crm.HeadOffice { // the default territory at a master
		return !choseTerritory(e, r), nil
	}
	if f := e.Field(field.Territory); f != nil && e.Parent == "" {
		held, err := s.heldTerritories()
		return !choseTerritory(e, r) && len(held) == 1, err // a site without territories has only the node's default
	}
	f := e.Field(e.Parent)
	if f == nil || r.Value(f.ID).IsNull() {
		return true, nil // the node chose the territory
	}
	if ok, err := s.ownsCaseOf(rowOf(r)); ok || err != nil {
		return ok, err
	}
	parent, err := s.view.Record(s.view.Schema().Entity(f.Target).ID, r.Value(f.ID).Link())
	if parent == nil || err != nil {
		return err == nil, err // the op that creates the parent gets its own check
	}
	if ok, err := s.levelCovers(Team, rowOf(parent)); ok || err != nil {
		return ok, err
	}
	return s.isShared(Edit, rowOf(parent))
}
