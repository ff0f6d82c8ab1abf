package raftnode

import (
	"context"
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
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
	"github.com/tradepost-crm/tradepost/test/edittest"
	"github.com/tradepost-crm/tradepost/test/fsmtest"
)

// A raftGroup is a set of Raft nodes on a simulated network, in a synctest bubble.
type raftGroup struct {
	t     *testing.T
	net   *simnet.Network
	edit  func(n int, cfg *Config)
	nodes map[int]*groupNode
}

// A groupNode is one Raft node and the state that survives its restarts.
type groupNode struct {
	*Node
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
func newRaftGroup(t *testing.T, voters int, edit func(n int, cfg *Config)) *raftGroup {
	t.Helper()
	matrix, err := wan.World().Subset("Frankfurt", "Paris", "Amsterdam")
	if err != nil {
		t.Fatal(err)
	}
	g := &raftGroup{t: t, net: simnet.New(simnet.Config{Matrix: matrix}), edit: edit, nodes: map[int]*groupNode{}}
	t.Cleanup(func() { g.net.Close() })
	var servers []raft.Server
	for n := 1; n <= voters; n++ {
		g.start(n)
		servers = append(servers, raft.Server{ID: ServerID(crm.NodeID(n)), Address: raft.ServerAddress(raftAddress(n))})
	}
	if err := g.nodes[1].Bootstrap(servers); err != nil {
		t.Fatal(err)
	}
	g.mustPropose(fsm.TimelineEntry{Timeline: 7, Cluster: "c1", Node: 1, ReceivedMillis: 1000, Site: "hq", City: "Frankfurt", Country: "DE"})
	return g
}

func raftAddress(n int) string { return fmt.Sprintf("m%d:7400", n) }

// start starts or restarts a Raft node.
func (g *raftGroup) start(n int) *groupNode {
	g.t.Helper()
	l := g.nodes[n]
	if l == nil {
		l = &groupNode{n: n, dir: g.t.TempDir(), disk: raft.NewInmemStore()}
		l.host = g.net.Host([]string{"Frankfurt", "Paris", "Amsterdam"}[n%3], fmt.Sprintf("m%d", n))
		g.nodes[n] = l
	} else {
		l.host = l.host.Revive()
	}
	var err error
	if l.Node, err = Open(g.config(l)); err != nil {
		g.t.Fatal(err)
	}
	l.run(g.t)
	return l
}

func (g *raftGroup) config(l *groupNode) Config {
	n := l.n
	cfg := Config{Business: rule.Business{},
		Dir: l.dir, ID: ServerID(crm.NodeID(n)), Address: raftAddress(n),
		Volatile: true, MemoryStore: l.disk, GrowBytes: 1 << 20,
		Listen: func() (net.Listener, error) { return l.host.Listen("7400") }, Dial: l.host.Dial, Fatal: l.recordFailure}
	if testing.Verbose() {
		cfg.Logger = slog.New(slog.NewTextHandler(g.t.Output(), nil)).With("node", n)
	}
	if g.edit != nil {
		g.edit(n, &cfg)
	}
	return cfg
}

func (l *groupNode) run(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = l.Node.Run(ctx) })
	var once sync.Once
	l.stop = func() {
		once.Do(func() {
			cancel()
			running.Wait()
			if err := l.Close(); err != nil {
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
func (g *raftGroup) kill(l *groupNode) {
	l.host.Crash()
	l.stop()
}

// waitFor waits up to a virtual minute for cond.
func (g *raftGroup) waitFor(what string, cond func() bool) {
	g.t.Helper()
	for range 6000 {
		if cond() {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	g.t.Fatalf("timed out after a minute waiting for %s", what)
}

// leader waits for a leader and returns it.
func (g *raftGroup) leader() (found *groupNode) {
	g.t.Helper()
	g.waitFor("a leader", func() bool {
		for _, l := range g.nodes {
			if _, _, self := l.Leader(); self {
				found = l
				return true
			}
		}
		return false
	})
	return found
}

// mustPropose proposes an entry to the current leader, retrying until the outcome is known.
func (g *raftGroup) mustPropose(e fsm.Entry) []fsm.MutationResult {
	g.t.Helper()
	for range 100 {
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		results, _, err := g.leader().Propose(ctx, e)
		cancel()
		if err == nil {
			return results
		}
		if c := crm.CodeOf(err); !errors.Is(err, syncserver.ErrOutcomeUnknown) && c != crm.CodeNoLeader {
			g.t.Fatal(err)
		}
	}
	g.t.Fatal("a hundred proposals have failed")
	return nil
}

// converge waits until the given nodes have committed the leader's latest revision and are idle.
func (g *raftGroup) converge(nodes ...int) {
	g.t.Helper()
	head := g.leader().Evaluated()
	for _, n := range nodes {
		g.waitFor(fmt.Sprintf("rev %d at node %d", head, n), func() bool { return g.nodes[n].Head() >= head })
	}
	time.Sleep(100 * time.Millisecond)
	synctest.Wait()
}

// stateHash returns the hash of a node's committed state.
func (g *raftGroup) stateHash(n int) (sum fsm.StateHash) {
	g.t.Helper()
	err := g.nodes[n].DB().View(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		if err == nil {
			sum, err = fsm.HashState(tx, rev)
		}
		return err
	})
	if err != nil {
		g.t.Fatal(err)
	}
	return sum
}

func (g *raftGroup) mustAgree(nodes ...int) {
	g.t.Helper()
	g.converge(nodes...)
	for _, n := range nodes[1:] {
		if got, want := g.stateHash(n), g.stateHash(nodes[0]); got != want {
			g.t.Errorf("node %d at rev %d has state hash %x, node %d at rev %d has %x", n, g.nodes[n].Head(), got, nodes[0], g.nodes[nodes[0]].Head(), want)
		}
	}
}

func (g *raftGroup) mustCreateTerritories(c *edittest.Writer, n int, prefix string) {
	g.t.Helper()
	var raw [][]byte
	for i := range n {
		raw = append(raw, c.Mutation(edittest.TerritoryOp(fmt.Sprintf("%s-%d", prefix, i))))
	}
	for i, d := range g.mustPropose(fsmtest.Push(c, raw...)) {
		if d.Kind != crm.Accepted && !d.Duplicate {
			g.t.Fatalf("mutation %d of %s: %+v", i, prefix, d)
		}
	}
}

func TestRaftNode_MastersReachSameState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 3, nil)
		c := edittest.FirstWriter()
		g.mustCreateTerritories(c, 10, "a")
		g.mustCreateTerritories(c, 5, "b")
		g.mustAgree(1, 2, 3)
		if got := g.nodes[2].Head(); got != 16 {
			t.Errorf("head %d after the timeline and 15 decisions", got)
		}
		if err := g.leader().AwaitReadIndex(t.Context()); err != nil {
			t.Errorf("verify on the leader: %v", err)
		}
		for _, l := range g.nodes {
			if _, _, self := l.Leader(); self {
				continue
			}
			if _, _, err := l.Propose(t.Context(), fsm.TrimEntry{Rev: 1}); crm.CodeOf(err) != crm.CodeNoLeader {
				t.Errorf("propose on a follower: %v", err)
			}
			if err := l.AwaitReadIndex(t.Context()); crm.CodeOf(err) != crm.CodeNoLeader {
				t.Errorf("verify on a follower: %v", err)
			}
		}
	})
}

func TestRaftNode_SurvivesLeaderFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 3, nil)
		c := edittest.FirstWriter()
		g.mustCreateTerritories(c, 3, "before")
		old := g.leader()
		changed := g.nodes[old.n%3+1].LeaderChanged()
		g.kill(old)
		g.mustCreateTerritories(c, 3, "after")
		<-changed
		if g.leader().n == old.n {
			t.Fatal("the killed node is still the leader")
		}
		g.start(old.n)
		g.mustAgree(1, 2, 3)
	})
}

