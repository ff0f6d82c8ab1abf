package access

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// Tells reports whether the author of an edit may be told of a record that is in its way.
func Tells(d *decide.Draft, r *crm.Record) (bool, error) {
	s, err := At(d.Before(), d.Mutation().Actor, d.Now().Time())
	if s == nil || err != nil {
		return err == nil, err
	}
	return s.Sees(rowOf(r))
}

// Judge refuses an edit that its author may not make. What follows from the edit, as the total
// of an order from its lines, nobody needs a right for. Where the masters refuse what the
// author's branch has allowed, because it knew older rights, the edit is parked.
func Judge(d *decide.Draft) error {
	for _, check := range []func(*decide.Draft) error{checkRights, checkLeases, checkSiteRemoval, checkConnectors, checkEmergencies, checkReach} {
		if err := check(d); err != nil {
			return err
		}
	}
	m := d.Mutation()
	s, err := At(d.Before(), m.Actor, d.Now().Time())
	if s == nil || err != nil {
		return err
	}
	for i := range m.Ops {
		if err := s.judge(d, &m.Ops[i]); err != nil {
			return err
		}
	}
	return nil
}

// Permit refuses an edit that the actor may not make, as far as that can be told before anything is
// made of it: how an edit fails could tell him of values that he does not see.
func (s *Sight) Permit(ops []crm.Op) error {
	for i := range ops {
		if _, why, err := s.fault(&ops[i], nil); why != nil || err != nil {
			return cmp.Or(err, error(why))
		}
	}
	return nil
}

// judge returns the error of an op that the actor may not do, once all ops are done.
func (s *Sight) judge(d *decide.Draft, op *crm.Op) error {
	r, why, err := s.fault(op, d.Record)
	if why == nil && err == nil && !op.Merges().IsZero() {
		r, why, err = s.carried(d, op)
	}
	if why == nil || err != nil {
		return err
	}
	return s.refuse(d, r, why)
}

// fault returns why the actor may not do an op, and with which record; nil if he may. A record that
// was not there before the edit is as made returns it; without made nobody asks where it will be.
func (s *Sight) fault(op *crm.Op, made func(crm.EntityID, crm.RecordID) (*crm.Record, error)) (r *crm.Record, why *crm.Error, err error) {
	if r, err = s.subject(op); err != nil || s.signsIn(op, r) {
		return nil, nil, err
	}
	a, ok, e := actionOf(op), true, s.view.Schema().EntityByID(op.Entity)
	switch {
	case r != nil:
		ok, err = s.May(a, r)
	case made == nil:
		a, r = Create, op.Draft()
		ok = s.reach(Create, op.Entity) != None
	default:
		a = Create // by this op, or by one before it
		if r, err = made(op.Entity, op.Record); r == nil || err != nil {
			return nil, nil, err
		}
		ok, err = s.May(a, r)
	}
	if err != nil {
		return nil, nil, err
	}
	if !ok {
		return r, s.denial(e, r, a), nil
	}
	if e.Name == "share" && (a == Create || op.Kind == crm.OpRestore) {
		if why := s.shareable(e, r); why != nil {
			return r, why, nil
		}
	}
	for _, c := range op.Cells {
		if slices.Contains(s.grants[e.ID].closed[a], c.Field) {
			return r, &crm.Error{Code: crm.CodeForbidden, Item: e.FieldByID(c.Field).Name, Message: "your role does not let you set this field; ask who may, or an administrator"}, nil
		}
	}
	if why, err := s.joins(e, op); why != nil || err != nil {
		return r, why, err
	}
	into := op.Merges()
	if into.IsZero() {
		return nil, nil, nil
	}
	if e.Name == "user" { // the one that stays would get the other's roles
		return r, &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: "your role does not let you merge users; ask an administrator"}, nil
	}
	return s.fault(&crm.Op{Kind: crm.OpPatch, Entity: op.Entity, Record: into}, made)
}

// carried refuses a merge that gives the record that stays what the actor may not enter there.
func (s *Sight) carried(d *decide.Draft, op *crm.Op) (*crm.Record, *crm.Error, error) {
	was, err := s.subject(&crm.Op{Entity: op.Entity, Record: op.Merges()})
	if was == nil || err != nil {
		return nil, nil, err
	}
	now, err := d.Record(op.Entity, was.ID)
	if now == nil || err != nil {
		return nil, nil, err
	}
	e := s.view.Schema().EntityByID(op.Entity)
	for _, f := range s.grants[e.ID].closed[Edit] {
		c := now.Cell(f)
		if c == nil || c.Stamp.Derived() || c.Value.Equal(was.Value(f)) {
			continue
		}
		why := &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: "the other record has what your role does not let you enter in this one; ask who may to merge them, or an administrator"}
		if seen := s.schema.EntityByID(e.ID).FieldByID(f); seen != nil {
			why.Item = seen.Name
		}
		return now, why, nil
	}
	return nil, nil, nil
}

