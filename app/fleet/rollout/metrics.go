package rollout

import (
	"strconv"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/internal/meter"
)

// Metrics tell of the Report that they were given last, so that a scrape reads no records. All are absent before.
type Metrics struct{ last atomic.Pointer[reported] }

type reported struct {
	api.RolloutReport
	gap float64
}

// NewMetrics registers the placement_* metrics.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{}
	reg.MustRegister(
		m.latency("placement_predicted_latency_seconds", "Round trip from clients to their nodes that the applied plan has predicted, weighed by demand.", func(l api.RolloutLine) *float64 { return &l.Predicted }),
		m.latency("placement_measured_latency_seconds", "Round trip from the plan's clients to the nodes that serve them, as far as it is measured, weighed by demand.", func(l api.RolloutLine) *float64 { return l.Measured }),
		m.gauge("placement_layout_drift", "Differences between the fleet and the applied plan.", func(r *reported) float64 { return float64(len(r.Drift)) }),
		m.gauge("placement_gap_ratio", "By how much the applied plan may be worse than the best; 0: it is proved best.", func(r *reported) float64 { return r.gap }),
		m.gauge("placement_paused", "1 while a rollout is paused because its next step would not be safe.", func(r *reported) float64 { return meter.Flag(r.State == api.RolloutPaused) }))
	return m
}

// Set has the metrics tell of a report on a plan with that gap.
func (m *Metrics) Set(r api.RolloutReport, gap float64) { m.last.Store(&reported{r, gap}) }

func (m *Metrics) gauge(name, help string, value func(*reported) float64) prometheus.Collector {
	return meter.Reading(name, help, func(report meter.Report) {
		if r := m.last.Load(); r != nil {
			report(value(r))
		}
	})
}

func (m *Metrics) latency(name, help string, figure func(api.RolloutLine) *float64) prometheus.Collector {
	return meter.Reading(name, help, func(report meter.Report) {
		r := m.last.Load()
		if r == nil {
			return
		}
		for _, role := range discovery.Roles {
			for _, percent := range []int{50, 95} {
				if ms, ok := percentile(r.RolloutReport, string(role), percent, figure); ok {
					report(ms/1000, string(role), strconv.Itoa(percent))
				}
			}
		}
	}, "role", "percentile")
}
