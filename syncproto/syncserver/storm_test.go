package syncserver_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"net"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A serverFixture is one server running real sessions, with stateless replicas that connect over pipes.
type serverFixture struct {
	*fixture
	srv         *syncserver.Server
	mu          chanMutex // protects fixture
	nodes       []auth.Identity
	refusal     refusalCounter
	offline     atomic.Bool   // the server is unreachable
	pushLatency time.Duration // latency of each push
}

// A chanMutex is a mutex whose waiters count as durably blocked in a synctest bubble.
type chanMutex chan struct{}

func (t chanMutex) Lock()   { t <- struct{}{} }
func (t chanMutex) Unlock() { <-t }

// A refusalCounter counts the server's refusals by error code.
type refusalCounter struct {
	mu     sync.Mutex // protects counts
	counts map[crm.Code]int
}

func (r *refusalCounter) count(c crm.Code) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.counts == nil {
		r.counts = map[crm.Code]int{}
	}
	r.counts[c]++
}

func (r *refusalCounter) get(c crm.Code) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.counts[c]
}

// Handshake evaluates a Hello as the leader does.
func (s *serverFixture) Handshake(_ context.Context, h *syncproto.Hello) (syncproto.Frame, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	st, err := s.srv.NodeStatus(h.Node)
	if err != nil {
		return nil, err
	}
	result := st.Evaluate(h)
	if result.AdmitReason == "" {
		return result.Answer, nil
	}
	s.admit(h.Node, result.AdmitReason, result.Admission)
	st, err = s.srv.NodeStatus(h.Node)
	return st.Welcome(), err
}

func (s *serverFixture) Submit(_ context.Context, sub syncserver.Submission) (syncserver.Reply, error) {
	time.Sleep(s.pushLatency)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.decide(sub)
}

func (s *serverFixture) Ask(context.Context, syncproto.AskKind) (*syncproto.Answer, error) {
	return &syncproto.Answer{Rev: s.fsm.Head()}, nil
}

// newServerFixture creates the given numbers of replicas and accounts. Every replica is granted all
// accounts.
func newServerFixture(t *testing.T, replicas, accounts int) *serverFixture {
	t.Helper()
	s := newServerFixtureOn(t, nil)
	for i := range replicas {
		s.addSite(fmt.Sprint("site-", i), "north")
	}
	for i := range accounts {
		s.commitAtMaster(inTerritory(s.account(fmt.Sprintf("account %d %s", i, strings.Repeat("x", 100))), "north"))
	}
	return s
}

// addSite creates a site that holds the territory, and registers a replica for it.
func (s *serverFixture) addSite(site, territory string) {
	s.t.Helper()
	createSite := s.create(crm.EntitySite, crm.SiteName, crm.TextValue(site),
		crm.SiteTerritories, crm.ChoicesValue(territory), crm.SiteHome, crm.TextValue(territory))
	createNode := s.create(crm.EntityNode, crm.NodeSite, crm.TextValue(site), crm.NodeRole, crm.ChoiceValue("replica"),
		crm.NodeStatus, crm.ChoiceValue("active"), crm.NodeProtocol, crm.IntegerValue(int64(syncproto.MaxVersion)))
	s.commitAtMaster(createSite, createNode)
	s.nodes = append(s.nodes, auth.Identity{Cluster: "c1", Role: auth.RoleReplica, Site: site, Node: uint32(int(branchNode) + 1 + len(s.nodes))})
}

// newServerFixtureOn returns a serverFixture without replicas, with the master's store on the given disk.
func newServerFixtureOn(t *testing.T, disk *store.Disk) *serverFixture {
	t.Helper()
	s := &serverFixture{fixture: newFixtureOn(t, disk), mu: make(chanMutex, 1)}
	s.srv = syncserver.New(syncserver.Config{Cluster: "c1", DB: s.fsm.DB(), Head: s.fsm.Head, Changed: s.fsm.Changed, Upstream: s,
		Leader: func() (crm.NodeID, bool) { return 1, true }, LeaderChanged: func() <-chan struct{} { return nil },
		OnProgress: func(crm.NodeID, crm.Rev, crm.Rev, int64) {},
		Now:        time.Now, Jitter: func(bound time.Duration) time.Duration { return bound / 2 },
		Observe: syncserver.Observer{Refused: s.refusal.count}})
	return s
}

// inTerritory puts a new account in a territory.
func inTerritory(op crm.Op, code string) crm.Op {
	op.Cells = append(op.Cells, crm.Input{Field: accTerritory, Value: crm.TextValue(code)})
	return op
}

// A testClient is a replica's end of a session.
type testClient struct {
	conn    *syncproto.Conn
	batches chan *syncproto.Batch // closed when the session ends
	welcome *syncproto.Welcome
}

// connectNew opens a session for a new replica and reads from it until ctx ends. It pushes edit
// immediately, if there is one.
func (s *serverFixture) connectNew(ctx context.Context, wg *sync.WaitGroup, id auth.Identity, edit []byte) (*testClient, error) {
	c, err := s.connectAt(ctx, wg, id, &syncproto.Hello{Bootstrap: true})
	if err == nil && edit != nil {
		err = c.conn.Send(push(1, edit))
	}
	return c, err
}

