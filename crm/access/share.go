package access

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// isShared reports whether the record, or one of its ancestors, is shared with the actor or the actor's
// team. For Edit, the share must allow editing. It is called for records outside the actor's access level.
func (s *Scope) isShared(a Action, r Row) (bool, error) {
	if a != Read && a != Edit || s.action != Read || s.customerIdentity != nil {
		return false, nil
	}
	if err := s.loadShares(); err != nil || len(s.shares) == 0 {
		return false, err
	}
	for range maxAncestors {
		if edit, ok := s.shares[r.ref()]; ok && (edit || a == Read) {
			return true, nil
		}
		e := s.view.Schema().EntityByID(r.Entity)
		f := e.Field(e.Parent)
		if f == nil || r.Value(f.ID).IsNull() {
			break
		}
		parent, err := s.view.Record(s.view.Schema().Entity(f.Target).ID, r.Value(f.ID).Link())
		if parent == nil || err != nil {
			return false, err
		}
		r = rowOf(parent)
	}
	return false, nil
}

// loadShares loads the records shared with the actor, once.
func (s *Scope) loadShares() error {
	e := s.view.Schema().Entity("share")
	if s.shares != nil || e == nil {
		return nil
	}
	for _, name := range []string{field.User, field.Team, field.Entity, field.Record, field.Edit} {
		if e.Field(name) == nil {
			return nil
		}
	}
	found := map[crm.RecordRef]bool{}
	for name, grantee := range map[string]crm.Value{field.User: crm.LinkValue(s.user), field.Team: crm.ChoiceValue(s.team)} {
		if grantee.IsNull() || name == field.User && s.user.IsZero() {
			continue
		}
		for r, err := range s.view.Having(e, e.Field(name), grantee) {
			if err != nil {
				return err
			}
			if crm.FoldCase(r.Value(crm.FieldCreatedBy).Str()) == crm.FoldCase(s.actor) {
				continue // ignore the actor's own shares, or they would preserve access after the actor's role has lost it
			}
			share := e.Row(r)
			if target, id, err := s.view.Schema().ParseSubject(share.Text(field.Entity) + ":" + share.Text(field.Record)); err == nil {
				found[target.Ref(id)] = found[target.Ref(id)] || share.Value(field.Edit).Bool()
			}
		}
	}
	s.shares = found
	return nil
}

// checkShare refuses to share a record that the actor's role cannot edit. Access through a share does not
// count. Otherwise two users could share a record with each other and keep it after both lost the
// permission.
func (s *Scope) checkShare(e *crm.Entity, r *crm.Record) *crm.Error {
	targetEntity := s.schema.Entity(e.Row(r).Text(field.Entity))
	id, err := crm.ParseRecordID(e.Row(r).Text(field.Record))
	if targetEntity != nil && err == nil {
		var found *crm.Record
		if found, err = s.view.Record(targetEntity.ID, id); found != nil && err == nil {
			if allowed, err := s.levelCovers(s.level(Edit, targetEntity.ID), rowOf(found)); allowed && err == nil {
				return nil
			}
		}
	}
	return &crm.Error{Code: crm.CodeForbidden, Item: "share", Message: "you can only share what your role lets you edit; ask the record's owner"}
}
