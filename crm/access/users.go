package access

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// checkUserChanges lets a branch change only the users that it manages. It ignores the actor, because a branch
// can claim any actor.
func checkUserChanges(d *decide.Draft) error {
	e := d.Schema().Entity("user")
	if e == nil {
		return nil
	}
	u := userEntity{e}
	if d.AtMaster() {
		return u.checkApprover(d)
	}
	for before, after := range d.Changes() {
		allowed, err := true, error(nil)
		switch after.Entity {
		case e.ID:
			allowed, err = u.branchMayChange(d, before, after)
		case crm.EntityCredential:
			allowed, err = u.branchMaySetCredential(d, before, after)
		}
		if err != nil {
			return err
		}
		if !allowed {
			return d.Refuse(&crm.Error{
				Code: crm.CodeForbidden,
				Item: d.Schema().EntityByID(after.Entity).Name,
				Message: "this change cannot be made at a branch, " +
					"which can only manage the users of its own site whose roles are limited to that site, " +
					"and cannot grant access; ask head office, or run the command against a master",
			})
		}
	}
	return nil
}

// A userEntity is the entity "user".
type userEntity struct{ *crm.Entity }

// branchMayChange reports whether the author's branch may make the change to a user. before is nil for a new
// user.
func (u userEntity) branchMayChange(d *decide.Draft, before, after *crm.Record) (bool, error) {
	if after.Merged() || u.grantsAccess(before, after) {
		return false, nil
	}
	if !u.Row(before).Value(field.Roles).Equal(u.Row(after).Value(field.Roles)) {
		g, err := DelegationOf(d.Before(), d.Site())
		if err == nil {
			err = g.check(d, before, after)
		}
		return err == nil, err
	}
	if managed, err := u.isManagedByBranch(d, after); managed || err != nil {
		return managed, err
	}
	// An import may add staff who have no role and whose office is not a site. They cannot sign in, and the node
	// that added them may correct them.
	created := after.Cell(crm.FieldCreatedAt)
	if created == nil || created.Stamp.Node != d.Mutation().Node || u.Row(after).Has(field.Roles) {
		return false, nil
	}
	site, sites := u.Row(after).Value(field.Site), d.Schema().EntityByID(crm.EntitySite)
	if site.IsNull() {
		return true, nil
	}
	other, err := d.Lookup(sites, sites.FieldByID(crm.SiteName), site)
	return other == nil, err
}

// grantsAccess reports whether a change to a user can give them access, now or when they get a role.
func (u userEntity) grantsAccess(before, after *crm.Record) bool {
	if before != nil && before.Deleted && !after.Deleted {
		return true
	}
	return slices.ContainsFunc(identityFields, func(name string) bool {
		v := u.Row(after).Value(name)
		switch {
		case name == field.SignedOut: // decide.Decide allows this time only to increase, so a sign-out cannot be undone
			return false
		case name == field.Roles: // a Delegation decides
			return false
		case before == nil:
			return !v.IsNull() && name != field.Email && name != field.Site && name != field.Active
		case name == field.Active && !v.IsNull() && !v.Bool(): // a branch may lock a user out, but not let one back in
			return false
		}
		return !v.Equal(u.Row(before).Value(name))
	})
}

func (u userEntity) branchMaySetCredential(d *decide.Draft, before, credential *crm.Record) (bool, error) {
	if before != nil && credential.Deleted && crm.UsesRecoveryCode(d.Mutation().Intent, before) {
		return true, nil
	}
	id, _ := crm.ParseRecordID(credential.Value(crm.CredentialUser).Str()) // no user has the zero ID
	user, err := d.Record(u.ID, id)
	if user == nil || err != nil {
		return false, err
	}
	return u.isManagedByBranch(d, user)
}

// isManagedByBranch reports whether the user belongs to the author's site and has no access beyond it.
func (u userEntity) isManagedByBranch(d *decide.Draft, user *crm.Record) (bool, error) {
	if crm.FoldCase(u.Row(user).Text(field.Site)) != crm.FoldCase(d.Site()) {
		return false, nil
	}
	return IsLimitedToSite(d.Before(), u.Row(user), d.Now().Time())
}

// IsLimitedToSite reports whether none of a user's roles, including a break-glass role, gives access beyond their
// site. v must not be restricted.
func IsLimitedToSite(v crm.View, user crm.Row, now time.Time) (bool, error) {
	reachesBeyondSite := func(role string) bool { return ReachesBeyondSite(v.Schema(), role) }
	if slices.ContainsFunc(user.Value(field.Roles).Set(), reachesBeyondSite) {
		return false, nil
	}
	breakGlass, err := BreakGlassOf(v, user.Text(field.Email), 0, now)
	return breakGlass == nil || !reachesBeyondSite(breakGlass.Value(crm.BreakGlassRole).Str()), err
}

// checkApprover refuses the approval of a break-glass role with access beyond one site, if the approver's
// credentials were set at a branch. Otherwise that branch could sign in at a master as both the requester and the
// approver.
func (u userEntity) checkApprover(d *decide.Draft) error {
	for before, after := range d.Changes() {
		if after.Entity != crm.EntityBreakGlass || !hasUniqueEmail(u.Entity) {
			continue
		}
		approver := after.Value(crm.BreakGlassApprovedBy)
		approves := !approver.IsNull() && (before == nil || !before.Value(crm.BreakGlassApprovedBy).Equal(approver))
		if !approves || !ReachesBeyondSite(d.Schema(), after.Value(crm.BreakGlassRole).Str()) {
			continue
		}
		user, err := d.Lookup(u.Entity, u.Field(field.Email), crm.EmailValue(d.Mutation().Actor))
		if err != nil {
			return err
		}
		if user != nil && crm.GenerationOf(user).SetAtBranch {
			const message = "you cannot approve a role that reaches beyond one site, " +
				"because one of your sign-in methods was set at a branch; ask an administrator to approve it"
			return d.Refuse(&crm.Error{Code: crm.CodeForbidden, Item: "approved_by", Message: message})
		}
	}
	return nil
}

// ReachesBeyondSite reports whether a role gives a user access beyond the user's own site. That is the case if it
// allows reading records in all territories, accessing system records other than break-glass grants, or editing
// other users.
func ReachesBeyondSite(s *crm.Schema, role string) bool {
	r := rolesOf(s, []string{role}, Read)
	return r.fullAccess || slices.ContainsFunc(s.Entities, func(e *crm.Entity) bool {
		switch g := r.grants[e.ID]; {
		case g.inherited || g.referenceSpec != nil || e.ID == crm.EntityBreakGlass:
			return false
		case e.Name == "user":
			return max(g.levels[Edit], g.levels[Delete]) >= Territory
		case e.System:
			return max(g.levels[Create], g.levels[Edit], g.levels[Delete]) != None || g.levels[Read] != None && !slices.Contains(publicSystemEntities, e.ID)
		default:
			return e.Home != crm.HomeShared && g.levels[Read] == All
		}
	})
}
