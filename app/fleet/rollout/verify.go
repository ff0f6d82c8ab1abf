package rollout

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// Hints tells discovery what is heard of the nodes, for a client at a site.
type Hints func(f discovery.Fleet, site string) map[crm.NodeID]discovery.Hint

// Drift says, a sentence each, in what the fleet is not where the plan leads. There must be a plan.
func (s *State) Drift() []string {
	m := s.Plan.Move
	now := s.Cluster("", 0).Fleet(m.Hosts)
	out := append([]string{}, now.Differences(m.To)...)
	for _, role := range now.Shifting {
		out = append(out, fmt.Sprintf("the clients of %s are shifted in part", role))
	}
	return out
}

// Verify compares the plan, which there must be, with the probes of the lines.
func (s *State) Verify(links []wan.Link, hints Hints) api.RolloutReport {
	out := api.RolloutReport{Progress: s.Progress, Drift: s.Drift(), Lines: []api.RolloutLine{}}
	nodes, names, to := s.nodes(), map[crm.NodeID]string{}, map[crm.NodeID][]wan.Link{}
	for name, n := range nodes {
		names[n.Node] = name
	}
	for _, l := range links {
		to[crm.NodeID(l.ToNode)] = append(to[crm.NodeID(l.ToNode)], l)
	}
	for _, r := range s.Plan.Move.Routes {
		line := api.RolloutLine{Client: r.Client, Role: r.Role, Demand: r.Demand, Planned: r.After, Before: r.Millis.Before, Predicted: r.Millis.After, Finding: api.Unserved}
		q := discovery.Query{Role: discovery.Role(r.Role), Site: cmp.Or(r.Office, r.City), Asked: nodes[r.After].Node}
		if offered := s.fleet.Nearest(q, hints(s.fleet, q.Site)); len(offered) > 0 {
			line.Served = names[offered[0].Node]
			measure(&line, r, to[offered[0].Node])
		}
		out.Lines = append(out.Lines, line)
	}
	return out
}

// measure takes the newest probe from where the client is.
func measure(l *api.RolloutLine, r planfile.Route, links []wan.Link) {
	here := []string{wan.Key(r.Client), wan.Key(r.City), wan.Key(r.Office)}
	for _, link := range links {
		if link.Samples > 0 && link.Measured.After(l.At) && slices.Contains(here, wan.Key(link.From)) {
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

// percentile returns a round trip in milliseconds that so many percent of a role's requests do not exceed, among the
// lines that have a figure; false if none has.
func percentile(r api.RolloutReport, role string, percent int, figure func(api.RolloutLine) *float64) (float64, bool) {
	lines := slices.DeleteFunc(slices.Clone(r.Lines), func(l api.RolloutLine) bool { return l.Role != role || figure(l) == nil })
	slices.SortFunc(lines, func(a, b api.RolloutLine) int { return cmp.Compare(*figure(a), *figure(b)) })
	var all, below float64
	for _, l := range lines {
		all += l.Demand
	}
	for _, l := range lines {
		if below += l.Demand; 100*below >= float64(percent)*all {
			return *figure(l), true
		}
	}
	return 0, false
}
