package officeplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/atlas"
	"github.com/tradepost-crm/tradepost/fleet/placement"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// Options are the assumptions of a plan. Amounts are in Currency.
type Options struct {
	Currency   string  `json:"currency"`
	NodeCost   float64 `json:"node_cost"`   // per month, where the list gives none; 0 or more
	HourlyCost float64 `json:"hourly_cost"` // of one person's time; positive
	Requests   int     `json:"requests"`    // round trips that a person waits for on a working day; positive
	Masters    int     `json:"masters"`     // odd; 0 means 3, or 1 for fewer than 3 cities
	Nodes      int     `json:"-"`           // number of nodes, including masters; 0 means the recommended number
}

// Defaults returns the options for a user who sets none.
func Defaults() Options {
	return Options{Currency: "EUR", NodeCost: 100, HourlyCost: 30, Requests: 1000}
}

const (
	workingDays     = 21 // per month
	secondsPerMonth = 30.4375 * 24 * 3600
	maxPoints       = 12 // of a frontier, besides the recommended and the chosen one
)

// demand returns the requests per second of a number of people, averaged over a month.
func (o Options) demand(people int) float64 {
	return float64(people) * float64(o.Requests) * workingDays / secondsPerMonth
}

// worth returns the monthly cost of waiting 1 ms for one request per second.
func (o Options) worth() float64 { return secondsPerMonth / 1000 / 3600 * o.HourlyCost }

// A Plan says which offices get a node. It belongs to no cluster.
type Plan struct {
	Kind            string   `json:"kind"` // tells the file from a rollout plan
	Options         Options  `json:"options"`
	Offices         []Office `json:"offices"`
	Nodes           []Node   `json:"nodes"`
	CommitMillis    float64  `json:"commit_ms"` // from the leader to a majority of the masters
	CommitEstimated bool     `json:"commit_estimated"`
	Frontier        []Point  `json:"frontier"`    // by number of nodes
	Recommended     int      `json:"recommended"` // the number of nodes with the lowest total cost

	Pairs          int            `json:"pairs"`           // of different cities
	EstimatedPairs int            `json:"estimated_pairs"` // those without a measured round-trip time
	EstimateError  atlas.Accuracy `json:"estimate_error"`
	Assumptions    []string       `json:"assumptions"`     // one sentence or two each
	Notes          []string       `json:"notes,omitempty"` // how the list was interpreted
}

// An Office is the people in one city, and the node that serves them, or else a cloud region.
type Office struct {
	Name      string  `json:"name"` // the city, followed by " (cloud)" for a cloud region
	City      string  `json:"city"` // see [atlas.City.Label]
	Country   string  `json:"country"`
	Lat       float64 `json:"lat"`
	Lon       float64 `json:"lon"`
	People    int     `json:"people"`
	NodeCost  float64 `json:"node_cost"` // per month, whether or not it gets a node
	ServedBy  string  `json:"served_by"` // the name of the office with the node; "" for a cloud region
	Millis    float64 `json:"rtt_ms"`
	Estimated bool    `json:"estimated"` // Millis was not measured
	Marks
	planfile.Outcome
}

// A Node is a planned node.
type Node struct {
	Name   string  `json:"name"` // that of its office, with a number if the office has several nodes
	Office string  `json:"office"`
	Role   Role    `json:"role"`
	Cost   float64 `json:"cost"` // per month
}

// A Role is the part that a node has in replication.
type Role string

// The roles of nodes.
const (
	Leader  Role = "leader" // the master that should lead
	Master  Role = "master"
	Replica Role = "replica"
)

// A Point is the best placement of a number of nodes. Costs are per month, and round-trip times are from an
// office to its node, weighted by people.
type Point struct {
	Nodes          []string `json:"nodes"`
	Hosting        float64  `json:"hosting_cost"`
	Waiting        float64  `json:"waiting_cost"`
	MeanMillis     float64  `json:"mean_ms"`
	MeanEstimated  bool     `json:"mean_estimated"` // some of the round-trip times were not measured
	WorstMillis    float64  `json:"worst_ms"`
	WorstEstimated bool     `json:"worst_estimated"`
	Gap            float64  `json:"gap"` // see [placement.Plan.Gap]
}

// Total returns the cost that the planner minimizes.
func (p Point) Total() float64 { return p.Hosting + p.Waiting }

