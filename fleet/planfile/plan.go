package planfile

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/placement"
	"github.com/tradepost-crm/tradepost/fleet/topology"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// formatVersion is the version of the plan file format.
const formatVersion = 1

// A Plan is a target placement of nodes and the steps to reach it.
type Plan struct {
	FormatVersion    int             `json:"format_version"`
	CreatedAt        time.Time       `json:"created_at"`
	SpecDigest       string          `json:"spec_digest"` // SHA-256 of the spec file
	MeasuredFraction float64         `json:"measured"`    // fraction of client-to-site links with a known round-trip time
	Matrix           wan.Basis       `json:"matrix"`
	Currency         string          `json:"currency,omitempty"`
	Sites            []SitePlan      `json:"sites"` // sites that have a node now or in the plan
	Masters          []string        `json:"masters,omitempty"`
	Leader           string          `json:"leader,omitempty"`
	CommitMillis     float64         `json:"commit_ms,omitempty"`
	Roles            []RoleLatency   `json:"roles"`
	Cost             Change          `json:"cost"`  // per month
	Value            float64         `json:"value"` // cost of the sites plus the cost of latency
	Bound            float64         `json:"bound"` // lower bound on the value of any plan
	Gap              float64         `json:"gap"`   // optimality gap, as a fraction of Value
	HasChanges       bool            `json:"changes"`
	Steps            []topology.Step `json:"steps"`

	Move          *Move             `json:"move,omitempty"`   // nil if planned for the fleet in a file; such a plan cannot be applied
	Digest        string            `json:"digest,omitempty"` // see [Plan.EditedMembers]
	MemberDigests map[string]string `json:"parts,omitempty"`  // short digests by JSON member, to identify which one was edited

	solution *placement.Plan // the solver's result; nil for a loaded or reversed plan
}

// A SitePlan lists a site's current and planned roles.
type SitePlan struct {
	Name              string   `json:"name"`
	City              string   `json:"city,omitempty"` // set if it differs from Name
	Now               []string `json:"now"`
	Next              []string `json:"next"`
	Rent              float64  `json:"rent"`   // including the prices of its roles
	RequestsPerSecond float64  `json:"serves"` // requests per second
}

// A Change is a value before and after the plan. Before is null if there is no fleet yet or some clients
// are not served.
type Change struct {
	Before *float64 `json:"before"`
	After  float64  `json:"after"`
}

// A RoleLatency is the latency of a role's clients, in milliseconds.
type RoleLatency struct {
	Name   string `json:"name"`
	Mean   Change `json:"mean_ms"`
	P50    Change `json:"p50_ms"`
	P95    Change `json:"p95_ms"`
	Within Change `json:"within"` // percent of requests within the target latency
}

// Make returns the best plan for the spec that it can find before ctx ends.
func Make(ctx context.Context, spec *Spec, m *wan.Matrix, now time.Time) (*Plan, error) {
	problem, err := spec.Problem(m)
	if err != nil {
		return nil, err
	}
	p, err := spec.solve(ctx, problem, m, now)
	if err != nil {
		return nil, err
	}
	if move := p.Move; move != nil {
		if err := topology.Check(move.From, move.To, p.Steps, move.Residency); err != nil {
			return nil, err
		}
	}
	return p, p.setDigests()
}

