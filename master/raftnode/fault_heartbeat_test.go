package raftnode

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/simnet"
)

// This test reproduces hashicorp/raft issue 695 with three bare Raft nodes. A leader is partitioned long
// enough to be replaced, and reconnects before its lease expires. It receives the new leader's heartbeat
// and then a proposal. With Raft's own transport, it logs the proposal under the new leader's term and
// diverges from the others. With our transport it does not.
func TestIssue695_NewTermHeartbeatIsSerialized(t *testing.T) {
	for _, useOurTransport := range []bool{false, true} {
		t.Run(fmt.Sprintf("ours=%v", useOurTransport), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { reproduce695(t, useOurTransport) })
		})
	}
}

func reproduce695(t *testing.T, useOurTransport bool) {
	net := simnet.New(simnet.Config{Matrix: wan.Uniform(10*time.Millisecond, "Oslo", "Bergen", "Turku")})
	defer net.Close()
	var nodes []*bareRaft
	for i, city := range []string{"Oslo", "Bergen", "Turku"} {
		n := newBareRaft(t, net.Host(city, fmt.Sprintf("m%d", i+1)), i+1, bareOptions{useOurTransport: useOurTransport, inFlight: 1})
		defer n.close(t)
		nodes = append(nodes, n)
	}
	old := nodes[0] // it has long timeouts, so its lease outlasts an election among the others; it is the first leader
	nodes[1].pauseElections()
	nodes[2].pauseElections()
	var servers []raft.Server
	for _, n := range nodes {
		servers = append(servers, raft.Server{ID: n.id, Address: n.addr})
	}
	if err := old.BootstrapCluster(raft.Configuration{Servers: servers}).Error(); err != nil {
		t.Fatal(err)
	}
	pollUntil(t, "the first leader", func() bool { return old.State() == raft.Leader })
	nodes[1].resumeElections()
	nodes[2].resumeElections()
	if err := old.Apply([]byte("before"), time.Second).Error(); err != nil {
		t.Fatal(err)
	}

	old.transport.hold() // delay RPCs to its main loop, but not heartbeats
	time.Sleep(100 * time.Millisecond)
	if err := net.Isolate("Oslo"); err != nil {
		t.Fatal(err)
	}
	pollUntil(t, "another leader", func() bool { return nodes[1].State() == raft.Leader || nodes[2].State() == raft.Leader })
	if old.State() != raft.Leader {
		t.Fatal("the old leader's lease expired, so the race cannot occur")
	}
	net.HealAll()
	pollUntil(t, "the heartbeat", func() bool { return old.heartbeatTerm() > 0 })
	late := old.Apply([]byte("late"), time.Second)
	time.Sleep(20 * time.Millisecond)
	old.transport.release()
	if err := late.Error(); err == nil {
		t.Error("the proposal to the old leader succeeded")
	}
	leader := nodes[1]
	if nodes[2].State() == raft.Leader {
		leader = nodes[2]
	}
	for _, s := range []string{"after", "more"} {
		if err := leader.Apply([]byte(s), time.Second).Error(); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(time.Second)
	got, want := old.state.applied(), leader.state.applied()
	if useOurTransport && !slices.Equal(got, want) {
		t.Errorf("the old leader applied %q, the new one %q", got, want)
	}
	if !useOurTransport && !slices.Contains(got, "late") {
		t.Errorf("the old leader applied %q, the new one %q: Raft's own transport no longer diverges, so our workaround can be removed", got, want)
	}
}

// pollUntil polls cond every millisecond for up to a virtual minute.
func pollUntil(t *testing.T, what string, cond func() bool) {
	t.Helper()
	for range 60000 {
		if cond() {
			return
		}
		time.Sleep(time.Millisecond)
	}
	t.Fatalf("timed out after a minute waiting for %s", what)
}

// A bareRaft is a plain hashicorp/raft node that optionally uses our transport.
type bareRaft struct {
	*raft.Raft
	id        raft.ServerID
	addr      raft.ServerAddress
	state     *recordingFSM
	log       *flakyLog
	transport *holdingTransport
	conf      raft.Config
}

// bareOptions configures a bareRaft.
type bareOptions struct {
	useOurTransport bool // use this package's transport instead of Raft's
	inFlight        int  // maximum RPCs in flight; 2 or more enables pipelining
}

func newBareRaft(t *testing.T, host *simnet.Host, n int, o bareOptions) *bareRaft {
	t.Helper()
	b := &bareRaft{id: raft.ServerID(fmt.Sprint(n)), addr: raft.ServerAddress(raftAddress(n)), state: &recordingFSM{}}
	lis, err := host.Listen("7400")
	if err != nil {
		t.Fatal(err)
	}
	cfg := Config{Address: string(b.addr), Dial: host.Dial}.withDefaults()
	transportConfig := &raft.NetworkTransportConfig{Stream: newPlainStream(t, cfg, lis), MaxPool: 3,
		MaxRPCsInFlight: o.inFlight, Timeout: rpcTimeout, Logger: newRaftLogger(cfg.Logger)}
	b.transport = &holdingTransport{out: make(chan raft.RPC), closed: make(chan struct{})}
	if o.useOurTransport {
		own := newTransport(transportConfig, func() {})
		b.transport.Transport = own
		defer func() { own.raft.Store(b.Raft) }()
	} else {
		b.transport.Transport = raft.NewNetworkTransportWithConfig(transportConfig)
	}
	b.transport.running.Go(b.transport.run)
	b.conf = *cfg.raftConfig()
	b.conf.LocalID, b.conf.Logger = b.id, newRaftLogger(cfg.Logger)
	b.conf.HeartbeatTimeout, b.conf.ElectionTimeout, b.conf.LeaderLeaseTimeout = 200*time.Millisecond, 200*time.Millisecond, 200*time.Millisecond
	if n == 1 {
		b.conf.HeartbeatTimeout, b.conf.ElectionTimeout, b.conf.LeaderLeaseTimeout = 3*time.Second, 3*time.Second, 3*time.Second
	}
	b.log = &flakyLog{InmemStore: raft.NewInmemStore()}
	if b.Raft, err = raft.NewRaft(&b.conf, b.state, b.log, b.log, raft.NewInmemSnapshotStore(), b.transport); err != nil {
		t.Fatal(err)
	}
	return b
}

// pauseElections stops a follower from starting an election until resumeElections is called.
func (b *bareRaft) pauseElections() { b.setTimeouts(time.Hour) }

func (b *bareRaft) resumeElections() { b.setTimeouts(200 * time.Millisecond) }

func (b *bareRaft) setTimeouts(d time.Duration) {
	c := b.ReloadableConfig()
	c.HeartbeatTimeout, c.ElectionTimeout = d, d
	if err := b.ReloadConfig(c); err != nil {
		panic(err)
	}
}

// heartbeatTerm returns the highest term in any heartbeat that the node has received.
func (b *bareRaft) heartbeatTerm() uint64 {
	b.transport.mu.Lock()
	defer b.transport.mu.Unlock()
	return b.transport.term
}

func (b *bareRaft) close(t *testing.T) {
	t.Helper()
	close(b.transport.closed)
	if err := b.Shutdown().Error(); err != nil {
		t.Error(err)
	}
	b.transport.running.Wait()
}

// holdingTransport is a transport that can hold back incoming and outgoing RPCs other than heartbeats.
type holdingTransport struct {
	raft.Transport
	out     chan raft.RPC
	closed  chan struct{}
	running sync.WaitGroup

	mu        sync.Mutex // protects the rest
	held      chan struct{}
	term      uint64
	pipelines []raft.AppendPipeline // see closePipelines
}

func (h *holdingTransport) Consumer() <-chan raft.RPC { return h.out }

func (h *holdingTransport) run() {
	for {
		var rpc raft.RPC
		select {
		case rpc = <-h.Transport.Consumer():
		case <-h.closed:
			return
		}
		h.running.Go(func() { h.forward(rpc) })
	}
}

func (h *holdingTransport) forward(rpc raft.RPC) {
	beat, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if ok = ok && isHeartbeat(beat); !ok {
		h.waitWhileHeld()
	}
	select {
	case h.out <- rpc:
	case <-h.closed:
		return
	}
	if ok {
		h.recordTerm(beat.Term)
	}
}

func isHeartbeat(a *raft.AppendEntriesRequest) bool {
	return a.PrevLogEntry == 0 && len(a.Entries) == 0 && a.LeaderCommitIndex == 0
}

func (h *holdingTransport) SetHeartbeatHandler(fast func(raft.RPC)) {
	h.Transport.SetHeartbeatHandler(func(rpc raft.RPC) {
		fast(rpc)
		h.recordTerm(rpc.Command.(*raft.AppendEntriesRequest).Term)
	})
}

func (h *holdingTransport) recordTerm(term uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.term = max(h.term, term)
}

func (h *holdingTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, a *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if !isHeartbeat(a) {
		h.waitWhileHeld()
	}
	return h.Transport.AppendEntries(id, to, a, resp)
}

func (h *holdingTransport) RequestPreVote(id raft.ServerID, to raft.ServerAddress, a *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return h.Transport.(raft.WithPreVote).RequestPreVote(id, to, a, resp)
}

func (h *holdingTransport) Close() error { return h.Transport.(raft.WithClose).Close() }

func (h *holdingTransport) hold() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.held = make(chan struct{})
}

