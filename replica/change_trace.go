package replica

import (
	"log/slog"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/internal/tracing"
)

// collectTraced remembers the sampled edits in a received record. The feed carries only the newest state,
// so an edit whose values were all overwritten is not traced.
func (c *change) collectTraced(rec *crm.Record) {
	if c.cfg.Tracer == nil {
		return
	}
	if c.tracedEditRevs == nil {
		c.tracedEditRevs = map[tracing.Edit]crm.Rev{}
	}
	collect := func(s crm.Stamp) {
		if e := (tracing.Edit{Node: s.Node, Seq: s.Seq}); s.Rev > c.batch.From && !s.Derived() && c.cfg.Tracer.TraceID(e) != "" {
			c.tracedEditRevs[e] = s.Rev
		}
	}
	collect(rec.Stamp)
	for _, cell := range rec.Cells {
		if cell.Stamp.Rev != rec.Stamp.Rev {
			collect(cell.Stamp)
		}
	}
}

// traceApplied records an "apply" span for each sampled edit in the change.
func (c *change) traceApplied(start time.Time) {
	for e, rev := range c.tracedEditRevs {
		c.cfg.Tracer.ReportStep("apply", e, start, slog.Int64("tradepost.rev", int64(rev)), slog.Int("tradepost.batch.records", len(c.changed)))
	}
}

// observeVisibility measures, by the master's clock, how long an edit from another site took to arrive.
func (a *applier) observeVisibility(s crm.Stamp) {
	if s.Node == a.cfg.ID.Node {
		return
	}
	delay := a.cfg.Now().Add(a.state.clockOffset()).Sub(s.HLC.Time())
	meter.Observe(a.cfg.Metrics.visibilityDelay, delay, a.cfg.Tracer.TraceID(tracing.Edit{Node: s.Node, Seq: s.Seq}))
}
