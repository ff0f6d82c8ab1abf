package planfile

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
)

// A Move is what a plan for a running cluster has beyond one on paper.
type Move struct {
	Cluster   string              `json:"cluster"` // its id
	Serial    int                 `json:"serial"`  // that it had when the plan was made
	Hosts     map[string]Host     `json:"hosts"`   // by site of the plan
	From      placement.Fleet     `json:"from"`
	To        placement.Fleet     `json:"to"`
	Residency placement.Residency `json:"residency"`
	Routes    []Route             `json:"routes"`
	Notes     []string            `json:"notes,omitempty"` // for who applies it
}

// A Route is where one client is served with one role.
type Route struct {
	Client string  `json:"client"`
	City   string  `json:"city"`
	Office string  `json:"office,omitempty"` // name of his site's record; absent: the cluster has none
	Role   string  `json:"role"`             // of nodes
	Demand float64 `json:"demand"`           // requests a second
	Before string  `json:"before,omitempty"` // site of the plan; absent: none of them
	After  string  `json:"after"`
	Millis Change  `json:"rtt_ms"`
}

// asHeld serves each client of the fleet as it is from the nearest site that has his records, not from just any.
func (w *Wish) asHeld(problem *placement.Problem, now *placement.Plan) {
	if w.cluster == nil {
		return
	}
	f := w.Now()
	for i, c := range w.Clients {
		needed := w.territories(c)
		for r, role := range w.Roles {
			now.Served[i][r] = nearest(problem.RTT[i], func(j int) bool {
				return c.Demand[role.Name] > 0 && now.Roles[j][r] && f.Covers(w.Sites[j].Name, needed)
			})
		}
	}
}

// nearest returns the index of the least known round trip of those that may be, -1 if there is none.
func nearest(rtt []float64, may func(site int) bool) int {
	best := -1
	for j, ms := range rtt {
		if !math.IsNaN(ms) && may(j) && (best < 0 || ms < rtt[best]) {
			best = j
		}
	}
	return best
}

// move makes the plan, whose sites and masters are chosen, one for the cluster.
func (w *Wish) move(p *Plan, problem *placement.Problem, before, best *placement.Plan) error {
	m := &Move{Cluster: w.cluster.ID, Serial: w.cluster.Serial, Hosts: maps.Clone(w.hosts), From: w.Now(), Residency: w.residency()}
	p.Move = m
	m.To = w.target(p)
	if err := w.keepHeadOffice(p); err != nil {
		return err
	}
	w.route(m, problem, before, best)
	for name := range w.hosts {
		if !m.From.Has(name) && !m.To.Has(name) {
			delete(m.Hosts, name)
			delete(m.From.Holds, name)
			delete(m.To.Holds, name)
		}
	}
	m.noteStrays()
	m.noteNewMasters()
	p.Steps = placement.Steps(m.From, m.To)
	return nil
}

// noteStrays tells of records that lie outside their zones and stay there: a plan only keeps them from coming.
func (m *Move) noteStrays() {
	for _, site := range m.To.Names() {
		if strays := m.Residency.Strays(m.To, site); len(strays) > 0 {
			m.Notes = append(m.Notes, fmt.Sprintf("%s keeps the records of %s, which must not lie in zone %s. Plan without its node, or take the territories from its site if it is a replica.",
				site, strings.Join(strays, ", "), m.Residency.Zone[site]))
		}
	}
}

// noteNewMasters warns of what no step can wait for: a branch learns of new masters only from those that it knows.
func (m *Move) noteNewMasters() {
	if !slices.ContainsFunc(m.From.Names(), func(site string) bool { return m.From.HoldsAll(site) && m.To.HoldsAll(site) }) {
		m.Notes = append(m.Notes, "None of today's masters stays. A branch that is cut off until the last has gone will not find the new ones, "+
			"and keeps its edits until they are named in its setting `masters`.")
	}
}

// target returns the fleet of the plan. Nodes and roles of which the Wish does not speak stay.
func (w *Wish) target(p *Plan) placement.Fleet {
	from := p.Move.From
	to := placement.Fleet{Sites: from.Sites, Holds: from.Holds, Masters: p.Masters, Leader: p.Leader, Drained: slices.Clone(from.Drained)}.Clone()
	planned := names(w.Roles, func(r Role) string { return nodeRole(r.Name) })
	for _, s := range p.Sites {
		kept := slices.DeleteFunc(slices.Clone(from.Sites[s.Name]), func(role string) bool { return slices.Contains(planned, role) })
		to.Sites[s.Name] = placement.Union(kept, names(s.Next, nodeRole))
		to.Drained = slices.DeleteFunc(to.Drained, func(site string) bool { return site == s.Name })
		if len(to.Sites[s.Name]) == 0 && !slices.Contains(to.Masters, s.Name) {
			delete(to.Sites, s.Name)
		}
	}
	to.Relays = slices.DeleteFunc(to.Names(), func(site string) bool { return !from.HoldsAll(site) || slices.Contains(to.Masters, site) })
	return to
}

