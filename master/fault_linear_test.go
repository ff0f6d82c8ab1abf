package master

import (
	"cmp"
	"context"
	"errors"
	flags "flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/raftlog"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/edittest"
	"github.com/tradepost-crm/tradepost/test/raftfault"
)

var seed = flags.Uint64("seed", 1, "seed of the consistency test histories")

var porcupineOps = flags.Int("porcupine-ops", 4000, "number of operations in each consistency test history")

// Clients read and write one field of several records on three masters, during partitions, one-way
// partitions, broken and half-open connections, stalled disks, crashes and leader changes. Reads at level
// leader must be linearizable, as checked by porcupine. A session must read its own writes and never go
// backward. A bounded read must not be staler than requested.
func TestReads_MeetConsistencyLevels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ops := *porcupineOps
		if testing.Short() {
			ops = min(ops, 1200)
		}
		h := runClients(t, *seed, ops, false)
		if res := h.linearizable(30 * time.Second); res != porcupine.Ok {
			t.Errorf("porcupine result = %s, want Ok", res)
		}
		for _, err := range h.violations() {
			t.Error(err)
		}
		h.report(t, ops)
	})
}

// With all reads served from local state regardless of the requested level, every checker must report a
// violation.
func TestReads_TheCheckersCanFail(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: runs a second history, only to test the checkers")
	}
	synctest.Test(t, func(t *testing.T) {
		h := runClients(t, *seed, min(*porcupineOps, 1500), true)
		if res := h.linearizable(30 * time.Second); res != porcupine.Illegal {
			t.Errorf("porcupine result for stale reads = %s, want Illegal", res)
		}
		found := map[crm.Level]int{}
		for _, err := range h.violations() {
			if b, ok := errors.AsType[*violation](err); ok {
				found[b.level]++
			}
		}
		if found[crm.Session] == 0 || found[crm.Bounded] == 0 {
			t.Errorf("violations = %v, want session and bounded violations", found)
		}
	})
}

// A clientOp is one client operation. call and ret are ticks of a shared counter, which orders all events.
type clientOp struct {
	client         int
	record         int
	value          string // written or read
	level          crm.Level
	call, ret      int64
	startedAt      time.Time
	endedAt        time.Time
	rev            crm.Rev // revision of the value
	outcomeUnknown bool    // a write that may or may not have happened
	minRev         crm.Rev // for a session read, the minimum revision that it must see
	freshness      crm.Freshness
}

// levelWrite is the pseudo-level of a write operation.
const levelWrite crm.Level = "write"

// maxStale is the staleness limit of bounded reads.
const maxStale = 3 * time.Second

// A history records all client operations.
type history struct {
	tick atomic.Int64

	mu     sync.Mutex // protects the rest
	ops    []clientOp
	failed map[crm.Level]int // operations that failed without effect
	faults map[string]int
}

func (h *history) add(v clientOp) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops = append(h.ops, v)
}

func (h *history) fail(l crm.Level) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.failed[l]++
}

// A registerInput is an operation on registerModel: a read or write of one record's field.
type registerInput struct {
	record int
	write  bool
	value  string
}

var registerModel = porcupine.Model{
	Partition: func(all []porcupine.Operation) (parts [][]porcupine.Operation) {
		byRecord := map[int][]porcupine.Operation{}
		for _, op := range all {
			r := op.Input.(registerInput).record
			byRecord[r] = append(byRecord[r], op)
		}
		for _, ops := range byRecord {
			parts = append(parts, ops)
		}
		return parts
	},
	Init: func() any { return firstValue },
	Step: func(state, input, output any) (bool, any) {
		if in := input.(registerInput); in.write {
			return true, in.value
		}
		return output == state, state
	},
	DescribeOperation: func(input, output any) string { return fmt.Sprintf("%+v -> %v", input, output) },
}

// linearizable checks the writes and the reads at level leader with porcupine. A write with an unknown
// outcome may take effect at any time after its call, or never, which is equivalent to taking effect last.
func (h *history) linearizable(timeout time.Duration) porcupine.CheckResult {
	var ops []porcupine.Operation
	for _, v := range h.ops {
		input := registerInput{v.record, v.level == levelWrite, v.value}
		op := porcupine.Operation{ClientId: v.client, Call: v.call, Return: v.ret, Output: v.value, Input: input}
		if v.outcomeUnknown {
			op.Return = math.MaxInt64
		}
		if v.level == levelWrite || v.level == crm.Leader {
			ops = append(ops, op)
		}
	}
	return porcupine.CheckOperationsTimeout(registerModel, ops, timeout)
}

