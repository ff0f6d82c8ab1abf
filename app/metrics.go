package app

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
	"github.com/tradepost-crm/tradepost/internal/meter"
)

type metrics struct {
	anomalies               *prometheus.CounterVec // labeled by verdict
	read, exported, blocked *prometheus.CounterVec // labeled by actor_kind
	refusals                *prometheus.CounterVec // labeled by channel
}

func newMetrics() metrics {
	byActor := func(name, help string) *prometheus.CounterVec {
		return meter.InitSeries(meter.Counters(name, help, "actor_kind"), "user", "customer", "service_account", "token")
	}
	anomalies := meter.Counters("access_anomalies_total",
		"Users and service accounts with unusual read volume, by action taken. "+
			"Each is counted at most once per hour and action.", "verdict")
	refusals := meter.Counters("channel_refusals_total",
		"Emails, call events and form submissions that were refused.", "channel")
	return metrics{
		anomalies: meter.InitSeries(anomalies, anomaly.Alert.String(), anomaly.StepUp.String(), anomaly.Block.String()),
		refusals:  meter.InitSeries(refusals, "email", "phone", "form"),
		read:      byActor("records_read_total", "Records returned in responses, as recorded in the audit log."),
		exported:  byActor("export_rows_total", "Records exported."),
		blocked:   byActor("bulk_read_blocked_total", "Responses blocked because the caller exceeded the read quota."),
	}
}

// Metrics returns the counters of disclosed records and refused input.
func (a *App) Metrics() prometheus.Collector {
	return meter.NewScrape(a.metrics.anomalies, a.metrics.read, a.metrics.exported, a.metrics.blocked, a.metrics.refusals)
}

func (m *metrics) countDisclosed(actor string, records int, export, blocked bool) {
	switch kind := actorKind(actor); {
	case blocked:
		m.blocked.WithLabelValues(kind).Inc()
	case export:
		m.exported.WithLabelValues(kind).Add(float64(records))
	default:
		m.read.WithLabelValues(kind).Add(float64(records))
	}
}

func actorKind(actor string) string {
	switch {
	case access.IsCustomer(actor):
		return "customer"
	case access.IsServiceAccount(actor):
		return "service_account"
	case access.NeedsAuthorization(actor):
		return "user"
	}
	return "token"
}
