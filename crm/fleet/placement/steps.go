package placement

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// An Action is what a Step does.
type Action string

// The actions, in the order in which a move makes them.
const (
	Add     Action = "add"     // a node joins at the site, and serves nobody
	Warm    Action = "warm"    // it is sent the records of those whom it is to serve
	Verify  Action = "verify"  // it has them, and its digests are the masters'
	Resume  Action = "resume"  // a drain ends
	Promote Action = "promote" // it becomes a voter
	Lead    Action = "lead"    // it leads the masters
	Start   Action = "start"   // a role begins there, and nobody is sent to it yet
	Shift   Action = "shift"   // so many percent of those whom the plan serves elsewhere are sent there
	Stop    Action = "stop"    // a role ends there
	Demote  Action = "demote"  // a voter becomes a relay
	Drain   Action = "drain"   // the node takes no more edits, and sends what it has not sent yet
	Remove  Action = "remove"  // it leaves the cluster
	Revoke  Action = "revoke"  // the site loses territories
)

// A Step is one change of a Fleet.
type Step struct {
	Action      Action   `json:"action"`
	Site        string   `json:"site,omitempty"`
	Role        string   `json:"role,omitempty"`
	Share       int      `json:"share,omitempty"`       // percent, of a Shift
	Master      bool     `json:"master,omitempty"`      // of an Add: the node joins as a master without a vote
	Territories []string `json:"territories,omitempty"` // of a Warm or a Revoke
}

func (s Step) String() string {
	switch {
	case s.Action == Shift:
		return fmt.Sprintf("%s %d%% of %s", s.Action, s.Share, s.Role)
	case s.Role != "":
		return fmt.Sprintf("%s %s at %s", s.Action, s.Role, s.Site)
	case s.Master:
		return fmt.Sprintf("%s %s (master)", s.Action, s.Site)
	case len(s.Territories) > 0:
		return fmt.Sprintf("%s %s (%s)", s.Action, s.Site, strings.Join(s.Territories, " "))
	}
	return fmt.Sprintf("%s %s", s.Action, s.Site)
}

// Steps returns how to get from one fleet to another. All that is new stands before anything old goes, so that no
// moment has fewer masters, or fewer sites with a role, than the smaller of the two fleets.
func Steps(from, to Fleet) []Step {
	start, stop := rolesOnlyIn(Start, to, from), rolesOnlyIn(Stop, from, to)
	var lead, shift []Step
	if to.Leader != from.Leader && to.Leader != "" {
		lead = at(Lead, []string{to.Leader})
	}
	for _, role := range Union(rolesOf(start), rolesOf(stop), from.Shifting) {
		for _, share := range []int{10, 50, 100} {
			shift = append(shift, Step{Action: Shift, Role: role, Share: share})
		}
	}
	gone := missing(from.Names(), to.Names())
	return slices.Concat(arrivals(from, to), at(Resume, missing(from.Drained, Union(to.Drained, gone))),
		at(Promote, missing(to.Masters, from.Masters)), lead, start, shift, stop,
		at(Demote, missing(from.Masters, to.Masters)), at(Drain, gone), at(Remove, gone), revocations(from, to))
}

// at returns the action at each of the sites.
func at(a Action, sites []string) (steps []Step) {
	for _, site := range sites {
		steps = append(steps, Step{Action: a, Site: site})
	}
	return steps
}

// rolesOnlyIn returns the action for each role that a site has in f and not in other.
func rolesOnlyIn(a Action, f, other Fleet) (steps []Step) {
	for _, site := range f.Names() {
		for _, role := range missing(f.Sites[site], other.Sites[site]) {
			steps = append(steps, Step{Action: a, Site: site, Role: role})
		}
	}
	return steps
}

// arrivals bring nodes and records. All are warmed before any is waited for, so that they load side by side.
func arrivals(from, to Fleet) []Step {
	var add, warm, verify []Step
	for _, site := range to.Names() {
		needed := missing(to.Holds[site], from.Holds[site])
		if !from.Has(site) {
			add, needed = append(add, Step{Action: Add, Site: site, Master: to.HoldsAll(site)}), to.Holds[site]
		} else if len(needed) == 0 {
			continue
		}
		if to.HoldsAll(site) {
			needed = nil
		}
		warm = append(warm, Step{Action: Warm, Site: site, Territories: needed})
		verify = append(verify, Step{Action: Verify, Site: site})
	}
	return slices.Concat(add, warm, verify)
}

// revocations take territories away. A node that stays is drained meanwhile: the masters would reject an edit of
// those that is still on its way.
func revocations(from, to Fleet) (steps []Step) {
	for _, site := range slices.Sorted(maps.Keys(from.Holds)) {
		revoke := Step{Action: Revoke, Site: site, Territories: missing(from.Holds[site], to.Holds[site])}
		switch {
		case len(revoke.Territories) == 0:
		case to.Has(site):
			steps = append(steps, Step{Action: Drain, Site: site}, revoke, Step{Action: Verify, Site: site})
			steps = append(steps, at(Resume, missing([]string{site}, to.Drained))...)
		default:
			steps = append(steps, revoke)
		}
	}
	return steps
}

// missing returns what is in a and not in b, sorted.
func missing(a, b []string) []string {
	return slices.Sorted(slices.Values(slices.DeleteFunc(slices.Clone(a), func(s string) bool { return slices.Contains(b, s) })))
}

// Union returns what is in any of the lists, sorted, once each.
func Union(lists ...[]string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

func rolesOf(steps []Step) (roles []string) {
	for _, s := range steps {
		roles = append(roles, s.Role)
	}
	return roles
}
