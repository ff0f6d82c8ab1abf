package rollout

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
)

// leastFree is how many bytes of its disk a node must have left to be given work.
const leastFree = 64 << 20

// Health is what is known of the nodes beyond their records.
type Health struct {
	Leader  crm.NodeID
	Masters map[crm.NodeID]Seat // Raft's configuration
	News    map[crm.NodeID]News // of the nodes that have told how they are within the last seconds
}

// A Seat is a master's part in Raft.
type Seat struct{ Votes, Healthy bool }

// News is what a node says of itself.
type News struct {
	Ready    bool
	DiskFree int64   // bytes
	Verified crm.Rev // at which its digests were last found equal to the masters'
	Differs  bool    // they were not
	Unsent   int     // edits in its outbox

	CertificateEnds time.Time // zero: not known
	Clock           time.Time // what its clock showed when it spoke; zero: not known
	Heard           time.Time // what this master's showed then
}

// A verdict is what a step needs next. The zero value says that it is done.
type verdict struct {
	ops     []crm.Op
	guards  []crm.Guard // of the ops, besides the lock
	lead    crm.NodeID  // is to be handed the lead
	compare bool        // the masters are to compare their states
	reason  string      // what is waited for; the same words while that lasts, since each change is replicated
	unsafe  bool        // it is trouble, not the usual course
}

func wait(format string, args ...any) verdict { return verdict{reason: fmt.Sprintf(format, args...)} }

func pause(format string, args ...any) verdict {
	return verdict{reason: fmt.Sprintf(format, args...), unsafe: true}
}

func edit(ops ...crm.Op) verdict { return verdict{ops: ops} }

// A turn is one look at the step that is next. Each action compares what is with what it wants, so that it does not
// matter how often it is begun, and by whom.
type turn struct {
	*State
	health Health
	step   placement.Step
	nodes  map[string]discovery.Node
	node   discovery.Node // of the step; zero if there is none
	calm   time.Duration  // since the last edit or trouble
}

// next decides about the step that is next of an active rollout.
func (s *State) next(h Health, calm time.Duration) verdict {
	t := turn{State: s, health: h, step: s.Plan.Steps[s.Done], nodes: s.nodes(), calm: calm}
	t.node = t.nodes[t.step.Site]
	switch a := t.step.Action; {
	case a == placement.Add:
		return t.add()
	case a == placement.Shift:
		return t.shift()
	case a == placement.Revoke:
		return t.revoke()
	case t.node.Node == 0 && s.Plan.Move.To.Has(t.step.Site):
		return pause("the node of %s was removed meanwhile: roll back, or abort and plan again", t.step.Site)
	case t.node.Node == 0:
		return verdict{}
	case actions[a] == nil:
		return pause("this master does not know how to %s: upgrade it", a)
	}
	return actions[t.step.Action](t)
}

// actions are those that need a node.
var actions = map[placement.Action]func(turn) verdict{
	placement.Warm: turn.warm, placement.Verify: turn.verify, placement.Resume: turn.resume, placement.Promote: turn.promote, placement.Lead: turn.lead,
	placement.Start: turn.start, placement.Stop: turn.stop, placement.Demote: turn.demote, placement.Drain: turn.drain, placement.Remove: turn.remove,
}

func (t turn) change(n discovery.Node, c discovery.Change) verdict {
	op, err := c.Op(n.Record, t.seen[n.Record])
	if err != nil {
		return pause("%v", err)
	}
	return edit(op)
}

func (t turn) set(field crm.FieldID, choice string) verdict {
	return edit(t.patch(crm.EntityNode, t.node.Record, crm.Input{Field: field, Value: crm.ChoiceValue(choice)}))
}

func (t turn) role() discovery.Role { return discovery.Role(t.step.Role) }

func (t turn) serving(s discovery.Service) discovery.Change {
	return discovery.Change{Services: map[discovery.Role]discovery.Service{t.role(): s}}
}

func (t turn) add() verdict {
	switch {
	case t.node.Node == 0:
		return wait("a node has to join at %s", t.step.Site)
	case t.node.Master != t.step.Master:
		return pause("node %d has joined at %s in another role than planned: remove it, and join with the bundle", t.node.Node, t.step.Site)
	case !slices.ContainsFunc(discovery.Roles, t.node.Serves):
		return verdict{}
	}
	c := discovery.Change{URL: new(cmp.Or(t.node.URL, t.Plan.Move.Hosts[t.step.Site].URL)), Services: map[discovery.Role]discovery.Service{}}
	for _, role := range discovery.Roles {
		c.Services[role] = discovery.Service{State: discovery.Off}
	}
	return t.change(t.node, c)
}

