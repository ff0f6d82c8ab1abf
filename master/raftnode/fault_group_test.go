package raftnode

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/master/raftlog"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
	"github.com/tradepost-crm/tradepost/test/edittest"
	"github.com/tradepost-crm/tradepost/test/fsmtest"
	"github.com/tradepost-crm/tradepost/test/raftfault"
)

// A faultGroup is a raftGroup with fault-injecting disks and connections, whose masters crash and restart
// while workers write.
type faultGroup struct {
	*raftGroup
	rng               *rand.Rand
	disks             map[int]*raftfault.Disk
	injectors         map[int]*raftfault.Injector
	handledFailures   map[int]int // number of each master's failures already handled
	releaseStallFuncs map[int]func()
	workers           []*worker
	corruptNode       int // the master whose log is corrupt, or 0

	mu   sync.Mutex // protects live
	live map[int]*Node
}

// faultOptions configures a faultGroup.
type faultOptions struct {
	seed uint64
	edit func(n int, c *Config) // may be nil
}

// newFaultGroup bootstraps three voters and creates three workers, each with its own node ID and record.
func newFaultGroup(t *testing.T, o faultOptions) *faultGroup {
	t.Helper()
	g := &faultGroup{
		rng:               rand.New(rand.NewPCG(o.seed, 9)),
		disks:             map[int]*raftfault.Disk{},
		injectors:         map[int]*raftfault.Injector{},
		handledFailures:   map[int]int{},
		releaseStallFuncs: map[int]func(){},
		live:              map[int]*Node{},
	}
	g.raftGroup = newRaftGroup(t, 3, func(n int, c *Config) {
		if g.disks[n] == nil {
			g.disks[n], g.injectors[n] = raftfault.NewDisk(), raftfault.NewInjector()
		}
		c.Dial, c.Listen = g.injectors[n].Wrap(c.Dial, c.Listen)
		c.OpenLog = func(string) (raftlog.Store, error) { return g.disks[n].Open(c.Fatal) }
		c.CheckpointInterval = time.Second
		if o.edit != nil {
			o.edit(n, c)
		}
	})
	for n, l := range g.nodes {
		g.live[n] = l.Node
	}
	admin := edittest.FirstWriter()
	for i := range 3 {
		g.mustPropose(fsmtest.Push(admin, admin.Mutation(edittest.CreateOp(crm.EntityNode, map[crm.FieldID]crm.Value{
			crm.NodeSite: crm.TextValue("hq"), crm.NodeRole: crm.ChoiceValue("master"), crm.NodeStatus: crm.ChoiceValue("active")}))))
		c := &worker{Writer: &edittest.Writer{Node: crm.NodeID(i + 2), Incarnation: 1}, revs: map[crm.Seq]crm.Rev{}}
		g.mustPropose(fsm.AdmitEntry{Node: c.Node, Nonce: [16]byte{byte(i + 1)}})
		create := edittest.CreateOp(crm.EntitySite, map[crm.FieldID]crm.Value{
			crm.SiteName: crm.TextValue(fmt.Sprint("site ", i)),
			crm.SiteCity: crm.TextValue("0"),
		})
		c.record = create.Record
		g.mustPropose(fsmtest.Push(c.Writer, c.Mutation(create)))
		g.workers = append(g.workers, c)
	}
	return g
}

// A worker is a writer that increments a counter in its own record.
type worker struct {
	*edittest.Writer
	record crm.RecordID
	revs   map[crm.Seq]crm.Rev // revisions of acknowledged edits; 0 for a duplicate
}

// write commits the next counter value, retrying on any master until it succeeds or ctx ends.
func (c *worker) write(ctx context.Context, g *faultGroup) error {
	raw := c.Mutation(edittest.PatchOp(crm.EntitySite, c.record, crm.SiteCity, crm.TextValue(fmt.Sprint(c.Seq+1))))
	push := fsmtest.Push(c.Writer, raw)
	for ctx.Err() == nil {
		for _, l := range g.candidates() {
			attemptCtx, cancel := context.WithTimeout(ctx, 3*time.Second)
			d, _, err := l.Propose(attemptCtx, push)
			cancel()
			if err == nil {
				return c.recordAck(d)
			}
			if code := crm.CodeOf(err); !errors.Is(err, syncserver.ErrOutcomeUnknown) && code != crm.CodeNoLeader && code != crm.CodeUnavailable {
				return fmt.Errorf("worker %d, edit %d: %w", c.Node, c.Seq, err)
			}
		}
		time.Sleep(50 * time.Millisecond)
	}
	return nil
}

