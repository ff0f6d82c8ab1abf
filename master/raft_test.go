package master

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/simnet"
	"github.com/tradepost-crm/tradepost/store"
)

// A raftGroup is a set of Raft nodes on a simulated network, in a synctest bubble.
type raftGroup struct {
	t     *testing.T
	net   *simnet.Network
	edit  func(n int, cfg *raftNodeConfig)
	nodes map[int]*groupNode
}

// A groupNode is one Raft node and the state that survives its restarts.
type groupNode struct {
	*raftNode
	n    int
	dir  string
	disk *raft.InmemStore
	host *simnet.Host
	stop func()

	mu    sync.Mutex // protects fatal
	fatal []error
}

// newRaftGroup bootstraps a cluster with the given number of voters and waits for its timeline entry.
// edit, if not nil, modifies each node's configuration.
func newRaftGroup(t *testing.T, voters int, edit func(n int, cfg *raftNodeConfig)) *raftGroup {
	t.Helper()
	matrix, err := wan.World().Subset("Frankfurt", "Paris", "Amsterdam")
	if err != nil {
		t.Fatal(err)
	}
	w := &raftGroup{t: t, net: simnet.New(simnet.Config{Matrix: matrix}), edit: edit, nodes: map[int]*groupNode{}}
	t.Cleanup(func() { w.net.Close() })
	var servers []raft.Server
	for n := 1; n <= voters; n++ {
		w.start(n)
		servers = append(servers, raft.Server{ID: serverID(crm.NodeID(n)), Address: raft.ServerAddress(raftAddress(n))})
	}
	if err := w.nodes[1].bootstrap(servers); err != nil {
		t.Fatal(err)
	}
	w.mustPropose(TimelineEntry{Timeline: 7, Cluster: "c1", Node: 1, ReceivedMillis: 1000, Site: "hq", City: "Frankfurt", Country: "DE"})
	return w
}

func raftAddress(n int) string { return fmt.Sprintf("m%d:7400", n) }

// start starts or restarts a Raft node.
func (w *raftGroup) start(n int) *groupNode {
	w.t.Helper()
	l := w.nodes[n]
	if l == nil {
		l = &groupNode{n: n, dir: w.t.TempDir(), disk: raft.NewInmemStore()}
		l.host = w.net.Host([]string{"Frankfurt", "Paris", "Amsterdam"}[n%3], fmt.Sprintf("m%d", n))
		w.nodes[n] = l
	} else {
		l.host = l.host.Revive()
	}
	var err error
	if l.raftNode, err = openRaftNode(w.config(l)); err != nil {
		w.t.Fatal(err)
	}
	l.run(w.t)
	return l
}

func (w *raftGroup) config(l *groupNode) raftNodeConfig {
	n := l.n
	cfg := raftNodeConfig{Business: rule.Business{},
		Dir: l.dir, ID: serverID(crm.NodeID(n)), Address: raftAddress(n),
		Volatile: true, MemoryStore: l.disk, GrowBytes: 1 << 20,
		Listen: func() (net.Listener, error) { return l.host.Listen("7400") }, Dial: l.host.Dial, Fatal: l.recordFailure}
	if testing.Verbose() {
		cfg.Logger = slog.New(slog.NewTextHandler(w.t.Output(), nil)).With("node", n)
	}
	if w.edit != nil {
		w.edit(n, &cfg)
	}
	return cfg
}

func (l *groupNode) run(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { l.raftNode.run(ctx) })
	var once sync.Once
	l.stop = func() {
		once.Do(func() {
			cancel()
			running.Wait()
			if err := l.close(); err != nil {
				t.Errorf("close Raft node %d: %v", l.n, err)
			}
		})
	}
	t.Cleanup(l.stop)
}

func (l *groupNode) recordFailure(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fatal = append(l.fatal, err)
}

func (l *groupNode) failures() []error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fatal
}

// kill simulates a crash of a node's process.
func (w *raftGroup) kill(l *groupNode) {
	l.host.Crash()
	l.stop()
}

