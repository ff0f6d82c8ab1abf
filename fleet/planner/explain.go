package planner

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/placement"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// A Reason explains why the plan includes or excludes a site, and what would reverse that. Amounts are
// monthly.
type Reason struct {
	Site     string   `json:"site"`
	Selected bool     `json:"selected"`
	Master   bool     `json:"master"`
	Pinned   bool     `json:"pinned"`
	Rent     float64  `json:"rent"`
	Serves   []string `json:"serves"` // clients that the site serves in the best plan that includes it
	// Margin is the extra cost, including latency, of the best plan with the opposite choice; null if none was found.
	Margin           *float64 `json:"margin"`
	AlternativeSites []string `json:"sites"`                // the sites of that alternative plan
	Infeasible       string   `json:"infeasible,omitempty"` // why no alternative was found
	BreakEvenRent    *float64 `json:"break_even_rent"`      // rent at which the choice flips, within 0.01; null if none was found
	// DemandFactor is the multiplier of the demand of the clients in Serves at which the choice flips, within 2%;
	// absent if none from 1/64 to 64 was found.
	DemandFactor float64 `json:"demand_factor,omitempty"`
	Gap          float64 `json:"gap"`                  // the larger optimality gap of the two plans
	Unfinished   bool    `json:"unfinished,omitempty"` // the search timed out, so a null or absent value may just not have been found yet
}

// Explain returns the Reason for spec.Sites[site], which may be incomplete if ctx ends. Each value comes
// from calling [Make] with a modified spec, so masters and the budget are treated the same way. It returns
// the errors of Make.
func Explain(ctx context.Context, spec *Spec, m *wan.Matrix, site int) (Reason, error) {
	halfCtx, cancel := placement.WithTimeShare(ctx, 2)
	defer cancel()
	plan, err := spec.plan(halfCtx, m, time.Time{})
	if err != nil {
		return Reason{}, err
	}
	s := spec.Sites[site]
	q := whatIf{spec, m, site, plan.Fleet().HasNode(s.Name)}
	reason := Reason{
		Site:       s.Name,
		Selected:   q.selected,
		Master:     slices.Contains(plan.Masters, s.Name),
		Pinned:     len(s.Must) > 0 || s.Unreliable,
		Rent:       s.Rent,
		Gap:        plan.Gap,
		Serves:     q.servedClients(plan),
		Unfinished: halfCtx.Err() != nil,
	}
	altPlan, err := q.alternative(ctx)
	if err != nil {
		reason.Infeasible, reason.Unfinished = err.Error(), reason.Unfinished || errors.Is(err, placement.ErrUndecided)
		return reason, nil
	}
	if !q.selected {
		reason.Serves = q.servedClients(altPlan)
	}
	reason.Margin, reason.AlternativeSites, reason.Gap = new(altPlan.totalCost()-plan.totalCost()), altPlan.Fleet().SiteNames(), max(plan.Gap, altPlan.Gap)
	if !reason.Pinned {
		reason.BreakEvenRent, reason.DemandFactor = q.breakEvenRent(ctx, plan, altPlan), q.breakEvenFactor(ctx, reason.Serves)
	}
	reason.Unfinished = reason.Unfinished || ctx.Err() != nil
	return reason, nil
}

// totalCost returns the full cost of the plan, including masters and latency.
func (p *solvedPlan) totalCost() float64 { return p.Cost.After + p.solution.Value - p.solution.Cost }

// A whatIf tests how changes to the spec affect one site.
type whatIf struct {
	spec     *Spec
	matrix   *wan.Matrix
	site     int
	selected bool // the plan for the unchanged spec includes the site
}

func (q whatIf) servedClients(p *solvedPlan) (out []string) {
	for i, c := range q.spec.Clients {
		if slices.Contains(p.solution.Served[i], q.site) {
			out = append(out, c.Name)
		}
	}
	return out
}

// flippedPlan returns the plan for a modified spec, or an error if that plan makes the same choice about
// the site.
func (q whatIf) flippedPlan(ctx context.Context, change func(*Spec, *Site)) (*solvedPlan, error) {
	spec := *q.spec
	spec.Sites, spec.Clients = slices.Clone(spec.Sites), slices.Clone(spec.Clients)
	change(&spec, &spec.Sites[q.site])
	p, err := spec.plan(ctx, q.matrix, time.Time{})
	if err == nil && p.Fleet().HasNode(spec.Sites[q.site].Name) == q.selected {
		return nil, errors.New("every plan keeps its node, because it has a master or a role that the spec does not place")
	}
	return p, err
}

