package meter

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// A Report takes one value of a [Reading], with a value for each of its labels.
type Report func(value float64, labelValues ...string)

// Reading returns a collector of what somebody else keeps: read is called at each scrape,
// maybe by several goroutines at once, and what it does not report is absent. It is a counter
// if the name ends in _total, else a gauge.
func Reading(name, help string, read func(Report), labels ...string) prometheus.Collector {
	r := &reading{desc: prometheus.NewDesc(namespace+"_"+name, help, labels, nil), kind: prometheus.GaugeValue, read: read}
	if strings.HasSuffix(name, "_total") {
		r.kind = prometheus.CounterValue
	}
	return r
}

// GaugeFunc returns a [Reading] without labels that is never absent.
func GaugeFunc(name, help string, read func() float64) prometheus.Collector {
	return Reading(name, help, func(report Report) { report(read()) })
}

type reading struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
	read func(Report)
}

func (r *reading) Describe(ch chan<- *prometheus.Desc) { ch <- r.desc }

func (r *reading) Collect(ch chan<- prometheus.Metric) {
	r.read(func(value float64, labelValues ...string) {
		ch <- prometheus.MustNewConstMetric(r.desc, r.kind, value, labelValues...)
	})
}
