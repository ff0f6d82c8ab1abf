package placement

import (
	"cmp"
	"math"
	"slices"
)

// A model is a Problem as numbers: which roles to open at which sites, so that every call is served by one
// open role of its kind and all costs together are least. Its unknowns are spots.
type model struct {
	sites, roles int
	rent         []float64 // by site: what it costs if any role is open there
	price        []float64 // by spot: what the role costs there
	calls        []call
	needs        []need
	count        int     // how many sites are open; 0: as many as pay
	budget       float64 // most that rents and prices may come to; +Inf: no limit
	fixed        []choice
	whole        bool // all costs are whole numbers, and so is each total
}

// A spot is a role at a site: site*roles + role.
type spot = int

// A choice says what is decided about a spot.
type choice int8

const (
	free choice = iota
	open
	shut
)

// A call is the demand of one client for one role.
type call struct {
	role int
	arcs []arc // where it may be served, cheapest first
}

type arc struct {
	site int
	cost float64
}

// A need demands that some spots of a list are open.
type need struct {
	spots []spot
	least int
}

// counts reports whether all costs are whole numbers.
func (m *model) counts() bool {
	part := func(v float64) bool { return v != math.Trunc(v) }
	for _, c := range m.calls {
		if slices.ContainsFunc(c.arcs, func(a arc) bool { return part(a.cost) }) {
			return false
		}
	}
	return !slices.ContainsFunc(m.rent, part) && !slices.ContainsFunc(m.price, part)
}

func sortArcs(arcs []arc) {
	slices.SortFunc(arcs, func(a, b arc) int { return cmp.Or(cmp.Compare(a.cost, b.cost), cmp.Compare(a.site, b.site)) })
}

// A layout is a set of open spots.
type layout []bool

// at reports whether any role is open at the site.
func (m *model) at(l layout, site int) bool {
	return slices.Contains(l[site*m.roles:(site+1)*m.roles], true)
}

// spent returns what the open sites and roles cost, and how many sites they are.
func (m *model) spent(l layout) (money float64, sites int) {
	for j := range m.sites {
		if !m.at(l, j) {
			continue
		}
		money += m.rent[j]
		sites++
		for r := range m.roles {
			if s := j*m.roles + r; l[s] {
				money += m.price[s]
			}
		}
	}
	return money, sites
}

// value returns the cost of a layout with each call at its cheapest open spot; +Inf if the layout breaks a
// demand. It does not look at fixed.
func (m *model) value(l layout) float64 {
	total, sites := m.spent(l)
	if m.count > 0 && sites != m.count || total > m.budget*(1+1e-12) {
		return math.Inf(1)
	}
	for _, n := range m.needs {
		if n.has(l) < n.least {
			return math.Inf(1)
		}
	}
	for _, c := range m.calls {
		a, ok := c.nearest(l, m.roles)
		if !ok {
			return math.Inf(1)
		}
		total += a.cost
	}
	return total
}

func (n need) has(l layout) int {
	has := 0
	for _, s := range n.spots {
		if l[s] {
			has++
		}
	}
	return has
}

// nearest returns the cheapest open spot for the call.
func (c call) nearest(l layout, roles int) (arc, bool) {
	for _, a := range c.arcs {
		if l[a.site*roles+c.role] {
			return a, true
		}
	}
	return arc{}, false
}
