package replica

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A session drives a SessionState over a connection, with three goroutines: receive reads frames, apply
// writes batches to the base file (the committed records), and send writes frames. Only send writes to the
// connection, so that two peers with full buffers cannot deadlock.
type session struct {
	*SessionState // only apply uses pull, only send uses sender, and mu protects requests

	conn      *syncproto.Conn
	transport net.Conn
	addr      string

	batches     chan *syncproto.Batch     // receive → apply
	pushReplies chan syncproto.Frame      // receive → send: Pushed, Busy, Gap
	heartbeats  chan *syncproto.Heartbeat // receive → send: heartbeats to answer; dropped when full
	asks        chan *syncproto.Ask       // leaderRev → send
	repairs     chan *syncproto.Repair    // apply → send
	headNeeded  chan struct{}             // callers of Read → send: request the masters' latest revision now
	readWaiting chan struct{}             // callers of Read and the relay → send: request prompt reports of new revisions
	timedOut    atomic.Bool               // no data arrived for three heartbeat intervals
	keyVersion  atomic.Uint32             // from the upstream's last heartbeat
	closeReason chan error                // reason for a locally initiated close
	ended       chan struct{}             // closed when run has returned

	mu sync.Mutex // protects requests

	readWaitingAt     time.Time // of the last heartbeat with ReadWaiting; owned by send
	bytesIn, bytesOut int64     // bytes already added to the metrics; owned by send, then by run
}

func newSession(state *SessionState, conn *syncproto.Conn, transport net.Conn, addr string) *session {
	return &session{
		SessionState: state,
		conn:         conn,
		transport:    transport,
		addr:         addr,
		readWaiting:  make(chan struct{}, 1),
		batches:      make(chan *syncproto.Batch, 4),
		pushReplies:  make(chan syncproto.Frame, 4*maxInFlightPushes),
		heartbeats:   make(chan *syncproto.Heartbeat, 4),
		asks:         make(chan *syncproto.Ask, 64),
		repairs:      make(chan *syncproto.Repair, 1),
		headNeeded:   make(chan struct{}, 1),
		closeReason:  make(chan error, 1),
		ended:        make(chan struct{}),
	}
}

// run runs the session. After all its goroutines have ended, it returns the reason why the session ended.
func (s *session) run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	stop := context.AfterFunc(ctx, func() { _ = s.transport.Close() })
	defer stop()
	g.Go(func() error { return s.receive(ctx) })
	g.Go(func() error { return s.apply(ctx) })
	g.Go(func() error { return s.send(ctx) })
	g.Go(func() error {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-s.closeReason:
			return err
		}
	})
	err := g.Wait()
	s.finish()
	return fmt.Errorf("session with %s: %w", s.addr, err)
}

// requestClose makes run stop with the given reason. It does not wait.
func (s *session) requestClose(reason error) {
	select {
	case s.closeReason <- reason:
	default: // already ending
	}
}

// finish closes the connection and signals the end of the session.
func (s *session) finish() {
	_ = s.conn.Close()
	s.countBytes()
	s.End()
	close(s.ended)
}

// receive reads frames until the transport closes or the idle timeout expires. Neither the time spent waiting for
// the disk nor the time in which a large frame arrives counts as idle.
func (s *session) receive(ctx context.Context) error {
	defer close(s.batches)
	idle := s.conn.NewIdleTimer(s.idleTimeout(), s.recordFrameMoved, func() {
		s.timedOut.Store(true)
		_ = s.transport.Close()
	})
	for {
		idle.Start()
		f, err := s.conn.Receive()
		idle.Stop()
		if s.timedOut.Load() {
			return errIdleTimeout
		}
		if err != nil {
			return s.cfg.Metrics.countRejectedFrame(err)
		}
		if err := s.handle(ctx, f); err != nil {
			return err
		}
	}
}

func (s *session) recordFrameMoved() {
	s.state.updateTransfer(func(t *transferLog) { t.frameMovedAt = s.cfg.Now() })
}

func (s *session) handle(ctx context.Context, f syncproto.Frame) error {
	switch f := f.(type) {
	case *syncproto.Batch:
		return enqueue(ctx, s.batches, f)
	case *syncproto.Pushed, *syncproto.Gap, *syncproto.Busy:
		return enqueue(ctx, s.pushReplies, f)
	case *syncproto.Heartbeat:
		s.handleHeartbeat(f)
		return nil
	case *syncproto.Receiving:
		s.recordFrameMoved()
		return nil
	case *syncproto.Answer:
		s.mu.Lock()
		defer s.mu.Unlock()
		s.requests.handleAnswer(f)
		return nil
	}
	return s.cfg.Metrics.countRejectedFrame(s.handshaker.handleRefusal(f))
}

