package access

import (
	"github.com/tradepost-crm/tradepost/crm"
)

// shared reports, of a record beyond the level of the actor's right, whether somebody has shared the record, or one that it is a part of, with the
// actor or his team, to be edited too if he is to edit it.
func (s *Sight) shared(a Action, r Row) (bool, error) {
	if a != Read && a != Edit || s.to != Read || s.person != nil {
		return false, nil
	}
	if err := s.findShares(); err != nil || len(s.shares) == 0 {
		return false, err
	}
	for range maxParents {
		if edit, ok := s.shares[r.ID]; ok && (edit || a == Read) {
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

// findShares looks up once what was shared with the actor.
func (s *Sight) findShares() error {
	e := s.view.Schema().Entity("share")
	if s.shares != nil || e == nil || e.Field("user") == nil || e.Field("team") == nil || e.Field("record") == nil || e.Field("edit") == nil {
		return nil
	}
	found := map[crm.RecordID]bool{}
	for name, with := range map[string]crm.Value{"user": crm.LinkValue(s.user), "team": crm.TextValue(s.team)} {
		if with.IsNull() || name == "user" && s.user.IsZero() {
			continue
		}
		for r, err := range s.view.Having(e, e.Field(name), with) {
			if err != nil {
				return err
			}
			if crm.FoldText(r.Value(crm.FieldCreatedBy).Str()) == crm.FoldText(s.actor) {
				continue // what he gave himself ends with the right by which he could
			}
			if id, err := crm.ParseRecordID(r.Value(e.Field("record").ID).Str()); err == nil {
				found[id] = found[id] || r.Value(e.Field("edit").ID).Bool()
			}
		}
	}
	s.shares = found
	return nil
}

// shareable refuses a share of a record that the actor's role does not let him edit: what was
// shared with him he does not pass on, or two could keep for each other what both have lost.
func (s *Sight) shareable(e *crm.Entity, r *crm.Record) *crm.Error {
	of := s.schema.Entity(r.Value(e.Field("entity").ID).Str())
	id, err := crm.ParseRecordID(r.Value(e.Field("record").ID).Str())
	if of != nil && err == nil {
		var found *crm.Record
		if found, err = s.view.Record(of.ID, id); found != nil && err == nil {
			if may, err := s.within(s.reach(Edit, of.ID), rowOf(found)); may && err == nil {
				return nil
			}
		}
	}
	return &crm.Error{Code: crm.CodeForbidden, Item: "share", Message: "you can share what your role lets you edit; ask the record's owner"}
}
