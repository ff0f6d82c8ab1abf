package access

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// Manager is the role that makes a user a manager of their own site.
const Manager = "manager"

// IsSiteManager reports whether user is an active user who belongs to the named site and has the role [Manager].
// Break-glass roles and other sign-in sites do not count. user may be nil.
func IsSiteManager(s *crm.Schema, user *crm.Record, site string) bool {
	if user == nil || user.Deleted || user.Loading() || site == "" {
		return false
	}
	row := s.Entity("user").Row(user)
	return !isDeactivated(row) &&
		crm.FoldCase(row.Text(field.Site)) == crm.FoldCase(site) &&
		slices.Contains(row.Value(field.Roles).Set(), Manager)
}

// ManagedSite returns the name of the site of which the actor is a manager, or "". v must not be restricted.
func ManagedSite(v crm.View, actor string) (string, error) {
	users := v.Schema().Entity("user")
	user, err := (&Scope{view: v}).userOf(users, actor)
	if site := users.Row(user).Text(field.Site); IsSiteManager(v.Schema(), user, site) {
		return site, nil
	}
	return "", err
}

var (
	// managedFields are the fields of an existing user that a site manager may set.
	managedFields = []string{field.Roles, field.Active, field.SignedOut}
	// colleagueFields are those of a new user.
	colleagueFields = []string{
		field.Email, field.Name, field.Site, field.Roles, field.Active,
		field.Title, field.Department, field.Phone, field.Locale, field.TimeZone, field.ClockChanges,
	}
)

// A managerScope adds what a site manager may do to the scope of their roles.
type managerScope struct{ *Scope }

// isManagerOp reports whether the actor is a site manager, and op is of a kind that they may make. r is nil for a new record.
func (s managerScope) isManagerOp(op *crm.Op, r *crm.Record) (bool, error) {
	e := s.view.Schema().EntityByID(op.Entity)
	setsOnly := func(names []string) bool {
		return !slices.ContainsFunc(op.Cells, func(c crm.Input) bool {
			f := e.FieldByID(c.Field)
			return f == nil || !slices.Contains(names, f.Name) && (r != nil || !c.Value.IsNull())
		})
	}
	ok := false
	switch {
	case op.Entity == crm.EntityCredential:
		kind := op.Draft().Value(crm.CredentialKind).Str()
		ok = op.Kind == crm.OpDelete || op.Kind == crm.OpCreate && (kind == "password" || kind == "invitation")
	case e == nil || e.Name != "user":
	case r == nil:
		ok = op.Kind == crm.OpCreate && setsOnly(colleagueFields)
	case op.Kind == crm.OpPatch || op.Kind == crm.OpSetAdd || op.Kind == crm.OpSetRemove:
		ok = len(op.Cells) > 0 && setsOnly(managedFields)
	}
	if !ok {
		return false, nil
	}
	site, err := ManagedSite(s.view, s.actor)
	return site != "", err
}