func TestRaftNode_TransfersLeadershipAndChangesMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 3, nil)
		c := edittest.FirstWriter()
		g.mustCreateTerritories(c, 3, "a")
		old := g.leader()
		to := old.n%3 + 1
		if err := old.TransferLeadership(t.Context(), ServerID(crm.NodeID(to))); err != nil {
			t.Fatal(err)
		}
		g.waitFor("the named master to lead", func() bool { return g.leader().n == to })
		g.start(4)
		if err := g.leader().AddNonvoter(t.Context(), ServerID(4), raftAddress(4)); err != nil {
			t.Fatal(err)
		}
		g.mustAgree(1, 2, 3, 4)
		if err := g.leader().AddVoter(t.Context(), ServerID(4), raftAddress(4)); err != nil {
			t.Fatal(err)
		}
		if err := g.leader().RemoveServer(t.Context(), ServerID(crm.NodeID(old.n))); err != nil {
			t.Fatal(err)
		}
		servers, stale, err := g.leader().Servers()
		if err != nil || stale || len(servers) != 3 {
			t.Errorf("servers %v, stale %v, error %v", servers, stale, err)
		}
		g.mustCreateTerritories(c, 2, "b")
		if err := g.leader().Bootstrap(servers); crm.CodeOf(err) != crm.CodeExists {
			t.Errorf("bootstrap of a running cluster: %v", err)
		}
	})
}

