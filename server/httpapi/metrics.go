package httpapi

import (
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/gzhttp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/meter"
)

// The fixed sets of label values.
var (
	queryKinds        = []string{"point", "list", "search", "review", "report", "overview", "duplicates", "agenda", "bin", "history"}
	querySources      = []string{"base", "overlay"} // "overlay" if this node has pending edits, otherwise "base"
	consistencyLevels = []crm.Level{crm.Local, crm.Session, crm.Bounded, crm.Leader}
	requestKinds      = []string{"read", "write", "other"}
	codeClasses       = []string{"1xx", "2xx", "3xx", "4xx", "5xx"}
	rejectionReasons  = []string{
		string(access.RefusalDisabled), string(access.RefusalExpired), string(access.RefusalIdle),
		string(access.RefusalWrongAddress), string(access.RefusalKeyRotated), string(access.RefusalMetricsOnly),
	}
)

type metrics struct {
	requestDuration   *prometheus.HistogramVec // labels: route, method, code_class, role
	inFlight          prometheus.Gauge
	requestSize       prometheus.Histogram
	queryDuration     map[queryLabels]prometheus.Observer
	reportDuration    prometheus.Observer
	rowsScanned       map[string]prometheus.Observer
	staleness         map[crm.Level]prometheus.Observer
	boundedRejections prometheus.Counter

	serviceAccountRejections *prometheus.CounterVec // rejected requests of service accounts
	served                   *prometheus.CounterVec // labels: kind, code_class
	denied                   *prometheus.CounterVec
}

type queryLabels struct {
	kind            string
	hasPendingEdits bool
}

func newMetrics(reg prometheus.Registerer) (*metrics, error) {
	queries := meter.Histograms("query_duration_seconds", "Query latency, by kind and by whether the node had pending edits.", "kind", "source")
	scanned := meter.Histograms("query_rows_scanned", "Records and index rows scanned per query.", "kind")
	staleness := meter.Histograms("read_staleness_seconds", "Age of the data that a read returned.", "consistency")
	reports := meter.Histogram("report_duration_seconds", "Report latency.")
	requestDuration := meter.Histograms("http_request_duration_seconds",
		"Request latency. A route appears after its first request.", "route", "method", "code_class", "role")
	served := meter.Counters("http_requests_total",
		"Requests served, by kind: read or write (from users and API clients), "+
			"or other (probes, pages, administration, clients sent to another node).",
		"kind", "code_class")
	rejections := meter.Counters("service_account_rejections_total",
		"Rejected requests of service accounts, by reason.", "reason")
	denied := meter.Counters("authz_denied_total", "Requests denied with 401 or 403, by error code.", "rule")
	m := &metrics{
		requestDuration:          requestDuration,
		served:                   served,
		inFlight:                 meter.Gauge("http_requests_in_flight", "Requests in progress, including streams."),
		requestSize:              meter.Histogram("http_request_size_bytes", "Size of request bodies."),
		boundedRejections:        meter.Counter("read_bounded_rejected_total", "Bounded-staleness reads rejected because this node was too far behind."),
		serviceAccountRejections: meter.InitSeries(rejections, rejectionReasons...),
		denied:                   meter.InitSeries(denied, string(crm.CodeUnauthorized), string(crm.CodeForbidden)),

		reportDuration: reports,
		queryDuration:  map[queryLabels]prometheus.Observer{},
		rowsScanned:    map[string]prometheus.Observer{},
		staleness:      map[crm.Level]prometheus.Observer{},
	}
	for _, k := range queryKinds {
		for i, source := range querySources {
			m.queryDuration[queryLabels{k, i == 1}] = queries.WithLabelValues(k, source)
		}
		m.rowsScanned[k] = scanned.WithLabelValues(k)
	}
	for _, class := range codeClasses {
		for _, kind := range requestKinds {
			m.served.WithLabelValues(kind, class)
		}
	}
	for _, l := range consistencyLevels {
		m.staleness[l] = staleness.WithLabelValues(string(l))
	}
	scrape := meter.NewScrape(m.requestDuration, m.served, m.inFlight, m.requestSize,
		queries, reports, scanned, staleness, m.boundedRejections, m.serviceAccountRejections, m.denied)
	return m, reg.Register(scrape)
}

// metricsHandler serves /metrics. It uses gzhttp because the standard library's gzip is slow: on a master,
// it would account for a third of the scrape time.
func metricsHandler(reg prometheus.Gatherer) http.Handler {
	compressed, err := gzhttp.NewWrapper(gzhttp.CompressionLevel(1)) // the fastest level
	if err != nil {
		panic("httpapi: " + err.Error()) // cannot happen, because the compression level is valid
	}
	return compressed(promhttp.HandlerFor(reg, promhttp.HandlerOpts{EnableOpenMetrics: true, DisableCompression: true}))
}

// routeMetrics holds the metrics of one route. They are created on first use, because creating all histograms would use
// half of the time series that a node may export.
type routeMetrics struct {
	all     *metrics
	role    string
	byClass [5]atomic.Pointer[classMetrics] // index 0 is 1xx
}

// classMetrics holds the metrics of one route and status class.
type classMetrics struct {
	duration      prometheus.Observer
	served, other prometheus.Counter
}

func (m *routeMetrics) forStatus(rt *route, status int) *classMetrics {
	i := min(max(status/100, 1), 5) - 1
	c := m.byClass[i].Load()
	if class := codeClasses[i]; c == nil { // concurrent first requests get the same series
		c = &classMetrics{m.all.requestDuration.WithLabelValues(rt.path, rt.method, class, m.role),
			m.all.served.WithLabelValues(rt.requestKind(), class), m.all.served.WithLabelValues("other", class)}
		m.byClass[i].Store(c)
	}
	return c
}

func (m *routeMetrics) observe(x *exchange, duration time.Duration, traceID string) {
	class := m.forStatus(x.route, x.status)
	if x.outcome == api.CodeNotServing { // requests refused by a drained node must not count against the service level objectives
		class.other.Inc()
	} else {
		class.served.Inc()
	}
	meter.Observe(class.duration, duration, traceID)
}

// requestKind returns "read" or "write" for routes that count toward the service level objectives, and
// "other" for the rest.
func (r *route) requestKind() string {
	switch {
	case r.allow == admins || r.has(whileLocked) || !strings.HasPrefix(r.path, "/api/"):
		return "other"
	case r.method == http.MethodGet:
		return "read"
	}
	return "write"
}

// isInteractive reports whether x is a successful record request or search whose duration depends only on this node.
func isInteractive(x *exchange) bool {
	rt := x.route
	isRecordRequest := strings.HasPrefix(rt.path, "/api/v1/{entity}") || strings.HasPrefix(rt.path, "/api/v1/search")
	waitsForMasters := x.call.Consistency.Level == crm.Leader || strings.Contains(x.r.URL.RawQuery, "wait=committed")
	return isRecordRequest && x.status/100 == 2 && !rt.has(noDeadline|longPoll) && !waitsForMasters
}