// authorizeManager checks the users that the ops of a site manager are about.
func (s managerScope) authorizeManager(d *decide.Draft) error {
	if !slices.Contains(s.names, Manager) {
		return nil
	}
	checked := map[crm.RecordID]bool{}
	for _, op := range d.Mutation().Ops {
		r, err := s.targetRecord(&op)
		if err != nil {
			return err
		}
		ok, err := s.isManagerOp(&op, r)
		if ok && !s.changesOwnProfile(&op, r) {
			if user := userIDOf(cmp.Or(r, op.Draft())); !checked[user] {
				checked[user], err = true, s.checkManagedUser(d, user)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// userIDOf returns the ID of a user, or of a credential's user.
func userIDOf(r *crm.Record) crm.RecordID {
	if r.Entity != crm.EntityCredential {
		return r.ID
	}
	id, _ := crm.ParseRecordID(r.Value(crm.CredentialUser).Str()) // no user has the zero ID
	return id
}

func (s managerScope) checkManagedUser(d *decide.Draft, id crm.RecordID) error {
	g, err := DelegationOf(s.view, s.site)
	before, beforeErr := s.view.Record(g.users.ID, id)
	after, afterErr := d.Record(g.users.ID, id)
	if err := cmp.Or(err, beforeErr, afterErr); err != nil {
		return err
	}
	if after == nil || !g.isLocal(after) {
		return forbid(d, g.users.Name, otherSite)
	}
	// A branch's deactivation stands even if the delegation has ended, because a refusal would let the user back in.
	ops := d.Mutation().Ops
	onlyDeactivates := len(ops) == 1 && len(ops[0].Cells) == 1 && ops[0].Entity == g.users.ID &&
		isDeactivated(g.users.Row(ops[0].Draft()))
	if onlyDeactivates && !d.AtMaster() && !d.Optimistic() {
		return nil
	}
	return g.check(d, before, after)
}

// checkIndependent refuses the approval of a break-glass request that the approver, as a site manager, may have made
// in the name of a user whose password they had set.
func (s managerScope) checkIndependent(d *decide.Draft, request *crm.Record) error {
	users := d.Schema().Entity("user")
	user, err := s.userOf(users, request.Value(crm.BreakGlassUser).Str())
	if user == nil || !slices.Contains(s.names, Manager) || !users.BelongsToSite(user.Value, s.site) {
		return err
	}
	site, err := crm.SiteByName(s.view, s.site)
	if site == nil || site.Cell(crm.SiteDelegatedRoles) == nil || !crm.GenerationOf(user).SetAtBranch {
		return err
	}
	g, err := DelegationOf(s.view, s.site)
	if err != nil || slices.Contains(g.Roles, request.Value(crm.BreakGlassRole).Str()) {
		return err
	}
	return forbid(d, field.ApprovedBy, "you cannot approve this role for a user whose password you can reset; ask an administrator")
}

// reportSiteChanges tells the administrators what a branch or a site manager did to the access of a user.
func reportSiteChanges(d *decide.Draft, restricted bool) error {
	users, actor := d.Schema().Entity("user"), d.Mutation().Actor
	if users == nil || d.Optimistic() || d.AtMaster() && !restricted {
		return nil
	}
	for before, after := range d.Changes() {
		if after.Entity != users.ID && (after.Entity != crm.EntityCredential || before != nil) {
			continue
		}
		user, err := d.Record(users.ID, userIDOf(after))
		if err != nil {
			return err
		}
		was, now := users.Row(before), users.Row(user)
		roles := strings.Join(now.Value(field.Roles).Set(), ", ")
		subject := fmt.Sprintf("%s (%s)", now.Text(field.Email), now.Text(field.Site))
		report := func(format string, args ...any) { // the web app translates each format as a whole
			d.AlertAdmins(crm.CodeUserChangedAtSite, user, fmt.Sprintf(format, args...))
		}
		switch {
		case after.Entity == crm.EntityCredential:
			// The first invitation of a new colleague needs no second alert.
			isFirst := crm.GenerationOf(user).Latest == "" && sameActor(actor, user.Value(crm.FieldCreatedBy).Str())
			if !isFirst && !sameActor(actor, now.Text(field.Email)) {
				report("%s reset the password of %s.", actor, subject)
			}
		case before == nil:
			if roles != "" {
				report("%s added the user %s with the roles %s.", actor, subject, roles)
			} else if restricted {
				report("%s added the user %s without a role.", actor, subject)
			}
		default:
			switch oldRoles := strings.Join(was.Value(field.Roles).Set(), ", "); {
			case oldRoles == roles:
			case oldRoles == "":
				report("%s gave the roles %s to %s.", actor, roles, subject)
			case roles == "":
				report("%s removed the roles %s from %s.", actor, oldRoles, subject)
			default:
				report("%s changed the roles of %s from %s to %s.", actor, subject, oldRoles, roles)
			}
			if isDeactivated(now) && !isDeactivated(was) {
				report("%s deactivated the user %s.", actor, subject)
			}
		}
	}
	return nil
}