// draftPlan adds masters and steps to a placement of the roles. The result may cost more than the budget.
func (spec *Spec) draftPlan(problem *placement.Problem, best *placement.Plan, m *wan.Matrix, now time.Time) (*Plan, error) {
	from := spec.CurrentFleet()
	before, err := placement.Evaluate(withoutServingLimits(problem), spec.currentLayout())
	if err != nil {
		return nil, err
	}
	p := &Plan{
		FormatVersion:    formatVersion,
		CreatedAt:        now.UTC().Truncate(time.Second),
		SpecDigest:       spec.Digest,
		MeasuredFraction: measuredFraction(problem),
		Currency:         spec.Currency,
		Value:            best.Value,
		Bound:            best.Bound,
		Gap:              best.Gap(),
		Cost:             Change{After: best.Cost},
		solution:         best,
	}
	if len(from.Sites) > 0 {
		p.Cost.Before = new(before.Cost + spec.mastersRent(before, from.Masters))
	}
	spec.assignByTerritory(problem, before)
	p.Roles = spec.roleLatencies(before, best)
	to, commit, err := spec.placeMasters(m, best)
	if err != nil {
		return nil, err
	}
	p.Masters, p.Leader, p.CommitMillis = to.Masters, to.Leader, commit
	p.Matrix = spec.rttBasis(m, best, to.Masters, now)
	p.Cost.After += spec.mastersRent(best, to.Masters)
	for j, s := range spec.Sites {
		_, hasNow := from.Sites[s.Name]
		_, hasNext := to.Sites[s.Name]
		if hasNow || hasNext {
			p.Sites = append(p.Sites, spec.sitePlan(best, j))
		}
	}
	if spec.cluster == nil {
		p.Steps = topology.Steps(from, to)
	} else if err := spec.addMove(p, problem, before, best); err != nil {
		return nil, err
	}
	p.HasChanges = len(p.Steps) > 0
	return p, nil
}

func (p *Plan) rolesAt(site string) []string {
	if i := slices.IndexFunc(p.Sites, func(s SitePlan) bool { return s.Name == site }); i >= 0 {
		return p.Sites[i].Next
	}
	return nil
}

// currentLayout returns the current layout, by site and role.
func (spec *Spec) currentLayout() [][]bool {
	out := make([][]bool, 0, len(spec.Sites))
	for _, s := range spec.Sites {
		roles := make([]bool, len(spec.Roles))
		for r, role := range spec.Roles {
			roles[r] = slices.Contains(s.Now, role.Name)
		}
		out = append(out, roles)
	}
	return out
}

func (spec *Spec) sitePlan(plan *placement.Plan, site int) SitePlan {
	s := spec.Sites[site]
	out := SitePlan{Name: s.Name, City: s.City, Now: s.Now, Next: []string{}, Rent: s.Rent}
	for r, role := range spec.Roles {
		if plan.Roles[site][r] {
			out.Next = append(out.Next, role.Name)
			out.Rent += s.Price[role.Name]
		}
		for i, c := range spec.Clients {
			if plan.Served[i][r] == site {
				out.RequestsPerSecond += c.Demand[role.Name]
			}
		}
	}
	return out
}

// placeMasters places the plan's masters if the spec sets their number. Otherwise it keeps the current
// ones. It returns the target fleet and the commit latency in milliseconds, which is 0 if the masters are
// kept.
func (spec *Spec) placeMasters(m *wan.Matrix, best *placement.Plan) (topology.Fleet, float64, error) {
	now := spec.CurrentFleet()
	to := topology.Fleet{Sites: map[string][]string{}, Masters: now.Masters, Leader: now.Leader}
	commit := 0.0
	if spec.Masters > 0 {
		q, err := spec.chooseVoters(m, best)
		if err != nil {
			return to, 0, err
		}
		to.Masters, to.Leader, commit = nil, spec.Sites[q.Leader].Name, q.CommitMillis
		for _, j := range q.Sites {
			to.Masters = append(to.Masters, spec.Sites[j].Name)
		}
	}
	for j, s := range spec.Sites {
		if next := spec.sitePlan(best, j).Next; len(next) > 0 || slices.Contains(to.Masters, s.Name) {
			to.Sites[s.Name] = next
		}
	}
	return to, commit, nil
}

