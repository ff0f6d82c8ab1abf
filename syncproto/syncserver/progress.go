package syncserver

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A progress tracks a replica's replication position and clock offset.
type progress struct {
	applied           crm.Rev // cursor that the replica reported
	minPendingSeenRev crm.Rev
	sent              crm.Rev // Batch.To of the last final batch sent
	maxSent           crm.Rev // the highest value that sent has had; a repair can lower sent
	ackedBatches      uint64  // from the last Applied
	recordsLeft       int     // from the last Batch
	quiet             bool    // see SessionStatus.Quiet
	lastSeen          time.Time
	clockOffset       syncproto.OffsetEstimator
}

func newProgress(h *syncproto.Hello, w *syncproto.Welcome, now time.Time) progress {
	p := progress{minPendingSeenRev: h.MinPendingSeenRev, lastSeen: now}
	if h.Timeline == w.Timeline {
		p.applied, p.sent, p.maxSent = h.Cursor, h.Cursor, h.Cursor
	}
	// Until the first heartbeat reply, estimate the offset from the Hello. Its transit time makes the
	// replica's clock look slower than it is.
	p.clockOffset.SetInitial(w.Received - h.Sent)
	return p
}

// recordSending records that everything up to the given revision is being sent.
func (p *progress) recordSending(to crm.Rev) { p.sent, p.maxSent = to, max(p.maxSent, to) }

// recordApplied records the replica's applied cursor, capped at what was sent. It returns false if the
// cursor is beyond anything ever sent.
func (p *progress) recordApplied(f *syncproto.Applied) (valid bool) {
	p.applied, p.minPendingSeenRev = max(p.applied, min(f.Cursor, p.sent)), f.MinPendingSeenRev
	p.ackedBatches = f.Batches
	return f.Cursor <= p.maxSent
}

// recordHeartbeat samples the clock offset from a heartbeat reply received at now, and returns the
// round-trip time.
func (p *progress) recordHeartbeat(f *syncproto.Heartbeat, now time.Time) (rtt time.Duration) {
	ahead, rtt := syncproto.Offset(f.T1, f.T2, f.T3, now.UnixMilli())
	p.clockOffset.AddSample(-ahead, rtt)
	return rtt
}
