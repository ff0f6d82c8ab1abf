package store

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
)

// As returns a Reader restricted to the records that the actor can see. If action is not a read, the actor
// must also have permission to perform it on them. Hidden data appears not to exist: its entities and
// fields are not in the schema, and its records are not found, counted or aggregated. Secret entities are
// hidden from everyone. A break-glass role applies if it is active at now and valid at every node.
func (r *Reader) As(actor string, action access.Action, now time.Time) (*Reader, error) {
	return r.AsAt(actor, 0, action, now)
}

// AsAt is like As for an actor who works at the given node, so a break-glass role that is valid only at that
// node applies too.
func (r *Reader) AsAt(actor string, node crm.NodeID, action access.Action, now time.Time) (*Reader, error) {
	r = r.Unscoped()
	grants, err := r.base.db.breakGlassGrants.get(&r.base.transaction, func() (int, error) { return r.base.Count(crm.EntityBreakGlass) })
	var breakGlass *crm.Record
	if grants > 0 || err != nil || r.overlay != nil && r.overlay.hasOverlayForEntity(crm.EntityBreakGlass) {
		breakGlass, err = access.BreakGlassOf(r, actor, node, now)
	}
	if err != nil {
		return r, err
	}
	return r.as(actor, action, breakGlass, nil)
}

// AsAuthor returns a Reader for deferred work. It shows what the author's roles allow, without break-glass
// access, within the territories of the author's node. It returns the errors of [access.LimitOf].
func (r *Reader) AsAuthor(a access.Author) (*Reader, error) {
	r = r.Unscoped()
	limit, err := access.LimitOf(r, a.Node)
	if err != nil {
		return nil, err
	}
	return r.as(a.Actor, access.Read, nil, limit)
}

// ForAction returns a Reader for the same actor, restricted to the records on which the actor can perform
// a.
func (r *Reader) ForAction(a access.Action) (*Reader, error) {
	scoped, err := r.Unscoped().as(r.actor, a, r.breakGlass, r.limit)
	if err == nil {
		scoped.beforeAction = r.readable()
	}
	return scoped, err
}

// readable returns the Reader without the restriction of ForAction. Filters use it, so that they select the
// same records in an export as in a list.
func (r *Reader) readable() *Reader { return cmp.Or(r.beforeAction, r) }

func (r *Reader) as(actor string, action access.Action, breakGlass *crm.Record, limit access.TerritoryLimit) (*Reader, error) {
	scope, err := access.ForAction(sharedView{r}, actor, action, breakGlass)
	if err != nil {
		return r, err
	}
	scope = limit.Narrow(r, scope)
	scoped := *r
	scoped.unrestrictedReader = r
	scoped.scope, scoped.actor, scoped.breakGlass = scope, actor, breakGlass
	scoped.segments.known = nil
	scoped.publicSchema = r.base.Schema().Public()
	scoped.limit = limit
	if scope == nil {
		return &scoped, nil
	}
	scope.HoldsAllRecords = sync.OnceValue(func() bool { return r.siteHoldsAllRecords(scope) })
	return &scoped, nil
}

// TerritoryLimit returns the limit of a Reader from [Reader.AsAuthor], or nil if there is none.
func (r *Reader) TerritoryLimit() access.TerritoryLimit { return r.limit }

// BreakGlass returns the break-glass grant that gives the actor an extra role, or nil if there is none.
func (r *Reader) BreakGlass() *crm.Record { return r.breakGlass }

// siteHoldsAllRecords reports whether the actor's site holds the territories of all records on this node,
// in which case per-record territory checks can be skipped.
func (r *Reader) siteHoldsAllRecords(scope *access.Scope) bool {
	holds := func(t crm.TerritoryID) bool {
		held, err := scope.HoldsTerritory(t)
		return held && err == nil || t >= crm.FirstCredentialTerritory // no scope shows credentials
	}
	stored, _ := r.base.db.feedTerritories.get(&r.base.transaction, func() ([]crm.TerritoryID, error) {
		return slices.Collect(r.base.territoriesIn(spaceFeed, spaceTombstoneFeed)), nil
	})
	for _, t := range stored {
		if !holds(t) {
			return false
		}
	}
	if r.overlay == nil {
		return true
	}
	var pending []crm.TerritoryID
	var unreadable bool
	withOverlaySummary(r, func(s *overlaySummary) { pending, unreadable = slices.Collect(maps.Keys(s.territories)), s.unreadable })
	return !unreadable && !slices.ContainsFunc(pending, func(t crm.TerritoryID) bool { return !holds(t) })
}

