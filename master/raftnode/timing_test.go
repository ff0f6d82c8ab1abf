package raftnode

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/simnet"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

func TestTiming_FollowsTheDistanceOfVoters(t *testing.T) {
	for rtt, want := range map[time.Duration]time.Duration{
		30 * time.Millisecond:  1500 * time.Millisecond,
		150 * time.Millisecond: 3 * time.Second,
		600 * time.Millisecond: 5 * time.Second,
	} {
		synctest.Test(t, func(t *testing.T) {
			g := newRaftGroup(t, 1, withTLS(t))
			first := g.leader()
			for n := 2; n <= 3; n++ {
				if err := g.net.SetShape(city(n), simnet.Shape{RTT: rtt}); err != nil {
					t.Fatal(err)
				}
				g.start(n)
				id := ServerID(crm.NodeID(n))
				if err := first.AddNonvoter(t.Context(), id, raftAddress(n)); err != nil {
					t.Fatal(err)
				}
				g.converge(1, n)
				if err := first.raft.AddVoter(id, raft.ServerAddress(raftAddress(n)), 0, 0).Error(); err != nil {
					t.Fatal(err)
				}
			}
			writer, term := edittest.FirstWriter(), first.Term()
			g.mustCreateTerritories(writer, 1, "before")
			<-time.After(30 * time.Second) // virtual time
			for n, l := range g.nodes {
				if got := l.raft.ReloadableConfig().ElectionTimeout; got != want || l.Term() != term {
					t.Errorf("%v apart: master %d has timeout %v in term %d, want %v in term %d", rtt, n, got, l.Term(), want, term)
				}
			}
			g.kill(first)
			start := time.Now()
			g.mustCreateTerritories(writer, 1, "after")
			t.Logf("%v apart: the next commit took %v", rtt, time.Since(start))
		})
	}
}

func TestRoundTrips_IgnoreSlowHandshakesAndOtherNodes(t *testing.T) {
	var r roundTrips
	for n, samples := range map[crm.NodeID][]time.Duration{1: {900, 5, 700}, 2: {800}, 3: {600, 600}} {
		for _, took := range samples {
			r.record(n, took)
		}
	}
	if got := r.farthest([]crm.NodeID{1, 2}); got != 5 {
		t.Errorf("got %d, want 5", got)
	}
}
