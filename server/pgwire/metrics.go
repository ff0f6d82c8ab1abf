package pgwire

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/internal/meter"
)

// Metrics holds the Prometheus metrics of a Server.
type Metrics struct {
	connections prometheus.Gauge
	errors      *prometheus.CounterVec
	duration    prometheus.Histogram
}

// NewMetrics creates the metrics and registers them with r.
func NewMetrics(r prometheus.Registerer) Metrics {
	m := Metrics{
		connections: meter.Gauge("sql_connections", "Authenticated connections to the SQL endpoint."),
		errors: meter.InitSeries(meter.Counters("sql_errors_total", "Errors sent to SQL clients, including refused connections.", "sqlstate"),
			stateInvalidPassword, stateTooManyConnections, stateLimitExceeded, stateCanceled, stateInternal),
		duration: meter.Histogram("sql_query_duration_seconds", "Time to compute the result of an SQL query, including its wait for other queries."),
	}
	r.MustRegister(m.connections, m.errors, m.duration)
	return m
}
