package placement

import (
	"container/heap"
	"context"
	"math"
	"slices"
)

// A search finds the best layout by branch and bound, the most promising part of the tree first, so that its
// bound is true whenever it stops.
type search struct {
	m     *model
	swap  *swapper
	best  layout
	value float64 // of best
	bound float64 // no layout is better than this
	nodes int
	todo  branches
	seen  map[string]bool // layouts that were improved
	arcs  []arc           // of the narrowed model
	found func()          // is told of each better layout
}

// A branch is a part of the tree: all layouts with some choices fixed.
type branch struct {
	fixed []choice
	from  prices
	bound float64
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

// tolerance is the share of a value within which two are taken as equal.
const tolerance = 1e-9

// limit is a bound at which a branch has nothing better than what is known.
func (s *search) limit() float64 {
	if s.m.whole {
		return s.value - 1 + 1e-6
	}
	return s.value * (1 - tolerance)
}

func newSearch(m *model) *search {
	return &search{m: m, swap: newSwapper(m), value: math.Inf(1), bound: math.Inf(-1), seen: map[string]bool{}, found: func() {}}
}

// solve searches until the best layout is proved or ctx ends.
func solve(ctx context.Context, m *model) *search {
	s := newSearch(m)
	if s.begin(); s.best == nil {
		l := m.possible(ctx)
		if l == nil {
			return s
		}
		s.swap.improve(l)
		s.offer(l)
	}
	s.run(ctx)
	return s
}

// run searches the tree. Each call must have an arc.
func (s *search) run(ctx context.Context) {
	m := s.m
	first := prices{make([]float64, len(m.calls)), make([]float64, len(m.needs)), 0}
	s.swap.l = s.best
	if s.best != nil {
		s.swap.assign()
	}
	for k, c := range m.calls {
		first.call[k] = c.arcs[min(1, len(c.arcs)-1)].cost
		if s.best != nil {
			first.call[k] = (s.swap.first[k] + min(s.swap.second[k], 2*s.swap.first[k]+1)) / 2
		}
	}
	heap.Push(&s.todo, branch{slices.Clone(m.fixed), first, math.Inf(-1)})
	for len(s.todo) > 0 && ctx.Err() == nil {
		s.bound = max(s.bound, min(s.todo[0].bound, s.value))
		if s.todo[0].bound >= s.limit() {
			break
		}
		s.expand(ctx, heap.Pop(&s.todo).(branch))
	}
	if len(s.todo) == 0 || s.todo[0].bound >= s.limit() {
		s.bound = s.value
	} else {
		s.bound = max(0, s.bound, s.todo[0].bound) // nothing costs less than nothing, however early the search ends
	}
}

// expand raises the bound of a branch, and parts it in two where that does not suffice.
func (s *search) expand(ctx context.Context, b branch) {
	s.nodes++
	m, steps, factor := s.narrowed(b.fixed), 150, 0.5
	if s.nodes == 1 {
		steps, factor = 3000, 1.5
	}
	x := relax(m)
	c := climbFrom(x, b.fixed, b.from.clone(), factor)
	for {
		tried := 0
		see := func(l layout) {
			if tried++; tried%20 == 0 {
				s.try(l)
			}
		}
		if c.steps(ctx, steps, s.goal(), see) {
			return
		}
		if ctx.Err() != nil {
			b.bound = max(b.bound, c.bound)
			heap.Push(&s.todo, b)
			return
		}
		x.run(b.fixed, c.best)
		if 10*x.settle(b.fixed, s.limit()) <= len(b.fixed) {
			break
		}
		c.shrink, steps = factor/2, 100
	}
	at := c.undecided(b.fixed)
	if at < 0 {
		l := make(layout, len(b.fixed))
		for i, is := range b.fixed {
			l[i] = is == open
		}
		s.offer(l)
		return
	}
	from, bound := c.best, max(b.bound, c.bound)
	for _, is := range []choice{open, shut} {
		fixed := slices.Clone(b.fixed)
		fixed[at] = is
		heap.Push(&s.todo, branch{fixed, from, bound})
	}
}

// goal is what a climb aims at: the limit, or without a layout something above all bounds.
func (s *search) goal() float64 {
	if math.IsInf(s.value, 1) {
		return s.swap.far
	}
	return s.limit()
}

// try improves a layout that has come up, once.
func (s *search) try(l layout) {
	key := make([]byte, len(l))
	for i, is := range l {
		if is {
			key[i] = 1
		}
	}
	if s.seen[string(key)] {
		return
	}
	s.seen[string(key)] = true
	l = slices.Clone(l)
	if s.nodes == 1 && len(s.seen) < 60 {
		s.swap.improve(l)
	}
	s.offer(l)
}

func (s *search) offer(l layout) {
	if v := s.m.value(l); v < s.value {
		s.best, s.value = slices.Clone(l), v
		s.found()
	}
}

// narrowed returns the model without arcs that no layout of a branch uses: to spots that are shut, and beyond one that
// is open. It is good until the next call.
func (s *search) narrowed(fixed []choice) *model {
	less := *s.m
	less.calls, s.arcs = make([]call, len(s.m.calls)), s.arcs[:0]
	for k, c := range s.m.calls {
		first := len(s.arcs)
		for _, a := range c.arcs {
			is := fixed[a.site*less.roles+c.role]
			if is != shut {
				s.arcs = append(s.arcs, a)
			}
			if is == open {
				break
			}
		}
		less.calls[k] = call{c.role, s.arcs[first:]}
	}
	return &less
}

// begin finds a first layout: what must be open, then greedily what helps most, made better by swaps.
func (s *search) begin() {
	m := s.m
	l := make(layout, len(m.fixed))
	for i, is := range m.fixed {
		l[i] = is == open
	}
	m.fill(l)
	s.swap.improve(l)
	s.offer(l)
}

// fill opens sites until they are as many as count: any, for swaps find better ones.
func (m *model) fill(l layout) {
	_, sites := m.spent(l)
	for j := 0; j < m.sites && sites < m.count; j++ {
		if i := slices.Index(m.fixed[j*m.roles:(j+1)*m.roles], free); i >= 0 && !m.at(l, j) {
			l[j*m.roles+i] = true
			sites++
		}
	}
}
