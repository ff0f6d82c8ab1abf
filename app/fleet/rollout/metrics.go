package rollout

import (
	"strconv"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/internal/meter"
)

// Metrics exports the last report passed to Set, so that a scrape reads no records. All series are absent
// until the first call to Set.
type Metrics struct {
	last atomic.Pointer[metricsSnapshot]
}

type metricsSnapshot struct {
	api.RolloutReport
	optimalityGap float64
}

// NewMetrics registers the placement_* metrics.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{}
	reg.MustRegister(
		m.latency("placement_predicted_latency_seconds",
			"Client-to-node round-trip time predicted by the applied plan, weighted by demand.",
			func(route api.RolloutRoute) *float64 { return &route.Predicted }),
		m.latency("placement_measured_latency_seconds",
			"Measured round-trip time from the plan's clients to the nodes that serve them, weighted by demand.",
			func(route api.RolloutRoute) *float64 { return route.Measured }),
		m.gauge("placement_layout_drift", "Differences between the fleet and the applied plan.",
			func(r *metricsSnapshot) float64 { return float64(len(r.Drift)) }),
		m.gauge("placement_gap_ratio", "Optimality gap of the applied plan. 0 means that it is proven optimal.",
			func(r *metricsSnapshot) float64 { return r.optimalityGap }),
		m.gauge("placement_paused", "1 while a rollout is paused because its next step would not be safe.",
			func(r *metricsSnapshot) float64 { return meter.BoolValue(r.State == api.RolloutPaused) }),
	)
	return m
}

// Set stores the report and the plan's optimality gap for export.
func (m *Metrics) Set(r api.RolloutReport, gap float64) { m.last.Store(&metricsSnapshot{r, gap}) }

func (m *Metrics) gauge(name, help string, value func(*metricsSnapshot) float64) prometheus.Collector {
	return meter.NewFuncCollector(name, help, func(report meter.ReportFunc) {
		if r := m.last.Load(); r != nil {
			report(value(r))
		}
	})
}

func (m *Metrics) latency(name, help string, millisOf func(api.RolloutRoute) *float64) prometheus.Collector {
	return meter.NewFuncCollector(name, help, func(report meter.ReportFunc) {
		r := m.last.Load()
		if r == nil {
			return
		}
		for _, role := range discovery.Roles {
			for _, percent := range []int{50, 95} {
				if ms, ok := percentile(r.RolloutReport, string(role), percent, millisOf); ok {
					report(ms/1000, string(role), strconv.Itoa(percent))
				}
			}
		}
	}, "role", "percentile")
}