// keepHeadOffice gives each role that no master would serve to the leader, or else to another master that may have
// it: only masters hold head office's records.
func (w *Wish) keepHeadOffice(p *Plan) error {
	to := p.Move.To
	masters := slices.DeleteFunc(to.Names(), func(site string) bool { return !to.HoldsAll(site) || slices.Contains(to.Drained, site) })
	for _, r := range w.Roles {
		role := nodeRole(r.Name)
		if slices.ContainsFunc(masters, func(site string) bool { return slices.Contains(to.Sites[site], role) }) {
			continue
		}
		may := slices.DeleteFunc(slices.Clone(masters), func(site string) bool { return w.site(site).forbids(r.Name) })
		if len(may) == 0 {
			return fmt.Errorf("%s for head office, whose records only masters have: no plan can have this together with: never %[1]s at %s; allow it at one master",
				r.Name, strings.Join(masters, ", "))
		}
		at := may[max(0, slices.Index(may, to.Leader))]
		to.Sites[at] = placement.Union(to.Sites[at], []string{role})
		p.Move.Notes = append(p.Move.Notes, fmt.Sprintf("%s serves %s for head office, whose records only masters have.", at, role))
		if i := slices.IndexFunc(p.Sites, func(s Stand) bool { return s.Name == at }); i >= 0 {
			price := w.site(at).Price[r.Name]
			p.Sites[i].Next = append(p.Sites[i].Next, r.Name)
			p.Sites[i].Rent += price
			p.Cost.After += price
		}
	}
	return nil
}

// site returns the Site of that name, the zero one for a node that the Wish does not name.
func (w *Wish) site(name string) Site {
	if i := slices.IndexFunc(w.Sites, func(s Site) bool { return s.Name == name }); i >= 0 {
		return w.Sites[i]
	}
	return Site{}
}

func (s Site) forbids(role string) bool {
	return slices.Contains(s.Never, role) || slices.Contains(s.Never, "*")
}

// route notes who is served where, and lets their territories follow them, also to the site that is their reserve.
func (w *Wish) route(m *Move, problem *placement.Problem, before, best *placement.Plan) {
	guests := map[string][]string{}
	var strangers []string
	for i, c := range w.Clients {
		office, rtt := w.cluster.office(c.Name, c.City), problem.RTT[i]
		for r, at := range best.Served[i] {
			if at < 0 {
				continue
			}
			role := w.Roles[r]
			route := Route{Client: c.Name, City: cmp.Or(c.City, c.Name), Office: office, Role: nodeRole(role.Name), Demand: c.Demand[role.Name],
				After: w.Sites[at].Name, Millis: Change{After: rtt[at]}}
			if was := before.Served[i][r]; was >= 0 {
				route.Before, route.Millis.Before = w.Sites[was].Name, &rtt[was]
			}
			m.Routes, guests[route.After] = append(m.Routes, route), append(guests[route.After], office)
			second := nearest(rtt, func(j int) bool { return j != at && best.Roles[j][r] && !c.shuns(w.Sites[j]) })
			if role.Reserve > 0 && second >= 0 {
				guests[w.Sites[second].Name] = append(guests[w.Sites[second].Name], office)
			}
			if len(w.cluster.Offices[office].Territories) == 0 && !m.To.HoldsAll(route.After) {
				strangers = append(strangers, c.Name)
			}
		}
	}
	m.grant(w.cluster.Offices, guests)
	if len(strangers) > 0 {
		m.Notes = append(m.Notes, fmt.Sprintf("The cluster has no site with territories for %s: these clients stay with the masters, whatever is predicted. "+
			"Make the sites with `tradepost site add`, and plan again.", strings.Join(placement.Union(strangers), ", ")))
	}
}

// shuns reports whether the client's records must not lie at the site.
func (c Client) shuns(s Site) bool {
	return s.Zone != "" && c.Zones != nil && !slices.Contains(c.Zones, s.Zone)
}

