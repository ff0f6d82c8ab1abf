package main

import (
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/tradepost-crm/tradepost/test/sim"
)

const opHistories = "simulated histories of 3 masters and 5 replicas, with 300 edits and 20 faults each"

// histories measures the simulator, which must run 1,000 seeds fast enough for a developer to wait for the
// result.
var histories = section{name: "simulator", title: "Simulator", operations: []string{opHistories}, measure: (*bench).measureHistories}

// historiesBudget is the time allowed for 1,000 seeds.
const historiesBudget = 10 * time.Minute

func (b *bench) measureHistories(context.Context) error {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // same as `make sim`: each simulation is small and lasts about a second
	dir, err := b.subdir("histories")
	if err != nil {
		return err
	}
	size := sim.DefaultSize
	t, err := sim.NewTemplate(dir, size.Masters, size.Replicas)
	if err != nil {
		return err
	}
	s, err := t.Sweep(1, b.seeds, size, sim.Options{}, func(*sim.Result) {})
	if err != nil {
		return err
	}
	timePer1000 := s.WallTime * 1000 / time.Duration(b.seeds)
	summary := fmt.Sprintf("%d in %s, %s edits acknowledged; 1,000 in %s",
		b.seeds, formatDuration(s.WallTime), formatThousands(float64(s.Acked)), formatDuration(timePer1000))
	b.add(row{operation: opHistories, ours: summary, budget: "1,000 in ≤ 600 s", met: timePer1000 <= historiesBudget})
	if len(s.Failed) > 0 {
		return fmt.Errorf("simulated histories: %d of %d seeds failed, starting with seed %d: %w",
			len(s.Failed), b.seeds, s.Failed[0].Script.Seed, s.Failed[0].Err)
	}
	return nil
}
