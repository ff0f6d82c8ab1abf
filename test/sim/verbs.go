package sim

import (
	"fmt"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A verb is an action that a script can run.
type verb struct {
	usage   string
	minArgs int  // minimum number of arguments
	isFault bool // counts as a fault
	do      func(*simulation, []string) error
}

// verbs holds all script verbs by name. It is filled in by init to avoid an initialization cycle.
var verbs map[string]verb

func init() {
	verbs = map[string]verb{
		"edit":     {"NODE NUMBER [old=N] OP [; OP]", 3, false, (*simulation).edit},
		"read":     {"REPLICA local|session|leader|bounded [MILLIS]", 2, false, (*simulation).read},
		"snapshot": {"REPLICA", 1, false, onBranch(func(b *branchNode) error { return b.snapshot(false, false) })},

		"cut":         {"FROM TO", 2, true, (*simulation).cut},
		"split":       {"A B", 2, true, (*simulation).split},
		"isolate":     {"NODE", 1, true, (*simulation).isolate},
		"reconnect":   {"A B", 2, false, (*simulation).reconnect},
		"heal":        {"NODE", 1, false, (*simulation).heal},
		"slow":        {"A B MILLIS", 3, true, (*simulation).slow},
		"lossy":       {"A B PERCENT", 3, true, (*simulation).lossy},
		"reset":       {"A B", 2, true, (*simulation).reset},
		"half-open":   {"A B", 2, true, (*simulation).halfOpen},
		"replay":      {"REPLICA NUMBER", 2, true, (*simulation).replay},
		"interrupt":   {"REPLICA", 1, true, onBranch(func(b *branchNode) error { b.interruptions = 3; return nil })},
		"impersonate": {"REPLICA NUMBER AS", 3, true, (*simulation).impersonate},

		"kill":       {"NODE", 1, true, onNode(func(n *node) { n.sim.crash(n, "a kill", true) })},
		"power":      {"NODE", 1, true, onNode(func(n *node) { n.sim.crash(n, "a loss of power", false) })},
		"crashpoint": {"NODE FILE|any before|torn|after|killed SKIP", 4, true, (*simulation).setCrashPoint},
		"start":      {"NODE", 1, false, onNode(func(n *node) { n.sim.start(n) })},
		"full":       {"NODE", 1, true, onNode(func(n *node) { n.disk.full = true })},
		"eio":        {"NODE FILE", 2, true, (*simulation).failNextSync},
		"free":       {"NODE", 1, false, onNode(func(n *node) { n.disk.full = false })},
		"stall":      {"NODE MILLIS", 2, true, withMillis(func(n *node, d time.Duration) { n.disk.stall = d })},
		"clock":      {"NODE MILLIS", 2, true, withMillis((*node).setClock)},
		"stop-clock": {"NODE MILLIS", 2, true, withMillis((*node).stopClock)},
		"clock-jump": {"REPLICA MILLIS", 2, true, (*simulation).clockJump},
		"copy":       {"REPLICA", 1, false, onBranch((*branchNode).copyDisk)},
		"rollback":   {"REPLICA", 1, true, onBranch((*branchNode).rollBack)},
		"clone":      {"REPLICA", 1, true, onBranch((*branchNode).clone)},
		"lose-base":  {"REPLICA", 1, true, onBranch((*branchNode).loseBase)},
		"flip":       {"REPLICA RECORD", 2, true, (*simulation).flip},
		"rot":        {"REPLICA outbox|tail|overlay NUMBER", 3, true, (*simulation).corruptJournal},
		"tamper":     {"REPLICA RECORD", 2, true, (*simulation).tamper},
		"drop":       {"REPLICA RECORD", 2, true, (*simulation).drop},

		"elect":    {"", 0, true, func(sim *simulation, _ []string) error { sim.raftLog.Elect(nil); return nil }},
		"log":      {"lost|ambiguous|twice|late", 1, true, (*simulation).injectProposalFault},
		"overtake": {"REPLICA", 1, true, onBranch((*branchNode).overtake)},
		"old-push": {"", 0, true, (*simulation).repeatOldPush},
		"lag":      {"MASTER MILLIS", 2, true, (*simulation).lag},
		"activate": {"VERSION", 1, false, (*simulation).activate},
		"relay":    {"REPLICA", 1, false, (*simulation).enableRelay},
		"trim":     {"", 0, false, (*simulation).trim},
		"backup":   {"MASTER", 1, false, (*simulation).backup},
		"recover":  {"", 0, true, (*simulation).restoreMasters},
	}
}

// onNode turns an action into a verb function that applies it to the node named by the first argument.
func onNode(do func(*node)) func(*simulation, []string) error {
	return func(sim *simulation, words []string) error {
		n, err := sim.requireNode(words[0])
		if err == nil {
			do(n)
		}
		return err
	}
}

// onBranch is like onNode for a replica. The action is skipped if the replica is down.
func onBranch(do func(*branchNode) error) func(*simulation, []string) error {
	return func(sim *simulation, words []string) error {
		n, err := sim.requireNode(words[0])
		if err != nil {
			return err
		}
		b := sim.branchOf(n)
		if b == nil {
			return notReplicaError(n)
		}
		if b.up {
			n.run(func() { err = do(b) })
		}
		return err
	}
}

func notReplicaError(n *node) error { return fmt.Errorf("%s is not a replica", n.name) }

func withMillis(do func(*node, time.Duration)) func(*simulation, []string) error {
	return func(sim *simulation, words []string) error {
		d, err := parseMillis(words[1])
		if err != nil {
			return err
		}
		return onNode(func(n *node) { do(n, d) })(sim, words)
	}
}

func parseMillis(word string) (time.Duration, error) {
	n, err := strconv.ParseInt(word, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("invalid number of milliseconds %q", word)
	}
	return time.Duration(n) * time.Millisecond, nil
}

func (sim *simulation) requireNode(name string) (*node, error) {
	if n := sim.node(name); n != nil {
		return n, nil
	}
	return nil, fmt.Errorf("unknown node %q", name)
}

// edit submits an edit to a node. It does nothing if the node is down.
func (sim *simulation) edit(words []string) error {
	spec, err := parseEditSpec(words[1:])
	if err != nil {
		return err
	}
	n := sim.resolveNode(words[0])
	if n == nil || !n.up {
		sim.count("edit skipped: the node is down")
		return nil
	}
	generation := n.generation
	n.runWhenReady(generation, func() {
		if m := sim.masterOf(n); m != nil {
			sim.workload.editAtMaster(m, spec)
			return
		}
		sim.workload.editAtBranch(sim.branchOf(n), spec)
	})
	return nil
}

// resolveNode returns the node for a name in an edit step. It picks a random running master for hq, and a
// random disk for a cloned replica.
func (sim *simulation) resolveNode(name string) *node {
	if name == headOffice {
		return sim.anyMaster()
	}
	var disks []*node
	for _, b := range sim.branches {
		if sim.history.Nodes[b.id].Name == name {
			disks = append(disks, b.node)
		}
	}
	if len(disks) == 0 {
		return sim.node(name)
	}
	return pick(sim.rngs.For("desk"), disks)
}

// anyMaster returns a random running master, or nil.
func (sim *simulation) anyMaster() *node {
	var up []*node
	for _, m := range sim.masters {
		if m.up {
			up = append(up, m.node)
		}
	}
	if len(up) == 0 {
		return nil
	}
	return pick(sim.rngs.For("desk"), up)
}

// read starts a read at a replica.
func (sim *simulation) read(words []string) error {
	d := crm.Consistency{Level: crm.Level(words[1]), Session: sim.workload.sessionToken}
	if len(words) > 2 {
		var err error
		if d.MaxStale, err = parseMillis(words[2]); err != nil {
			return err
		}
	}
	return onBranch(func(b *branchNode) error {
		b.runWhenReady(b.generation, func() { b.startRead(d) })
		return nil
	})(sim, words)
}