// Other masters vote for a new voter only once they know of its promotion, and here one of them learns of
// it late.
func TestRaftNode_TransfersLeadershipToNewVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 3, nil)
		if g.leader().n != 2 {
			if err := g.leader().TransferLeadership(t.Context(), ServerID(2)); err != nil {
				t.Fatal(err)
			}
			g.waitFor("master 2 to lead", func() bool { return g.leader().n == 2 })
		}
		old := g.leader()
		g.start(4)
		if err := old.AddNonvoter(t.Context(), ServerID(4), raftAddress(4)); err != nil {
			t.Fatal(err)
		}
		g.mustAgree(1, 2, 3, 4)
		g.kill(g.nodes[1]) // so that every remaining vote is needed
		if err := g.net.Cut("Amsterdam", "Frankfurt"); err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(300*time.Millisecond, g.net.HealAll)
		go func() { _ = old.AddVoter(t.Context(), ServerID(4), raftAddress(4)) }()
		g.waitFor("the leader to list the new voter", func() bool {
			servers, _, err := old.Servers()
			return err == nil && servers[3].Suffrage == raft.Voter
		})
		if err := old.TransferLeadership(t.Context(), ServerID(4)); err != nil {
			t.Fatal(err)
		}
		g.waitFor("the new voter to lead", func() bool { return g.leader().n == 4 })
	})
}

func TestRaftNode_ReturnsErrorWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 3, nil)
		c := edittest.FirstWriter()
		leader := g.leader()
		for n, l := range g.nodes {
			if n != leader.n {
				g.kill(l)
			}
		}
		lost := fsmtest.Push(c, c.Mutation(edittest.TerritoryOp("lost")))
		_, _, err := leader.Propose(t.Context(), lost)
		if !errors.Is(err, syncserver.ErrOutcomeUnknown) || crm.CodeOf(err) != crm.CodeTimeout {
			t.Fatalf("propose without a majority: %v", err)
		}
		if _, stale, err := leader.Servers(); err != nil || !stale {
			t.Errorf("servers without a leader: stale %v, error %v", stale, err)
		}
		for n := range g.nodes {
			if n != leader.n {
				g.start(n)
			}
		}
		if d := g.mustPropose(lost); d[0].Kind != crm.Accepted {
			t.Errorf("repeated proposal: got %+v, want accepted", d)
		}
		g.mustAgree(1, 2, 3)
		if rev := g.leader().Head(); rev != 2 {
			t.Errorf("head %d: the repeat took effect twice", rev)
		}
	})
}

func TestRaftNode_ReplaysUncommittedEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 1, func(_ int, cfg *Config) { cfg.CommitEvery = time.Hour })
		c := edittest.FirstWriter()
		l := g.nodes[1]
		g.mustCreateTerritories(c, 5, "kept")
		g.converge(1)
		g.mustCreateTerritories(c, 1, "lost") // the commit loop waits a virtual millisecond, so it has not run yet
		want := l.Evaluated()
		if err := l.fsm.Discard(); err != nil {
			t.Fatal(err)
		}
		if l.Head() >= want {
			t.Fatal("no uncommitted entry was discarded, so the test is ineffective")
		}
		g.kill(l)
		g.start(1)
		g.waitFor("the replay", func() bool { return g.nodes[1].Head() == want })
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
	g := newRaftGroup(t, 3, func(_ int, cfg *Config) {
		cfg.Volatile, cfg.TrailingLogs, cfg.SnapshotThreshold, cfg.SnapshotInterval = volatile, 2, 4, time.Second
	})
	c := edittest.FirstWriter()
	g.mustCreateTerritories(c, 2, "early")
	lagging := g.nodes[g.leader().n%3+1]
	g.kill(lagging)
	for i := range 12 {
		g.mustCreateTerritories(c, 1, fmt.Sprint("missed-", i))
	}
	time.Sleep(5 * time.Second) // two snapshot intervals
	if firstIndex, err := g.leader().log.FirstIndex(); err != nil || firstIndex < 5 {
		t.Fatalf("the log starts at %d, error %v: nothing was truncated", firstIndex, err)
	}
	g.start(lagging.n)
	g.start(4)
	if err := g.leader().AddVoter(t.Context(), ServerID(4), raftAddress(4)); err != nil {
		t.Fatal(err)
	}
	g.mustCreateTerritories(c, 2, "late")
	g.mustAgree(1, 2, 3, 4)
	g.kill(g.nodes[4])
	g.start(4)
	g.mustCreateTerritories(c, 2, "latest")
	g.mustAgree(1, 2, 3, 4)
}

func TestRaftNode_HaltsDivergedMaster(t *testing.T) {
	for _, onLeader := range []bool{true, false} {
		t.Run(fmt.Sprintf("leader=%v", onLeader), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { haltDivergedMaster(t, onLeader) })
		})
	}
}

