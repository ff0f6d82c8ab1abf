package access

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// checkPlacement refuses an op that creates a record in a territory that the actor's site does not hold, or
// moves one there. The record's owner passes every other check, and a master holds all territories. It returns
// the record and the error to show, or a nil error if the op is allowed.
func (s *Scope) checkPlacement(d *decide.Draft, op *crm.Op) (*crm.Record, *crm.Error, error) {
	e := d.Schema().EntityByID(op.Entity)
	if e.System || e.Home != crm.HomeRoot || s.customerIdentity != nil || actionOf(op) == Delete {
		return nil, nil, nil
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
	if after == nil || err != nil || after.Deleted || before != nil && before.Territory == after.Territory || s.level(a, e.ID) == All {
		return nil, nil, err
	}
	if ok, err := s.mayPlace(e, after); ok || err != nil {
		return nil, nil, err
	}
	return after, &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: "your role does not let you put a record in a territory that your site does not hold; choose one of your site's territories, or ask an administrator"}, nil
}

// mayPlace reports whether the actor may put r in its territory.
func (s *Scope) mayPlace(e *crm.Entity, r *crm.Record) (bool, error) {
	if held, err := s.HoldsTerritory(r.Territory); held || err != nil || r.Territory == crm.HeadOffice { // a master stores a record there unless it names a territory
		return err == nil, err
	}
	if f := e.Field("territory"); f != nil && e.Parent == "" {
		held, err := s.heldTerritories()
		return r.Value(f.ID).IsNull() && len(held) == 1, err // a site without territories has only the node's default
	}
	f := e.Field(e.Parent)
	if f == nil || r.Value(f.ID).IsNull() {
		return true, nil // the node chose the territory
	}
	parent, err := s.view.Record(s.view.Schema().Entity(f.Target).ID, r.Value(f.ID).Link())
	if parent == nil || err != nil {
		return err == nil, err // the op that creates the parent is checked itself
	}
	if ok, err := s.levelCovers(Team, rowOf(parent)); ok || err != nil {
		return ok, err
	}
	return s.isShared(Edit, rowOf(parent))
}
