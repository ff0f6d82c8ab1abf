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
	ours        = "Tradepost"
	bestPeer    = "best peer" // the fastest other engine of each round
	sqliteDB    = "SQLite"
	postgres    = "PostgreSQL"
	duckDB      = "DuckDB"
	etcd        = "etcd"
	busyMasters = "masters with 64 clients"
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
	ratios       map[string]float64     // median over rounds of our rate divided by the rate of a peer, or of bestPeer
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
	ratios := map[string][]float64{}
	for n := range b.rounds {
		for _, eng := range engines {
			f, err := runClosedLoop(ctx, eng, clients, b.roundDuration)
			if err != nil {
				return result{}, fmt.Errorf("%s: %s: %w", operation, eng.name, err)
			}
			rounds[eng.name] = append(rounds[eng.name], f)
		}
		rate, best := rounds[engines[0].name][n].rate, 0.0
		for _, peer := range engines[1:] {
			ratios[peer.name] = append(ratios[peer.name], rate/rounds[peer.name][n].rate)
			best = max(best, rounds[peer.name][n].rate)
		}
		if best > 0 {
			ratios[bestPeer] = append(ratios[bestPeer], rate/best)
		}
	}
	r := result{measurements: map[string]measurement{}, ratios: map[string]float64{}}
	for name, list := range rounds {
		r.measurements[name] = medianMeasurement(list)
	}
	for name, list := range ratios {
		r.ratios[name] = median(list)
	}
	return r, nil
}

// lengthenRounds multiplies the length of the section's later rounds. In short rounds of writes, the result depends on
// which engine's turn it is when a checkpoint begins.
func (b *bench) lengthenRounds(factor int) {
	b.roundDuration *= time.Duration(factor)
	b.note("rounds in this section last %s", formatDuration(b.roundDuration))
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

// A budget fills in the performance targets of a comparison's row. It is nil if there are none.
type budget func(row, result) row

// p50Budget returns a budget that requires a p50 of at most d.
func p50Budget(d time.Duration) budget {
	return func(out row, r result) row {
		out.budget, out.met = "p50 ≤ "+formatDuration(d), r.measurements[ours].p50 <= d
		return out
	}
}

// latencyBudget returns a budget with a required p50 and a goal.
func latencyBudget(required, goal time.Duration) budget {
	return func(out row, r result) row {
		return atMost(out, r.measurements[ours].p50, required, goal, formatDuration)
	}
}

// ratioBudget returns a budget for our rate as a multiple of a peer's. A goal of 0 means none. The budget
// is not met if the peer did not run.
func ratioBudget(peer string, required, goal float64) budget {
	return func(out row, r result) row {
		ratio, ran := r.ratios[peer]
		out = atLeast(out, ratio, required, goal, timesPeer(peer))
		if goal == 0 {
			out.goal = ""
		}
		if out.ratio = formatNumber(ratio); !ran {
			out.ratio = peer + " did not run"
		}
		return out
	}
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
	out := row{operation: operation, clients: clients, ours: r.measurements[ours].String()}
	for _, peer := range engines[1:] {
		out.peers = append(out.peers, fmt.Sprintf("%s: %s", peer.name, r.measurements[peer.name]))
	}
	for _, eng := range engines {
		b.plotComparison(operation, clients, eng.name, r.measurements[eng.name])
	}
	if ratio, ok := r.ratios[bestPeer]; ok {
		out.ratio = formatNumber(ratio)
	}
	if want != nil {
		out = want(out, r)
	}
	b.add(out)
	return nil
}
