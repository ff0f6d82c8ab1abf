package planfile

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/fleet/topology"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// An Outcome is what a placement means for one office.
type Outcome struct {
	WorksOffline bool `json:"works_offline"` // its users can save edits while its WAN link is down
	HoldsAll     bool `json:"holds_all"`     // it has a master, and so all records and keys, including the CA key
	// Holds lists the territories on its replica. In a plan without a cluster, it names their offices instead.
	Holds []string `json:"holds,omitempty"`
}

// OutcomeLegend explains the texts of an [Outcome].
const OutcomeLegend = "An office works offline if it has a replica or a majority of the masters. " +
	"A replica holds the customers listed, their encryption keys, and shared records such as products and users."

// OfflineText returns "yes" or "no".
func (o Outcome) OfflineText() string {
	if o.WorksOffline {
		return "yes"
	}
	return "no"
}

// DataText says what is on the office's disks.
func (o Outcome) DataText() string {
	switch {
	case o.HoldsAll:
		return "all data and the CA key"
	case len(o.Holds) > 0:
		return "customers of " + strings.Join(o.Holds, ", ")
	}
	return "no customers"
}

// An OfficeOutcome is the Outcome for the nodes and users of one site in one city.
type OfficeOutcome struct {
	City string `json:"city"`
	Site string `json:"site,omitempty"` // absent if no site of a cluster is there
	Outcome
}

// A building identifies the nodes that stay connected to each other without the WAN. The site alone does not, because
// the masters of one site can be in several cities.
type building struct {
	site, city string
	cloud      bool // tells a cloud region from an office if neither has a site yet
}

func (h Host) building() building { return building{h.Site, wan.Key(h.City), h.Cloud && h.Site == ""} }

// Outcomes returns the outcome of f wherever there is a host, or a client of the routes, sorted by city and site.
// Users need a node with the given role, or with any role if that is "".
func Outcomes(f topology.Fleet, hosts map[string]Host, routes []Route, role string) (out []OfficeOutcome) {
	names := map[building][]string{}
	for _, name := range slices.Sorted(maps.Keys(hosts)) {
		b := hosts[name].building()
		names[b] = append(names[b], name)
	}
	covered := map[building]bool{} // by site alone, and by city alone for clients without a site
	for b, local := range names {
		h := hosts[local[0]]
		if !h.Cloud {
			covered[building{city: b.city}] = true
		} else if h.Site == "" {
			h.City += " (cloud)"
		}
		covered[building{site: b.site}] = true
		out = append(out, OfficeOutcome{h.City, h.Site, OutcomeOf(f, local, role)})
	}
	for _, r := range routes {
		b := building{site: r.Office}
		if r.Office == "" {
			b.city = wan.Key(r.City)
		}
		if !covered[b] {
			out, covered[b] = append(out, OfficeOutcome{City: r.City, Site: r.Office}), true
		}
	}
	slices.SortFunc(out, func(a, b OfficeOutcome) int { return cmp.Or(cmp.Compare(a.City, b.City), cmp.Compare(a.Site, b.Site)) })
	return out
}

// OutcomeOf returns the outcome for an office that has the named nodes of f. role is as for [Outcomes].
func OutcomeOf(f topology.Fleet, local []string, role string) (o Outcome) {
	remoteVoters := slices.DeleteFunc(slices.Clone(f.Masters), func(name string) bool { return slices.Contains(local, name) })
	hasQuorum := 2*len(remoteVoters) < len(f.Masters)
	for _, name := range local {
		serves := slices.ContainsFunc(f.Sites[name], func(r string) bool { return role == "" || r == role })
		o.WorksOffline = o.WorksOffline || serves && (hasQuorum || !f.HasMaster(name))
		if f.HasMaster(name) {
			o.HoldsAll = true
		} else if f.HasNode(name) {
			o.Holds = topology.Union(o.Holds, f.Holds[name])
		}
	}
	return o
}