// ShowsAll reports whether the Reader shows every record of the entity.
func (r *Reader) ShowsAll(e crm.EntityID) bool { return r.scope == nil || r.scope.CanReadAll(e) }

// Coverage returns the part of e's records that the Reader shows, and the records of all territories that are not
// reserved, which must not be modified. branch is the site of this node, or "" for a master.
func (r *Reader) Coverage(e *crm.Entity, branch string) (access.Coverage, map[crm.TerritoryID]*crm.Record, error) {
	territories, err := r.base.db.territories.get(&r.base.transaction, func() (map[crm.TerritoryID]*crm.Record, error) {
		territories := map[crm.TerritoryID]*crm.Record{}
		for t, err := range r.base.Scan(crm.EntityTerritory) {
			if err != nil {
				return nil, err
			}
			if id := crm.TerritoryID(t.Value(crm.TerritoryNumber).Int()); id >= crm.FirstTerritory {
				territories[id] = t
			}
		}
		return territories, nil
	})
	if err != nil {
		return access.Coverage{}, nil, err
	}
	c, err := access.CoverageOf(sharedView{r.Unscoped()}, r.scope, e, branch, slices.Collect(maps.Keys(territories)))
	return c, territories, err
}

// Restricted reports whether an access scope restricts the Reader.
func (r *Reader) Restricted() bool { return r.scope != nil }

// LacksRole reports whether the actor is an active user without a role.
func (r *Reader) LacksRole() bool { return r.scope != nil && r.scope.LacksRole() }

// IsDeactivated reports whether the actor is a deactivated user.
func (r *Reader) IsDeactivated() bool { return r.scope != nil && r.scope.IsDeactivated() }

// PrecheckOps returns an error if the actor lacks permission for the edit. Call it before processing the
// edit; see [access.Scope.PrecheckOps].
func (r *Reader) PrecheckOps(ops []crm.Op) error {
	if r.scope == nil {
		return nil
	}
	return r.scope.PrecheckOps(ops)
}

// CheckLinks returns an error if the edit links to a record that the actor cannot read; see
// [access.Scope.CheckLinks].
func (r *Reader) CheckLinks(ops []crm.Op) error {
	if r.scope == nil {
		return nil
	}
	return r.scope.CheckLinks(ops)
}

// May reports whether the actor has permission to perform the action on the record.
func (r *Reader) May(a access.Action, rec *crm.Record) (bool, error) {
	if r.scope == nil {
		return true, nil
	}
	return r.scope.May(a, rec)
}

// MayClaim reports whether the record is unassigned, and the actor's permissions let a user become its owner.
func (r *Reader) MayClaim(rec *crm.Record) (bool, error) {
	rec, err := r.Unscoped().Record(rec.Entity, rec.ID) // with its hidden fields
	if rec == nil || err != nil {
		return false, err
	}
	return access.MayClaim(r.Unscoped(), r.scope, rec)
}

// FilterRecord applies the Reader's access restrictions to a record that is not in the store. It returns
// nil if the record is hidden.
func (r *Reader) FilterRecord(rec *crm.Record) (*crm.Record, error) { return r.applyScope(rec, nil) }

// applyScope returns the visible part of rec, or nil if it is hidden. It passes err through, so that it
// can wrap a read.
func (r *Reader) applyScope(rec *crm.Record, err error) (*crm.Record, error) {
	if r.scope == nil && r.publicSchema != nil && rec != nil && r.publicSchema.EntityByID(rec.Entity) == nil {
		return nil, err
	}
	if r.scope == nil || rec == nil || err != nil {
		return rec, err
	}
	return r.scope.Filter(rec)
}

// isVisible reports whether the record loaded in raw is visible.
func (r *Reader) isVisible(k RecordKey, raw *crm.Raw) (bool, error) {
	return r.scope.CanRead(access.Row{Entity: k.Entity, ID: k.ID, Territory: raw.Territory(), Value: raw.Peek})
}

// Unscoped returns a Reader of all records, including those of secret entities. The caller decides what to disclose.
func (r *Reader) Unscoped() *Reader {
	if r.unrestrictedReader != nil {
		return r.unrestrictedReader
	}
	return r
}
