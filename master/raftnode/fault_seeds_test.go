package raftnode

import (
	flags "flag"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

var (
	seed  = flags.Uint64("seed", 1, "first seed for the fault injection runs")
	seeds = flags.Int("seeds", 12, "number of fault injection runs")
)

// seedCount is -seeds, but at most 2 under -short.
func seedCount() int {
	if testing.Short() {
		return min(*seeds, 1)
	}
	return *seeds
}

// Three masters run through a random sequence of faults while three workers write: partitions, one-way
// partitions, broken, half-open and slow connections, stalled and failing disks, crashes with and without
// loss of unsynced data, and leader changes. Afterward all masters must have the same state, with every
// acknowledged edit applied once, and none may be quarantined.
func TestFaults_MastersConverge(t *testing.T) {
	for i := range seedCount() {
		n := *seed + uint64(i)
		t.Run(fmt.Sprintf("seed=%d", n), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runWithFaults(t, n) })
			if t.Failed() {
				t.Logf("reproduce with -seed %d -seeds 1", n)
			}
		})
	}
}

func runWithFaults(t *testing.T, n uint64) {
	g := newFaultGroup(t, faultOptions{seed: n, edit: func(_ int, c *Config) {
		if n%2 == 0 {
			useShortLog(c)
		}
	}})
	stop := g.startWorkers(400 * time.Millisecond)
	defer stop()
	for range 30 {
		time.Sleep(time.Duration(100+g.rng.IntN(3000)) * time.Millisecond)
		g.injectRandomFault()
		g.crashFailedMasters()
	}
	g.healAll()
	time.Sleep(20 * time.Second)
	g.healAll() // a disk that was stalled until now may have stopped another master
	stop()
	g.check(1, 2, 3)
	acknowledged := 0
	for _, c := range g.workers {
		acknowledged += len(c.revs)
	}
	if acknowledged == 0 {
		t.Error("nothing was acknowledged")
	}
	t.Logf("%d edits acknowledged", acknowledged)
}

// A random bit is flipped in one master's Raft log while workers write and another master catches up. The
// affected master stops, refuses to start, or never reads that byte. No other master is quarantined, and
// no acknowledged edit is lost.
func TestFaults_CorruptionDoesNotSpread(t *testing.T) {
	detected := 0
	for i := range seedCount() {
		n := *seed + uint64(i)
		t.Run(fmt.Sprintf("seed=%d", n), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if runWithCorruption(t, n) {
					detected++
				}
			})
			if t.Failed() {
				t.Logf("reproduce with -seed %d -seeds 1", n)
			}
		})
	}
	t.Logf("%d of %d were noticed", detected, seedCount())
	if detected == 0 && seedCount() >= 10 {
		t.Error("no corruption was detected")
	}
}

func runWithCorruption(t *testing.T, n uint64) (detected bool) {
	g := newFaultGroup(t, faultOptions{seed: n})
	bad := g.rng.IntN(3) + 1
	g.corruptNode = bad
	if g.rng.IntN(2) == 0 && g.leader().n != bad {
		g.must(g.leader().TransferLeadership(t.Context(), ServerID(crm.NodeID(bad))))
	}
	offline := 6 - bad - g.leader().n // the remaining one of masters 1, 2 and 3
	if g.leader().n == bad {
		offline = bad%3 + 1
	}
	g.crash(offline, true)
	stop := g.startWorkers(50 * time.Millisecond)
	defer stop()
	time.Sleep(5 * time.Second)
	if !g.disks[bad].FlipRandomBit(g.rng) {
		t.Fatal("the log is empty, so there is nothing to corrupt")
	}
	if g.rng.IntN(2) == 0 {
		g.crash(bad, false)
		g.restart(bad)
	}
	time.Sleep(time.Duration(g.rng.IntN(3000)) * time.Millisecond)
	g.restart(offline)
	for range 10 {
		time.Sleep(time.Second)
		g.crashFailedMasters()
	}
	stop()
	nodes := []int{1, 2, 3}
	if detected = !g.running(bad); detected {
		nodes = slices.DeleteFunc(nodes, func(n int) bool { return n == bad })
		delete(g.nodes, bad)
	}
	g.check(nodes...)
	return detected
}
