package replica

import (
	"log/slog"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/tracing"
)

// noteTraced remembers the sampled edits that a record brings. The feed has only its newest state,
// so an edit of which every value was overwritten on the way does not arrive.
func (c *change) noteTraced(rec *crm.Record) {
	if c.r.cfg.Tracer == nil {
		return
	}
	if c.traced == nil {
		c.traced = map[tracing.Edit]crm.Rev{}
	}
	note := func(s crm.Stamp) {
		if e := (tracing.Edit{Node: s.Node, Seq: s.Seq}); s.Rev > c.batch.From && !s.Derived() && c.r.cfg.Tracer.TraceID(e) != "" {
			c.traced[e] = s.Rev
		}
	}
	note(rec.Stamp)
	for _, cell := range rec.Cells {
		if cell.Stamp.Rev != rec.Stamp.Rev {
			note(cell.Stamp)
		}
	}
}

// traceApplied reports that the edits of the change are on the disk.
func (c *change) traceApplied(start time.Time) {
	for e, rev := range c.traced {
		c.r.cfg.Tracer.Step("apply", e, start, slog.Int64("tradepost.rev", int64(rev)), slog.Int("tradepost.batch.records", len(c.changed)))
	}
}
