package syncserver

import (
	"cmp"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

const (
	// heartbeatInterval is the time between heartbeats to a replica.
	heartbeatInterval = time.Minute
	// headReportDelay is how long a new revision that does not affect a replica may go unreported. This limits
	// the traffic to an idle replica while others are busy.
	headReportDelay = 200 * time.Millisecond
	// maxPromptReports is the number of such reports after the start of a session or a waiting read. Further ones
	// travel with the heartbeats.
	maxPromptReports = 300
)

// An outflow schedules the batches and heartbeats for a replica. It is the outbound half of a session, and
// is not safe for concurrent use.
type outflow struct {
	srv        *Server
	feed       *Feed
	version    uint16 // the session's protocol version
	maxVersion uint16 // the newest version that both sides support

	hasReadBatch      bool      // a batch has been read since the session started or the feed was rewound
	lastReadRev       crm.Rev   // Batch.To of the last batch read, whether or not it was sent
	lastBatchNonFinal bool      // the last batch sent was not final, so more parts follow
	reportHeadAt      time.Time // when to report a revision that does not affect the replica; zero if there is none
	promptReports     int       // see maxPromptReports
	heartbeatAt       time.Time // when the next heartbeat is due

	pacer         *pacer    // shared with the intake
	lastSentAt    time.Time // when the last batch was sent
	pausedUntil   time.Time // zero unless a batch is waiting for the upload
	extendedAt    time.Time // when the pause was last extended beyond maxDelay, or zero
	extendedRev   crm.Rev   // the revision up to which that found only confirmations
	readWaitingAt time.Time // when the replica last reported a waiting read

	window  batchWindow
	repairs repairLimiter
}

func newOutflow(s *Server, site string, h *syncproto.Hello, w *syncproto.Welcome, now time.Time) outflow {
	f := NewFeed(&s.memberships, site, h, w)
	f.relayID = s.cfg.Relay
	return outflow{srv: s, feed: f, version: w.Proto, maxVersion: min(h.ProtoMax, s.cfg.Protocol), heartbeatAt: now,
		pacer:  &pacer{},
		window: batchWindow{link: syncproto.NewWindow(s.cfg.PartSize)}, repairs: repairLimiter{tokens: repairBurst, refilledAt: now}}
}

// due returns the frames to send now: at most one heartbeat and one batch.
func (o *outflow) due(now time.Time) ([]syncproto.Frame, error) {
	var out []syncproto.Frame
	if !now.Before(o.heartbeatAt) {
		o.heartbeatAt = now.Add(heartbeatInterval)
		if err := o.checkVersion(); err != nil {
			return nil, err
		}
		out = append(out, &syncproto.Heartbeat{T1: now.UnixMilli(), Head: o.srv.cfg.Head(), KeyVersion: o.keyVersion()})
	}
	if r := o.repairs.due(now); r != nil {
		o.rewind(r)
	}
	b, err := o.dueBatch(now)
	if b != nil {
		out = append(out, b)
	}
	return out, err
}

// checkVersion returns errProtocolOutdated if the cluster version allows a newer protocol version than the
// session's and both sides support it.
func (o *outflow) checkVersion() error {
	if o.version >= o.maxVersion {
		return nil
	}
	return o.srv.cfg.DB.View(func(tx *store.Tx) error {
		clusterVersion, err := ReadClusterVersion(tx)
		if err == nil && min(clusterVersion, o.maxVersion) > o.version {
			err = errProtocolOutdated
		}
		return err
	})
}

// catchingUp reports whether a batch that may be part of a catch-up is due.
func (o *outflow) catchingUp() bool {
	return (!o.hasReadBatch || o.lastBatchNonFinal) && !o.window.isFull()
}

// dueBatch returns the next batch and records it as sent. It returns nil if no batch is due.
func (o *outflow) dueBatch(now time.Time) (*syncproto.Batch, error) {
	if o.pausedUntil = (time.Time{}); o.window.isFull() {
		return nil, nil
	}
	headReportDue := !o.reportHeadAt.IsZero() && !now.Before(o.reportHeadAt)
	if o.hasReadBatch && !o.lastBatchNonFinal && !headReportDue && o.srv.cfg.Head() == o.lastReadRev {
		return nil, nil
	}
	o.feed.partSize = o.window.link.ChunkSize()
	var b *syncproto.Batch
	err := o.srv.cfg.DB.View(func(tx *store.Tx) (err error) {
		if o.pausedUntil, err = o.endOfPause(tx, now); err == nil && o.pausedUntil.IsZero() {
			b, err = o.feed.Next(tx)
		}
		return err
	})
	if crm.CodeOf(err) == crm.CodeCorrupt && o.srv.cfg.OnCorruption != nil {
		o.srv.cfg.OnCorruption(err)
	}
	if b == nil || err != nil {
		return nil, err
	}
	o.hasReadBatch, o.lastReadRev = true, b.To
	for range o.feed.dropUngranted() {
		o.srv.cfg.Observe.Repair(RepairRefused)
	}
	if urgent := o.feed.IsUrgent(b); urgent || headReportDue && b.To > o.feed.Cursor() {
		if !urgent {
			b.Quiet = o.isQuiet()
			o.promptReports = min(o.promptReports+1, maxPromptReports)
		}
		o.lastBatchNonFinal, o.reportHeadAt = !b.Final, time.Time{}
		o.lastSentAt, o.extendedAt = now, time.Time{}
		o.feed.RecordSent(b)
		if !b.Quiet {
			o.window.recordSent(b, now)
		}
		return b, nil
	}
	if headReportDue {
		o.reportHeadAt = time.Time{}
	}
	if b.To > o.feed.Cursor() && o.reportHeadAt.IsZero() && !o.isQuiet() {
		o.reportHeadAt = now.Add(headReportDelay)
	}
	return nil, nil
}

// endOfPause returns when the next batch may start, or zero if it need not wait.
func (o *outflow) endOfPause(tx *store.Tx, now time.Time) (time.Time, error) {
	pause := o.pacer.pause(o.feed.sentDecidedSeq)
	if o.catchingUp() || pause == 0 {
		return time.Time{}, nil
	}
	n, _, err := tx.Node(o.feed.node)
	end := o.lastSentAt.Add(pause)
	isUploading := n.LastSeq > o.feed.sentDecidedSeq && o.pacer.pause(n.LastSeq) > 0
	checkedAt := cmp.Or(o.extendedAt, o.lastSentAt)
	if err != nil || !isUploading || !now.Before(end) || now.Before(checkedAt) {
		return time.Time{}, err
	}
	if now.Sub(checkedAt) >= maxDelay {
		if ok, err := o.extendPause(tx, n.LastSeq, now); !ok || err != nil {
			return time.Time{}, err
		}
		checkedAt = now
	}
	return checkedAt.Add(min(maxDelay, end.Sub(checkedAt))), nil
}

// extendPause reports whether the next batch can wait for another maxDelay, because it would only confirm a few edits.
func (o *outflow) extendPause(tx *store.Tx, decided crm.Seq, now time.Time) (bool, error) {
	if now.Sub(o.readWaitingAt) < heartbeatInterval || !o.pacer.confirmsFew(o.feed.sentDecidedSeq, decided) {
		return false, nil
	}
	if ok, err := o.feed.onlyConfirms(tx, max(o.feed.Cursor(), o.extendedRev)); !ok || err != nil {
		return false, err
	}
	s, err := o.feed.memberships.NodeStatus(tx, o.feed.node)
	if err != nil {
		return false, err
	}
	o.extendedAt, o.extendedRev = now, s.Head
	return true, nil
}

// isQuiet reports whether revisions that do not affect the replica wait for its next heartbeat.
func (o *outflow) isQuiet() bool {
	return o.promptReports == maxPromptReports && o.hasReadBatch && !o.lastBatchNonFinal
}

// queueRepair queues a Repair, replacing any unanswered one.
func (o *outflow) queueRepair(r *syncproto.Repair) {
	o.srv.cfg.Observe.Repair(RepairRequested)
	o.repairs.waiting = r
}

// rewind rewinds the feed, so that the next final batch answers the Repair.
func (o *outflow) rewind(r *syncproto.Repair) {
	o.srv.cfg.Logger.Warn("replica's data differs from this node's; resending it", "peer", o.feed.node, "territories", len(r.Territories), "from", r.Cursor)
	o.srv.cfg.Observe.Repair(RepairAnswered)
	o.feed.Rewind(r)
	o.hasReadBatch, o.lastBatchNonFinal, o.reportHeadAt = false, false, time.Time{}
}

// next returns when to call due again if nothing changes first.
func (o *outflow) next(now time.Time) time.Time {
	if o.catchingUp() {
		return now
	}
	next := o.heartbeatAt
	if at := cmp.Or(o.pausedUntil, o.reportHeadAt); !at.IsZero() && at.Before(next) && !o.window.isFull() {
		next = at
	}
	if at, waiting := o.repairs.next(); waiting && at.Before(next) {
		next = at
	}
	return next
}

// heartbeatReply turns a heartbeat request, received at q.T2, into its reply. If the outflow was quiet, a batch may
// be due afterwards.
func (o *outflow) heartbeatReply(q *syncproto.Heartbeat, now time.Time) *syncproto.Heartbeat {
	q.Reply, q.T3, q.Head = true, now.UnixMilli(), o.srv.cfg.Head()
	q.AgeMillis, q.KeyVersion = o.srv.headAgeMillis(), o.keyVersion()
	if o.isQuiet() && q.Head > o.feed.Cursor() {
		o.reportHeadAt = now
	}
	if q.ReadWaiting {
		o.readWaitingAt = now
		if o.promptReports = 0; o.srv.cfg.OnReadWaiting != nil {
			o.srv.cfg.OnReadWaiting()
		}
	}
	return q
}

func (o *outflow) keyVersion() uint32 {
	return o.srv.keyVersion(auth.Identity{Role: auth.RoleReplica, Site: o.feed.site, Node: uint32(o.feed.node)})
}
