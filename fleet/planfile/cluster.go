package planfile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/topology"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// A Cluster is the planner's view of a running cluster.
type Cluster struct {
	ID      string            `json:"id"`
	Serial  int               `json:"serial"` // number of rollouts started so far
	Leader  crm.NodeID        `json:"leader,omitempty"`
	Nodes   []Node            `json:"nodes"` // sorted by number; excludes removed nodes
	Offices map[string]Office `json:"sites"` // keyed by the name in the site record

	Territories []string `json:"territories,omitempty"` // all codes, sorted
}

// A Node is a member of a Cluster.
type Node struct {
	Node     crm.NodeID `json:"node"`
	Site     string     `json:"site"`
	City     string     `json:"city,omitempty"`
	URL      string     `json:"url,omitempty"`
	Master   bool       `json:"master,omitempty"`
	Voter    bool       `json:"voter,omitempty"`
	Drained  bool       `json:"drained,omitempty"`
	Roles    []string   `json:"roles"`
	Shifting []string   `json:"shifting,omitempty"` // roles with an unfinished traffic shift
}

// An Office holds the contents of a site record in the cluster, as opposed to a site in a spec.
type Office struct {
	City        string   `json:"city,omitempty"`
	Territories []string `json:"territories,omitempty"`
	Home        string   `json:"home,omitempty"`
	SignInFor   []string `json:"signin_for,omitempty"` // the sites whose users may also sign in here
}

// A Host says which node and site record of the cluster correspond to a site in a plan. The names can
// differ, because a site in a plan has one node, while a site in the cluster may have several masters.
type Host struct {
	Node crm.NodeID `json:"node,omitempty"` // 0 if the node has not joined yet
	Site string     `json:"site"`           // name in the site record
	City string     `json:"city,omitempty"`
	URL  string     `json:"url,omitempty"` // the address for clients

	Cloud bool `json:"cloud,omitempty"` // a cloud region or data center, where nobody works
}

// NodesByHost returns every node, keyed by the name of its host. A host whose node number is not found is
// matched to a node at the same site, preferably with the same URL or city. Unmatched nodes get names like
// "node 7".
func (c Cluster) NodesByHost(hosts map[string]Host) map[string]Node {
	return c.Match(hosts,
		func(h Host, n Node) bool { return h.Node == n.Node },
		func(h Host, n Node) bool { return h.Site == n.Site && h.URL != "" && h.URL == n.URL },
		func(h Host, n Node) bool { return h.Site == n.Site && SameCity(h.City, n.City) },
		func(h Host, n Node) bool { return h.Site == n.Site })
}

// Match applies the rules in order, giving each unmatched host the first free node that fits.
func (c Cluster) Match(hosts map[string]Host, rules ...func(Host, Node) bool) map[string]Node {
	out, free := map[string]Node{}, slices.Clone(c.Nodes)
	for _, fits := range rules {
		for _, name := range slices.Sorted(maps.Keys(hosts)) {
			if _, matched := out[name]; matched {
				continue
			}
			if i := slices.IndexFunc(free, func(n Node) bool { return fits(hosts[name], n) }); i >= 0 {
				out[name] = free[i]
				free = slices.Delete(free, i, i+1)
			}
		}
	}
	for _, n := range free {
		out[fmt.Sprintf("node %d", n.Node)] = n
	}
	return out
}

// SameCity reports whether a and b name the same city. An empty name matches none.
func SameCity(a, b string) bool { return a != "" && wan.Key(a) == wan.Key(b) }

// Fleet returns the current layout, using the names from [Cluster.NodesByHost].
func (c Cluster) Fleet(hosts map[string]Host) topology.Fleet {
	f := topology.Fleet{}.Clone()
	matched := c.NodesByHost(hosts)
	for name, h := range UpdateHosts(hosts, matched) {
		if granted := c.Offices[h.Site].Territories; len(granted) > 0 {
			f.Holds[name] = granted
		}
	}
	for _, name := range slices.Sorted(maps.Keys(matched)) {
		n := matched[name]
		f.Sites[name], f.Shifting = n.Roles, topology.Union(f.Shifting, n.Shifting)
		if n.Voter {
			f.Masters = append(f.Masters, name)
		} else if n.Master {
			f.Nonvoters = append(f.Nonvoters, name)
		}
		if n.Drained {
			f.Drained = append(f.Drained, name)
		}
		if n.Node == c.Leader {
			f.Leader = name
		}
	}
	return f
}

// UpdateHosts returns a copy of hosts with the details of their matched nodes. A host without a match gets
// node number 0.
func UpdateHosts(hosts map[string]Host, matched map[string]Node) map[string]Host {
	out := map[string]Host{}
	for name, h := range hosts {
		h.Node = 0
		out[name] = h
	}
	for name, n := range matched {
		out[name] = Host{n.Node, n.Site, cmp.Or(hosts[name].City, n.City), cmp.Or(n.URL, hosts[name].URL), hosts[name].Cloud}
	}
	return out
}

// FindOffice returns the name of the site record that matches name, or else of one in the city that has territories
// or no master. It returns "" if there is none.
func (c Cluster) FindOffice(name, city string) string {
	siteNames := slices.Sorted(maps.Keys(c.Offices))
	inCity := func(site string) bool { return SameCity(c.Offices[site].City, cmp.Or(city, name)) }
	for _, matches := range []func(string) bool{
		func(site string) bool { return wan.Key(site) == wan.Key(name) },
		func(site string) bool { return inCity(site) && len(c.Offices[site].Territories) > 0 },
		func(site string) bool { return inCity(site) && !c.hasNodeAt(site, true) },
	} {
		if i := slices.IndexFunc(siteNames, matches); i >= 0 {
			return siteNames[i]
		}
	}
	return ""
}

// IsBranch reports whether the named site has territories or a replica.
func (c Cluster) IsBranch(site string) bool {
	return len(c.Offices[site].Territories) > 0 || c.hasNodeAt(site, false)
}

func (c Cluster) hasNodeAt(site string, master bool) bool {
	return slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.Site == site && n.Master == master })
}