// waitFor waits up to a virtual minute for cond.
func (w *raftGroup) waitFor(what string, cond func() bool) {
	w.t.Helper()
	for range 6000 {
		if cond() {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	w.t.Fatalf("timed out after a minute waiting for %s", what)
}

// leader waits for a leader and returns it.
func (w *raftGroup) leader() (found *groupNode) {
	w.t.Helper()
	w.waitFor("a leader", func() bool {
		for _, l := range w.nodes {
			if _, _, self := l.leader(); self {
				found = l
				return true
			}
		}
		return false
	})
	return found
}

// mustPropose proposes an entry to the current leader, retrying until the outcome is known.
func (w *raftGroup) mustPropose(e Entry) []MutationResult {
	w.t.Helper()
	for range 100 {
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		results, _, err := w.leader().propose(ctx, e)
		cancel()
		if err == nil {
			return results
		}
		if c := crm.CodeOf(err); !errors.Is(err, errUnknownOutcome) && c != crm.CodeNoLeader {
			w.t.Fatal(err)
		}
	}
	w.t.Fatal("a hundred proposals have failed")
	return nil
}

// converge waits until the given nodes have committed the leader's latest revision and are idle.
func (w *raftGroup) converge(nodes ...int) {
	w.t.Helper()
	head := w.leader().evaluated()
	for _, n := range nodes {
		w.waitFor(fmt.Sprintf("rev %d at node %d", head, n), func() bool { return w.nodes[n].head() >= head })
	}
	time.Sleep(100 * time.Millisecond)
	synctest.Wait()
}

// stateHash returns the hash of a node's committed state.
func (w *raftGroup) stateHash(n int) (sum StateHash) {
	w.t.Helper()
	err := w.nodes[n].db().View(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		if err == nil {
			sum, err = hashState(tx, rev)
		}
		return err
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return sum
}

func (w *raftGroup) mustAgree(nodes ...int) {
	w.t.Helper()
	w.converge(nodes...)
	for _, n := range nodes[1:] {
		if got, want := w.stateHash(n), w.stateHash(nodes[0]); got != want {
			w.t.Errorf("node %d at rev %d has state hash %x, node %d at rev %d has %x", n, w.nodes[n].head(), got, nodes[0], w.nodes[nodes[0]].head(), want)
		}
	}
}

// A writer creates a node's mutations with consecutive sequence numbers.
type writer struct {
	node        crm.NodeID
	incarnation crm.Incarnation
	seq         crm.Seq
	prevHash    crm.ChainHash
	hlc         crm.HLC
}

func (c *writer) mutation(ops ...crm.Op) []byte {
	c.seq++
	c.hlc++
	raw := crm.AppendMutation(nil, &crm.Mutation{
		Node:        c.node,
		Incarnation: c.incarnation,
		Seq:         c.seq,
		Prev:        c.prevHash,
		HLC:         c.hlc,
		Actor:       "ana",
		Intent:      "test",
		Ops:         ops,
	})
	c.prevHash = crm.Chain(c.prevHash, raw)
	return raw
}

func (c *writer) push(raw ...[]byte) PushEntry {
	return PushEntry{Node: c.node, Incarnation: c.incarnation, ReceivedMillis: time.Now().UnixMilli(), Mutations: raw}
}

// firstWriter returns a writer for the master that the timeline entry creates.
func firstWriter() *writer { return &writer{node: 1, incarnation: 1} }

// territoryOp returns an op that creates a territory, which only masters may do.
func territoryOp(code string) crm.Op {
	return createOp(crm.EntityTerritory, map[crm.FieldID]crm.Value{crm.TerritoryCode: crm.TextValue(code), crm.TerritoryName: crm.TextValue(code)})
}

func createOp(e crm.EntityID, values map[crm.FieldID]crm.Value) crm.Op {
	op := crm.Op{Kind: crm.OpCreate, Entity: e, Record: crm.NewRecordID(time.Now(), rand.Reader)}
	for f, v := range values {
		op.Cells = append(op.Cells, crm.Input{Field: f, Value: v})
	}
	return op
}

func replicaOp(site string) crm.Op {
	return createOp(crm.EntityNode, map[crm.FieldID]crm.Value{
		crm.NodeSite:   crm.TextValue(site),
		crm.NodeRole:   crm.ChoiceValue("replica"),
		crm.NodeStatus: crm.ChoiceValue("active"),
	})
}

func (w *raftGroup) mustCreateTerritories(c *writer, n int, prefix string) {
	w.t.Helper()
	var raw [][]byte
	for i := range n {
		raw = append(raw, c.mutation(territoryOp(fmt.Sprintf("%s-%d", prefix, i))))
	}
	for i, d := range w.mustPropose(c.push(raw...)) {
		if d.Kind != crm.Accepted && !d.Duplicate {
			w.t.Fatalf("mutation %d of %s: %+v", i, prefix, d)
		}
	}
}

func TestRaftNode_MastersReachSameState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newRaftGroup(t, 3, nil)
		c := firstWriter()
		w.mustCreateTerritories(c, 10, "a")
		w.mustCreateTerritories(c, 5, "b")
		w.mustAgree(1, 2, 3)
		if got := w.nodes[2].head(); got != 16 {
			t.Errorf("head %d after the timeline and 15 decisions", got)
		}
		if err := w.leader().awaitReadIndex(t.Context()); err != nil {
			t.Errorf("verify on the leader: %v", err)
		}
		for _, l := range w.nodes {
			if _, _, self := l.leader(); self {
				continue
			}
			if _, _, err := l.propose(t.Context(), TrimEntry{1}); crm.CodeOf(err) != crm.CodeNoLeader {
				t.Errorf("propose on a follower: %v", err)
			}
			if err := l.awaitReadIndex(t.Context()); crm.CodeOf(err) != crm.CodeNoLeader {
				t.Errorf("verify on a follower: %v", err)
			}
		}
	})
}