// grant gives each site the territories of its guests, which are offices. What a site is granted its own people
// need wherever they are served, so this goes on until nothing grows.
func (m *Move) grant(offices map[string]Office, guests map[string][]string) {
	granted := map[string][]string{}
	for name, o := range offices {
		granted[name] = o.Territories
	}
	for grown := true; grown; {
		grown = false
		for site, list := range guests {
			own := m.Hosts[site].Site
			for _, guest := range list {
				if all := placement.Union(granted[own], granted[guest]); !m.To.HoldsAll(site) && len(all) > len(granted[own]) {
					granted[own], m.To.Holds[site], grown = all, all, true
				}
			}
		}
	}
}

// residency lets a territory lie wherever one of those clients allows whose home it is; if it is nobody's home, one
// of those who work with it.
func (w *Wish) residency() placement.Residency {
	r := placement.Residency{Zone: map[string]string{}, Allowed: map[string][]string{}}
	for _, s := range w.Sites {
		if s.Zone != "" {
			r.Zone[s.Name] = s.Zone
		}
	}
	users, owners := map[string][][]string{}, map[string][][]string{}
	for _, c := range w.Clients {
		o := w.cluster.Offices[w.cluster.office(c.Name, c.City)]
		for _, t := range o.Territories {
			if users[t] = append(users[t], c.Zones); t == o.Home {
				owners[t] = append(owners[t], c.Zones)
			}
		}
	}
	maps.Copy(users, owners)
	for t, zones := range users {
		if !slices.ContainsFunc(zones, func(z []string) bool { return z == nil }) {
			r.Allowed[t] = placement.Union(zones...)
		}
	}
	return r
}

// Reverse returns the plan that leads from the cluster as it is, however far p has come, back to where p began.
// Nodes that p does not know stay, and so do territories that others have granted. p must have a Move.
func (p *Plan) Reverse(c Cluster, now time.Time) (*Plan, error) {
	was := p.Move
	m := &Move{Cluster: c.ID, Serial: c.Serial, Hosts: rehost(was.Hosts, c.Bind(was.Hosts)), From: c.Fleet(was.Hosts), Residency: was.Residency}
	m.To = was.origin(m.From)
	for _, r := range was.Routes {
		if r.Before != "" {
			r.Before, r.After, r.Millis = r.After, r.Before, r.Millis.reverse()
			m.Routes = append(m.Routes, r)
		}
	}
	out := &Plan{FormatVersion: formatVersion, Made: now.UTC().Truncate(time.Second), WishDigest: p.WishDigest, Measured: p.Measured, Matrix: p.Matrix, Currency: p.Currency,
		Masters: m.To.Masters, Leader: m.To.Leader, Cost: p.Cost.reverse(), Move: m, Steps: placement.Steps(m.From, m.To)}
	for _, s := range p.Sites {
		s.Now, s.Next, s.Serves = m.From.Sites[s.Name], append([]string{}, m.To.Sites[s.Name]...), 0
		for _, r := range m.Routes {
			if r.After == s.Name {
				s.Serves += r.Demand
			}
		}
		out.Sites = append(out.Sites, s)
	}
	for _, r := range p.Roles {
		out.Roles = append(out.Roles, Served{Name: r.Name, Mean: r.Mean.reverse(), P50: r.P50.reverse(), P95: r.P95.reverse(), Within: r.Within.reverse()})
	}
	out.Changes = len(out.Steps) > 0
	return out, out.seal()
}

// origin returns where the move began, with what has come about since without it.
func (m *Move) origin(now placement.Fleet) placement.Fleet {
	to := m.From.Clone()
	to.Shifting = nil
	for site, held := range now.Holds {
		to.Holds[site] = slices.DeleteFunc(placement.Union(held, m.lost(site)), func(t string) bool {
			return slices.Contains(m.To.Holds[site], t) && !slices.Contains(m.From.Holds[site], t)
		})
	}
	others := func(sites []string) []string {
		return slices.DeleteFunc(slices.Clone(sites), func(site string) bool { return m.Hosts[site] != Host{} })
	}
	for _, site := range others(now.Names()) {
		to.Sites[site] = now.Sites[site]
	}
	to.Masters, to.Relays = placement.Union(to.Masters, others(now.Masters)), placement.Union(to.Relays, others(now.Relays))
	still := slices.DeleteFunc(slices.Clone(to.Drained), func(site string) bool { return !slices.Contains(now.Drained, site) })
	to.Drained = placement.Union(still, others(now.Drained))
	return to
}

// lost returns the territories that the move takes from the site.
func (m *Move) lost(site string) []string {
	return slices.DeleteFunc(slices.Clone(m.From.Holds[site]), func(t string) bool { return slices.Contains(m.To.Holds[site], t) })
}

func (c Change) reverse() Change {
	out := Change{Before: &c.After}
	if c.Before != nil {
		out.After = *c.Before
	}
	return out
}
