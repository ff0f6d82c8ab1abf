package placement

import (
	"fmt"
	"math"
	"slices"
)

// A Problem is the input of the solver. All amounts are monthly and in one currency.
type Problem struct {
	Roles   []Role
	Sites   []Site
	Clients []Client
	RTT     [][]float64 // milliseconds, by client and site; NaN means unknown, so the site cannot serve the client
	Worth   float64     // monthly value of saving 1 ms for one request per second; must be positive
	Count   int         // required number of sites; 0 means any
	Budget  float64     // limit on the cost of all sites; 0 means none
}

// A Role is a kind of service that clients need and a site can provide.
type Role struct {
	Name           string
	LimitMillis    float64 // hard latency limit for each client, in milliseconds; 0 means none
	TargetMillis   float64 // latency target in milliseconds; the excess over it counts double; 0 means none
	FailoverMillis float64 // each client needs a second site for failover within this many milliseconds; 0 means it needs none
	MinSites       int     // minimum number of sites with the role
}

// A Site is a candidate location for a node.
type Site struct {
	Name  string
	Zone  string    // its jurisdiction; if empty, it may store any client's data
	Rent  float64   // fixed cost of a node at the site, regardless of roles
	Sunk  bool      // Rent is a sunk cost: the node stays even without a role, so every plan pays it
	Price []float64 // by role: cost in addition to Rent; nil means none
	Must  []string  // roles that the site must have
	Never []string  // roles that the site must not have; "*" means all
}

// A Client is a location where users work.
type Client struct {
	Name   string
	Zones  []string  // zones where its customer data may be stored; nil means anywhere
	Demand []float64 // by role: requests per second

	Excluded map[string]bool // by name: sites that the client cannot reach
}

// An Error reports an invalid or infeasible Problem.
type Error struct {
	Item    string
	Message string
}

func (e *Error) Error() string { return e.Item + ": " + e.Message }

func newError(item, format string, args ...any) error {
	return &Error{item, fmt.Sprintf(format, args...)}
}

// check returns an error for the first invalid value.
func (p *Problem) check() error {
	if len(p.Roles) == 0 || len(p.Sites) == 0 || len(p.Clients) == 0 {
		return newError("problem", "a plan needs at least one role, one site and one client")
	}
	if p.Count < 0 || p.Count > len(p.Sites) {
		return newError("count", "%d sites requested, but %d are defined", p.Count, len(p.Sites))
	}
	if !isValidAmount(p.Worth) || !isValidAmount(p.Budget) {
		return newError("problem", "worth and budget must be non-negative amounts")
	}
	if p.Worth == 0 {
		return newError("worth", "must be positive, or latency would be ignored: "+
			"set the monthly value of saving 1 ms for one request per second, such as 0.6, or 0.0001 for the cheapest plan")
	}
	if p.Budget > 0 && p.sunkRent() > p.Budget*(1+1e-12) {
		return newError("budget", "the budget is %g, but the sites that every plan keeps cost %g: "+
			"raise it, or let the plan move the masters", p.Budget, p.sunkRent())
	}
	if len(p.RTT) != len(p.Clients) {
		return newError("rtt", "has %d rows for %d clients", len(p.RTT), len(p.Clients))
	}
	for _, r := range p.Roles {
		if !isValidAmount(r.LimitMillis) || !isValidAmount(r.TargetMillis) || !isValidAmount(r.FailoverMillis) || r.MinSites < 0 {
			return newError("role "+r.Name, "latency limits and the number of sites must be non-negative numbers")
		}
	}
	for _, s := range p.Sites {
		if err := p.checkSite(s); err != nil {
			return err
		}
	}
	for i, c := range p.Clients {
		if len(c.Demand) != len(p.Roles) || slices.ContainsFunc(c.Demand, func(v float64) bool { return !isValidAmount(v) }) {
			return newError("client "+c.Name, "demand must be a non-negative number for each of the %d roles", len(p.Roles))
		}
		if len(p.RTT[i]) != len(p.Sites) {
			return newError("client "+c.Name, "has round-trip times for %d sites, expected %d", len(p.RTT[i]), len(p.Sites))
		}
		for j, ms := range p.RTT[i] {
			if ms < 0 || math.IsInf(ms, 0) {
				return newError("client "+c.Name, "invalid round-trip time to %s: %v ms", p.Sites[j].Name, ms)
			}
		}
	}
	return nil
}

