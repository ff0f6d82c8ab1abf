package master

import (
	"log/slog"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/tracing"
)

// traceDecisions returns a hook that records a span for each edit, from its arrival at the leader to its
// outcome on this master. It returns nil if t is nil.
func traceDecisions(t *tracing.Tracer) func(crm.Outcome, time.Time) {
	if t == nil {
		return nil
	}
	return func(o crm.Outcome, received time.Time) {
		attrs := []slog.Attr{slog.Int64("tradepost.rev", int64(o.Rev)), slog.String("tradepost.outcome", o.Kind.String())}
		if o.Code != "" {
			attrs = append(attrs, slog.String("tradepost.code", string(o.Code)))
		}
		t.ReportStep("decide", tracing.Edit{Node: o.Node, Seq: o.Seq}, received, attrs...)
	}
}