// flips reports whether the change reverses the decision to include or exclude the site. It is false once
// ctx has ended, because an interrupted search proves nothing.
func (q whatIf) flips(ctx context.Context, change func(*Spec, *Site)) bool {
	if ctx.Err() != nil {
		return false
	}
	_, err := q.flippedPlan(ctx, change)
	return err == nil && ctx.Err() == nil
}

// alternative returns the best plan with the opposite choice: without the site if it is included, and
// otherwise with any role allowed there.
func (q whatIf) alternative(ctx context.Context) (*solvedPlan, error) {
	if !q.selected {
		return q.bestPlanWithSite(ctx)
	}
	return q.flippedPlan(ctx, func(spec *Spec, s *Site) {
		if s.Must, s.Never = nil, []string{"*"}; spec.Masters > 0 {
			s.Master = "never"
		}
	})
}

func (q whatIf) bestPlanWithSite(ctx context.Context) (best *solvedPlan, lastErr error) {
	lastErr = errors.New("all roles are forbidden there")
	gap := 0.0
	for i, r := range q.spec.Roles {
		if q.spec.Sites[q.site].forbids(r.Name) {
			continue
		}
		roleCtx, cancel := placement.WithTimeShare(ctx, len(q.spec.Roles)-i)
		p, err := q.flippedPlan(roleCtx, func(_ *Spec, s *Site) { s.Must = []string{r.Name} })
		cancel()
		if err != nil {
			lastErr = err
		} else if gap = max(gap, p.Gap); best == nil || p.totalCost() < best.totalCost() {
			best = p
		}
	}
	if best == nil {
		return nil, lastErr
	}
	best.Gap = gap
	return best, nil
}

// breakEvenRent computes Reason.BreakEvenRent. Unless the budget or the masters interfere, it is the rent
// at which both plans cost the same.
func (q whatIf) breakEvenRent(ctx context.Context, plan, altPlan *solvedPlan) *float64 {
	flips := func(rent float64) bool { return q.flips(ctx, func(_ *Spec, s *Site) { s.Rent = rent }) }
	rent, direction, farthest := q.spec.Sites[q.site].Rent, -1.0, 0.0
	if q.selected {
		direction, farthest = 1, rent+altPlan.totalCost()+1
	}
	equalCostRent := rent + direction*(altPlan.Value-plan.Value)
	if flips(equalCostRent+direction*0.005) && !flips(equalCostRent-direction*0.005) && ctx.Err() == nil {
		return &equalCostRent
	}
	if breakEven, ok := bisect(ctx, rent, farthest, 0.001, flips); ok {
		return new(math.Round(100*breakEven) / 100)
	}
	return nil
}

// breakEvenFactor computes Reason.DemandFactor.
func (q whatIf) breakEvenFactor(ctx context.Context, clients []string) float64 {
	farthest := math.Log(64)
	if q.selected {
		farthest = -farthest
	}
	breakEven, ok := bisect(ctx, 0, farthest, math.Log(1.02), func(log float64) bool {
		return q.flips(ctx, func(spec *Spec, _ *Site) { spec.scaleDemand(clients, math.Exp(log)) })
	})
	if !ok {
		return 0
	}
	return math.Exp(breakEven)
}

func (spec *Spec) scaleDemand(clients []string, factor float64) {
	for i, c := range spec.Clients {
		if slices.Contains(clients, c.Name) {
			spec.Clients[i].Demand = maps.Clone(c.Demand)
			for role := range c.Demand {
				spec.Clients[i].Demand[role] *= factor
			}
		}
	}
}

// bisect searches between near and far for the point where flips becomes true, to within tolerance. flips
// is true at the point that it returns. It reports false if flips is false even at far, or if ctx ends.
func bisect(ctx context.Context, near, far, tolerance float64, flips func(float64) bool) (float64, bool) {
	if !flips(far) {
		return 0, false
	}
	for width := math.Abs(far - near); width > tolerance && ctx.Err() == nil; width /= 2 {
		if mid := (near + far) / 2; flips(mid) {
			far = mid
		} else {
			near = mid
		}
	}
	return far, ctx.Err() == nil
}
