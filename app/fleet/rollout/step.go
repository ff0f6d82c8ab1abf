package rollout

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/fleet/topology"
)

// Health is the runtime state of the nodes, which their records do not contain.
type Health struct {
	Leader     crm.NodeID
	Masters    map[crm.NodeID]RaftPeer   // the Raft configuration
	NodeStatus map[crm.NodeID]NodeStatus // nodes that reported their status in the last few seconds
}

// A RaftPeer says whether a master is a voter in the Raft configuration and whether it is healthy.
type RaftPeer struct{ IsVoter, Healthy bool }

// NodeStatus is a node's self-reported status.
type NodeStatus struct {
	Health         api.Health
	VerifiedRev    crm.Rev // revision at which its digests last matched the masters'
	DigestMismatch bool    // its digests do not match
	UnsentEdits    int     // edits in its outbox, and files that it has yet to upload

	Clock      time.Time // the node's clock when it sent the report; zero if unknown
	ReceivedAt time.Time // this master's clock when the report arrived
}

func (s NodeStatus) hasStarted() bool {
	return !s.Health.Has(health.CodeStarting) && !s.Health.Has(crm.CodeNoLeader)
}

// A stepResult says what a step needs next. The zero value means that the step is done.
type stepResult struct {
	ops           []crm.Op
	guards        []crm.Guard // guards for ops, in addition to the guard on the rollout's progress
	newLeader     crm.NodeID  // transfer leadership to this node
	compareHashes bool        // have the masters compare their state hashes
	reason        string      // what the step waits for; keep the text stable, since each change is replicated
	unsafe        bool        // the step is blocked by a problem, so the rollout pauses
}

func wait(format string, args ...any) stepResult {
	return stepResult{reason: fmt.Sprintf(format, args...)}
}

func pause(format string, args ...any) stepResult {
	return stepResult{reason: fmt.Sprintf(format, args...), unsafe: true}
}

func edit(ops ...crm.Op) stepResult { return stepResult{ops: ops} }

// A stepEval is one evaluation of the next step. Each action compares the actual state with the desired
// state, so it is idempotent and any leader can run it.
type stepEval struct {
	*State
	health    Health
	step      topology.Step
	nodes     map[string]discovery.Node
	node      discovery.Node // the step's node; zero if there is none
	stableFor time.Duration  // time since the last edit or pause
}

// evaluateNextStep returns what the next step of an active rollout needs.
func (s *State) evaluateNextStep(h Health, stableFor time.Duration) stepResult {
	ev := stepEval{State: s, health: h, step: s.Plan.Steps[s.Done], nodes: s.nodesByPlanSite(), stableFor: stableFor}
	ev.node = ev.nodes[ev.step.Site]
	switch a := ev.step.Action; {
	case a == topology.Add:
		return ev.add()
	case a == topology.Shift:
		return ev.shift()
	case a == topology.Revoke:
		return ev.revoke()
	case ev.node.Node == 0 && s.Plan.Move.To.HasNode(ev.step.Site):
		return pause("%s", ev.nodeProblem(ev.step.Site))
	case ev.node.Node == 0:
		return stepResult{}
	case actionHandlers[a] == nil:
		return pause("this master does not support the action %s: upgrade it", a)
	}
	return actionHandlers[ev.step.Action](ev)
}

// actionHandlers holds the handlers of the actions that require an existing node.
var actionHandlers = map[topology.Action]func(stepEval) stepResult{
	topology.Warm:    stepEval.warm,
	topology.Verify:  stepEval.verify,
	topology.Resume:  stepEval.resume,
	topology.Promote: stepEval.promote,
	topology.Lead:    stepEval.lead,
	topology.Start:   stepEval.start,
	topology.Stop:    stepEval.stop,
	topology.Demote:  stepEval.demote,
	topology.Drain:   stepEval.drain,
	topology.Remove:  stepEval.remove,
}

