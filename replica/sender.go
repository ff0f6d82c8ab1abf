package replica

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A sender schedules the outgoing half of a session: pushes, cursor reports and heartbeats. It is not safe
// for concurrent use.
type sender struct {
	push
	reportedCursor  crm.Rev   // last cursor reported to the master
	nextHeartbeatAt time.Time // time of the next heartbeat
}

func newSender(r *Replica, w *syncproto.Welcome, now time.Time) sender {
	return sender{push: push{r: r, sessionStart: now, startSeq: w.LastSeq, startHash: w.LastHash, ackedSeq: w.LastSeq, nextSeq: w.LastSeq + 1}, nextHeartbeatAt: now.Add(r.cfg.HeartbeatEvery)}
}

// due returns the frames to send now. It depends only on the state, so a missed wake-up loses nothing.
func (s *sender) due(now time.Time) ([]syncproto.Frame, error) {
	out, err := s.nextPushes(now)
	if err != nil {
		return out, err
	}
	if f := s.cursorReport(); f != nil {
		out = append(out, f)
	}
	return out, nil
}

// cursorReport returns a frame with the current cursor, or nil if that was already reported.
func (s *sender) cursorReport() syncproto.Frame {
	s.r.mu.Lock()
	f := &syncproto.Applied{Cursor: s.r.pos.rev, MinPendingSeenRev: s.r.minPendingSeenRev}
	s.r.mu.Unlock()
	if f.Cursor == s.reportedCursor {
		return nil
	}
	s.reportedCursor = f.Cursor
	return f
}

// heartbeatDue reports whether a heartbeat is due and, if so, schedules the next one.
func (s *sender) heartbeatDue(now time.Time) bool {
	if now.Before(s.nextHeartbeatAt) {
		return false
	}
	s.nextHeartbeatAt = now.Add(s.r.cfg.HeartbeatEvery)
	return true
}

// wakeAt returns when due must be called again if nothing changes first.
func (s *sender) wakeAt() time.Time {
	at := s.nextHeartbeatAt
	for _, t := range []time.Time{s.retryAt, s.ackDeadline()} {
		if !t.IsZero() && t.Before(at) {
			at = t
		}
	}
	return at
}