func (c *worker) recordAck(d []fsm.MutationResult) error {
	if len(d) != 1 || d[0].Kind != crm.Accepted || d[0].Gap != 0 || d[0].Fork || d[0].Fenced != 0 {
		return fmt.Errorf("worker %d, edit %d: unexpected result %+v", c.Node, c.Seq, d)
	}
	c.revs[c.Seq] = d[0].Rev
	return nil
}

// candidates returns the running masters, leader first.
func (g *faultGroup) candidates() (list []*Node) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, n := range slices.Sorted(maps.Keys(g.live)) {
		if _, _, self := g.live[n].Leader(); self {
			list = append([]*Node{g.live[n]}, list...)
		} else {
			list = append(list, g.live[n])
		}
	}
	return list
}

// heavyLoadPause is the pause between a worker's edits in the tests of catching up under load.
func heavyLoadPause() time.Duration {
	if testing.Short() {
		return 200 * time.Millisecond
	}
	return 20 * time.Millisecond
}

// startWorkers runs all workers until stop is called. stop waits for them.
func (g *faultGroup) startWorkers(pause time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for _, c := range g.workers {
		wg.Go(func() {
			for ctx.Err() == nil {
				if err := c.write(ctx, g); err != nil {
					g.t.Error(err)
					return
				}
				time.Sleep(pause)
			}
		})
	}
	return sync.OnceFunc(func() {
		cancel()
		wg.Wait()
	})
}

func (g *faultGroup) running(n int) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.live[n] != nil
}

// crash kills a master's process, which discards uncommitted bbolt changes. If powerLoss is set, it also
// simulates a power failure, which loses unsynced log writes.
func (g *faultGroup) crash(n int, powerLoss bool) {
	if !g.running(n) {
		return
	}
	g.mu.Lock()
	delete(g.live, n)
	g.mu.Unlock()
	l := g.nodes[n]
	l.host.Crash()
	g.must(l.fsm.Discard())
	if g.rng.IntN(2) == 0 {
		g.disks[n].SetWriteError(syscall.EIO) // a stalled write never reaches the disk
	}
	close(g.disks[n].ProcessKilled)
	g.releaseStall(n)
	l.stop()
	g.disks[n].SetWriteError(nil)
	if powerLoss {
		g.disks[n].Crash(g.rng)
	}
	g.handledFailures[n] = len(l.failures())
}

// restart starts a master unless it is already running.
func (g *faultGroup) restart(n int) {
	if g.running(n) {
		return
	}
	if n == g.corruptNode && g.refusesToStart(n) {
		return
	}
	l := g.start(n)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.live[n] = l.Node
}

// refusesToStart reports whether a master refuses to start, as it should with corrupt files.
func (g *faultGroup) refusesToStart(n int) bool {
	g.t.Helper()
	l := g.nodes[n]
	l.host = l.host.Revive()
	node, err := Open(g.config(l))
	if err == nil {
		g.must(node.Close())
		l.host.Crash()
		return false
	}
	g.t.Logf("master %d: %v", n, err)
	if code := crm.CodeOf(err); code != CodeQuarantined && code != crm.CodeCorrupt {
		g.t.Errorf("a corrupt master refuses to start with code %q", code)
	}
	return true
}

func (g *faultGroup) releaseStall(n int) {
	if release := g.releaseStallFuncs[n]; release != nil {
		release()
		delete(g.releaseStallFuncs, n)
	}
}

// crashFailedMasters kills the masters that called Fatal, as a real process would exit.
func (g *faultGroup) crashFailedMasters() {
	g.t.Helper()
	for n, l := range g.nodes {
		for _, err := range l.failures()[g.handledFailures[n]:] {
			g.t.Logf("master %d: %v", n, err)
			if NeedsQuarantine(err) && n != g.corruptNode {
				g.t.Errorf("master %d quarantined healthy files: %v", n, err)
			}
			g.crash(n, g.rng.IntN(2) == 0)
		}
	}
}

// healAll clears all faults and starts every master.
func (g *faultGroup) healAll() {
	g.t.Helper()
	g.crashFailedMasters()
	g.net.HealAll()
	for n := range g.nodes {
		g.releaseStall(n)
		g.disks[n].SetWriteError(nil)
		g.injectors[n].SetWriteDelay(0)
		g.restart(n)
	}
}

// check verifies, after the faults are cleared, that the masters have the same state, that every
// acknowledged edit was applied, and that no edit was applied twice.
func (g *faultGroup) check(nodes ...int) {
	g.t.Helper()
	g.mustCreateTerritories(g.catchUp(edittest.FirstWriter()), 1, fmt.Sprint("calm at ", time.Now().UnixNano()))
	g.mustAgree(nodes...)
	for _, n := range nodes {
		g.checkNode(n)
	}
}

