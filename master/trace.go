package master

import (
	"log/slog"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/tracing"
)

// traceDecisions returns the hook that reports the way of an edit through Raft to its outcome at
// this master; nil without a tracer.
func traceDecisions(t *tracing.Tracer) func(crm.Outcome, time.Time) {
	if t == nil {
		return nil
	}
	return func(o crm.Outcome, received time.Time) {
		attrs := []slog.Attr{slog.Int64("tradepost.rev", int64(o.Rev)), slog.String("tradepost.outcome", o.Kind.String())}
		if o.Code != "" {
			attrs = append(attrs, slog.String("tradepost.code", string(o.Code)))
		}
		t.Step("decide", tracing.Edit{Node: o.Node, Seq: o.Seq}, received, attrs...)
	}
}
