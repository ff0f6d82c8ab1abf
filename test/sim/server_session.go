package sim

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A serverSession is the server side of a stream to a replica. It wraps a syncserver.SessionMachine.
type serverSession struct {
	server     *server
	peer       *node
	conn       *endpoint
	hello      *syncproto.Hello
	machine    *syncserver.SessionMachine // nil before the Welcome
	closed     bool
	nextRunAt  time.Duration // next scheduled call of runDue
	linkFreeAt time.Duration // when the link finishes sending the latest part of a catch-up
	pushes     [][]byte      // recent pushes, for the replay fault
}

// accept serves an incoming stream.
func (s *server) accept(peer string, e *endpoint) {
	sess := &serverSession{server: s, peer: s.sim.node(peer), conn: e}
	generation := s.generation
	e.OnFrame = func(f syncproto.Frame) { s.runWhenReady(generation, func() { sess.receive(f) }) }
	e.OnClose = func(err error) { s.runWhenReady(generation, func() { sess.finish(err.Error()) }) }
	s.after(handshakeTimeout, func() {
		if sess.hello == nil {
			sess.finish("handshake timed out")
		}
	})
}

func (s *serverSession) receive(f syncproto.Frame) {
	switch {
	case s.closed:
	case s.machine != nil:
		s.recordPush(f)
		s.perform(s.machine.Receive(f))
		s.runDue()
	case s.hello == nil:
		h, ok := f.(*syncproto.Hello)
		if !ok {
			s.refuse(syncserver.Refusal(syncserver.UnexpectedFrameError(f)))
			return
		}
		s.hello = h
		s.handleHello(h)
	}
}

// recordPush saves a Push frame for the replay fault. Only the last 8 are kept.
func (s *serverSession) recordPush(f syncproto.Frame) {
	if f.Kind() != syncproto.KindPush {
		return
	}
	b, err := syncproto.AppendFrame(nil, f)
	if err != nil {
		s.server.sim.fail("%s: %w", s.server.name, err)
	}
	if s.pushes = append(s.pushes, b); len(s.pushes) > 8 {
		s.pushes = s.pushes[1:]
	}
}

// handleHello answers a Hello, as syncserver.Server does.
func (s *serverSession) handleHello(h *syncproto.Hello) {
	received, id := s.server.now(), s.peer.identity()
	if f := s.server.srv.Precheck(h, id); f != nil {
		s.refuse(f)
		return
	}
	s.server.upstream.handshake(h, func(f syncproto.Frame, err error) {
		if err != nil {
			f, err = s.server.srv.EvaluateLocally(h)
		}
		if err != nil {
			s.refuse(s.server.srv.Busy(err))
			return
		}
		w, ok := f.(*syncproto.Welcome)
		if !ok {
			s.refuse(f)
			return
		}
		requiredRev := s.server.srv.RequiredRev(h, w)
		s.server.waitFor(s.server.catchUpTimeout, func() bool { return s.server.head() >= requiredRev }, func(ok bool) {
			if !ok {
				s.refuse(s.server.srv.Busy(&crm.Error{Code: crm.CodeStale, Op: "connect", Message: "this node is behind"}))
				return
			}
			s.welcome(h, s.server.srv.CompleteWelcome(h, w, id, received))
		})
	})
}

func (s *serverSession) welcome(h *syncproto.Hello, f syncproto.Frame) {
	w, ok := f.(*syncproto.Welcome)
	if !ok || s.closed {
		s.refuse(f)
		return
	}
	s.send(w)
	s.machine = s.server.srv.NewSessionMachine(h, w, s.peer.identity())
	if old := s.server.sessions[h.Node]; old != nil {
		s.server.after(randomUpTo(s.server.sim.rngs.For("leave "+s.server.name), maxReplacedLinger), func() { old.finish("the node opened another session") })
	}
	s.server.sessions[h.Node] = s
	s.runDue()
}

// refuse sends a refusal and closes the stream.
func (s *serverSession) refuse(f syncproto.Frame) {
	s.send(f)
	s.finish("it was refused")
}

func (s *serverSession) send(frames ...syncproto.Frame) {
	if err := s.conn.Send(frames...); err != nil {
		s.server.sim.fail("%s: %v", s.server.name, err)
	}
}

// perform carries out the actions that the session state machine requests, and then ends the session if
// err is not nil.
func (s *serverSession) perform(a syncserver.Action, err error) {
	s.send(a.Send...)
	if a.Submit != nil {
		s.server.upstream.submit(*a.Submit, func(r syncserver.Reply, err error) {
			if !s.closed {
				s.perform(s.machine.HandleReply(r, err))
				s.runDue()
			}
		})
	}
	if a.Ask != nil {
		s.server.upstream.leaderRev(func(answer *syncproto.Answer, err error) {
			if !s.closed {
				s.send(s.machine.HandleAnswer(a.Ask, answer, err))
			}
		})
	}
	if err != nil {
		s.finish(err.Error())
	}
}

// runDue performs the work that is due and schedules its next run.
func (s *serverSession) runDue() {
	for !s.closed && s.machine != nil {
		if s.linkFreeAt > s.server.sim.scheduler.now {
			s.scheduleRunDue(s.linkFreeAt)
			return
		}
		act, err := s.machine.Poll()
		s.perform(act, err)
		if s.closed {
			return
		}
		if endsWithCatchUpPart(act.Send) {
			s.linkFreeAt = s.server.sim.scheduler.now + randomUpTo(s.server.sim.rngs.For("parts of "+s.server.name), maxPartDelay)
			continue
		}
		next := s.machine.Next().Sub(s.server.now())
		if next <= 0 {
			continue
		}
		s.scheduleRunDue(s.server.sim.scheduler.now + next)
		return
	}
}

// maxReplacedLinger is how long a session can keep running after a new session of the same node has
// replaced it. In production, its goroutines may still be processing a frame.
const maxReplacedLinger = 100 * time.Millisecond

// maxPartDelay is the maximum time to send one part of a catch-up before the next is read. It corresponds
// to 256 KiB at 5 Mbit/s.
const maxPartDelay = 400 * time.Millisecond

// endsWithCatchUpPart reports whether the last frame is a non-final batch of a catch-up.
func endsWithCatchUpPart(frames []syncproto.Frame) bool {
	if len(frames) == 0 {
		return false
	}
	b, ok := frames[len(frames)-1].(*syncproto.Batch)
	return ok && !b.Final
}

// scheduleRunDue schedules runDue for the given time, unless an earlier call is scheduled.
func (s *serverSession) scheduleRunDue(at time.Duration) {
	if s.nextRunAt > s.server.sim.scheduler.now && s.nextRunAt <= at {
		return
	}
	s.nextRunAt = at
	s.server.after(at-s.server.sim.scheduler.now, func() {
		if s.nextRunAt == at {
			s.runDue()
		}
	})
}

func (s *serverSession) finish(reason string) {
	if s.closed {
		return
	}
	s.closed = true
	s.server.tracef("ends the session with %s: %s", s.peer.name, reason)
	s.conn.Close()
	if s.machine != nil {
		s.machine.End()
	}
	if s.server.sessions[s.peer.id] == s {
		delete(s.server.sessions, s.peer.id)
	}
}
