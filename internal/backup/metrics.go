package backup

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/meter"
)

// Metrics describe the backup target (a directory or bucket). They come from its latest listing, so they
// survive a restart and reflect deleted backups. They have no series unless backups are scheduled.
type Metrics struct {
	lastBackupTime, lastRev, recoverableWindow, lastDrillTime, interval, missingFiles *prometheus.GaugeVec
	failures                                                                          *prometheus.CounterVec
}

// NewMetrics registers the metrics.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{
		lastBackupTime: meter.Gauges("backup_last_success_timestamp_seconds",
			"When the newest backup in the target was taken, in Unix seconds; 0 if none is known.", "target"),
		lastRev:           meter.Gauges("backup_archived_index", "Revision of the newest backup in the target.", "target"),
		recoverableWindow: meter.Gauges("backup_recoverable_window_seconds", "Time from the oldest backup in the target to the newest.", "target"),
		lastDrillTime: meter.Gauges("backup_drill_last_success_timestamp_seconds",
			"When a backup in the target last passed a restore drill, in Unix seconds; 0 if never.", "target"),
		interval:     meter.Gauges("backup_interval_seconds", "Time between two scheduled backups.", "target"),
		missingFiles: meter.Gauges("backup_missing_files", "Files that the newest backup lacks, because no master had their content.", "target"),
		failures: meter.Counters("backup_failures_total",
			"Failed attempts to list, create or prune backups, or to notify the branches of a new backup.", "target"),
	}
	reg.MustRegister(m.lastBackupTime, m.lastRev, m.recoverableWindow, m.lastDrillTime, m.interval, m.missingFiles, m.failures)
	return m
}

// initSeries creates the series, so that a target that was never reachable also triggers an alert.
func (m *Metrics) initSeries(target string, every time.Duration) {
	m.interval.WithLabelValues(target).Set(every.Seconds())
	meter.InitSeries(m.failures, target)
	m.observe(backupset.Schedule{Target: target})
}

func (m *Metrics) observe(s backupset.Schedule) {
	m.lastBackupTime.WithLabelValues(s.Target).Set(float64(max(0, s.Last.CreatedAt.Unix())))
	m.missingFiles.WithLabelValues(s.Target).Set(float64(s.Last.MissingFiles))
	m.lastRev.WithLabelValues(s.Target).Set(float64(s.Last.Rev))
	m.recoverableWindow.WithLabelValues(s.Target).Set(s.Last.CreatedAt.Sub(s.Oldest).Seconds())
	m.lastDrillTime.WithLabelValues(s.Target).Set(float64(max(0, s.Drill.At.Unix())))
}
