package sim

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
)

// A Sweep is the combined result of a range of seeds.
type Sweep struct {
	FirstSeed   uint64
	Seeds       int
	Edits       int // edits submitted
	Acked       int
	Frames      int
	VirtualTime time.Duration
	WallTime    time.Duration
	Counts      map[string]int // event counts, by kind
	Tallies     Tallies
	Hash        string    // SHA-256 of the traces' hashes, in the order of the seeds
	Failed      []*Result // results of the failed runs, in seed order
}

// Sweep runs consecutive seeds starting at first, in parallel on GOMAXPROCS goroutines. It calls onFailure
// from the worker goroutine as soon as a seed fails.
func (t *Template) Sweep(first uint64, seeds int, size Size, o Options, onFailure func(*Result)) (*Sweep, error) {
	start := time.Now()
	results, errs := make([]*Result, seeds), make([]error, seeds)
	next := make(chan int)
	var wg sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for i := range next {
				results[i], errs[i] = t.Play(Generate(first+uint64(i), size), o)
				switch r := results[i]; {
				case r == nil:
				case r.Err != nil:
					onFailure(r)
				default:
					r.History = nil // large, and not needed for a passing run
				}
			}
		})
	}
	for i := range seeds {
		next <- i
	}
	close(next)
	wg.Wait()
	s := &Sweep{FirstSeed: first, Seeds: seeds, Counts: map[string]int{}}
	h := sha256.New()
	for i, r := range results {
		if errs[i] != nil {
			return nil, fmt.Errorf("seed %d: %w", first+uint64(i), errs[i])
		}
		s.add(r)
		h.Write([]byte(r.Hash))
	}
	s.Hash, s.WallTime = hex.EncodeToString(h.Sum(nil)), time.Since(start)
	return s, nil
}

func (s *Sweep) add(r *Result) {
	s.Edits += r.Script.EditCount()
	s.Acked += r.Acked
	s.Frames += r.Frames
	s.VirtualTime += r.VirtualTime
	for k, n := range r.Counts {
		s.Counts[k] += n
	}
	if r.Tally != nil {
		s.Tallies = append(s.Tallies, r.Tally)
	}
	if r.Err != nil {
		s.Failed = append(s.Failed, r)
	}
}

// String returns a human-readable summary.
func (s *Sweep) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seeds %d to %d: %d edits submitted, %d acknowledged, %d frames, %v of virtual time in %v\n",
		s.FirstSeed, s.FirstSeed+uint64(s.Seeds)-1, s.Edits, s.Acked, s.Frames, s.VirtualTime.Round(time.Second), s.WallTime.Round(time.Millisecond))
	groups := map[string][]string{}
	for _, k := range slices.Sorted(maps.Keys(s.Counts)) {
		group, name := "other", k
		for _, prefix := range []string{"fault ", "edit ", "read ", "error ", "crash ", "operation ", "collision "} {
			if rest, ok := strings.CutPrefix(k, prefix); ok {
				group, name = prefix, rest
			}
		}
		groups[strings.TrimSpace(group)] = append(groups[strings.TrimSpace(group)], fmt.Sprintf("%s %d", name, s.Counts[k]))
	}
	for _, g := range slices.Sorted(maps.Keys(groups)) {
		fmt.Fprintf(&b, "%s: %s\n", g, strings.Join(groups[g], ", "))
	}
	b.WriteString(s.Tallies.String())
	fmt.Fprintf(&b, "failed: %d\nhash of all traces: %s\n", len(s.Failed), s.Hash)
	return b.String()
}
