package server

import (
	"cmp"
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/server/config"
)

// openGate opens the way in for people.
func (n *Node) openGate() error {
	sessions, err := auth.LoadSessions(n.set.DataPath(), n.set.SignIn.Idle, n.set.SignIn.Most)
	if err != nil {
		return err
	}
	c := identity.Config{Node: n.app.Trusted(app.SignIn), Sessions: sessions, Domain: n.set.SignIn.Domain, Registry: n.registry, Now: n.env.Now}
	outside := egress.Client(config.Prefixes(n.set.EgressAllow))
	for _, p := range n.set.SignIn.OpenID {
		secret, err := config.OpenIDSecret(p.Name, p.SecretFile)
		if err != nil {
			return err
		}
		c.Providers = append(c.Providers, &identity.Provider{Name: p.Name, Label: cmp.Or(p.Label, p.Name), Issuer: p.Issuer, ClientID: p.ClientID, ClientSecret: secret, HTTP: outside})
	}
	n.gate = identity.New(c)
	customers, err := auth.LoadSessions(n.set.DataPath("portal"), n.set.SignIn.Idle, n.set.SignIn.Most)
	if err != nil {
		return err
	}
	n.portal = identity.NewPortal(identity.PortalConfig{Node: c.Node, Sessions: customers, Keys: &auth.CustomerKeys{Dir: n.set.DataPath("portal", "customers")}, Registry: n.registry, Now: n.env.Now})
	return nil
}

// standing returns the error of a user's token that is from before he was signed out everywhere.
func (n *Node) standing(t auth.TokenEntry) error {
	if n.gate == nil || !access.Asks(t.Actor) || access.IsCustomer(t.Actor) {
		return nil
	}
	at, err := n.gate.SignedOut(context.Background(), t.Actor)
	if err == nil && t.Created.Before(at) {
		err = &auth.Error{Code: auth.CodeTokenUnknown, Msg: "this token is from before its user was signed out everywhere, or was somebody else's who had the same address: ask an administrator for a new one"}
	}
	return err
}
