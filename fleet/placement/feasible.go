package placement

import (
	"context"
	"math"
	"slices"
)

// findFeasible returns any layout that satisfies all constraints, or nil if there is none or ctx ends
// first.
//
// The optimizing search is slow to prove infeasibility because it has no target value. So findFeasible
// ignores latency costs and runs two searches that do have a target: one for a layout within the required
// number of sites, and one for a layout within the budget.
func (m *model) findFeasible(ctx context.Context) layout {
	loose, l := m.withoutLatency(), make(layout, len(m.fixed))
	for s, state := range m.fixed {
		l[s] = state != fixedClosed
	}
	if math.IsInf(loose.value(l), 1) {
		return nil
	}
	if m.requiredSites > 0 {
		siteCountModel := loose
		siteCountModel.rent, siteCountModel.price = slices.Repeat([]float64{1}, m.sites), make([]float64, len(m.price))
		if l = siteCountModel.firstWithin(ctx, float64(m.requiredSites)); l == nil {
			return nil
		}
		m.openUpToCount(l)
	}
	switch {
	case !math.IsInf(m.value(l), 1):
		return l
	case math.IsInf(m.budget, 1): // there is no budget, so the cause is that fewer than requiredSites sites are eligible
		return nil
	}
	loose.requiredSites = m.requiredSites
	return loose.firstWithin(ctx, m.budget)
}

// withoutLatency returns the model without latency costs, required number of sites and budget. Requests
// that the same slots can serve are merged.
func (m *model) withoutLatency() model {
	out := *m
	out.requests, out.requiredSites, out.budget, out.integral = nil, 0, math.Inf(1), false
	type requestKey struct {
		role  int
		sites string
	}
	seen := map[requestKey]bool{}
	for _, req := range m.requests {
		sites, arcs := make([]byte, m.sites), make([]arc, len(req.arcs))
		for i, a := range req.arcs {
			sites[a.site], arcs[i].site = 1, a.site
		}
		if key := (requestKey{req.role, string(sites)}); !seen[key] {
			seen[key], out.requests = true, append(out.requests, request{req.role, arcs})
		}
	}
	return out
}

// firstWithin returns the first layout found whose value does not exceed maxValue, or nil.
func (m *model) firstWithin(ctx context.Context, maxValue float64) layout {
	s := newSearch(m)
	ctx, s.onImprove = context.WithCancel(ctx)
	defer s.onImprove()
	s.value = maxValue*(1+2*tolerance) + tolerance // puts pruneLimit just above maxValue
	s.findInitialLayout()
	s.run(ctx)
	return s.best
}
