// Package meter makes Prometheus collectors in the way of all our nodes: named
// tradepost_…, with histograms that are classic and native in one, and with gauges
// that are measured when they are asked for.
package meter

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const namespace = "tradepost"

// Gauge returns a gauge called tradepost_name.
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

// Known has the counters of one label begin at 0 for these values. Prometheus sees no
// increase in a counter that begins at 1, so the first event would raise no alarm.
func Known(c *prometheus.CounterVec, values ...string) *prometheus.CounterVec {
	for _, v := range values {
		c.WithLabelValues(v)
	}
	return c
}

// Histogram returns a histogram of seconds, or of what name says.
func Histogram(name, help string) prometheus.Histogram {
	return prometheus.NewHistogram(histogramOpts(name, help))
}

// Histograms returns histograms with labels.
func Histograms(name, help string, labels ...string) *prometheus.HistogramVec {
	return prometheus.NewHistogramVec(histogramOpts(name, help), labels)
}

var (
	// latencies are the classic buckets of a histogram that buckets does not name, in seconds.
	latencies = []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10}
	// ages are those of what may wait for a line to come back.
	ages = []float64{.01, .05, .1, .25, .5, 1, 5, 10, 15, 60, 300, 900, 3600, 6 * 3600, 86400}

	// Each classic bucket is a series, so what is measured for each route or peer has few.
	// Native buckets keep the detail.
	buckets = map[string][]float64{
		"http_request_duration_seconds": {.001, .005, .025, .1, .25, 1, 10},
		"wan_rtt_seconds":               {}, // four for each site: with buckets they were most of a master's scrape
		"query_duration_seconds":        append([]float64{.00005, .00025}, latencies...),
		"http_request_size_bytes":       prometheus.ExponentialBuckets(64, 4, 8),
		"query_rows_scanned":            prometheus.ExponentialBuckets(1, 10, 7),
		"store_write_batch_size":        prometheus.ExponentialBuckets(1, 2, 13),
		"async_job_duration_seconds":    {1, 10, 60, 600, 3600},
		"read_staleness_seconds":        ages,
		"write_visible_seconds":         ages,
		"outbox_ship_duration_seconds":  ages,
	}
)

// histogramOpts asks for classic buckets and for native ones.
func histogramOpts(name, help string) prometheus.HistogramOpts {
	classic, ok := buckets[name]
	if !ok {
		classic = latencies
	}
	return prometheus.HistogramOpts{Namespace: namespace, Name: name, Help: help, Buckets: classic,
		NativeHistogramBucketFactor: 1.1, NativeHistogramMaxBucketNumber: 160, NativeHistogramMinResetDuration: time.Hour}
}

// Observe adds a duration to a histogram of seconds; a negative one, of a clock that was set,
// counts as 0. A trace id that is not empty becomes the exemplar of its bucket.
func Observe(o prometheus.Observer, d time.Duration, traceID string) {
	seconds := max(0, d.Seconds())
	if traceID == "" {
		o.Observe(seconds)
		return
	}
	o.(prometheus.ExemplarObserver).ObserveWithExemplar(seconds, prometheus.Labels{"trace_id": traceID})
}

// Flag is 1 for true, 0 for false.
func Flag(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// A Scrape is a collector of others. Somebody measures them each time they are asked
// for, so no gauge shows what was true when something happened last: an age goes on
// while nothing happens. Any goroutine may use it.
type Scrape struct {
	parts []prometheus.Collector

	mu      sync.Mutex // held while a scrape measures and collects
	measure func()
}

// NewScrape returns a Scrape of the parts.
func NewScrape(parts ...prometheus.Collector) *Scrape { return &Scrape{parts: parts} }

// Measure has fn measure from now on; nil ends that, and returns when no fn runs.
func (s *Scrape) Measure(fn func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.measure = fn
}

// Describe is that of the parts.
func (s *Scrape) Describe(ch chan<- *prometheus.Desc) {
	for _, c := range s.parts {
		c.Describe(ch)
	}
}

// Collect measures and collects the parts.
func (s *Scrape) Collect(ch chan<- prometheus.Metric) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.measure != nil {
		s.measure()
	}
	for _, c := range s.parts {
		c.Collect(ch)
	}
}