// Make plans nodes for the offices. It places the masters and the replicas of unreliable offices first, and
// then the replicas that are worth their cost.
// If ctx ends, it returns the best placements found so far, or
// [placement.ErrUndecided].
func Make(ctx context.Context, list *List, o Options) (*Plan, error) {
	if o.Masters == 0 {
		if o.Masters = 3; len(list.offices) < 3 {
			o.Masters = 1
		}
	}
	masters, err := list.masterLocations(o.Masters)
	if err != nil {
		return nil, err
	}
	m := newModel(list, masters, o)
	if o.Nodes != 0 && (o.Nodes < m.required || o.Nodes > len(m.candidates)) {
		return nil, fmt.Errorf("cannot place %d nodes: the number must be from %d (the masters, and a replica in each unreliable office) "+
			"to %d (all offices)", o.Nodes, m.required, len(m.candidates))
	}
	solutions, recommended, err := m.frontier(ctx, o)
	if err != nil {
		return nil, err
	}
	p := &Plan{Kind: kind, Options: o, Recommended: recommended, EstimateError: atlas.EstimateError, Notes: list.notes}
	for _, s := range solutions {
		if s != nil {
			p.Frontier = append(p.Frontier, m.point(s))
		}
	}
	chosen := solutions[cmp.Or(o.Nodes, recommended)]
	if chosen == nil {
		return nil, placement.ErrUndecided
	}
	p.Offices = m.offices(chosen)
	if err := m.addNodes(p, chosen); err != nil {
		return nil, err
	}
	p.addOutcomes()
	for i := range list.offices {
		for j := range i {
			if p.Pairs++; m.estimated(i, j) {
				p.EstimatedPairs++
			}
		}
	}
	p.Assumptions = p.assumptions(list)
	return p, nil
}

// A model is a list of offices as a placement problem with one role. The first candidates are the offices,
// with the same indexes.
type model struct {
	list       *List
	candidates []Node
	matrix     *wan.Matrix // between candidates
	problem    placement.Problem
	required   int // number of nodes that every plan has
}

// newModel returns the model with a master at each of the given offices, which may repeat.
func newModel(list *List, masters []int, o Options) *model {
	m := &model{list: list, problem: placement.Problem{Worth: o.worth(), Roles: []placement.Role{{Name: "node"}}}}
	var places []wan.Place
	localOnly := map[string]bool{}
	add := func(i int, suffix string) {
		office := list.offices[i]
		n := Node{Name: office.name() + suffix, Office: office.name(), Role: Replica, Cost: *cmp.Or(office.cost, &o.NodeCost)}
		site := placement.Site{Name: n.Name, Rent: n.Cost}
		if slices.Contains(masters, i) {
			n.Role = Master
		}
		if n.Role == Master || office.Unreliable {
			site.Must = []string{"*"}
			m.required++
		}
		if office.isLocalOnly() {
			localOnly[n.Name] = true
		}
		m.candidates, places = append(m.candidates, n), append(places, wan.Place{Name: n.Name, City: office.city})
		m.problem.Sites = append(m.problem.Sites, site)
	}
	for i := range list.offices {
		add(i, "")
	}
	count := map[int]int{}
	for _, i := range masters {
		if count[i]++; count[i] > 1 {
			add(i, fmt.Sprintf(" %d", count[i]))
		}
	}
	m.matrix = wan.FromAtlas(places)
	for i, office := range list.offices {
		client := placement.Client{Name: office.name(), Demand: []float64{o.demand(office.people)}, Excluded: maps.Clone(localOnly)}
		delete(client.Excluded, client.Name)
		m.problem.Clients, m.problem.RTT = append(m.problem.Clients, client), append(m.problem.RTT, m.millisFrom(i))
	}
	return m
}

func (m *model) millisFrom(i int) (row []float64) {
	for j := range m.candidates {
		row = append(row, float64(m.matrix.At(i, j))/float64(time.Millisecond))
	}
	return row
}

func (m *model) estimated(i, j int) bool {
	c, _ := m.matrix.Cell(i, j)
	return c.Source == wan.Estimated
}