// A violation is a read that was staler than its consistency level allows.
type violation struct {
	clientOp
	reason string
}

func (b *violation) Error() string {
	return fmt.Sprintf("a read of level %s by client %d at %s saw rev %d, and in record %d %q of rev %d: %s",
		b.level, b.client, b.startedAt.Format("05.000"), b.freshness.Rev, b.record, b.value, b.rev, b.reason)
}

// violations returns the violations of all guarantees other than linearizability.
func (h *history) violations() (found []error) {
	revs := h.revs()
	highestRev := map[int]crm.Rev{} // by client: the highest revision that its session has seen
	ordered := slices.Clone(h.ops)
	slices.SortFunc(ordered, func(a, b clientOp) int { return cmp.Compare(a.ret, b.ret) })
	for _, v := range ordered {
		if v.level == levelWrite {
			continue
		}
		for _, rev := range revs[v.record] {
			if v.rev < rev && rev <= v.freshness.Rev {
				found = append(found, &violation{v, fmt.Sprintf("missed a write to that record at rev %d", rev)})
			}
		}
		if v.level == crm.Session {
			if minRev := max(v.minRev, highestRev[v.client]); v.freshness.Rev < minRev {
				found = append(found, &violation{v, fmt.Sprintf("its session was at rev %d", minRev)})
			}
			highestRev[v.client] = max(highestRev[v.client], v.freshness.Rev)
		}
		if v.level == crm.Bounded {
			found = append(found, h.missedWrites(v, revs)...)
		}
	}
	return found
}

// revs returns, by record, the revisions of the values that were read. It ignores write receipts, whose
// revision may be later if the value was already overwritten.
func (h *history) revs() map[int][]crm.Rev {
	out := map[int][]crm.Rev{}
	for _, v := range h.ops {
		if v.level != levelWrite && !slices.Contains(out[v.record], v.rev) {
			out[v.record] = append(out[v.record], v.rev)
		}
	}
	return out
}

// missedWrites returns a violation for each write that a bounded read should have seen but missed.
func (h *history) missedWrites(read clientOp, revs map[int][]crm.Rev) (found []error) {
	for _, w := range h.ops {
		if w.level == levelWrite && w.rev > read.freshness.Rev && w.endedAt.Before(read.startedAt.Add(-maxStale)) && slices.Contains(revs[w.record], w.rev) {
			found = append(found, &violation{read, fmt.Sprintf("%q of rev %d was written by %s", w.value, w.rev, w.endedAt.Format("05.000"))})
		}
	}
	return found
}

func (h *history) report(t *testing.T, ops int) {
	t.Helper()
	n, unknown := map[crm.Level]int{}, 0
	for _, v := range h.ops {
		n[v.level]++
		if v.outcomeUnknown {
			unknown++
		}
	}
	t.Logf("operations %v, %d writes of unknown outcome; failed %v; faults %v", n, unknown, h.failed, h.faults)
	for _, l := range []crm.Level{levelWrite, crm.Leader, crm.Session, crm.Bounded} {
		if n[l] < ops/50 {
			t.Errorf("only %d operations of level %s were checked", n[l], l)
		}
	}
}

// A faultCluster is a testCluster with fault-injecting disks and connections, and with records to read and
// write.
type faultCluster struct {
	*testCluster
	rng               *rand.Rand
	disks             map[int]*raftfault.Disk
	injectors         map[int]*raftfault.Injector
	releaseStallFuncs map[int]func()
	records           []crm.RecordID
	forceLocalReads   bool // serve all reads from local state

	mu   sync.Mutex // protects live
	live []*Master
}

const (
	faultRecords = 8
	firstValue   = "Fjord AS"
)

func newFaultCluster(t *testing.T, seed uint64) *faultCluster {
	r := &faultCluster{
		rng:               rand.New(rand.NewPCG(seed, 17)),
		disks:             map[int]*raftfault.Disk{},
		injectors:         map[int]*raftfault.Injector{},
		releaseStallFuncs: map[int]func(){},
	}
	r.testCluster = newTestCluster(t, 3, func(n int, c *Config) {
		if r.disks[n] == nil {
			r.disks[n], r.injectors[n] = raftfault.NewDisk(), raftfault.NewInjector()
		}
		fatal := c.Fatal
		c.tune = func(l *raftnode.Config) {
			l.Dial, l.Listen = r.injectors[n].Wrap(l.Dial, l.Listen)
			l.OpenLog = func(string) (raftlog.Store, error) { return r.disks[n].Open(func(error) {}) }
		}
		c.Fatal = func(err error) {
			t.Logf("master %d: %v", n, err)
			if raftnode.NeedsQuarantine(err) {
				t.Errorf("master %d quarantined healthy files: %v", n, err)
			}
			if fatal != nil {
				fatal(err)
			}
		}
	})
	for range faultRecords {
		id := newID()
		r.records = append(r.records, id)
		r.commit(r.leader(), createAccount(id, firstValue, "north"))
	}
	r.mayFail = true
	for _, m := range r.masters {
		r.awaitHead(m)
		r.live = append(r.live, m.Master)
	}
	return r
}

