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

// The closed sets of label values.
var (
	queryKinds   = []string{"point", "list", "search", "attention", "report", "overview", "duplicates", "agenda", "bin", "history"}
	querySources = []string{"base", "overlay"} // overlay: some edit of this node is pending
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

	connectors *prometheus.CounterVec // that were refused
	answered   *prometheus.CounterVec // kind, code_class
	denied     *prometheus.CounterVec
}

type queryLabels struct {
	kind    string
	overlay bool
}

func newMetrics(reg prometheus.Registerer) (*metrics, error) {
	queries := meter.Histograms("query_duration_seconds", "Time to answer a query, by kind and by whether pending edits lay over the base.", "kind", "source")
	scanned := meter.Histograms("query_rows_scanned", "Records and index rows a query looked at.", "kind")
	staleness := meter.Histograms("read_staleness_seconds", "Age of the state a read was answered from.", "consistency")
	reports := meter.Histogram("report_duration_seconds", "Time to answer a report.")
	m := &metrics{
		requests:   meter.Histograms("http_request_duration_seconds", "Time to answer a request; a route is there once it was asked for.", "route", "method", "code_class", "role"),
		answered:   meter.Counters("http_requests_total", "Requests answered, by kind: a read or a write of people and programs, or other (probes, pages, administration, clients sent to another node).", "kind", "code_class"),
		inFlight:   meter.Gauge("http_requests_in_flight", "Requests being answered now, streams included."),
		size:       meter.Histogram("http_request_size_bytes", "Size of request bodies."),
		bounded:    meter.Counter("read_bounded_rejected_total", "Bounded reads refused because this node was too far behind."),
		connectors: meter.Known(meter.Counters("connectors_refused_total", "Requests with the token of a connector that was not served, by why.", "reason"), refusals...),
		denied:     meter.Known(meter.Counters("authz_denied_total", "Requests answered with 401 or 403, by the code of the error.", "rule"), string(crm.CodeUnauthorized), string(crm.CodeForbidden)),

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

// scrapes answers /metrics. The standard library's gzip would take a third of a master's scrape.
func scrapes(reg prometheus.Gatherer) http.Handler {
	compressed, err := gzhttp.NewWrapper(gzhttp.CompressionLevel(1)) // the fastest
	if err != nil {
		panic("httpapi: " + err.Error()) // the level is one that there is
	}
	return compressed(promhttp.HandlerFor(reg, promhttp.HandlerOpts{EnableOpenMetrics: true, DisableCompression: true}))
}

// routeMetrics are those of one route, by the first digit of the status less one. A histogram is
// made when it is needed: all that there could be would take half the series that a node may have.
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

// kind tells the routes that objectives are about from the others.
func (r *route) kind() string {
	switch {
	case r.allow == admins || r.has(whileLocked) || !strings.HasPrefix(r.path, "/api/"):
		return "other"
	case r.method == http.MethodGet:
		return "read"
	}
	return "write"
}
