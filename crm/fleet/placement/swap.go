package placement

import "math"

// A swapper makes a layout better by one change after the other: a spot opened, shut, or one for another
// (Teitz and Bart 1968, with the bookkeeping of Whitaker 1983).
type swapper struct {
	m      *model
	cost   [][]float64 // by call and site
	byRole [][]int     // the calls of each role
	far    float64     // what a call without a spot counts
	l      layout
	near   []int     // by call: the site that serves it; -1: none
	first  []float64 // and at what cost
	second []float64 // the cost of the next best
	loss   []float64 // by site: what shutting it costs while another opens
}

func newSwapper(m *model) *swapper {
	s := &swapper{m: m, cost: make([][]float64, len(m.calls)), byRole: make([][]int, m.roles), far: 1,
		near: make([]int, len(m.calls)), first: make([]float64, len(m.calls)), second: make([]float64, len(m.calls)), loss: make([]float64, m.sites)}
	for k, c := range m.calls {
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
			s.far += 2 * c.arcs[n-1].cost
		}
	}
	for _, v := range m.rent {
		s.far += v
	}
	for _, v := range m.price {
		s.far += v
	}
	return s
}

// improve changes l until no single change makes it better. Spots that are decided stay as they are.
func (s *swapper) improve(l layout) {
	s.l = l
	s.meetNeeds()
	s.assign()
	for s.change() {
		s.assign()
	}
}

// meetNeeds opens the cheapest spots that needs lack. Changes keep needs that are met, but do not aim at them.
func (s *swapper) meetNeeds() {
	for _, n := range s.m.needs {
		for range n.least - n.has(s.l) {
			best, least := -1, math.Inf(1)
			for _, p := range n.spots {
				if money, _ := s.bill(p, -1); !s.l[p] && s.m.fixed[p] != shut && money < least {
					best, least = p, money
				}
			}
			if best < 0 {
				return
			}
			s.l[best] = true
		}
	}
}

func (s *swapper) assign() {
	for k, c := range s.m.calls {
		s.near[k], s.first[k], s.second[k] = -1, s.far, s.far
		for _, a := range c.arcs {
			if !s.l[a.site*s.m.roles+c.role] {
				continue
			}
			if s.near[k] < 0 {
				s.near[k], s.first[k] = a.site, a.cost
				continue
			}
			s.second[k] = a.cost
			break
		}
	}
}

// change makes the best change, if one helps.
func (s *swapper) change() bool {
	m := s.m
	best, in, out := -1e-7, -1, -1
	spent, sites := m.spent(s.l)
	try := func(opened, closed spot, delta float64) {
		money, more := s.bill(opened, closed)
		if delta+money >= best || !s.allowed(opened, closed, spent+money, sites+more) {
			return
		}
		best, in, out = delta+money, opened, closed
	}
	for r := range m.roles {
		for _, k := range s.byRole[r] {
			if s.near[k] >= 0 {
				s.loss[s.near[k]] += s.second[k] - s.first[k]
			}
		}
		for j := range m.sites {
			if s.l[j*m.roles+r] {
				try(-1, j*m.roles+r, s.loss[j])
			}
		}
		for i := range m.sites {
			if !s.l[i*m.roles+r] && m.fixed[i*m.roles+r] != shut {
				gain := s.open(r, i)
				try(i*m.roles+r, -1, -gain)
				for j := range m.sites {
					if s.l[j*m.roles+r] {
						try(i*m.roles+r, j*m.roles+r, s.loss[j]-gain)
					}
				}
			}
		}
		clear(s.loss)
	}
	if in >= 0 {
		s.l[in] = true
	}
	if out >= 0 {
		s.l[out] = false
	}
	return in >= 0 || out >= 0
}

// open works out what role r at site i saves, and sets loss to what then is lost by shutting each other site.
func (s *swapper) open(r, i int) (gain float64) {
	clear(s.loss)
	for _, k := range s.byRole[r] {
		c := s.cost[k][i]
		if c < s.first[k] {
			gain += s.first[k] - c
		} else if s.near[k] >= 0 {
			s.loss[s.near[k]] += min(c, s.second[k]) - s.first[k]
		}
	}
	return gain
}

// bill returns what rents and prices change by, and how many sites come.
func (s *swapper) bill(opened, closed spot) (money float64, sites int) {
	m := s.m
	if opened >= 0 {
		money += m.price[opened]
		if !m.at(s.l, opened/m.roles) {
			money += m.rent[opened/m.roles]
			sites++
		}
	}
	if closed >= 0 {
		money -= m.price[closed]
		s.l[closed] = false
		if j := closed / m.roles; !m.at(s.l, j) {
			money -= m.rent[j]
			sites--
		}
		s.l[closed] = true
	}
	return money, sites
}

func (s *swapper) allowed(opened, closed spot, spent float64, sites int) bool {
	m := s.m
	if closed >= 0 && m.fixed[closed] == open || m.count > 0 && sites != m.count || spent > m.budget {
		return false
	}
	for _, n := range m.needs {
		has, before := 0, 0
		for _, p := range n.spots {
			if s.l[p] {
				before++
			}
			if (s.l[p] || p == opened) && p != closed {
				has++
			}
		}
		if has < n.least && has <= before {
			return false
		}
	}
	return true
}
