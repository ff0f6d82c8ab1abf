package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/placement"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/topology"
)

func (s Site) city() string   { return cmp.Or(s.City, s.Name) }
func (c Client) city() string { return cmp.Or(c.City, c.Name) }

// isLocalOnly reports whether other locations cannot depend on reaching the site.
func (s Site) isLocalOnly() bool { return s.Unreliable || s.NAT }

func (s Site) isOfficeOf(c Client) bool { return !s.Cloud && planfile.SameCity(s.city(), c.city()) }

// checkMarks returns an error if the marks of a site contradict each other or its current node.
func (s Site) checkMarks(current topology.Fleet) error {
	switch {
	case !s.isLocalOnly():
	case s.Cloud || s.Master == "allowed":
		return fmt.Errorf("site %s: other sites must be able to reach a master or a cloud region: remove one of its marks", s.Name)
	case current.HasMaster(s.Name):
		return fmt.Errorf(`site %s has a master, which cannot become a replica: give it never: ["*"] and master: never, `+
			"and move unreliable or nat to a second site with the same city", s.Name)
	case s.Unreliable && len(s.Never) > 0:
		return fmt.Errorf("site %s is unreliable, so it needs its own replica with every role", s.Name)
	}
	return nil
}

// excludedSites returns the names of the sites that must not serve the client.
func (spec *Spec) excludedSites(c Client) map[string]bool {
	hasOwnReplica := slices.ContainsFunc(spec.Sites, func(s Site) bool { return s.Unreliable && s.isOfficeOf(c) })
	excluded := map[string]bool{}
	for _, s := range spec.Sites {
		switch {
		case c.ServedBy != "":
			excluded[s.Name] = s.Name != c.ServedBy
		case s.isLocalOnly():
			excluded[s.Name] = !s.isOfficeOf(c)
		case hasOwnReplica: // a site in the same city would be equally near
			excluded[s.Name] = planfile.SameCity(s.city(), c.city())
		}
	}
	return excluded
}

// isCloud reports whether the site is marked as a cloud region, or nobody is known to work there.
func (spec *Spec) isCloud(s Site) bool {
	isBranch := spec.cluster != nil && spec.cluster.IsBranch(spec.cluster.FindOffice(s.Name, s.City))
	return s.Cloud || !s.isLocalOnly() && !isBranch && !slices.ContainsFunc(spec.Clients, s.isOfficeOf)
}

// headOfficeCities returns the cities of the current masters, or else that of the client with the most requests.
func (spec *Spec) headOfficeCities() (cities []string) {
	current := spec.CurrentFleet()
	for _, s := range spec.Sites {
		if current.HasMaster(s.Name) && s.Master != "never" && !s.Cloud {
			cities = append(cities, s.city())
		}
	}
	if len(current.Masters) > 0 {
		return cities
	}
	requests := func(c Client) (sum float64) {
		for _, rate := range spec.byRole(c.Demand) {
			sum += rate
		}
		return sum
	}
	return []string{slices.MaxFunc(spec.Clients, func(a, b Client) int { return cmp.Compare(requests(a), requests(b)) }).city()}
}

// masterSites reports for each site whether it may host a master.
func (spec *Spec) masterSites() (allowed []bool) {
	headOffice := spec.headOfficeCities()
	for _, s := range spec.Sites {
		outsideZones := slices.ContainsFunc(spec.Clients, func(c Client) bool { return c.excludes(s) })
		forbidden := s.Master == "never" || s.isLocalOnly() || outsideZones
		atHeadOffice := slices.ContainsFunc(headOffice, func(city string) bool { return planfile.SameCity(city, s.city()) })
		allowed = append(allowed, !forbidden && (s.Master != "" || atHeadOffice || spec.isCloud(s)))
	}
	return allowed
}

// plannedHosts returns the hosts, with the site of the cluster that each new node joins. Masters in one place share
// a site, and any other node joins the site of its office.
func (spec *Spec) plannedHosts(masters []string) map[string]planfile.Host {
	hosts, current := maps.Clone(spec.hosts), spec.CurrentFleet()
	for _, s := range spec.Sites {
		h := hosts[s.Name]
		if h.Cloud = spec.isCloud(s); h.Node == 0 && !h.Cloud {
			h.Site = cmp.Or(spec.cluster.FindOffice(s.Name, s.City), h.Site)
		}
		hosts[s.Name] = h
	}
	all := slices.Concat(current.Masters, current.Nonvoters, masters)
	for _, name := range masters {
		h := hosts[name]
		isNeighbor := func(other string) bool {
			n := hosts[other]
			siteCity := cmp.Or(spec.cluster.Offices[n.Site].City, n.City) // a new node takes the city of its site
			return other == name || n.Cloud == h.Cloud && planfile.SameCity(n.City, h.City) && planfile.SameCity(siteCity, h.City)
		}
		if h.Node == 0 {
			h.Site = hosts[all[slices.IndexFunc(all, isNeighbor)]].Site
			hosts[name] = h
		}
	}
	return hosts
}

