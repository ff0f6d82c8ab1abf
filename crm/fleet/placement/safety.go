package placement

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A Residency says where records may lie.
type Residency struct {
	Zone    map[string]string   `json:"zone,omitempty"`    // by site; one without a zone may hold anything
	Allowed map[string][]string `json:"allowed,omitempty"` // zones by territory; one that is not named may lie anywhere
}

// Strays returns the territories, sorted, that the site's node holds outside their zones.
func (r Residency) Strays(f Fleet, site string) []string {
	zone := r.Zone[site]
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.Allowed)), func(t string) bool {
		return zone == "" || slices.Contains(r.Allowed[t], zone) || !f.Covers(site, []string{t})
	})
}

// Check makes the steps on paper. Its Error names the first one that cannot be made, or after which
//   - quorum: fewer masters vote than in both fleets,
//   - survival: a role has fewer sites than in both, or a territory has none where both have one,
//   - residency: a territory has come to a site outside its zones;
//
// or says that they do not lead to the other fleet.
func Check(from, to Fleet, steps []Step, r Residency) error {
	now := from
	for i, s := range steps {
		next, err := now.After(s)
		if err != nil {
			return err
		}
		if why := next.breach(s, from, to, r); why != "" {
			return wrong(fmt.Sprintf("step %d, %s", i+1, s), "%s", why)
		}
		now = next
	}
	if left := now.Differences(to); len(left) > 0 {
		return wrong("steps", "after the last one %s", strings.Join(left, "; "))
	}
	return nil
}

// breach returns which rule the step has broken that led to this fleet, "" if none.
func (f Fleet) breach(s Step, from, to Fleet, r Residency) string {
	if least := min(len(from.Masters), len(to.Masters)); len(f.Masters) < least {
		return fmt.Sprintf("quorum: %d masters would vote, and %d must", len(f.Masters), least)
	}
	if least := min(from.with(s.Role), to.with(s.Role)); f.with(s.Role) < least {
		return fmt.Sprintf("survival: %d sites would serve %s, and %d must", f.with(s.Role), s.Role, least)
	}
	for _, role := range Union(f.Sites[s.Site], []string{s.Role}) {
		for _, t := range from.territoriesAt(s.Site) {
			if !f.serves(role, t) && from.serves(role, t) && to.serves(role, t) {
				return fmt.Sprintf("survival: no site would serve %s with territory %s", role, t)
			}
		}
	}
	for _, t := range r.Strays(f, s.Site) {
		if !from.Covers(s.Site, []string{t}) {
			return fmt.Sprintf("residency: territory %s would lie in zone %s, and must stay in %s", t, r.Zone[s.Site], strings.Join(r.Allowed[t], " or "))
		}
	}
	return ""
}

func (f Fleet) territoriesAt(site string) []string {
	if f.HoldsAll(site) {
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
