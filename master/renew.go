package master

import (
	"context"
	"crypto/tls"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// renew issues a new certificate to a node that presented a valid one and is still a member of the
// cluster.
func (m *Master) renew(ctx context.Context, state tls.ConnectionState, req *syncproto.Join) (*syncproto.Joined, error) {
	id, err := auth.PeerIdentity(state)
	if err != nil {
		return nil, wrapAuthError(err)
	}
	rev, err := m.leaderRev(ctx) // the node may have been removed just now
	if err == nil {
		err = m.raftNode.WaitRev(ctx, rev)
	}
	if err != nil {
		return nil, err
	}
	n, listed := m.nodeInfo(crm.NodeID(id.Node))
	if !listed || !n.Active || n.Role != id.Role || n.Site != id.Site {
		return nil, &crm.Error{Code: crm.CodeRemoved, Op: "renew certificate", Item: id.String(), Message: "the node is no longer a member of the cluster"}
	}
	out := &syncproto.Joined{Cluster: m.id.Cluster, Node: n.Node, Site: n.Site, CACert: m.cfg.CA.Cert.Raw}
	if out.Cert, err = m.cfg.CA.Sign(req.CSR, id, m.now(), auth.NodeCertTTL); err != nil {
		return nil, wrapAuthError(err)
	}
	m.log.Info("node certificate renewed", "node", n.Node, "site", n.Site)
	return out, nil
}