func (ev stepEval) changeNode(n discovery.Node, c discovery.Change) stepResult {
	op, err := c.Op(n.Record, ev.versions[n.Record])
	if err != nil {
		return pause("%v", err)
	}
	return edit(op)
}

func (ev stepEval) setNodeField(field crm.FieldID, choice string) stepResult {
	return edit(ev.patch(crm.EntityNode, ev.node.Record, crm.Input{Field: field, Value: crm.ChoiceValue(choice)}))
}

func (ev stepEval) role() discovery.Role { return discovery.Role(ev.step.Role) }

func (ev stepEval) serviceChange(s discovery.Service) discovery.Change {
	return discovery.Change{Services: map[discovery.Role]discovery.Service{ev.role(): s}}
}

func (ev stepEval) add() stepResult {
	switch {
	case ev.node.Node == 0:
		return wait("waiting for a node to join at %s", ev.step.Site)
	case ev.node.Master != ev.step.Master:
		return pause("node %d joined at %s with a different role than planned: remove it and run `tradepost apply` for a new join command",
			ev.node.Node, ev.step.Site)
	case !slices.ContainsFunc(discovery.Roles, ev.node.Serves):
		return stepResult{}
	}
	c := discovery.Change{Services: map[discovery.Role]discovery.Service{}}
	for _, role := range discovery.Roles {
		c.Services[role] = discovery.Service{State: discovery.Off}
	}
	return ev.changeNode(ev.node, c)
}

func (ev stepEval) warm() stepResult {
	site := ev.fleet.Sites[ev.node.Site]
	territories := topology.Union(site.Territories, ev.step.Territories)
	if len(territories) == len(site.Territories) {
		return stepResult{}
	}
	if problem := ev.nodeProblem(ev.step.Site); problem != "" {
		return pause("%s", problem)
	}
	return ev.setTerritories(ev.node.Site, territories)
}

func (ev stepEval) revoke() stepResult {
	name := ev.Plan.Move.Hosts[ev.step.Site].Site
	held := ev.fleet.Sites[name].Territories
	remaining := slices.DeleteFunc(slices.Clone(held), func(code string) bool { return slices.Contains(ev.step.Territories, code) })
	switch {
	case len(remaining) == len(held):
		return stepResult{}
	case ev.node.Node != 0 && !ev.isDrained():
		return ev.drain()
	}
	return ev.withDrainGuards(ev.setTerritories(name, remaining))
}

// setTerritories sets the territories of a site. It also sets the home territory, which would otherwise default
// to the first territory in sort order.
func (ev stepEval) setTerritories(site string, territories []string) stepResult {
	home := ev.fleet.Sites[site].Home
	if !slices.Contains(territories, home) {
		home = cmp.Or(territories...)
	}
	return edit(ev.patch(crm.EntitySite, ev.sites[site].id,
		crm.Input{Field: crm.SiteTerritories, Value: crm.ChoicesValue(territories...)}, crm.Input{Field: crm.SiteHome, Value: crm.TextValue(home)}))
}

func (ev stepEval) verify() stepResult { return ev.verifySite(ev.step.Site) }

// verifySite has a reason unless the site's node is healthy and has verified its records. The steps that give a node
// clients or a vote check this too, because a plan has no verify step for what an aborted rollout added.
func (ev stepEval) verifySite(site string) stepResult {
	result, n := stepResult{}, ev.nodes[site]
	if problem := ev.nodeProblem(site); problem != "" {
		result = pause("%s", problem)
	} else if status := ev.health.NodeStatus[n.Node]; !status.hasStarted() || status.VerifiedRev < ev.sites[n.Site].rev {
		result = wait("waiting for %s to load its records and verify their digests", site)
		result.compareHashes = n.Master
	}
	return result
}

func (ev stepEval) resume() stepResult {
	if !ev.node.Drain.Issued() {
		return stepResult{}
	}
	return ev.changeNode(ev.node, discovery.Change{Drain: new(false)})
}