// catchUp moves the writer to its node's last committed sequence number.
func (g *faultGroup) catchUp(c *edittest.Writer) *edittest.Writer {
	g.t.Helper()
	g.waitFor("a leader that knows the first node", func() bool {
		return g.leader().DB().View(func(tx *store.Tx) error {
			st, _, err := tx.Node(c.Node)
			c.Seq, c.PrevHash = st.LastSeq, st.LastHash
			return err
		}) == nil
	})
	return c
}

func (g *faultGroup) checkNode(n int) {
	g.t.Helper()
	err := g.nodes[n].DB().View(func(tx *store.Tx) error {
		head, err := tx.Rev()
		if err != nil {
			return err
		}
		decided := crm.Rev(1) // the timeline entry
		for st, err := range tx.Nodes() {
			if err != nil {
				return err
			}
			decided += crm.Rev(st.LastSeq)
		}
		if head != decided {
			g.t.Errorf("master %d is at rev %d, but its nodes' sequence numbers add up to %d", n, head, decided)
		}
		return g.checkWorkers(tx, n)
	})
	if err != nil {
		g.t.Error(err)
	}
}

func (g *faultGroup) checkWorkers(tx *store.Tx, n int) error {
	g.t.Helper()
	nodeByRev := map[crm.Rev]crm.NodeID{}
	for _, c := range g.workers {
		st, _, err := tx.Node(c.Node)
		if err != nil {
			return err
		}
		rec, err := tx.Record(crm.EntitySite, c.record)
		if err != nil {
			return err
		}
		if got := rec.Value(crm.SiteCity).Str(); st.LastSeq > 1 && got != fmt.Sprint(st.LastSeq) {
			g.t.Errorf("master %d: worker %d counted to %s in %d edits", n, c.Node, got, st.LastSeq)
		}
		var last crm.Rev
		for _, seq := range slices.Sorted(maps.Keys(c.revs)) {
			rev := c.revs[seq]
			if seq > st.LastSeq {
				g.t.Errorf("master %d lacks edit %d of worker %d, which was acknowledged", n, seq, c.Node)
			}
			if other := nodeByRev[rev]; rev != 0 && (other != 0 || rev <= last) {
				g.t.Errorf("edit %d of worker %d was acknowledged as rev %d, after %d; worker %d has it too", seq, c.Node, rev, last, other)
			}
			nodeByRev[rev], last = c.Node, max(last, rev)
		}
	}
	return nil
}

// injectRandomFault injects one random network, disk or process fault, or clears one.
func (g *faultGroup) injectRandomFault() {
	cities := []string{"Frankfurt", "Paris", "Amsterdam"}
	n := g.rng.IntN(3) + 1
	a, b := cities[n-1], cities[n%3]
	switch g.rng.IntN(16) {
	case 0:
		g.must(g.net.Cut(a, b))
	case 1:
		g.must(g.net.CutOneWay(a, b))
	case 2:
		g.must(g.net.Isolate(a))
	case 3, 4, 5:
		g.net.HealAll()
	case 6:
		g.injectors[n].BreakConnections(g.rng)
	case 7:
		g.injectors[n].MakeHalfOpen()
	case 8:
		g.injectors[n].SetWriteDelay(time.Duration(g.rng.IntN(400)) * time.Millisecond)
	case 9:
		g.injectors[n].SetWriteDelay(0)
	case 10:
		if g.running(n) && g.releaseStallFuncs[n] == nil {
			g.releaseStallFuncs[n] = g.disks[n].Stall()
		}
	case 11:
		g.releaseStall(n)
	case 12:
		g.crash(n, g.rng.IntN(2) == 0)
	case 13:
		g.restart(n)
	case 14:
		if g.running(n) {
			g.disks[n].SetWriteError(syscall.EIO)
		}
	case 15:
		g.tryTransferLeadership(n)
	}
}

// tryTransferLeadership asks a master to transfer leadership. A failure is logged and does not fail the
// test.
func (g *faultGroup) tryTransferLeadership(n int) {
	g.mu.Lock()
	l := g.live[n]
	g.mu.Unlock()
	if l == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	if err := l.TransferLeadership(ctx, ""); err != nil {
		g.t.Logf("master %d: %v", n, err)
	}
}

func (g *faultGroup) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

// useShortLog makes a Raft node take frequent snapshots and keep few entries, so that a master that was
// offline needs a snapshot.
func useShortLog(c *Config) {
	c.TrailingLogs, c.SnapshotThreshold, c.SnapshotInterval = 8, 16, 2*time.Second
}
