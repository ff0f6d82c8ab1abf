package planfile

import (
	"slices"

	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/topology"
)

// Consent names the sites for which an admin accepts the drawbacks of a rollout.
type Consent struct {
	OnlineOnly []string `json:"allow_online_only,omitempty" doc:"Sites that may lose the ability to save edits offline"`
	Masters    []string `json:"allow_master,omitempty" doc:"Branches that may get a master, with all data and the CA key"`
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
