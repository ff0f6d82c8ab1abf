package server

import (
	"context"
	"crypto/x509"
	"time"

	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// renewCheckInterval is the interval between checks of whether the node's certificate is due for renewal.
const renewCheckInterval = time.Hour

// A certRenewer renews the node's certificate before it expires.
type certRenewer struct {
	cert        *auth.NodeCert
	ca          *x509.Certificate
	dir         string
	masterAddrs func() []string // returns the masters' sync addresses; used only by a replica
	env         config.Env
}

func newCertRenewer(n *Node) *certRenewer {
	r := &certRenewer{cert: n.cert, ca: n.ca, dir: n.settings.Dir, masterAddrs: n.masterAddrs, env: n.env}
	if n.replica != nil { // the masters may have moved since the node joined
		r.masterAddrs = n.replica.Upstreams
	}
	return r
}

// Run renews the node's certificate whenever it is due, until ctx ends.
func (r *certRenewer) Run(ctx context.Context) error {
	tick := time.NewTicker(renewCheckInterval)
	defer tick.Stop()
	for {
		if r.cert.RenewalDue(r.env.Now()) {
			if err := r.renew(ctx); err != nil {
				r.env.Logger.Warn("failed to renew the node certificate; will retry", "expires_at", r.cert.ExpiresAt(), "error", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// renew obtains a new certificate for the node's existing key. A master signs its own, and a replica
// requests one from a master.
func (r *certRenewer) renew(ctx context.Context) error {
	csr, err := auth.NewCSR(r.cert.Key)
	if err != nil {
		return err
	}
	der, err := r.sign(ctx, csr)
	if err != nil {
		return err
	}
	renewed, err := r.cert.WithRenewedCert(der, r.ca, r.env.Now())
	if err != nil {
		return err
	}
	// save before use: once the new certificate is in use, renewal is no longer due, so a failed save would
	// not be retried
	if err := auth.WriteNodeCert(r.dir, renewed); err != nil {
		return err
	}
	r.env.Logger.Info("renewed the node certificate", "expires_at", renewed.ExpiresAt())
	return r.cert.Renew(der, r.ca, r.env.Now())
}

func (r *certRenewer) sign(ctx context.Context, csr []byte) ([]byte, error) {
	if r.cert.Identity.Role == auth.RoleMaster {
		ca, err := auth.LoadCA(r.dir)
		if err != nil {
			return nil, err
		}
		return ca.Sign(csr, r.cert.Identity, r.env.Now(), auth.NodeCertTTL)
	}
	config := auth.ClientTLS(r.cert, r.ca, r.env.Now, auth.ExpectMaster, auth.ALPNJoin)
	resp, err := joinAnyMaster(ctx, r.masterAddrs(), config, &syncproto.Join{CSR: csr, Role: syncproto.RoleRenew}, r.env)
	if err != nil {
		return nil, err
	}
	return resp.Cert, nil
}
