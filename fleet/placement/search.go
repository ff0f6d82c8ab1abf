package placement

import (
	"container/heap"
	"context"
	"math"
	"slices"
)

// A search finds the best layout by best-first branch and bound, so its lower bound is valid whenever it
// stops.
type search struct {
	m                *model
	swap             *swapper
	best             layout
	value            float64 // value of best
	bound            float64 // lower bound on the value of any layout
	expandedBranches int
	queue            branches
	seen             map[string]bool // layouts already tried
	arcs             []arc           // buffer for the arcs of the narrowed model
	onImprove        func()          // called whenever best improves
}

// A branch is a subtree of the search: all layouts that share some fixed choices.
type branch struct {
	fixed   []slotState
	initial multipliers
	bound   float64
}

type branches []branch

func (b branches) Len() int           { return len(b) }
func (b branches) Less(i, j int) bool { return b[i].bound < b[j].bound }
func (b branches) Swap(i, j int)      { b[i], b[j] = b[j], b[i] }
func (b *branches) Push(x any)        { *b = append(*b, x.(branch)) }
func (b *branches) Pop() any {
	last := (*b)[len(*b)-1]
	*b = (*b)[:len(*b)-1]
	return last
}

// tolerance is the relative difference below which two values count as equal.
const tolerance = 1e-9

// pruneLimit returns the bound at which a branch cannot improve on the best known layout and is pruned.
func (s *search) pruneLimit() float64 {
	if s.m.integral {
		return s.value - 1 + 1e-6
	}
	return s.value * (1 - tolerance)
}

func newSearch(m *model) *search {
	return &search{m: m, swap: newSwapper(m), value: math.Inf(1), bound: math.Inf(-1), seen: map[string]bool{}, onImprove: func() {}}
}

// solve searches until a layout is proven optimal or ctx ends.
func solve(ctx context.Context, m *model) *search {
	s := newSearch(m)
	if s.findInitialLayout(); s.best == nil {
		l := m.findFeasible(ctx)
		if l == nil {
			return s
		}
		s.swap.improve(l)
		s.keepIfBetter(l)
	}
	s.run(ctx)
	return s
}

// run performs the branch and bound search until the best layout is proven optimal or ctx ends. Each
// request must have at least one arc.
func (s *search) run(ctx context.Context) {
	m := s.m
	first := multipliers{make([]float64, len(m.requests)), make([]float64, len(m.coverages)), 0}
	s.swap.layout = s.best
	if s.best != nil {
		s.swap.assignRequests()
	}
	for k, c := range m.requests {
		first.request[k] = c.arcs[min(1, len(c.arcs)-1)].cost
		if s.best != nil {
			first.request[k] = (s.swap.bestCost[k] + min(s.swap.secondCost[k], 2*s.swap.bestCost[k]+1)) / 2
		}
	}
	heap.Push(&s.queue, branch{slices.Clone(m.fixed), first, math.Inf(-1)})
	for len(s.queue) > 0 && ctx.Err() == nil {
		s.bound = max(s.bound, min(s.queue[0].bound, s.value))
		if s.queue[0].bound >= s.pruneLimit() {
			break
		}
		s.expand(ctx, heap.Pop(&s.queue).(branch))
	}
	if len(s.queue) == 0 || s.queue[0].bound >= s.pruneLimit() {
		s.bound = s.value
	} else {
		s.bound = max(0, s.bound, s.queue[0].bound) // costs are non-negative, however early the search ends
	}
}

// expand tightens the bound of a branch, and splits the branch in two if it still cannot be pruned.
func (s *search) expand(ctx context.Context, b branch) {
	s.expandedBranches++
	m, steps, factor := s.narrowed(b.fixed), 150, 0.5
	if s.expandedBranches == 1 {
		steps, factor = 3000, 1.5
	}
	x := newRelaxation(m)
	c := newAscent(x, b.fixed, b.initial.clone(), factor)
	for {
		tried := 0
		visit := func(l layout) {
			if tried++; tried%20 == 0 {
				s.try(l)
			}
		}
		if c.run(ctx, steps, s.ascentTarget(), visit) {
			return
		}
		if ctx.Err() != nil {
			b.bound = max(b.bound, c.bound)
			heap.Push(&s.queue, b)
			return
		}
		x.run(b.fixed, c.best)
		if 10*x.fixVariables(b.fixed, s.pruneLimit()) <= len(b.fixed) {
			break
		}
		c.stepFactor, steps = factor/2, 100
	}
	branchSlot := c.branchSlot(b.fixed)
	if branchSlot < 0 {
		l := make(layout, len(b.fixed))
		for i, state := range b.fixed {
			l[i] = state == fixedOpen
		}
		s.keepIfBetter(l)
		return
	}
	initial, bound := c.best, max(b.bound, c.bound)
	for _, state := range []slotState{fixedOpen, fixedClosed} {
		fixed := slices.Clone(b.fixed)
		fixed[branchSlot] = state
		heap.Push(&s.queue, branch{fixed, initial, bound})
	}
}

// ascentTarget returns the bound at which an ascent stops: the pruning limit, or a value above every bound
// if no layout is known yet.
func (s *search) ascentTarget() float64 {
	if math.IsInf(s.value, 1) {
		return s.swap.penalty
	}
	return s.pruneLimit()
}

// try evaluates a new candidate layout and keeps it if it is the best so far. The first candidates of the
// root branch are improved by local search beforehand.
func (s *search) try(l layout) {
	key := make([]byte, len(l))
	for i, state := range l {
		if state {
			key[i] = 1
		}
	}
	if s.seen[string(key)] {
		return
	}
	s.seen[string(key)] = true
	l = slices.Clone(l)
	if s.expandedBranches == 1 && len(s.seen) < 60 {
		s.swap.improve(l)
	}
	s.keepIfBetter(l)
}

func (s *search) keepIfBetter(l layout) {
	if v := s.m.value(l); v < s.value {
		s.best, s.value = slices.Clone(l), v
		s.onImprove()
	}
}

// narrowed returns the model without the arcs that no layout of a branch can use: arcs to closed slots,
// and arcs costlier than one to an open slot. The result is valid until the next call.
func (s *search) narrowed(fixed []slotState) *model {
	reduced := *s.m
	reduced.requests, s.arcs = make([]request, len(s.m.requests)), s.arcs[:0]
	for k, c := range s.m.requests {
		first := len(s.arcs)
		for _, a := range c.arcs {
			state := fixed[a.site*reduced.roles+c.role]
			if state != fixedClosed {
				s.arcs = append(s.arcs, a)
			}
			if state == fixedOpen {
				break
			}
		}
		reduced.requests[k] = request{c.role, s.arcs[first:]}
	}
	return &reduced
}

// findInitialLayout opens the required slots and then applies greedy additions and swaps.
func (s *search) findInitialLayout() {
	m := s.m
	l := make(layout, len(m.fixed))
	for i, state := range m.fixed {
		l[i] = state == fixedOpen
	}
	m.openUpToCount(l)
	s.swap.improve(l)
	s.keepIfBetter(l)
}

// openUpToCount opens arbitrary sites until m.requiredSites are open. Swaps replace them with better ones
// later.
func (m *model) openUpToCount(l layout) {
	_, sites := m.siteCost(l)
	for j := 0; j < m.sites && sites < m.requiredSites; j++ {
		if i := slices.Index(m.fixed[j*m.roles:(j+1)*m.roles], free); i >= 0 && !m.isSiteOpen(l, j) {
			l[j*m.roles+i] = true
			sites++
		}
	}
}