func (t turn) warm() verdict {
	site := t.fleet.Sites[t.node.Site]
	all := placement.Union(site.Territories, t.step.Territories)
	if len(all) == len(site.Territories) {
		return verdict{}
	}
	if why := t.unfit(t.step.Site); why != "" {
		return pause("%s", why)
	}
	return t.grant(t.node.Site, all)
}

func (t turn) revoke() verdict {
	name := t.Plan.Move.Hosts[t.step.Site].Site
	held := t.fleet.Sites[name].Territories
	left := slices.DeleteFunc(slices.Clone(held), func(code string) bool { return slices.Contains(t.step.Territories, code) })
	switch {
	case len(left) == len(held):
		return verdict{}
	case t.node.Node != 0 && !t.drained():
		return t.drain()
	}
	return t.whileDrained(t.grant(name, left))
}

// grant sets the territories of a site, and names its home: unnamed, it would be whichever sorts first.
func (t turn) grant(site string, territories []string) verdict {
	home := t.fleet.Sites[site].Home
	if !slices.Contains(territories, home) {
		home = cmp.Or(territories...)
	}
	return edit(t.patch(crm.EntitySite, t.sites[site].id,
		crm.Input{Field: crm.SiteTerritories, Value: crm.ChoicesValue(territories...)}, crm.Input{Field: crm.SiteHome, Value: crm.TextValue(home)}))
}

func (t turn) verify() verdict {
	v := verdict{}
	if why := t.unfit(t.step.Site); why != "" {
		v = pause("%s", why)
	} else if news := t.health.News[t.node.Node]; !news.Ready || news.Verified < t.sites[t.node.Site].rev {
		v = wait("%s loads its records and compares their digests", t.step.Site)
		v.compare = t.node.Master
	}
	return v
}

func (t turn) resume() verdict {
	if !t.node.Drain.Given() {
		return verdict{}
	}
	return t.change(t.node, discovery.Change{Drain: new(false)})
}

func (t turn) promote() verdict {
	switch why := cmp.Or(t.deadVoter(), t.unfit(t.step.Site)); {
	case t.node.Voter && t.health.Masters[t.node.Node].Votes:
		return verdict{}
	case !t.node.Master:
		return pause("node %d at %s is a replica, and cannot vote: abort, and plan again", t.node.Node, t.step.Site)
	case why != "":
		return pause("%s", why)
	case t.node.Voter:
		return wait("%s gets its vote once it has kept up for a while", t.step.Site)
	}
	return t.set(crm.NodeSuffrage, "voter")
}

func (t turn) lead() verdict {
	switch healthy := t.health.Masters[t.node.Node].Healthy; {
	case t.health.Leader == t.node.Node:
		return verdict{}
	case !healthy && t.Reverses != 0: // the way back is urgent, and who leads is only a matter of speed
		return verdict{}
	case !healthy:
		return pause("master %d at %s is down or behind, and cannot lead", t.node.Node, t.step.Site)
	}
	return verdict{lead: t.node.Node, reason: "the lead is handed to " + t.step.Site}
}

func (t turn) start() verdict {
	if t.node.Services[t.role()].State != discovery.Off {
		return verdict{}
	}
	c := t.serving(discovery.Service{State: discovery.Arriving})
	c.URL = new(cmp.Or(t.node.URL, t.Plan.Move.Hosts[t.step.Site].URL))
	return t.change(t.node, c)
}

func (t turn) shift() verdict {
	if why := t.unfitDestination(t.role()); why != "" {
		return pause("%s", why)
	}
	var ops []crm.Op
	for _, site := range slices.Sorted(maps.Keys(t.Plan.Move.Hosts)) {
		n := t.nodes[site]
		is := n.Services[t.role()]
		if next := shifted(is, slices.Contains(t.Plan.Move.To.Sites[site], t.step.Role), t.step.Share); n.Node != 0 && next != is {
			v := t.change(n, t.serving(next))
			if v.unsafe {
				return v
			}
			ops = append(ops, v.ops...)
		}
	}
	if len(ops) == 0 && t.calm.Seconds() < t.HoldSeconds {
		return wait("the nodes are watched for %g s", t.HoldSeconds)
	}
	return edit(ops...)
}

