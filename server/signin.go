package server

import (
	"cmp"
	"context"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/egress"
)

// SignIn says how people sign in at the node.
type SignIn struct {
	Domain string        `yaml:"domain"` // parent domain of all nodes' names, as example.com; empty: passkeys are each for one node
	Idle   time.Duration `yaml:"idle"`   // a session ends when nothing happened for so long; default 30m
	Most   time.Duration `yaml:"most"`   // and so long after it began; default 12h
	OpenID []OpenID      `yaml:"openid"` // providers that vouch for people
}

// OpenID is a provider. Its callback address is https://NODE/signin/openid/NAME/callback.
type OpenID struct {
	Name       string `yaml:"name"`        // in addresses: letters, digits and hyphens
	Label      string `yaml:"label"`       // on the button; default: the name
	Issuer     string `yaml:"issuer"`      // address by which the provider is known
	ClientID   string `yaml:"client_id"`   // that it has given to this cluster
	SecretFile string `yaml:"secret_file"` // file with the client secret
}

var providerName = regexp.MustCompile(`^[a-z0-9-]{1,40}$`)

func (s *SignIn) validate() error {
	if strings.ContainsAny(s.Domain, ":/ ") {
		return badSetting("sign_in.domain", "%q is not a domain such as example.com", s.Domain)
	}
	if s.Idle < time.Minute || s.Most < s.Idle {
		return badSetting("sign_in.idle", "%v is not from 1m to sign_in.most, which is %v", s.Idle, s.Most)
	}
	for _, p := range s.OpenID {
		if !providerName.MatchString(p.Name) {
			return badSetting("sign_in.openid", "%q cannot name a provider: use small letters, digits and hyphens", p.Name)
		}
		if u, err := url.Parse(p.Issuer); err != nil || u.Host == "" || p.ClientID == "" || p.SecretFile == "" {
			return badSetting("sign_in.openid", "%s needs an issuer such as https://accounts.example.com, a client_id and a secret_file", p.Name)
		}
	}
	return nil
}

// openGate opens the way in for people.
func (n *Node) openGate() error {
	sessions, err := auth.LoadSessions(n.set.data(), n.set.SignIn.Idle, n.set.SignIn.Most)
	if err != nil {
		return err
	}
	c := identity.Config{Node: n.app.Trusted(app.SignIn), Sessions: sessions, Domain: n.set.SignIn.Domain, Registry: n.registry, Now: n.env.Now}
	outside := egress.Client(ranges(n.set.EgressAllow))
	for _, p := range n.set.SignIn.OpenID {
		secret, err := openIDSecret(p.Name, p.SecretFile)
		if err != nil {
			return err
		}
		c.Providers = append(c.Providers, &identity.Provider{Name: p.Name, Label: cmp.Or(p.Label, p.Name), Issuer: p.Issuer, ClientID: p.ClientID, ClientSecret: secret, HTTP: outside})
	}
	n.gate = identity.New(c)
	customers, err := auth.LoadSessions(n.set.data("portal"), n.set.SignIn.Idle, n.set.SignIn.Most)
	if err != nil {
		return err
	}
	n.portal = identity.NewPortal(identity.PortalConfig{Node: c.Node, Sessions: customers, Keys: &auth.CustomerKeys{Dir: n.set.data("portal", "customers")}, Registry: n.registry, Now: n.env.Now})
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

func openIDSecret(provider, file string) (string, error) {
	secret, err := os.ReadFile(file)
	if err != nil {
		return "", badSetting("sign_in.openid", "the secret of %s cannot be read: %v", provider, err)
	}
	return strings.TrimSpace(string(secret)), nil
}
