package topology

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A Residency holds the data residency rules.
type Residency struct {
	Zone    map[string]string   `json:"zone,omitempty"`    // by site; a site without a zone may store anything
	Allowed map[string][]string `json:"allowed,omitempty"` // zones by territory; an unlisted territory may be stored anywhere
}

// Violations returns the sorted territories that the site's node stores outside their allowed zones.
func (r Residency) Violations(f Fleet, site string) []string {
	zone := r.Zone[site]
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.Allowed)), func(t string) bool {
		return zone == "" || slices.Contains(r.Allowed[t], zone) || !f.Covers(site, []string{t})
	})
}

// Check simulates the steps. It returns an error if they do not lead to the target fleet, or for the
// first step that is impossible or violates one of these rules:
//
//   - quorum: there are at least as many voters as in the smaller of the two fleets
//   - survival: a role has at least as many sites as in the smaller of the two fleets, and a territory
//     that both fleets serve is always served
//   - residency: no territory is added to a site outside its zones
func Check(from, to Fleet, steps []Step, r Residency) error {
	current := from
	for i, s := range steps {
		next, err := current.After(s)
		if err != nil {
			return err
		}
		if violation := next.violatedRule(s, from, to, r); violation != "" {
			return fmt.Errorf("step %d, %s: %s", i+1, s, violation)
		}
		current = next
	}
	if differences := current.Differences(to); len(differences) > 0 {
		return fmt.Errorf("steps: after the last step, %s", strings.Join(differences, "; "))
	}
	return nil
}

// violatedRule describes the rule violated by step s, which produced f, or returns "".
func (f Fleet) violatedRule(s Step, from, to Fleet, r Residency) string {
	if minimum := min(len(from.Masters), len(to.Masters)); len(f.Masters) < minimum {
		return fmt.Sprintf("quorum: %d voters would remain, but %d are required", len(f.Masters), minimum)
	}
	if minimum := min(from.countRole(s.Role), to.countRole(s.Role)); f.countRole(s.Role) < minimum {
		return fmt.Sprintf("survival: %d sites would serve %s, but %d are required", f.countRole(s.Role), s.Role, minimum)
	}
	for _, role := range Union(f.Sites[s.Site], []string{s.Role}) {
		for _, t := range from.territoriesAt(s.Site) {
			if !f.serves(role, t) && from.serves(role, t) && to.serves(role, t) {
				return fmt.Sprintf("survival: no site would serve %s with territory %s", role, t)
			}
		}
	}
	for _, t := range r.Violations(f, s.Site) {
		if !from.Covers(s.Site, []string{t}) {
			return fmt.Sprintf("residency: territory %s would be stored in zone %s, but must stay in %s", t, r.Zone[s.Site], strings.Join(r.Allowed[t], " or "))
		}
	}
	return ""
}

func (f Fleet) territoriesAt(site string) []string {
	if f.HasMaster(site) {
		return Union(slices.Collect(maps.Values(f.Holds))...)
	}
	return f.Holds[site]
}

// serves reports whether some site has both the role and the territory, and is not drained.
func (f Fleet) serves(role, territory string) bool {
	for site, roles := range f.Sites {
		if slices.Contains(roles, role) && !slices.Contains(f.Drained, site) && f.Covers(site, []string{territory}) {
			return true
		}
	}
	return false
}