func TestRaftNode_SurvivesLeaderFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newRaftGroup(t, 3, nil)
		c := firstWriter()
		w.mustCreateTerritories(c, 3, "before")
		old := w.leader()
		changed := w.nodes[old.n%3+1].leaderChanged()
		w.kill(old)
		w.mustCreateTerritories(c, 3, "after")
		<-changed
		if w.leader().n == old.n {
			t.Fatal("the killed node is still the leader")
		}
		w.start(old.n)
		w.mustAgree(1, 2, 3)
	})
}

func TestRaftNode_TransfersLeadershipAndChangesMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newRaftGroup(t, 3, nil)
		c := firstWriter()
		w.mustCreateTerritories(c, 3, "a")
		old := w.leader()
		to := old.n%3 + 1
		if err := old.transferLeadership(t.Context(), serverID(crm.NodeID(to))); err != nil {
			t.Fatal(err)
		}
		w.waitFor("the named master to lead", func() bool { return w.leader().n == to })
		w.start(4)
		if err := w.leader().addNonvoter(t.Context(), serverID(4), raftAddress(4)); err != nil {
			t.Fatal(err)
		}
		w.mustAgree(1, 2, 3, 4)
		if err := w.leader().addVoter(t.Context(), serverID(4), raftAddress(4)); err != nil {
			t.Fatal(err)
		}
		if err := w.leader().removeServer(t.Context(), serverID(crm.NodeID(old.n))); err != nil {
			t.Fatal(err)
		}
		servers, stale, err := w.leader().servers()
		if err != nil || stale || len(servers) != 3 {
			t.Errorf("servers %v, stale %v, error %v", servers, stale, err)
		}
		w.mustCreateTerritories(c, 2, "b")
		if err := w.leader().bootstrap(servers); crm.CodeOf(err) != crm.CodeExists {
			t.Errorf("bootstrap of a running cluster: %v", err)
		}
	})
}

// Other masters vote for a new voter only once they know of its promotion, and here one of them learns of
// it late.
func TestRaftNode_TransfersLeadershipToNewVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newRaftGroup(t, 3, nil)
		if w.leader().n != 2 {
			if err := w.leader().transferLeadership(t.Context(), serverID(2)); err != nil {
				t.Fatal(err)
			}
			w.waitFor("master 2 to lead", func() bool { return w.leader().n == 2 })
		}
		old := w.leader()
		w.start(4)
		if err := old.addNonvoter(t.Context(), serverID(4), raftAddress(4)); err != nil {
			t.Fatal(err)
		}
		w.mustAgree(1, 2, 3, 4)
		w.kill(w.nodes[1]) // so that every remaining vote is needed
		if err := w.net.Cut("Amsterdam", "Frankfurt"); err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(300*time.Millisecond, w.net.HealAll)
		go old.addVoter(t.Context(), serverID(4), raftAddress(4))
		w.waitFor("the leader to list the new voter", func() bool {
			servers, _, err := old.servers()
			return err == nil && servers[3].Suffrage == raft.Voter
		})
		if err := old.transferLeadership(t.Context(), serverID(4)); err != nil {
			t.Fatal(err)
		}
		w.waitFor("the new voter to lead", func() bool { return w.leader().n == 4 })
	})
}

