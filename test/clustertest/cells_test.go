package clustertest

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo"
	"github.com/tradepost-crm/tradepost/store"
)

var simulateCells = flag.Bool("cells", false, "run TestCells, the simulation of docs/cells.md")

// A cell is a cluster, by the cities of its nodes.
type cell struct{ masters, branches []string }

// A cellCost is what was measured of a cell at work.
type cellCost struct {
	waits     map[string]time.Duration // by branch: the median until an edit is saved everywhere
	decisions crm.Rev                  // that each master has made
	shared    int                      // records that every cell has for itself
	customers int                      // records of the branches' territories, on each master
	bytes     int64                    // that all nodes have sent
}

// TestCells has the same branches do the same work under one cluster in Europe, and under a cell in each
// region: real nodes, in virtual time, over the measured round trips between cities.
func TestCells(t *testing.T) {
	if !*simulateCells {
		t.Skip("four whole clusters take long: say -args -cells")
	}
	const edits = 100
	europe := []string{"Amsterdam", "London", "Frankfurt"}
	cells := []cell{
		{europe, []string{"Madrid", "Istanbul", "Lagos"}},
		{[]string{"NewYork", "Toronto", "Chicago"}, []string{"LosAngeles", "Mexico", "SaoPaulo"}},
		{[]string{"Singapore", "HongKong", "Tokyo"}, []string{"Sydney", "Pune", "Dubai"}},
	}
	company := cell{masters: europe}
	for _, c := range cells {
		company.branches = append(company.branches, c.branches...)
	}
	whole, customers := company.simulate(t, edits), 0
	for _, c := range cells {
		part := c.simulate(t, edits)
		customers += part.customers
		for _, city := range c.branches {
			t.Logf("%-10s saved everywhere after %3d ms in one cluster, %3d ms in its cell", city, whole.waits[city].Milliseconds(), part.waits[city].Milliseconds())
		}
		if near, ok := part.waits["LosAngeles"]; ok && near >= whole.waits["LosAngeles"] {
			t.Error("Los Angeles gains nothing by masters in America")
		}
	}
	if want := edits * len(company.branches); customers != want || whole.customers != want {
		t.Errorf("the cells hold %d accounts and the one cluster %d, want %d", customers, whole.customers, want)
	}
}

// simulate has each branch enter so many accounts, one every three seconds.
func (c cell) simulate(t *testing.T, edits int) (cost cellCost) {
	dir := t.TempDir()
	inBubble(t, func(t *testing.T, ctx context.Context) {
		s := theatre{newWorld(dir, 1), t, ctx}
		cities, err := wan.World().Subset(slices.Concat(c.masters, c.branches)...)
		s.must(err)
		s.c, err = demo.New(ctx, demo.Options{Matrix: cities, Cities: c.branches, Dir: dir, Virtual: true}, config.Env{Logger: logger()})
		s.must(err)
		defer func() { s.must(s.close()) }()
		before, waits := s.cellCost(), map[string][]time.Duration{}
		for i := range edits {
			next := time.After(3 * time.Second)
			for _, m := range s.c.Branches() {
				<-time.After(time.Duration(s.rand.Uint64()%100) * time.Millisecond) // else edits keep step with the masters' timers
				waits[m.Place.Name] = append(waits[m.Place.Name], s.saveEverywhere(m, fmt.Sprint(m.Name, i)))
			}
			<-next
		}
		cost = s.cellCost()
		cost.decisions, cost.bytes, cost.waits = cost.decisions-before.decisions, cost.bytes-before.bytes, map[string]time.Duration{}
		for city, all := range waits {
			slices.Sort(all)
			cost.waits[city] = all[len(all)/2]
		}
	})
	t.Logf("masters in %v, %d branches: %d decisions, %d accounts and %d shared records a master; %d KiB sent", c.masters, len(c.branches), cost.decisions, cost.customers, cost.shared, cost.bytes>>10)
	return cost
}

// saveEverywhere enters an account at a branch and returns how long its author waits for the decision.
func (s theatre) saveEverywhere(m *demo.Member, name string) time.Duration {
	api, err := m.API()
	s.must(err)
	op := crm.Op{Kind: crm.OpCreate, Record: crm.NewRecordID(time.Now(), s.rand)}
	_, err = api.Read(s.ctx, crm.Demand{Level: crm.Local}, func(r *store.Reader) error {
		e := r.Schema().Entity("account")
		op.Entity, op.Cells = e.ID, []crm.Input{{Field: e.Field("name").ID, Value: crm.TextValue(name)}}
		return nil
	})
	s.must(err)
	began := time.Now()
	receipt, err := api.Commit(s.ctx, crm.Request{Actor: "admin", Intent: "account.create", Ops: []crm.Op{op}})
	s.must(err)
	_, err = api.Await(s.ctx, receipt.Seq)
	s.must(err)
	return time.Since(began)
}

// cellCost returns the totals since the cluster began.
func (s theatre) cellCost() (cost cellCost) {
	s.must(s.c.Settle(s.ctx))
	v, err := s.c.View(s.ctx, s.c.Masters()[0])
	s.must(err)
	cost.decisions, cost.shared = v.Rev, v.Sums[crm.Shared].Records
	for territory, sum := range v.Sums {
		if territory != crm.Shared && territory != crm.HeadOffice {
			cost.customers += sum.Records
		}
	}
	for _, l := range s.c.Network().Links() {
		cost.bytes += l.BytesAB + l.BytesBA
	}
	return cost
}
