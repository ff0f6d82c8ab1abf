package planfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// solve returns the best plan whose masters fit into the budget too. They are placed after the roles, so the rent of
// those that stand alone, and the price of what they serve for head office, is known only then. If that breaks the
// budget, the roles are placed again: with head office's pinned, or else with that money set aside. The bound stays
// that of the first search, for only that is proved of all plans.
func (w *Wish) solve(ctx context.Context, problem *placement.Problem, m *wan.Matrix, now time.Time) (*Plan, error) {
	best, err := placement.Solve(ctx, problem)
	if err != nil {
		return nil, err
	}
	for bound, narrow := best.Bound, *problem; ; best.Bound = bound {
		p, err := w.draft(problem, best, m, now)
		if err != nil || w.affords(p.Cost.After) {
			return p, err
		}
		aside := p.Cost.After - best.Cost
		if pinned, ok := w.pinHeadOffice(narrow, best, p); ok {
			if best, err = placement.Solve(ctx, &pinned); err == nil {
				narrow = pinned
				continue
			}
		}
		if narrow.Budget = w.Budget - aside; narrow.Budget > 0 {
			best, err = placement.Solve(ctx, &narrow)
		}
		if errors.Is(err, placement.ErrUndecided) {
			return nil, err
		}
		if narrow.Budget <= 0 || err != nil {
			return nil, fmt.Errorf("%d masters: no plan was found that has this together with: a budget of %g; sites with only a master, and roles for head office, cost %g of it", len(p.Masters), w.Budget, aside)
		}
	}
}

// pinHeadOffice returns the problem with those roles pinned that p has beyond best, and whether there are any.
func (w *Wish) pinHeadOffice(q placement.Problem, best *placement.Plan, p *Plan) (_ placement.Problem, ok bool) {
	q.Sites = slices.Clone(q.Sites)
	for j, s := range q.Sites {
		for r, role := range w.Roles {
			if !best.Roles[j][r] && slices.Contains(p.rolesAt(s.Name), role.Name) {
				q.Sites[j].Must, ok = placement.Union(q.Sites[j].Must, []string{role.Name}), true
			}
		}
	}
	return q, ok
}

// affordableVoters returns the fastest masters whose rent the roles have left of the budget: the dearest gives way until
// that is so. If it never is, they are the cheapest.
func (w *Wish) affordableVoters(best *placement.Plan, rtt [][]float64, edits []float64, may []bool) (placement.Quorum, error) {
	rent := func(sites ...int) float64 {
		return w.mastersRent(best, names(sites, func(j int) string { return w.Sites[j].Name }))
	}
	cheapest, err := placement.Voters(w.Masters, rtt, edits, may)
	if err != nil {
		return cheapest, err
	}
	for q := cheapest; err == nil && !w.affords(best.Cost+rent(cheapest.Sites...)); {
		may[slices.MaxFunc(q.Sites, func(a, b int) int { return cmp.Compare(rent(a), rent(b)) })] = false
		if q, err = placement.Voters(w.Masters, rtt, edits, may); err == nil && rent(q.Sites...) < rent(cheapest.Sites...) {
			cheapest = q
		}
	}
	return cheapest, nil
}

func (w *Wish) affords(cost float64) bool { return w.Budget == 0 || cost <= w.Budget*(1+1e-6) }

// stayingMasters returns the sites whose masters no plan moves.
func (w *Wish) stayingMasters() []string {
	if w.Masters > 0 {
		return nil
	}
	return w.Now().Masters
}

// mastersRent is the rent of the sites that have a master and no role, unless the plan has counted it as sunk.
func (w *Wish) mastersRent(plan *placement.Plan, masters []string) (rent float64) {
	staying := w.stayingMasters()
	for j, s := range w.Sites {
		if !plan.Has(j) && slices.Contains(masters, s.Name) && !slices.Contains(staying, s.Name) {
			rent += s.Rent
		}
	}
	return rent
}

// asItIs returns the problem without what keeps a client from a site. A fleet that breaks the rules serves its clients
// all the same, and would look better than it is without those who wait longest.
func asItIs(p *placement.Problem) *placement.Problem {
	q := *p
	q.Roles, q.Sites = slices.Clone(p.Roles), slices.Clone(p.Sites)
	for i, r := range q.Roles {
		q.Roles[i].Wanted, q.Roles[i].Within = cmp.Or(r.Wanted, r.Within), 0
	}
	for j := range q.Sites {
		q.Sites[j].Never, q.Sites[j].Zone = nil, ""
	}
	return &q
}

// Keep pins the roles that stand now, but for those that must go, and returns at how many sites they stand.
func (w *Wish) Keep() (sites int) {
	for j, s := range w.Sites {
		stay := slices.DeleteFunc(slices.Clone(s.Now), s.forbids)
		if len(stay) > 0 {
			sites++
			w.Sites[j].Must = slices.Compact(slices.Sorted(slices.Values(append(stay, s.Must...))))
		}
	}
	return sites
}