// joins refuses to make a record a part of one that the actor does not see: it would take over
// from that one, as an order takes its customer's credit limit, and tell him of it.
func (s *Sight) joins(e *crm.Entity, op *crm.Op) (*crm.Error, error) {
	f := e.Field(e.Parent)
	i := slices.IndexFunc(op.Cells, func(c crm.Input) bool { return f != nil && c.Field == f.ID && !c.Value.IsNull() })
	if i < 0 {
		return nil, nil
	}
	to := s.view.Schema().Entity(f.Target)
	parent, err := s.subject(&crm.Op{Entity: to.ID, Record: op.Cells[i].Value.Link()})
	if parent == nil || err != nil {
		return nil, err
	}
	if sees, err := s.May(Read, parent); sees || err != nil {
		return nil, err
	}
	return s.denial(to, parent, Edit), nil
}

// signsIn reports whether the op, on the record r or a new one, changes only how the actor
// himself signs in, for which nobody needs a role.
func (s *Sight) signsIn(op *crm.Op, r *crm.Record) bool {
	switch {
	case s.user.IsZero():
		return false
	case op.Entity == crm.EntityCredential && r == nil:
		r = op.Draft()
		fallthrough
	case op.Entity == crm.EntityCredential:
		return r.Value(crm.CredentialUser).Str() == s.user.String()
	case r == nil || r.ID != s.user || op.Kind != crm.OpPatch:
		return false
	}
	e := s.view.Schema().EntityByID(op.Entity)
	return !slices.ContainsFunc(op.Cells, func(c crm.Input) bool { f := e.FieldByID(c.Field); return f == nil || f.Name != "signed_out" })
}

func actionOf(op *crm.Op) Action {
	if op.Kind == crm.OpDelete || op.Kind == crm.OpRestore || !op.Merges().IsZero() {
		return Delete
	}
	return Edit
}

// subject returns the record that an op was meant for, as it was before the Mutation; nil if
// there was none. Of one that was merged that is the one in its place.
func (s *Sight) subject(op *crm.Op) (*crm.Record, error) {
	r, err := s.view.Record(op.Entity, op.Record)
	if err != nil || r != nil && !r.Deleted {
		return r, err
	}
	if kept, err := crm.Survivor(s.view.Record, op.Entity, op.Record); kept != nil || err != nil {
		return kept, err
	}
	return r, nil
}

// denial says that the actor may not do the action with the record: of one that he does not
// see no more than if it was not there.
func (s *Sight) denial(e *crm.Entity, r *crm.Record, a Action) *crm.Error {
	if sees, err := s.May(Read, r); a != Create && (err != nil || !sees) {
		return &crm.Error{Code: crm.CodeNotFound, Item: e.Name, Message: "no record " + r.ID.String()}
	}
	return &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: fmt.Sprintf("your role does not let you %s %s; ask who may, or an administrator", a, describe(e, s.grants[e.ID].reach[a]))}
}

// describe says which records a right that does not suffice is about.
func describe(e *crm.Entity, l Level) string {
	if l == None {
		return "records of " + e.Name
	}
	return fmt.Sprintf("this %s, which is beyond the level %q", e.Name, l)
}

// refuse ends the Mutation. A branch that let it pass may have known less than the masters do.
func (s *Sight) refuse(d *decide.Draft, r *crm.Record, why *crm.Error) error {
	if d.Hoped() || d.AtHeadOffice() {
		return d.Refuse(why)
	}
	return d.Break(&crm.Rule{Name: "rights", Version: max(s.since, r.Stamp.Rev)}, r, why)
}

// checkRights judges the rights that the Mutation writes: there is one for a role and an
// entity, and it names what there is.
func checkRights(d *decide.Draft) error {
	for _, now := range d.Changes() {
		if now.Entity != crm.EntityRight || now.Deleted {
			continue
		}
		role, name := now.Value(crm.RightRole).Str(), now.Value(crm.RightEntity).Str()
		if i := slices.IndexFunc(d.Schema().Rights, func(r *crm.Record) bool {
			return r.ID != now.ID && r.Value(crm.RightRole).Str() == role && r.Value(crm.RightEntity).Str() == name
		}); i >= 0 {
			return d.Refuse(&crm.Error{Code: crm.CodeExists, Item: "right", Message: fmt.Sprintf("the role %s has a right for %s already: change that one", role, name)})
		}
		e := d.Next().Entity(name)
		fields := slices.Concat(now.Value(crm.RightHidden).Set(), now.Value(crm.RightFixed).Set(), now.Value(crm.RightOnly).Set())
		if (e == nil || e.Secret) && (name != crm.EveryEntity || len(fields) > 0) {
			return d.Refuse(&crm.Error{Code: crm.CodeUnknownEntity, Item: name, Message: "a right is about an entity that there is, or about * for all others, which then names no fields"})
		}
		if attached[name] {
			return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: name, Message: "who may see or edit a record may do so with its files: give a right for the record's entity"})
		}
		if e != nil && (slices.Contains(directory, e.ID) || speakers[name] != nil && len(fields) > 0) {
			return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: name, Message: "everybody needs to see these records as they are, and sees only those that are about what he sees"})
		}
		for _, f := range fields {
			if e.Field(f) == nil || e.Field(f).ID < crm.FirstField {
				return d.Refuse(&crm.Error{Code: crm.CodeUnknownField, Item: f, Message: name + " has no such field that a right could be about"})
			}
		}
	}
	return nil
}
