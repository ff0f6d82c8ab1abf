package master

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
	"github.com/tradepost-crm/tradepost/master/raftlog"
	"github.com/tradepost-crm/tradepost/store"
)

// A faultGroup is a raftGroup with fault-injecting disks and connections, whose masters crash and restart
// while workers write.
type faultGroup struct {
	*raftGroup
	rng               *rand.Rand
	disks             map[int]*faultDisk
	injectors         map[int]*faultInjector
	handledFailures   map[int]int // number of each master's failures already handled
	releaseStallFuncs map[int]func()
	workers           []*worker
	corruptNode       int // the master whose log is corrupt, or 0

	mu   sync.Mutex // protects live
	live map[int]*raftNode
}

// faultOptions configures a faultGroup.
type faultOptions struct {
	seed uint64
	edit func(n int, c *raftNodeConfig) // may be nil
}

// newFaultGroup bootstraps three voters and creates three workers, each with its own node ID and record.
func newFaultGroup(t *testing.T, o faultOptions) *faultGroup {
	t.Helper()
	w := &faultGroup{
		rng:               rand.New(rand.NewPCG(o.seed, 9)),
		disks:             map[int]*faultDisk{},
		injectors:         map[int]*faultInjector{},
		handledFailures:   map[int]int{},
		releaseStallFuncs: map[int]func(){},
		live:              map[int]*raftNode{},
	}
	w.raftGroup = newRaftGroup(t, 3, func(n int, c *raftNodeConfig) {
		if w.disks[n] == nil {
			w.disks[n], w.injectors[n] = newFaultDisk(), newFaultInjector()
		}
		w.injectors[n].install(c)
		c.OpenLog = func(string) (raftlog.Store, error) { return w.disks[n].open(c.Fatal) }
		c.CheckpointInterval = time.Second
		if o.edit != nil {
			o.edit(n, c)
		}
	})
	for n, l := range w.nodes {
		w.live[n] = l.raftNode
	}
	admin := &worker{writer: firstWriter()}
	for i := range 3 {
		w.mustPropose(admin.push(admin.mutation(createOp(crm.EntityNode, map[crm.FieldID]crm.Value{
			crm.NodeSite: crm.TextValue("hq"), crm.NodeRole: crm.ChoiceValue("master"), crm.NodeStatus: crm.ChoiceValue("active")}))))
		c := &worker{writer: &writer{node: crm.NodeID(i + 2), incarnation: 1}, revs: map[crm.Seq]crm.Rev{}}
		w.mustPropose(AdmitEntry{Node: c.node, Nonce: [16]byte{byte(i + 1)}})
		create := createOp(crm.EntitySite, map[crm.FieldID]crm.Value{crm.SiteName: crm.TextValue(fmt.Sprint("site ", i)), crm.SiteCity: crm.TextValue("0")})
		c.record = create.Record
		w.mustPropose(c.push(c.mutation(create)))
		w.workers = append(w.workers, c)
	}
	return w
}

// A worker is a writer that increments a counter in its own record.
type worker struct {
	*writer
	record crm.RecordID
	revs   map[crm.Seq]crm.Rev // revisions of acknowledged edits; 0 for a duplicate
}

// write commits the next counter value, retrying on any master until it succeeds or ctx ends.
func (c *worker) write(ctx context.Context, w *faultGroup) error {
	raw := c.mutation(patch(crm.EntitySite, c.record, crm.SiteCity, crm.TextValue(fmt.Sprint(c.seq+1))))
	push := c.push(raw)
	for ctx.Err() == nil {
		for _, l := range w.candidates() {
			attemptCtx, cancel := context.WithTimeout(ctx, 3*time.Second)
			d, _, err := l.propose(attemptCtx, push)
			cancel()
			if err == nil {
				return c.recordAck(d)
			}
			if code := crm.CodeOf(err); !errors.Is(err, errUnknownOutcome) && code != crm.CodeNoLeader && code != crm.CodeUnavailable {
				return fmt.Errorf("worker %d, edit %d: %w", c.node, c.seq, err)
			}
		}
		time.Sleep(50 * time.Millisecond)
	}
	return nil
}

func (c *worker) recordAck(d []MutationResult) error {
	if len(d) != 1 || d[0].Kind != crm.Accepted || d[0].Gap != 0 || d[0].Fork || d[0].Fenced != 0 {
		return fmt.Errorf("worker %d, edit %d: unexpected result %+v", c.node, c.seq, d)
	}
	c.revs[c.seq] = d[0].Rev
	return nil
}

