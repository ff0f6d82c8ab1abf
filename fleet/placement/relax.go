package placement

import (
	"math"
	"slices"
)

// multipliers are the Lagrange multipliers: penalties for a request that is not served exactly once, for
// each slot that a covering constraint lacks, and for spending over the budget.
type multipliers struct {
	request, coverage []float64
	budget            float64
}

func (p multipliers) clone() multipliers {
	return multipliers{slices.Clone(p.request), slices.Clone(p.coverage), p.budget}
}

// A relaxation computes the best layout for given multipliers. This is cheap because the problem
// decomposes by site, and the result is a lower bound on the cost of every layout (Geoffrion 1974;
// Erlenkotter 1978 for facility location).
type relaxation struct {
	m                         *model
	fixed                     []slotState
	reducedCost               []float64 // by slot: its price, minus the savings of the requests and covering constraints that it would satisfy
	siteCost                  []float64 // by site: its contribution to the bound if it is open
	order                     []int     // sites that may be opened; sorted best first if the number of sites is fixed
	layout                    layout
	bound                     float64
	worstChosen, bestUnchosen float64 // contributions of the worst optional site chosen and the best one not chosen
}

func newRelaxation(m *model) *relaxation {
	return &relaxation{m: m, reducedCost: make([]float64, m.sites*m.roles), siteCost: make([]float64, m.sites), layout: make(layout, m.sites*m.roles)}
}

// run computes layout and bound for the multipliers p and the fixed choices.
func (x *relaxation) run(fixed []slotState, p multipliers) {
	m := x.m
	x.fixed = fixed
	x.computeReducedCosts(p)
	x.bound = 0
	for _, u := range p.request {
		x.bound += u
	}
	for i, w := range p.coverage {
		x.bound += w * float64(m.coverages[i].minOpen)
	}
	if p.budget > 0 {
		x.bound -= p.budget * m.budget
	}
	clear(x.layout)
	x.chooseSites(1 + p.budget)
}

// computeReducedCosts computes the reduced cost of each slot under p.
func (x *relaxation) computeReducedCosts(p multipliers) {
	m := x.m
	for s, price := range m.price {
		x.reducedCost[s] = price * (1 + p.budget)
	}
	for k, c := range m.requests {
		u := p.request[k]
		for _, a := range c.arcs {
			if a.cost >= u {
				break
			}
			x.reducedCost[a.site*m.roles+c.role] += a.cost - u
		}
	}
	for i, n := range m.coverages {
		if w := p.coverage[i]; w > 0 {
			for _, s := range n.slots {
				x.reducedCost[s] -= w
			}
		}
	}
}

// chooseSites opens the sites that lower the bound most. Each site's rent is multiplied by rentFactor.
func (x *relaxation) chooseSites(rentFactor float64) {
	m := x.m
	x.order = x.order[:0]
	forced := 0
	for j := range m.sites {
		x.siteCost[j] = m.rent[j] * rentFactor
		mustOpen, mayOpen := false, false
		for r := range m.roles {
			s := j*m.roles + r
			x.siteCost[j] += x.contribution(s)
			mustOpen = mustOpen || x.fixed[s] == fixedOpen
			mayOpen = mayOpen || x.fixed[s] != fixedClosed
		}
		switch {
		case mustOpen:
			forced++
			x.openSite(j)
		case mayOpen:
			x.order = append(x.order, j)
		}
	}
	x.worstChosen, x.bestUnchosen = 0, 0
	if m.requiredSites == 0 {
		for _, j := range x.order {
			if x.siteCost[j] < 0 {
				x.openSite(j)
			}
		}
		return
	}
	x.openBestSites(m.requiredSites - forced)
}

// openBestSites opens the n best sites in x.order, regardless of cost.
func (x *relaxation) openBestSites(n int) {
	x.worstChosen, x.bestUnchosen = math.Inf(-1), math.Inf(1)
	if n < 0 || n > len(x.order) {
		x.bound = math.Inf(1)
		return
	}
	slices.SortFunc(x.order, func(a, b int) int {
		if d := x.siteCost[a] - x.siteCost[b]; d != 0 {
			return int(math.Copysign(1, d))
		}
		return a - b
	})
	for i, j := range x.order {
		if i < n {
			x.openSite(j)
			x.worstChosen = x.siteCost[j]
		} else {
			x.bestUnchosen = x.siteCost[j]
			break
		}
	}
}

// contribution returns what a slot adds to its site's cost. A free slot is opened only if that lowers the
// bound.
func (x *relaxation) contribution(s slot) float64 {
	switch x.fixed[s] {
	case fixedOpen:
		return x.reducedCost[s]
	case fixedClosed:
		return 0
	}
	return min(0, x.reducedCost[s])
}

func (x *relaxation) openSite(j int) {
	x.bound += x.siteCost[j]
	best, anyOpen := -1, false
	for r := range x.m.roles {
		s := j*x.m.roles + r
		x.layout[s] = x.fixed[s] == fixedOpen || x.fixed[s] == free && x.reducedCost[s] < 0
		anyOpen = anyOpen || x.layout[s]
		if x.fixed[s] == free && (best < 0 || x.reducedCost[s] < x.reducedCost[best]) {
			best = s
		}
	}
	if !anyOpen { // the site is open only to reach the required count
		x.layout[best] = true
	}
}

// fixVariables fixes a free slot as closed if opening it would raise the bound to limit, and as open if
// closing it would. It returns the number of slots fixed.
func (x *relaxation) fixVariables(fixed []slotState, limit float64) int {
	m, n := x.m, 0
	for s := range fixed {
		if fixed[s] != free {
			continue
		}
		j := s / m.roles
		costIfOpen := x.siteCost[j] - x.contribution(s) + x.reducedCost[s] // the site's contribution if the slot is open
		ifOpen, ifClosed := costIfOpen-x.worstChosen, 0.0
		if m.isSiteOpen(x.layout, j) {
			ifOpen, ifClosed = costIfOpen-x.siteCost[j], x.contributionWithout(j, s)-x.siteCost[j]
		}
		switch {
		case x.bound+ifOpen >= limit:
			fixed[s] = fixedClosed
			n++
		case x.bound+ifClosed >= limit:
			fixed[s] = fixedOpen
			n++
		}
	}
	return n
}

// contributionWithout returns what replaces site j's contribution if its slot s is closed: the same site
// with its other slots, or the next best site.
func (x *relaxation) contributionWithout(j int, s slot) float64 {
	rest, others := x.siteCost[j]-x.contribution(s), fixedClosed
	for r := range x.m.roles {
		switch o := j*x.m.roles + r; {
		case o == s || x.fixed[o] == fixedClosed:
		case x.fixed[o] == fixedOpen:
			return rest
		default:
			others = free
		}
	}
	if others == fixedClosed {
		return x.bestUnchosen
	}
	return min(rest, x.bestUnchosen)
}