func (ev stepEval) promote() stepResult {
	switch problem := cmp.Or(ev.voterProblem(), ev.nodeProblem(ev.step.Site)); {
	case ev.node.Voter && ev.health.Masters[ev.node.Node].IsVoter:
		return stepResult{}
	case !ev.node.Master:
		return pause("node %d at %s is a replica and cannot vote: abort and plan again", ev.node.Node, ev.step.Site)
	case problem != "":
		return pause("%s", problem)
	case ev.node.Voter:
		return wait("waiting for %s to stay caught up long enough to become a voter", ev.step.Site)
	}
	if result := ev.verify(); result.reason != "" {
		return result
	}
	return ev.setNodeField(crm.NodeSuffrage, "voter")
}

func (ev stepEval) lead() stepResult {
	switch healthy := ev.health.Masters[ev.node.Node].Healthy; {
	case ev.health.Leader == ev.node.Node:
		return stepResult{}
	case !healthy && ev.Reverses != 0: // a rollback is urgent, and the choice of leader affects only latency
		return stepResult{}
	case !healthy:
		return pause("master %d at %s is down or behind, and cannot lead", ev.node.Node, ev.step.Site)
	}
	return stepResult{newLeader: ev.node.Node, reason: "transferring leadership to " + ev.step.Site}
}

func (ev stepEval) start() stepResult {
	if ev.node.Services[ev.role()].State != discovery.Off {
		return stepResult{}
	}
	return ev.changeNode(ev.node, ev.serviceChange(discovery.Service{State: discovery.ShiftingIn}))
}

func (ev stepEval) shift() stepResult {
	for _, site := range ev.destinations(ev.step.Role) {
		if result := ev.verifySite(site); result.reason != "" && !ev.nodes[site].Voter {
			return result
		}
	}
	if problem := ev.destinationProblem(ev.role()); problem != "" {
		return pause("%s", problem)
	}
	var ops []crm.Op
	for _, site := range slices.Sorted(maps.Keys(ev.Plan.Move.Hosts)) {
		n := ev.nodes[site]
		current := n.Services[ev.role()]
		if next := serviceAfterShift(current, slices.Contains(ev.Plan.Move.To.Sites[site], ev.step.Role), ev.step.Share); n.Node != 0 && next != current {
			result := ev.changeNode(n, ev.serviceChange(next))
			if result.unsafe {
				return result
			}
			ops = append(ops, result.ops...)
		}
	}
	if len(ops) == 0 && ev.stableFor.Seconds() < ev.HoldSeconds {
		return wait("monitoring the nodes for %g s", ev.HoldSeconds)
	}
	return edit(ops...)
}

// serviceAfterShift returns the state of a node's service after share percent of the clients have moved.
// keepsRole is true if the node serves the role in the plan's target fleet. Reversing a partial shift
// moves its clients back at once, because their previous node is known to work.
func serviceAfterShift(current discovery.Service, keepsRole bool, share int) discovery.Service {
	switch {
	case current.State == discovery.Off:
		return current
	case keepsRole && current.State == discovery.ShiftingIn && share < 100:
		return discovery.Service{State: discovery.ShiftingIn, Shifted: max(current.Shifted, share)}
	case keepsRole:
		return discovery.Service{State: discovery.On}
	case current.State == discovery.ShiftingIn:
		return discovery.Service{State: discovery.ShiftingIn}
	}
	return discovery.Service{State: discovery.ShiftingOut, Shifted: max(current.Shifted, share)}
}

func (ev stepEval) stop() stepResult {
	if ev.node.Services[ev.role()].State == discovery.Off {
		return stepResult{}
	}
	return ev.takeOutOfService(ev.serviceChange(discovery.Service{State: discovery.Off}))
}