func TestRaftNode_ReturnsErrorWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newRaftGroup(t, 3, nil)
		c := firstWriter()
		leader := w.leader()
		for n, l := range w.nodes {
			if n != leader.n {
				w.kill(l)
			}
		}
		lost := c.push(c.mutation(territoryOp("lost")))
		_, _, err := leader.propose(t.Context(), lost)
		if !errors.Is(err, errUnknownOutcome) || crm.CodeOf(err) != crm.CodeTimeout {
			t.Fatalf("propose without a majority: %v", err)
		}
		if _, stale, err := leader.servers(); err != nil || !stale {
			t.Errorf("servers without a leader: stale %v, error %v", stale, err)
		}
		for n := range w.nodes {
			if n != leader.n {
				w.start(n)
			}
		}
		if d := w.mustPropose(lost); d[0].Kind != crm.Accepted {
			t.Errorf("repeated proposal: got %+v, want accepted", d)
		}
		w.mustAgree(1, 2, 3)
		if rev := w.leader().head(); rev != 2 {
			t.Errorf("head %d: the repeat took effect twice", rev)
		}
	})
}

func TestRaftNode_ReplaysUncommittedEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newRaftGroup(t, 1, func(_ int, cfg *raftNodeConfig) { cfg.CommitEvery = time.Hour })
		c := firstWriter()
		l := w.nodes[1]
		w.mustCreateTerritories(c, 5, "kept")
		w.converge(1)
		l.fsm.mu.Lock()
		for l.fsm.uncommittedMutations == 0 {
			l.fsm.mu.Unlock()
			if _, _, err := l.propose(t.Context(), c.push(c.mutation(territoryOp(fmt.Sprint("lost-", c.seq))))); err != nil {
				t.Fatal(err)
			}
			l.fsm.mu.Lock() // the commit loop waits a virtual millisecond, so it has not run yet
		}
		want := l.evaluated()
		if err := l.fsm.tx.Rollback(); err != nil {
			t.Fatal(err)
		}
		l.fsm.tx, l.fsm.rev = nil, l.fsm.published().rev
		l.fsm.mu.Unlock()
		if l.head() >= want {
			t.Fatal("no uncommitted entry was discarded, so the test is ineffective")
		}
		w.kill(l)
		w.start(1)
		w.waitFor("the replay", func() bool { return w.nodes[1].head() == want })
	})
}

func TestRaftNode_InstallsSnapshotOnLaggingFollower(t *testing.T) {
	for _, volatile := range []bool{true, false} {
		t.Run(fmt.Sprint("volatile=", volatile), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { installSnapshot(t, volatile) })
		})
	}
}

func installSnapshot(t *testing.T, volatile bool) {
	w := newRaftGroup(t, 3, func(_ int, cfg *raftNodeConfig) {
		cfg.Volatile, cfg.TrailingLogs, cfg.SnapshotThreshold, cfg.SnapshotInterval = volatile, 2, 4, time.Second
	})
	c := firstWriter()
	w.mustCreateTerritories(c, 2, "early")
	lagging := w.nodes[w.leader().n%3+1]
	w.kill(lagging)
	for i := range 12 {
		w.mustCreateTerritories(c, 1, fmt.Sprint("missed-", i))
	}
	time.Sleep(5 * time.Second) // two snapshot intervals
	if firstIndex, err := w.leader().log.FirstIndex(); err != nil || firstIndex < 5 {
		t.Fatalf("the log starts at %d, error %v: nothing was truncated", firstIndex, err)
	}
	w.start(lagging.n)
	w.start(4)
	if err := w.leader().addVoter(t.Context(), serverID(4), raftAddress(4)); err != nil {
		t.Fatal(err)
	}
	w.mustCreateTerritories(c, 2, "late")
	w.mustAgree(1, 2, 3, 4)
	w.kill(w.nodes[4])
	w.start(4)
	w.mustCreateTerritories(c, 2, "latest")
	w.mustAgree(1, 2, 3, 4)
}

func TestRaftNode_HaltsDivergedMaster(t *testing.T) {
	for _, onLeader := range []bool{true, false} {
		t.Run(fmt.Sprintf("leader=%v", onLeader), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { haltDivergedMaster(t, onLeader) })
		})
	}
}

func haltDivergedMaster(t *testing.T, onLeader bool) {
	w := newRaftGroup(t, 3, nil)
	c := firstWriter()
	w.mustCreateTerritories(c, 3, "a")
	w.mustAgree(1, 2, 3)
	diverged := w.leader()
	if !onLeader {
		diverged = w.nodes[diverged.n%3+1]
	}
	w.mustCreateTerritories(c, 1, "b")
	time.Sleep(30 * time.Second) // let the masters compare equal states
	for n, l := range w.nodes {
		if errs := l.failures(); len(errs) > 0 {
			t.Fatalf("node %d failed although all states are equal: %v", n, errs)
		}
	}
	tamper(t, diverged)
	w.mustCreateTerritories(c, 1, "c")
	w.waitFor("the diverged master to halt", func() bool { return len(diverged.failures()) > 0 })
	head := diverged.head()
	if _, _, err := diverged.propose(t.Context(), TrimEntry{1}); onLeader && !errors.Is(err, errUnknownOutcome) && crm.CodeOf(err) != crm.CodeNoLeader {
		t.Errorf("propose on a halted leader: %v", err)
	}
	w.kill(diverged)
	w.mustCreateTerritories(c, 1, "d")
	time.Sleep(30 * time.Second)
	for n, l := range w.nodes {
		if errs := l.failures(); n != diverged.n && len(errs) > 0 {
			t.Errorf("healthy node %d failed: %v", n, errs)
		}
	}
	if len(diverged.failures()) != 1 || diverged.head() != head {
		t.Errorf("the diverged master failed with %v, head %d then %d", diverged.failures(), head, diverged.head())
	}
}

