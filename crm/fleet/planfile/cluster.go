package planfile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// A Cluster is a running fleet, as far as plans care.
type Cluster struct {
	ID      string            `json:"id"`
	Serial  int               `json:"serial"` // how many rollouts were begun
	Leader  crm.NodeID        `json:"leader,omitempty"`
	Nodes   []Node            `json:"nodes"` // by number, without those that are removed
	Offices map[string]Office `json:"sites"` // by the name of the site's record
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
	Shifting []string   `json:"shifting,omitempty"` // those of them that only some clients are sent to
}

// An Office is what the record of a site says.
type Office struct {
	City        string   `json:"city,omitempty"`
	Territories []string `json:"territories,omitempty"`
	Home        string   `json:"home,omitempty"`
}

// A Host ties a site of a plan, which has one node, to the cluster, where a site may have several masters.
type Host struct {
	Node crm.NodeID `json:"node,omitempty"` // 0: it has yet to join
	Site string     `json:"site"`           // name of the site's record
	City string     `json:"city,omitempty"`
	URL  string     `json:"url,omitempty"` // where clients reach it
}

// Bind returns every node by its name among the hosts. A host whose node is not there takes one that has joined
// at its site, in its city if there is a choice. Other nodes are called "node 7".
func (c Cluster) Bind(hosts map[string]Host) map[string]Node {
	return c.match(hosts,
		func(h Host, n Node) bool { return h.Node == n.Node },
		func(h Host, n Node) bool { return h.Site == n.Site && sameCity(h.City, n.City) },
		func(h Host, n Node) bool { return h.Site == n.Site })
}

// match gives each host the first free node that fits, by one rule after the other.
func (c Cluster) match(hosts map[string]Host, rules ...func(Host, Node) bool) map[string]Node {
	out, free := map[string]Node{}, slices.Clone(c.Nodes)
	for _, fits := range rules {
		for _, name := range slices.Sorted(maps.Keys(hosts)) {
			if _, bound := out[name]; bound {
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

func sameCity(a, b string) bool { return a != "" && wan.Key(a) == wan.Key(b) }

// Fleet returns what stands where, by the names of [Cluster.Bind].
func (c Cluster) Fleet(hosts map[string]Host) placement.Fleet {
	f := placement.Fleet{}.Clone()
	bound := c.Bind(hosts)
	for name, h := range rehost(hosts, bound) {
		if granted := c.Offices[h.Site].Territories; len(granted) > 0 {
			f.Holds[name] = granted
		}
	}
	for _, name := range slices.Sorted(maps.Keys(bound)) {
		n := bound[name]
		f.Sites[name], f.Shifting = n.Roles, placement.Union(f.Shifting, n.Shifting)
		if n.Voter {
			f.Masters = append(f.Masters, name)
		} else if n.Master {
			f.Relays = append(f.Relays, name)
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

// rehost returns the hosts as their nodes are now.
func rehost(hosts map[string]Host, bound map[string]Node) map[string]Host {
	out := map[string]Host{}
	for name, h := range hosts {
		h.Node = 0
		out[name] = h
	}
	for name, n := range bound {
		out[name] = Host{n.Node, n.Site, cmp.Or(hosts[name].City, n.City), cmp.Or(n.URL, hosts[name].URL)}
	}
	return out
}

// office returns the site's record with that name, or else one with territories in that city; "" if there is none.
func (c Cluster) office(name, city string) string {
	all := slices.Sorted(maps.Keys(c.Offices))
	i := slices.IndexFunc(all, func(site string) bool { return wan.Key(site) == wan.Key(name) })
	if i < 0 {
		i = slices.IndexFunc(all, func(site string) bool {
			return sameCity(c.Offices[site].City, cmp.Or(city, name)) && len(c.Offices[site].Territories) > 0
		})
	}
	if i < 0 {
		return ""
	}
	return all[i]
}

// siteName makes "sao-paulo" of "São Paulo".
func siteName(name string) string {
	return strings.Join(strings.FieldsFunc(crm.FoldText(name), func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }), "-")
}
