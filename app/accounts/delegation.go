package accounts

import (
	"context"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

// managedSite returns the site whose users the actor may manage at this node as a site manager, or "".
func managedSite(a *app.App, rd *store.Reader, actor string) (string, error) {
	site, err := access.ManagedSite(rd.Unscoped(), actor)
	if env := a.Env(); !rd.Restricted() || !env.Master && crm.FoldCase(env.Site) != crm.FoldCase(site) {
		return "", err
	}
	return site, err
}

// IsSiteManager reports whether the actor acts as a site manager at this node. The decision of each edit checks which
// users they may change.
func IsSiteManager(ctx context.Context, a *app.App, actor string) (bool, error) {
	var site string
	_, err := a.Read(ctx, app.Caller{Actor: actor}, app.Local, func(rd *store.Reader) (err error) {
		site, err = managedSite(a, rd, actor)
		return err
	})
	return site != "", err
}

// Delegation returns what a site manager may manage, or what an administrator may delegate.
func Delegation(rd *app.Reader, _ app.None) (api.Delegation, error) {
	out := api.Delegation{Roles: []string{}, Users: []string{}}
	if schema := rd.FullSchema(); !rd.Restricted() {
		for _, role := range slices.Sorted(maps.Keys(access.RoleSchemas(schema))) {
			if access.IsDelegable(schema, role) {
				out.Roles = append(out.Roles, role)
			}
		}
		return out, nil
	}
	site, err := managedSite(rd.App, rd.Reader, rd.Actor)
	if err != nil {
		return out, err
	}
	g, err := access.DelegationOf(rd.Unscoped(), site)
	if err != nil {
		return out, err
	}
	out.Site, out.Roles = site, append(out.Roles, g.Roles...)
	users, err := app.EntityOf(rd.Schema(), "user")
	if err != nil {
		return out, err
	}
	for user, err := range rd.Scan(users) {
		if err != nil {
			return out, err
		}
		if g.Covers(user) {
			out.Users = append(out.Users, rd.Disclose(users.Name, user.ID))
		}
	}
	return out, nil
}