// candidates returns the running masters, leader first.
func (w *faultGroup) candidates() (list []*raftNode) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, n := range slices.Sorted(maps.Keys(w.live)) {
		if _, _, self := w.live[n].leader(); self {
			list = append([]*raftNode{w.live[n]}, list...)
		} else {
			list = append(list, w.live[n])
		}
	}
	return list
}

// startWorkers runs all workers until stop is called. stop waits for them.
func (w *faultGroup) startWorkers(pause time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for _, c := range w.workers {
		wg.Go(func() {
			for ctx.Err() == nil {
				if err := c.write(ctx, w); err != nil {
					w.t.Error(err)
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

func (w *faultGroup) running(n int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.live[n] != nil
}

// crash kills a master's process, which discards uncommitted bbolt changes. If powerLoss is set, it also
// simulates a power failure, which loses unsynced log writes.
func (w *faultGroup) crash(n int, powerLoss bool) {
	if !w.running(n) {
		return
	}
	w.mu.Lock()
	delete(w.live, n)
	w.mu.Unlock()
	l := w.nodes[n]
	l.host.Crash()
	discardUncommitted(l.raftNode)
	if w.rng.IntN(2) == 0 {
		w.disks[n].setWriteError(syscall.EIO) // a stalled write never reaches the disk
	}
	close(w.disks[n].processKilled)
	w.releaseStall(n)
	l.stop()
	w.disks[n].setWriteError(nil)
	if powerLoss {
		w.disks[n].crash(w.rng)
	}
	w.handledFailures[n] = len(l.failures())
}

func discardUncommitted(l *raftNode) {
	l.fsm.mu.Lock()
	defer l.fsm.mu.Unlock()
	if l.fsm.haltErr == nil {
		l.fsm.haltErr = errHalted
	}
	if l.fsm.tx != nil {
		l.fsm.tx.Rollback()
		l.fsm.tx = nil
	}
}

// restart starts a master unless it is already running.
func (w *faultGroup) restart(n int) {
	if w.running(n) {
		return
	}
	if n == w.corruptNode && w.refusesToStart(n) {
		return
	}
	l := w.start(n)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.live[n] = l.raftNode
}

// refusesToStart reports whether a master refuses to start, as it should with corrupt files.
func (w *faultGroup) refusesToStart(n int) bool {
	w.t.Helper()
	l := w.nodes[n]
	l.host = l.host.Revive()
	node, err := openRaftNode(w.config(l))
	if err == nil {
		w.must(node.close())
		l.host.Crash()
		return false
	}
	w.t.Logf("master %d: %v", n, err)
	if code := crm.CodeOf(err); code != CodeQuarantined && code != crm.CodeCorrupt {
		w.t.Errorf("a corrupt master refuses to start with code %q", code)
	}
	return true
}

func (w *faultGroup) releaseStall(n int) {
	if release := w.releaseStallFuncs[n]; release != nil {
		release()
		delete(w.releaseStallFuncs, n)
	}
}

// crashFailedMasters kills the masters that called Fatal, as a real process would exit.
func (w *faultGroup) crashFailedMasters() {
	w.t.Helper()
	for n, l := range w.nodes {
		for _, err := range l.failures()[w.handledFailures[n]:] {
			w.t.Logf("master %d: %v", n, err)
			if needsQuarantine(err) && n != w.corruptNode {
				w.t.Errorf("master %d quarantined healthy files: %v", n, err)
			}
			w.crash(n, w.rng.IntN(2) == 0)
		}
	}
}

// healAll clears all faults and starts every master.
func (w *faultGroup) healAll() {
	w.t.Helper()
	w.crashFailedMasters()
	w.net.HealAll()
	for n := range w.nodes {
		w.releaseStall(n)
		w.disks[n].setWriteError(nil)
		w.injectors[n].setWriteDelay(0)
		w.restart(n)
	}
}

// check verifies, after the faults are cleared, that the masters have the same state, that every
// acknowledged edit was applied, and that no edit was applied twice.
func (w *faultGroup) check(nodes ...int) {
	w.t.Helper()
	w.mustCreateTerritories(firstWriter().catchUp(w), 1, fmt.Sprint("calm at ", time.Now().UnixNano()))
	w.mustAgree(nodes...)
	for _, n := range nodes {
		w.checkNode(n)
	}
}

// catchUp moves the writer to its node's last committed sequence number.
func (c *writer) catchUp(w *faultGroup) *writer {
	w.t.Helper()
	w.waitFor("a leader that knows the first node", func() bool {
		return w.leader().db().View(func(tx *store.Tx) error {
			st, _, err := tx.Node(c.node)
			c.seq, c.prevHash = st.LastSeq, st.LastHash
			return err
		}) == nil
	})
	return c
}

func (w *faultGroup) checkNode(n int) {
	w.t.Helper()
	err := w.nodes[n].db().View(func(tx *store.Tx) error {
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
			w.t.Errorf("master %d is at rev %d, but its nodes' sequence numbers add up to %d", n, head, decided)
		}
		return w.checkWorkers(tx, n)
	})
	if err != nil {
		w.t.Error(err)
	}
}

func (w *faultGroup) checkWorkers(tx *store.Tx, n int) error {
	w.t.Helper()
	nodeByRev := map[crm.Rev]crm.NodeID{}
	for _, c := range w.workers {
		st, _, err := tx.Node(c.node)
		if err != nil {
			return err
		}
		rec, err := tx.Record(crm.EntitySite, c.record)
		if err != nil {
			return err
		}
		if got := rec.Value(crm.SiteCity).Str(); st.LastSeq > 1 && got != fmt.Sprint(st.LastSeq) {
			w.t.Errorf("master %d: worker %d counted to %s in %d edits", n, c.node, got, st.LastSeq)
		}
		var last crm.Rev
		for _, seq := range slices.Sorted(maps.Keys(c.revs)) {
			rev := c.revs[seq]
			if seq > st.LastSeq {
				w.t.Errorf("master %d lacks edit %d of worker %d, which was acknowledged", n, seq, c.node)
			}
			if other := nodeByRev[rev]; rev != 0 && (other != 0 || rev <= last) {
				w.t.Errorf("edit %d of worker %d was acknowledged as rev %d, after %d; worker %d has it too", seq, c.node, rev, last, other)
			}
			nodeByRev[rev], last = c.node, max(last, rev)
		}
	}
	return nil
}

// injectRandomFault injects one random network, disk or process fault, or clears one.
func (w *faultGroup) injectRandomFault() {
	cities := []string{"Frankfurt", "Paris", "Amsterdam"}
	n := w.rng.IntN(3) + 1
	a, b := cities[n-1], cities[n%3]
	switch w.rng.IntN(16) {
	case 0:
		w.must(w.net.Cut(a, b))
	case 1:
		w.must(w.net.CutOneWay(a, b))
	case 2:
		w.must(w.net.Isolate(a))
	case 3, 4, 5:
		w.net.HealAll()
	case 6:
		w.injectors[n].breakConnections(w.rng)
	case 7:
		w.injectors[n].makeHalfOpen()
	case 8:
		w.injectors[n].setWriteDelay(time.Duration(w.rng.IntN(400)) * time.Millisecond)
	case 9:
		w.injectors[n].setWriteDelay(0)
	case 10:
		if w.running(n) && w.releaseStallFuncs[n] == nil {
			w.releaseStallFuncs[n] = w.disks[n].stall()
		}
	case 11:
		w.releaseStall(n)
	case 12:
		w.crash(n, w.rng.IntN(2) == 0)
	case 13:
		w.restart(n)
	case 14:
		if w.running(n) {
			w.disks[n].setWriteError(syscall.EIO)
		}
	case 15:
		w.tryTransferLeadership(n)
	}
}

// tryTransferLeadership asks a master to transfer leadership. A failure is logged and does not fail the
// test.
func (w *faultGroup) tryTransferLeadership(n int) {
	w.mu.Lock()
	l := w.live[n]
	w.mu.Unlock()
	if l == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	if err := l.transferLeadership(ctx, ""); err != nil {
		w.t.Logf("master %d: %v", n, err)
	}
}

func (w *faultGroup) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// useShortLog makes a Raft node take frequent snapshots and keep few entries, so that a master that was
// offline needs a snapshot.
func useShortLog(c *raftNodeConfig) {
	c.TrailingLogs, c.SnapshotThreshold, c.SnapshotInterval = 8, 16, 2*time.Second
}
