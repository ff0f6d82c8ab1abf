package syncserver

import (
	"errors"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A SessionMachine is the server side of one session as a state machine, without goroutines, locks, timers
// or I/O. Receive takes incoming frames and Poll runs scheduled work; both return an Action for the caller
// to perform. Its behavior depends only on the store, the Config's clock and randomness, and its input. It
// is not safe for concurrent use.
type SessionMachine struct {
	progress
	srv             *Server
	site            string
	in              intake
	out             outflow
	timer           sessionTimer
	queuedPushes    []queuedPush           // waiting for the current push to finish
	heartbeats      []*syncproto.Heartbeat // heartbeat requests to answer
	submission      *Submission            // the Submission that awaits a reply or a retry; nil if there is none
	retryAt         time.Time              // when to retry submission; zero while it is in flight
	framesReceived  int64                  // counts as inbound traffic for the idle timeout
	endCountAtStart int                    // the Server's count of EndAll calls when this session started
}

// An Action is the work that a SessionMachine asks its caller to do. The caller performs it in the order
// of the fields.
type Action struct {
	Send   []syncproto.Frame // to the replica
	Submit *Submission       // to send upstream; pass the result to SessionMachine.HandleReply
	Ask    *syncproto.Ask    // to send upstream; pass the result to SessionMachine.HandleAnswer
}

// resubmitDelay is the delay before a Submission with an unknown outcome is retried, unless the leader
// changes first.
const resubmitDelay = 250 * time.Millisecond

// NewSessionMachine starts a session with a replica whose Hello was answered with w.
func (s *Server) NewSessionMachine(h *syncproto.Hello, w *syncproto.Welcome, id auth.Identity) *SessionMachine {
	now := s.cfg.Now()
	endCount, _ := s.endState()
	out := newOutflow(s, id.Site, h, w, now)
	return &SessionMachine{
		srv:             s,
		endCountAtStart: endCount,
		site:            id.Site,
		progress:        newProgress(h, w, now),
		in:              intake{srv: s, node: h.Node, incarnation: w.Incarnation, pacer: out.pacer},
		out:             out,
		timer:           s.newSessionTimer(now),
	}
}

// Receive handles a frame from the replica. An error ends the session: send the Action's frames, call End
// and close the connection.
func (m *SessionMachine) Receive(f syncproto.Frame) (Action, error) {
	now := m.srv.cfg.Now()
	m.lastSeen = now
	m.framesReceived++
	switch f := f.(type) {
	case *syncproto.Push:
		if len(m.queuedPushes) == maxQueuedPushes {
			m.in.rejected = true
			m.srv.cfg.Observe.Refused(crm.CodeUnavailable)
			return Action{Send: frames(m.srv.Busy(errTooManyPushes))}, nil
		}
		m.queuedPushes = append(m.queuedPushes, m.srv.backlog.reservePush(f))
		return m.startNextPush(Action{})
	case *syncproto.Applied:
		if !m.recordApplied(f) {
			m.srv.cfg.Observe.Refused(syncproto.CodeFrame)
		}
		m.out.window.recordAcked(m.ackedBatches, now)
		m.srv.cfg.OnProgress(m.in.node, m.applied, m.minPendingSeenRev, now.UnixMilli())
	case *syncproto.Heartbeat:
		if f.Reply {
			m.srv.cfg.Observe.RTT(m.site, m.recordHeartbeat(f, now))
			break
		}
		f.T2 = now.UnixMilli()
		if len(m.heartbeats) < maxQueuedHeartbeats {
			m.heartbeats = append(m.heartbeats, f)
		} else {
			m.srv.cfg.Observe.Refused(crm.CodeUnavailable)
		}
	case *syncproto.Repair:
		m.out.queueRepair(f)
	case *syncproto.Ask:
		return Action{Ask: f}, nil
	default:
		err := m.srv.countRefusal(UnexpectedFrameError(f))
		return Action{Send: frames(Refusal(err))}, errors.Join(errRejected, err)
	}
	return Action{}, nil
}

// startNextPush starts the next queued push if none is in progress.
func (m *SessionMachine) startNextPush(act Action) (Action, error) {
	for m.submission == nil && len(m.queuedPushes) > 0 {
		var p queuedPush
		p, m.queuedPushes = takePushes(m.queuedPushes)
		next, err := m.in.beginPush(p, m.clockOffset.EstimateMillis())
		m.submission = next.Submit
		act.Send, act.Submit = append(act.Send, next.Send...), next.Submit
		if err != nil {
			return act, m.srv.countRefusal(err)
		}
	}
	return act, nil
}

// HandleReply handles the result of the pending Submission and starts the next one. An unknown outcome
// schedules a retry. An error ends the session, as in Receive.
func (m *SessionMachine) HandleReply(r Reply, err error) (Action, error) {
	if errors.Is(err, ErrOutcomeUnknown) {
		m.submission, m.retryAt = m.in.retry(*m.submission), m.srv.cfg.Now().Add(resubmitDelay)
		return Action{}, nil
	}
	act, err := m.in.handleReply(r, err, m.clockOffset.EstimateMillis())
	m.submission = act.Submit
	if err != nil {
		return act, m.srv.countRefusal(err)
	}
	return m.startNextPush(act)
}

// HandleAnswer converts the upstream's result for the replica's query q to the frame to send to the
// replica.
func (m *SessionMachine) HandleAnswer(q *syncproto.Ask, a *syncproto.Answer, err error) syncproto.Frame {
	return AnswerTo(q, a, err)
}

// Poll returns the work that is due now: heartbeat replies, a heartbeat, at most one batch, and a
// Submission to retry. Call it after the latest revision changes, after [Server.EndAll], and at the time
// that Next returns. Errors are as for Receive.
func (m *SessionMachine) Poll() (Action, error) {
	now := m.srv.cfg.Now()
	if n, reason := m.srv.endState(); n != m.endCountAtStart {
		return Action{}, reason
	}
	if err := m.timer.check(now, m.framesReceived, 0, false); err != nil {
		return Action{}, err
	}
	var act Action
	for _, q := range m.heartbeats {
		act.Send = append(act.Send, m.out.heartbeatReply(q, now))
	}
	m.heartbeats = nil
	out, err := m.out.due(now)
	m.recordSending(m.out.feed.Cursor())
	if act.Send = append(act.Send, out...); errors.Is(err, errProtocolOutdated) {
		return act, err
	}
	if err != nil {
		act.Send = append(act.Send, Refusal(err))
		return act, m.srv.countRefusal(err)
	}
	if !m.retryAt.IsZero() && !now.Before(m.retryAt) {
		act.Submit, m.retryAt = m.submission, time.Time{}
	}
	return act, nil
}

// Next returns the deadline for calling Poll, which is the current time if work is pending.
func (m *SessionMachine) Next() time.Time {
	now := m.srv.cfg.Now()
	if n, _ := m.srv.endState(); len(m.heartbeats) > 0 || n != m.endCountAtStart {
		return now
	}
	next := m.out.next(now)
	for _, at := range []time.Time{m.timer.next(), m.retryAt} {
		if !at.IsZero() && at.Before(next) {
			next = at
		}
	}
	return next
}

// End releases the session's backlog reservations.
func (m *SessionMachine) End() {
	m.in.finishPush()
	for _, p := range m.queuedPushes {
		m.srv.backlog.free(p.size)
	}
	m.queuedPushes = nil
}
