package raftnode

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

const (
	// minElectionTimeout applies within one region. It is also the leader's lease, which Raft cannot change while it
	// runs, and which must not exceed the timeout.
	minElectionTimeout = 1500 * time.Millisecond
	// maxElectionTimeout keeps heartbeats, which are up to a fifth of the timeout apart, within the lease.
	maxElectionTimeout = 5 * time.Second
	// electionRoundTrips leaves time to connect, for both rounds of votes, and for retransmissions.
	electionRoundTrips = 20

	keptRoundTrips = 8 // for each master
	timingInterval = 2 * time.Second
)

// electionTimeout returns Raft's heartbeat and election timeout for the round-trip time to the farthest voter.
func electionTimeout(farthest time.Duration) time.Duration {
	timeout := (electionRoundTrips * farthest).Round(500 * time.Millisecond)
	return min(max(timeout, minElectionTimeout), maxElectionTimeout)
}

// roundTrips holds the durations of the latest TLS handshakes with each master. A handshake takes one round trip at
// both ends, so followers measure too, and without additional traffic.
type roundTrips struct {
	mu     sync.Mutex
	byNode map[crm.NodeID][]time.Duration
}

func (r *roundTrips) record(n crm.NodeID, took time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byNode == nil {
		r.byNode = map[crm.NodeID][]time.Duration{}
	}
	samples := append(r.byNode[n], took)
	r.byNode[n] = samples[max(0, len(samples)-keptRoundTrips):]
}

// farthest returns the longest round-trip time to one of the nodes, or 0 if none is known. A busy machine only makes
// a handshake slower, so each node counts with the fastest of at least two.
func (r *roundTrips) farthest(nodes []crm.NodeID) (longest time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range nodes {
		if samples := r.byNode[n]; len(samples) > 1 {
			longest = max(longest, slices.Min(samples))
		}
	}
	return longest
}

// timingLoop keeps Raft's timeouts proportional to the distance to the voters.
func (rn *Node) timingLoop(ctx context.Context) {
	for tick := time.Tick(timingInterval); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		farthest := rn.stream.roundTrips.farthest(rn.voters())
		config, timeout := rn.raft.ReloadableConfig(), electionTimeout(farthest)
		if timeout == config.ElectionTimeout {
			continue
		}
		config.HeartbeatTimeout, config.ElectionTimeout = timeout, timeout
		if err := rn.raft.ReloadConfig(config); err != nil {
			rn.cfg.Logger.Error("failed to change the election timeout", "timeout", timeout, "error", err)
			continue
		}
		rn.cfg.Logger.Info("changed the election timeout", "timeout", timeout, "round_trip", farthest)
	}
}