// shifted returns a service once share percent of the clients have moved. A shift that is taken back half way
// returns its clients at once: where they were is known to work.
func shifted(is discovery.Service, stays bool, share int) discovery.Service {
	switch {
	case is.State == discovery.Off:
		return is
	case stays && is.State == discovery.Arriving && share < 100:
		return discovery.Service{State: discovery.Arriving, Shifted: max(is.Shifted, share)}
	case stays:
		return discovery.Service{State: discovery.On}
	case is.State == discovery.Arriving:
		return discovery.Service{State: discovery.Arriving}
	}
	return discovery.Service{State: discovery.Leaving, Shifted: max(is.Shifted, share)}
}

func (t turn) stop() verdict {
	if t.node.Services[t.role()].State == discovery.Off {
		return verdict{}
	}
	return t.withdraw(t.serving(discovery.Service{State: discovery.Off}))
}

// withdraw takes the node from its clients, if they have somewhere to go.
func (t turn) withdraw(c discovery.Change) verdict {
	if why := t.unfitDestination(discovery.Roles...); why != "" {
		return pause("%s", why)
	}
	if t.fleet.Allows(t.node, c) != nil {
		return pause("the clients of %s would have nowhere to go: give a master that serves them an address, with `tradepost node set NODE --url`", t.step.Site)
	}
	return t.change(t.node, c)
}

func (t turn) demote() verdict {
	switch why := cmp.Or(t.deadVoter(), t.missingVoter()); {
	case !t.node.Voter && !t.health.Masters[t.node.Node].Votes:
		return verdict{}
	case !t.node.Voter:
		return wait("%s gives up its vote", t.step.Site)
	case why != "":
		return pause("%s", why)
	case !t.majorityWithout(t.node.Node):
		return pause("without %s no healthy majority would vote: remove dead masters with `tradepost operator raft remove-peer`", t.step.Site)
	case t.health.Leader == t.node.Node:
		to := cmp.Or(t.Plan.Move.To.Leader, cmp.Or(t.Plan.Move.To.Masters...))
		return verdict{lead: t.nodes[to].Node, reason: "the lead is handed to " + to}
	}
	return t.set(crm.NodeSuffrage, "nonvoter")
}

func (t turn) drain() verdict {
	_, heard := t.health.News[t.node.Node]
	switch {
	case t.drained():
		return verdict{}
	case !t.node.Drain.Given():
		return t.withdraw(discovery.Change{Drain: new(true)})
	case t.node.Drain.Refusal != "":
		return pause("%s is not drained: %s", t.step.Site, t.node.Drain.Refusal)
	case !heard:
		return pause("%s is cut off or down, and may have edits that nobody else has: bring it back, or give them up with `tradepost node decommission %d --force`", t.step.Site, t.node.Node)
	}
	return wait("%s sends its last edits", t.step.Site)
}

// drained reports whether nothing is lost with the node. A dead master cannot say so, but it has no outbox.
// A branch that has said so may have been resumed by its own admin while it was cut off.
func (t turn) drained() bool {
	if news, heard := t.health.News[t.node.Node]; !t.node.Master {
		return t.node.Drain.Done() && heard && news.Unsent == 0
	}
	return t.node.Drain.Done() || t.node.Drain.Given() && !t.health.Masters[t.node.Node].Healthy
}

// whileDrained has the edit refused if a branch was resumed, at a master or by itself, since its record was read.
func (t turn) whileDrained(v verdict) verdict {
	holds := func(f crm.FieldID, value crm.Value) crm.Guard {
		return crm.Guard{Kind: crm.GuardEquals, Entity: crm.EntityNode, Record: t.node.Record, Field: f, Value: value}
	}
	if t.node.Node != 0 && !t.node.Master {
		v.guards = []crm.Guard{holds(crm.NodeDrain, crm.BoolValue(true)), holds(crm.NodeDrained, crm.IntegerValue(int64(t.node.Drain.Rev)))}
	}
	return v
}

func (t turn) remove() verdict {
	switch why := cmp.Or(t.deadVoter(), t.unfitDestination(discovery.Roles...)); {
	case t.node.Voter: // somebody has promoted or resumed it meanwhile
		return t.demote()
	case !t.drained():
		return t.drain()
	case why != "":
		return pause("%s", why)
	}
	return t.whileDrained(t.set(crm.NodeStatus, "removed"))
}
