package monitor

import (
	"math/bits"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// latencyMaxAge is how long a request counts.
const latencyMaxAge = 30 * time.Minute

// A LatencyWindow holds the durations of the last 200 requests. The zero value is empty, and it is safe for concurrent
// use.
type LatencyWindow struct {
	mu      sync.Mutex // protects the rest
	next    int
	samples [200]latencySample
}

type latencySample struct {
	at   time.Time
	took time.Duration
}

// Observe records a request that has just ended.
func (w *LatencyWindow) Observe(took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.samples[w.next] = latencySample{time.Now(), max(took, time.Microsecond)}
	w.next = (w.next + 1) % len(w.samples)
}

// Latency returns the percentiles of those that ended in the last 30 minutes.
func (w *LatencyWindow) Latency() api.Latency {
	w.mu.Lock()
	defer w.mu.Unlock()
	var millis []float64
	since := time.Now().Add(-latencyMaxAge)
	for _, s := range w.samples {
		if s.at.After(since) {
			millis = append(millis, float64(s.took.Microseconds())/1000)
		}
	}
	if millis == nil {
		return api.Latency{}
	}
	slices.Sort(millis)
	return api.Latency{MedianMillis: millis[len(millis)/2], P95Millis: millis[len(millis)*95/100]}
}

// LatencyClass returns a number that changes when l is worth a new report: 0 without requests, 1 if they take less than
// 125 ms, and one more for each doubling of a percentile.
func LatencyClass(l api.Latency) int {
	if l == (api.Latency{}) {
		return 0
	}
	return 1 + bits.Len(uint(l.MedianMillis/125)) + bits.Len(uint(l.P95Millis/125))
}
