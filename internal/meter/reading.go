package meter

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// A ReportFunc emits one sample for a collector from [NewFuncCollector], with a value for each label.
type ReportFunc func(value float64, labelValues ...string)

// NewFuncCollector returns a collector for values that are maintained elsewhere. read is called on every
// scrape, possibly concurrently, and series that it does not report are absent. The metric is a counter if
// name ends in _total, and a gauge otherwise.
func NewFuncCollector(name, help string, read func(ReportFunc), labels ...string) prometheus.Collector {
	r := &funcCollector{desc: prometheus.NewDesc(namespace+"_"+name, help, labels, nil), kind: prometheus.GaugeValue, read: read}
	if strings.HasSuffix(name, "_total") {
		r.kind = prometheus.CounterValue
	}
	return r
}

// GaugeFunc is like [NewFuncCollector] for a single series without labels, which is present in every
// scrape.
func GaugeFunc(name, help string, read func() float64) prometheus.Collector {
	return NewFuncCollector(name, help, func(report ReportFunc) { report(read()) })
}

type funcCollector struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
	read func(ReportFunc)
}

func (r *funcCollector) Describe(ch chan<- *prometheus.Desc) { ch <- r.desc }

func (r *funcCollector) Collect(ch chan<- prometheus.Metric) {
	r.read(func(value float64, labelValues ...string) {
		ch <- prometheus.MustNewConstMetric(r.desc, r.kind, value, labelValues...)
	})
}
