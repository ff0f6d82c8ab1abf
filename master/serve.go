package master

import (
	"context"
	"crypto/tls"
	"net"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// accept serves connections to the sync port until ctx is done, and then waits for their handlers.
func (m *Master) accept(ctx context.Context) error {
	return syncserver.Acceptor{TLS: m.tls, Protocol: m.cfg.Protocol, Serve: m.serve, OnError: func(from net.Addr, err error) {
		m.cfg.Metrics.handshakes.WithLabelValues("failed").Inc()
		m.log.Debug("handshake failed", "from", from, "error", err)
	}}.Accept(ctx, m.lis)
}

// fleetProtocols are those that Config.ServeFleet serves.
var fleetProtocols = []string{auth.ALPNFleet, auth.ALPNProbe, auth.ALPNOffer, auth.ALPNBlob, auth.ALPNAudit, auth.ALPNAccess, auth.ALPNCall}

// serve dispatches a connection based on its ALPN protocol and the peer's certificate.
func (m *Master) serve(ctx context.Context, c *tls.Conn, conn *syncproto.Conn) {
	defer concurrency.Recover(m.log, m.fatal)
	state := c.ConnectionState()
	if state.NegotiatedProtocol == auth.ALPNJoin {
		m.joins.serveJoin(ctx, c, conn)
		return
	}
	id, err := auth.PeerIdentity(state)
	switch {
	case err != nil:
		m.log.Debug("peer has no valid identity", "from", c.RemoteAddr(), "error", err)
	case auth.IsRenewal(state.NegotiatedProtocol): // the peer's certificate may have expired
		if m.cfg.ServeRenewal != nil {
			m.cfg.ServeRenewal(ctx, c)
		}
	case state.NegotiatedProtocol == auth.ALPNKeys:
		m.serveKeys(ctx, c, id)
	case state.NegotiatedProtocol == auth.ALPNRevoke && m.cfg.ServeFleet != nil:
		// Revocations are signed, so they may come from a node that the restored masters do not know.
		err := m.cfg.ServeFleet(ctx, c, crm.NodeID(id.Node))
		m.log.Debug("received revocations", "peer", id.Node, "error", err)
	case slices.Contains(fleetProtocols, state.NegotiatedProtocol):
		m.serveFleet(ctx, c, id)
	case id.Role == auth.RoleMaster:
		err := m.server.ServeLink(ctx, conn, id, peerHandler{m.leaderHandler, m.liveness, crm.NodeID(id.Node)})
		m.log.Debug("master disconnected", "peer", id.Node, "error", err)
	case state.NegotiatedProtocol == auth.ALPNLink:
		err := m.server.ServeRelay(ctx, conn, id, m.upstream)
		m.log.Debug("relay disconnected", "peer", id.Node, "error", err)
	default:
		m.server.Serve(ctx, c, conn, id)
	}
}

// CheckMember returns an error unless id is a current member of the cluster. It needs no leader.
func (m *Master) CheckMember(id auth.Identity) error {
	_, err := m.server.KeyTerritories(id)
	return err
}

// UnknownReplicas returns the site of each replica that this master has refused since its start, because it had no record.
func (m *Master) UnknownReplicas() map[crm.NodeID]string { return m.server.UnknownReplicas() }

// serveKeys sends a node the field encryption keys that it is entitled to.
func (m *Master) serveKeys(ctx context.Context, c *tls.Conn, id auth.Identity) {
	if m.cfg.SendKeys == nil {
		return
	}
	territories, err := m.server.KeyTerritories(id)
	if err == nil {
		err = m.cfg.SendKeys(ctx, c, crm.NodeID(id.Node), territories)
	}
	if err != nil {
		m.log.Warn("failed to send field encryption keys", "peer", id.Node, "error", err)
	}
}

// serveFleet serves one of fleetProtocols to a current member of the cluster.
func (m *Master) serveFleet(ctx context.Context, c *tls.Conn, id auth.Identity) {
	if m.cfg.ServeFleet == nil {
		return
	}
	err := m.CheckMember(id)
	if err == nil {
		err = m.cfg.ServeFleet(ctx, c, crm.NodeID(id.Node))
	}
	if err != nil {
		m.log.Debug("health report or probe failed", "peer", id.Node, "error", err)
	}
}