// connectAt opens a session for a replica at the position in h.
func (s *serverFixture) connectAt(ctx context.Context, wg *sync.WaitGroup, id auth.Identity, h *syncproto.Hello) (*testClient, error) {
	client, server := net.Pipe()
	wg.Go(func() {
		defer server.Close()
		s.srv.Serve(ctx, server, syncproto.NewConn(server), id)
	})
	c := &testClient{conn: syncproto.NewConn(client), batches: make(chan *syncproto.Batch)}
	h.ProtoMin, h.ProtoMax = syncproto.MinVersion, syncproto.MaxVersion
	h.Cluster, h.Node = "c1", crm.NodeID(id.Node)
	h.NextSeq, h.Sent = 1, time.Now().UnixMilli()
	if err := c.conn.Send(h); err != nil {
		return nil, err
	}
	f, err := c.conn.Receive()
	if err != nil {
		return nil, err
	}
	w, ok := f.(*syncproto.Welcome)
	if !ok {
		return nil, fmt.Errorf("answered with %s", f.Kind())
	}
	c.welcome = w
	wg.Go(func() { c.read(ctx) })
	return c, nil
}

func (c *testClient) read(ctx context.Context) {
	defer close(c.batches)
	defer c.conn.Close()
	for {
		f, err := c.conn.Receive()
		if err != nil {
			return
		}
		if b, ok := f.(*syncproto.Batch); ok {
			select {
			case c.batches <- b:
				_ = c.conn.Send(&syncproto.Applied{Batches: math.MaxUint64}) // if this fails, Receive fails too
			case <-ctx.Done():
				return
			}
		}
	}
}

// readUntil reads batches until a final one reaches rev.
func (c *testClient) readUntil(rev crm.Rev) (parts int, err error) {
	for b := range c.batches {
		parts++
		if b.Final && b.To >= rev {
			return parts, nil
		}
	}
	return parts, errors.New("the session ended")
}

var stormSize = flag.Int("storm", 60, "how many replicas reconnect at once in TestStorm; 500 need 1.5 GB")

// Many replicas reconnect at once, each far behind and with one edit. All catch up with bounded memory,
// and a connected replica keeps receiving new edits.
func TestStorm(t *testing.T) {
	if testing.Short() {
		t.Skip("measures wall-clock time")
	}
	defer debug.SetGCPercent(debug.SetGCPercent(100)) // the heap limit assumes the production GC setting
	const accounts = 2000
	replicas := *stormSize
	s := newServerFixture(t, replicas+1, accounts)
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	live, err := s.connectNew(ctx, &wg, s.nodes[replicas], nil)
	s.must(err)
	_, err = live.readUntil(s.fsm.Head())
	s.must(err)

	heap := watchHeap(ctx, &wg)
	before := heap.now()
	start := time.Now()
	head := s.fsm.Head()
	results := make(chan error, replicas)
	for i := range replicas {
		s.mu.Lock()
		edit := crm.AppendMutation(nil, &crm.Mutation{
			Node: crm.NodeID(s.nodes[i].Node), Incarnation: 1, Seq: 1,
			HLC: crm.NewHLC(s.clock.UnixMilli()), Actor: "x", Intent: "test",
			Ops: []crm.Op{inTerritory(s.account(fmt.Sprint("of replica ", i)), "north")},
		})
		s.mu.Unlock()
		wg.Go(func() {
			c, err := s.connectNew(ctx, &wg, s.nodes[i], edit)
			if err == nil {
				_, err = c.readUntil(head + crm.Rev(replicas))
			}
			results <- err
		})
	}
	var latencies []time.Duration
	for remaining := replicas; remaining > 0; {
		select {
		case err := <-results:
			s.must(err)
			remaining--
		default:
			latencies = append(latencies, s.measureLatency(live))
		}
	}
	took := time.Since(start)
	slices.Sort(latencies)
	runtime.GC()
	idleGrowth := int64(heap.now()) - int64(before)
	peakGrowth := int64(heap.peakSize()) - int64(before)
	median, slowest := latencies[len(latencies)/2], latencies[len(latencies)-1]
	t.Logf("%d replicas with %d records to fetch and one edit each: %v, "+
		"heap at most %d MiB more with garbage, %d MiB when all sessions are quiet (both ends are here); "+
		"%d edits seen by a live replica meanwhile, median %v, slowest %v",
		replicas, accounts, took.Round(time.Millisecond), peakGrowth>>20, idleGrowth>>20,
		len(latencies), median.Round(time.Microsecond), slowest.Round(time.Millisecond))
	if slowest > 10*time.Second {
		t.Errorf("a live replica waited %v for an edit", slowest)
	}
	if bound := int64(64<<20) + int64(replicas)*4<<20; peakGrowth > bound {
		t.Errorf("the heap grew by %d MiB, want at most %d", peakGrowth>>20, bound>>20)
	}
}

// measureLatency commits an edit and returns how long it takes to reach the replica.
func (s *serverFixture) measureLatency(c *testClient) time.Duration {
	s.t.Helper()
	s.mu.Lock()
	s.commitAtMaster(inTerritory(s.account("decided in the storm"), "north"))
	rev, start := s.fsm.Head(), time.Now()
	s.mu.Unlock()
	_, err := c.readUntil(rev)
	s.must(err)
	return time.Since(start)
}

// A heapWatch records the peak heap size.
type heapWatch struct {
	mu   sync.Mutex // protects peak
	peak uint64
}

func watchHeap(ctx context.Context, wg *sync.WaitGroup) *heapWatch {
	h := &heapWatch{}
	wg.Go(func() {
		tick := time.NewTicker(50 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
				n := h.now()
				h.mu.Lock()
				h.peak = max(h.peak, n)
				h.mu.Unlock()
			}
		}
	})
	return h
}

func (h *heapWatch) now() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

func (h *heapWatch) peakSize() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.peak
}
