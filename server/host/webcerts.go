package host

import (
	"context"
	"crypto/x509"
	"net"
	"strings"

	"github.com/tradepost-crm/tradepost/app/webca"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/webcert"
)

// webCerts provides the certificates of a host and of its organizations. It opens no organization.
type webCerts struct{ h *Host }

func (w webCerts) wrap(lis net.Listener) (*webcert.Listener, error) {
	return webcert.Wrap(lis, webcert.Config{Settings: w.h.settings, Env: w.h.env, Names: w.names, Sign: w.sign})
}

// names lists only existing organizations, so a client cannot make the host order a certificate.
func (w webCerts) names() []string {
	names := []string{w.h.base.Hostname()}
	// Operators address one of several hosts by its machine's name.
	machine := "https://" + w.h.settings.Advertise.Sync
	if name := webca.Host(machine); name != "" && nodeurl.HasPublicName(machine) == nodeurl.HasPublicName(w.h.settings.URL) {
		names = append(names, name)
	}
	for _, o := range w.h.list() {
		names = append(names, o.name+"."+names[0])
	}
	return names
}

// sign is for a host on a private network. An organization uses its own web CA, which its users keep after a move.
func (w webCerts) sign(_ context.Context, name string, csr []byte) ([]byte, error) {
	if err := (webca.Policy{}).Check(webca.Node{Site: "host", Master: true, Host: name}); err != nil {
		return nil, err
	}
	ca, err := w.caOf(name)
	if err != nil {
		return nil, err
	}
	return webca.Of(ca).Sign(name, csr, w.h.env.Now())
}

func (w webCerts) caOf(name string) (*auth.CA, error) {
	if orgName, isOrg := strings.CutSuffix(name, "."+w.h.base.Hostname()); isOrg && !w.h.isOwnName(name) {
		o, err := w.h.find(orgName)
		if err != nil {
			return nil, err
		}
		return auth.LoadCA(o.nodeDir())
	}
	ca, err := auth.LoadCA(w.ownCADir())
	if auth.CodeOf(err) == auth.CodeCAMissing {
		if ca, err = auth.NewCA("host", w.h.env.Now(), w.h.env.Rand); err == nil {
			err = ca.WriteFiles(w.ownCADir())
		}
	}
	return ca, err
}

func (w webCerts) ownCADir() string { return w.h.settings.Path("ca") }

// ownCA returns the certificate of the web CA that signs the host's own name, or nil if it uses none.
func (w webCerts) ownCA(context.Context) (*x509.Certificate, error) {
	if w.h.settings.TLSSource() != config.TLSClusterCA {
		return nil, nil
	}
	ca, err := auth.LoadCA(w.ownCADir())
	if err != nil {
		return nil, err
	}
	return webca.Of(ca).Certificate(webca.Policy{})
}
