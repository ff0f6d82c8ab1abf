package master

import (
	"fmt"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/simnet"
)

// TestIssue612_PipelinesWedgeAFollower provokes hashicorp/raft issue 612 itself,
// between three bare Rafts under load: the disk of a follower refuses a write
// now and then. With calls in a pipeline, which is Raft's default, the leader ends
// up waiting for itself: it sends the follower heartbeats and never another
// entry. With one call at a time, as ours has it, the follower catches up each
// time.
func TestIssue612_PipelinesWedgeAFollower(t *testing.T) {
	for _, inFlight := range []int{raft.DefaultMaxRPCsInFlight, 1} {
		t.Run(fmt.Sprintf("inFlight=%d", inFlight), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { provoke612(t, inFlight) })
		})
	}
}

func provoke612(t *testing.T, inFlight int) {
	net := simnet.New(simnet.Config{Matrix: wan.Uniform(10*time.Millisecond, "Oslo", "Bergen", "Turku")})
	defer net.Close()
	var nodes []*bareRaft
	var servers []raft.Server
	for i, city := range []string{"Oslo", "Bergen", "Turku"} {
		n := newBareRaft(t, net.Host(city, fmt.Sprintf("m%d", i+1)), i+1, bareOptions{inFlight: inFlight})
		defer n.close(t)
		nodes, servers = append(nodes, n), append(servers, raft.Server{ID: n.id, Address: n.addr})
	}
	leader, follower := nodes[0], nodes[1] // only the first stands for election
	nodes[1].pause()
	nodes[2].pause()
	if err := leader.BootstrapCluster(raft.Configuration{Servers: servers}).Error(); err != nil {
		t.Fatal(err)
	}
	until(t, "the leader", func() bool { return leader.State() == raft.Leader })
	defer leader.calls.abandon()

	const refusals = 40
	for i := range refusals {
		follower.log.refuse()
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
		if silent := time.Since(follower.LastContact()); silent > 5*time.Second {
			t.Errorf("the follower has heard nothing for %v: this is another fault", silent)
		}
		t.Logf("wedged by refused write %d", i+1)
		return
	}
	if inFlight > 1 {
		t.Errorf("%d refused writes did not wedge the follower: Raft's pipelines are mended, and ours may be used", refusals)
	}
}

// A stumblingLog refuses a write when it is told to, and takes the next.
type stumblingLog struct {
	*raft.InmemStore
	mu      sync.Mutex // protects refuses
	refuses bool
}

func (l *stumblingLog) refuse() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refuses = true
}

func (l *stumblingLog) StoreLogs(logs []*raft.Log) error {
	l.mu.Lock()
	refuses := l.refuses
	l.refuses = false
	l.mu.Unlock()
	if refuses {
		return syscall.EIO
	}
	return l.InmemStore.StoreLogs(logs)
}

func (l *stumblingLog) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// AppendEntriesPipeline keeps hold of the pipeline, because a wedged Raft cannot
// be shut down.
func (h *heldCalls) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := h.Transport.AppendEntriesPipeline(id, to)
	if err == nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.pipes = append(h.pipes, p)
	}
	return p, err
}

// abandon closes every pipeline from outside.
func (h *heldCalls) abandon() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range h.pipes {
		_ = p.Close() // a second time for most of them
	}
}
