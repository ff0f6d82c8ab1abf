package sim

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// Options configures a run.
type Options struct {
	Dir   string    // parent directory for node files; "" means the system's temporary directory
	Trace io.Writer // receives the trace lines; if nil, they are only hashed
	Log   io.Writer // receives node logs; nil discards them
}

// A simulation is a simulated cluster that runs in one goroutine.
type simulation struct {
	opts           Options
	scheduler      *scheduler
	rngs           *rngSet
	trace          *Trace
	net            *network
	history        *History
	model          *model // nil during bootstrap
	raftLog        *raftLog
	masters        []*masterNode
	branches       []*branchNode // including clones
	workload       *workload
	template       *Template
	dir            string
	partLimits     partLimits
	backupIndex    uint64 // index of the last log entry that the backup holds; 0 if there is no backup
	backupAt       time.Duration
	forks          []fork // forks of the current log, oldest first
	clusterVersion uint64 // cluster version that the masters should activate
	activating     bool   // an activation attempt is scheduled
	hasRelay       bool   // a relay has been enabled

	ackedCount       int
	counts           map[string]int // event counts, by kind
	latestSeenRev    crm.Rev        // the latest revision that any client has seen
	recoveryAttempts map[DiskID]int // recovery attempts for refused or cloned disks
	failure          error          // the failure that ends the run
}

// partLimits sets how catch-ups are split into frames and into base transactions. A simulated cluster has
// few records, so both limits are lower than in production. Zero selects the production default.
type partLimits struct {
	size  int // bytes per frame
	items int // items per transaction
}

func (s *rngSet) partLimits() partLimits {
	r := s.For("parts")
	return partLimits{size: 150 + r.IntN(1000), items: 1 + r.IntN(5)}
}

func newSimulation(seed uint64, dir string, o Options) *simulation {
	sched, rngs, t := &scheduler{}, newRNGSet(seed), newTrace(o.Trace)
	sim := &simulation{
		opts:             o,
		scheduler:        sched,
		rngs:             rngs,
		trace:            t,
		net:              newNetwork(sched, rngs, t),
		dir:              dir,
		counts:           map[string]int{},
		recoveryAttempts: map[DiskID]int{},
		history:          &History{Nodes: map[crm.NodeID]Site{}, CopiedAt: map[DiskID]time.Duration{}},
	}
	sim.raftLog, sim.workload = &raftLog{sim: sim}, &workload{sim: sim, screens: map[screenKey][]Screen{}}
	return sim
}

// addNodes creates the nodes of a cluster of the given size, and their directories. Node IDs match those
// that bootstrap assigns.
func (sim *simulation) addNodes(size clusterSize) error {
	for i := range size.masters {
		m := &masterNode{server: server{node: sim.newNode(masterName(i), crm.NodeID(i+1), headOffice, auth.RoleMaster)}}
		sim.masters = append(sim.masters, m)
	}
	for i := range size.replicas {
		b := &branchNode{node: sim.newNode(replicaName(i), crm.NodeID(size.masters+i+1), replicaName(i), auth.RoleReplica)}
		b.diskID = DiskID{Node: b.id}
		sim.branches = append(sim.branches, b)
	}
	for _, n := range sim.nodes() {
		sim.history.Nodes[n.id] = Site{n.name, n.site, string(n.role)}
		if err := os.MkdirAll(n.dir, 0o700); err != nil {
			return err
		}
	}
	return nil
}

func (sim *simulation) newNode(name string, id crm.NodeID, site string, role auth.Role) *node {
	n := &node{sim: sim, name: name, id: id, site: site, role: role, dir: filepath.Join(sim.dir, name)}
	n.disk = &disk{n: n, rand: sim.rngs.For("disk " + name)}
	return n
}

func (sim *simulation) nodes() (out []*node) {
	for _, m := range sim.masters {
		out = append(out, m.node)
	}
	for _, b := range sim.branches {
		out = append(out, b.node)
	}
	return out
}

// node returns the node with the name, or nil. Clones have their own names.
func (sim *simulation) node(name string) *node {
	for _, n := range sim.nodes() {
		if n.name == name {
			return n
		}
	}
	return nil
}

func (sim *simulation) masterOf(n *node) *masterNode {
	i := slices.IndexFunc(sim.masters, func(m *masterNode) bool { return m.node == n })
	if i < 0 {
		return nil
	}
	return sim.masters[i]
}

func (sim *simulation) branchOf(n *node) *branchNode {
	i := slices.IndexFunc(sim.branches, func(b *branchNode) bool { return b.node == n })
	if i < 0 {
		return nil
	}
	return sim.branches[i]
}

// fail ends the run with an error, unless it has already failed.
func (sim *simulation) fail(format string, args ...any) {
	if sim.failure == nil {
		sim.failure = fmt.Errorf("%s: %w", formatTime(sim.scheduler.now), fmt.Errorf(format, args...))
	}
}

// check runs the incremental invariant checks on the latest history event of kind k.
func (sim *simulation) check(k eventKind) {
	if sim.model == nil || sim.failure != nil {
		return
	}
	if err := checkLatest(sim.history, k); err != nil {
		sim.fail("%w", err)
	}
}

// count increments an event counter.
func (sim *simulation) count(event string) { sim.counts[event]++ }

// recordRefusal records that the masters refused a disk.
func (sim *simulation) recordRefusal(d DiskID, c crm.Code) {
	for _, r := range sim.history.Refusals {
		if r.Disk == d && r.Code == c && r.LiftedAt == 0 {
			return
		}
	}
	sim.count("error refused disk: " + string(c))
	sim.history.Refusals = append(sim.history.Refusals, Refusal{At: sim.scheduler.now, Disk: d, Code: c})
}

