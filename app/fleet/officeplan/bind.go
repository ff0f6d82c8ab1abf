package officeplan

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/atlas"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/planner"
	"github.com/tradepost-crm/tradepost/fleet/topology"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// Digest identifies the placement. It is the SpecDigest of the plans that [Plan.Bind] returns.
func (p *Plan) Digest() string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, p.Offices, p.Nodes)))
}

// Fleet returns the planned nodes. Each serves all roles.
func (p *Plan) Fleet() topology.Fleet {
	f := topology.Fleet{Sites: map[string][]string{}}
	for _, n := range p.Nodes {
		for _, role := range discovery.Roles {
			f.Sites[n.Name] = append(f.Sites[n.Name], string(role))
		}
		if n.Role != Replica {
			f.Masters = append(f.Masters, n.Name)
		}
		if n.Role == Leader {
			f.Leader = n.Name
		}
	}
	return f
}

// Bind returns the rollout plan that gives a running cluster exactly the nodes and masters of p. Existing
// nodes and sites are matched by city. Voters that p does not need are removed, as are other nodes in its
// offices; nodes in other cities are unchanged. It refuses to reduce the number of voters, or to replace one
// whose city is unknown.
func (p *Plan) Bind(ctx context.Context, c planfile.Cluster, now time.Time) (*planfile.Plan, error) {
	c = p.withOfficeNames(c)
	if voters := len(c.Fleet(nil).Masters); voters > p.Options.Masters {
		return nil, fmt.Errorf("the cluster has %d masters, but the plan has only %d: plan again with --masters %d", voters, p.Options.Masters, voters|1)
	}
	sites, err := p.sites(c)
	if err != nil {
		return nil, err
	}
	spec := &planner.Spec{
		Digest:   p.Digest(),
		Currency: p.Options.Currency,
		Worth:    p.Options.worth(),
		Masters:  p.Options.Masters,
		Sites:    sites,
		Clients:  p.clients(c),
	}
	for _, role := range discovery.Roles {
		spec.Roles = append(spec.Roles, planner.Role{Name: string(role)})
	}
	var places []wan.Place
	for _, name := range spec.Cities() {
		city, _, err := atlas.Find(name, "")
		if err != nil {
			return nil, err
		}
		places = append(places, wan.Place{Name: name, City: city})
	}
	if err := spec.Adopt(c); err != nil {
		return nil, err
	}
	return planner.Make(ctx, spec, wan.FromAtlas(places), now)
}

func (p *Plan) hasOffice(city string) bool {
	return slices.ContainsFunc(p.Offices, func(o Office) bool { return o.City == city })
}

// withOfficeNames returns a copy of c in which every node and site has a city, spelled as in p if p has an
// office there. A site without a city is taken to be named after it.
func (p *Plan) withOfficeNames(c planfile.Cluster) planfile.Cluster {
	respell := func(name string) string {
		for _, city := range atlas.Named(name) {
			if p.hasOffice(city.Label()) {
				return city.Label()
			}
		}
		return name
	}
	c.Nodes, c.Offices = slices.Clone(c.Nodes), maps.Clone(c.Offices)
	for name, site := range c.Offices {
		site.City = respell(cmp.Or(site.City, name))
		c.Offices[name] = site
	}
	for i, n := range c.Nodes {
		c.Nodes[i].City = respell(cmp.Or(n.City, c.Offices[n.Site].City, n.Site))
	}
	return c
}

// sites returns a site that must serve for each planned node, and one that must not for each node to remove.
func (p *Plan) sites(c planfile.Cluster) ([]planner.Site, error) {
	sites, free := make([]planner.Site, len(p.Nodes)), slices.Clone(c.Nodes)
	for i, n := range p.Nodes {
		if sites[i] = (planner.Site{Name: n.Name, City: n.City, Rent: n.Cost, Must: []string{"*"}}); n.Role == Replica {
			sites[i].Master = "never"
		}
	}
	// A replica cannot become a master, but a demoted master can take the place of a replica.
	for _, fits := range []func(Node, planfile.Node) bool{
		func(planned Node, n planfile.Node) bool { return planned.Role != Replica && n.Voter },
		func(planned Node, n planfile.Node) bool { return planned.Role == Replica && !n.Master },
		func(_ Node, n planfile.Node) bool { return n.Master },
	} {
		for i, planned := range p.Nodes {
			if j := slices.IndexFunc(free, func(n planfile.Node) bool { return n.City == planned.City && fits(planned, n) }); j >= 0 && sites[i].Node == 0 {
				sites[i].Node = free[j].Node
				free = slices.Delete(free, j, j+1)
			}
		}
	}
	for _, n := range free {
		if !n.Voter && !p.hasOffice(n.City) {
			continue
		}
		if _, _, err := atlas.Find(n.City, ""); err != nil {
			return nil, fmt.Errorf("cannot tell where master %d is: "+
				"set `city` in its configuration, or run `tradepost site update %s --city CITY` (%w)",
				n.Node, n.Site, err)
		}
		name := fmt.Sprintf("%s (node %d)", n.City, n.Node)
		sites = append(sites, planner.Site{Name: name, City: n.City, Node: n.Node, Never: []string{"*"}, Master: "never"})
	}
	return sites, nil
}

// clients returns a client for each office. Where the cluster has several sites with territories in the
// city, each is a client, so that the node that serves the office is granted the territories of all.
func (p *Plan) clients(c planfile.Cluster) (out []planner.Client) {
	for _, o := range p.Offices {
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(c.Offices)), func(name string) bool {
			return c.Offices[name].City != o.City || len(c.Offices[name].Territories) == 0
		})
		if len(names) < 2 {
			names = []string{o.City}
		}
		rate := p.Options.demand(o.People) / float64(len(names))
		for _, name := range names {
			// Only the proportions of the edit rates matter, for the choice of the leader.
			out = append(out, planner.Client{Name: name, City: o.City, Demand: map[string]float64{string(discovery.Application): rate}, Edits: rate})
		}
	}
	return out
}
