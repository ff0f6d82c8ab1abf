package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
)

// Adopt takes the current layout from a running cluster instead of the spec file, so that the resulting
// plan can be applied to that cluster. Each site in the spec is matched to a node by node number, then by
// site name, then by city. Unmatched nodes are left unchanged. Errors say what to change in the file.
func (spec *Spec) Adopt(c planfile.Cluster) error {
	for _, r := range spec.Roles {
		if _, ok := discovery.RoleOf(r.Name); !ok {
			return fmt.Errorf("unknown role %s: nodes serve application (web, help) and platform (sdk, async, discovery)", r.Name)
		}
	}
	hosts := map[string]planfile.Host{}
	for _, s := range spec.Sites {
		site := cmp.Or(c.FindOffice(s.Name, s.Name), slugify(s.Name))
		hosts[s.Name] = planfile.Host{Node: s.Node, Site: site, City: cmp.Or(s.City, s.Name), URL: s.URL}
	}
	nodesByHost := c.Match(hosts,
		func(h planfile.Host, n planfile.Node) bool { return h.Node == n.Node },
		func(h planfile.Host, n planfile.Node) bool { return h.Site == n.Site },
		func(h planfile.Host, n planfile.Node) bool {
			return planfile.SameCity(h.City, cmp.Or(n.City, c.Offices[n.Site].City))
		})
	for _, name := range slices.Sorted(maps.Keys(nodesByHost)) {
		if _, named := hosts[name]; !named && nodesByHost[name].Voter && spec.Masters > 0 {
			return fmt.Errorf("masters: %s is a voter but is not listed in sites: add {name: %s, node: %d}, or omit masters",
				name, cmp.Or(nodesByHost[name].City, nodesByHost[name].Site), nodesByHost[name].Node)
		}
	}
	spec.cluster, spec.hosts = &c, planfile.UpdateHosts(hosts, nodesByHost)
	for i := range spec.Sites {
		if err := spec.adoptSite(&spec.Sites[i], nodesByHost[spec.Sites[i].Name]); err != nil {
			return fmt.Errorf("site %s: %w", spec.Sites[i].Name, err)
		}
	}
	return nil
}

// adoptSite copies the state of node n into s. n is zero if the site has no node.
func (spec *Spec) adoptSite(s *Site, n planfile.Node) error {
	if s.Node != 0 && s.Node != n.Node {
		return fmt.Errorf("the cluster has no node %d, or another site names it too", s.Node)
	}
	s.Now = nil
	for _, r := range spec.Roles {
		if slices.Contains(n.Roles, nodeRole(r.Name)) {
			s.Now = append(s.Now, r.Name)
		}
	}
	// A replica cannot become a master because it lacks the Raft log and a master certificate. A master stores
	// all records, so every client must allow its zone.
	if n.Node != 0 && !n.Master || slices.ContainsFunc(spec.Clients, func(c Client) bool { return c.excludes(*s) }) {
		s.Master = "never"
	}
	if s.URL == "" {
		return nil
	}
	return nodeurl.Check(s.URL)
}

// nodeRole maps a role name in a spec to the corresponding node role.
func nodeRole(name string) string {
	role, _ := discovery.RoleOf(name)
	return string(role)
}

// clientTerritories returns the client's territories. It returns none for head office and for clients that
// the cluster does not know.
func (spec *Spec) clientTerritories(c Client) []string {
	return spec.cluster.Offices[spec.cluster.FindOffice(c.Name, c.City)].Territories
}

// slugify converts a name to a slug, such as "São Paulo" to "sao-paulo".
func slugify(name string) string {
	return strings.Join(strings.FieldsFunc(crm.FoldText(name), func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }), "-")
}
