package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/discovery"
	"github.com/tradepost-crm/tradepost/planfile"
	"github.com/tradepost-crm/tradepost/wan"
)

// A Report compares the plan that was applied last with the fleet as it is.
type Report struct {
	Progress
	Lines []Line   `json:"lines"`
	Drift []string `json:"drift"` // see [State.Drift]
}

// A Line is the way of one client to one role. Times are round trips in milliseconds.
type Line struct {
	Client    string     `json:"client"`
	Role      string     `json:"role"`
	Demand    float64    `json:"demand"`  // requests a second, by the plan
	Planned   string     `json:"planned"` // site
	Served    string     `json:"served"`  // the site that discovery names first; "": none
	Before    *float64   `json:"before_ms"`
	Predicted float64    `json:"predicted_ms"`
	Measured  *float64   `json:"measured_ms"` // the median to Served; null: nobody has measured it
	Source    wan.Source `json:"source,omitempty"`
	At        time.Time  `json:"measured_at,omitzero"`
	Finding   Finding    `json:"finding"`
}

// A Finding is what a Line shows.
type Finding string

// The findings.
const (
	AsPredicted Finding = "ok"         // or faster
	Slower      Finding = "slower"     // by more than a quarter and 20 ms
	Unmeasured  Finding = "unmeasured" // estimates and imported figures do not count
	Unserved    Finding = "unserved"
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
func (s *State) Verify(links []wan.Link, hints Hints) Report {
	out := Report{Progress: s.Progress, Drift: s.Drift(), Lines: []Line{}}
	nodes, names, to := s.nodes(), map[crm.NodeID]string{}, map[crm.NodeID][]wan.Link{}
	for name, n := range nodes {
		names[n.Node] = name
	}
	for _, l := range links {
		to[crm.NodeID(l.ToNode)] = append(to[crm.NodeID(l.ToNode)], l)
	}
	for _, r := range s.Plan.Move.Routes {
		line := Line{Client: r.Client, Role: r.Role, Demand: r.Demand, Planned: r.After, Before: r.Millis.Before, Predicted: r.Millis.After, Finding: Unserved}
		q := discovery.Query{Role: discovery.Role(r.Role), Site: cmp.Or(r.Office, r.City), Asked: nodes[r.After].Node}
		if offered := s.fleet.Nearest(q, hints(s.fleet, q.Site)); len(offered) > 0 {
			line.Served = names[offered[0].Node]
			line.measure(r, to[offered[0].Node])
		}
		out.Lines = append(out.Lines, line)
	}
	return out
}

// measure takes the newest probe from where the client is.
func (l *Line) measure(r planfile.Route, links []wan.Link) {
	here := []string{wan.Key(r.Client), wan.Key(r.City), wan.Key(r.Office)}
	for _, link := range links {
		if link.Samples > 0 && link.Measured.After(l.At) && slices.Contains(here, wan.Key(link.From)) {
			l.Measured, l.Source, l.At = new(link.P50), link.Source, link.Measured
		}
	}
	switch {
	case l.Measured == nil:
		l.Finding = Unmeasured
	case *l.Measured > max(1.25*l.Predicted, l.Predicted+20):
		l.Finding = Slower
	default:
		l.Finding = AsPredicted
	}
}

// Holds reports whether the fleet is as planned, and nobody is known to be served worse than predicted.
func (r Report) Holds() bool {
	return len(r.Drift) == 0 && !slices.ContainsFunc(r.Lines, func(l Line) bool { return l.Finding == Slower || l.Finding == Unserved })
}

// percentile returns a round trip in milliseconds that so many percent of a role's requests do not exceed, among the
// lines that have a figure; false if none has.
func (r Report) percentile(role string, percent int, figure func(Line) *float64) (float64, bool) {
	lines := slices.DeleteFunc(slices.Clone(r.Lines), func(l Line) bool { return l.Role != role || figure(l) == nil })
	slices.SortFunc(lines, func(a, b Line) int { return cmp.Compare(*figure(a), *figure(b)) })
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
