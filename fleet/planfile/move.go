package planfile

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/topology"
)

// A Move describes the migration of a running cluster from its current layout to the planned one.
type Move struct {
	Cluster   string             `json:"cluster"` // cluster ID
	Serial    int                `json:"serial"`  // serial number of the cluster's latest rollout when the plan was made
	Hosts     map[string]Host    `json:"hosts"`   // by site name in the plan
	From      topology.Fleet     `json:"from"`
	To        topology.Fleet     `json:"to"`
	Residency topology.Residency `json:"residency"`
	Routes    []Route            `json:"routes"`
	Notes     []string           `json:"notes,omitempty"` // notes for the operator who applies the plan

	// Kept are the sites whose replicas stay although the plan for a list of offices has none there.
	Kept []string `json:"kept_replicas,omitempty"`

	// NewOffices are the sites, by name, that get a territory of the same name when the rollout starts. Both are
	// created if they do not exist.
	NewOffices map[string]Office `json:"new_sites,omitempty"`
	// ExistingTerritories are the territories of NewOffices that existed at planning, and may have customers. The
	// rollout gives a new office no other existing territory as its own.
	ExistingTerritories []string `json:"existing_territories,omitempty"`
}

// Outcomes returns what the move's target means for each office.
func (m *Move) Outcomes() []OfficeOutcome {
	return Outcomes(m.To, m.Hosts, m.Routes, string(discovery.Application))
}

// A Route says which site serves one client for one role.
type Route struct {
	Client string  `json:"client"`
	City   string  `json:"city"`
	Office string  `json:"office,omitempty"` // the client's site name in the cluster; absent if it has no site there
	Role   string  `json:"role"`             // a node role
	Demand float64 `json:"demand"`           // requests per second
	Before string  `json:"before,omitempty"` // the site that served the client before the plan; absent if no site in the plan did
	After  string  `json:"after"`
	Millis Change  `json:"rtt_ms"`
}

// Reverse returns the plan that takes the cluster from its current state back to where p started, however
// far p has progressed. Nodes unknown to p and territories granted by others are kept. p.Move must not be
// nil.
func (p *Plan) Reverse(c Cluster, now time.Time) (*Plan, error) {
	previous := p.Move
	m := &Move{
		Cluster:   c.ID,
		Serial:    c.Serial,
		Hosts:     UpdateHosts(previous.Hosts, c.NodesByHost(previous.Hosts)),
		From:      c.Fleet(previous.Hosts),
		Residency: previous.Residency,
	}
	m.To = previous.rollbackTarget(m.From)
	for _, r := range previous.Routes {
		if r.Before != "" {
			r.Before, r.After, r.Millis = r.After, r.Before, r.Millis.reverse()
			m.Routes = append(m.Routes, r)
		}
	}
	out := &Plan{
		FormatVersion:    FormatVersion,
		CreatedAt:        now.UTC().Truncate(time.Second),
		SpecDigest:       p.SpecDigest,
		MeasuredFraction: p.MeasuredFraction,
		Matrix:           p.Matrix,
		Currency:         p.Currency,
		Masters:          m.To.Masters,
		Leader:           m.To.Leader,
		Cost:             p.Cost.reverse(),
		Offices:          m.Outcomes(),
		Move:             m,
		Steps:            topology.Steps(m.From, m.To),
	}
	for _, s := range p.Sites {
		s.Now, s.Next, s.RequestsPerSecond = m.From.Sites[s.Name], append([]string{}, m.To.Sites[s.Name]...), 0
		for _, r := range m.Routes {
			if r.After == s.Name {
				s.RequestsPerSecond += r.Demand
			}
		}
		out.Sites = append(out.Sites, s)
	}
	for _, r := range p.Roles {
		out.Roles = append(out.Roles, RoleLatency{Name: r.Name, Mean: r.Mean.reverse(), P50: r.P50.reverse(), P95: r.P95.reverse(), Within: r.Within.reverse()})
	}
	out.HasChanges = len(out.Steps) > 0
	return out, out.SetDigests()
}

// rollbackTarget returns the fleet that the move started from, plus the unrelated changes made since.
func (m *Move) rollbackTarget(current topology.Fleet) topology.Fleet {
	to := m.From.Clone()
	to.Shifting = nil
	for site, held := range current.Holds {
		to.Holds[site] = slices.DeleteFunc(topology.Union(held, m.revoked(site)), func(t string) bool {
			isOwn := m.NewOffices[m.Hosts[site].Site].Home == t // its users may have created records there
			return slices.Contains(m.To.Holds[site], t) && !slices.Contains(m.From.Holds[site], t) && !isOwn
		})
	}
	unplanned := func(sites []string) []string {
		return slices.DeleteFunc(slices.Clone(sites), func(site string) bool { return m.Hosts[site] != Host{} })
	}
	for _, site := range unplanned(current.SiteNames()) {
		to.Sites[site] = current.Sites[site]
	}
	to.Masters, to.Nonvoters = topology.Union(to.Masters, unplanned(current.Masters)), topology.Union(to.Nonvoters, unplanned(current.Nonvoters))
	stillDrained := slices.DeleteFunc(slices.Clone(to.Drained), func(site string) bool { return !slices.Contains(current.Drained, site) })
	to.Drained = topology.Union(stillDrained, unplanned(current.Drained))
	return to
}

// revoked returns the territories that the move revokes from the site.
func (m *Move) revoked(site string) []string {
	return slices.DeleteFunc(slices.Clone(m.From.Holds[site]), func(t string) bool { return slices.Contains(m.To.Holds[site], t) })
}

func (c Change) reverse() Change {
	out := Change{Before: &c.After}
	if c.Before != nil {
		out.After = *c.Before
	}
	return out
}
