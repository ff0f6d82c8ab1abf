package tracing

import (
	"context"
	"fmt"
	"log/slog"
)

// Logger returns a logger that adds trace_id and span_id to records logged with a [Request]'s context.
func Logger(l *slog.Logger) *slog.Logger { return slog.New(handler{l.Handler()}) }

type handler struct{ slog.Handler }

func (h handler) Handle(ctx context.Context, rec slog.Record) error {
	if r := requestFromContext(ctx); r != nil {
		rec = rec.Clone()
		rec.AddAttrs(r.context().logAttrs()...)
	}
	return h.Handler.Handle(ctx, rec)
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(attrs)}
}

func (h handler) WithGroup(name string) slog.Handler { return handler{h.Handler.WithGroup(name)} }

func (c spanContext) logAttrs() []slog.Attr {
	return []slog.Attr{slog.String("trace_id", c.traceID()), slog.String("span_id", formatSpanID(c.id))}
}

func formatSpanID(id uint64) string { return fmt.Sprintf("%016x", id) }
