package placement

import (
	"fmt"
	"math"
	"slices"
)

// A Problem is what a plan is made for. Money is of one currency, and a month's.
type Problem struct {
	Roles   []Role
	Sites   []Site
	Clients []Client
	RTT     [][]float64 // milliseconds, by client and site; NaN: not known, so that nobody is served over that line
	Worth   float64     // what it is worth that one request a second is answered one millisecond sooner, for a month; above 0
	Count   int         // how many sites there are to be; 0: as many as pay
	Budget  float64     // what all sites may cost; 0: no limit
}

// A Role is a kind of work that people's requests need and that a site may do.
type Role struct {
	Name    string
	Within  float64 // milliseconds within which each client must be served; 0: no limit
	Wanted  float64 // milliseconds above which waiting counts twice; 0: it never does
	Reserve float64 // milliseconds within which each client must have a second site, for the day when the first is lost; 0: none is needed
	AtLeast int     // how many sites must have the role
}

// A Site is a place where a node may stand.
type Site struct {
	Name  string
	Zone  string    // whose law holds there; empty: any client's data may lie there
	Rent  float64   // what a node costs there, whatever it does
	Sunk  bool      // the node stays also without a role, so that each plan pays its Rent
	Price []float64 // by role: what the role adds to that; nil: nothing
	Must  []string  // roles that are there in each plan
	Never []string  // roles that are there in none; "*": all
}

// A Client is a place where people work.
type Client struct {
	Name   string
	Zones  []string  // where their customers' data may lie; nil: anywhere
	Demand []float64 // by role: requests a second
}

// An Error is a Problem that makes no sense, or that no plan solves.
type Error struct {
	Item    string
	Message string
}

func (e *Error) Error() string { return e.Item + ": " + e.Message }

func wrong(item, format string, args ...any) error { return &Error{item, fmt.Sprintf(format, args...)} }

// check names the first figure that cannot be.
func (p *Problem) check() error {
	if len(p.Roles) == 0 || len(p.Sites) == 0 || len(p.Clients) == 0 {
		return wrong("problem", "a plan needs a role, a site and a client at least")
	}
	if p.Count < 0 || p.Count > len(p.Sites) {
		return wrong("count", "%d sites are wanted and %d are known", p.Count, len(p.Sites))
	}
	if !amount(p.Worth) || !amount(p.Budget) {
		return wrong("problem", "worth and budget are amounts of money, not below 0")
	}
	if p.Worth == 0 {
		return wrong("worth", "without it a far site is as good as a near one: say what one millisecond less is worth a month for one request a second, such as 0.6, or 0.0001 for the cheapest plan")
	}
	if p.Budget > 0 && p.sunk() > p.Budget*(1+1e-12) {
		return wrong("budget", "it is %g, and the sites that stay in any plan cost %g: raise it, or let the plan move the masters", p.Budget, p.sunk())
	}
	if len(p.RTT) != len(p.Clients) {
		return wrong("rtt", "there are lines of %d clients, and %d clients", len(p.RTT), len(p.Clients))
	}
	for _, r := range p.Roles {
		if !amount(r.Within) || !amount(r.Wanted) || !amount(r.Reserve) || r.AtLeast < 0 {
			return wrong("role "+r.Name, "its times and its number of sites are numbers, not below 0")
		}
	}
	for _, s := range p.Sites {
		if err := p.checkSite(s); err != nil {
			return err
		}
	}
	for i, c := range p.Clients {
		if len(c.Demand) != len(p.Roles) || slices.ContainsFunc(c.Demand, func(v float64) bool { return !amount(v) }) {
			return wrong("client "+c.Name, "its demand needs a number, not below 0, for each of %d roles", len(p.Roles))
		}
		if len(p.RTT[i]) != len(p.Sites) {
			return wrong("client "+c.Name, "round trips to %d sites are known, and there are %d sites", len(p.RTT[i]), len(p.Sites))
		}
		for j, ms := range p.RTT[i] {
			if ms < 0 || math.IsInf(ms, 0) {
				return wrong("client "+c.Name, "the round trip to %s is %v ms", p.Sites[j].Name, ms)
			}
		}
	}
	return nil
}

