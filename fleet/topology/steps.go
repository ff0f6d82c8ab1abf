package topology

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// An Action is what a Step does.
type Action string

// The actions, in the order in which a rollout performs them.
const (
	Add     Action = "add"     // a node joins at the site but serves no clients yet
	Warm    Action = "warm"    // the node receives the records of its future clients
	Verify  Action = "verify"  // the node has loaded them and its digests match the masters'
	Resume  Action = "resume"  // a drain ends
	Promote Action = "promote" // the node becomes a voter
	Lead    Action = "lead"    // the node becomes the leader
	Start   Action = "start"   // a role starts at the site but gets no clients yet
	Shift   Action = "shift"   // a percentage of the reassigned clients moves to the new sites
	Stop    Action = "stop"    // a role stops at the site
	Demote  Action = "demote"  // a voter becomes a non-voting master
	Drain   Action = "drain"   // the node stops accepting edits and flushes its outbox
	Remove  Action = "remove"  // the node leaves the cluster
	Revoke  Action = "revoke"  // the site loses territories
)

// A Step is one change of a Fleet.
type Step struct {
	Action      Action   `json:"action"`
	Site        string   `json:"site,omitempty"`
	Role        string   `json:"role,omitempty"`
	Share       int      `json:"share,omitempty"`       // for Shift: percent of clients
	Master      bool     `json:"master,omitempty"`      // for Add: the node joins as a non-voting master
	Territories []string `json:"territories,omitempty"` // for Warm and Revoke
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

// Steps returns the steps that turn one fleet into another. All additions come before any removal, so
// there are never fewer masters, or fewer sites with a role, than in the smaller of the two fleets.
func Steps(from, to Fleet) []Step {
	start, stop := stepsForRolesOnlyIn(Start, to, from), stepsForRolesOnlyIn(Stop, from, to)
	var lead, shift []Step
	if to.Leader != from.Leader && to.Leader != "" {
		lead = stepsAt(Lead, []string{to.Leader})
	}
	for _, role := range Union(rolesOf(start), rolesOf(stop), from.Shifting) {
		for _, share := range []int{10, 50, 100} {
			shift = append(shift, Step{Action: Shift, Role: role, Share: share})
		}
	}
	removed := difference(from.SiteNames(), to.SiteNames())
	return slices.Concat(additions(from, to), stepsAt(Resume, difference(from.Drained, Union(to.Drained, removed))),
		stepsAt(Promote, difference(to.Masters, from.Masters)), lead, start, shift, stop,
		stepsAt(Demote, difference(from.Masters, to.Masters)), stepsAt(Drain, removed), stepsAt(Remove, removed), revocations(from, to))
}

// stepsAt returns one step with the action for each site.
func stepsAt(a Action, sites []string) (steps []Step) {
	for _, site := range sites {
		steps = append(steps, Step{Action: a, Site: site})
	}
	return steps
}

// stepsForRolesOnlyIn returns a step with action a for each role that a site has in f but not in other.
func stepsForRolesOnlyIn(a Action, f, other Fleet) (steps []Step) {
	for _, site := range f.SiteNames() {
		for _, role := range difference(f.Sites[site], other.Sites[site]) {
			steps = append(steps, Step{Action: a, Site: site, Role: role})
		}
	}
	return steps
}

// additions returns the steps that add nodes and territories. All Warm steps precede the Verify steps, so
// that the nodes load in parallel.
func additions(from, to Fleet) []Step {
	var add, warm, verify []Step
	for _, site := range to.SiteNames() {
		needed := difference(to.Holds[site], from.Holds[site])
		if !from.HasNode(site) {
			add, needed = append(add, Step{Action: Add, Site: site, Master: to.HasMaster(site)}), to.Holds[site]
		} else if len(needed) == 0 {
			continue
		}
		if to.HasMaster(site) {
			needed = nil
		}
		warm = append(warm, Step{Action: Warm, Site: site, Territories: needed})
		verify = append(verify, Step{Action: Verify, Site: site})
	}
	return slices.Concat(add, warm, verify)
}

// revocations returns the steps that revoke territories. A node that stays is drained first, because the
// masters would reject its in-flight edits to those territories.
func revocations(from, to Fleet) (steps []Step) {
	for _, site := range slices.Sorted(maps.Keys(from.Holds)) {
		revoke := Step{Action: Revoke, Site: site, Territories: difference(from.Holds[site], to.Holds[site])}
		switch {
		case len(revoke.Territories) == 0:
		case to.HasNode(site):
			steps = append(steps, Step{Action: Drain, Site: site}, revoke, Step{Action: Verify, Site: site})
			steps = append(steps, stepsAt(Resume, difference([]string{site}, to.Drained))...)
		default:
			steps = append(steps, revoke)
		}
	}
	return steps
}

// difference returns the elements of a that are not in b, sorted.
func difference(a, b []string) []string {
	return slices.Sorted(slices.Values(slices.DeleteFunc(slices.Clone(a), func(s string) bool { return slices.Contains(b, s) })))
}

// Union returns the sorted, distinct elements of the lists.
func Union(lists ...[]string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

func rolesOf(steps []Step) (roles []string) {
	for _, s := range steps {
		roles = append(roles, s.Role)
	}
	return roles
}