// takeOutOfService applies c, which stops a role or drains the node. It pauses the rollout instead if no
// other node can serve the clients.
func (ev stepEval) takeOutOfService(c discovery.Change) stepResult {
	if problem := ev.destinationProblem(discovery.Roles...); problem != "" {
		return pause("%s", problem)
	}
	if ev.fleet.CheckChange(ev.node, c) != nil {
		return pause("no other node could serve the clients of %s: start a master that has their role with --url, "+
			"or let its users sign in at another branch with `tradepost site update SITE --signin-for`", ev.step.Site)
	}
	return ev.changeNode(ev.node, c)
}

func (ev stepEval) demote() stepResult {
	switch problem := cmp.Or(ev.voterProblem(), ev.missingVoterProblem()); {
	case !ev.node.Voter && !ev.health.Masters[ev.node.Node].IsVoter:
		return stepResult{}
	case !ev.node.Voter:
		return wait("waiting for %s to be demoted", ev.step.Site)
	case problem != "":
		return pause("%s", problem)
	case !ev.hasHealthyMajorityWithout(ev.node.Node):
		return pause("demoting %s would leave no healthy quorum: remove dead masters with `tradepost node remove`", ev.step.Site)
	case ev.health.Leader == ev.node.Node:
		to := cmp.Or(ev.Plan.Move.To.Leader, cmp.Or(ev.Plan.Move.To.Masters...))
		return stepResult{newLeader: ev.nodes[to].Node, reason: "transferring leadership to " + to}
	}
	return ev.setNodeField(crm.NodeSuffrage, "nonvoter")
}

func (ev stepEval) drain() stepResult {
	_, reachable := ev.health.NodeStatus[ev.node.Node]
	switch {
	case ev.isDrained():
		return stepResult{}
	case !ev.node.Drain.Issued():
		return ev.takeOutOfService(discovery.Change{Drain: new(true)})
	case ev.node.Drain.Refusal != "":
		return pause("%s is not drained: %s", ev.step.Site, ev.node.Drain.Refusal)
	case !reachable:
		return pause("%s is unreachable or down and may have unsent edits: "+
			"bring it back online, or discard them with `tradepost node remove %d --force`",
			ev.step.Site, ev.node.Node)
	}
	return wait("waiting for %s to send its remaining edits", ev.step.Site)
}

// isDrained reports whether the node can be removed without losing edits. A dead master cannot acknowledge
// a drain, but it has no outbox. A branch's acknowledgment is not enough, because a local admin may have
// resumed it while it was offline.
func (ev stepEval) isDrained() bool {
	if status, reachable := ev.health.NodeStatus[ev.node.Node]; !ev.node.Master {
		return ev.node.Drain.Done() && reachable && status.UnsentEdits == 0
	}
	return ev.node.Drain.Done() || ev.node.Drain.Issued() && !ev.health.Masters[ev.node.Node].Healthy
}

// withDrainGuards adds guards that reject the edit if the branch was resumed, by a master or locally,
// after its record was read.
func (ev stepEval) withDrainGuards(result stepResult) stepResult {
	equalsGuard := func(f crm.FieldID, value crm.Value) crm.Guard {
		return crm.Guard{Kind: crm.GuardEquals, Entity: crm.EntityNode, Record: ev.node.Record, Field: f, Value: value}
	}
	if ev.node.Node != 0 && !ev.node.Master {
		result.guards = []crm.Guard{
			equalsGuard(crm.NodeDrain, crm.BoolValue(true)),
			equalsGuard(crm.NodeDrainedRev, crm.IntegerValue(int64(ev.node.Drain.Rev))),
		}
	}
	return result
}

func (ev stepEval) remove() stepResult {
	switch problem := cmp.Or(ev.voterProblem(), ev.destinationProblem(discovery.Roles...)); {
	case ev.node.Voter: // the node was promoted during the rollout
		return ev.demote()
	case !ev.isDrained():
		return ev.drain()
	case problem != "":
		return pause("%s", problem)
	}
	return ev.withDrainGuards(ev.setNodeField(crm.NodeStatus, "removed"))
}
