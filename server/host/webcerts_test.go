package host

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"testing"

	"github.com/tradepost-crm/tradepost/app/webca"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/test/acmetest"
)

// startWithHTTPS runs a host with the organization acme, and returns its operator's client.
func startWithHTTPS(t *testing.T, s config.Settings, env config.Env) (*Host, *client.Client) {
	h := must(Open(s, env))
	background(t, func(ctx context.Context) error {
		defer h.Close()
		return h.Run(ctx)
	})
	operator := clientOf("https://"+h.web.Addr().String(), s.Dir)
	operator.HTTP = servertest.HTTPSClient(t, s.Dir)
	must(operator.Orgs().Create(t.Context(), api.NewOrg{Name: "acme", Admin: "ana@example.com"}))
	return h, operator
}

func verifyName(h *Host, name string, roots *x509.CertPool) error {
	return errOf(servertest.Handshake(h.web.Addr().String(), &tls.Config{ServerName: name, RootCAs: roots}))
}

func TestACME_CoversOnlyExistingOrganizations(t *testing.T) {
	t.Parallel()
	s, env := newSettings(t), quiet
	servertest.WithHTTPS("crm.example.com")(&s, &env)
	pebble := acmetest.Start(t, acmetest.Config{TLSPort: nodeurl.Port(s.URL)})
	s.ACME.Directory, env.ACMERoots = pebble.Directory, pebble.Roots
	names := []string{"unknown.crm.example.com", "crm.example.com", "acme.crm.example.com"}
	for _, name := range names {
		pebble.AddName(t, name, "127.0.0.1")
	}
	h, _ := startWithHTTPS(t, s, env)
	for _, name := range names[1:] {
		servertest.Eventually(t, func() error { return verifyName(h, name, pebble.Roots) })
		if verifyName(h, names[0], pebble.Roots) == nil {
			t.Error("a name without an organization has a certificate")
		}
	}
}

func TestWebCA_OrganizationOnAPrivateHostUsesItsOwn(t *testing.T) {
	t.Parallel()
	s, env := newSettings(t), quiet
	servertest.WithHTTPS("crm.internal")(&s, &env)
	h, operator := startWithHTTPS(t, s, env)
	hostRoots, orgRoots := x509.NewCertPool(), x509.NewCertPool()
	hostRoots.AppendCertsFromPEM(must(operator.Diagnostics().WebCA(t.Context())))
	check(t, verifyName(h, "crm.internal", hostRoots))
	ca := must(auth.LoadCA(must(h.find("acme")).nodeDir()))
	orgRoots.AddCert(must(webca.Of(ca).Certificate(webca.Policy{})))
	servertest.Eventually(t, func() error { return verifyName(h, "acme.crm.internal", orgRoots) })
}