func (p *Problem) checkSite(s Site) error {
	if !amount(s.Rent) || slices.ContainsFunc(s.Price, func(v float64) bool { return !amount(v) }) || s.Price != nil && len(s.Price) != len(p.Roles) {
		return wrong("site "+s.Name, "its rent, and a price for each of %d roles, are amounts of money, not below 0", len(p.Roles))
	}
	for _, name := range slices.Concat(s.Must, s.Never) {
		if name != "*" && p.role(name) < 0 {
			return wrong("site "+s.Name, "there is no role %q", name)
		}
	}
	for _, name := range s.Must {
		if s.never(name) || name == "*" && len(s.Never) > 0 {
			return wrong("site "+s.Name, "the role %s must be there and must not", name)
		}
	}
	return nil
}

// sunk is the rent that no plan avoids. The model leaves it out.
func (p *Problem) sunk() (rent float64) {
	for _, s := range p.Sites {
		if s.Sunk {
			rent += s.Rent
		}
	}
	return rent
}

func amount(v float64) bool { return v >= 0 && !math.IsInf(v, 1) }

func (p *Problem) role(name string) int {
	return slices.IndexFunc(p.Roles, func(r Role) bool { return r.Name == name })
}

func (s Site) never(role string) bool {
	return slices.Contains(s.Never, role) || slices.Contains(s.Never, "*")
}

// holds reports whether the site may hold the data of the client's customers.
func (s Site) holds(c Client) bool {
	return s.Zone == "" || c.Zones == nil || slices.Contains(c.Zones, s.Zone)
}

// waiting is what a client's requests for a role cost at a site, and whether they may be served there.
func (p *Problem) waiting(client, role, site int) (float64, bool) {
	r, c, ms := p.Roles[role], p.Clients[client], p.RTT[client][site]
	if math.IsNaN(ms) || r.Within > 0 && ms > r.Within || !p.Sites[site].holds(c) {
		return 0, false
	}
	if r.Wanted > 0 && ms > r.Wanted {
		ms += ms - r.Wanted
	}
	return p.Worth * c.Demand[role] * ms, true
}

// model writes the Problem as numbers. calls says which client each call is of.
func (p *Problem) model() (m *model, clients []int) {
	n := len(p.Sites) * len(p.Roles)
	m = &model{sites: len(p.Sites), roles: len(p.Roles), price: make([]float64, n), fixed: make([]choice, n), count: p.Count, budget: math.Inf(1)}
	if p.Budget > 0 {
		m.budget = max(0, p.Budget-p.sunk())
	}
	for j, s := range p.Sites {
		if s.Sunk {
			s.Rent = 0
		}
		m.rent = append(m.rent, s.Rent)
		for r, role := range p.Roles {
			at := j*m.roles + r
			if s.Price != nil {
				m.price[at] = s.Price[r]
			}
			switch {
			case slices.Contains(s.Must, role.Name) || slices.Contains(s.Must, "*"):
				m.fixed[at] = open
			case s.never(role.Name):
				m.fixed[at] = shut
			}
		}
	}
	for r, role := range p.Roles {
		if role.AtLeast > 0 {
			m.needs = append(m.needs, need{m.spotsOf(r, nil), role.AtLeast})
		}
	}
	for i, c := range p.Clients {
		for r := range p.Roles {
			if c.Demand[r] == 0 {
				continue
			}
			m.calls = append(m.calls, p.call(i, r))
			clients = append(clients, i)
			if limit := p.Roles[r].Reserve; limit > 0 {
				near := func(j int) bool { return p.RTT[i][j] <= limit && p.Sites[j].holds(c) }
				m.needs = append(m.needs, need{m.spotsOf(r, near), 2})
			}
		}
	}
	m.whole = m.counts()
	return m, clients
}

func (p *Problem) call(client, role int) call {
	c := call{role: role}
	for j, s := range p.Sites {
		if cost, ok := p.waiting(client, role, j); ok && !s.never(p.Roles[role].Name) {
			c.arcs = append(c.arcs, arc{j, cost})
		}
	}
	sortArcs(c.arcs)
	return c
}

// spotsOf returns the spots of a role at the sites that keep says, or all.
func (m *model) spotsOf(role int, keep func(site int) bool) []spot {
	var out []spot
	for j := range m.sites {
		if keep == nil || keep(j) {
			out = append(out, j*m.roles+role)
		}
	}
	return out
}
