package server

import (
	"context"
	"crypto/x509"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
)

// peering implements httpapi.Peering for a node.
type peering struct{ n *Node }

func (p peering) Certificates() ([]api.Certificate, error) {
	n := p.n
	describe := func(kind string, c *x509.Certificate) api.Certificate {
		return api.Certificate{Kind: kind, Node: n.id.Node, Site: n.id.Site, Serial: c.SerialNumber.Text(16), ExpiresAt: c.NotAfter.UTC()}
	}
	list := []api.Certificate{describe("node", n.cert.CurrentCert())}
	if web := n.listener.FirstToExpire(); web != nil {
		list = append(list, describe("web", web))
	}
	return list, n.listener.Reload()
}

func (p peering) RotateCertificate(ctx context.Context) error {
	return p.n.renewer.Renew(ctx)
}

func (p peering) Gossip() api.GossipStatus {
	g := api.GossipStatus{
		Enabled: p.n.gossipKeys.joinKey != nil,
		Members: []api.GossipMember{},
		Keys:    describeGossipKeys(p.n.gossipKeys.keys.Ring(), p.n.env.Now()),
	}
	for _, m := range p.n.gossipMembers() {
		member := api.GossipMember{Node: crm.NodeID(m.Node), Site: m.Site, Role: m.Role, State: m.State.String(), Since: m.Since.UTC()}
		if m.RTTKnown {
			member.RTTMillis = milliseconds(m.RTT)
		}
		g.Members = append(g.Members, member)
	}
	return g
}

// describeGossipKeys returns the ID and state of each key that gossipKeys returns.
func describeGossipKeys(r *fieldcrypt.Ring, now time.Time) (keys []api.GossipKey) {
	current := r.ActiveRoot(now)
	if current == nil {
		keys = append(keys, api.GossipKey{ID: "joined", State: "primary"})
	} else if now.Sub(time.UnixMilli(current.ActiveFrom)) < gossipKeyGracePeriod {
		keys = append(keys, api.GossipKey{ID: "joined", State: "retiring"})
	}
	for _, root := range r.Roots() {
		k := api.GossipKey{ID: fmt.Sprintf("%08x", uint32(root.ID)), State: "retiring", From: time.UnixMilli(root.ActiveFrom).UTC()}
		switch {
		case root.Dropped():
			continue
		case root == current:
			k.State = "primary"
		case k.From.After(now):
			k.State = "installed"
		}
		keys = append(keys, k)
	}
	return keys
}
