package server

import (
	"context"
	"errors"
	"time"

	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/syncproto"
)

const (
	// renewEvery is the time between two looks at how old the node's certificate is.
	renewEvery = time.Hour
	// renewTimeout bounds what a renewal may take.
	renewTimeout = time.Minute
)

// keepCertificate renews the node's certificate in time, until ctx ends.
func (n *Node) keepCertificate(ctx context.Context) error {
	tick := time.NewTicker(renewEvery)
	defer tick.Stop()
	for {
		if n.cert.Due(n.env.Now()) {
			if err := n.renew(ctx); err != nil {
				n.log().Warn("the node's certificate was not renewed; it will be tried again", "ends", n.cert.Ends(), "error", err)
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
func (n *Node) renew(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, renewTimeout)
	defer cancel()
	csr, err := auth.NewRequest(n.cert.Key)
	if err != nil {
		return err
	}
	der, err := n.signed(ctx, csr)
	if err != nil {
		return err
	}
	next, err := n.cert.Renewed(der, n.ca, n.env.Now())
	if err != nil {
		return err
	}
	if err := auth.WriteNode(n.set.Dir, next); err != nil { // first: one that is shown is not due any more
		return err
	}
	n.log().Info("the node's certificate was renewed", "ends", next.Ends())
	return n.cert.Renew(der, n.ca, n.env.Now())
}

func (n *Node) signed(ctx context.Context, csr []byte) ([]byte, error) {
	if n.master != nil {
		ca, err := auth.LoadCA(n.set.Dir)
		if err != nil {
			return nil, err
		}
		return ca.Sign(csr, n.cert.Identity, n.env.Now(), auth.NodeCertTTL)
	}
	config := auth.ClientTLS(n.cert, n.ca, n.env.Now, auth.ExpectMaster, auth.ALPNJoin)
	errs := []error{errors.New("no master could sign the node's certificate")}
	for _, addr := range n.masters() {
		got, err := askAt(ctx, addr, config, &syncproto.Join{CSR: csr, Role: syncproto.RoleRenew}, n.env)
		if err == nil {
			return got.Cert, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}
