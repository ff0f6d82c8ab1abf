package replica

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/replica/internal/upstream"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A SessionState is the replica's state machine for one session. It does no I/O except on the replica's
// files, and uses no goroutine, timer, channel or connection. Frames go in through Receive and come out of
// Poll. Its behavior depends only on the files, the Config's clock and randomness, and its input. It is not
// safe for concurrent use, and a node has only one at a time.
type SessionState struct {
	cfg        *Config
	state      *state
	selector   *upstream.Selector
	handshaker *handshaker
	wake       wakeups

	pull         pull
	sender       sender
	requests     requests
	out          []syncproto.Frame // replies and requests to send
	lastReceived time.Time         // when the last frame was received
}

// CodeSilent is the error code for a session that ended on the idle timeout.
const CodeSilent crm.Code = "upstream_timeout"

var errIdleTimeout = &crm.Error{Code: CodeSilent, Op: "listen", Message: "no data from the master for three heartbeat intervals; trying another one"}

// Receive processes a frame from the master. If the frame is a final batch, it has been applied to the
// base when Receive returns. After an error the session is over, and the caller must call End.
func (s *SessionState) Receive(f syncproto.Frame) error {
	now := s.cfg.Now()
	s.lastReceived = now
	switch f := f.(type) {
	case *syncproto.Batch:
		if err := s.queueRepair(); err != nil {
			return err
		}
		return s.cfg.Metrics.countRejectedFrame(s.pull.handleBatch(f))
	case *syncproto.Pushed, *syncproto.Gap, *syncproto.Busy:
		s.sender.handleReply(f, now)
	case *syncproto.Heartbeat:
		if !f.Reply {
			f.T2 = now.UnixMilli()
			if len(s.out) < maxQueuedReplies {
				s.out = append(s.out, s.heartbeatReply(f))
			}
			break
		}
		if sentAt, ok := s.requests.completeHeartbeat(f.ID); ok {
			s.handleHeartbeatReply(f, sentAt, now)
		}
	case *syncproto.Answer:
		s.requests.handleAnswer(f)
	case *syncproto.Receiving:
	default:
		return s.cfg.Metrics.countRejectedFrame(s.handshaker.handleRefusal(f))
	}
	return nil
}

// maxQueuedReplies limits the queued replies. Further heartbeats from a master that sends faster than it
// reads are not answered.
const maxQueuedReplies = 64

// queueRepair queues a Repair frame if one is due. Batches that arrive before the reply were sent before
// the master received the request.
func (s *SessionState) queueRepair() error {
	f, err := s.pull.nextRepair()
	if f != nil {
		s.out = append(s.out, f)
	}
	return err
}

// Ask queues a request to the master. Receive calls onAnswer with the answer.
func (s *SessionState) Ask(kind syncproto.AskKind, onAnswer func(*syncproto.Answer)) {
	s.out = append(s.out, s.requests.nextAsk(kind, onAnswer))
}

// Poll returns the frames to send now, in order, and treats them as sent. Call it after Receive, after an
// edit, after a scrub or read that found corruption, and at the time returned by NextDueAt. An error ends
// the session as in Receive, but the frames returned with it must still be sent.
func (s *SessionState) Poll() ([]syncproto.Frame, error) {
	now := s.cfg.Now()
	if !now.Before(s.lastReceived.Add(s.idleTimeout())) {
		return nil, errIdleTimeout
	}
	err := s.queueRepair()
	out := s.out
	if s.out = nil; err != nil {
		return out, err
	}
	frames, err := s.sender.due(now)
	if out = append(out, frames...); err != nil {
		return out, err
	}
	if s.sender.heartbeatDue(now) {
		out = append(out, s.requests.nextHeartbeat(now, s.state.position().rev))
	}
	return out, nil
}

// NextDueAt returns the latest time at which Poll must be called if no frame or edit arrives first. It
// returns the current time if something is already due.
func (s *SessionState) NextDueAt() time.Time {
	if len(s.out) > 0 || s.pull.repairDue() {
		return s.cfg.Now()
	}
	next := s.sender.wakeAt()
	if idleDeadline := s.lastReceived.Add(s.idleTimeout()); idleDeadline.Before(next) {
		return idleDeadline
	}
	return next
}

// End stages the batches that are still buffered, and records that the session is over.
func (s *SessionState) End() {
	if err := s.pull.stage(); err != nil {
		s.cfg.Logger.Warn("failed to store the last part of a catch-up; it will be fetched again", "error", err)
	}
	s.state.updateLink(func(l *link) {
		if l.sessionState != s {
			return
		}
		if l.session != nil {
			l.transfer.BytesIn += l.session.conn.BytesIn()
			l.transfer.BytesOut += l.session.conn.BytesOut()
		}
		l.sessionState, l.session, l.endedAt = nil, nil, s.cfg.Now()
		l.repairs, l.transfer.frameMovedAt = s.pull.repairs, time.Time{}
	})
}

// progressed reports whether the session stored records or had edits acknowledged.
func (s *SessionState) progressed() bool {
	return s.pull.progressed || s.sender.ackedSeq > s.sender.startSeq
}

// idleTimeout returns how long a session may go without data from the master.
func (s *SessionState) idleTimeout() time.Duration { return 3 * s.cfg.HeartbeatEvery }

// heartbeatReply turns a heartbeat that was received at f.T2 into its reply.
func (s *SessionState) heartbeatReply(f *syncproto.Heartbeat) *syncproto.Heartbeat {
	f.T3, f.Head, f.Reply = s.cfg.Now().UnixMilli(), s.state.position().rev, true
	return f
}

// handleHeartbeatReply records the head, RTT and clock offset from a heartbeat reply.
func (s *SessionState) handleHeartbeatReply(f *syncproto.Heartbeat, sentAt, now time.Time) {
	offset, rtt := syncproto.Offset(f.T1, f.T2, f.T3, now.UnixMilli())
	if s.cfg.ObserveClock(offset, rtt) {
		offset = 0
	}
	s.recordUpstream(f.Head, sentAt, f.AgeMillis, offset, rtt)
}

// recordUpstream records the head, clock offset and RTT from an upstream's reply to a request sent at
// sentAt.
func (s *SessionState) recordUpstream(head crm.Rev, sentAt time.Time, ageMillis uint32, offset, rtt time.Duration) {
	s.state.update(func(p *position, l *link) {
		l.clockOffset, l.rtt, l.upstreamIsNotLeader = offset, rtt, ageMillis > 0
		s.selector.RecordRTT(rtt)
		l.recordHead(head, p.rev, headTime(sentAt, ageMillis))
	})
	s.cfg.Metrics.mastersRTT.Observe(rtt.Seconds())
}
