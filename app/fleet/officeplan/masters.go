package officeplan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/fleet/atlas"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
)

// MarksHeadOffice reports whether the list says which office is the head office.
func (l *List) MarksHeadOffice() bool {
	return slices.ContainsFunc(l.offices, func(o listedOffice) bool { return o.HeadOffice })
}

// KeepHeadOffice makes the office with the cluster's oldest voter the default head office. It reports false if no
// listed office has a voter.
func (l *List) KeepHeadOffice(c planfile.Cluster) bool {
	for _, n := range c.Nodes {
		if !n.Voter || strings.HasSuffix(n.Site, cloudSiteSuffix) {
			continue
		}
		cities := atlas.Named(cmp.Or(n.City, c.Offices[n.Site].City, n.Site))
		if i := slices.IndexFunc(l.offices, func(o listedOffice) bool { return !o.Cloud && slices.Contains(cities, o.city) }); i >= 0 {
			l.currentHeadOffice = &i
			return true
		}
	}
	return false
}

// headOffice returns the index of the office that is marked as the head office, or else of the cluster's, or else of the largest.
func (l *List) headOffice() (index int) {
	if l.currentHeadOffice != nil && !l.MarksHeadOffice() {
		return *l.currentHeadOffice
	}
	for i, o := range l.offices {
		if o.HeadOffice {
			return i
		}
		if o.people > l.offices[index].people {
			index = i
		}
	}
	return index
}

// masterLocations returns the index of the office or cloud region for each of n masters. It takes the allowed
// locations nearest to the head office, and gives any remaining masters to the first.
func (l *List) masterLocations(n int) ([]int, error) {
	hq := l.headOffice()
	officesMarked := slices.ContainsFunc(l.offices, func(o listedOffice) bool { return o.allowsMasters() && !o.Cloud })
	var allowed []int
	for i, o := range l.offices {
		byDefault := o.Cloud || o.HeadOffice || i == hq && !officesMarked
		reachable := !o.isLocalOnly() || len(l.offices) == 1
		if o.allowsMasters() || byDefault && reachable && !o.forbidsMasters() {
			allowed = append(allowed, i)
		}
	}
	if len(allowed) == 0 {
		return nil, fmt.Errorf("no location can host the masters: the head office, %s (line %d), is marked as unreliable, "+
			"behind NAT or without masters. Add a line for a cloud region, with yes in the column cloud, "+
			"or write yes in the column masters of an office that all others can reach", l.offices[hq].name(), l.offices[hq].line)
	}
	distance := map[int]float64{hq: -1}
	for _, i := range allowed {
		if l.offices[i].city != l.offices[hq].city {
			distance[i], _ = atlas.RTT(l.offices[hq].city, l.offices[i].city)
		}
	}
	slices.SortStableFunc(allowed, func(a, b int) int { return cmp.Compare(distance[a], distance[b]) })
	for len(allowed) < n {
		allowed = append(allowed, allowed[0])
	}
	return allowed[:n], nil
}