func (p *Problem) checkSite(s Site) error {
	hasInvalidPrice := slices.ContainsFunc(s.Price, func(v float64) bool { return !isValidAmount(v) })
	if !isValidAmount(s.Rent) || hasInvalidPrice || s.Price != nil && len(s.Price) != len(p.Roles) {
		return newError("site "+s.Name, "the hosting cost (rent) and the price of each of the %d services must be non-negative amounts", len(p.Roles))
	}
	for _, name := range slices.Concat(s.Must, s.Never) {
		if name != "*" && p.roleIndex(name) < 0 {
			return newError("site "+s.Name, "unknown role %q", name)
		}
	}
	for _, name := range s.Must {
		if s.forbids(name) || name == "*" && len(s.Never) > 0 {
			return newError("site "+s.Name, "role %s is listed in both must and never", name)
		}
	}
	return nil
}

// sunkRent returns the rent that every plan pays. The model excludes it.
func (p *Problem) sunkRent() (rent float64) {
	for _, s := range p.Sites {
		if s.Sunk {
			rent += s.Rent
		}
	}
	return rent
}

func isValidAmount(v float64) bool { return v >= 0 && !math.IsInf(v, 1) }

func (p *Problem) roleIndex(name string) int {
	return slices.IndexFunc(p.Roles, func(r Role) bool { return r.Name == name })
}

func (s Site) forbids(role string) bool {
	return slices.Contains(s.Never, role) || slices.Contains(s.Never, "*")
}

// MayServe reports whether the client can use the site, and the site may store its customer data.
func (s Site) MayServe(c Client) bool {
	return !c.Excluded[s.Name] && (s.Zone == "" || c.Zones == nil || slices.Contains(c.Zones, s.Zone))
}

// latencyCost returns the cost of serving a client's requests for a role at a site, and whether that is
// allowed.
func (p *Problem) latencyCost(client, role, site int) (float64, bool) {
	r, c, ms := p.Roles[role], p.Clients[client], p.RTT[client][site]
	if math.IsNaN(ms) || r.LimitMillis > 0 && ms > r.LimitMillis || !p.Sites[site].MayServe(c) {
		return 0, false
	}
	if r.TargetMillis > 0 && ms > r.TargetMillis {
		ms += ms - r.TargetMillis
	}
	return p.Worth * c.Demand[role] * ms, true
}

// model converts the Problem to its numeric form. clients maps each request to its client.
func (p *Problem) model() (m *model, clients []int) {
	n := len(p.Sites) * len(p.Roles)
	m = &model{sites: len(p.Sites), roles: len(p.Roles), price: make([]float64, n), fixed: make([]slotState, n), requiredSites: p.Count, budget: math.Inf(1)}
	if p.Budget > 0 {
		m.budget = max(0, p.Budget-p.sunkRent())
	}
	for j, s := range p.Sites {
		if s.Sunk {
			s.Rent = 0
		}
		m.rent = append(m.rent, s.Rent)
		for r, role := range p.Roles {
			index := j*m.roles + r
			if s.Price != nil {
				m.price[index] = s.Price[r]
			}
			switch {
			case slices.Contains(s.Must, role.Name) || slices.Contains(s.Must, "*"):
				m.fixed[index] = fixedOpen
			case s.forbids(role.Name):
				m.fixed[index] = fixedClosed
			}
		}
	}
	for r, role := range p.Roles {
		if role.MinSites > 0 {
			m.coverages = append(m.coverages, coverage{m.slotsOf(r, nil), role.MinSites})
		}
	}
	for i, c := range p.Clients {
		for r := range p.Roles {
			if c.Demand[r] == 0 {
				continue
			}
			m.requests = append(m.requests, p.newRequest(i, r))
			clients = append(clients, i)
			if limit := p.Roles[r].FailoverMillis; limit > 0 {
				inFailoverRange := func(j int) bool { return p.RTT[i][j] <= limit && p.Sites[j].MayServe(c) }
				m.coverages = append(m.coverages, coverage{m.slotsOf(r, inFailoverRange), 2})
			}
		}
	}
	m.integral = m.hasIntegralCosts()
	return m, clients
}

func (p *Problem) newRequest(client, role int) request {
	c := request{role: role}
	for j, s := range p.Sites {
		if cost, ok := p.latencyCost(client, role, j); ok && !s.forbids(p.Roles[role].Name) {
			c.arcs = append(c.arcs, arc{j, cost})
		}
	}
	sortArcs(c.arcs)
	return c
}

// slotsOf returns a role's slots at the sites for which keep is true, or at all sites if keep is nil.
func (m *model) slotsOf(role int, keep func(site int) bool) []slot {
	var out []slot
	for j := range m.sites {
		if keep == nil || keep(j) {
			out = append(out, j*m.roles+role)
		}
	}
	return out
}
