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
func (s *joinServer) renew(ctx context.Context, state tls.ConnectionState, req *syncproto.Join) (*syncproto.Joined, error) {
	id, err := auth.PeerIdentity(state)
	if err != nil {
		return nil, wrapAuthError(err)
	}
	if err := s.reader.awaitLeaderRev(ctx); err != nil { // the node may have been removed just now
		return nil, err
	}
	n, listed := s.nodeInfo(crm.NodeID(id.Node))
	if !listed || !n.Active || n.Role != id.Role || n.Site != id.Site {
		return nil, &crm.Error{Code: crm.CodeRemoved, Op: "renew certificate", Item: id.String(), Message: "the node is no longer a member of the cluster"}
	}
	out := &syncproto.Joined{Cluster: s.id.Cluster, Node: n.Node, Site: n.Site, CACert: s.cfg.CA.Cert.Raw}
	if out.Cert, err = s.cfg.CA.Sign(req.CSR, id, s.now(), auth.NodeCertTTL); err != nil {
		return nil, wrapAuthError(err)
	}
	s.log.Info("node certificate renewed", "node", n.Node, "site", n.Site)
	return out, nil
}
