package discovery

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Fleet is the nodes and sites that the masters have decided on.
type Fleet struct {
	Nodes []Node          // by number, without those that are removed
	Sites map[string]Site // by name
}

// A Site is a place where clients are.
type Site struct {
	City        string
	Territories []string // codes of those that it is granted
	Home        string   // code of the one in which its new records are; "": head office's
}

// Records are what a Fleet is read from, such as a store.Reader.
type Records interface {
	Schema() *crm.Schema
	Scan(*crm.Entity) iter.Seq2[*crm.Record, error]
}

// Read returns the fleet of the records. The errors are theirs.
func Read(r Records) (Fleet, error) {
	f := Fleet{Sites: map[string]Site{}}
	for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return f, err
		}
		if n := NodeOf(rec); !n.Removed {
			f.Nodes = append(f.Nodes, n)
		}
	}
	slices.SortFunc(f.Nodes, func(a, b Node) int { return cmp.Compare(a.Node, b.Node) })
	for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntitySite)) {
		if err != nil {
			return f, err
		}
		granted := rec.Value(crm.SiteTerritories).Set()
		f.Sites[rec.Value(crm.SiteName).Str()] = Site{rec.Value(crm.SiteCity).Str(), granted, cmp.Or(rec.Value(crm.SiteHome).Str(), cmp.Or(granted...))}
	}
	return f, nil
}

// Node returns the node of that number.
func (f Fleet) Node(number crm.NodeID) (Node, bool) {
	if i := slices.IndexFunc(f.Nodes, func(n Node) bool { return n.Node == number }); i >= 0 {
		return f.Nodes[i], true
	}
	return Node{}, false
}

// ClientSite returns the Query.Site of the node's own clients.
func (n Node) ClientSite() string {
	if n.Master {
		return ""
	}
	return n.Site
}

// holds reports whether the node has all records that clients of the site work with. A site
// without grants is head office, whose records only masters have.
func (f Fleet) holds(n Node, site string) bool {
	needed := f.Sites[site].Territories
	lacks := func(code string) bool { return !slices.Contains(f.Sites[n.Site].Territories, code) }
	return n.Master || n.Site == site || len(needed) > 0 && !slices.ContainsFunc(needed, lacks)
}

// Allows returns an error of code guard_failed if the change of the node leaves no master to lead,
// or, unless it is forced, leaves clients without a node or restarts two voters at once.
func (f Fleet) Allows(n Node, c Change) error {
	drains := c.Drain != nil && *c.Drain
	if drains && n.Voter && len(f.Successors(n)) == 0 {
		return refusal(n, "no other voter could lead: resume one, or let another master join")
	}
	if c.Forced {
		return nil
	}
	for _, role := range Roles {
		standsIn := func(o Node) bool {
			return o.Node != n.Node && o.URL != "" && o.Serves(role) && f.holds(o, n.ClientSite())
		}
		if n.Serves(role) && (drains || c.Services[role].State == Off) && !slices.ContainsFunc(f.Nodes, standsIn) {
			return refusal(n, "its %s clients would have nowhere to go: no other node that serves them and holds their territories has an address; "+
				"give one with `tradepost node set NODE --url`, or say --force", role)
		}
	}
	if c.Restart != nil && !c.Restart.IsZero() {
		return f.Turn(n)
	}
	return nil
}

// Turn returns an error of code guard_failed if the node is a voter, and another voter was told to
// restart before it and is not back. The masters' order decides, so two admins cannot both be first.
func (f Fleet) Turn(n Node) error {
	for _, o := range f.Nodes {
		before := !n.Restart.Pending() || o.Restart.Rev <= n.Restart.Rev
		if n.Voter && o.Voter && o.Node != n.Node && o.Restart.Pending() && before {
			return refusal(n, "master %d is not back from its restart: wait for it, or withdraw that with `tradepost node resume %d`", o.Node, o.Node)
		}
	}
	return nil
}

// Successors returns the voters that may lead in the node's place, those of its site first.
func (f Fleet) Successors(n Node) []crm.NodeID {
	var near, far []crm.NodeID
	for _, o := range f.Nodes {
		switch {
		case !o.Voter || o.Node == n.Node || o.Drain.Given():
		case o.Site == n.Site:
			near = append(near, o.Node)
		default:
			far = append(far, o.Node)
		}
	}
	return append(near, far...)
}

func refusal(n Node, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeGuard, Item: fmt.Sprintf("node %d", n.Node), Message: fmt.Sprintf(format, args...)}
}
