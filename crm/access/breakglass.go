package access

import (
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// BreakGlassOf returns the actor's break-glass grant that is active at the node, or nil if there is none.
// If node is 0, only grants that are valid at every node count.
func BreakGlassOf(v crm.View, actor string, node crm.NodeID, now time.Time) (*crm.Record, error) {
	e := v.Schema().EntityByID(crm.EntityBreakGlass)
	if e == nil || !NeedsAuthorization(actor) || IsCustomer(actor) {
		return nil, nil
	}
	for r, err := range v.Having(e, e.FieldByID(crm.BreakGlassUser), crm.TextValue(actor)) {
		if err != nil || crm.BreakGlassActive(r, now) && breakGlassValidAt(v.Schema(), r, node) {
			return r, err
		}
	}
	return nil, nil
}

// breakGlassValidAt reports whether the grant is valid at the node. A grant made at a branch is valid only at
// that node. It never gives full access, even if its role was later changed to have full access.
func breakGlassValidAt(s *crm.Schema, grant *crm.Record, node crm.NodeID) bool {
	site := grant.Cell(crm.BreakGlassSite)
	return site == nil || site.Stamp.Node == node && !grantsFullAccess(s, grant)
}

func grantsFullAccess(s *crm.Schema, grant *crm.Record) bool {
	return rolesOf(s, []string{grant.Value(crm.BreakGlassRole).Str()}, Read).fullAccess
}

// checkBreakGlass validates the mutation's changes to break-glass grants and their alerts. A grant is requested,
// takes effect at most once, and ends. Package decide ensures that it is never extended.
func checkBreakGlass(d *decide.Draft) error {
	for before, after := range d.Changes() {
		var err error
		switch {
		case after.Entity == crm.EntityReview && before != nil && !d.AtMaster() && before.Value(crm.ReviewCode).Str() == string(crm.CodeBreakGlass):
			err = forbid(d, "review", "break-glass access is reviewed at head office; close this alert at a master")
		case after.Entity != crm.EntityBreakGlass:
		case before == nil:
			err = checkBreakGlassRequest(d, after)
		default:
			err = checkBreakGlassChange(d, before, after)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func forbid(d *decide.Draft, item, message string) error {
	return d.Refuse(&crm.Error{Code: crm.CodeForbidden, Item: item, Message: message})
}

func checkBreakGlassRequest(d *decide.Draft, r *crm.Record) error {
	m, role, offline := d.Mutation(), r.Value(crm.BreakGlassRole).Str(), r.Value(crm.BreakGlassOffline).Bool()
	switch {
	case !RoleExists(d.Schema(), role):
		message := fmt.Sprintf("there is no role %q; `tradepost role list` lists the roles", role)
		return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: "role", Message: message})
	case NeedsAuthorization(m.Actor) && !sameActor(m.Actor, r.Value(crm.BreakGlassUser).Str()):
		return forbid(d, "user", "you can request break-glass access only for yourself")
	case r.Value(crm.BreakGlassUntil).Time().After(max(m.HLC, d.Now()).Time().Add(crm.MaxBreakGlass)):
		message := fmt.Sprintf("break-glass access lasts %d minutes at most", int(crm.MaxBreakGlass.Minutes()))
		return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: "until", Message: message})
	case !r.Value(crm.BreakGlassApprovedBy).IsNull():
		return forbid(d, "approved_by", "another user must approve the request")
	case offline && d.AtMaster():
		return forbid(d, "unapproved", "a request made at a master always needs approval")
	case offline && grantsFullAccess(d.Schema(), r):
		return forbid(d, "role", "full access always needs approval, even while offline; request a more limited role")
	}
	return nil
}

func checkBreakGlassChange(d *decide.Draft, before, after *crm.Record) error {
	changed := func(f crm.FieldID) bool { return !before.Value(f).Equal(after.Value(f)) }
	actor := d.Mutation().Actor
	switch {
	case before.Deleted || after.Deleted:
		return forbid(d, "break_glass", "a break-glass request is evidence and cannot be deleted; end it with `tradepost role break-glass end`")
	case changed(crm.BreakGlassOffline) || changed(crm.BreakGlassTicket): // a fill may set an immutable field that is empty
		return forbid(d, "break_glass", "a break-glass request cannot be changed; make a new request")
	case !changed(crm.BreakGlassApprovedBy):
		return nil
	case crm.BreakGlassGranted(before):
		return forbid(d, "approved_by", "the request was already granted; make a new request if more access is needed")
	case after.Value(crm.BreakGlassApprovedBy).Str() != actor,
		sameActor(actor, after.Value(crm.BreakGlassUser).Str()),
		sameActor(actor, after.Value(crm.FieldCreatedBy).Str()):
		return forbid(d, "approved_by", "another user must approve the request")
	}
	approver, err := Of(d.Before(), actor) // excludes break-glass roles, or two users could keep approving each other
	if err != nil {
		return err
	}
	if approver != nil {
		if allowed, err := approver.May(Edit, before); err != nil {
			return err
		} else if !allowed {
			return approver.refuse(d, before, approver.denialError(d.Schema().EntityByID(before.Entity), before, Edit))
		}
		if grantsFullAccess(d.Schema(), after) {
			return forbid(d, "role", "only a user with full access can approve a request for full access; ask an administrator")
		}
		if err := (managerScope{approver}).checkIndependent(d, after); err != nil {
			return err
		}
	}
	if !crm.BreakGlassActive(after, d.Now().Time()) {
		return forbid(d, "until", "the request has ended; make a new request")
	}
	return nil
}

func sameActor(a, b string) bool { return crm.FoldCase(a) == crm.FoldCase(b) }
