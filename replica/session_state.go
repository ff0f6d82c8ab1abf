package replica

import (
	"errors"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A SessionState is the replica's state machine for one session. It does no I/O except on the replica's
// files, and uses no goroutine, timer, channel or connection. Frames go in through Receive and come out of
// Poll. Its behavior depends only on the files, the Config's clock and randomness, and its input. It is not
// safe for concurrent use, and a node has only one at a time.
type SessionState struct {
	r            *Replica
	pull         pull
	sender       sender
	requests     requests
	out          []syncproto.Frame // replies and requests to send
	lastReceived time.Time         // when the last frame was received
}

// CodeSilent is the error code for a session that ended on the idle timeout.
const CodeSilent crm.Code = "upstream_timeout"

var errIdleTimeout = &crm.Error{Code: CodeSilent, Op: "listen", Message: "no data from the master for three heartbeat intervals; trying another one"}

// NeedsNewHello reports whether an error from StartSession means that the node's state changed, and that
// it must send a new Hello on a new connection.
func NeedsNewHello(err error) bool { return errors.Is(err, errRetryHandshake) }

// StartSession validates the master's reply f to the Hello h, which was sent at sentAt, and starts a
// session. Any previous session must have ended. On error, see [NeedsNewHello].
func (r *Replica) StartSession(h *syncproto.Hello, f syncproto.Frame, sentAt time.Time) (*SessionState, error) {
	w, ok := f.(*syncproto.Welcome)
	if !ok {
		return nil, r.handleRefusal(f)
	}
	if w.Proto < h.ProtoMin || w.Proto > h.ProtoMax {
		message := fmt.Sprintf("the master uses protocol version %d, but this node supports %d to %d",
			w.Proto, h.ProtoMin, h.ProtoMax)
		return nil, &crm.Error{Code: syncproto.CodeVersion, Op: "connect", Message: message}
	}
	if err := r.countRejectedFrame(validateWelcome(h, w)); err != nil {
		return nil, err
	}
	if err := r.reconcileHistory(h, w); err != nil {
		return nil, err
	}
	if err := r.clearRemoved(); err != nil {
		return nil, err
	}
	now := r.cfg.Now()
	s := &SessionState{r: r, pull: pull{r: r, protocolVersion: w.Proto, writtenAt: now}, requests: newRequests(), lastReceived: now}
	s.sender = newSender(&s.pull, w, now)
	r.updateLink(func(l *link) { s.pull.repairs = l.repairs.resume(h.Staged) })
	r.recordWelcome(s, w, sentAt)
	return s, nil
}

// Receive processes a frame from the master. If the frame is a final batch, it has been applied to the
// base when Receive returns. After an error the session is over, and the caller must call End.
func (s *SessionState) Receive(f syncproto.Frame) error {
	now := s.r.cfg.Now()
	s.lastReceived = now
	switch f := f.(type) {
	case *syncproto.Batch:
		if err := s.queueRepair(); err != nil {
			return err
		}
		return s.r.countRejectedFrame(s.pull.handleBatch(f))
	case *syncproto.Pushed, *syncproto.Gap, *syncproto.Busy:
		s.sender.handleReply(f, now)
	case *syncproto.Heartbeat:
		if !f.Reply {
			f.T2 = now.UnixMilli()
			if len(s.out) < maxQueuedReplies {
				s.out = append(s.out, s.r.heartbeatReply(f))
			}
			break
		}
		if sentAt, ok := s.requests.completeHeartbeat(f.ID); ok {
			s.r.handleHeartbeatReply(f, sentAt, now)
		}
	case *syncproto.Answer:
		s.requests.handleAnswer(f)
	case *syncproto.Receiving:
	default:
		return s.r.countRejectedFrame(s.r.handleRefusal(f))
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
	now := s.r.cfg.Now()
	if !now.Before(s.lastReceived.Add(s.r.idleTimeout())) {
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
		out = append(out, s.requests.nextHeartbeat(now, s.r.position().rev))
	}
	return out, nil
}

// NextDueAt returns the latest time at which Poll must be called if no frame or edit arrives first. It
// returns the current time if something is already due.
func (s *SessionState) NextDueAt() time.Time {
	if len(s.out) > 0 || s.pull.repairDue() {
		return s.r.cfg.Now()
	}
	next := s.sender.wakeAt()
	if idleDeadline := s.lastReceived.Add(s.r.idleTimeout()); idleDeadline.Before(next) {
		return idleDeadline
	}
	return next
}

// End stages the batches that are still buffered, and records that the session is over.
func (s *SessionState) End() {
	if err := s.pull.stage(); err != nil {
		s.r.cfg.Logger.Warn("failed to store the last part of a catch-up; it will be fetched again", "error", err)
	}
	s.r.updateLink(func(l *link) {
		if l.state != s {
			return
		}
		if l.session != nil {
			l.transfer.BytesIn += l.session.conn.BytesIn()
			l.transfer.BytesOut += l.session.conn.BytesOut()
		}
		l.state, l.session, l.endedAt = nil, nil, s.r.cfg.Now()
		l.repairs, l.transfer.frameMovedAt = s.pull.repairs, time.Time{}
	})
}

// progressed reports whether the session stored records or had edits acknowledged.
func (s *SessionState) progressed() bool {
	return s.pull.progressed || s.sender.ackedSeq > s.sender.startSeq
}

// idleTimeout returns how long a session may go without data from the master.
func (r *Replica) idleTimeout() time.Duration { return 3 * r.cfg.HeartbeatEvery }

// heartbeatReply turns a heartbeat that was received at f.T2 into its reply.
func (r *Replica) heartbeatReply(f *syncproto.Heartbeat) *syncproto.Heartbeat {
	f.T3, f.Head, f.Reply = r.cfg.Now().UnixMilli(), r.position().rev, true
	return f
}

// handleHeartbeatReply records the head, RTT and clock offset from a heartbeat reply.
func (r *Replica) handleHeartbeatReply(f *syncproto.Heartbeat, sentAt, now time.Time) {
	offset, rtt := syncproto.Offset(f.T1, f.T2, f.T3, now.UnixMilli())
	r.recordUpstream(f.Head, sentAt, f.AgeMillis, offset, rtt)
}

// handleRefusal returns the error for a frame that rejects a handshake or ends a session. If the node was
// removed from the cluster, it records that.
func (r *Replica) handleRefusal(f syncproto.Frame) error {
	err := refusalError(f)
	if crm.CodeOf(err) != crm.CodeRemoved || r.isRemoved() {
		return err
	}
	return errors.Join(err, r.markRemoved())
}
