package app

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
	"github.com/tradepost-crm/tradepost/internal/meter"
)

type metrics struct {
	findings                 *prometheus.CounterVec // verdict
	shown, exported, blocked *prometheus.CounterVec // actor_kind
}

func newMetrics() metrics {
	byActor := func(name, help string) *prometheus.CounterVec {
		return meter.Known(meter.Counters(name, help, "actor_kind"), "user", "customer", "connector", "token")
	}
	return metrics{
		findings: meter.Known(meter.Counters("insider_findings_total", "People and connectors that saw unusually many records, by what became of it; once an hour each.", "verdict"),
			anomaly.Alert.String(), anomaly.StepUp.String(), anomaly.Block.String()),
		shown:    byActor("records_read_total", "Records that answers have shown, as the witness has them."),
		exported: byActor("export_rows_total", "Records that have left in exports."),
		blocked:  byActor("bulk_read_blocked_total", "Answers held back because their reader has seen too many records."),
	}
}

// Metrics returns the counters of disclosed records.
func (a *App) Metrics() prometheus.Collector {
	return meter.NewScrape(a.metrics.findings, a.metrics.shown, a.metrics.exported, a.metrics.blocked)
}

func (m *metrics) disclosed(actor string, records int, export, blocked bool) {
	switch kind := actorKind(actor); {
	case blocked:
		m.blocked.WithLabelValues(kind).Inc()
	case export:
		m.exported.WithLabelValues(kind).Add(float64(records))
	default:
		m.shown.WithLabelValues(kind).Add(float64(records))
	}
}

func actorKind(actor string) string {
	switch {
	case access.IsCustomer(actor):
		return "customer"
	case access.IsConnector(actor):
		return "connector"
	case access.Asks(actor):
		return "user"
	}
	return "token"
}
