package access

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/revocation"
)

// IsDelegable reports whether head office may let a site assign the role. It must exist, and give no authority over
// other sites, company settings or other users' access.
func IsDelegable(s *crm.Schema, role string) bool {
	if role == Manager || role == Customer || !RoleExists(s, role) || ReachesBeyondSite(s, role) {
		return false
	}
	grants := rolesOf(s, []string{role}, Read).grants
	return !slices.ContainsFunc(s.Entities, func(e *crm.Entity) bool {
		levels := grants[e.ID].levels
		write := max(levels[Create], levels[Edit], levels[Delete])
		if e.System {
			return e.ID == crm.EntityBreakGlass && write > Own
		}
		return e.Scope == crm.ScopeCompany && write != None || e.Scope == crm.ScopeSite && write == All
	})
}

// checkDelegatedRoles refuses to add a role that is not delegable to a site's list.
func checkDelegatedRoles(d *decide.Draft) error {
	for before, after := range d.Changes() {
		if after.Entity != crm.EntitySite || d.Mutation().Intent == crm.IntentLoad { // an archive's roles may follow its sites
			continue
		}
		for _, role := range after.Value(crm.SiteDelegatedRoles).Set() {
			isNew := before == nil || !slices.Contains(before.Value(crm.SiteDelegatedRoles).Set(), role)
			if isNew && !IsDelegable(d.Schema(), role) {
				message := fmt.Sprintf("the role %q cannot be delegated: it must exist, "+
					"and give no access to other sites, company settings or the management of users", crm.Clip(role))
				return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: field.DelegatedRoles, Message: message})
			}
		}
	}
	return nil
}

// A Delegation is the authority over its own users that head office has given a site. See
// docs/internals/design/0080-site-managers.md.
type Delegation struct {
	Site  string
	Roles []string // the delegated roles that are still delegable

	view  crm.View
	users *crm.Entity
}

// DelegationOf returns the delegation of the site with that name. v must not be restricted.
func DelegationOf(v crm.View, site string) (Delegation, error) {
	g := Delegation{Site: site, view: v, users: v.Schema().Entity("user")}
	r, err := crm.SiteByName(v, site)
	if r != nil {
		isRefused := func(role string) bool { return !IsDelegable(v.Schema(), role) }
		g.Roles = slices.DeleteFunc(slices.Clone(r.Value(crm.SiteDelegatedRoles).Set()), isRefused)
	}
	return g, err
}

// Why a site may not change a user.
const (
	notDelegated = "head office has not delegated all of this user's roles to your site; ask head office"
	otherSite    = "you can manage only the users of your own site; ask head office"
	beyondSite   = "this user has access beyond your site, so only head office can make this change"
	dismissed    = "only head office can give access back to this user"
)

// Covers reports whether the user's site, roles and sign-in sites are within the delegation. An edit is also refused
// if the user has access beyond the site in another way.
func (g Delegation) Covers(user *crm.Record) bool { return g.exclusion(user) == "" }

func (g Delegation) exclusion(user *crm.Record) string {
	row := g.users.Row(user)
	isOther := func(role string) bool { return !slices.Contains(g.Roles, role) }
	switch {
	case !g.isLocal(user):
		return otherSite
	case len(g.Roles) == 0 || slices.ContainsFunc(row.Value(field.Roles).Set(), isOther):
		return notDelegated
	case row.Has(field.SigninSites):
		return beyondSite
	}
	return ""
}

func (g Delegation) isLocal(user *crm.Record) bool { return g.users.BelongsToSite(user.Value, g.Site) }

// check refuses a change to a user's roles or credentials that exceeds the delegation. before is nil for a new user.
func (g Delegation) check(d *decide.Draft, before, after *crm.Record) error {
	if reason := cmp.Or(g.exclusion(cmp.Or(before, after)), g.exclusion(after)); reason != "" {
		return forbid(d, g.users.Name, reason)
	}
	if was, err := g.wasDismissed(d, before, after); was || err != nil {
		return cmp.Or(err, forbid(d, g.users.Name, dismissed))
	}
	if before != nil && g.gainsRole(before, after) {
		// An edit lists all roles, so it would bring back one that was removed concurrently.
		if c := before.Cell(g.users.Field(field.Roles).ID); c != nil && !c.Stamp.Derived() && !d.Saw(c.Stamp) {
			return forbid(d, field.Roles, "head office changed this user's roles at the same time; check them and try again")
		}
	}
	if reaches, err := g.reachesBeyond(d, after); reaches || err != nil {
		return cmp.Or(err, forbid(d, g.users.Name, beyondSite))
	}
	return nil
}

