package server

import (
	"context"
	"crypto/x509"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/webca"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/nodecert"
	"github.com/tradepost-crm/tradepost/server/webcert"
	"github.com/tradepost-crm/tradepost/store"
)

// webCAInterval is how often a node checks that its copy of the web CA's certificate is current.
const webCAInterval = 10 * time.Second

// webCerts connects a node to the cluster's web CA.
type webCerts struct{ n *Node }

func (w webCerts) listen() (err error) {
	n := w.n
	c := webcert.Config{Settings: n.settings, Env: n.env, Sign: w.signOwn}
	if n.replica != nil {
		c.Sign, c.Replica = w.request, true
	}
	if n.listener, err = listenHTTP(c); err == nil {
		n.problems.add(n.listener.Problem)
	}
	return err
}

func (w webCerts) policy(ctx context.Context, consistency crm.Consistency) (p webca.Policy, err error) {
	_, err = w.n.backend().Read(ctx, consistency, func(r *store.Reader) (err error) {
		p, err = webca.ReadPolicy(r)
		return err
	})
	p.Hosted = w.n.env.Hosted
	return p, err
}

func (w webCerts) signOwn(_ context.Context, host string, csr []byte) ([]byte, error) {
	if err := (webca.Policy{}).Check(webca.Node{Site: w.n.id.Site, Master: true, Host: host}); err != nil {
		return nil, err
	}
	return webca.Of(w.n.master.CA()).Sign(host, csr, w.n.env.Now())
}

// issue serves a replica at a master. It reads at the leader, so that a removal takes effect at once.
func (w webCerts) issue(ctx context.Context, id auth.Identity, r nodecert.WebRequest) (out nodecert.WebCerts, _ error) {
	p, err := w.policy(ctx, crm.Consistency{Level: crm.Leader})
	if err != nil {
		return out, err
	}
	ca := webca.Of(w.n.master.CA())
	root, err := ca.Certificate(p)
	if err != nil {
		return out, err
	}
	if out.CA = root.Raw; r.Host == "" {
		return out, nil
	}
	if err := p.Authorize(id, r.Host); err != nil {
		return out, err
	}
	w.n.log().Info("signing the web certificate of a replica", "peer", id, "name", r.Host)
	out.Cert, err = ca.Sign(r.Host, r.CSR, w.n.env.Now())
	return out, err
}

// request gets a replica's certificate. It spares the link a request that the masters would refuse.
func (w webCerts) request(ctx context.Context, host string, csr []byte) ([]byte, error) {
	if p, err := w.policy(ctx, app.Local); err == nil && w.n.replica.Ready() == nil {
		if err := p.Authorize(w.n.cert.Identity, host); err != nil {
			return nil, err
		}
	}
	return signAtMasters(w.n.renewer)(ctx, host, csr)
}

// ca returns the web CA's certificate. It is nil at a replica that has not received it.
func (w webCerts) ca(ctx context.Context) (*x509.Certificate, error) {
	if w.n.master == nil {
		return webcert.SavedCA(w.n.settings.Dir), nil
	}
	p, err := w.policy(ctx, app.Local)
	if err != nil {
		return nil, err
	}
	return webca.Of(w.n.master.CA()).Certificate(p)
}

// Run keeps [webcert.CAFile] current until ctx ends. A cluster without https URLs does not need the file.
func (w webCerts) Run(ctx context.Context) error {
	var saved *webca.Policy
	for delay := time.Second; concurrency.Sleep(ctx, delay); delay = min(2*delay, webCAInterval) {
		p, err := w.policy(ctx, app.Local)
		if err != nil || len(p.Nodes) == 0 || saved != nil && slices.Equal(saved.ExtraNames(), p.ExtraNames()) {
			continue
		}
		if err := w.saveCA(ctx); err != nil {
			w.n.log().Debug("failed to update the web CA's certificate; will retry", "error", err)
			continue
		}
		saved = &p
	}
	return nil
}

func (w webCerts) saveCA(ctx context.Context) error {
	if w.n.master != nil {
		ca, err := w.ca(ctx)
		if err != nil {
			return err
		}
		return webcert.SaveCA(w.n.settings.Dir, ca.Raw)
	}
	if w.n.upstreamAddr() == "" {
		return &crm.Error{Code: crm.CodeUnavailable, Message: "the node is offline"}
	}
	_, err := signAtMasters(w.n.renewer)(ctx, "", nil)
	return err
}

// signAtMasters returns a function that also saves the CA's certificate.
func signAtMasters(r *nodecert.Renewer) webcert.SignFunc {
	return func(ctx context.Context, host string, csr []byte) ([]byte, error) {
		certs, err := r.FetchWebCerts(ctx, nodecert.WebRequest{Host: host, CSR: csr})
		if err != nil {
			return nil, err
		}
		return certs.Cert, webcert.SaveCA(r.Dir, certs.CA)
	}
}

// fetchWebCert lets a replica that has just joined serve HTTPS at its first start, even offline. After a failure, the
// node asks again when it runs.
func fetchWebCert(ctx context.Context, s config.Settings, env config.Env) {
	if source := s.TLSSource(); source == config.TLSNone || source == config.TLSFiles {
		return
	}
	r, err := newLockedRenewer(s, env)
	if err == nil && r.Cert.Identity.Role == auth.RoleReplica {
		err = webcert.Fetch(ctx, webcert.Config{Settings: s, Env: env, Sign: signAtMasters(r), Replica: true})
	}
	if err != nil {
		env.Logger.Info("no certificate from the web CA yet", "error", err)
	}
}
