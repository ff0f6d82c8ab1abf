package rollout

import (
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
)

const (
	// leastValid is how long a node's certificate must last. Nodes renew theirs months before, so this one cannot.
	leastValid = 7 * 24 * time.Hour
	// maxSkew is how far a node's clock may be from this master's. The time that news takes counts as skew too.
	maxSkew = time.Minute
)

// unfit returns why the site's node is not to be given work, "" if it may be.
func (t turn) unfit(site string) string {
	n := t.nodes[site].Node
	switch news, heard := t.health.News[n]; {
	case n == 0:
		return fmt.Sprintf("the node of %s was removed meanwhile: roll back, or abort and plan again", site)
	case !heard, t.health.Masters[n] == Seat{Votes: true, Healthy: false}:
		return fmt.Sprintf("node %d at %s is cut off or down", n, site)
	case news.DiskFree < leastFree:
		return fmt.Sprintf("the disk of node %d at %s is full: it needs %d MiB free", n, site, leastFree>>20)
	case news.Differs:
		return fmt.Sprintf("the digests of node %d at %s are not the masters': see `tradepost node status %[1]d`", n, site)
	}
	return t.untimely(site)
}

// untimely returns what is wrong with the clock or the certificate of the site's node, "" if nothing is known to be.
func (t turn) untimely(site string) string {
	n := t.nodes[site].Node
	switch news := t.health.News[n]; {
	case !news.Clock.IsZero() && news.Clock.Sub(news.Heard).Abs() > maxSkew:
		return fmt.Sprintf("the clock of node %d at %s is more than %.0f s from the masters': set it and theirs by NTP", n, site, maxSkew.Seconds())
	case !news.CertificateEnds.IsZero() && news.CertificateEnds.Sub(news.Heard) < leastValid:
		return fmt.Sprintf("the certificate of node %d at %s ends on %s: run `tradepost cert rotate` there", n, site, news.CertificateEnds.UTC().Format(time.DateOnly))
	}
	return ""
}

// unfitDestination returns why clients of the roles cannot be left to the sites that get them, "" if they can.
func (t turn) unfitDestination(roles ...discovery.Role) string {
	for _, role := range roles {
		for _, site := range t.destinations(string(role)) {
			switch n, why := t.nodes[site], t.unfit(site); {
			case why != "":
				return why
			case n.URL == "":
				return fmt.Sprintf("clients cannot be sent to %s: give it an address with `tradepost node set %d --url`", site, n.Node)
			case !n.Serves(role) || !t.health.News[n.Node].Ready:
				return fmt.Sprintf("%s does not serve %s: see `tradepost node status %d`", site, role, n.Node)
			}
		}
	}
	return ""
}

// destinations returns the sites at which the role starts, or to which its clients move. One that is to stay
// drained gets none.
func (t turn) destinations(role string) (sites []string) {
	for _, s := range t.Plan.Steps {
		if s.Action == placement.Start && s.Role == role {
			sites = append(sites, s.Site)
		}
	}
	for _, r := range t.Plan.Move.Routes {
		if r.Role == role && r.Before != r.After {
			sites = append(sites, r.After)
		}
	}
	return slices.DeleteFunc(placement.Union(sites), func(site string) bool { return slices.Contains(t.Plan.Move.To.Drained, site) })
}

// deadVoter names a voter that is to stay and is not healthy, "" if there is none. One that is to go does not
// count: a plan may replace it.
func (t turn) deadVoter() string {
	for _, site := range t.Plan.Move.To.Masters {
		n := t.nodes[site]
		if n.Node == 0 && t.Plan.Move.From.Has(site) {
			return t.unfit(site)
		}
		if seat := t.health.Masters[n.Node]; seat.Votes && !seat.Healthy {
			return fmt.Sprintf("master %d at %s is down or behind: see `tradepost operator autopilot state`", n.Node, site)
		}
		if why := t.untimely(site); why != "" {
			return why
		}
	}
	return ""
}

// missingVoter names a site that is to vote and does not, "" if there is none. The lock does not keep admins from
// demoting or removing a master that the rollout has promoted.
func (t turn) missingVoter() string {
	for _, site := range t.Plan.Move.To.Masters {
		if n := t.nodes[site]; !n.Voter || !t.health.Masters[n.Node].Votes {
			return fmt.Sprintf("%s is to vote, and does not: see `tradepost node promote`, or abort and plan again", site)
		}
	}
	return ""
}

// majorityWithout reports whether most of the other voters are healthy.
func (t turn) majorityWithout(n crm.NodeID) bool {
	voters, healthy := 0, 0
	for other, seat := range t.health.Masters {
		if other != n && seat.Votes {
			if voters++; seat.Healthy {
				healthy++
			}
		}
	}
	return 2*healthy > voters
}
