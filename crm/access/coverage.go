package access

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Coverage says which part of an entity's records an actor can read at a node.
type Coverage struct {
	// Territories is nil if no territory is missing. It lists crm.Shared only if there is no other.
	Territories []crm.TerritoryID
	ByRole      bool  // the roles leave out territories that the node has
	Owners      Level // Own or Team if the roles limit the actor to those records; otherwise None
}

// CoverageOf returns the coverage of e for s, which is nil for an unrestricted actor. v must not be restricted. branch
// is the site of the node, or "" for a master. defined lists the territories that are not reserved.
//
// A branch never has all records of an entity that lives in territories, because it lacks those of head office.
func CoverageOf(v crm.View, s *Scope, e *crm.Entity, branch string, defined []crm.TerritoryID) (c Coverage, err error) {
	level := All
	if s != nil && s.grants[e.ID] != nil && !s.CanReadAll(e.ID) {
		level = s.level(Read, e.ID)
	}
	if level == Own || level == Team {
		c.Owners = level
	}
	all := []crm.TerritoryID{crm.HeadOffice}
	switch e.Home {
	case crm.HomeShared:
		return c, nil
	case crm.HomeRoot:
		all = slices.Concat(all, defined)
	}
	var held TerritoryLimit
	if branch != "" {
		if held, err = (&Scope{view: v, site: branch}).heldTerritories(); err != nil {
			return c, err
		}
	}
	for _, t := range all {
		covered := held.Allows(t) && (s == nil || s.limit.Allows(t))
		if covered && level == Territory {
			if covered, err = s.HoldsTerritory(t); err != nil {
				return c, err
			}
			c.ByRole = c.ByRole || !covered
		}
		if covered {
			c.Territories = append(c.Territories, t)
		}
	}
	switch len(c.Territories) {
	case len(all):
		c.Territories = nil
	case 0:
		c.Territories = []crm.TerritoryID{crm.Shared}
	}
	return c, nil
}
