package planfile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
)

// Adopt takes what stands now from a running cluster instead of the file, so that a plan of the Wish can be applied
// to it. A site of the Wish means the node with its number, else one at the site of its name, else one in its city.
// Nodes that no site means stay as they are. The errors say what to change in the file.
func (w *Wish) Adopt(c Cluster) error {
	for _, r := range w.Roles {
		if _, ok := discovery.RoleOf(r.Name); !ok {
			return fmt.Errorf("role %s: nodes serve application (web, help) and platform (sdk, async, discovery)", r.Name)
		}
	}
	hosts := map[string]Host{}
	for _, s := range w.Sites {
		hosts[s.Name] = Host{s.Node, cmp.Or(c.office(s.Name, s.Name), siteName(s.Name)), cmp.Or(s.City, s.Name), s.URL}
	}
	bound := c.match(hosts,
		func(h Host, n Node) bool { return h.Node == n.Node },
		func(h Host, n Node) bool { return h.Site == n.Site },
		func(h Host, n Node) bool { return sameCity(h.City, cmp.Or(n.City, c.Offices[n.Site].City)) })
	for _, name := range slices.Sorted(maps.Keys(bound)) {
		if _, named := hosts[name]; !named && bound[name].Voter && w.Masters > 0 {
			return fmt.Errorf("masters: %s votes, and is none of the sites: add {name: %s, node: %d}, or leave masters out",
				name, cmp.Or(bound[name].City, bound[name].Site), bound[name].Node)
		}
	}
	w.cluster, w.hosts = &c, rehost(hosts, bound)
	for i := range w.Sites {
		if err := w.adoptSite(&w.Sites[i], bound[w.Sites[i].Name]); err != nil {
			return fmt.Errorf("site %s: %w", w.Sites[i].Name, err)
		}
	}
	return nil
}

// adoptSite writes into s what its node is; n is zero where there is none.
func (w *Wish) adoptSite(s *Site, n Node) error {
	if s.Node != 0 && s.Node != n.Node {
		return fmt.Errorf("the cluster has no node %d, or another site names it too", s.Node)
	}
	s.Now = nil
	for _, r := range w.Roles {
		if slices.Contains(n.Roles, nodeRole(r.Name)) {
			s.Now = append(s.Now, r.Name)
		}
	}
	// A replica has neither the log nor the certificate of a master, and a master holds everybody's records.
	if n.Node != 0 && !n.Master || slices.ContainsFunc(w.Clients, func(c Client) bool { return c.shuns(*s) }) {
		s.Master = "never"
	}
	if s.URL == "" {
		return nil
	}
	return discovery.CheckURL(s.URL)
}

// nodeRole returns the role of nodes that does the work which a Wish calls name.
func nodeRole(name string) string {
	role, _ := discovery.RoleOf(name)
	return string(role)
}

// territories returns what the client works with; none if the cluster does not know him, or he is head office.
func (w *Wish) territories(c Client) []string {
	return w.cluster.Offices[w.cluster.office(c.Name, c.City)].Territories
}
