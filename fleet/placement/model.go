package placement

import (
	"cmp"
	"math"
	"slices"
)

// A model is the numeric form of a Problem: choose the roles to open at each site so that every request is
// served by one open slot of its role, at the lowest total cost. The slots are the decision variables.
type model struct {
	sites, roles  int
	rent          []float64 // by site: fixed cost if any role is open there
	price         []float64 // by slot: cost of the role at that site
	requests      []request
	coverages     []coverage
	requiredSites int     // required number of open sites; 0 means any
	budget        float64 // limit on the sum of rents and prices; +Inf means none
	fixed         []slotState
	integral      bool // all costs are integers, so every total is too
}

// A slot is a role at a site, encoded as site*roles + role.
type slot = int

// A slotState says whether a slot is fixed open, fixed closed or still free for the search to decide.
type slotState int8

const (
	free slotState = iota
	fixedOpen
	fixedClosed
)

// A request is one client's demand for one role.
type request struct {
	role int
	arcs []arc // sites that may serve it, cheapest first
}

type arc struct {
	site int
	cost float64
}

// A coverage is a covering constraint: a minimum number of the listed slots must be open.
type coverage struct {
	slots   []slot
	minOpen int
}

// hasIntegralCosts reports whether all costs are integers.
func (m *model) hasIntegralCosts() bool {
	isFractional := func(v float64) bool { return v != math.Trunc(v) }
	for _, req := range m.requests {
		if slices.ContainsFunc(req.arcs, func(a arc) bool { return isFractional(a.cost) }) {
			return false
		}
	}
	return !slices.ContainsFunc(m.rent, isFractional) && !slices.ContainsFunc(m.price, isFractional)
}

func sortArcs(arcs []arc) {
	slices.SortFunc(arcs, func(a, b arc) int { return cmp.Or(cmp.Compare(a.cost, b.cost), cmp.Compare(a.site, b.site)) })
}

// A layout says, for each slot, whether it is open.
type layout []bool

// isSiteOpen reports whether any role is open at the site.
func (m *model) isSiteOpen(l layout, site int) bool {
	return slices.Contains(l[site*m.roles:(site+1)*m.roles], true)
}

// siteCost returns the cost of the open sites and roles, and the number of open sites.
func (m *model) siteCost(l layout) (cost float64, sites int) {
	for j := range m.sites {
		if !m.isSiteOpen(l, j) {
			continue
		}
		cost += m.rent[j]
		sites++
		for r := range m.roles {
			if s := j*m.roles + r; l[s] {
				cost += m.price[s]
			}
		}
	}
	return cost, sites
}

// value returns the cost of a layout with each request assigned to its cheapest open slot, or +Inf if the
// layout violates a constraint. It ignores m.fixed.
func (m *model) value(l layout) float64 {
	total, sites := m.siteCost(l)
	if m.requiredSites > 0 && sites != m.requiredSites || total > m.budget*(1+1e-12) {
		return math.Inf(1)
	}
	for _, cov := range m.coverages {
		if cov.countOpen(l) < cov.minOpen {
			return math.Inf(1)
		}
	}
	for _, req := range m.requests {
		a, ok := req.cheapestOpenArc(l, m.roles)
		if !ok {
			return math.Inf(1)
		}
		total += a.cost
	}
	return total
}

func (cov coverage) countOpen(l layout) int {
	countOpen := 0
	for _, s := range cov.slots {
		if l[s] {
			countOpen++
		}
	}
	return countOpen
}

// cheapestOpenArc returns the request's cheapest arc whose slot is open in l, and whether there is one.
func (req request) cheapestOpenArc(l layout, roles int) (arc, bool) {
	for _, a := range req.arcs {
		if l[a.site*roles+req.role] {
			return a, true
		}
	}
	return arc{}, false
}
