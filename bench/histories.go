package main

import (
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/tradepost-crm/tradepost/test/sim"
)

const opHistories = "simulated histories of 3 masters and 5 replicas, with 300 edits and 20 faults each"

// histories measures the simulator: a thousand seeds are to be played while
// somebody waits.
var histories = section{operations: []string{opHistories}, measure: (*bench).measureHistories}

// historiesBudget is what a thousand may take.
const historiesBudget = 10 * time.Minute

func (b *bench) measureHistories(context.Context) error {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // as `make sim` has it: a world is small and lives for a second
	dir, err := b.subdir("histories")
	if err != nil {
		return err
	}
	size := sim.DefaultSize
	t, err := sim.Found(dir, size.Masters, size.Replicas)
	if err != nil {
		return err
	}
	s, err := t.Sweep(1, b.seeds, size, sim.Options{}, func(*sim.Result) {})
	if err != nil {
		return err
	}
	thousand := s.Wall * 1000 / time.Duration(b.seeds)
	b.add(row{operation: opHistories, ours: fmt.Sprintf("%d in %s, %s edits acknowledged; 1,000 in %s", b.seeds, span(s.Wall), grouped(float64(s.Acked)), span(thousand)),
		budget: "1,000 in ≤ 600 s", met: thousand <= historiesBudget})
	if len(s.Failed) > 0 {
		return fmt.Errorf("simulated histories: %d of %d seeds fail, the first is %d: %w", len(s.Failed), b.seeds, s.Failed[0].Script.Seed, s.Failed[0].Err)
	}
	return nil
}