// chooseVoters chooses the voters among the sites that will have a node, or among all sites that may host
// a master if there are too few of those.
func (spec *Spec) chooseVoters(m *wan.Matrix, best *placement.Plan) (placement.Quorum, error) {
	siteIndexes, err := spec.siteIndexes(m)
	if err != nil {
		return placement.Quorum{}, err
	}
	rtt, edits := make([][]float64, len(siteIndexes)), make([]float64, len(siteIndexes))
	allowed, eligible := make([]bool, len(siteIndexes)), make([]bool, len(siteIndexes))
	eligibleCount := 0
	for j, index := range siteIndexes {
		rtt[j] = rttRow(m, index, siteIndexes)
		allowed[j] = spec.Sites[j].Master != "never" && !slices.ContainsFunc(spec.Clients, func(c Client) bool { return c.excludes(spec.Sites[j]) })
		if eligible[j] = allowed[j] && best.HasAnyRole(j); eligible[j] {
			eligibleCount++
		}
	}
	if eligibleCount < spec.Masters {
		if n := len(slices.DeleteFunc(slices.Clone(allowed), func(eligible bool) bool { return !eligible })); n < spec.Masters && n < len(allowed) {
			return placement.Quorum{}, fmt.Errorf("%d masters: no plan can satisfy this constraint together with: "+
				"the clients' zones (a master stores all data) and the sites with master: never; only %d sites can host one",
				spec.Masters, n)
		}
		eligible = allowed
	}
	for i, c := range spec.Clients { // an edit originates at the node that serves its author
		if r := slices.IndexFunc(best.Served[i], func(site int) bool { return site >= 0 }); r >= 0 {
			edits[best.Served[i][r]] += c.Edits
		}
	}
	return spec.affordableVoters(best, rtt, edits, eligible)
}

// roleLatencies returns each role's latency before and after the plan. before may be nil.
func (spec *Spec) roleLatencies(before, after *placement.Plan) []RoleLatency {
	var out []RoleLatency
	for r, role := range spec.Roles {
		a := after.Latency(r)
		s := RoleLatency{
			Name:   role.Name,
			Mean:   Change{After: a.Mean},
			P50:    Change{After: a.P50},
			P95:    Change{After: a.P95},
			Within: Change{After: 100 * a.Within},
		}
		if before != nil && before.Serves(r) {
			b := before.Latency(r)
			b.Within *= 100
			s.Mean.Before, s.P50.Before, s.P95.Before, s.Within.Before = &b.Mean, &b.P50, &b.P95, &b.Within
		}
		out = append(out, s)
	}
	return out
}

// RoleLatency returns each role's latency under a plan.
func (spec *Spec) RoleLatency(plan *placement.Plan) []RoleLatency {
	return spec.roleLatencies(nil, plan)
}

// SelectedSites returns the names of the sites that have a role in the plan.
func (spec *Spec) SelectedSites(plan *placement.Plan) []string {
	var out []string
	for j, s := range spec.Sites {
		if plan.HasAnyRole(j) {
			out = append(out, s.Name)
		}
	}
	return out
}

// Fleet returns the fleet that results from applying the plan.
func (p *Plan) Fleet() topology.Fleet {
	if p.Move != nil {
		return p.Move.To
	}
	f := topology.Fleet{Sites: map[string][]string{}, Masters: p.Masters, Leader: p.Leader}
	for _, s := range p.Sites {
		if len(s.Next) > 0 || slices.Contains(p.Masters, s.Name) {
			f.Sites[s.Name] = s.Next
		}
	}
	return f
}

// Text formats the change as "120 → 80", using format for each value.
func (c Change) Text(format string) string {
	after := fmt.Sprintf(format, c.After)
	if c.Before == nil {
		return after
	}
	return fmt.Sprintf(format, *c.Before) + " → " + after
}

func measuredFraction(p *placement.Problem) float64 {
	known, total := 0, 0
	for _, row := range p.RTT {
		for _, ms := range row {
			total++
			if !math.IsNaN(ms) {
				known++
			}
		}
	}
	return float64(known) / float64(total)
}

// Load reads a plan that was written as JSON.
func Load(r io.Reader) (*Plan, error) {
	var p Plan
	d := json.NewDecoder(r)
	d.DisallowUnknownFields()
	if err := d.Decode(&p); err != nil {
		return nil, fmt.Errorf("not a valid plan file: %w", err)
	}
	if p.FormatVersion != formatVersion {
		return nil, fmt.Errorf("the plan has format %d, but this version reads format %d: plan again", p.FormatVersion, formatVersion)
	}
	return &p, nil
}
