package placement

import "math"

// A swapper improves a layout by local search: each move opens a slot, closes one, or swaps two (Teitz and
// Bart 1968, with the bookkeeping of Whitaker 1983).
type swapper struct {
	m           *model
	cost        [][]float64 // by request and site
	byRole      [][]int     // the requests of each role
	penalty     float64     // penalty for an unserved request
	layout      layout
	nearestSite []int     // by request: the serving site, or -1
	bestCost    []float64 // by request: cost at that site
	secondCost  []float64 // by request: cost at the second-best site
	closingCost []float64 // by site: increase in request cost from closing it, assuming that the candidate slot is opened
}

func newSwapper(m *model) *swapper {
	s := &swapper{
		m:           m,
		cost:        make([][]float64, len(m.requests)),
		byRole:      make([][]int, m.roles),
		penalty:     1,
		nearestSite: make([]int, len(m.requests)),
		bestCost:    make([]float64, len(m.requests)),
		secondCost:  make([]float64, len(m.requests)),
		closingCost: make([]float64, m.sites),
	}
	for k, c := range m.requests {
		row := make([]float64, m.sites)
		for j := range row {
			row[j] = math.Inf(1)
		}
		for _, a := range c.arcs {
			row[a.site] = a.cost
		}
		s.cost[k] = row
		s.byRole[c.role] = append(s.byRole[c.role], k)
		if n := len(c.arcs); n > 0 {
			s.penalty += 2 * c.arcs[n-1].cost
		}
	}
	for _, v := range m.rent {
		s.penalty += v
	}
	for _, v := range m.price {
		s.penalty += v
	}
	return s
}

// improve changes l until no single move improves it. Fixed slots are left alone.
func (s *swapper) improve(l layout) {
	s.layout = l
	s.satisfyCoverages()
	s.assignRequests()
	for s.applyBestMove() {
		s.assignRequests()
	}
}

// satisfyCoverages opens the cheapest slots that satisfy the unmet covering constraints. This is done up
// front because later moves only preserve constraints that are already satisfied.
func (s *swapper) satisfyCoverages() {
	for _, n := range s.m.coverages {
		for range n.minOpen - n.countOpen(s.layout) {
			best, minCost := -1, math.Inf(1)
			for _, p := range n.slots {
				if costDelta, _ := s.moveCost(p, -1); !s.layout[p] && s.m.fixed[p] != fixedClosed && costDelta < minCost {
					best, minCost = p, costDelta
				}
			}
			if best < 0 {
				return
			}
			s.layout[best] = true
		}
	}
}

func (s *swapper) assignRequests() {
	for k, c := range s.m.requests {
		s.nearestSite[k], s.bestCost[k], s.secondCost[k] = -1, s.penalty, s.penalty
		for _, a := range c.arcs {
			if !s.layout[a.site*s.m.roles+c.role] {
				continue
			}
			if s.nearestSite[k] < 0 {
				s.nearestSite[k], s.bestCost[k] = a.site, a.cost
				continue
			}
			s.secondCost[k] = a.cost
			break
		}
	}
}

// applyBestMove makes the best improving move and reports whether there was one.
func (s *swapper) applyBestMove() bool {
	m := s.m
	best, in, out := -1e-7, -1, -1
	spent, sites := m.siteCost(s.layout)
	try := func(opened, closed slot, delta float64) {
		costDelta, siteDelta := s.moveCost(opened, closed)
		if delta+costDelta >= best || !s.isMoveAllowed(opened, closed, spent+costDelta, sites+siteDelta) {
			return
		}
		best, in, out = delta+costDelta, opened, closed
	}
	for r := range m.roles {
		for _, k := range s.byRole[r] {
			if s.nearestSite[k] >= 0 {
				s.closingCost[s.nearestSite[k]] += s.secondCost[k] - s.bestCost[k]
			}
		}
		for j := range m.sites {
			if s.layout[j*m.roles+r] {
				try(-1, j*m.roles+r, s.closingCost[j])
			}
		}
		for i := range m.sites {
			if !s.layout[i*m.roles+r] && m.fixed[i*m.roles+r] != fixedClosed {
				gain := s.openingGain(r, i)
				try(i*m.roles+r, -1, -gain)
				for j := range m.sites {
					if s.layout[j*m.roles+r] {
						try(i*m.roles+r, j*m.roles+r, s.closingCost[j]-gain)
					}
				}
			}
		}
		clear(s.closingCost)
	}
	if in >= 0 {
		s.layout[in] = true
	}
	if out >= 0 {
		s.layout[out] = false
	}
	return in >= 0 || out >= 0
}

// openingGain returns the savings from opening role r at site i, and sets closingCost to the cost of then
// closing each other site.
func (s *swapper) openingGain(r, i int) (gain float64) {
	clear(s.closingCost)
	for _, k := range s.byRole[r] {
		c := s.cost[k][i]
		if c < s.bestCost[k] {
			gain += s.bestCost[k] - c
		} else if s.nearestSite[k] >= 0 {
			s.closingCost[s.nearestSite[k]] += min(c, s.secondCost[k]) - s.bestCost[k]
		}
	}
	return gain
}

// moveCost returns how a move changes the sum of rents and prices, and the number of open sites.
func (s *swapper) moveCost(opened, closed slot) (costDelta float64, sites int) {
	m := s.m
	if opened >= 0 {
		costDelta += m.price[opened]
		if !m.isSiteOpen(s.layout, opened/m.roles) {
			costDelta += m.rent[opened/m.roles]
			sites++
		}
	}
	if closed >= 0 {
		costDelta -= m.price[closed]
		s.layout[closed] = false
		if j := closed / m.roles; !m.isSiteOpen(s.layout, j) {
			costDelta -= m.rent[j]
			sites--
		}
		s.layout[closed] = true
	}
	return costDelta, sites
}

func (s *swapper) isMoveAllowed(opened, closed slot, spent float64, sites int) bool {
	m := s.m
	if closed >= 0 && m.fixed[closed] == fixedOpen || m.requiredSites > 0 && sites != m.requiredSites || spent > m.budget {
		return false
	}
	for _, n := range m.coverages {
		openAfter, openBefore := 0, 0
		for _, p := range n.slots {
			if s.layout[p] {
				openBefore++
			}
			if (s.layout[p] || p == opened) && p != closed {
				openAfter++
			}
		}
		if openAfter < n.minOpen && openAfter <= openBefore {
			return false
		}
	}
	return true
}
