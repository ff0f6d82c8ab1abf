package placement

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
)

// A Plan says which roles stand where, and who is served by whom.
type Plan struct {
	Roles  [][]bool // by site and role
	Served [][]int  // by client and role: the site; -1: the client asks for nothing of the kind
	Cost   float64  // what the sites cost, a month
	Value  float64  // that, and what waiting costs
	Bound  float64  // no plan has a lower Value; equal to Value if the plan is proved best

	problem *Problem
}

// Gap is how far at most the plan is from the best one: 0.01 is one part in a hundred of its Value.
func (p *Plan) Gap() float64 {
	if p.Value <= p.Bound {
		return 0
	}
	return (p.Value - p.Bound) / p.Value
}

// Has reports whether any role stands at the site.
func (p *Plan) Has(site int) bool { return slices.Contains(p.Roles[site], true) }

// ErrUndecided is the error of a search whose context has ended before it had any plan.
var ErrUndecided = errors.New("no plan was found in the time given, nor was it proved that there is none")

// Solve returns the best plan, or the best that was found when ctx ended, with what is proved of it. A Problem
// that no plan solves gives an Error that names what stands against what.
func Solve(ctx context.Context, p *Problem) (*Plan, error) {
	if err := p.check(); err != nil {
		return nil, err
	}
	if plan := p.best(ctx); plan != nil {
		return plan, nil
	}
	if ctx.Err() != nil {
		return nil, ErrUndecided
	}
	return nil, p.contradiction(ctx)
}

// best returns the best plan that was found, or nil.
func (p *Problem) best(ctx context.Context) *Plan {
	m, clients := p.model()
	s := solve(ctx, m)
	if s.best == nil {
		return nil
	}
	return p.plan(m, s, clients)
}

func (p *Problem) plan(m *model, s *search, clients []int) *Plan {
	sunk := p.sunk()
	spent, _ := m.spent(s.best)
	out := &Plan{Cost: sunk + spent, Value: sunk + s.value, Bound: sunk + min(s.bound, s.value), problem: p}
	for j := range p.Sites {
		out.Roles = append(out.Roles, slices.Clone(s.best[j*m.roles:(j+1)*m.roles]))
	}
	for range p.Clients {
		out.Served = append(out.Served, slices.Repeat([]int{-1}, len(p.Roles)))
	}
	for k, c := range m.calls {
		if a, ok := c.nearest(s.best, m.roles); ok {
			out.Served[clients[k]][c.role] = a.site
		}
	}
	return out
}

// A Wait is how long requests of some clients wait for the line, weighed by how many they are.
type Wait struct {
	Mean, P50, P95 float64 // milliseconds
	Within         float64 // share of all requests that is served within the role's limit, Wanted if it has one, or else Within: 0 to 1
}

// Serves reports whether the role stands anywhere.
func (p *Plan) Serves(role int) bool {
	return slices.ContainsFunc(p.Roles, func(roles []bool) bool { return roles[role] })
}

// Wait returns how long those requests for a role wait that are served.
func (p *Plan) Wait(role int) Wait {
	type part struct{ ms, weight float64 }
	var parts []part
	var all, lost, sum, good float64
	r := p.problem.Roles[role]
	limit := cmp.Or(r.Wanted, r.Within, math.Inf(1))
	for i, c := range p.problem.Clients {
		if j := p.Served[i][role]; j >= 0 {
			ms, weight := p.problem.RTT[i][j], c.Demand[role]
			parts = append(parts, part{ms, weight})
			all += weight
			sum += ms * weight
			if ms <= limit {
				good += weight
			}
		} else {
			lost += c.Demand[role]
		}
	}
	if all+lost == 0 {
		return Wait{Within: 1}
	}
	if all == 0 {
		return Wait{}
	}
	slices.SortFunc(parts, func(a, b part) int { return cmp.Compare(a.ms, b.ms) })
	at := func(share float64) float64 {
		left := share * all
		for _, p := range parts {
			if left -= p.weight; left <= 1e-9*all {
				return p.ms
			}
		}
		return parts[len(parts)-1].ms
	}
	return Wait{Mean: sum / all, P50: at(0.5), P95: at(0.95), Within: good / (all + lost)}
}

// Judge returns the Plan that stands at sites as they are now, by site and role. Who cannot be served as the Problem
// asks is served by nobody there, and its Value is then +Inf.
func Judge(p *Problem, roles [][]bool) (*Plan, error) {
	if err := p.check(); err != nil {
		return nil, err
	}
	m, clients := p.model()
	s := &search{best: slices.Concat(roles...)}
	if len(s.best) != len(m.fixed) {
		return nil, wrong("layout", "it says something of %d roles at sites, and there are %d", len(s.best), len(m.fixed))
	}
	s.value = m.value(s.best)
	s.bound = math.Inf(-1)
	return p.plan(m, s, clients), nil
}