func haltDivergedMaster(t *testing.T, onLeader bool) {
	g := newRaftGroup(t, 3, nil)
	c := edittest.FirstWriter()
	g.mustCreateTerritories(c, 3, "a")
	g.mustAgree(1, 2, 3)
	diverged := g.leader()
	if !onLeader {
		diverged = g.nodes[diverged.n%3+1]
	}
	g.mustCreateTerritories(c, 1, "b")
	time.Sleep(30 * time.Second) // let the masters compare equal states
	for n, l := range g.nodes {
		if errs := l.failures(); len(errs) > 0 {
			t.Fatalf("node %d failed although all states are equal: %v", n, errs)
		}
	}
	tamper(t, diverged)
	g.mustCreateTerritories(c, 1, "c")
	g.waitFor("the diverged master to halt", func() bool { return len(diverged.failures()) > 0 })
	head := diverged.Head()
	_, _, err := diverged.Propose(t.Context(), fsm.TrimEntry{Rev: 1})
	if onLeader && !errors.Is(err, syncserver.ErrOutcomeUnknown) && crm.CodeOf(err) != crm.CodeNoLeader {
		t.Errorf("propose on a halted leader: %v", err)
	}
	g.kill(diverged)
	g.mustCreateTerritories(c, 1, "d")
	time.Sleep(30 * time.Second) // let the remaining masters compare their states
	for n, l := range g.nodes {
		if errs := l.failures(); n != diverged.n && len(errs) > 0 {
			t.Errorf("healthy node %d failed: %v", n, errs)
		}
	}
	if len(diverged.failures()) != 1 || diverged.Head() != head {
		t.Errorf("the diverged master failed with %v, head %d then %d", diverged.failures(), head, diverged.Head())
	}
}

// tamper changes a record directly in the database, bypassing Raft.
func tamper(t *testing.T, l *groupNode) {
	t.Helper()
	err := l.DB().Update(func(tx *store.Tx) error {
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
		g := newRaftGroup(t, 1, func(_ int, cfg *Config) {
			cfg.Observe = Observer{Commit: took("commit"), Append: took("append"), Apply: took("apply"), Decided: took("decided"),
				Batch:  func(_, mutations int) { record(fmt.Sprint("batch of ", mutations)) },
				Leader: func(id raft.ServerID) { record("leader " + string(id)) }}
		})
		g.mustCreateTerritories(edittest.FirstWriter(), 3, "a")
		g.converge(1)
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
	for item, edit := range map[string]func(*Config){
		"id":      func(c *Config) { c.ID = "m1" },
		"address": func(c *Config) { c.Address = "" },
	} {
		cfg := Config{Business: rule.Business{}, Dir: t.TempDir(), ID: ServerID(1), Address: raftAddress(1)}
		edit(&cfg)
		if _, err := Open(cfg); crm.CodeOf(err) != crm.CodeInvalid {
			t.Errorf("%s: %v", item, err)
		}
	}
}

// This test runs one master on real files, in real time.
func TestRaftNode_WritesRealLog(t *testing.T) {
	cfg := Config{Business: rule.Business{}, Dir: t.TempDir(), ID: ServerID(1), Fatal: func(err error) { t.Error(err) }}
	cfg.Listen = func() (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") }
	cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	cfg.Address = "127.0.0.1:1" // a single voter is never dialed
	c := edittest.FirstWriter()
	for round := range 2 {
		l := &groupNode{n: 1}
		var err error
		if l.Node, err = Open(cfg); err != nil {
			t.Fatal(err)
		}
		if round == 0 {
			err = l.Bootstrap([]raft.Server{{ID: cfg.ID, Address: raft.ServerAddress(cfg.Address)}})
		}
		l.run(t)
		for elected := l.LeaderChanged(); ; elected = l.LeaderChanged() {
			if _, _, self := l.Leader(); self {
				break
			}
			<-elected
		}
		if round == 0 && err == nil {
			_, _, err = l.Propose(t.Context(), fsm.TimelineEntry{Timeline: 1, Cluster: "c", Node: 1, Site: "hq"})
		}
		if err != nil {
			t.Fatal(err)
		}
		d, _, err := l.Propose(t.Context(), fsmtest.Push(c, c.Mutation(edittest.TerritoryOp(fmt.Sprint("t", round)))))
		if err != nil || d[0].Rev != crm.Rev(2+round) {
			t.Fatalf("round %d: %+v, %v", round, d, err)
		}
		if err := errors.Join(l.AwaitReadIndex(t.Context()), l.WaitRev(t.Context(), d[0].Rev)); err != nil {
			t.Fatal(err)
		}
		l.stop()
	}
}
