// Package meter creates Prometheus collectors with the project's conventions: names start with tradepost_,
// histograms are both classic and native, and gauges can be computed at scrape time.
package meter

import (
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
	// ageBuckets are the buckets for durations that may include a WAN outage.
	ageBuckets = []float64{.01, .05, .1, .25, .5, 1, 5, 10, 15, 60, 300, 900, 3600, 6 * 3600, 86400}

	// bucketsByMetric overrides the default classic buckets. Each classic bucket is a separate series, so
	// per-route and per-peer histograms have few of them. Their native buckets still provide full resolution.
	bucketsByMetric = map[string][]float64{
		"http_request_duration_seconds": {.001, .005, .025, .1, .25, 1, 10},
		"wan_rtt_seconds":               {}, // there are four of these histograms per site, and their classic buckets would be most of a master's series
		"query_duration_seconds":        append([]float64{.00005, .00025}, latencyBuckets...),
		"http_request_size_bytes":       prometheus.ExponentialBuckets(64, 4, 8),
		"query_rows_scanned":            prometheus.ExponentialBuckets(1, 10, 7),
		"store_write_batch_size":        prometheus.ExponentialBuckets(1, 2, 13),
		"async_job_duration_seconds":    {1, 10, 60, 600, 3600},
		"read_staleness_seconds":        ageBuckets,
		"write_visible_seconds":         ageBuckets,
		"outbox_ship_duration_seconds":  ageBuckets,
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
