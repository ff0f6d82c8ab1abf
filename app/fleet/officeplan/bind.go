package officeplan

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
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
	text, _ := json.Marshal([]any{p.Offices, p.Nodes}) // their numbers are finite
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

// fleet returns the planned nodes. Each serves all roles, and holds the offices that it serves.
func (p *Plan) fleet() topology.Fleet {
	f := topology.Fleet{}.Clone()
	for _, o := range p.Offices {
		f.Holds[o.ServedBy] = append(f.Holds[o.ServedBy], o.Name)
	}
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

// Bind returns the rollout plan that gives a running cluster the nodes and masters of p. Existing nodes and sites are
// matched by city. Voters that p does not need are removed, as are other masters in its offices. A replica that p does
// not need is removed only if onlineOnly names its site and it is in a city of p. Bind refuses to reduce the number of
// voters, or to replace one whose city is unknown.
func (p *Plan) Bind(ctx context.Context, c planfile.Cluster, onlineOnly []string, now time.Time) (*planfile.Plan, error) {
	c = p.withOfficeNames(c)
	if voters := len(c.Fleet(nil).Masters); voters > p.Options.Masters {
		return nil, fmt.Errorf("the cluster has %d masters, but the plan has only %d: plan again with --masters %d", voters, p.Options.Masters, voters|1)
	}
	sites, kept, err := p.sites(c, onlineOnly)
	if err != nil {
		return nil, err
	}
	spec := &planner.Spec{
		Digest:   p.Digest(),
		Currency: p.Options.Currency,
		Worth:    p.Options.worth(),
		Masters:  p.Options.Masters,
		Sites:    sites,
		Clients:  p.clients(c, sites),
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
	bound, err := planner.Make(ctx, spec, wan.FromAtlas(places), now)
	if err != nil {
		return nil, err
	}
	for _, n := range kept {
		how := "pass --allow-online-only " + n.Site
		if !p.hasOffice(n.City) {
			how = fmt.Sprintf("run `tradepost node remove %d`", n.Node)
		}
		bound.Move.Kept = append(bound.Move.Kept, n.Site)
		bound.Move.Notes = append(bound.Move.Notes, fmt.Sprintf("%s (node %d) is not in the plan, "+
			"but stays so that its office works offline. To remove it, %s.", n.City, n.Node, how))
	}
	return bound, bound.SetDigests()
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

// cloudSiteSuffix ends the name of the site of a cloud region.
const cloudSiteSuffix = "-cloud"

// isCloud reports whether a site of the cluster is the cloud region in a city of p, rather than the office there.
func (p *Plan) isCloud(site, city string) bool {
	return p.office(city).Name == "" || strings.HasSuffix(site, cloudSiteSuffix)
}

// costOf returns the monthly cost of an existing node.
func (p *Plan) costOf(n planfile.Node) float64 {
	for _, o := range p.Offices {
		if o.City == n.City && o.Cloud == p.isCloud(n.Site, n.City) {
			return o.NodeCost
		}
	}
	return p.Options.NodeCost
}

// plannedSites returns a site for each planned node, and the nodes of c that match none.
func (p *Plan) plannedSites(c planfile.Cluster) (sites []planner.Site, free []planfile.Node) {
	free = slices.Clone(c.Nodes)
	usedURLs := map[string]bool{}
	for _, n := range c.Nodes {
		usedURLs[n.URL] = true
	}
	for _, planned := range p.Nodes {
		o := p.office(planned.Office)
		s := planner.Site{Name: planned.Name, City: o.City, Cloud: o.Cloud, Rent: planned.Cost, Must: []string{"*"}, Master: "allowed"}
		if planned.Role == Replica {
			s.Master = "never"
		}
		// A demoted master is no replica: it keeps all data, and cannot save edits offline.
		fits := func(n planfile.Node) bool {
			return n.City == o.City && p.isCloud(n.Site, n.City) == o.Cloud && n.Master == (planned.Role != Replica)
		}
		j := slices.IndexFunc(free, func(n planfile.Node) bool { return fits(n) && n.Voter })
		if j < 0 {
			j = slices.IndexFunc(free, fits)
		}
		if j >= 0 {
			s.Node = free[j].Node
			free = slices.Delete(free, j, j+1)
		} else if i := slices.IndexFunc(o.URLs, func(url string) bool { return !usedURLs[url] }); i >= 0 {
			s.URL, usedURLs[o.URLs[i]] = o.URLs[i], true
		}
		sites = append(sites, s)
	}
	return sites, free
}

// sites returns a site that must serve for each node that is planned or stays, and one that must not for each node to
// remove. kept are the replicas that stay although p does not need them.
func (p *Plan) sites(c planfile.Cluster, onlineOnly []string) (sites []planner.Site, kept []planfile.Node, err error) {
	sites, free := p.plannedSites(c)
	for _, n := range free {
		namesSite := func(name string) bool {
			site, _ := c.SiteNamed(name, nil) // the consent check reports an unknown name
			return site == n.Site
		}
		stays := !n.Master && (!p.hasOffice(n.City) || !slices.ContainsFunc(onlineOnly, namesSite))
		if stays {
			kept = append(kept, n)
		}
		if !n.Voter && !p.hasOffice(n.City) {
			continue
		}
		if _, _, err := atlas.Find(n.City, ""); err != nil {
			return nil, nil, fmt.Errorf("cannot tell where master %d is: run `tradepost site update %s --city CITY` (%w)", n.Node, n.Site, err)
		}
		s := planner.Site{Name: fmt.Sprintf("%s (node %d)", n.City, n.Node), City: n.City, Node: n.Node,
			Rent: p.costOf(n), Master: "never"}
		if !stays {
			s.Never = []string{"*"}
		} else {
			s.Must = []string{"*"}
		}
		sites = append(sites, s)
	}
	return sites, kept, nil
}

// clients returns a client for each office. Where the cluster has several sites with territories in the
// city, each is a client, so that the node that serves the office is granted the territories of all.
func (p *Plan) clients(c planfile.Cluster, sites []planner.Site) (out []planner.Client) {
	ownReplica := map[string]string{} // by site of the cluster
	for _, n := range c.Nodes {
		stays := func(s planner.Site) bool { return s.Node == n.Node && len(s.Must) > 0 }
		if i := slices.IndexFunc(sites, stays); i >= 0 && !n.Master {
			ownReplica[n.Site] = sites[i].Name
		}
	}
	for _, o := range p.Offices {
		if o.Cloud {
			continue
		}
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(c.Offices)), func(name string) bool {
			return c.Offices[name].City != o.City || len(c.Offices[name].Territories) == 0 || p.isCloud(name, o.City)
		})
		if len(names) < 2 {
			names = []string{o.City}
		}
		rate := p.Options.demand(o.People) / float64(len(names))
		for _, name := range names {
			// Only the proportions of the edit rates matter, for the choice of the leader.
			out = append(out, planner.Client{Name: name, City: o.City, Edits: rate,
				Demand:   map[string]float64{string(discovery.Application): rate},
				ServedBy: cmp.Or(ownReplica[c.FindOffice(name, o.City)], o.ServedBy)})
		}
	}
	return out
}
