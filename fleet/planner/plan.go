package planner

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/atlas"
	"github.com/tradepost-crm/tradepost/fleet/placement"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/topology"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// A solvedPlan is a plan with the solver's result that it was made from.
type solvedPlan struct {
	*planfile.Plan
	solution *placement.Plan
}

// Make returns the best plan for the spec that it can find before ctx ends.
func Make(ctx context.Context, spec *Spec, m *wan.Matrix, now time.Time) (*planfile.Plan, error) {
	p, err := spec.plan(ctx, m, now)
	if err != nil {
		return nil, err
	}
	return p.Plan, nil
}

func (spec *Spec) plan(ctx context.Context, m *wan.Matrix, now time.Time) (*solvedPlan, error) {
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
	return p, p.SetDigests()
}

// draftPlan adds masters and steps to a placement of the roles. The result may cost more than the budget.
func (spec *Spec) draftPlan(problem *placement.Problem, best *placement.Plan, m *wan.Matrix, now time.Time) (*solvedPlan, error) {
	from := spec.CurrentFleet()
	before, err := placement.Evaluate(withoutServingLimits(problem), spec.currentLayout())
	if err != nil {
		return nil, err
	}
	p := &solvedPlan{solution: best, Plan: &planfile.Plan{
		FormatVersion:    planfile.FormatVersion,
		CreatedAt:        now.UTC().Truncate(time.Second),
		SpecDigest:       spec.Digest,
		MeasuredFraction: measuredFraction(problem),
		Currency:         spec.Currency,
		Value:            best.Value,
		Bound:            best.Bound,
		Gap:              best.Gap(),
		Cost:             planfile.Change{After: best.Cost},
	}}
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
		p.Steps, p.Offices = topology.Steps(from, to), spec.outcomes(to, problem, best)
	} else if err := spec.addMove(p, problem, before, best); err != nil {
		return nil, err
	}
	p.HasChanges = len(p.Steps) > 0
	return p, nil
}

func (p *solvedPlan) rolesAt(site string) []string {
	if i := slices.IndexFunc(p.Sites, func(s planfile.SitePlan) bool { return s.Name == site }); i >= 0 {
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

func (spec *Spec) sitePlan(plan *placement.Plan, site int) planfile.SitePlan {
	s := spec.Sites[site]
	out := planfile.SitePlan{Name: s.Name, City: s.City, Now: s.Now, Next: []string{}, Rent: s.Rent}
	city := atlas.Locate(cmp.Or(s.City, s.Name), "")
	out.Latitude, out.Longitude = city.Lat, city.Lon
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
	allowed, eligible := spec.masterSites(), make([]bool, len(siteIndexes))
	eligibleCount := 0
	for j, index := range siteIndexes {
		rtt[j] = rttRow(m, index, siteIndexes)
		if eligible[j] = allowed[j] && best.HasAnyRole(j); eligible[j] {
			eligibleCount++
		}
	}
	if eligibleCount < spec.Masters {
		if n := len(slices.DeleteFunc(slices.Clone(allowed), func(eligible bool) bool { return !eligible })); n < spec.Masters && n < len(allowed) {
			return placement.Quorum{}, fmt.Errorf("%d masters: only %d sites can host one. A master stores all data, "+
				"so it goes only to the head office, a cloud region or a site with master: allowed, and only within the clients' zones. "+
				"Mark more sites, or add sites with the head office's city",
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
func (spec *Spec) roleLatencies(before, after *placement.Plan) []planfile.RoleLatency {
	var out []planfile.RoleLatency
	for r, role := range spec.Roles {
		a := after.Latency(r)
		s := planfile.RoleLatency{
			Name:   role.Name,
			Mean:   planfile.Change{After: a.Mean},
			P50:    planfile.Change{After: a.P50},
			P95:    planfile.Change{After: a.P95},
			Within: planfile.Change{After: 100 * a.Within},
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
func (spec *Spec) RoleLatency(plan *placement.Plan) []planfile.RoleLatency {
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
