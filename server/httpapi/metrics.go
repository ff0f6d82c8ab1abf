package httpapi

import (
	"net/http"
	"strings"
	"sync"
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
	queryKinds   = []string{"point", "list", "search", "attention", "report", "overview", "duplicates", "agenda", "bin", "history"}
	querySources = []string{"base", "overlay"} // overlay: this node has pending edits
	consistency  = []crm.Level{crm.Local, crm.Session, crm.Bounded, crm.Leader}
	codeClasses  = []string{"1xx", "2xx", "3xx", "4xx", "5xx"}
	refusals     = []string{string(access.Stopped), string(access.Ended), string(access.Idle), string(access.Elsewhere), string(access.Replaced)}
)

type metrics struct {
	requests  *prometheus.HistogramVec // route, method, code_class, role
	inFlight  prometheus.Gauge
	size      prometheus.Histogram
	queries   map[queryLabels]prometheus.Observer
	reports   prometheus.Observer
	scanned   map[string]prometheus.Observer
	staleness map[crm.Level]prometheus.Observer
	bounded   prometheus.Counter

	connectors *prometheus.CounterVec // rejected requests of service accounts
	answered   *prometheus.CounterVec // kind, code_class
	denied     *prometheus.CounterVec
}

type queryLabels struct {
	kind    string
	overlay bool
}

func newMetrics(reg prometheus.Registerer) (*metrics, error) {
	queries := meter.Histograms("query_duration_seconds", "Query latency, by kind and by whether the node had pending edits.", "kind", "source")
	scanned := meter.Histograms("query_rows_scanned", "Records and index rows scanned per query.", "kind")
	staleness := meter.Histograms("read_staleness_seconds", "Age of the data that a read returned.", "consistency")
	reports := meter.Histogram("report_duration_seconds", "Report latency.")
	m := &metrics{
		requests:   meter.Histograms("http_request_duration_seconds", "Request latency. A route appears after its first request.", "route", "method", "code_class", "role"),
		answered:   meter.Counters("http_requests_total", "Requests served, by kind: read or write (from users and API clients), or other (probes, pages, administration, clients sent to another node).", "kind", "code_class"),
		inFlight:   meter.Gauge("http_requests_in_flight", "Requests in progress, including streams."),
		size:       meter.Histogram("http_request_size_bytes", "Size of request bodies."),
		bounded:    meter.Counter("read_bounded_rejected_total", "Bounded reads rejected because this node was too far behind."),
		connectors: meter.Known(meter.Counters("connectors_refused_total", "Rejected requests of service accounts, by reason.", "reason"), refusals...),
		denied:     meter.Known(meter.Counters("authz_denied_total", "Requests denied with 401 or 403, by error code.", "rule"), string(crm.CodeUnauthorized), string(crm.CodeForbidden)),

		reports: reports, queries: map[queryLabels]prometheus.Observer{}, scanned: map[string]prometheus.Observer{}, staleness: map[crm.Level]prometheus.Observer{},
	}
	for _, k := range queryKinds {
		for i, source := range querySources {
			m.queries[queryLabels{k, i == 1}] = queries.WithLabelValues(k, source)
		}
		m.scanned[k] = scanned.WithLabelValues(k)
	}
	for _, l := range consistency {
		m.staleness[l] = staleness.WithLabelValues(string(l))
	}
	return m, reg.Register(meter.NewScrape(m.requests, m.answered, m.inFlight, m.size, queries, reports, scanned, staleness, m.bounded, m.connectors, m.denied))
}

// metricsHandler serves /metrics. It uses gzhttp because the standard library's gzip would take a third of
// the time of a scrape at a master.
func scrapes(reg prometheus.Gatherer) http.Handler {
	compressed, err := gzhttp.NewWrapper(gzhttp.CompressionLevel(1)) // the fastest
	if err != nil {
		panic("httpapi: " + err.Error()) // the compression level is valid
	}
	return compressed(promhttp.HandlerFor(reg, promhttp.HandlerOpts{EnableOpenMetrics: true, DisableCompression: true}))
}

// routeMetrics holds the metrics of one route, indexed by status class (0 is 1xx). Histograms are created
// on first use, because creating all of them would use half of a node's budget of time series.
type routeMetrics [5]struct {
	took            func() prometheus.Observer
	answered, other prometheus.Counter
}

func (m *metrics) ofRoute(rt *route, role string) *routeMetrics {
	out := new(routeMetrics)
	for i, class := range codeClasses {
		out[i].took = sync.OnceValue(func() prometheus.Observer { return m.requests.WithLabelValues(rt.path, rt.method, class, role) })
		out[i].answered, out[i].other = m.answered.WithLabelValues(rt.kind(), class), m.answered.WithLabelValues("other", class)
	}
	return out
}

func (m *routeMetrics) observe(x *exchange, took time.Duration, traceID string) {
	class := m[min(max(x.status/100, 1), 5)-1]
	if x.outcome == api.CodeNotServing { // a drain must not use up the error budget
		class.other.Inc()
	} else {
		class.answered.Inc()
	}
	meter.Observe(class.took(), took, traceID)
}

// kind returns "read" or "write" for routes that count toward the service level objectives, and "other"
// for the rest.
func (r *route) kind() string {
	switch {
	case r.allow == admins || r.has(whileLocked) || !strings.HasPrefix(r.path, "/api/"):
		return "other"
	case r.method == http.MethodGet:
		return "read"
	}
	return "write"
}
