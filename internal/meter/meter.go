// Package meter creates Prometheus collectors with the project's conventions: names start with tradepost_,
// histograms are both classic and native, and gauges can be computed at scrape time.
package meter

import (
	"math"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const namespace = "tradepost"

// Gauge returns a gauge whose name has the prefix tradepost_.
func Gauge(name, help string) prometheus.Gauge {
	return prometheus.NewGauge(prometheus.GaugeOpts{Namespace: namespace, Name: name, Help: help})
}

// Gauges returns gauges with labels.
func Gauges(name, help string, labels ...string) *prometheus.GaugeVec {
	return prometheus.NewGaugeVec(prometheus.GaugeOpts{Namespace: namespace, Name: name, Help: help}, labels)
}

// Counter returns a counter.
func Counter(name, help string) prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{Namespace: namespace, Name: name, Help: help})
}

// Counters returns counters with labels.
func Counters(name, help string, labels ...string) *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: namespace, Name: name, Help: help}, labels)
}

// InitSeries initializes a single-label counter to 0 for the given label values. Prometheus sees no
// increase in a series that starts at 1, so the first event would not trigger an alert.
func InitSeries(c *prometheus.CounterVec, values ...string) *prometheus.CounterVec {
	for _, v := range values {
		c.WithLabelValues(v)
	}
	return c
}

// Histogram returns a histogram, in seconds unless name gives another unit.
func Histogram(name, help string) prometheus.Histogram {
	return prometheus.NewHistogram(histogramOpts(name, help))
}

// Histograms returns histograms with labels.
func Histograms(name, help string, labels ...string) *prometheus.HistogramVec {
	return prometheus.NewHistogramVec(histogramOpts(name, help), labels)
}

var (
	// latencyBuckets are the default classic buckets, in seconds.
	latencyBuckets = []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10}
	// ageBuckets are the buckets for durations that may include a WAN outage of up to 30 days.
	ageBuckets = []float64{.01, .05, .1, .25, .5, 1, 5, 10, 15, 60, 300, 900, 3600, 6 * 3600, 86400, 7 * 86400, 30 * 86400}
	// taskBuckets are the buckets for work whose duration grows with the amount of data.
	taskBuckets = []float64{.01, .025, .1, .25, 1, 2.5, 10, 30, 60, 300, 900, 3600, 6 * 3600}

	// bucketsByMetric overrides the default classic buckets. A quantile is interpolated within its bucket
	// and cannot exceed the last bound, so the buckets must cover the values that occur during a failure.
	bucketsByMetric = map[string][]float64{
		"http_request_duration_seconds":  slices.Concat([]float64{.00025, .0005}, latencyBuckets, []float64{30}),
		"write_ack_duration_seconds":     slices.Concat(latencyBuckets, []float64{30}),
		"query_duration_seconds":         slices.Concat([]float64{.00005, .00025}, latencyBuckets),
		"wan_rtt_seconds":                {.002, .01, .025, .05, .1, .15, .2, .3, .6, 2}, // few, because a master has these for every site
		"http_request_size_bytes":        prometheus.ExponentialBuckets(64, 4, 11),
		"query_rows_scanned":             prometheus.ExponentialBuckets(1, 4, 12),
		"store_write_batch_size":         prometheus.ExponentialBuckets(1, 2, 13),
		"async_job_duration_seconds":     taskBuckets,
		"raft_snapshot_duration_seconds": taskBuckets,
		"report_duration_seconds":        slices.Concat(latencyBuckets, []float64{30, 60}),
		"read_staleness_seconds":         ageBuckets,
		"write_visible_seconds":          ageBuckets,
		"outbox_ship_duration_seconds":   ageBuckets,
	}
)

// histogramOpts enables both classic and native buckets.
func histogramOpts(name, help string) prometheus.HistogramOpts {
	classic, ok := bucketsByMetric[name]
	if !ok {
		classic = latencyBuckets
	}
	return prometheus.HistogramOpts{Namespace: namespace, Name: name, Help: help, Buckets: classic,
		NativeHistogramBucketFactor: 1.1, NativeHistogramMaxBucketNumber: 160, NativeHistogramMinResetDuration: time.Hour}
}

// Observe records a duration in a histogram of seconds. A negative duration, caused by a clock change,
// counts as 0. A non-empty traceID becomes the bucket's exemplar.
func Observe(o prometheus.Observer, d time.Duration, traceID string) {
	seconds := max(0, d.Seconds())
	if traceID == "" {
		o.Observe(seconds)
		return
	}
	o.(prometheus.ExemplarObserver).ObserveWithExemplar(seconds, prometheus.Labels{"trace_id": traceID})
}

// BoolValue returns 1 for true and 0 for false.
func BoolValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// A Scrape wraps collectors and refreshes them on every scrape. This keeps gauges current even when no
// events occur, so that an age keeps growing. It is safe for concurrent use.
type Scrape struct {
	collectors []prometheus.Collector

	mu       sync.Mutex // held while a scrape runs the callback and collects
	callback func()
}

// NewScrape returns a Scrape that wraps collectors.
func NewScrape(collectors ...prometheus.Collector) *Scrape { return &Scrape{collectors: collectors} }

// SetCallback sets the function that runs before each scrape, or removes it if fn is nil. It waits for any
// running call to finish.
func (s *Scrape) SetCallback(fn func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.callback = fn
}

// Describe describes the wrapped collectors.
func (s *Scrape) Describe(ch chan<- *prometheus.Desc) {
	for _, c := range s.collectors {
		c.Describe(ch)
	}
}

// Collect refreshes and collects the wrapped collectors.
func (s *Scrape) Collect(ch chan<- prometheus.Metric) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.callback != nil {
		s.callback()
	}
	for _, c := range s.collectors {
		c.Collect(ch)
	}
}

// SecondsSince returns the seconds from t to now, or +Inf if t is zero.
func SecondsSince(t, now time.Time) float64 {
	if t.IsZero() {
		return math.Inf(1)
	}
	return max(0, now.Sub(t).Seconds())
}