// start starts a node that is down.
func (sim *simulation) start(n *node) {
	if n.up {
		return
	}
	var err error
	n.run(func() {
		if m := sim.masterOf(n); m != nil {
			err = m.start()
		} else {
			err = sim.branchOf(n).start()
		}
	})
	if err != nil {
		sim.count("error start: " + string(crm.CodeOf(err)))
		sim.trace.Addf(sim.scheduler.now, n.name, "failed to start: %s", crm.CodeOf(err))
		sim.startFailed(n, err)
	}
}

// startFailed schedules another start if the node's disk is full. Any other error fails the run.
func (sim *simulation) startFailed(n *node, err error) {
	if crm.CodeOf(err) != crm.CodeDiskFull {
		sim.fail("%s failed to start: %w", n.name, err)
		return
	}
	sim.startLater(n)
}

// startLater restarts an exited process after a delay, as a supervisor would.
func (sim *simulation) startLater(n *node) {
	sim.scheduler.After(randomBetween(sim.rngs.For("supervisor"), time.Second, 5*time.Second), func() {
		if b := sim.branchOf(n); b == nil || !b.retired {
			sim.start(n)
		}
	})
}

// crash ends a node's process immediately. The simulated disk determines which writes survive. If kill is
// set, only the process dies and its peers see the connections close; otherwise the machine loses power.
func (sim *simulation) crash(n *node, reason string, kill bool) {
	if !n.up && !n.disk.dead {
		return // already down, and not crashing during startup
	}
	n.up, n.stopReason = false, reason
	n.generation++
	n.tracef("crashes because of %s", reason)
	sim.count("crash " + reason)
	n.disk.dead = true
	sim.close(n, false)
	if err := n.disk.applyCrash(); err != nil {
		sim.fail("%s: %w", n.name, err)
	}
	sim.net.DropNode(n.name, kill)
	sim.raftLog.ScheduleLeaderCheck()
}

// close closes a node's files. Errors fail the run only if the shutdown is orderly.
func (sim *simulation) close(n *node, orderly bool) {
	var err error
	if m := sim.masterOf(n); m != nil {
		err = m.stop(orderly)
	} else {
		err = sim.branchOf(n).stop()
	}
	if err != nil && orderly {
		sim.fail("%s failed to stop: %w", n.name, err)
	}
}

// trimAt returns a trim up to rev, with the revision after which each running replica needs everything. This
// is the lower of its cursor and its minPendingSeenRev as logged up to index.
func (sim *simulation) trimAt(rev crm.Rev, index uint64) Trim {
	t := Trim{At: sim.scheduler.now, Rev: rev, Needs: map[crm.NodeID]crm.Rev{}, CopiesNeed: map[crm.NodeID]crm.Rev{}}
	for _, b := range sim.branches {
		need := b.position.Rev
		if !b.up || b.position.Timeline != sim.model.ID || need == 0 {
			continue
		}
		if low := sim.model.nodes[b.id].minPendingSeenRevAt(index); low > 0 {
			need = min(need, low)
		}
		if sim.refusalCode(b.diskID) == "" && b.diskID == (DiskID{Node: b.id}) {
			t.Needs[b.id] = need
		} else {
			t.CopiesNeed[b.id] = need
		}
	}
	return t
}

// run advances virtual time to until, or stops at a failure.
func (sim *simulation) run(until time.Duration) {
	for sim.failure == nil && sim.scheduler.RunNext(until) {
	}
}

// converge advances virtual time by at most limit, and reports whether all nodes converged.
func (sim *simulation) converge(limit time.Duration) bool {
	for until := sim.scheduler.now + limit; sim.failure == nil && sim.scheduler.now < until; {
		if sim.divergence() == "" {
			return true
		}
		sim.run(sim.scheduler.now + 500*time.Millisecond)
	}
	return sim.failure == nil && sim.divergence() == ""
}

// divergence describes what has not converged yet, or returns "".
func (sim *simulation) divergence() string {
	last := uint64(len(sim.raftLog.entries))
	if sim.raftLog.leader == nil {
		return "there is no leader"
	}
	if sim.model != nil && sim.model.clusterVersion < sim.clusterVersion {
		return fmt.Sprintf("the log has cluster version %d, not %d", sim.model.clusterVersion, sim.clusterVersion)
	}
	head := sim.raftLog.leader.fsm.Head()
	for _, m := range sim.masters {
		switch {
		case !m.up:
			return m.name + " is down"
		case m.fsm.Applied() != last:
			return fmt.Sprintf("%s has committed entry %d of %d", m.name, m.fsm.Applied(), last)
		case len(m.author.queue) > 0:
			return m.name + " has an edit in flight"
		}
	}
	for _, b := range sim.branches {
		if reason := b.divergence(sim.raftLog.leader.timeline(), head); reason != "" && !b.retired {
			return b.name + " " + reason
		}
	}
	return ""
}

func (b *branchNode) divergence(timeline uint64, head crm.Rev) string {
	if !b.up {
		return "is down"
	}
	switch s := b.rep.Status(); {
	case b.position.Timeline != timeline || b.position.Rev != head || s.Cursor != head:
		return fmt.Sprintf("is at rev %d of timeline %d, not at %d of %d", b.position.Rev, b.position.Timeline, head, timeline)
	case s.Outbox.Entries > 0:
		return fmt.Sprintf("has %d edits pending", s.Outbox.Entries)
	case b.isCorrupt() || len(s.Diverged) > 0:
		return "has unrepaired damage"
	case b.purgePending:
		return "has a purge pending"
	}
	return ""
}

// finish closes all nodes and removes their files.
func (sim *simulation) finish() error {
	for _, n := range sim.nodes() {
		n.up = false
		n.generation++
		n.disk.dead = true
		sim.close(n, false)
	}
	return os.RemoveAll(sim.dir)
}
