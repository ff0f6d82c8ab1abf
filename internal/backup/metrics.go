package backup

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/meter"
)

// Metrics tell what a target held when it was last looked at, so they outlast a restart, and fall when
// somebody deletes backups. They have no series where nothing is scheduled.
type Metrics struct {
	last, index, window, drill, interval *prometheus.GaugeVec
	failures                             *prometheus.CounterVec
}

// NewMetrics registers the metrics.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{
		last:     meter.Gauges("backup_last_success_timestamp_seconds", "When the newest backup in the target was taken, in Unix seconds; 0: none is known.", "target"),
		index:    meter.Gauges("backup_archived_index", "The Rev up to which the newest backup in the target holds everything.", "target"),
		window:   meter.Gauges("backup_recoverable_window_seconds", "Time from the oldest backup in the target to the newest.", "target"),
		drill:    meter.Gauges("backup_drill_last_success_timestamp_seconds", "When a backup of the target last passed a drill, in Unix seconds; 0: never.", "target"),
		interval: meter.Gauges("backup_interval_seconds", "Time between two scheduled backups.", "target"),
		failures: meter.Counters("backup_failures_total", "Attempts to list, make, announce or prune backups that have failed.", "target"),
	}
	reg.MustRegister(m.last, m.index, m.window, m.drill, m.interval, m.failures)
	return m
}

// begin makes the series, so that a target that was never reached raises an alert too.
func (m *Metrics) begin(target string, every time.Duration) {
	m.interval.WithLabelValues(target).Set(every.Seconds())
	meter.Known(m.failures, target)
	m.observe(backupset.Schedule{Target: target})
}

func (m *Metrics) observe(s backupset.Schedule) {
	m.last.WithLabelValues(s.Target).Set(float64(max(0, s.Last.Taken.Unix())))
	m.index.WithLabelValues(s.Target).Set(float64(s.Last.Rev))
	m.window.WithLabelValues(s.Target).Set(s.Last.Taken.Sub(s.Oldest).Seconds())
	m.drill.WithLabelValues(s.Target).Set(float64(max(0, s.Drill.At.Unix())))
}