// anyMaster returns a random running master, or nil.
func (r *faultCluster) anyMaster(rng *rand.Rand) *Master {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.live) == 0 {
		return nil
	}
	return r.live[rng.IntN(len(r.live))]
}

// runClients runs a cluster and clients for ops operations, and returns the history.
func runClients(t *testing.T, seed uint64, ops int, stale bool) *history {
	t.Helper()
	r := newFaultCluster(t, seed)
	r.forceLocalReads = stale
	h := &history{failed: map[crm.Level]int{}, faults: map[string]int{}}
	var remaining atomic.Int64
	remaining.Store(int64(ops))
	var clients sync.WaitGroup
	done := make(chan struct{})
	for i := range 8 {
		c := &client{n: i, r: r, h: h, rng: rand.New(rand.NewPCG(seed, uint64(i)))}
		clients.Go(func() {
			for remaining.Add(-1) >= 0 {
				c.runRandomOp()
				time.Sleep(time.Duration(c.rng.IntN(200)) * time.Millisecond)
			}
		})
	}
	go func() {
		clients.Wait()
		close(done)
	}()
	for {
		select {
		case <-done:
			r.healAll()
			return h
		case <-time.After(time.Duration(200+r.rng.IntN(2000)) * time.Millisecond):
			if stale {
				r.partitionFollower()
			} else {
				r.injectRandomFault(h)
			}
		}
	}
}

// A client sends each read or write to a random master.
type client struct {
	n       int
	r       *faultCluster
	h       *history
	rng     *rand.Rand
	writes  int
	session crm.SessionToken // its session token
}

func (c *client) runRandomOp() {
	m := c.r.anyMaster(c.rng)
	if m == nil {
		return
	}
	v := clientOp{client: c.n, record: c.rng.IntN(faultRecords), startedAt: time.Now()}
	ctx, cancel := context.WithTimeout(context.Background(), 4*time.Second)
	defer cancel()
	v.call = c.h.tick.Add(1)
	switch n := c.rng.IntN(10); {
	case n < 4:
		c.write(ctx, m, v)
	case n < 7:
		c.read(ctx, m, v, crm.Consistency{Level: crm.Leader})
	case n < 9:
		v.minRev = c.session.Rev
		c.read(ctx, m, v, crm.Consistency{Level: crm.Session, Session: c.session})
	default:
		c.read(ctx, m, v, crm.Consistency{Level: crm.Bounded, MaxStale: maxStale})
	}
}

func (c *client) write(ctx context.Context, m *Master, v clientOp) {
	c.writes++
	v.level, v.value = levelWrite, fmt.Sprintf("%d by %d", c.writes, c.n)
	rename := edittest.PatchOp(entityAccount, c.r.records[v.record], accountName, crm.TextValue(v.value))
	got, err := m.Commit(ctx, crm.Request{Actor: "client", Intent: "test", Ops: []crm.Op{rename}})
	v.ret, v.endedAt = c.h.tick.Add(1), time.Now()
	switch code := crm.CodeOf(err); {
	case err == nil && got.Outcome.Kind == crm.Accepted:
		v.rev = got.Outcome.Rev
		c.session.Rev = max(c.session.Rev, v.rev)
	case code == crm.CodeNoLeader, code == crm.CodeUnavailable, code == crm.CodeNotFound && got.Outcome == nil:
		c.h.fail(levelWrite)
		return // nothing was changed: there is no leader, or this master does not have the record yet
	default:
		v.outcomeUnknown = true
		if code != crm.CodeTimeout {
			c.r.t.Errorf("client %d: unexpected write outcome %+v, %v", c.n, got.Outcome, err)
		}
	}
	c.h.add(v)
}

