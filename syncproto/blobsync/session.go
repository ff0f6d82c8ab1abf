package blobsync

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/internal/flow"
)

const (
	// stallTimeout is the [flow.Conn] timeout while the peer owes a response or content.
	stallTimeout = 30 * time.Second
	// maxSilence closes a session whose client has stopped sending pings.
	maxSilence = 2*maxPingInterval + stallTimeout
	// maxStreams limits the open requests of a session. At most half of them may wait for content.
	maxStreams = 1024
	// maxUnsent limits the bytes queued for a peer that does not read.
	maxUnsent = 8 << 20
)

// A session multiplexes streams on one connection. It is the same at both ends.
type session struct {
	conn    net.Conn
	traffic *traffic
	ctx     context.Context // ends with the session
	end     context.CancelCauseFunc
	wg      sync.WaitGroup // the goroutines of the session and its streams
	flush   chan struct{}

	mu          sync.Mutex // protects the rest
	streams     map[int64]*stream
	unsent      [][]byte // each is one write
	unsentBytes int
	sender      sender
	expected    int  // streams that are owed a frame
	pinged      bool // a framePace is unanswered
	watching    bool // the stall timeout is on
	heardAt     time.Time
	movedAt     time.Time // when content last moved or a request succeeded; zero if never
}

// startSession starts a session, which the caller must close. accept handles requests, and is nil at the client.
func startSession(ctx context.Context, conn net.Conn, t *traffic, accept func(*session, frame) error) *session {
	s := &session{conn: conn, traffic: t, flush: make(chan struct{}, 1), streams: map[int64]*stream{}, sender: newSender(), heardAt: time.Now()}
	s.ctx, s.end = context.WithCancelCause(ctx)
	flow.Of(conn).SetTimeout(0)
	s.wg.Go(func() { s.end(s.readLoop(accept)) })
	s.wg.Go(func() { s.end(s.writeLoop()) })
	return s
}

// close ends the session, waits for its goroutines, and returns the error that ended it earlier, if any.
func (s *session) close() error {
	err := context.Cause(s.ctx)
	s.end(nil)
	_ = flow.Of(s.conn).Close() // below TLS, whose alert could wait for a peer that does not read
	s.wg.Wait()
	return err
}

// update calls fn with the lock held. It then wakes the stream whose turn it is, and sets the stall timeout.
func (s *session) update(fn func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fn()
	if next := s.sender.next(); next != nil {
		notify(next.turn)
	}
	if owed := s.expected > 0 || s.pinged || s.sender.window.InFlight() > 0; owed != s.watching {
		var timeout time.Duration
		if s.watching = owed; owed {
			timeout = stallTimeout
		}
		flow.Of(s.conn).SetTimeout(timeout)
	}
}

// send queues a frame without blocking.
func (s *session) send(f frame) { s.update(func() { s.sendLocked(f) }) }

// sendLocked combines only small frames. TLS delivers a write at once, so chunks that shared one would also be
// acknowledged together, and the link would be idle for a round trip.
func (s *session) sendLocked(f frame) {
	b := f.append(nil)
	if last := len(s.unsent) - 1; last >= 0 && len(s.unsent[last]) < minChunk {
		s.unsent[last] = append(s.unsent[last], b...)
	} else {
		s.unsent = append(s.unsent, b)
	}
	if s.unsentBytes += len(b); s.unsentBytes > maxUnsent {
		s.end(protocolError("it does not read"))
	}
	notify(s.flush)
}

func (s *session) writeLoop() error {
	for ; s.ctx.Err() == nil; wait(s.ctx, s.flush, time.Time{}) {
		s.mu.Lock()
		writes := s.unsent
		s.unsent, s.unsentBytes = nil, 0
		s.mu.Unlock()
		for _, b := range writes {
			if _, err := s.conn.Write(b); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *session) readLoop(accept func(*session, frame) error) error {
	r := bufio.NewReader(s.conn)
	for s.ctx.Err() == nil {
		if err := s.conn.SetReadDeadline(time.Now().Add(maxSilence)); err != nil {
			return err
		}
		f, err := readFrame(r)
		switch {
		case err != nil:
		case accept != nil && (f.kind == frameGet || f.kind == framePut):
			err = accept(s, f)
		default:
			err = s.dispatch(f)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *session) dispatch(f frame) error {
	s.mu.Lock()
	st := s.streams[f.stream] // nil if it has ended at this end
	s.heardAt, s.pinged = time.Now(), false
	s.mu.Unlock()
	switch {
	case f.kind < frameCancel || f.kind > frameAck:
		return protocolError(fmt.Sprintf("unexpected frame %d", f.kind))
	case f.kind == frameData:
		s.send(frame{kind: frameAck, n: int64(len(f.body))})
		if st != nil && st.write(f.body) {
			s.update(func() { s.movedLocked(&s.traffic.received, len(f.body)) })
		}
	case f.kind == frameAck:
		s.update(func() { s.movedLocked(&s.traffic.sent, s.sender.acked(f.n, time.Now())) })
	case f.kind == framePace:
		s.update(func() { s.sender.pace = decodePace(f.n); s.sendLocked(frame{kind: frameAck}) })
	case st == nil:
	case f.kind == frameCancel:
		st.end(nil)
	case f.kind == framePromote:
		s.update(func() { st.priority = priority(f.n) })
	case f.kind == frameResult:
		st.end(cmp.Or(decodeResult(f.body), errStored))
	default:
		st.post(f)
	}
	return nil
}

func (s *session) movedLocked(total *atomic.Int64, n int) {
	if n > 0 {
		total.Add(int64(n))
		s.movedAt = time.Now()
		s.traffic.lastError.Store(nil)
	}
}

// open adds a stream, which the caller must close.
func (s *session) open(id int64, p priority) *stream {
	st := &stream{s: s, id: id, priority: p, turn: make(chan struct{}, 1), events: make(chan frame, 2), filled: make(chan struct{})}
	st.ctx, st.end = context.WithCancelCause(s.ctx)
	s.update(func() { s.streams[id] = st })
	return st
}
