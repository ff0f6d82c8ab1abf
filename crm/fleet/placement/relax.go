package placement

import (
	"math"
	"slices"
)

// Prices are what is paid for demands that a relaxed layout may break: for a call that is not served once, for
// a spot that is missing to a need, and for money above the budget.
type prices struct {
	call, need []float64
	money      float64
}

func (p prices) clone() prices {
	return prices{slices.Clone(p.call), slices.Clone(p.need), p.money}
}

// A relaxation works out the best layout for given prices. That is easy, because each site decides for itself,
// and its cost is a lower bound of every layout (Geoffrion 1974; Erlenkotter 1978 for locations).
type relaxation struct {
	m       *model
	fixed   []choice
	worth   []float64 // by spot: its price less what calls and needs pay for it
	site    []float64 // by site: what it adds to the bound if it is open
	order   []int     // sites that may be open, the best first, where their number is given
	layout  layout
	bound   float64
	in, out float64 // the worst site that was taken by choice, and the best that was left
}

func relax(m *model) *relaxation {
	return &relaxation{m: m, worth: make([]float64, m.sites*m.roles), site: make([]float64, m.sites), layout: make(layout, m.sites*m.roles)}
}

// run sets layout and bound for the prices p and the choices that are fixed.
func (x *relaxation) run(fixed []choice, p prices) {
	m := x.m
	x.fixed = fixed
	x.weigh(p)
	x.bound = 0
	for _, u := range p.call {
		x.bound += u
	}
	for i, w := range p.need {
		x.bound += w * float64(m.needs[i].least)
	}
	if p.money > 0 {
		x.bound -= p.money * m.budget
	}
	clear(x.layout)
	x.choose(1 + p.money)
}

// weigh works out what each spot is worth at the prices.
func (x *relaxation) weigh(p prices) {
	m := x.m
	for s, price := range m.price {
		x.worth[s] = price * (1 + p.money)
	}
	for k, c := range m.calls {
		u := p.call[k]
		for _, a := range c.arcs {
			if a.cost >= u {
				break
			}
			x.worth[a.site*m.roles+c.role] += a.cost - u
		}
	}
	for i, n := range m.needs {
		if w := p.need[i]; w > 0 {
			for _, s := range n.spots {
				x.worth[s] -= w
			}
		}
	}
}

// choose opens the sites that lower the bound most.
func (x *relaxation) choose(inflation float64) {
	m := x.m
	x.order = x.order[:0]
	forced := 0
	for j := range m.sites {
		x.site[j] = m.rent[j] * inflation
		must, may := false, false
		for r := range m.roles {
			s := j*m.roles + r
			x.site[j] += x.part(s)
			must = must || x.fixed[s] == open
			may = may || x.fixed[s] != shut
		}
		switch {
		case must:
			forced++
			x.take(j)
		case may:
			x.order = append(x.order, j)
		}
	}
	x.in, x.out = 0, 0
	if m.count == 0 {
		for _, j := range x.order {
			if x.site[j] < 0 {
				x.take(j)
			}
		}
		return
	}
	x.pick(m.count - forced)
}

// pick opens the n best sites of order, whatever they cost.
func (x *relaxation) pick(n int) {
	x.in, x.out = math.Inf(-1), math.Inf(1)
	if n < 0 || n > len(x.order) {
		x.bound = math.Inf(1)
		return
	}
	slices.SortFunc(x.order, func(a, b int) int {
		if d := x.site[a] - x.site[b]; d != 0 {
			return int(math.Copysign(1, d))
		}
		return a - b
	})
	for i, j := range x.order {
		if i < n {
			x.take(j)
			x.in = x.site[j]
		} else {
			x.out = x.site[j]
			break
		}
	}
}

// part is what a spot adds to its site: a free one is open only where that lowers the bound.
func (x *relaxation) part(s spot) float64 {
	switch x.fixed[s] {
	case open:
		return x.worth[s]
	case shut:
		return 0
	}
	return min(0, x.worth[s])
}

func (x *relaxation) take(j int) {
	x.bound += x.site[j]
	best, any := -1, false
	for r := range x.m.roles {
		s := j*x.m.roles + r
		x.layout[s] = x.fixed[s] == open || x.fixed[s] == free && x.worth[s] < 0
		any = any || x.layout[s]
		if x.fixed[s] == free && (best < 0 || x.worth[s] < x.worth[best]) {
			best = s
		}
	}
	if !any { // a site that is open because the number of sites is given
		x.layout[best] = true
	}
}

// settle fixes each free spot which, decided otherwise, would lift the bound to limit. It returns how many.
func (x *relaxation) settle(fixed []choice, limit float64) int {
	m, n := x.m, 0
	for s := range fixed {
		if fixed[s] != free {
			continue
		}
		j := s / m.roles
		with := x.site[j] - x.part(s) + x.worth[s] // the site if the spot is open
		ifOpen, ifShut := with-x.in, 0.0
		if m.at(x.layout, j) {
			ifOpen, ifShut = with-x.site[j], x.without(j, s)-x.site[j]
		}
		switch {
		case x.bound+ifOpen >= limit:
			fixed[s] = shut
			n++
		case x.bound+ifShut >= limit:
			fixed[s] = open
			n++
		}
	}
	return n
}

// without is what stands for site j in the bound if its spot s is shut: the site with its other spots, or the
// next site in its place.
func (x *relaxation) without(j int, s spot) float64 {
	rest, others := x.site[j]-x.part(s), shut
	for r := range x.m.roles {
		switch o := j*x.m.roles + r; {
		case o == s || x.fixed[o] == shut:
		case x.fixed[o] == open:
			return rest
		default:
			others = free
		}
	}
	if others == shut {
		return x.out
	}
	return min(rest, x.out)
}
