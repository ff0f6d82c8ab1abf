package master

import (
	"context"
	"crypto/tls"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// renew signs a new certificate for a node that has shown a good one, and is of the cluster still.
func (m *Master) renew(ctx context.Context, state tls.ConnectionState, ask *syncproto.Join) (*syncproto.Joined, error) {
	id, err := auth.PeerIdentity(state)
	if err != nil {
		return nil, refusedBy(err)
	}
	rev, err := m.leaderRev(ctx) // the node may have been removed just now
	if err == nil {
		err = m.ledger.waitRev(ctx, rev)
	}
	if err != nil {
		return nil, err
	}
	n, listed := m.facts(crm.NodeID(id.Node))
	if !listed || !n.Active || n.Role != id.Role || n.Site != id.Site {
		return nil, &crm.Error{Code: crm.CodeRemoved, Op: "renew certificate", Item: id.String(), Message: "the cluster has no such node any more"}
	}
	out := &syncproto.Joined{Cluster: m.id.Cluster, Node: n.Node, Site: n.Site, CACert: m.cfg.CA.Cert.Raw}
	if out.Cert, err = m.cfg.CA.Sign(ask.CSR, id, m.now(), auth.NodeCertTTL); err != nil {
		return nil, refusedBy(err)
	}
	m.log.Info("the certificate of a node was renewed", "node", n.Node, "site", n.Site)
	return out, nil
}
