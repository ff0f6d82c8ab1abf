package e2e

import (
	"cmp"
	"context"
	"flag"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

var (
	crashCycles = flag.Int("crash-cycles", 20, "how many processes to kill")
	crashEdits  = flag.Int("crash-edits", 10_000, "how many edits must be acknowledged during the run")
	crashDir    = flag.String("crash-dir", "", "empty directory for the nodes, kept after the test (default: a temporary directory)")
)

// branches are two sites that share a territory and two that share another.
var branches = map[string][]string{"lisbon": {"iberia"}, "porto": {"iberia"}, "oslo": {"nordic"}, "bergen": {"nordic"}}

// startCluster starts a cluster in dir and stops it when the test ends.
func startCluster(ctx context.Context, t *testing.T, dir string, masters int, sites map[string][]string) *Cluster {
	t.Helper()
	bin, err := sharedBinary()
	must(t, err)
	c, err := NewCluster(ctx, bin, dir, masters, sites)
	t.Cleanup(func() {
		if err := c.Stop(); err != nil {
			t.Error(err)
		}
	})
	must(t, err)
	return c
}

// TestCrashCycles kills masters, including the leader, and replicas while every node receives edits. Each
// acknowledged edit must be applied exactly once on every node. For the long run, use:
//
//	go test ./test/e2e -run TestCrashCycles -v -timeout 0 -args -crash-cycles 2000 -crash-edits 1000000
func TestCrashCycles(t *testing.T) {
	ctx := t.Context()
	if deadline, ok := t.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-10*time.Second))
		defer cancel()
	}
	c := startCluster(ctx, t, cmp.Or(*crashDir, t.TempDir()), 3, branches)
	r := NewCrashRun(c, t.Logf)
	for _, target := range r.Replicas {
		must(t, r.AddWorkers(ctx, target, 16, branches[strings.TrimPrefix(target.Name, "r-")][0]))
	}
	for _, target := range r.Masters {
		must(t, r.AddWorkers(ctx, target, 4, "iberia"))
	}
	must(t, r.Run(ctx, NewPacer(*crashCycles, *crashEdits)))
	t.Logf("%v: all nodes ready, %d edits acknowledged", r.Stats.Elapsed(), r.pacer.AckedEdits())
	v, err := r.Verify(ctx)
	must(t, err)
	for _, p := range r.targets() {
		r.Stats.Sample(p)
	}
	t.Logf("%v: all nodes verified", r.Stats.Elapsed())
	must(t, c.Stop())
	compareDigests(t, c)
	compareNodeStates(t, c)
	for _, text := range v.Violations {
		t.Error(text)
	}
	if kills, _ := r.Stats.Kills(); kills != *crashCycles || v.Acked < *crashEdits {
		t.Errorf("got %d kills and %d edits, want %d and %d", kills, v.Acked, *crashCycles, *crashEdits)
	}
	summarize(t, r, v)
}

func summarize(t *testing.T, r *CrashRun, v Result) {
	t.Helper()
	kills, kinds := r.Stats.Kills()
	seconds := r.Stats.Elapsed().Seconds()
	result := "0 lost, 0 duplicated, 0 uncommitted; every node shows each edit once, digests and outcomes are equal"
	if t.Failed() {
		result = "FAILED, see above"
	}
	t.Logf(`
crash cycles   %d kills with SIGKILL in %v, %.1f per second: %s; a majority of masters killed %d times
edits          %d acknowledged, %.0f per second; %d applied with the response lost, %d not applied and retried
workload       %d workers on %d nodes, %d contacts, a note for every %dth edit
startup time   p50/p99: %s
largest        %s
result         %s`,
		kills, r.Stats.Elapsed(), float64(kills)/seconds, kinds, r.Stats.MajorityKills(),
		v.Acked, float64(v.Acked)/seconds, v.AppliedWithoutAck, v.Retried,
		len(r.workers), len(r.targets()), len(r.workers)*contactsPerWorker, noteEvery,
		r.Stats.FormatStartupTimes(), r.Stats.FormatSizes(), result)
}

// compareNodeStates reads the files of the stopped nodes. It checks that all masters committed the same
// edits with the same outcomes for every node, and that these are all the edits that each replica made.
func compareNodeStates(t *testing.T, c *Cluster) {
	t.Helper()
	want := readNodeStates(t, c.Masters[0])
	for _, p := range c.Masters[1:] {
		if got := readNodeStates(t, p); !maps.Equal(got, want) {
			t.Errorf("%s and %s have committed different edits: %v, %v", p.Name, c.Masters[0].Name, got, want)
		}
	}
	for _, p := range c.Replicas {
		j, err := store.OpenJournal(filepath.Join(p.Dir, "journal.db"), store.Options{ReadOnly: true})
		must(t, err)
		defer j.Close()
		must(t, j.View(func(tx *store.JournalTx) error {
			id, err := tx.Identity()
			if s := want[id.Node]; s.last != id.NextSeq-1 || s.chain != id.Chain {
				t.Errorf("%s has made %d edits, chain %x; the masters have committed %d, chain %x", p.Name, id.NextSeq-1, id.Chain, s.last, s.chain)
			}
			return err
		}))
	}
}

// A nodeState is what a master has committed for a node: the last sequence number, the chain hash of all
// edits, and the number of outcomes other than plain acceptance.
type nodeState struct {
	last     crm.Seq
	chain    crm.ChainHash
	outcomes int
}

func readNodeStates(t *testing.T, p *Process) map[crm.NodeID]nodeState {
	t.Helper()
	db, err := store.Open(filepath.Join(p.Dir, "master.db"), store.Options{ReadOnly: true})
	must(t, err)
	defer db.Close()
	out := map[crm.NodeID]nodeState{}
	must(t, db.View(func(tx *store.Tx) error {
		for n, err := range tx.Nodes() {
			if err != nil {
				return err
			}
			s := nodeState{last: n.LastSeq, chain: n.LastHash}
			for _, err := range tx.Outcomes(n.Node, 0) {
				if err != nil {
					return err
				}
				s.outcomes++
			}
			out[n.Node] = s
		}
		return nil
	}))
	return out
}