func (h *holdingTransport) release() {
	h.mu.Lock()
	defer h.mu.Unlock()
	close(h.held)
	h.held = nil
}

func (h *holdingTransport) waitWhileHeld() {
	h.mu.Lock()
	held := h.held
	h.mu.Unlock()
	if held == nil {
		return
	}
	select {
	case <-held:
	case <-h.closed:
	}
}

// recordingFSM is an FSM that records the entries that it applies.
type recordingFSM struct {
	mu      sync.Mutex
	entries []string
}

func (w *recordingFSM) Apply(l *raft.Log) any {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.entries = append(w.entries, string(l.Data))
	return nil
}

func (w *recordingFSM) applied() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.entries)
}

func (w *recordingFSM) Snapshot() (raft.FSMSnapshot, error) { return localSnapshot{}, nil }
func (w *recordingFSM) Restore(io.ReadCloser) error         { return nil }

// A plainStream gives Raft bare connections. Its pipelines read and write at once, which a peer.Stream does not allow.
type plainStream struct {
	net.Listener
	cfg Config
	ctx context.Context // ends the dialed connections
}

func newPlainStream(t *testing.T, cfg Config, lis net.Listener) plainStream {
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	return plainStream{lis, cfg, ctx}
}

func (s plainStream) Addr() net.Addr { return address(s.cfg.Address) }

func (s plainStream) Dial(addr raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	c, err := s.cfg.Dial(s.ctx, string(addr))
	if err == nil {
		context.AfterFunc(s.ctx, func() { c.Close() })
	}
	return c, err
}
