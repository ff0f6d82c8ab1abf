package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"time"
)

// An engine is one of the systems in a comparison. run performs one operation for client n, counted from
// 0. Different clients call it concurrently.
type engine struct {
	name string
	run  func(ctx context.Context, n int) error
}

// Engine names.
const (
	ours        = "ours"
	sqliteDB    = "SQLite"
	postgres    = "PostgreSQL"
	bareHandler = "bare handler"
	noAudit     = "no audit log"
	unencrypted = "unencrypted"
)

// A measurement is the throughput and latency of one engine.
type measurement struct {
	rate     float64 // operations per second, summed over all clients
	p50, p99 time.Duration
}

func (f measurement) String() string {
	return fmt.Sprintf("%s/s, %s / %s", formatThousands(f.rate), formatDuration(f.p50), formatDuration(f.p99))
}

// A result is the outcome of a comparison.
type result struct {
	measurements map[string]measurement // medians over rounds
	ratio        float64                // median over rounds of our rate divided by the best other rate; 0 if there is no other engine
}

// compare runs each engine in turn, for the configured number of rounds. The first engine must be
// Tradepost. A run that writes profiles runs only that engine, and returns an empty result.
func (b *bench) compare(ctx context.Context, operation string, clients int, engines ...engine) (result, error) {
	for _, eng := range engines { // warm up caches, query plans and connections
		if _, err := runClosedLoop(ctx, eng, clients, b.roundDuration/4); err != nil {
			return result{}, fmt.Errorf("%s: %s: %w", operation, eng.name, err)
		}
	}
	if b.profileDir != "" {
		return result{}, b.profileEngine(ctx, operation, clients, engines[0])
	}
	rounds := map[string][]measurement{}
	var ratios []float64
	for n := range b.rounds {
		best := 0.0
		for _, eng := range engines {
			f, err := runClosedLoop(ctx, eng, clients, b.roundDuration)
			if err != nil {
				return result{}, fmt.Errorf("%s: %s: %w", operation, eng.name, err)
			}
			rounds[eng.name] = append(rounds[eng.name], f)
			if eng.name != ours {
				best = max(best, f.rate)
			}
		}
		if best > 0 {
			ratios = append(ratios, rounds[engines[0].name][n].rate/best)
		}
	}
	r := result{measurements: map[string]measurement{}}
	for name, list := range rounds {
		r.measurements[name] = medianMeasurement(list)
	}
	if len(ratios) > 0 {
		r.ratio = median(ratios)
	}
	return r, nil
}

// runClosedLoop runs an engine for d. Each client starts an operation as soon as its previous one ends.
func runClosedLoop(ctx context.Context, eng engine, clients int, d time.Duration) (measurement, error) {
	runtime.GC()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	times := make([][]time.Duration, clients)
	start := time.Now()
	var wg sync.WaitGroup
	for n := range clients {
		times[n] = make([]time.Duration, 0, 1<<14)
		wg.Go(func() {
			for last := start; last.Sub(start) < d && ctx.Err() == nil; {
				if err := eng.run(ctx, n); err != nil {
					cancel(err)
					return
				}
				now := time.Now()
				times[n] = append(times[n], now.Sub(last))
				last = now
			}
		})
	}
	wg.Wait()
	if err := context.Cause(ctx); err != nil {
		return measurement{}, err
	}
	took := time.Since(start)
	all := slices.Concat(times...)
	return measurementOf(all, float64(len(all))/took.Seconds()), nil
}

func measurementOf(times []time.Duration, rate float64) measurement {
	slices.Sort(times)
	return measurement{rate: rate, p50: times[len(times)/2], p99: times[len(times)*99/100]}
}

func medianMeasurement(list []measurement) measurement {
	var f measurement
	f.rate = median(mapSlice(list, func(f measurement) float64 { return f.rate }))
	f.p50 = median(mapSlice(list, func(f measurement) time.Duration { return f.p50 }))
	f.p99 = median(mapSlice(list, func(f measurement) time.Duration { return f.p99 }))
	return f
}

func mapSlice[T, V any](list []T, fn func(T) V) []V {
	out := make([]V, 0, len(list))
	for _, v := range list {
		out = append(out, fn(v))
	}
	return out
}

// median returns the upper median of a list that is not empty.
func median[V float64 | time.Duration](list []V) V {
	list = slices.Sorted(slices.Values(list))
	return list[len(list)/2]
}

var nonAlphanumeric = regexp.MustCompile(`[^a-z0-9]+`)

// profile records a CPU profile until stop is called, if profiling is enabled.
func (b *bench) profile(name string) (stop func() error, err error) {
	return profileTo(b.profilePath(name))
}

// profileEngine records a CPU profile of one engine for the duration of all rounds.
func (b *bench) profileEngine(ctx context.Context, operation string, clients int, eng engine) error {
	stop, err := b.profile(fmt.Sprintf("%s %d", operation, clients))
	if err != nil {
		return err
	}
	_, err = runClosedLoop(ctx, eng, clients, time.Duration(b.rounds)*b.roundDuration)
	return errors.Join(err, stop())
}

// profilePath returns the file for an operation's CPU profile, or "" if profiling is disabled.
func (b *bench) profilePath(name string) string {
	if b.profileDir == "" {
		return ""
	}
	return filepath.Join(b.profileDir, nonAlphanumeric.ReplaceAllString(strings.ToLower(name), "-")+".prof")
}

// profileTo writes a CPU profile to a file until stop is called. It does nothing if path is empty.
func profileTo(path string) (stop func() error, err error) {
	if path == "" {
		return func() error { return nil }, nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	f, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	if err := pprof.StartCPUProfile(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return func() error { pprof.StopCPUProfile(); return f.Close() }, nil
}

// A budget is the performance target for an operation.
type budget struct {
	text string
	met  func(result) bool
}

// p50Budget returns a budget that requires a p50 of at most d.
func p50Budget(d time.Duration) budget {
	return budget{"p50 ≤ " + formatDuration(d), func(r result) bool { return r.measurements[ours].p50 <= d }}
}

// compareAndReport runs a comparison, if the operation is selected, and adds its row to the results.
func (b *bench) compareAndReport(ctx context.Context, operation string, clients int, want budget, engines ...engine) error {
	if !b.selected(operation) {
		return nil
	}
	r, err := b.compare(ctx, operation, clients, engines...)
	if err != nil {
		return err
	}
	out := row{operation: operation, clients: clients, budget: want.text, met: want.met != nil && want.met(r)}
	for name, f := range r.measurements {
		switch name {
		case ours:
			out.ours = f.String()
		case sqliteDB:
			out.sqlite = f.String()
		case postgres:
			out.postgres = f.String()
		case bareHandler, noAudit, unencrypted:
			out.sqlite = "(" + name + ") " + f.String()
		}
	}
	if r.ratio > 0 {
		out.ratio = formatNumber(r.ratio)
	}
	b.add(out)
	return nil
}
