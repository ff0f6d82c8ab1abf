package discovery

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Fleet is the committed set of nodes and sites.
type Fleet struct {
	Nodes []Node          // sorted by number; excludes removed nodes
	Sites map[string]Site // by name
}

// A Site is a location with clients.
type Site struct {
	City        string
	Territories []string // codes of the granted territories
	Home        string   // code of the default territory for records created at the site; "" means head office
	SignInFor   []string // names of the sites whose users may also sign in at this site
}

// Records is a source from which a Fleet is read, such as a store.Reader.
type Records interface {
	Schema() *crm.Schema
	Scan(*crm.Entity) iter.Seq2[*crm.Record, error]
}

// Read builds the fleet from the node and site records. It returns scan errors unchanged.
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
		f.Sites[rec.Value(crm.SiteName).Str()] = Site{rec.Value(crm.SiteCity).Str(), granted, HomeOf(rec), rec.Value(crm.SiteSignInFor).Set()}
	}
	return f, nil
}

// Node returns the node with the given number.
func (f Fleet) Node(number crm.NodeID) (Node, bool) {
	if i := slices.IndexFunc(f.Nodes, func(n Node) bool { return n.Node == number }); i >= 0 {
		return f.Nodes[i], true
	}
	return Node{}, false
}

// ClientSite returns the value of Query.Site for the node's own clients: its site, or "" (head office) for
// a master.
func (n Node) ClientSite() string {
	if n.Master {
		return ""
	}
	return n.Site
}

// storesRecordsFor reports whether the node stores all records that the site's clients need. A site
// without grants counts as head office, whose records only masters store.
func (f Fleet) storesRecordsFor(n Node, site string) bool {
	needed := f.Sites[site].Territories
	lacks := func(code string) bool { return !slices.Contains(f.Sites[n.Site].Territories, code) }
	return n.Master || n.Site == site || len(needed) > 0 && !slices.ContainsFunc(needed, lacks)
}

// admitsUsersOf reports whether the users of any of the sites may sign in at the node.
func (f Fleet) admitsUsersOf(n Node, sites ...string) bool {
	return n.Master || crm.AdmitsUsersOf(n.Site, f.Sites[n.Site].SignInFor, sites...)
}

// CheckChange returns an error with code guard_failed if applying c to n would leave no master that can
// lead. Unless c is forced, it also rejects a change that leaves clients without a node or restarts two
// voters at once.
func (f Fleet) CheckChange(n Node, c Change) error {
	drains := c.Drain != nil && *c.Drain
	if drains && n.Voter && len(f.Successors(n)) == 0 {
		return guardError(n, "no other voter could lead: resume a drained voter or add a master")
	}
	if c.Forced {
		return nil
	}
	for _, role := range Roles {
		canReplace := func(other Node) bool {
			return other.Node != n.Node && other.urlFrom(n) != "" && other.Serves(role) && f.storesRecordsFor(other, n.ClientSite()) &&
				(role != Application || f.admitsUsersOf(other, n.Site)) // service accounts can use every node
		}
		if n.Serves(role) && (drains || c.Services[role].State == Off) && !slices.ContainsFunc(f.Nodes, canReplace) {
			return guardError(n, "no other node could serve its %s clients: "+
				"it needs that role, their territories and a URL, and must let their users sign in; "+
				"start a master with --url, use `tradepost site update SITE --signin-for`, or pass --force", role)
		}
	}
	if c.Restart != nil && !c.Restart.IsZero() {
		return f.CheckRestartOrder(n)
	}
	return nil
}

// CheckRestartOrder returns an error with code guard_failed if n is a voter and another voter has an
// earlier restart still pending. Commit order breaks ties, so two concurrent restarts cannot both go
// first.
func (f Fleet) CheckRestartOrder(n Node) error {
	for _, other := range f.Nodes {
		isEarlier := !n.Restart.Pending() || other.Restart.Rev <= n.Restart.Rev
		if n.Voter && other.Voter && other.Node != n.Node && other.Restart.Pending() && isEarlier {
			return guardError(n, "master %d is still restarting: wait for it, or cancel the restart with `tradepost node resume %d`", other.Node, other.Node)
		}
	}
	return nil
}

// Successors returns the voters that can take over leadership from n, starting with those at the same
// site.
func (f Fleet) Successors(n Node) []crm.NodeID {
	var sameSite, otherSites []crm.NodeID
	for _, other := range f.Nodes {
		switch {
		case !other.Voter || other.Node == n.Node || other.Drain.Issued():
		case other.Site == n.Site:
			sameSite = append(sameSite, other.Node)
		default:
			otherSites = append(otherSites, other.Node)
		}
	}
	return append(sameSite, otherSites...)
}

func guardError(n Node, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeGuard, Item: fmt.Sprintf("node %d", n.Node), Message: fmt.Sprintf(format, args...)}
}

// HomeOf returns [Site.Home] for a site record.
func HomeOf(site *crm.Record) string {
	return cmp.Or(site.Value(crm.SiteHome).Str(), cmp.Or(site.Value(crm.SiteTerritories).Set()...))
}