// frontier returns the best solutions, indexed by number of nodes, and the number with the lowest total
// cost. A solution is nil if its number was not sampled or its search timed out.
func (m *model) frontier(ctx context.Context, o Options) (solutions []*placement.Plan, best int, err error) {
	solve := func(count, shares int) (*placement.Plan, error) {
		ctx, cancel := placement.WithTimeShare(ctx, shares)
		defer cancel()
		problem := m.problem
		problem.Count = count
		return placement.Solve(ctx, &problem)
	}
	optimum, err := solve(0, 2)
	if err != nil {
		return nil, 0, err
	}
	solutions, best = make([]*placement.Plan, len(m.candidates)+1), len(m.point(optimum).Nodes)
	solutions[best] = optimum
	counts := append([]int{o.Nodes}, sample(m.required, len(m.candidates))...)
	for i, n := range counts {
		if n == 0 || solutions[n] != nil {
			continue
		}
		// The problem is valid and feasible, so the only error is a timeout.
		if solutions[n], _ = solve(n, len(counts)-i); solutions[n] != nil && solutions[n].Value < solutions[best].Value-1e-6 {
			best = n
		}
	}
	return solutions, best, nil
}

// sample returns at most maxPoints numbers from first to last, including both. If it must skip some, it
// spaces them geometrically, because the first nodes matter most.
func sample(first, last int) []int {
	out := []int{first}
	for n := first; n < last; out = append(out, n) {
		step := math.Pow(float64(last)/float64(n), 1/float64(maxPoints-len(out)))
		if n = max(n+1, int(float64(n)*step+1e-9)); len(out) == maxPoints-1 {
			n = last
		}
	}
	return out
}

func (m *model) point(s *placement.Plan) Point {
	p := Point{Hosting: s.Cost, Waiting: s.Value - s.Cost, MeanMillis: s.Latency(0).Mean, Gap: s.Gap()}
	for j, n := range m.candidates {
		if s.HasAnyRole(j) {
			p.Nodes = append(p.Nodes, n.Name)
		}
	}
	for _, o := range m.offices(s) {
		if p.MeanEstimated = p.MeanEstimated || o.Estimated; o.Millis > p.WorstMillis {
			p.WorstMillis, p.WorstEstimated = o.Millis, o.Estimated
		}
	}
	return p
}

func (m *model) offices(s *placement.Plan) (out []Office) {
	for i, o := range m.list.offices {
		office := Office{Name: o.name(), City: o.city.Label(), Country: o.city.Country, Lat: o.city.Lat, Lon: o.city.Lon,
			People: o.people, NodeCost: m.candidates[i].Cost, Marks: o.Marks}
		if j := s.Served[i][0]; j >= 0 {
			if s.HasAnyRole(i) { // a cloud region in the same city is equally near
				j = i
			}
			office.ServedBy, office.Millis, office.Estimated = m.candidates[j].Office, m.problem.RTT[i][j], m.estimated(i, j)
		}
		out = append(out, office)
	}
	return out
}

// addNodes gives p the nodes of a solution, and chooses the leader.
func (m *model) addNodes(p *Plan, s *placement.Plan) error {
	var rtt [][]float64
	edits, isMaster := make([]float64, len(m.candidates)), make([]bool, len(m.candidates))
	for j, n := range m.candidates {
		rtt, isMaster[j] = append(rtt, m.millisFrom(j)), n.Role == Master
	}
	for i, o := range m.list.offices {
		if !o.Cloud {
			edits[s.Served[i][0]] += float64(o.people)
		}
	}
	quorum, err := placement.Voters(p.Options.Masters, rtt, edits, isMaster)
	if err != nil {
		return err
	}
	p.CommitMillis = quorum.CommitMillis
	for j, n := range m.candidates {
		if j == quorum.Leader {
			n.Role = Leader
		} else if n.Role == Master {
			p.CommitEstimated = p.CommitEstimated || rtt[quorum.Leader][j] == p.CommitMillis && m.estimated(quorum.Leader, j)
		}
		if s.HasAnyRole(j) {
			p.Nodes = append(p.Nodes, n)
		}
	}
	return nil
}

// addOutcomes sets the Outcome of each office.
func (p *Plan) addOutcomes() {
	f, local := p.fleet(), map[string][]string{}
	for _, n := range p.Nodes {
		local[n.Office] = append(local[n.Office], n.Name)
	}
	for i, o := range p.Offices {
		p.Offices[i].Outcome = planfile.OutcomeOf(f, local[o.Name], "")
	}
}

// office returns the named office, or the zero Office.
func (p *Plan) office(name string) Office {
	if i := slices.IndexFunc(p.Offices, func(o Office) bool { return o.Name == name }); i >= 0 {
		return p.Offices[i]
	}
	return Office{}
}
