package planner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/placement"
	"github.com/tradepost-crm/tradepost/fleet/topology"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// solve returns the best plan that fits the budget, including its masters. Masters are placed after the
// roles, so two costs are known only afterwards: the rent of master-only sites, and the price of the roles
// that masters serve for head office. If these push the plan over the budget, the roles are placed again,
// either with the head office roles pinned or with the budget reduced by those costs. The plan keeps the
// lower bound of the first search, because the later searches cover only some of the possible plans.
func (spec *Spec) solve(ctx context.Context, problem *placement.Problem, m *wan.Matrix, now time.Time) (*solvedPlan, error) {
	best, err := placement.Solve(ctx, problem)
	if err != nil {
		return nil, err
	}
	for bound, narrowed := best.Bound, *problem; ; best.Bound = bound {
		p, err := spec.draftPlan(problem, best, m, now)
		if err != nil || spec.withinBudget(p.Cost.After) {
			return p, err
		}
		reserved := p.Cost.After - best.Cost
		if pinned, ok := spec.pinHeadOffice(narrowed, best, p); ok {
			if best, err = placement.Solve(ctx, &pinned); err == nil {
				narrowed = pinned
				continue
			}
		}
		if narrowed.Budget = spec.Budget - reserved; narrowed.Budget > 0 {
			best, err = placement.Solve(ctx, &narrowed)
		}
		if errors.Is(err, placement.ErrUndecided) {
			return nil, err
		}
		if narrowed.Budget <= 0 || err != nil {
			return nil, fmt.Errorf("%d masters: no plan was found that satisfies this constraint together with: "+
				"a budget of %g; master-only sites and roles for head office cost %g of it",
				len(p.Masters), spec.Budget, reserved)
		}
	}
}

// pinHeadOffice returns a copy of q that requires the roles that p added to best in order to serve head
// office. It reports whether there are any such roles.
func (spec *Spec) pinHeadOffice(q placement.Problem, best *placement.Plan, p *solvedPlan) (_ placement.Problem, ok bool) {
	q.Sites = slices.Clone(q.Sites)
	for j, s := range q.Sites {
		for r, role := range spec.Roles {
			if !best.Roles[j][r] && slices.Contains(p.rolesAt(s.Name), role.Name) {
				q.Sites[j].Must, ok = topology.Union(q.Sites[j].Must, []string{role.Name}), true
			}
		}
	}
	return q, ok
}

// affordableVoters returns the fastest masters whose rent fits the budget left by the roles. It excludes
// the most expensive site until they fit. If they never do, it returns the cheapest set found.
func (spec *Spec) affordableVoters(best *placement.Plan, rtt [][]float64, edits []float64, eligible []bool) (placement.Quorum, error) {
	rent := func(sites ...int) float64 {
		return spec.mastersRent(best, names(sites, func(j int) string { return spec.Sites[j].Name }))
	}
	cheapest, err := placement.Voters(spec.Masters, rtt, edits, eligible)
	if err != nil {
		return cheapest, err
	}
	for q := cheapest; err == nil && !spec.withinBudget(best.Cost+rent(cheapest.Sites...)); {
		eligible[slices.MaxFunc(q.Sites, func(a, b int) int { return cmp.Compare(rent(a), rent(b)) })] = false
		if q, err = placement.Voters(spec.Masters, rtt, edits, eligible); err == nil && rent(q.Sites...) < rent(cheapest.Sites...) {
			cheapest = q
		}
	}
	return cheapest, nil
}

func (spec *Spec) withinBudget(cost float64) bool {
	return spec.Budget == 0 || cost <= spec.Budget*(1+1e-6)
}

// stayingMasters returns the sites whose masters the plan cannot move.
func (spec *Spec) stayingMasters() []string {
	if spec.Masters > 0 {
		return nil
	}
	return spec.CurrentFleet().Masters
}

// mastersRent returns the rent of the sites that have a master but no role, except rent already counted as
// sunk.
func (spec *Spec) mastersRent(plan *placement.Plan, masters []string) (rent float64) {
	staying := spec.stayingMasters()
	for j, s := range spec.Sites {
		if !plan.HasAnyRole(j) && slices.Contains(masters, s.Name) && !slices.Contains(staying, s.Name) {
			rent += s.Rent
		}
	}
	return rent
}

// withoutServingLimits returns the problem without the latency limits, zones and forbidden roles that
// prevent a site from serving a client. It is used to evaluate the current fleet, which serves its clients
// even if it violates these constraints. Leaving out its slowest clients would make it look better than it
// is.
func withoutServingLimits(p *placement.Problem) *placement.Problem {
	q := *p
	q.Roles, q.Sites = slices.Clone(p.Roles), slices.Clone(p.Sites)
	for i, r := range q.Roles {
		q.Roles[i].TargetMillis, q.Roles[i].LimitMillis = cmp.Or(r.TargetMillis, r.LimitMillis), 0
	}
	for j := range q.Sites {
		q.Sites[j].Never, q.Sites[j].Zone = nil, ""
	}
	q.Clients = slices.Clone(p.Clients)
	for i := range q.Clients {
		q.Clients[i].Excluded = nil
	}
	return &q
}

// PinCurrentRoles adds each site's current roles, except forbidden ones, to its Must list. It returns the
// number of sites with such roles.
func (spec *Spec) PinCurrentRoles() (sites int) {
	for j, s := range spec.Sites {
		allowedRoles := slices.DeleteFunc(slices.Clone(s.Now), s.forbids)
		if len(allowedRoles) > 0 {
			sites++
			spec.Sites[j].Must = slices.Compact(slices.Sorted(slices.Values(append(allowedRoles, s.Must...))))
		}
	}
	return sites
}
