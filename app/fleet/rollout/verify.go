package rollout

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// Hints returns the health and latency of the nodes for a client at a site.
type Hints func(f discovery.Fleet, site string) map[crm.NodeID]discovery.Hint

// Drift lists the differences between the fleet and the plan's target, one sentence each. s.Plan must not
// be nil.
func (s *State) Drift() []string {
	m := s.Plan.Move
	current := s.Cluster("", 0).Fleet(m.Hosts)
	for name, h := range m.Hosts {
		if _, isNew := m.NewOffices[h.Site]; isNew && !m.To.HasNode(name) {
			delete(current.Holds, name) // the territory belongs to the node that replaces this one
		}
	}
	out := append([]string{}, current.Differences(m.To)...)
	for _, n := range s.fleet.Nodes {
		out = append(out, incompleteShifts(n)...)
	}
	return out
}

// incompleteShifts describes each role of a node whose traffic shift has not finished.
func incompleteShifts(n discovery.Node) (out []string) {
	for _, role := range discovery.Roles {
		if service := n.Services[role]; service.State == discovery.ShiftingOut {
			out = append(out, fmt.Sprintf("node %d at %s is leaving: %d%% of its %s clients are sent to other nodes",
				n.Node, n.Site, service.Shifted, role))
		} else if service.State == discovery.ShiftingIn {
			out = append(out, fmt.Sprintf("node %d at %s is arriving: it gets %d%% of its %s clients",
				n.Node, n.Site, service.Shifted, role))
		}
	}
	return out
}

// Verify compares the plan's predictions with the measured links. s.Plan must not be nil.
func (s *State) Verify(links []wan.Link, hints Hints) api.RolloutReport {
	out := api.RolloutReport{RolloutProgress: s.RolloutProgress, Drift: s.Drift(), Routes: []api.RolloutRoute{}}
	nodes, names, linksTo := s.nodesByPlanSite(), map[crm.NodeID]string{}, map[crm.NodeID][]wan.Link{}
	for name, n := range nodes {
		names[n.Node] = name
	}
	for _, l := range links {
		linksTo[crm.NodeID(l.ToNode)] = append(linksTo[crm.NodeID(l.ToNode)], l)
	}
	for _, r := range s.Plan.Move.Routes {
		route := api.RolloutRoute{
			Client:    r.Client,
			Role:      r.Role,
			Demand:    r.Demand,
			Planned:   r.After,
			Before:    r.Millis.Before,
			Predicted: r.Millis.After,
			Finding:   api.Unserved,
		}
		q := discovery.Query{Role: discovery.Role(r.Role), Site: cmp.Or(r.Office, r.City), QueriedNode: nodes[r.After].Node}
		if endpoints := s.fleet.Nearest(q, hints(s.fleet, q.Site)); len(endpoints) > 0 {
			route.Served = names[endpoints[0].Node]
			addMeasurement(&route, r, linksTo[endpoints[0].Node])
		}
		out.Routes = append(out.Routes, route)
	}
	return out
}

// addMeasurement sets l's measured round-trip time from the latest probe taken at the client's location, and
// sets l.Finding by comparing that time with the prediction.
func addMeasurement(l *api.RolloutRoute, r planfile.Route, links []wan.Link) {
	clientLocations := []string{wan.Key(r.Client), wan.Key(r.City), wan.Key(r.Office)}
	for _, link := range links {
		if link.Samples > 0 && link.Measured.After(l.At) && slices.Contains(clientLocations, wan.Key(link.From)) {
			l.Measured, l.Source, l.At = new(link.P50), link.Source, link.Measured
		}
	}
	switch {
	case l.Measured == nil:
		l.Finding = api.Unmeasured
	case *l.Measured > max(1.25*l.Predicted, l.Predicted+20):
		l.Finding = api.Slower
	default:
		l.Finding = api.AsPredicted
	}
}

// percentile returns the demand-weighted percentile of a role's round-trip times, in milliseconds. It
// skips routes without a value, and returns false if none has one.
func percentile(r api.RolloutReport, role string, percent int, millisOf func(api.RolloutRoute) *float64) (float64, bool) {
	routes := slices.DeleteFunc(slices.Clone(r.Routes), func(l api.RolloutRoute) bool { return l.Role != role || millisOf(l) == nil })
	slices.SortFunc(routes, func(a, b api.RolloutRoute) int { return cmp.Compare(*millisOf(a), *millisOf(b)) })
	var totalDemand, cumulative float64
	for _, l := range routes {
		totalDemand += l.Demand
	}
	for _, l := range routes {
		if cumulative += l.Demand; 100*cumulative >= float64(percent)*totalDemand {
			return *millisOf(l), true
		}
	}
	return 0, false
}
