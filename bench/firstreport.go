package main

import (
	"context"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/store"
)

const opMonthAfterWarmUp = "report one month, first run after the warm-up at start"

// measureAfterWarmUp loads the columns of all reports into an empty cache, as a node does in the background
// when it starts, and times both that warm-up and the first run of the one-month report. A report that arrives
// during the warm-up reads the records, as in opMonthCold.
func (k *fixture) measureAfterWarmUp(ctx context.Context, cases []reportCase, month reportCase) error {
	if !k.selected(opMonthAfterWarmUp) {
		return nil
	}
	beforeRestart := store.NewColumns(0)
	for _, rc := range cases {
		if _, err := k.runReport(ctx, rc, beforeRestart); err != nil {
			return err
		}
	}
	keys := append(beforeRestart.Keys(), beforeRestart.Deferred()...)
	var warmUps, times []time.Duration
	for range k.rounds {
		columns, started := store.NewColumns(0), time.Now()
		if err := k.read(ctx, func(r *store.Reader) error { return columns.Preload(ctx, r, keys) }); err != nil {
			return err
		}
		warm := time.Now()
		res, err := k.runReport(ctx, month, columns)
		if err != nil {
			return err
		}
		warmUps, times = append(warmUps, warm.Sub(started)), append(times, time.Since(warm))
		if got := totalsOf(res); got != month.want {
			return fmt.Errorf("%s: our answer is %+v, want %+v", opMonthAfterWarmUp, got, month.want)
		}
	}
	p50 := median(times)
	summary := fmt.Sprintf("p50 %s, after a warm-up of %s", formatDuration(p50), formatDuration(median(warmUps)))
	out := row{operation: opMonthAfterWarmUp, clients: 1, ours: summary}
	out.budget, out.met = "p50 ≤ 50 ms", p50 <= 50*time.Millisecond
	k.add(out)
	return nil
}
