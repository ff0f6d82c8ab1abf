package server

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// peering is the httpapi.Peering of a node.
type peering struct{ n *Node }

func (p peering) Certificates() ([]api.Certificate, error) {
	n := p.n
	describe := func(kind string, of datadir.Identity, c *x509.Certificate) api.Certificate {
		return api.Certificate{Kind: kind, Node: of.Node, Site: of.Site, Serial: c.SerialNumber.Text(16), Ends: c.NotAfter.UTC()}
	}
	list := []api.Certificate{describe("ca", datadir.Identity{}, n.ca), describe("node", n.id, n.cert.Shown())}
	if n.set.WebCert == "" {
		return list, nil
	}
	web, err := tls.LoadX509KeyPair(n.set.WebCert, n.set.WebKey)
	if err != nil {
		return nil, config.Invalid("web_cert", "%v; the node goes on with the pair that it had, and would not start with this one", err)
	}
	return append(list, describe("web", n.id, web.Leaf)), nil
}

func (p peering) RotateCertificate(ctx context.Context) error {
	err := p.n.certRenewer().renew(ctx)
	if err == nil || p.n.master != nil || crm.CodeOf(err) == crm.CodeRemoved {
		return err
	}
	return &crm.Error{Code: crm.CodeUnavailable, Op: "rotate certificate", Err: err,
		Message: "no master has signed a new one; the old one holds until " + p.n.cert.Ends().Format(time.DateOnly) + ": try again when `tradepost doctor` finds line and clock good"}
}

func (p peering) Gossip() api.Gossip {
	g := api.Gossip{On: p.n.gossipKeys.joinedWith != nil, Members: []api.GossipMember{}, Keys: nameGossipKeys(p.n.gossipKeys.keys.Ring(), p.n.env.Now())}
	for _, m := range p.n.gossiped() {
		x := api.GossipMember{Node: crm.NodeID(m.Node), Site: m.Site, Role: m.Role, State: m.State.String(), Since: m.Since.UTC()}
		if m.RTTKnown {
			x.RTTMillis = milliseconds(m.RTT)
		}
		g.Members = append(g.Members, x)
	}
	return g
}

// nameGossipKeys describes what gossipKeys returns.
func nameGossipKeys(r *fieldcrypt.Ring, now time.Time) (keys []api.GossipKey) {
	current := r.Current(now)
	if current == nil {
		keys = append(keys, api.GossipKey{ID: "joined", State: "primary"})
	} else if now.Sub(time.UnixMilli(current.From)) < gossipKeyGrace {
		keys = append(keys, api.GossipKey{ID: "joined", State: "retiring"})
	}
	for _, x := range r.Roots() {
		k := api.GossipKey{ID: fmt.Sprintf("%08x", uint32(x.ID)), State: "retiring", From: time.UnixMilli(x.From).UTC()}
		switch {
		case x.Dropped():
			continue
		case x == current:
			k.State = "primary"
		case k.From.After(now):
			k.State = "installed"
		}
		keys = append(keys, k)
	}
	return keys
}
