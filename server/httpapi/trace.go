package httpapi

import (
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/tracing"
)

// slowRequestThreshold is the duration above which a request is traced even if it was not sampled.
const slowRequestThreshold = time.Second

// beginSpan starts a span and returns a copy of the request whose context carries the span. Health checks,
// metrics requests and static files are not traced.
func (s *Server) beginSpan(rt *route, r *http.Request) (*http.Request, *tracing.Request) {
	if s.cfg.Tracer == nil || !strings.HasPrefix(rt.path, "/api/") {
		return r, nil
	}
	ctx, span := s.cfg.Tracer.Begin(r.Context(), rt.method+" "+rt.prefix+rt.path, r.Header.Get("Traceparent"))
	return r.WithContext(ctx), span
}

// setTraceHeader sends the trace context in the Server-Timing header, where browser developer tools and
// OpenTelemetry's browser instrumentation look for it.
func (x *exchange) setTraceHeader() {
	if x.span != nil {
		x.Header().Add("Server-Timing", `traceparent;desc="`+x.span.Traceparent()+`"`)
	}
}

// endSpan ends the request's span. It returns the trace ID, or "" if the trace is not recorded.
func (s *Server) endSpan(x *exchange, took time.Duration) string {
	rt, r := x.route, x.r
	if x.span == nil {
		return ""
	}
	slow := took >= slowRequestThreshold && !strings.HasPrefix(x.Header().Get("Content-Type"), "text/event-stream")
	attrs := []slog.Attr{slog.String("http.request.method", rt.method), slog.String("http.route", rt.prefix+rt.path),
		slog.Int("http.response.status_code", x.status), slog.String("request_id", x.Header().Get(api.HeaderRequestID))}
	if slow {
		s.log.LogAttrs(r.Context(), slog.LevelInfo, "slow request", append(attrs, slog.Duration("took", took))...)
	}
	return x.span.End(slow, x.status >= http.StatusInternalServerError, attrs...)
}
