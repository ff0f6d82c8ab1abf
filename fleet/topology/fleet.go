package topology

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A Fleet describes the nodes, roles and territories of each site, by site name.
type Fleet struct {
	Sites     map[string][]string `json:"sites"`               // the roles of each site that has a node
	Masters   []string            `json:"masters,omitempty"`   // sites whose node is a voter
	Leader    string              `json:"leader,omitempty"`    // one of Masters
	Nonvoters []string            `json:"nonvoters,omitempty"` // sites whose node is a non-voting master
	Holds     map[string][]string `json:"holds,omitempty"`     // territories granted to each site, whether or not it has a node
	Drained   []string            `json:"drained,omitempty"`   // sites whose node is drained
	Shifting  []string            `json:"shifting,omitempty"`  // roles with an unfinished traffic shift
}

// SiteNames returns the sites that have a node, sorted.
func (f Fleet) SiteNames() []string { return slices.Sorted(maps.Keys(f.Sites)) }

// HasNode reports whether the site has a node.
func (f Fleet) HasNode(site string) bool {
	_, ok := f.Sites[site]
	return ok
}

// HasMaster reports whether the site's node is a master, voting or not. A master stores every record.
func (f Fleet) HasMaster(site string) bool {
	return slices.Contains(f.Masters, site) || slices.Contains(f.Nonvoters, site)
}

// Covers reports whether the site's node stores the records of a client with these territories. A client
// without territories counts as head office, which only masters serve.
func (f Fleet) Covers(site string, territories []string) bool {
	return f.HasMaster(site) || f.HasNode(site) && len(territories) > 0 && len(difference(territories, f.Holds[site])) == 0
}

// Clone returns a copy with its own non-nil maps. The slices are shared, so replace them instead of
// modifying them.
func (f Fleet) Clone() Fleet {
	out := f
	out.Sites, out.Holds = map[string][]string{}, map[string][]string{}
	maps.Copy(out.Sites, f.Sites)
	maps.Copy(out.Holds, f.Holds)
	return out
}

// After returns the fleet that results from s. It returns an error if s is impossible, or would remove the
// last site of a role, the leader, or a node that is still in use.
func (f Fleet) After(s Step) (Fleet, error) {
	if reason := f.rejectionReason(s); reason != "" {
		return f, fmt.Errorf("%s: %s", s, reason)
	}
	f, site, role := f.Clone(), []string{s.Site}, []string{s.Role}
	switch s.Action {
	case Add:
		if f.Sites[s.Site] = nil; s.Master {
			f.Nonvoters = Union(f.Nonvoters, site)
		}
	case Warm:
		f.Holds[s.Site] = Union(f.Holds[s.Site], s.Territories)
	case Revoke:
		f.Holds[s.Site] = difference(f.Holds[s.Site], s.Territories)
	case Promote:
		f.Masters, f.Nonvoters = Union(f.Masters, site), difference(f.Nonvoters, site)
	case Demote:
		f.Masters, f.Nonvoters = difference(f.Masters, site), Union(f.Nonvoters, site)
	case Lead:
		f.Leader = s.Site
	case Start:
		f.Sites[s.Site] = Union(f.Sites[s.Site], role)
	case Stop:
		f.Sites[s.Site] = difference(f.Sites[s.Site], role)
	case Drain:
		f.Drained = Union(f.Drained, site)
	case Resume:
		f.Drained = difference(f.Drained, site)
	case Remove:
		delete(f.Sites, s.Site)
		f.Nonvoters, f.Drained = difference(f.Nonvoters, site), difference(f.Drained, site)
	case Verify, Shift:
	default:
		return f, fmt.Errorf("%s: unknown action", s)
	}
	return f, nil
}

// rejectionReason returns why the step is not allowed, or "" if it is.
func (f Fleet) rejectionReason(s Step) string {
	hasNode, votes, serves := f.HasNode(s.Site), slices.Contains(f.Masters, s.Site), slices.Contains(f.Sites[s.Site], s.Role)
	switch a := s.Action; {
	case a == Add && hasNode:
		return "the site already has a node"
	case !hasNode && a != Add && a != Shift && a != Revoke:
		return "the site has no node"
	case a == Promote && votes:
		return "the node is already a voter"
	case (a == Lead || a == Demote) && !votes:
		return "the node is not a voter"
	case a == Demote && (f.Leader == s.Site || len(f.Masters) < 2):
		return "the node is the leader or the only voter"
	case a == Start && serves:
		return "the site already has the role"
	case a == Stop && !serves:
		return "the site does not have the role"
	case a == Stop && f.countRole(s.Role) == 1:
		return "no other site has the role"
	case a == Remove && (votes || len(f.Sites[s.Site]) > 0):
		return "the node is still a voter or has a role"
	case (a == Remove || a == Revoke) && hasNode && !slices.Contains(f.Drained, s.Site):
		return "the node is not drained and may have unsent edits"
	}
	return ""
}

// countRole counts the sites that have a role.
func (f Fleet) countRole(role string) int {
	n := 0
	for _, roles := range f.Sites {
		if slices.Contains(roles, role) {
			n++
		}
	}
	return n
}

// Differences lists how f differs from expected, one sentence each. It ignores the leader, which can
// change at any time.
func (f Fleet) Differences(expected Fleet) (out []string) {
	for _, site := range Union(f.SiteNames(), expected.SiteNames(), slices.Collect(maps.Keys(f.Holds)), slices.Collect(maps.Keys(expected.Holds))) {
		got, want := f.describeSite(site), expected.describeSite(site)
		for i := range min(len(got), len(want)) {
			if got[i] != want[i] {
				out = append(out, fmt.Sprintf("%s has %s instead of %s", site, got[i], want[i]))
				break
			}
		}
	}
	return out
}

// describeSite lists a site's properties, the most significant first.
func (f Fleet) describeSite(site string) []string {
	list := func(l []string) string { return cmp.Or(strings.Join(Union(l), "+"), "none") }
	kind := "a replica"
	switch {
	case !f.HasNode(site):
		kind = "no node"
	case slices.Contains(f.Masters, site):
		kind = "a voter"
	case f.HasMaster(site):
		kind = "a non-voting master"
	}
	if slices.Contains(f.Drained, site) {
		kind += " that is drained"
	}
	facts := []string{kind, "roles " + list(f.Sites[site])}
	if f.HasMaster(site) {
		return facts
	}
	return append(facts, "territories "+list(f.Holds[site]))
}
