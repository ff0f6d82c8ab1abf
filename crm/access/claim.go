package access

import (
	"encoding/json"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/work"
)

// A workScope grants the access that follows from a claim, which is an edit that makes its author the owner of a record,
// and from being a successor. See docs/internals/design/0074-claims-and-reassignment.md.
type workScope struct{ *Scope }

// MayClaim reports whether r is unassigned, and the actor may become its owner. s is the actor's scope in v, or nil for
// an unrestricted actor.
func MayClaim(v crm.View, s *Scope, r *crm.Record) (bool, error) {
	if s != nil {
		if ok, err := (workScope{s}).isCandidate(rowOf(r)); !ok || err != nil {
			return false, err
		}
	}
	return work.IsUnassigned(v, r)
}

// isCandidate reports whether the actor could claim r if it were unassigned.
func (s workScope) isCandidate(r Row) (bool, error) {
	owner := s.ownerField(r.Entity)
	if owner == nil || !s.activeUser || !s.MayEditOwn(r.Entity) || slices.Contains(s.grants[r.Entity].denied[Edit], owner.ID) {
		return false, nil
	}
	if held, err := s.HoldsTerritory(r.Territory); !held && s.level(Edit, r.Entity) != All || err != nil {
		return false, err
	}
	return s.CanRead(r)
}

// ownerField returns the owner field of an entity whose records are work, or nil.
func (s workScope) ownerField(id crm.EntityID) *crm.Field {
	if e := s.view.Schema().EntityByID(id); work.Of(e) != nil {
		return e.Field(field.Owner)
	}
	return nil
}

// claims reports whether one of ops makes the actor the owner of a record.
func (s workScope) claims(ops []crm.Op, ref crm.RecordRef) bool {
	owner := s.ownerField(ref.Entity)
	return owner != nil && s.activeUser && slices.ContainsFunc(ops, func(op crm.Op) bool {
		sets := op.Kind == crm.OpPatch || op.Kind == crm.OpFill
		return sets && op.Ref() == ref && op.Draft().Value(owner.ID).Link() == s.user
	})
}

// checkClaim returns the denial for an edit that claims r, or nil if the edit may change r.
func (s workScope) checkClaim(e *crm.Entity, r *crm.Record) (*crm.Error, error) {
	if ok, err := MayClaim(s.view, s.Scope, r); ok || err != nil {
		return nil, err
	}
	switch isCandidate, err := s.isCandidate(rowOf(r)); {
	case err != nil:
		return nil, err
	case isCandidate && e.Row(r).Has(field.Owner):
		return &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: decide.AlreadyAssigned}, nil
	}
	return s.denialError(e, r, Edit), nil
}

// IsLostClaim reports whether a review item says that a claim lost. actor and user identify its author.
func IsLostClaim(item *crm.Record, actor string, user crm.RecordID) bool {
	var lost crm.Side
	return item.Value(crm.ReviewKind).Str() == "conflict" && item.Value(crm.ReviewField).Str() == field.Owner &&
		json.Unmarshal([]byte(item.Value(crm.ReviewLost).Str()), &lost) == nil &&
		crm.FoldCase(lost.Actor) == crm.FoldCase(actor) && string(lost.Value) == `"`+user.String()+`"`
}

// workOf returns the record that r is a part of, as for the line of a quote, or else r.
func (s workScope) workOf(r Row) (Row, error) {
	e := s.view.Schema().EntityByID(r.Entity)
	f := e.Field(e.Parent)
	if f == nil || !e.Owned || work.Of(e) != nil {
		return r, nil
	}
	parent, err := s.view.Record(s.view.Schema().Entity(f.Target).ID, r.Value(f.ID).Link())
	if parent == nil {
		return r, err
	}
	return rowOf(parent), err
}

// succeedsOwner reports whether r is the work of a deactivated user whose successor is the actor.
func (s workScope) succeedsOwner(r Row) (bool, error) {
	if err := s.loadPredecessors(); err != nil || len(s.predecessors) == 0 {
		return false, err
	}
	r, err := s.workOf(r)
	owner := s.ownerField(r.Entity)
	return owner != nil && slices.Contains(s.predecessors, r.Value(owner.ID).Link()), err
}

func (s workScope) loadPredecessors() (err error) {
	if s.predecessors == nil && s.activeUser {
		s.predecessors, err = work.Predecessors(s.view, s.user)
	}
	return err
}

// restatesOwner reports whether an input of the mutation that is being decided names the owner that its node knew. A
// node adds it to an edit that closes an opportunity, so it needs no permission for the field.
func (s workScope) restatesOwner(r *crm.Record, in crm.Input) bool {
	owner := s.ownerField(r.Entity)
	return s.draft != nil && owner != nil && in.Field == owner.ID &&
		(in.Value.Equal(r.Value(owner.ID)) || formerScope(s).missed(r, field.Owner) && s.draft.FixesOwner(r))
}
