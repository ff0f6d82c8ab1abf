package server

import (
	"cmp"
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// openSignIn sets up authentication for users and for portal customers.
func (n *Node) openSignIn() error {
	sessions, err := auth.LoadSessions(n.settings.DataPath(), n.settings.SignIn.IdleTimeout, n.settings.SignIn.MaxAge)
	if err != nil {
		return err
	}
	c := identity.Config{
		Node:      n.app.TrustedNode(app.SignIn),
		Sessions:  sessions,
		Passwords: n.env.Passwords,
		Domain:    n.settings.SignIn.Domain,
		Registry:  n.registry,
		Now:       n.env.Now,
		Clock:     n.clock,
	}
	if c.Keys = n.keys; n.id.Role != auth.RoleMaster {
		c.Branch, c.Unlock = n.id.Site, n.sealedKeys.UnlockAtSignIn
	}
	httpClient := egress.Client(config.Prefixes(n.settings.EgressAllow))
	for _, p := range n.settings.SignIn.OpenID {
		secret, err := config.OpenIDSecret(p.Name, p.SecretFile)
		if err != nil {
			return err
		}
		c.Providers = append(c.Providers, &identity.Provider{
			Name:         p.Name,
			Label:        cmp.Or(p.Label, p.Name),
			Issuer:       p.Issuer,
			ClientID:     p.ClientID,
			ClientSecret: secret,
			HTTP:         httpClient,
		})
	}
	n.authenticator = identity.New(c)
	customerSessions, err := auth.LoadSessions(n.settings.DataPath(datadir.PortalDir), n.settings.SignIn.IdleTimeout, n.settings.SignIn.MaxAge)
	if err != nil {
		return err
	}
	n.portal = identity.NewPortal(identity.PortalConfig{
		Node:      c.Node,
		Sessions:  customerSessions,
		Passwords: n.env.Passwords,
		Keys:      datadir.CustomerKeys(n.settings),
		Registry:  n.registry,
		Now:       n.env.Now,
	})
	return nil
}

// checkNotRevoked returns an error if a user's token does not have the user's current token generation, which
// changes with every revocation, or if the user may no longer sign in at this node. The token of a deactivated or
// deleted user passes the check, because that user has no permissions.
func (n *Node) checkNotRevoked(t auth.TokenEntry) error {
	if n.authenticator == nil || !access.NeedsAuthorization(t.Actor) || access.IsCustomer(t.Actor) {
		return nil
	}
	generation, err := n.authenticator.TokenGeneration(context.Background(), t.Actor)
	if crm.CodeOf(err) == crm.CodeForbidden {
		return &auth.Error{Code: auth.CodeTokenUnknown,
			Msg: "this token's user may no longer sign in at this site: " +
				"ask an administrator for a token for the user's own site or for a master"}
	}
	if err == nil && generation != "" && t.Generation != generation {
		err = &auth.Error{Code: auth.CodeTokenUnknown,
			Msg: "this token was revoked when its user set a password or was signed out everywhere, " +
				"or belongs to a previous user with the same email address: ask an administrator for a new one"}
	}
	return err
}

func (n *Node) authenticate(header string) (string, error) {
	t, err := n.tokens.Find(header)
	if err == nil {
		err = n.checkNotRevoked(t)
	}
	return t.Actor, err
}
