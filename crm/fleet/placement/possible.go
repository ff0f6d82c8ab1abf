package placement

import (
	"context"
	"math"
	"slices"
)

// possible returns some layout that breaks no demand; nil if there is none, or ctx has ended first.
//
// The search for the best layout is slow to prove that there is none: it has no value to aim at. So waiting is left
// out, and count and budget each become the aim of a search for few sites, or for little money.
func (m *model) possible(ctx context.Context) layout {
	loose, l := m.loose(), make(layout, len(m.fixed))
	for s, is := range m.fixed {
		l[s] = is != shut
	}
	if math.IsInf(loose.value(l), 1) {
		return nil
	}
	if m.count > 0 {
		few := loose
		few.rent, few.price = slices.Repeat([]float64{1}, m.sites), make([]float64, len(m.price))
		if l = few.within(ctx, float64(m.count)); l == nil {
			return nil
		}
		m.fill(l)
	}
	switch {
	case !math.IsInf(m.value(l), 1):
		return l
	case math.IsInf(m.budget, 1): // fewer sites than count may have a role
		return nil
	}
	loose.count = m.count
	return loose.within(ctx, m.budget)
}

// loose returns the model without waiting, count and budget. Calls that the same spots may serve are one then.
func (m *model) loose() model {
	out := *m
	out.calls, out.count, out.budget, out.whole = nil, 0, math.Inf(1), false
	type reach struct {
		role  int
		sites string
	}
	seen := map[reach]bool{}
	for _, c := range m.calls {
		sites, arcs := make([]byte, m.sites), make([]arc, len(c.arcs))
		for i, a := range c.arcs {
			sites[a.site], arcs[i].site = 1, a.site
		}
		if key := (reach{c.role, string(sites)}); !seen[key] {
			seen[key], out.calls = true, append(out.calls, call{c.role, arcs})
		}
	}
	return out
}

// within returns the first layout that is found with a value up to most, nil if none is.
func (m *model) within(ctx context.Context, most float64) layout {
	s := newSearch(m)
	ctx, s.found = context.WithCancel(ctx)
	defer s.found()
	s.value = most*(1+2*tolerance) + tolerance // so that limit is above most
	s.begin()
	s.run(ctx)
	return s.best
}