// clientSite returns the name of the client's site in the cluster, or "". A replica can serve only a site with a
// territory, so it adds one to m.NewOffices if necessary. Head office gets one only for a replica of its own.
// An office from a list, which has ServedBy, needs a site for its users even if a master serves it.
func (spec *Spec) clientSite(m *planfile.Move, c Client, servedBy []int) string {
	name := spec.cluster.FindOffice(c.Name, c.City)
	atHeadOffice := slices.ContainsFunc(m.To.Masters, func(master string) bool { return spec.site(master).isOfficeOf(c) })
	needsSite := name == "" && c.ServedBy != "" && !atHeadOffice
	for _, j := range servedBy {
		if j < 0 || m.To.HasMaster(spec.Sites[j].Name) && !needsSite || len(spec.cluster.Offices[name].Territories) > 0 {
			continue
		}
		if s := spec.Sites[j]; s.isOfficeOf(c) {
			name = cmp.Or(name, m.Hosts[s.Name].Site)
		} else if atHeadOffice {
			continue
		}
		if name = cmp.Or(name, slugify(c.Name)); len(spec.cluster.Offices[name].Territories) == 0 {
			m.NewOffices[name] = planfile.Office{City: c.city(), Territories: []string{name}, Home: name}
		}
	}
	return name
}

// noteSignInSites says how to let users sign in at another branch that serves them. A rollout does not do this,
// because that branch then stores their credentials.
func noteSignInSites(m *planfile.Move, offices map[string]planfile.Office) {
	guests := map[string][]string{} // by the site that serves them
	for _, r := range m.Routes {
		site := m.Hosts[r.After].Site
		usesBranch := r.Role == string(discovery.Application) && r.Office != "" && !m.To.HasMaster(r.After)
		if usesBranch && !crm.AdmitsUsersOf(site, offices[site].SignInFor, r.Office) {
			guests[site] = topology.Union(guests[site], []string{r.Office})
		}
	}
	for _, site := range slices.Sorted(maps.Keys(guests)) {
		all := topology.Union(offices[site].SignInFor, guests[site])
		m.Notes = append(m.Notes, fmt.Sprintf("The users of %s work at the masters until %s may store their credentials. "+
			"After applying the plan, run `tradepost site update %s --signin-for %s`.",
			strings.Join(guests[site], ", "), site, site, strings.Join(all, ",")))
	}
}

// outcomes returns the outcomes of a plan that belongs to no cluster, and so knows clients instead of territories.
func (spec *Spec) outcomes(to topology.Fleet, problem *placement.Problem, best *placement.Plan) []planfile.OfficeOutcome {
	to, hosts := to.Clone(), map[string]planfile.Host{}
	for _, s := range spec.Sites {
		if to.HasNode(s.Name) {
			hosts[s.Name] = planfile.Host{City: s.city(), Cloud: s.Cloud}
		}
	}
	var routes []planfile.Route
	for i, c := range spec.Clients {
		routes = append(routes, planfile.Route{City: c.city()})
		for _, name := range spec.storingSites(problem, best, i) {
			to.Holds[name] = append(to.Holds[name], c.Name)
		}
	}
	role := ""
	if r := slices.IndexFunc(spec.Roles, func(r Role) bool { return nodeRole(r.Name) == string(discovery.Application) }); r >= 0 {
		role = spec.Roles[r].Name
	}
	return planfile.Outcomes(to, hosts, routes, role)
}

// storingSites returns the names of the sites that serve a client, and of its failover sites.
func (spec *Spec) storingSites(problem *placement.Problem, best *placement.Plan, client int) (sites []string) {
	for r, serving := range best.Served[client] {
		if serving < 0 {
			continue
		}
		sites = append(sites, spec.Sites[serving].Name)
		failover := nearest(problem.RTT[client], func(j int) bool {
			return j != serving && best.Roles[j][r] && problem.Sites[j].MayServe(problem.Clients[client])
		})
		if spec.Roles[r].Reserve > 0 && failover >= 0 {
			sites = append(sites, spec.Sites[failover].Name)
		}
	}
	return sites
}
