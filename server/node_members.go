package server

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	appfleet "github.com/tradepost-crm/tradepost/app/fleet"
	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/gossip"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// members returns this node's view of the cluster. Reachability comes from the masters. Gossip, health
// reports and this node's sync sessions add details.
func (n *Node) members(ctx context.Context) ([]appfleet.Member, error) {
	listMembers := n.membersFromReplica
	if n.master != nil {
		listMembers = n.membersFromMaster
	}
	list, err := listMembers(ctx)
	byNode := withGossip(list, n.gossipMembers())
	liveness := n.health.refresh(ctx)
	now := n.env.Now()
	for _, report := range n.nodeReports.Ages(now) {
		m := byNode[report.Node]
		m.Node, m.LastSeen = report.Node, slices.MaxFunc([]time.Time{m.LastSeen, now.Add(-report.Age())}, time.Time.Compare)
		byNode[report.Node] = m
	}
	for _, report := range n.nodeReports.List(now, false) {
		m := byNode[report.Node]
		m.Node, m.Status, m.LastReport = report.Node, &report.Health, report.ReportedAt
		byNode[report.Node] = m
	}
	fleet, fleetErr := readFleet(ctx, n.backend())
	peers := n.health.peers(fleet, liveness)
	for id, m := range byNode {
		p, isMember := peers[id]
		p.Removed = !isMember
		m.Health, m.LagSeconds, m.Sync = health.OfPeer(p), p.LagSeconds(), p.Sync
		byNode[id] = withLiveness(m, liveness)
	}
	own, reportErr := n.report(ctx)
	self := byNode[n.id.Node]
	self.Node, self.Status, self.LastReport, self.LastSeen, self.Reachability = n.id.Node, &own, now, time.Time{}, api.Reachable
	self.Health, self.LagSeconds, self.Sync = health.Of(own.Problems...), &own.LagSeconds, &own.Sync
	byNode[n.id.Node] = self
	list = slices.Collect(maps.Values(byNode))
	if n.master != nil {
		setLeader(list, n.master.Status().Leader)
	} else {
		setLeader(list, lastReportedLeader(list))
	}
	return list, cmp.Or(err, fleetErr, reportErr)
}

// setLeader marks only the given node as the leader. A former leader's last report may still claim leadership.
func setLeader(members []appfleet.Member, leader crm.NodeID) {
	for i, m := range members {
		if m.Status != nil {
			report := *m.Status
			report.IsLeader = m.Node == leader
			members[i].Status = &report
		}
	}
}

// lastReportedLeader returns the reachable member that claimed leadership most recently, or 0.
func lastReportedLeader(members []appfleet.Member) crm.NodeID {
	var last appfleet.Member
	for _, m := range members {
		if m.Status != nil && m.Status.IsLeader && m.Reachability == api.Reachable && m.LastReport.After(last.LastReport) {
			last = m
		}
	}
	return last.Node
}

func reachabilityOf(node crm.NodeID, l syncserver.Liveness) api.Reachability {
	switch reachable, known := l.Reachable(node); {
	case reachable:
		return api.Reachable
	case known:
		return api.Unreachable
	}
	return api.ReachabilityUnknown
}

// withLiveness sets the member's reachability and last contact.
func withLiveness(m appfleet.Member, l syncserver.Liveness) appfleet.Member {
	m.Reachability = reachabilityOf(m.Node, l)
	_, known := l.Reachable(m.Node)
	if at, ok := l.LastContact[m.Node]; ok && known {
		m.LastSeen = at
	} else {
		m.LastSeen = slices.MaxFunc([]time.Time{at, m.LastSeen, m.LastReport}, time.Time.Compare)
	}
	return m
}

// withGossip merges gossip state into the members. Gossip does not update the last-seen time: it uses a
// separate port and may work while sync traffic is blocked.
func withGossip(list []appfleet.Member, gossipMembers []gossip.Member) map[crm.NodeID]appfleet.Member {
	byNode := map[crm.NodeID]appfleet.Member{}
	for _, m := range list {
		byNode[m.Node] = m
	}
	for _, g := range gossipMembers {
		m := byNode[crm.NodeID(g.Node)]
		m.Node, m.State, m.Since = crm.NodeID(g.Node), g.State.String(), g.Since
		if g.RTTKnown {
			m.RTT = cmp.Or(g.RTT, m.RTT)
		}
		byNode[m.Node] = m
	}
	return byNode
}

// membersFromMaster returns the cluster's members as this master sees them.
func (n *Node) membersFromMaster(ctx context.Context) (out []appfleet.Member, err error) {
	list, err := n.master.Members(ctx)
	for _, m := range list {
		out = append(out, appfleet.Member{
			Node:             m.Node,
			RTT:              m.RTT,
			LastSeen:         m.LastSeen,
			FrozenReason:     m.Frozen,
			FrozenSince:      m.FrozenSince,
			ThawPendingSince: m.Thawed,
		})
	}
	return out, err
}

// membersFromReplica returns the cluster's members, with what this replica has measured of its upstream
// and, if it is a relay, of its downstream nodes.
func (n *Node) membersFromReplica(ctx context.Context) (out []appfleet.Member, err error) {
	s, downstream := n.replica.Status(), n.replica.DownstreamSessions()
	_, err = n.replica.Read(ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) error {
		out = nil
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			m := appfleet.Member{Node: crm.NodeID(rec.Value(crm.NodeNumber).Int())}
			if s.Master != "" && rec.Value(crm.NodeSyncAddr).Str() == s.Master {
				m.RTT, m.LastSeen = s.RTT, s.AsOf
			}
			if i := slices.IndexFunc(downstream, func(d syncserver.SessionStatus) bool { return d.Node == m.Node }); i >= 0 {
				m.RTT, m.LastSeen = downstream[i].RTT, downstream[i].LastSeen
			}
			out = append(out, m)
		}
		return nil
	})
	return out, err
}

// cityRTTEstimates provides estimated round-trip times between cities, for links that have not been
// measured.
var cityRTTEstimates = sync.OnceValue(wan.World)

// discoveryHints returns the round-trip time and last error of each node, for a client at the site.
func (n *Node) discoveryHints(ctx context.Context, fleet discovery.Fleet, site string) map[crm.NodeID]discovery.Hint {
	unavailable, measured, fromCity := n.health.unavailable(ctx, fleet, site), n.Matrix(), cmp.Or(fleet.Sites[site].City, site)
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
		out[node.Node] = discovery.Hint{RTT: rtt, LastError: unavailable[node.Node]}
	}
	return out
}
