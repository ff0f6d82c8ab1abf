package placement

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A Fleet is what stands where, by the names of sites.
type Fleet struct {
	Sites    map[string][]string `json:"sites"`              // the roles of each site that has a node
	Masters  []string            `json:"masters,omitempty"`  // sites whose node votes
	Leader   string              `json:"leader,omitempty"`   // one of them
	Relays   []string            `json:"relays,omitempty"`   // sites whose node is a master without a vote
	Holds    map[string][]string `json:"holds,omitempty"`    // the territories that each site is granted, with a node or not
	Drained  []string            `json:"drained,omitempty"`  // sites
	Shifting []string            `json:"shifting,omitempty"` // roles of which a shift was begun and not ended
}

// Names returns the sites that have a node, sorted.
func (f Fleet) Names() []string { return slices.Sorted(maps.Keys(f.Sites)) }

// Has reports whether the site has a node.
func (f Fleet) Has(site string) bool {
	_, ok := f.Sites[site]
	return ok
}

// HoldsAll reports whether the site's node is a master, which has every record.
func (f Fleet) HoldsAll(site string) bool {
	return slices.Contains(f.Masters, site) || slices.Contains(f.Relays, site)
}

// Covers reports whether the site's node has the records of a client who works with these territories. Who has none
// is head office, which only masters serve.
func (f Fleet) Covers(site string, territories []string) bool {
	return f.HoldsAll(site) || f.Has(site) && len(territories) > 0 && len(missing(territories, f.Holds[site])) == 0
}

// Clone returns a fleet with maps of its own, never nil. The lists are shared: replace them, do not change them.
func (f Fleet) Clone() Fleet {
	out := f
	out.Sites, out.Holds = map[string][]string{}, map[string][]string{}
	maps.Copy(out.Sites, f.Sites)
	maps.Copy(out.Holds, f.Holds)
	return out
}

// After returns the fleet that a Step leaves. A Step that would take away the last site of a role, the leader,
// or a node that still has work to do, is an error, and so is one that cannot be.
func (f Fleet) After(s Step) (Fleet, error) {
	if why := f.forbids(s); why != "" {
		return f, wrong(s.String(), "%s", why)
	}
	f, site, role := f.Clone(), []string{s.Site}, []string{s.Role}
	switch s.Action {
	case Add:
		if f.Sites[s.Site] = nil; s.Master {
			f.Relays = Union(f.Relays, site)
		}
	case Warm:
		f.Holds[s.Site] = Union(f.Holds[s.Site], s.Territories)
	case Revoke:
		f.Holds[s.Site] = missing(f.Holds[s.Site], s.Territories)
	case Promote:
		f.Masters, f.Relays = Union(f.Masters, site), missing(f.Relays, site)
	case Demote:
		f.Masters, f.Relays = missing(f.Masters, site), Union(f.Relays, site)
	case Lead:
		f.Leader = s.Site
	case Start:
		f.Sites[s.Site] = Union(f.Sites[s.Site], role)
	case Stop:
		f.Sites[s.Site] = missing(f.Sites[s.Site], role)
	case Drain:
		f.Drained = Union(f.Drained, site)
	case Resume:
		f.Drained = missing(f.Drained, site)
	case Remove:
		delete(f.Sites, s.Site)
		f.Relays, f.Drained = missing(f.Relays, site), missing(f.Drained, site)
	case Verify, Shift:
	default:
		return f, wrong(s.String(), "there is no such action")
	}
	return f, nil
}

// forbids returns why the step cannot be made, "" if it can.
func (f Fleet) forbids(s Step) string {
	there, votes, serves := f.Has(s.Site), slices.Contains(f.Masters, s.Site), slices.Contains(f.Sites[s.Site], s.Role)
	switch a := s.Action; {
	case a == Add && there:
		return "a node is there already"
	case !there && a != Add && a != Shift && a != Revoke:
		return "there is no node"
	case a == Promote && votes:
		return "it votes already"
	case (a == Lead || a == Demote) && !votes:
		return "it does not vote"
	case a == Demote && (f.Leader == s.Site || len(f.Masters) < 2):
		return "it leads, or is the only voter"
	case a == Start && serves:
		return "the role is there already"
	case a == Stop && !serves:
		return "the role is not there"
	case a == Stop && f.with(s.Role) == 1:
		return "nobody else has the role"
	case a == Remove && (votes || len(f.Sites[s.Site]) > 0):
		return "it still votes or has a role"
	case (a == Remove || a == Revoke) && there && !slices.Contains(f.Drained, s.Site):
		return "it is not drained, and may have edits that nobody else has"
	}
	return ""
}

// with counts the sites that have a role.
func (f Fleet) with(role string) int {
	n := 0
	for _, roles := range f.Sites {
		if slices.Contains(roles, role) {
			n++
		}
	}
	return n
}

// Differences says, a sentence each, in what the fleet is not the one that is expected. Who leads is left out:
// that changes by itself.
func (f Fleet) Differences(expected Fleet) (out []string) {
	for _, site := range Union(f.Names(), expected.Names(), slices.Collect(maps.Keys(f.Holds)), slices.Collect(maps.Keys(expected.Holds))) {
		is, want := f.facts(site), expected.facts(site)
		for i := range min(len(is), len(want)) {
			if is[i] != want[i] {
				out = append(out, fmt.Sprintf("%s has %s instead of %s", site, is[i], want[i]))
				break
			}
		}
	}
	return out
}

// facts describes a site, the weightiest first.
func (f Fleet) facts(site string) []string {
	list := func(l []string) string { return cmp.Or(strings.Join(Union(l), "+"), "none") }
	kind := "a replica"
	switch {
	case !f.Has(site):
		kind = "no node"
	case slices.Contains(f.Masters, site):
		kind = "a voter"
	case f.HoldsAll(site):
		kind = "a master without a vote"
	}
	if slices.Contains(f.Drained, site) {
		kind += " that is drained"
	}
	facts := []string{kind, "roles " + list(f.Sites[site])}
	if f.HoldsAll(site) {
		return facts
	}
	return append(facts, "territories "+list(f.Holds[site]))
}
