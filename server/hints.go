package server

import (
	"cmp"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/gossip"
)

// cities stands in for lines that nobody has measured.
var cities = sync.OnceValue(wan.World)

// hints returns what this node hears of the others, for a client at the site. It asks nobody.
func (n *Node) hints(fleet discovery.Fleet, site string) map[crm.NodeID]discovery.Hint {
	troubles, measured, from := n.troubles(), n.Matrix(), cmp.Or(fleet.Sites[site].City, site)
	out := map[crm.NodeID]discovery.Hint{}
	for _, node := range fleet.Nodes {
		to := cmp.Or(node.City, fleet.Sites[node.Site].City, node.Site)
		rtt, known := measured.Between(site, cmp.Or(node.City, node.Site))
		for _, m := range []*wan.Matrix{measured, cities()} {
			if !known {
				rtt, known = m.Between(from, to)
			}
		}
		if !known {
			rtt = 0
		}
		out[node.Node] = discovery.Hint{RTT: rtt, Trouble: troubles[node.Node]}
	}
	return out
}

// troubles returns why nodes may not answer. That another one was not ready is old news by the
// time it is here; a client hears that from the node itself.
func (n *Node) troubles() map[crm.NodeID]string {
	out, now := map[crm.NodeID]string{}, n.env.Now()
	for _, t := range n.fleet.known(now, false) {
		if now.Sub(t.heard) > n.fleet.silence(n.master == nil || t.Vitals.Above != "" || t.Vitals.Trouble != "") {
			out[t.Node] = "nothing is heard of it"
		}
	}
	for _, g := range n.gossiped() {
		if g.State != gossip.Alive {
			out[crm.NodeID(g.Node)] = "gossip says: " + g.State.String()
		}
	}
	if delete(out, n.id.Node); n.bare().Ready() != nil {
		out[n.id.Node] = "it is not ready"
	}
	return out
}