// enqueue sends v on c, unless ctx ends first.
func enqueue[T any](ctx context.Context, c chan<- T, v T) error {
	select {
	case c <- v:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// apply writes the received batches to the base and requests repairs. Batches that arrived before the
// connection failed are still written.
func (s *session) apply(ctx context.Context) error {
	for {
		f, err := s.pull.nextRepair()
		if err != nil {
			return err
		}
		if f != nil {
			if err := enqueue(ctx, s.repairs, f); err != nil {
				return err
			}
		}
		select {
		case <-s.wake.repair:
		case b, ok := <-s.batches:
			if !ok {
				return nil // receive returns the reason
			}
			if err := s.pull.handleBatch(b); err != nil {
				return s.cfg.Metrics.countRejectedFrame(err)
			}
		}
	}
}

// send writes the frames that are due each time it is woken.
func (s *session) send(ctx context.Context) error {
	snd := &s.sender
	wake := time.NewTimer(0)
	defer wake.Stop()
	for {
		if err := s.sendDue(snd); err != nil {
			return err
		}
		wake.Reset(snd.wakeAt().Sub(s.cfg.Now()))
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-s.wake.send:
		case <-wake.C:
		case f := <-s.pushReplies:
			snd.handleReply(f, s.cfg.Now())
		case f := <-s.heartbeats:
			if err := s.conn.Send(s.heartbeatReply(f)); err != nil {
				return err
			}
		case f := <-s.repairs:
			if err := s.conn.Send(f); err != nil {
				return err
			}
		case f := <-s.asks:
			if err := s.conn.Send(f); err != nil {
				return err
			}
		case <-s.readWaiting:
			if s.cfg.Now().Sub(s.readWaitingAt).Abs() < readWaitingInterval {
				continue
			}
			if err := s.conn.Send(s.nextHeartbeat(true)); err != nil {
				return err
			}
		case <-s.headNeeded:
			if err := s.requestHead(); err != nil {
				return err
			}
		}
	}
}

func (s *session) sendDue(snd *sender) error {
	now := s.cfg.Now()
	out, err := snd.due(now)
	heartbeatDue := err == nil && snd.heartbeatDue(now)
	if heartbeatDue {
		s.countBytes()
	}
	for i, f := range out {
		if heartbeatDue && i == len(out)-1 && f.Kind() == syncproto.KindApplied {
			return s.conn.Send(f, s.nextHeartbeat(false)) // one packet
		}
		if err := s.conn.Send(f); err != nil {
			return err
		}
	}
	if !heartbeatDue {
		return err
	}
	return s.conn.Send(s.nextHeartbeat(false))
}

// readWaitingInterval is how long after a heartbeat with ReadWaiting further reads need none. It is far below the minute
// for which one lasts, because each level of relays adds to it.
const readWaitingInterval = 5 * time.Second

func (s *session) nextHeartbeat(readWaiting bool) *syncproto.Heartbeat {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.cfg.Now()
	f := s.requests.nextHeartbeat(now, s.state.position().rev)
	if readWaiting {
		f.ReadWaiting, s.readWaitingAt = true, now
	}
	return f
}

// requestHead requests the head (the latest revision) from the upstream, and also from the leader if the
// upstream is not the leader.
func (s *session) requestHead() error {
	if err := s.conn.Send(s.nextHeartbeat(true)); err != nil {
		return err
	}
	if !s.state.currentLink().upstreamIsNotLeader {
		return nil
	}
	sentAt := s.cfg.Now()
	s.mu.Lock()
	f := s.requests.nextAsk(syncproto.AskLeader, func(a *syncproto.Answer) {
		if a.Code == "" {
			s.state.recordLeaderHead(a.Rev, sentAt)
		}
	})
	s.mu.Unlock()
	return s.conn.Send(f)
}

// handleHeartbeat processes a heartbeat reply, or queues a heartbeat request for send to answer.
func (s *session) handleHeartbeat(f *syncproto.Heartbeat) {
	now := s.cfg.Now()
	s.keyVersion.Store(f.KeyVersion)
	if !f.Reply {
		f.T2, f.KeyVersion = now.UnixMilli(), 0
		select {
		case s.heartbeats <- f:
		default:
		}
		return
	}
	s.mu.Lock()
	sentAt, ok := s.requests.completeHeartbeat(f.ID)
	s.mu.Unlock()
	if !ok {
		return
	}
	s.handleHeartbeatReply(f, sentAt, now)
	if s.peerIsMaster() && s.shouldLeaveIsolated(f.AgeMillis) {
		s.requestClose(errIsolated)
	}
}

// peerIsMaster reports whether the upstream is a master. Only a master is checked for isolation from the
// leader, because a relay manages its own upstream, and disconnects its downstream nodes when it has none.
func (s *session) peerIsMaster() bool {
	c, ok := s.transport.(*tls.Conn)
	if !ok {
		return true
	}
	id, err := auth.PeerIdentity(c.ConnectionState())
	return err == nil && id.Role == auth.RoleMaster
}

func (s *session) countBytes() {
	in, out := s.conn.BytesIn(), s.conn.BytesOut()
	s.cfg.Metrics.sessionBytes.WithLabelValues("in").Add(float64(in - s.bytesIn))
	s.cfg.Metrics.sessionBytes.WithLabelValues("out").Add(float64(out - s.bytesOut))
	s.bytesIn, s.bytesOut = in, out
}

// ask sends a query to the masters and waits for the answer.
func (s *session) ask(ctx context.Context, kind syncproto.AskKind) (*syncproto.Answer, error) {
	answer := make(chan *syncproto.Answer, 1)
	s.mu.Lock()
	ask := s.requests.nextAsk(kind, func(a *syncproto.Answer) { answer <- a })
	s.mu.Unlock()
	defer s.cancelAsk(ask.ID)
	select {
	case s.asks <- ask:
	case <-s.ended:
		return nil, errSessionEnded
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	select {
	case a := <-answer:
		if a.Code != "" {
			return nil, &crm.Error{Code: a.Code, Op: "ask the leader", Message: a.Message}
		}
		return a, nil
	case <-s.ended:
		return nil, errSessionEnded
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// leaderRev asks the leader for the revision that a linearizable read must see.
func (s *session) leaderRev(ctx context.Context) (crm.Rev, error) {
	a, err := s.ask(ctx, syncproto.AskLeader)
	if err != nil {
		return 0, err
	}
	return a.Rev, nil
}

var errSessionEnded = errors.New("the session has ended")

func (s *session) cancelAsk(id uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests.cancelAsk(id)
}
