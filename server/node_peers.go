package server

import (
	"context"
	"crypto/tls"
	"net"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel/email"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/gossip"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/store"
)

// servePeer serves a connection from another node that negotiated auth.ALPNFleet, auth.ALPNProbe,
// auth.ALPNBlob, auth.ALPNAudit, auth.ALPNOffer, auth.ALPNRevoke, auth.ALPNAccess or auth.ALPNCall.
func (n *Node) servePeer(ctx context.Context, c net.Conn, from crm.NodeID) error {
	protocol := c.(*tls.Conn).ConnectionState().NegotiatedProtocol
	switch protocol {
	case auth.ALPNBlob:
		return n.blobs.Serve(ctx, c, from)
	case auth.ALPNProbe:
		return n.prober.Serve(ctx, c, uint32(from))
	}
	return n.streams.Serve(ctx, c, peer.Caller{Node: uint32(from), Protocol: protocol}, func(s *peer.Stream) error {
		switch protocol {
		case auth.ALPNAccess:
			return accessChecker{n}.serve(ctx, s)
		case auth.ALPNCall:
			return app.ServeForwarded(ctx, n.app, s, from, email.ForwardedCalls)
		case auth.ALPNAudit:
			return n.auditSync.serve(ctx, s, from)
		case auth.ALPNRevoke:
			return revocationExchange{n}.serve(ctx, s, from)
		case auth.ALPNOffer:
			return n.serveOffer(ctx, s, from)
		}
		return n.fleetSync.serve(ctx, s, from)
	})
}

func (n *Node) uplinkAddrs(ctx context.Context) []string {
	if n.master != nil {
		return n.otherMasterAddrs(ctx)
	}
	if upstream := n.upstreamAddr(); upstream != "" {
		return []string{upstream}
	}
	return nil
}

// upstreamAddr returns the address of the node that this replica is connected to, or "" if there is none.
func (n *Node) upstreamAddr() string {
	if n.replica == nil {
		return ""
	}
	if s := n.replica.Status(); s.Connected {
		return s.Master
	}
	return ""
}

func (n *Node) otherMasterAddrs(ctx context.Context) (out []string) {
	_, err := n.backend().Read(ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) error {
		out = out[:0]
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			isCurrentMaster := rec.Value(crm.NodeRole).Str() == string(auth.RoleMaster) &&
				rec.Value(crm.NodeStatus).Str() != "removed"
			isOtherMaster := isCurrentMaster && crm.NodeID(rec.Value(crm.NodeNumber).Int()) != n.id.Node
			if addr := rec.Value(crm.NodeSyncAddr).Str(); isOtherMaster && addr != "" {
				out = append(out, addr)
			}
		}
		return nil
	})
	if err != nil {
		return nil
	}
	return out
}

// masterAddrs returns the sync addresses to try: first the masters whose round-trip time gossip has
// measured, nearest first, and then those from the settings and from the join response.
func (n *Node) masterAddrs() []string {
	var out []string
	if n.gossip != nil {
		live := slices.DeleteFunc(n.gossip.Members(), func(m gossip.Member) bool {
			return m.State != gossip.Alive || m.Role != string(auth.RoleMaster) || m.SyncAddr == "" || !m.RTTKnown
		})
		slices.SortStableFunc(live, func(a, b gossip.Member) int { return int(a.RTT - b.RTT) })
		for _, m := range live {
			out = append(out, m.SyncAddr)
		}
	}
	id := n.id
	id.MasterURLs = n.dialer.URLs()
	for _, addr := range id.Upstreams(n.settings) {
		if !slices.Contains(out, addr) {
			out = append(out, addr)
		}
	}
	return out
}

// expectUpstream returns the check of a node with which n exchanges keys, blobs or reports. Any node of the cluster, even
// a removed one, has a certificate with which it could answer at the upstream's address.
func expectUpstream(n *Node) func(auth.Identity) error {
	return func(id auth.Identity) error {
		if n.replica == nil {
			return auth.ExpectMaster(id)
		}
		return n.replica.VerifyUpstream(id, n.upstreamAddr())
	}
}
