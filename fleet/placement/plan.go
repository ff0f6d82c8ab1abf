package placement

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
)

// A Plan assigns roles to sites and clients to the sites that serve them.
type Plan struct {
	Roles  [][]bool // by site and role
	Served [][]int  // by client and role: the serving site, or -1 if the client has no demand for the role
	Cost   float64  // monthly cost of the sites
	Value  float64  // objective value: Cost plus the cost of latency
	Bound  float64  // lower bound on the Value of any plan; equals Value if the plan is proven optimal

	problem *Problem
}

// Gap returns the optimality gap as a fraction of Value: 0.01 means that the plan is within 1% of the
// optimum.
func (p *Plan) Gap() float64 {
	if p.Value <= p.Bound {
		return 0
	}
	return (p.Value - p.Bound) / p.Value
}

// HasAnyRole reports whether the site has any role.
func (p *Plan) HasAnyRole(site int) bool { return slices.Contains(p.Roles[site], true) }

// ErrUndecided is returned when the context ends before the search has found a plan.
var ErrUndecided = errors.New("the search timed out before finding a plan or proving that none exists")

// Solve returns the optimal plan, or the best one found when ctx ends, with its lower bound. For an
// infeasible Problem it returns an [Error] that names the conflicting constraints.
func Solve(ctx context.Context, p *Problem) (*Plan, error) {
	if err := p.check(); err != nil {
		return nil, err
	}
	if plan := p.findBestPlan(ctx); plan != nil {
		return plan, nil
	}
	if ctx.Err() != nil {
		return nil, ErrUndecided
	}
	return nil, p.explainInfeasible(ctx)
}

// findBestPlan returns the best plan that it finds before ctx ends, or nil if it finds none.
func (p *Problem) findBestPlan(ctx context.Context) *Plan {
	m, clients := p.model()
	s := solve(ctx, m)
	if s.best == nil {
		return nil
	}
	return p.buildPlan(m, s, clients)
}

func (p *Problem) buildPlan(m *model, s *search, clients []int) *Plan {
	sunk := p.sunkRent()
	spent, _ := m.siteCost(s.best)
	out := &Plan{Cost: sunk + spent, Value: sunk + s.value, Bound: sunk + min(s.bound, s.value), problem: p}
	for j := range p.Sites {
		out.Roles = append(out.Roles, slices.Clone(s.best[j*m.roles:(j+1)*m.roles]))
	}
	for range p.Clients {
		out.Served = append(out.Served, slices.Repeat([]int{-1}, len(p.Roles)))
	}
	for k, c := range m.requests {
		if a, ok := c.cheapestOpenArc(s.best, m.roles); ok {
			out.Served[clients[k]][c.role] = a.site
		}
	}
	return out
}

// Latency summarizes the round-trip times of a role's requests, weighted by demand.
type Latency struct {
	Mean, P50, P95 float64 // milliseconds
	Within         float64 // fraction of all requests served within Role.TargetMillis if set, otherwise within Role.LimitMillis
}

// Serves reports whether any site has the role.
func (p *Plan) Serves(role int) bool {
	return slices.ContainsFunc(p.Roles, func(roles []bool) bool { return roles[role] })
}

// Latency returns the latency of the role's requests that are served.
func (p *Plan) Latency(role int) Latency {
	type sample struct{ ms, weight float64 }
	var samples []sample
	var served, unserved, sum, withinLimit float64
	r := p.problem.Roles[role]
	limit := cmp.Or(r.TargetMillis, r.LimitMillis, math.Inf(1))
	for i, c := range p.problem.Clients {
		if j := p.Served[i][role]; j >= 0 {
			ms, weight := p.problem.RTT[i][j], c.Demand[role]
			samples = append(samples, sample{ms, weight})
			served += weight
			sum += ms * weight
			if ms <= limit {
				withinLimit += weight
			}
		} else {
			unserved += c.Demand[role]
		}
	}
	if served+unserved == 0 {
		return Latency{Within: 1}
	}
	if served == 0 {
		return Latency{}
	}
	slices.SortFunc(samples, func(a, b sample) int { return cmp.Compare(a.ms, b.ms) })
	quantile := func(share float64) float64 {
		remaining := share * served
		for _, p := range samples {
			if remaining -= p.weight; remaining <= 1e-9*served {
				return p.ms
			}
		}
		return samples[len(samples)-1].ms
	}
	return Latency{Mean: sum / served, P50: quantile(0.5), P95: quantile(0.95), Within: withinLimit / (served + unserved)}
}

// Evaluate returns the Plan for an existing layout, given by site and role. If a client cannot be served
// within the constraints, it is left unserved and Value is +Inf.
func Evaluate(p *Problem, roles [][]bool) (*Plan, error) {
	if err := p.check(); err != nil {
		return nil, err
	}
	m, clients := p.model()
	s := &search{best: slices.Concat(roles...)}
	if len(s.best) != len(m.fixed) {
		return nil, newError("layout", "has %d site and role entries, expected %d", len(s.best), len(m.fixed))
	}
	s.value = m.value(s.best)
	s.bound = math.Inf(-1)
	return p.buildPlan(m, s, clients), nil
}