func (g Delegation) gainsRole(before, after *crm.Record) bool {
	isNew := func(role string) bool { return !slices.Contains(g.users.Row(before).Value(field.Roles).Set(), role) }
	return slices.ContainsFunc(g.users.Row(after).Value(field.Roles).Set(), isNew)
}

// wasDismissed reports whether the user is deactivated or deleted, or lost their last role at head office. For a user who
// never had a role, it reports whether the email address was another user's.
func (g Delegation) wasDismissed(d *decide.Draft, before, after *crm.Record) (bool, error) {
	if before != nil {
		row, roles := g.users.Row(before), before.Cell(g.users.Field(field.Roles).ID)
		switch created := before.Cell(crm.FieldCreatedAt); {
		case before.Deleted || isDeactivated(row):
			return true, nil
		case row.Has(field.Roles):
			return false, nil
		case roles != nil && created != nil && roles.Stamp != created.Stamp:
			node, err := nodeRecord(g.view, roles.Stamp.Node)
			isOwn := d.AtMaster() && sameActor(roles.Stamp.Actor, d.Mutation().Actor)
			if err != nil || isMaster(node) && !isOwn {
				return true, err
			}
		}
	}
	email := g.users.Row(after).Text(field.Email)
	isOther := func(r *crm.Record) bool { return r.ID != after.ID }
	renamed, err := countHaving(g.view, g.users.Name, field.FormerEmails, crm.ChoicesValue(crm.FoldCase(email)), isOther)
	if renamed > 0 || err != nil {
		return true, err
	}
	deletions, err := revocation.About(g.view, revocation.AddressID(email))
	return slices.ContainsFunc(deletions, func(v revocation.Revocation) bool { return !v.Lifted }), err
}

func isDeactivated(user crm.Row) bool { return user.Value(field.Active).Equal(crm.BoolValue(false)) }

// reachesBeyond reports whether the user, signed in at a master, would have access beyond the site in another way than by
// a role: by break-glass access, a share, or what they, their team or their predecessors own.
func (g Delegation) reachesBeyond(d *decide.Draft, user *crm.Record) (bool, error) {
	row := g.users.Row(user)
	if grant, err := BreakGlassOf(g.view, row.Text(field.Email), d.Mutation().Node, d.Now().Time()); grant != nil || err != nil {
		return true, err
	}
	s := &Scope{view: g.view, actor: row.Text(field.Email), user: user.ID, team: row.Text(field.Team), site: g.Site}
	if err := s.loadShares(); err != nil {
		return false, err
	}
	for ref := range s.shares {
		r, err := g.view.Record(ref.Entity, ref.ID)
		held := !d.Optimistic() // a branch lacks the records of other territories
		if r != nil {
			held, err = s.HoldsTerritory(r.Territory)
		}
		if !held || err != nil {
			return true, err
		}
	}
	owners := []*crm.Record{user}
	add := func(r *crm.Record) bool {
		if !slices.ContainsFunc(owners, func(o *crm.Record) bool { return o.ID == r.ID }) {
			owners = append(owners, r)
		}
		return true
	}
	for i := 0; i < len(owners); i++ {
		if _, err := countHaving(g.view, g.users.Name, field.Successor, crm.LinkValue(owners[i].ID), add); err != nil {
			return false, err
		}
	}
	if _, err := countHaving(g.view, g.users.Name, field.Team, row.Value(field.Team), add); err != nil {
		return false, err
	}
	for _, owner := range owners {
		if owns, err := g.ownsBeyond(s, owner, d.Optimistic()); owns || err != nil || !g.isLocal(owner) {
			return true, err
		}
	}
	return false, nil
}

// ownsBeyond reports whether a user of another site reports to owner, or owner owns a record in a territory that the
// site of s does not hold. A branch can tell only the first.
func (g Delegation) ownsBeyond(s *Scope, owner *crm.Record, atBranch bool) (bool, error) {
	id := crm.LinkValue(owner.ID)
	isRemote := func(r *crm.Record) bool { return !g.isLocal(r) }
	if n, err := countHaving(g.view, g.users.Name, field.Owner, id, isRemote); n > 0 || err != nil || atBranch {
		return n > 0, err
	}
	for _, e := range g.view.Schema().Entities {
		if f := e.Field(field.Owner); f == nil || f.Target != g.users.Name || e.Home == crm.HomeShared || referenceSpecs[e.Name] != nil {
			continue
		}
		var heldErr error
		n, err := countHaving(g.view, e.Name, field.Owner, id, func(r *crm.Record) bool {
			held, err := s.HoldsTerritory(r.Territory)
			heldErr = cmp.Or(heldErr, err)
			return !held
		})
		if n > 0 || err != nil {
			return true, cmp.Or(err, heldErr)
		}
	}
	return false, nil
}
