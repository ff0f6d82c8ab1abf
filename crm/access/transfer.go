package access

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A formerScope grants the access that a user had before a transfer that their branch had not received: a change of
// site, team or roles, or of a record's owner. The masters do not keep the earlier values, so they rely on the branch's
// check, but only for business data. See docs/internals/design/0081-disputes-and-transfers.md.
type formerScope struct{ *Scope }

// applies reports whether a branch's edit is being decided, and a transfer can excuse its access to the entity.
func (s formerScope) applies(id crm.EntityID) bool {
	return s.draft != nil && !s.draft.AtMaster() && s.view.Schema().EntityByID(id).IsBusinessData()
}

// covers reports whether the access level may have covered r when the branch accepted the edit.
func (s formerScope) covers(l Level, r Row) (bool, error) {
	if !s.activeUser || !s.applies(r.Entity) {
		return false, nil
	}
	record, err := s.draft.Record(r.Entity, r.ID)
	if record == nil || err != nil || !s.draft.Writable(record) {
		return false, err
	}
	if moved, err := s.missedUserChange(s.user, field.Site); moved && l >= Territory || err != nil {
		return moved, err
	}
	if moved, err := s.missedUserChange(s.user, field.Team); moved && l >= Team || err != nil {
		return moved, err
	}
	return s.wasReassigned(l, record)
}

// wasReassigned reports whether the branch had missed a change of who owns r. It reads the state after the edit, so that
// a former owner can neither give the record away nor delete it.
func (s formerScope) wasReassigned(l Level, r *crm.Record) (_ bool, err error) {
	for depth := 0; r != nil && depth <= maxAncestors; depth++ {
		e := s.view.Schema().EntityByID(r.Entity)
		if s.missed(r, field.Owner) {
			return !r.Deleted || !s.draft.IsOwn(r.Stamp), nil
		}
		if closes, err := s.closesForFormerOwner(r.Ref()); closes || err != nil {
			return closes, err
		}
		if owner := e.Row(r).Link(field.Owner); !owner.IsZero() {
			moved, err := s.missedUserChange(owner, field.Team)
			return moved && l >= Team, err
		}
		parent := e.Field(e.Parent)
		if parent == nil || s.missed(r, e.Parent) {
			return parent != nil, nil
		}
		r, err = s.draft.Record(s.view.Schema().Entity(parent.Target).ID, r.Value(parent.ID).Link())
	}
	return false, err
}

// closesForFormerOwner reports whether the edit closes a record in the name of the owner that its branch knew.
func (s formerScope) closesForFormerOwner(ref crm.RecordRef) (bool, error) {
	before, err := s.view.Record(ref.Entity, ref.ID)
	return before != nil && s.missed(before, field.Owner) && s.draft.FixesOwner(before), err
}

// excuses reports whether a denial that concerns r is waived, because the author's roles are not those that the branch
// checked, or the author has a new email address. A user who has lost all access is not excused.
func (s formerScope) excuses(r *crm.Record) (bool, error) {
	e := s.view.Schema().EntityByID(r.Entity)
	if !s.applies(e.ID) {
		return false, nil
	}
	if isBookmark(e) && !s.activeUser { // no colleague could see it to review it
		return s.missedUserChange(s.user, field.Active)
	}
	for before, after := range s.draft.Changes() {
		if changed := s.view.Schema().EntityByID(after.Entity); changed != nil && changesSharing(changed, before, after) {
			return false, nil
		}
	}
	address, err := crm.CurrentEmail(s.view, s.actor)
	if err != nil {
		return false, err
	}
	current, err := scopeOf(s.view, address, Read, nil)
	if current == nil || !current.activeUser || !current.anyRoleExists {
		return false, err
	}
	if address != s.actor {
		return s.missedUserChange(current.user, field.Email)
	}
	return s.missedUserChange(s.user, field.Roles)
}

// isBookmark reports whether the entity's records only mark what one user has read or wants to see.
func isBookmark(e *crm.Entity) bool {
	return slices.Contains([]string{"favorite", "follow", "notification_state"}, e.Name)
}

// missedUserChange reports whether the branch had the user, but not the current value of the field.
func (s formerScope) missedUserChange(id crm.RecordID, name string) (bool, error) {
	if id.IsZero() {
		return false, nil
	}
	user, err := s.view.Record(s.view.Schema().Entity("user").ID, id)
	return user != nil && s.missed(user, name) && s.draft.Saw(creationOf(user)), err
}

// missed reports whether the branch did not have the current value of r's field.
func (s formerScope) missed(r *crm.Record, name string) bool {
	f := s.view.Schema().EntityByID(r.Entity).Field(name)
	if f == nil || r.Cell(f.ID) == nil {
		return false
	}
	stamp := r.Cell(f.ID).Stamp
	if created := creationOf(r); stamp.Rev == created.Rev { // a default's stamp does not name the node
		stamp = created
	}
	return s.draft.RecentlyMissed(stamp)
}

// creationOf returns the stamp of r's creation, or zero if r has none.
func creationOf(r *crm.Record) crm.Stamp {
	if c := r.Cell(crm.FieldCreatedAt); c != nil {
		return c.Stamp
	}
	return crm.Stamp{}
}
