package raftnode

import (
	"fmt"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/simnet"
)

// This test reproduces hashicorp/raft issue 612 with three bare Raft nodes under load, where a follower's
// disk occasionally fails a write. With pipelining, which is Raft's default, the leader deadlocks and
// sends that follower only heartbeats. With one RPC at a time, as we configure it, the follower always
// catches up.
func TestIssue612_PipelinesWedgeAFollower(t *testing.T) {
	for _, inFlight := range []int{raft.DefaultMaxRPCsInFlight, 1} {
		t.Run(fmt.Sprintf("inFlight=%d", inFlight), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { reproduce612(t, inFlight) })
		})
	}
}

func reproduce612(t *testing.T, inFlight int) {
	net := simnet.New(simnet.Config{Matrix: wan.Uniform(10*time.Millisecond, "Oslo", "Bergen", "Turku")})
	defer net.Close()
	var nodes []*bareRaft
	var servers []raft.Server
	for i, city := range []string{"Oslo", "Bergen", "Turku"} {
		n := newBareRaft(t, net.Host(city, fmt.Sprintf("m%d", i+1)), i+1, bareOptions{inFlight: inFlight})
		defer n.close(t)
		nodes, servers = append(nodes, n), append(servers, raft.Server{ID: n.id, Address: n.addr})
	}
	leader, follower := nodes[0], nodes[1] // only the first node stands for election
	nodes[1].pauseElections()
	nodes[2].pauseElections()
	if err := leader.BootstrapCluster(raft.Configuration{Servers: servers}).Error(); err != nil {
		t.Fatal(err)
	}
	pollUntil(t, "the leader", func() bool { return leader.State() == raft.Leader })
	defer leader.transport.closePipelines()

	const failedWrites = 40
	for i := range failedWrites {
		follower.log.failNextWrite()
		for range 20 {
			leader.Apply([]byte("a word"), time.Second)
			time.Sleep(time.Millisecond)
		}
		time.Sleep(10 * time.Second)
		if follower.AppliedIndex() == leader.AppliedIndex() {
			continue
		}
		if inFlight == 1 {
			t.Fatalf("after %d refused writes the follower is at %d, the leader at %d", i+1, follower.AppliedIndex(), leader.AppliedIndex())
		}
		if sinceContact := time.Since(follower.LastContact()); sinceContact > 5*time.Second {
			t.Errorf("the follower has had no contact for %v, which is a different failure", sinceContact)
		}
		t.Logf("wedged by refused write %d", i+1)
		return
	}
	if inFlight > 1 {
		t.Errorf("%d refused writes did not wedge the follower: issue 612 appears to be fixed, so pipelining can be enabled", failedWrites)
	}
}

// A flakyLog fails one write on request.
type flakyLog struct {
	*raft.InmemStore
	mu       sync.Mutex // protects failNext
	failNext bool
}

func (l *flakyLog) failNextWrite() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failNext = true
}

func (l *flakyLog) StoreLogs(logs []*raft.Log) error {
	l.mu.Lock()
	failNext := l.failNext
	l.failNext = false
	l.mu.Unlock()
	if failNext {
		return syscall.EIO
	}
	return l.InmemStore.StoreLogs(logs)
}

func (l *flakyLog) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// AppendEntriesPipeline keeps a reference to the pipeline, because a deadlocked Raft cannot shut down
// until it is closed.
func (h *holdingTransport) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := h.Transport.AppendEntriesPipeline(id, to)
	if err == nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.pipelines = append(h.pipelines, p)
	}
	return p, err
}

// closePipelines closes every pipeline.
func (h *holdingTransport) closePipelines() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range h.pipelines {
		_ = p.Close() // most are already closed
	}
}
