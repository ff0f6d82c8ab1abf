package planfile

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/topology"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// Consent names the sites for which an admin accepts the drawbacks of a rollout.
type Consent struct {
	OnlineOnly []string `json:"allow_online_only,omitempty" doc:"Sites that may lose the ability to save edits offline"`
	Masters    []string `json:"allow_master,omitempty" doc:"Branches that may get a master, with all data and the CA key"`
}

// SiteNamed returns the site that an admin means by name: the site with that name, or else the only one in that city.
// Case, accents, spaces and hyphens are ignored. planned adds the sites of a plan. The error has code invalid.
func (c Cluster) SiteNamed(name string, planned []OfficeOutcome) (string, error) {
	cities := map[string][]string{} // by site
	for site, o := range c.Offices {
		cities[site] = []string{o.City}
	}
	for _, n := range c.Nodes {
		cities[n.Site] = append(cities[n.Site], n.City)
	}
	for _, o := range planned {
		cities[o.Site] = append(cities[o.Site], o.City)
	}
	delete(cities, "")
	sites := slices.Sorted(maps.Keys(cities))
	isCity := func(label string) bool {
		city, _, _ := strings.Cut(label, " (") // as in "Valencia (ES)"
		return SameCity(name, label) || SameCity(name, city)
	}
	problem := "is not a site or the city of one"
	for _, matches := range []func(string) bool{
		func(site string) bool { return site == name },
		func(site string) bool { return wan.Key(site) == wan.Key(name) },
		func(site string) bool { return slices.ContainsFunc(cities[site], isCity) },
	} {
		found := slices.DeleteFunc(slices.Clone(sites), func(site string) bool { return !matches(site) })
		if len(found) == 1 {
			return found[0], nil
		}
		if len(found) > 1 {
			problem, sites = "matches several sites", found
			break
		}
	}
	message := fmt.Sprintf("%q %s; use one of: %s", name, problem, strings.Join(sites, ", "))
	return "", &crm.Error{Code: crm.CodeInvalid, Message: message}
}

// MissingConsent returns the sites, sorted, for which the move needs consent beyond the given one. It takes the
// current nodes and their sites from c, not from the plan.
func (m *Move) MissingConsent(c Cluster, given Consent) Consent {
	hosts, from := UpdateHosts(m.Hosts, c.NodesByHost(m.Hosts)), c.Fleet(m.Hosts)
	var needed Consent
	for _, role := range []string{string(discovery.Application), ""} {
		after := Outcomes(m.To, hosts, nil, role) // the same offices in the same order
		for i, before := range Outcomes(from, hosts, nil, role) {
			home := c.Offices[before.Site].Home
			losesHome := slices.Contains(before.Holds, home) && !slices.Contains(after[i].Holds, home) && !after[i].HoldsAll
			if before.WorksOffline && (!after[i].WorksOffline || losesHome) {
				needed.OnlineOnly = append(needed.OnlineOnly, before.Site)
			}
		}
	}
	for name, h := range hosts { // a replica that serves nobody yet was still installed and has synced
		isReplaced := func(o OfficeOutcome) bool { return o.Site == h.Site && o.WorksOffline }
		isRemoved := from.HasNode(name) && !from.HasMaster(name) && !m.To.HasNode(name)
		if isRemoved && !slices.ContainsFunc(Outcomes(m.To, hosts, nil, ""), isReplaced) {
			needed.OnlineOnly = append(needed.OnlineOnly, h.Site)
		}
	}
	hasMaster := map[building]bool{}
	for name, h := range hosts {
		hasMaster[h.building()] = hasMaster[h.building()] || from.HasMaster(name)
	}
	for name, h := range hosts {
		if m.To.HasMaster(name) && !hasMaster[h.building()] && (!h.Cloud || c.IsBranch(h.Site)) {
			needed.Masters = append(needed.Masters, h.Site)
		}
	}
	return Consent{without(needed.OnlineOnly, given.OnlineOnly), without(needed.Masters, given.Masters)}
}

func without(sites, others []string) []string {
	return slices.DeleteFunc(topology.Union(sites), func(site string) bool { return slices.Contains(others, site) })
}