// tamper changes a record directly in the database, bypassing Raft.
func tamper(t *testing.T, l *groupNode) {
	t.Helper()
	err := l.db().Update(func(tx *store.Tx) error {
		for r, err := range tx.Scan(crm.EntitySite) {
			if err != nil {
				return err
			}
			r = r.Clone()
			r.Cells[0].Value = crm.TextValue("tampered")
			return tx.Put(r)
		}
		return errors.New("no site")
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestRaftNode_CallsObserver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		count := map[string]int{}
		record := func(what string) {
			mu.Lock()
			defer mu.Unlock()
			count[what]++
		}
		took := func(what string) func(time.Duration) { return func(time.Duration) { record(what) } }
		w := newRaftGroup(t, 1, func(_ int, cfg *raftNodeConfig) {
			cfg.Observe = observer{Commit: took("commit"), Append: took("append"), Apply: took("apply"), Decided: took("decided"),
				Batch:  func(_, mutations int) { record(fmt.Sprint("batch of ", mutations)) },
				Leader: func(id raft.ServerID) { record("leader " + string(id)) }}
		})
		w.mustCreateTerritories(firstWriter(), 3, "a")
		w.converge(1)
		mu.Lock()
		defer mu.Unlock()
		for _, what := range []string{"commit", "append", "apply", "decided", "batch of 3", "leader node-1"} {
			if count[what] == 0 {
				t.Errorf("%s was never observed: %v", what, count)
			}
		}
	})
}

func TestRaftNode_RejectsInvalidConfig(t *testing.T) {
	for item, edit := range map[string]func(*raftNodeConfig){
		"raft_timing": func(c *raftNodeConfig) { c.Preset = "galaxy" },
		"id":          func(c *raftNodeConfig) { c.ID = "m1" },
		"address":     func(c *raftNodeConfig) { c.Address = "" },
	} {
		cfg := raftNodeConfig{Dir: t.TempDir(), ID: serverID(1), Address: raftAddress(1)}
		edit(&cfg)
		if _, err := openRaftNode(cfg); crm.CodeOf(err) != crm.CodeInvalid {
			t.Errorf("%s: %v", item, err)
		}
	}
}

// This test runs one master on real files, in real time.
func TestRaftNode_WritesRealLog(t *testing.T) {
	cfg := raftNodeConfig{Dir: t.TempDir(), ID: serverID(1), Fatal: func(err error) { t.Error(err) }}
	cfg.Listen = func() (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") }
	cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	cfg.Address = "127.0.0.1:1" // a single voter is never dialed
	c := firstWriter()
	for round := range 2 {
		l := &groupNode{n: 1}
		var err error
		if l.raftNode, err = openRaftNode(cfg); err != nil {
			t.Fatal(err)
		}
		if round == 0 {
			err = l.bootstrap([]raft.Server{{ID: cfg.ID, Address: raft.ServerAddress(cfg.Address)}})
		}
		l.run(t)
		for elected := l.leaderChanged(); ; elected = l.leaderChanged() {
			if _, _, self := l.leader(); self {
				break
			}
			<-elected
		}
		if round == 0 && err == nil {
			_, _, err = l.propose(t.Context(), TimelineEntry{Timeline: 1, Cluster: "c", Node: 1, Site: "hq"})
		}
		if err != nil {
			t.Fatal(err)
		}
		d, _, err := l.propose(t.Context(), c.push(c.mutation(territoryOp(fmt.Sprint("t", round)))))
		if err != nil || d[0].Rev != crm.Rev(2+round) {
			t.Fatalf("round %d: %+v, %v", round, d, err)
		}
		if err := errors.Join(l.awaitReadIndex(t.Context()), l.waitRev(t.Context(), d[0].Rev)); err != nil {
			t.Fatal(err)
		}
		l.stop()
	}
}
