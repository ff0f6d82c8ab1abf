package clustertest

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo"
	"github.com/tradepost-crm/tradepost/store"
)

var simulateCells = flag.Bool("cells", false, "run TestCells, the simulation of docs/operations/scaling.md")

// A cell describes a cluster by the cities of its nodes.
type cell struct{ masters, branches []string }

// A cellCost holds the measurements of a cell under load.
type cellCost struct {
	latencies map[string]time.Duration // median time until an edit is committed, by branch
	decisions crm.Rev                  // mutations applied by each master
	shared    int                      // shared records, duplicated in every cell
	customers int                      // records of the branches' territories, on each master
	bytes     int64                    // sent by all nodes
}

// TestCells compares one cluster in Europe with one cell per region, using the same branches and workload.
// It runs real nodes in virtual time, with measured round-trip times between cities.
func TestCells(t *testing.T) {
	if !*simulateCells {
		t.Skip("slow: starts four clusters; pass -args -cells to run it")
	}
	const edits = 100
	europe := []string{"Amsterdam", "London", "Frankfurt"}
	cells := []cell{
		{europe, []string{"Madrid", "Istanbul", "Lagos"}},
		{[]string{"NewYork", "Toronto", "Chicago"}, []string{"LosAngeles", "Mexico", "SaoPaulo"}},
		{[]string{"Singapore", "HongKong", "Tokyo"}, []string{"Sydney", "Pune", "Dubai"}},
	}
	singleCluster := cell{masters: europe}
	for _, c := range cells {
		singleCluster.branches = append(singleCluster.branches, c.branches...)
	}
	singleCost, customers := singleCluster.simulate(t, edits), 0
	for _, c := range cells {
		regionalCost := c.simulate(t, edits)
		customers += regionalCost.customers
		for _, city := range c.branches {
			t.Logf("%-10s committed after %3d ms in one cluster, %3d ms in its cell",
				city, singleCost.latencies[city].Milliseconds(), regionalCost.latencies[city].Milliseconds())
		}
		if latency, ok := regionalCost.latencies["LosAngeles"]; ok && latency >= singleCost.latencies["LosAngeles"] {
			t.Error("masters in America did not reduce the latency in Los Angeles")
		}
	}
	if want := edits * len(singleCluster.branches); customers != want || singleCost.customers != want {
		t.Errorf("the cells hold %d accounts and the one cluster %d, want %d", customers, singleCost.customers, want)
	}
}

// simulate creates the given number of accounts at each branch, one every three seconds.
func (c cell) simulate(t *testing.T, edits int) (cost cellCost) {
	dir := t.TempDir()
	inBubble(t, func(t *testing.T, ctx context.Context) {
		s := fixture{newScriptEnv(dir, 1), t, ctx}
		cities, err := wan.World().Subset(slices.Concat(c.masters, c.branches)...)
		s.must(err)
		s.cluster, err = demo.New(ctx, demo.Options{Matrix: cities, Cities: c.branches, Dir: dir, Virtual: true}, config.Env{Logger: logger()})
		s.must(err)
		defer func() { s.must(s.close()) }()
		before, latencies := s.cellCost(), map[string][]time.Duration{}
		for i := range edits {
			next := time.After(3 * time.Second)
			for _, m := range s.cluster.Branches() {
				<-time.After(time.Duration(s.rand.Uint64()%100) * time.Millisecond) // jitter, so that edits do not align with the masters' timers
				latencies[m.Location.Name] = append(latencies[m.Location.Name], s.measureCommitLatency(m, fmt.Sprint(m.Name, i)))
			}
			<-next
		}
		cost = s.cellCost()
		cost.decisions, cost.bytes, cost.latencies = cost.decisions-before.decisions, cost.bytes-before.bytes, map[string]time.Duration{}
		for city, all := range latencies {
			slices.Sort(all)
			cost.latencies[city] = all[len(all)/2]
		}
	})
	t.Logf("masters in %v, %d branches: %d decisions, %d accounts and %d shared records a master; %d KiB sent",
		c.masters, len(c.branches), cost.decisions, cost.customers, cost.shared, cost.bytes>>10)
	return cost
}

// measureCommitLatency creates an account at a branch and returns the time until the masters commit it.
func (s fixture) measureCommitLatency(m *demo.Member, name string) time.Duration {
	api, err := m.API()
	s.must(err)
	op := crm.Op{Kind: crm.OpCreate, Record: crm.NewRecordID(time.Now(), s.rand)}
	_, err = api.Read(s.ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) error {
		e := r.Schema().Entity("account")
		op.Entity, op.Cells = e.ID, []crm.Input{{Field: e.Field("name").ID, Value: crm.TextValue(name)}}
		return nil
	})
	s.must(err)
	start := time.Now()
	receipt, err := api.Commit(s.ctx, crm.Request{Actor: "admin", Intent: "account.create", Ops: []crm.Op{op}})
	s.must(err)
	_, err = api.Await(s.ctx, receipt.Seq)
	s.must(err)
	return time.Since(start)
}

// cellCost returns the totals since the cluster began.
func (s fixture) cellCost() (cost cellCost) {
	s.must(s.cluster.Converge(s.ctx))
	v, err := s.cluster.View(s.ctx, s.cluster.Masters()[0])
	s.must(err)
	cost.decisions, cost.shared = v.Rev, v.Checksums[crm.Shared].Records
	for territory, sum := range v.Checksums {
		if territory != crm.Shared && territory != crm.HeadOffice {
			cost.customers += sum.Records
		}
	}
	for _, l := range s.cluster.Network().Links() {
		cost.bytes += l.BytesAB + l.BytesBA
	}
	return cost
}
