package placement

import (
	"context"
	"math"
	"slices"
)

// A climb looks for the prices with the highest bound: subgradient steps with the step length of Held, Wolfe
// and Crowder (1974), bent by the step before (Camerini, Fratta and Maffioli 1975).
type climb struct {
	x      *relaxation
	fixed  []choice
	best   prices
	bound  float64
	open   []float64 // by spot: how often it was open of late, 0 to 1
	slope  prices    // direction of the step before
	shrink float64   // factor of the step length
	stuck  int       // steps since the bound last rose
	unit   float64   // of money above the budget: about one site, so that its slope is of the size of the others
}

const (
	patience = 15   // steps without a higher bound before they get shorter
	shortest = 1e-3 // a factor of the step length below which nothing more is won
	memory   = 0.05 // share of the last layout in open
)

func climbFrom(x *relaxation, fixed []choice, p prices, factor float64) *climb {
	m := x.m
	all, sites := m.spent(slices.Repeat(layout{true}, len(fixed)))
	return &climb{x: x, unit: max(1e-9, all/float64(sites)), fixed: fixed, best: p, bound: math.Inf(-1), open: make([]float64, len(fixed)), shrink: factor,
		slope: prices{make([]float64, len(m.calls)), make([]float64, len(m.needs)), 0}}
}

// steps makes at most n steps towards limit, and reports whether the bound has reached it. Layouts that the
// relaxation comes by are shown to see.
func (c *climb) steps(ctx context.Context, n int, limit float64, see func(layout)) bool {
	now := c.best.clone()
	for i := 0; i < n && c.shrink > shortest && ctx.Err() == nil; i++ {
		c.x.run(c.fixed, now)
		if c.x.bound > c.bound+1e-9*math.Abs(c.bound) || math.IsInf(c.bound, -1) {
			if c.x.bound > c.bound+1e-5*math.Abs(c.bound) || i == 0 {
				c.stuck = 0
			}
			c.bound = c.x.bound
			copy(c.best.call, now.call)
			copy(c.best.need, now.need)
			c.best.money = now.money
		} else {
			c.stuck++
		}
		if c.bound >= limit {
			return true
		}
		for s, is := range c.x.layout {
			c.open[s] *= 1 - memory
			if is {
				c.open[s] += memory
			}
		}
		if see != nil {
			see(c.x.layout)
		}
		if c.stuck >= patience {
			c.shrink, c.stuck = c.shrink/2, 0
			now = c.best.clone()
			c.x.run(c.fixed, now)
		}
		c.step(&now, limit)
	}
	return c.bound >= limit
}

// step moves the prices p to where the demands that the layout breaks cost more.
func (c *climb) step(p *prices, limit float64) {
	m, l := c.x.m, c.x.layout
	length := 0.0
	bend := func(old *float64, g float64) {
		*old = g + 0.3**old
		length += *old * *old
	}
	for k, call := range m.calls {
		g := 1.0
		for _, a := range call.arcs {
			if a.cost >= p.call[k] {
				break
			}
			if l[a.site*m.roles+call.role] {
				g--
			}
		}
		bend(&c.slope.call[k], g)
	}
	bendAbove0 := func(old *float64, g, price float64) {
		if price == 0 && g < 0 { // the price cannot fall, and its slope would only shorten the step of all others
			*old, g = 0, 0
		}
		bend(old, g)
	}
	for i, n := range m.needs {
		bendAbove0(&c.slope.need[i], float64(n.least-n.has(l)), p.need[i])
	}
	if !math.IsInf(m.budget, 1) {
		spent, _ := m.spent(l)
		bendAbove0(&c.slope.money, (spent-m.budget)/c.unit, p.money)
	}
	if length == 0 {
		c.shrink = 0 // the relaxed layout breaks nothing: it is the best one
		return
	}
	t := c.shrink * (limit*1.0005 - c.x.bound) / length
	for k := range p.call {
		p.call[k] += t * c.slope.call[k]
	}
	for i := range p.need {
		p.need[i] = max(0, p.need[i]+t*c.slope.need[i])
	}
	p.money = max(0, p.money+t*c.slope.money/c.unit)
}

// undecided returns the free spot with most money in doubt, or -1. To decide on a cheap role moves no bound.
func (c *climb) undecided(fixed []choice) spot {
	m, best, doubt := c.x.m, -1, -1.0
	for s, is := range fixed {
		if is != free {
			continue
		}
		stake := 1 + m.price[s]
		if j := s / m.roles; !slices.Contains(fixed[j*m.roles:(j+1)*m.roles], open) {
			stake += m.rent[j]
		}
		if d := stake * min(c.open[s], 1-c.open[s]); d > doubt {
			best, doubt = s, d
		}
	}
	return best
}
