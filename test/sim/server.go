package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A server is the serving side of a master or relay: a syncserver.Server without its goroutines.
type server struct {
	*node
	srv            *syncserver.Server
	upstream       upstream
	head           func() crm.Rev
	catchUpTimeout time.Duration // how long a handshake waits for the node to catch up
	sessions       map[crm.NodeID]*serverSession
	waiting        []*waiter              // waiters for a commit
	calls          map[uint64]func(reply) // callbacks of the outstanding requests to other nodes, by request ID
	lastCallID     uint64
}

// An upstream handles the requests that a server cannot answer itself. It is the callback form of
// syncserver.Upstream. A master forwards to the leader, and a relay to its upstream node.
type upstream interface {
	handshake(h *syncproto.Hello, callback func(syncproto.Frame, error))
	submit(s syncserver.Submission, callback func(syncserver.Reply, error))
	leaderRev(callback func(*syncproto.Answer, error))
}

// reset initializes s for a process that has just started.
func (s *server) reset(srv *syncserver.Server, up upstream, head func() crm.Rev, catchUpTimeout time.Duration) {
	s.srv, s.upstream, s.head, s.catchUpTimeout = srv, up, head, catchUpTimeout
	s.sessions, s.waiting, s.calls = map[crm.NodeID]*serverSession{}, nil, map[uint64]func(reply){}
	s.sim.net.Listen(s.name, s.accept)
}

// A waiter is a condition that is rechecked after each commit.
type waiter struct {
	condition func() bool
	callback  func(ok bool)
	done      bool
}

func (w *waiter) poll() bool {
	if !w.done && w.condition() {
		w.done = true
		w.callback(true)
	}
	return w.done
}

// waitFor calls callback(true) once condition returns true, or callback(false) after limit.
func (s *server) waitFor(limit time.Duration, condition func() bool, callback func(ok bool)) {
	w := &waiter{condition: condition, callback: callback}
	if w.poll() {
		return
	}
	s.waiting = append(s.waiting, w)
	s.after(limit, func() {
		if !w.done {
			w.done = true
			callback(false)
		}
	})
}

// notifyCommit notifies the waiters and sessions of a commit.
func (s *server) notifyCommit() {
	waiting := s.waiting
	s.waiting = nil
	for _, w := range waiting {
		if !w.poll() {
			s.waiting = append(s.waiting, w)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(s.sessions)) {
		if c := s.sessions[id]; c != nil {
			c.runDue()
		}
	}
}

// A reply is another node's response frame, or an error.
type reply struct {
	frame syncproto.Frame
	err   error
}

// ask sends a request frame to another node, runs handle on that node, and calls callback with the reply
// or a timeout error.
func (s *server) ask(
	to *server,
	buildFrame func(id uint64) syncproto.Frame,
	handle func(f syncproto.Frame, callback func(syncproto.Frame)),
	callback func(reply),
) {
	s.lastCallID++
	id := s.lastCallID
	timeoutErr := &crm.Error{Code: crm.CodeTimeout, Op: "ask upstream node", Item: to.name,
		Message: "the outcome is unknown", Err: syncserver.ErrOutcomeUnknown}
	s.calls[id] = callback
	s.after(requestTimeout, func() { s.handleReply(id, reply{err: timeoutErr}) })
	if !to.up && s.sim.net.Reachable(s.name, to.name) {
		s.after(linkDelay, func() {
			unreachableErr := &crm.Error{Code: crm.CodeNoLeader, Op: "reach upstream node", Item: to.name,
				Message: "it cannot be reached; nothing was changed"}
			s.handleReply(id, reply{err: unreachableErr})
		})
		return
	}
	s.post(to, buildFrame(id), func(f syncproto.Frame) {
		handle(f, func(a syncproto.Frame) {
			to.post(s, a, func(a syncproto.Frame) { s.handleReply(id, reply{frame: a}) })
		})
	})
}

func (s *server) handleReply(id uint64, r reply) {
	if callback := s.calls[id]; callback != nil {
		delete(s.calls, id)
		callback(r)
	}
}

// post sends a frame to another node through the codec, and runs callback on that node. The frame is lost
// if the link is cut.
func (s *server) post(to *server, f syncproto.Frame, callback func(syncproto.Frame)) {
	b, err := syncproto.AppendFrame(nil, f)
	if err != nil {
		s.sim.fail("%s cannot send: %v", s.name, err)
		return
	}
	if !s.sim.net.Reachable(s.name, to.name) {
		return
	}
	d, _ := s.sim.net.link(s.name, to.name).latency()
	generation := to.generation
	s.sim.scheduler.After(d, func() {
		if !s.sim.net.Reachable(s.name, to.name) {
			return
		}
		f, err := syncproto.DecodeFrame(b)
		if err != nil {
			panic(fmt.Sprintf("sim: a frame from %s to %s does not decode: %v", s.name, to.name, err))
		}
		to.tracef("receives %s from %s: %s", f.Kind(), s.name, describeFrame(f))
		to.runWhenReady(generation, func() { callback(f) })
	})
}