func (c *client) read(ctx context.Context, m *Master, v clientOp, consistency crm.Consistency) {
	v.level = consistency.Level
	if c.r.forceLocalReads {
		consistency = crm.Consistency{Level: crm.Local}
	}
	var err error
	v.freshness, err = m.Read(ctx, consistency, func(rd *store.Reader) error {
		rec, err := rd.Record(entityAccount, c.r.records[v.record])
		if err != nil {
			return err
		}
		if rec == nil {
			return errors.New("the record is gone")
		}
		for _, cell := range rec.Cells {
			if cell.Field == accountName {
				v.value, v.rev = cell.Value.Str(), cell.Stamp.Rev
			}
		}
		return nil
	})
	v.ret, v.endedAt = c.h.tick.Add(1), time.Now()
	if err != nil {
		c.h.fail(v.level)
		return
	}
	if v.level == crm.Session {
		c.session.Timeline, c.session.Rev = v.freshness.Timeline, max(c.session.Rev, v.freshness.Rev)
	}
	c.h.add(v)
}

// injectRandomFault injects a random fault.
func (r *faultCluster) injectRandomFault(h *history) {
	r.crashFailedMasters()
	n := r.rng.IntN(3) + 1
	if r.rng.IntN(2) == 0 {
		for _, m := range r.masters { // faults on the leader matter most
			if !m.dead && m.Leading() {
				n = int(m.node)
			}
		}
	}
	m, a, b := r.masters[n-1], masterCities[n%3], masterCities[(n+1)%3]
	faults := []struct {
		name string
		do   func()
	}{
		{"cut", func() { r.must(r.net.Cut(a, b)) }},
		{"one-way cut", func() { r.must(r.net.CutOneWay(a, b)) }},
		{"isolation", func() { r.must(r.net.Isolate(a)) }},
		{"heal", r.net.HealAll},
		{"heal", r.net.HealAll},
		{"pause", func() { // delays its traffic and blocks its main loop on the disk, so a leader does not notice that it was replaced
			release := r.disks[n].Stall()
			r.must(r.net.Isolate(a))
			time.Sleep(time.Duration(r.rng.IntN(7000)) * time.Millisecond)
			r.net.HealAll()
			time.Sleep(time.Duration(r.rng.IntN(1000)) * time.Millisecond)
			release()
		}},
		{"crash", func() { r.crash(m) }},
		{"start", func() { r.restart(m) }},
		{"start", func() { r.restart(m) }},
		{"transfer", func() {
			if !m.dead && m.Leading() {
				ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
				defer cancel()
				_ = m.TransferLeader(ctx, "") // fails without a quorum; the clients check the result
			}
		}},
		{"drop", func() { r.injectors[n].BreakConnections(r.rng) }},
		{"silence", func() { r.injectors[n].MakeHalfOpen() }},
		{"stall", func() {
			if !m.dead && r.releaseStallFuncs[n] == nil {
				r.releaseStallFuncs[n] = r.disks[n].Stall()
			}
		}},
		{"release", func() { r.releaseStall(n) }},
	}
	f := faults[r.rng.IntN(len(faults))]
	h.faults[f.name]++
	f.do()
}

// partitionFollower partitions a follower for a while so that it falls behind.
func (r *faultCluster) partitionFollower() {
	r.must(r.net.Isolate(masterCities[int(r.follower().node)%3]))
	time.Sleep(3 * maxStale)
	r.net.HealAll()
}

func (r *faultCluster) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *faultCluster) releaseStall(n int) {
	if release := r.releaseStallFuncs[n]; release != nil {
		release()
		delete(r.releaseStallFuncs, n)
	}
}

// crash crashes a master and discards everything that was not committed or synced.
func (r *faultCluster) crash(m *testMaster) {
	if m.dead {
		return
	}
	n := int(m.node)
	r.mu.Lock()
	r.live = slices.DeleteFunc(r.live, func(l *Master) bool { return l == m.Master })
	r.mu.Unlock()
	m.crashed.Store(true)
	m.host.Crash()
	r.must(m.raftNode.FSM().Discard())
	close(r.disks[n].ProcessKilled)
	r.releaseStall(n)
	r.kill(m)
	r.disks[n].Crash(r.rng)
}

func (r *faultCluster) restart(m *testMaster) {
	if !m.dead {
		return
	}
	r.start(m, int(m.node))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.live = append(r.live, m.Master)
}

// crashFailedMasters crashes the masters that have called Fatal, as a real process would exit.
func (r *faultCluster) crashFailedMasters() {
	for _, m := range r.masters {
		if !m.dead && m.raftNode.Stopped() {
			r.crash(m)
		}
	}
}

func (r *faultCluster) healAll() {
	r.crashFailedMasters()
	r.net.HealAll()
	for _, m := range r.masters {
		r.releaseStall(int(m.node))
		r.restart(m)
	}
}
