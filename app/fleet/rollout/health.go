package rollout

import (
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/topology"
)

// maxClockSkew is the maximum difference between a node's clock and this master's. The transit time of a
// status report counts as skew.
const maxClockSkew = time.Minute

// nodeProblem returns why the site's node must not be assigned work, or "" if it is healthy.
func (ev stepEval) nodeProblem(site string) string {
	n := ev.nodes[site].Node
	switch status, reachable := ev.health.NodeStatus[n]; {
	case n == 0:
		return fmt.Sprintf("the node at %s was removed during the rollout: "+
			"run `tradepost plan abort`, which keeps the other nodes, then plan and apply again", site)
	case !reachable, ev.health.Masters[n] == RaftPeer{IsVoter: true, Healthy: false}:
		return fmt.Sprintf("node %d at %s is unreachable or down", n, site)
	case status.DigestMismatch:
		return fmt.Sprintf("the digests of node %d at %s differ from the masters': see `tradepost status %[1]d`", n, site)
	}
	return ev.reportedProblem(site)
}

// reportedProblem describes a problem in the last report of the site's node, or returns "".
func (ev stepEval) reportedProblem(site string) string {
	n := ev.nodes[site].Node
	status := ev.health.NodeStatus[n]
	if p := health.RolloutBlocker(status.Health); p != nil {
		return fmt.Sprintf("node %d at %s: %s", n, site, p)
	}
	if !status.Clock.IsZero() && status.Clock.Sub(status.ReceivedAt).Abs() > maxClockSkew {
		return fmt.Sprintf(
			"the clock of node %d at %s differs from the masters' by more than %.0f s: synchronize the clocks with NTP",
			n, site, maxClockSkew.Seconds())
	}
	return ""
}

// destinationProblem returns why the destination sites cannot take over the clients of the roles, or "" if
// they can.
func (ev stepEval) destinationProblem(roles ...discovery.Role) string {
	for _, role := range roles {
		for _, site := range ev.destinations(string(role)) {
			switch n, problem := ev.nodes[site], ev.nodeProblem(site); {
			case problem != "":
				return problem
			case n.URL == "" && n.RequestedURL != "":
				return fmt.Sprintf("clients cannot be sent to %s: if %s is its URL, run `tradepost node approve %d`", site, n.RequestedURL, n.Node)
			case n.URL == "":
				return fmt.Sprintf("clients cannot be sent to %s: start it with --url and, for a branch, run `tradepost node approve %d`", site, n.Node)
			case !n.Serves(role) || !ev.health.NodeStatus[n.Node].hasStarted():
				return fmt.Sprintf("%s does not serve %s: see `tradepost status %d`", site, role, n.Node)
			}
		}
	}
	return ""
}

// destinations returns the sites that start serving the role or that receive its clients, except sites
// that stay drained.
func (ev stepEval) destinations(role string) (sites []string) {
	for _, s := range ev.Plan.Steps {
		if s.Action == topology.Start && s.Role == role {
			sites = append(sites, s.Site)
		}
	}
	for _, r := range ev.Plan.Move.Routes {
		if r.Role == role && r.Before != r.After {
			sites = append(sites, r.After)
		}
	}
	return slices.DeleteFunc(topology.Union(sites), func(site string) bool { return slices.Contains(ev.Plan.Move.To.Drained, site) })
}

// voterProblem describes an unhealthy voter of the target fleet, or returns "". Voters that the plan
// removes are ignored, so that a plan can replace a dead one.
func (ev stepEval) voterProblem() string {
	for _, site := range ev.Plan.Move.To.Masters {
		n := ev.nodes[site]
		if n.Node == 0 && ev.Plan.Move.From.HasNode(site) {
			return ev.nodeProblem(site)
		}
		if peer := ev.health.Masters[n.Node]; peer.IsVoter && !peer.Healthy {
			return fmt.Sprintf("master %d at %s is down or behind: see `tradepost node list`", n.Node, site)
		}
		if problem := ev.reportedProblem(site); problem != "" {
			return problem
		}
	}
	return ""
}

// missingVoterProblem describes a site that should be a voter but is not, or returns "". This can happen
// because admins may demote or remove a master during a rollout.
func (ev stepEval) missingVoterProblem() string {
	for _, site := range ev.Plan.Move.To.Masters {
		if n := ev.nodes[site]; !n.Voter || !ev.health.Masters[n.Node].IsVoter {
			return fmt.Sprintf("%s should be a voter but is not: see `tradepost node promote`, or abort and plan again", site)
		}
	}
	return ""
}

// hasHealthyMajorityWithout reports whether more than half of the voters other than n are healthy.
func (ev stepEval) hasHealthyMajorityWithout(n crm.NodeID) bool {
	voters, healthy := 0, 0
	for other, peer := range ev.health.Masters {
		if other != n && peer.IsVoter {
			if voters++; peer.Healthy {
				healthy++
			}
		}
	}
	return 2*healthy > voters
}
