package raftnode

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/simnet"
	"github.com/tradepost-crm/tradepost/test/edittest"
	"github.com/tradepost-crm/tradepost/test/fsmtest"
)

// slowDown limits a city to 16 kbit/s with a round trip of 700 ms, and resets its connections every 20 to 40 s.
func (g *raftGroup) slowDown(city string) {
	if err := g.net.SetShape(city, simnet.Shape{Bandwidth: 2000, RTT: 700 * time.Millisecond}); err != nil {
		g.t.Fatal(err)
	}
	for i := range 120 {
		reset := time.AfterFunc(time.Duration(20+30*i+i*7%11)*time.Second, func() { _ = g.net.ResetSite(city) })
		g.t.Cleanup(func() { reset.Stop() })
	}
}

// Neither the snapshot nor the entry fits into one connection.
func TestRaftNode_ReplicatesOverASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		secure, installs := withTLS(t), &counter{}
		g := newRaftGroup(t, 1, func(n int, cfg *Config) {
			secure(n, cfg)
			cfg.TrailingLogs = 2
			if n == 2 {
				cfg.Observe.Snapshot = func(op string, _ time.Duration) {
					if op == "receive" { // it also takes its own, at a random time
						installs.add(1)
					}
				}
			}
		})
		c, leader := edittest.FirstWriter(), g.leader()
		for i := range 5 {
			g.mustCreateTerritories(c, 50, fmt.Sprint("early-", i, "-"))
		}
		if err := leader.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		g.slowDown("Amsterdam")
		follower := g.start(2)
		if err := leader.AddNonvoter(t.Context(), ServerID(2), raftAddress(2)); err != nil {
			t.Fatal(err)
		}
		await := func(what string) {
			t.Helper()
			g.converge(1)
			start := time.Now()
			for tick := time.Tick(time.Second); follower.Head() < leader.Head(); <-tick {
				if time.Since(start) > 10*time.Minute {
					t.Fatalf("%s did not arrive in 10 minutes", what)
				}
			}
			if t.Logf("%s took %v", what, time.Since(start)); time.Since(start) < 40*time.Second {
				t.Errorf("%s is too small for this test", what)
			}
		}
		await("the snapshot")
		var mutations [][]byte
		for i := range 10 {
			var ops []crm.Op
			for j := range 100 {
				ops = append(ops, edittest.TerritoryOp(fmt.Sprintf("late-%d-%030d", i, j)))
			}
			mutations = append(mutations, c.Mutation(ops...))
		}
		g.mustPropose(fsmtest.Push(c, mutations...))
		await("the entry")
		if g.mustAgree(1, 2); installs.value() != 1 {
			t.Errorf("got %d snapshots, want 1", installs.value())
		}
	})
}

// A voter does not wait for the rest of a snapshot while the others need its vote.
func TestRaftNode_ElectsALeaderDuringAnInterruptedSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 3, func(_ int, cfg *Config) { cfg.TrailingLogs = 2 })
		c, leader := edittest.FirstWriter(), g.leader()
		lagging := g.nodes[leader.n%3+1]
		g.kill(lagging)
		for i := range 5 {
			g.mustCreateTerritories(c, 1, fmt.Sprint("missed-", i))
		}
		if err := errors.Join(leader.raft.Snapshot().Error(), g.net.SetShape(city(lagging.n), simnet.Shape{Bandwidth: 8000})); err != nil {
			t.Fatal(err)
		}
		g.start(lagging.n)
		g.waitFor("a part of the snapshot", func() bool {
			info, err := os.Stat(filepath.Join(lagging.dir, "incoming.db"))
			return err == nil && info.Size() > 10_000
		})
		g.kill(leader)
		start := time.Now()
		if g.leader(); time.Since(start) > 15*time.Second {
			t.Errorf("the election took %v", time.Since(start))
		}
	})
}
