package server

import (
	"cmp"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/gossip"
)

// cityRTTEstimates provides estimated round-trip times between cities, for links that have not been
// measured.
var cityRTTEstimates = sync.OnceValue(wan.World)

// discoveryHints returns the round-trip time and last error of each node, for a client at the site. It
// uses only local information.
func (n *Node) discoveryHints(fleet discovery.Fleet, site string) map[crm.NodeID]discovery.Hint {
	nodeProblems, measured, fromCity := n.nodeProblems(), n.Matrix(), cmp.Or(fleet.Sites[site].City, site)
	out := map[crm.NodeID]discovery.Hint{}
	for _, node := range fleet.Nodes {
		toCity := cmp.Or(node.City, fleet.Sites[node.Site].City, node.Site)
		rtt, known := measured.Between(site, cmp.Or(node.City, node.Site))
		for _, m := range []*wan.Matrix{measured, cityRTTEstimates()} {
			if !known {
				rtt, known = m.Between(fromCity, toCity)
			}
		}
		if !known {
			rtt = 0
		}
		out[node.Node] = discovery.Hint{RTT: rtt, LastError: nodeProblems[node.Node]}
	}
	return out
}

// nodeProblems returns the reasons why nodes may be unavailable. It ignores "not ready" reports from other
// nodes, which are already stale when they arrive. A client gets a node's readiness from that node.
func (n *Node) nodeProblems() map[crm.NodeID]string {
	out := map[crm.NodeID]string{}
	for _, id := range n.nodeReports.Overdue(n.env.Now(), n.master == nil) {
		out[id] = "no recent status report"
	}
	for _, g := range n.gossipMembers() {
		if g.State != gossip.Alive {
			out[crm.NodeID(g.Node)] = "gossip state: " + g.State.String()
		}
	}
	if delete(out, n.id.Node); n.backend().Ready() != nil {
		out[n.id.Node] = "not ready"
	}
	return out
}
