// Package tracing makes OpenTelemetry traces of requests and edits, and sends them to a
// collector by OTLP.
//
// An edit carries no trace context. Every node that handles it knows the cluster, the node that
// took it and its Seq, and derives from these the trace id, the id of the span that saved it, and
// whether it is sampled (docs/design/0012-observability.md). Spans are reported when they have
// ended. They hold nothing of people or records.
//
// A nil *Tracer and a nil *Request trace nothing. Any goroutine may use either.
package tracing

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/meter"
)

// A Config is what a Tracer needs. All but Resource and Authorization must be set.
type Config struct {
	Endpoint      string       // base URL of a collector's OTLP/HTTP port; /v1/traces is added
	Authorization string       // value of that header
	Client        *http.Client // with a time-out
	Sample        float64      // share of edits and requests that are traced, 0 to 1
	Cluster       string       // its id
	Resource      []slog.Attr  // says who reports, as service.name
	Now           func() time.Time
	Logger        *slog.Logger
}

// A Tracer reports the spans of one node. It never makes its callers wait: what a collector does
// not take is dropped and counted.
type Tracer struct {
	cfg     Config
	cluster [16]byte
	queue   chan span
	spans   *prometheus.CounterVec
	failing bool // Run's: the last export failed
}

// maxQueue bounds the spans that wait for the collector, at about 400 bytes each.
const maxQueue = 4096

// New returns a Tracer, which sends nothing before [Tracer.Run].
func New(cfg Config) *Tracer {
	sum := sha256.Sum256([]byte(cfg.Cluster))
	return &Tracer{cfg: cfg, cluster: [16]byte(sum[:]), queue: make(chan span, maxQueue),
		spans: meter.Known(meter.Counters("trace_spans_total", "Spans exported, and those dropped because the collector did not take them; absent while tracing is off.", "result"), "exported", "dropped")}
}

// Metrics returns the collector of what became of the spans. t must not be nil.
func (t *Tracer) Metrics() prometheus.Collector { return t.spans }

// A spanContext names a span in its trace.
type spanContext struct {
	trace   [16]byte
	id      uint64 // never 0
	sampled bool
}

func (c spanContext) traceID() string { return hex.EncodeToString(c.trace[:]) }

// exemplar returns the trace id if a collector will have that trace, else "".
func (c spanContext) exemplar() string {
	if !c.sampled {
		return ""
	}
	return c.traceID()
}

func newSpanID() uint64 { return rand.Uint64() | 1 }

type span struct {
	spanContext
	parent         uint64 // 0: it is a root
	name           string
	start, end     time.Time
	server, failed bool
	attrs          []slog.Attr
	links          []spanContext
}

// samples decides by the id alone, so nodes agree, and what a node with a smaller share samples
// is sampled by all with a larger one.
func (t *Tracer) samples(trace [16]byte) bool {
	return float64(binary.BigEndian.Uint64(trace[8:])>>11) < t.cfg.Sample*(1<<53)
}

// An Edit names a Mutation, as its Receipt, its Outcome and its Stamps do.
type Edit struct {
	Node crm.NodeID
	Seq  crm.Seq
}

func (e Edit) with(attrs []slog.Attr) []slog.Attr {
	return append([]slog.Attr{slog.Int64("tradepost.edit.node", int64(e.Node)), slog.Int64("tradepost.edit.seq", int64(e.Seq))}, attrs...)
}

// saving returns the context of the span in which the edit was saved.
func (t *Tracer) saving(e Edit) spanContext {
	var name [16 + 4 + 8]byte
	copy(name[:], t.cluster[:])
	binary.BigEndian.PutUint32(name[16:], uint32(e.Node))
	binary.BigEndian.PutUint64(name[20:], uint64(e.Seq))
	sum := sha256.Sum256(name[:])
	trace := [16]byte(sum[:])
	return spanContext{trace, binary.BigEndian.Uint64(sum[16:]) | 1, t.samples(trace)}
}

// TraceID returns the id of the edit's trace in 32 hex digits, "" if it is not sampled.
func (t *Tracer) TraceID(e Edit) string {
	if t == nil {
		return ""
	}
	return t.saving(e).exemplar()
}

// Saved reports the span from start to now in which this node took an edit, for the [Request] in
// ctx if there is one. It returns what TraceID does.
func (t *Tracer) Saved(ctx context.Context, e Edit, start time.Time) string {
	if t == nil {
		return ""
	}
	s := span{spanContext: t.saving(e), name: "save", start: start, end: t.cfg.Now(), attrs: e.with(nil)}
	if !requestIn(ctx).adopt(&s) && s.sampled {
		t.report(s)
	}
	return s.exemplar()
}

// Step reports a span from start to now of an edit that some node has saved, if it is sampled.
// It returns what TraceID does.
func (t *Tracer) Step(name string, e Edit, start time.Time, attrs ...slog.Attr) string {
	if t == nil {
		return ""
	}
	saved := t.saving(e)
	if saved.sampled {
		t.report(span{spanContext: spanContext{saved.trace, newSpanID(), true}, parent: saved.id, name: name, start: start, end: t.cfg.Now(), attrs: e.with(attrs)})
	}
	return saved.exemplar()
}

func (t *Tracer) report(s span) {
	if s.start.After(s.end) { // by the clock of another node
		s.start = s.end
	}
	select {
	case t.queue <- s:
	default:
		t.spans.WithLabelValues("dropped").Inc()
	}
}
