package server

import (
	"context"
	"crypto/x509"
	"errors"
	"time"

	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/syncproto"
)

const (
	// renewEvery is the time between two looks at how old the node's certificate is.
	renewEvery = time.Hour
	// renewTimeout bounds what a renewal may take.
	renewTimeout = time.Minute
)

// A certRenewer renews the node's certificate before it expires.
type certRenewer struct {
	cert    *auth.Node
	ca      *x509.Certificate
	dir     string
	masters func() []string // sync addresses, for a replica
	env     config.Env
}

func (n *Node) certRenewer() *certRenewer {
	return &certRenewer{cert: n.cert, ca: n.ca, dir: n.set.Dir, masters: n.masters, env: n.env}
}

// Run renews the node's certificate in time, until ctx ends.
func (r *certRenewer) Run(ctx context.Context) error {
	tick := time.NewTicker(renewEvery)
	defer tick.Stop()
	for {
		if r.cert.Due(r.env.Now()) {
			if err := r.renew(ctx); err != nil {
				r.env.Logger.Warn("the node's certificate was not renewed; it will be tried again", "ends", r.cert.Ends(), "error", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// renew gets the node a new certificate for its key: a master signs its own, and a replica asks one.
func (r *certRenewer) renew(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, renewTimeout)
	defer cancel()
	csr, err := auth.NewRequest(r.cert.Key)
	if err != nil {
		return err
	}
	der, err := r.signed(ctx, csr)
	if err != nil {
		return err
	}
	next, err := r.cert.Renewed(der, r.ca, r.env.Now())
	if err != nil {
		return err
	}
	if err := auth.WriteNode(r.dir, next); err != nil { // first: one that is shown is not due any more
		return err
	}
	r.env.Logger.Info("the node's certificate was renewed", "ends", next.Ends())
	return r.cert.Renew(der, r.ca, r.env.Now())
}

func (r *certRenewer) signed(ctx context.Context, csr []byte) ([]byte, error) {
	if r.cert.Identity.Role == auth.RoleMaster {
		ca, err := auth.LoadCA(r.dir)
		if err != nil {
			return nil, err
		}
		return ca.Sign(csr, r.cert.Identity, r.env.Now(), auth.NodeCertTTL)
	}
	config := auth.ClientTLS(r.cert, r.ca, r.env.Now, auth.ExpectMaster, auth.ALPNJoin)
	errs := []error{errors.New("no master could sign the node's certificate")}
	for _, addr := range r.masters() {
		got, err := askAt(ctx, addr, config, &syncproto.Join{CSR: csr, Role: syncproto.RoleRenew}, r.env)
		if err == nil {
			return got.Cert, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}
