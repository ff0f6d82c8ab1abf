package syncserver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/syncproto"
)

const (
	// maxQueuedPushes limits a replica's queued pushes.
	maxQueuedPushes = 4
	// maxQueuedHeartbeats limits a replica's queued heartbeat requests. Further ones are dropped.
	maxQueuedHeartbeats = 4
	// maxConcurrentAsks limits a replica's concurrent queries.
	maxConcurrentAsks = 16
)

// A session serves one replica over one connection, by running the components of a SessionMachine in
// goroutines. The feed and the pushes never wait for each other.
type session struct {
	srv       *Server
	conn      *syncproto.Conn
	node      crm.NodeID
	site      string
	startedAt time.Time
	end       context.CancelCauseFunc
	stopWork  context.CancelFunc // stops only the push and feed loops
	in        intake             // owned by the push goroutine
	out       outflow            // owned by the feed goroutine
	timer     sessionTimer       // owned by the watchTimeouts goroutine

	pushes           chan queuedPush
	heartbeats       chan *syncproto.Heartbeat // heartbeat requests to answer; dropped when full
	repairs          chan *syncproto.Repair    // holds the newest Repair that the feed has not seen
	progressReported chan struct{}             // signaled when the replica reports progress
	sending          atomic.Bool               // a Batch is being sent

	firstFrameReceived chan struct{}           // closed at the replica's first frame after the Welcome
	newer              atomic.Pointer[session] // the session that replaced this one, or nil
	replaced           chan struct{}           // closed when newer is set

	mu       sync.Mutex // protects progress
	progress progress
}

// Serve performs the handshake with a replica and serves it until either side ends the session. The caller
// closes the connection.
func (s *Server) Serve(ctx context.Context, c net.Conn, conn *syncproto.Conn, id auth.Identity) {
	log := s.cfg.Logger
	if !s.handshakes.allow(crm.NodeID(id.Node), s.cfg.Now()) {
		s.cfg.Observe.Handshake(syncproto.KindBusy)
		s.cfg.Observe.Refused(crm.CodeUnavailable)
		_ = sendFirstReply(c, conn, s.Busy(errHandshakeRate)) // the connection ends either way
		return
	}
	first, err := ReceiveFirstFrame(c, conn)
	if err != nil {
		s.countFirstFrameError(err)
		log.Debug("no Hello received from replica", "peer", id.Node, "error", err)
		return
	}
	h, ok := first.(*syncproto.Hello)
	if !ok {
		_ = sendFirstReply(c, conn, Refusal(s.countRefusal(UnexpectedFrameError(first)))) // the connection ends either way
		return
	}
	f := s.handshake(ctx, h, id)
	s.cfg.Observe.Handshake(f.Kind())
	s.countHelloRefusal(f)
	w, ok := f.(*syncproto.Welcome)
	if !ok {
		log.Info("replica handshake rejected", "peer", id.Node, "peer_site", id.Site, "reply", f.Kind())
		_ = sendFirstReply(c, conn, f) // the connection ends either way
		return
	}
	if err := sendFirstReply(c, conn, w); err != nil {
		log.Debug("replica disconnected during the handshake", "peer", id.Node, "error", err)
		return
	}
	log.Info("session started", "peer", h.Node, "peer_site", id.Site, "incarnation", w.Incarnation, "cursor", h.Cursor, "next_seq", h.NextSeq)
	sess := s.newSession(conn, h, w, id)
	err = s.countRefusal(sess.run(ctx))
	log.Info("session ended", "peer", sess.node, "peer_site", sess.site, "duration", s.cfg.Now().Sub(sess.startedAt), "error", err)
}

// sendFirstReply sends the reply to a first frame, with a timeout in case the peer does not read.
// Rejections are best effort.
func sendFirstReply(c net.Conn, conn *syncproto.Conn, f syncproto.Frame) error {
	if err := c.SetWriteDeadline(time.Now().Add(firstFrameTimeout)); err != nil {
		return err
	}
	if err := conn.Send(f); err != nil {
		return err
	}
	return c.SetWriteDeadline(time.Time{})
}

func (s *Server) newSession(conn *syncproto.Conn, h *syncproto.Hello, w *syncproto.Welcome, id auth.Identity) *session {
	now := s.cfg.Now()
	out := newOutflow(s, id.Site, h, w, now)
	return &session{
		srv:                s,
		conn:               conn,
		node:               h.Node,
		site:               id.Site,
		startedAt:          now,
		in:                 intake{srv: s, node: h.Node, incarnation: w.Incarnation, pacer: out.pacer},
		out:                out,
		timer:              s.newSessionTimer(now),
		pushes:             make(chan queuedPush, maxQueuedPushes),
		heartbeats:         make(chan *syncproto.Heartbeat, maxQueuedHeartbeats),
		repairs:            make(chan *syncproto.Repair, 1),
		progressReported:   make(chan struct{}, 1),
		firstFrameReceived: make(chan struct{}),
		replaced:           make(chan struct{}),
		progress:           newProgress(h, w, now),
	}
}

// run owns the session's goroutines and returns why it ended.
func (sess *session) run(ctx context.Context) error {
	ctx, sess.end = context.WithCancelCause(ctx)
	defer sess.end(nil)
	workCtx, stopWork := context.WithCancel(ctx)
	defer stopWork()
	sess.stopWork = stopWork
	sess.srv.register(sess)
	defer sess.srv.unregister(sess)
	stop := context.AfterFunc(ctx, func() { sess.conn.Close() })
	defer stop()

	var wg sync.WaitGroup
	for _, loop := range []func(context.Context) error{sess.receive, sess.watchTimeouts, sess.conn.ReportReceiving} {
		sess.srv.spawn(&wg, func() { sess.end(loop(ctx)) })
	}
	for _, loop := range []func(context.Context) error{sess.push, sess.feed} {
		sess.srv.spawn(&wg, func() {
			if err := loop(workCtx); err != nil {
				sess.end(err)
			}
		})
	}
	wg.Wait()
	sess.dropPushes()
	return context.Cause(ctx)
}

// dropPushes discards the queued pushes and releases their backlog reservations.
func (sess *session) dropPushes() {
	for len(sess.pushes) > 0 {
		sess.srv.backlog.free((<-sess.pushes).size)
	}
}

// receive reads the replica's frames. It never sends, so two peers with full buffers cannot deadlock.
func (sess *session) receive(ctx context.Context) error {
	var asks sync.WaitGroup
	defer asks.Wait()
	sem := make(chan struct{}, maxConcurrentAsks)
	for first := true; ; first = false {
		f, err := sess.conn.Receive()
		if err != nil {
			return fmt.Errorf("receive: %w", err)
		}
		now := sess.srv.cfg.Now()
		sess.withProgress(func(p *progress) { p.lastSeen = now })
		if first {
			close(sess.firstFrameReceived)
		}
		if newer := sess.newer.Load(); newer != nil {
			if err := sess.checkCloneProbe(ctx, newer, f); err != nil {
				return err
			}
			continue
		}
		switch f := f.(type) {
		case *syncproto.Push:
			p := sess.srv.backlog.reservePush(f)
			select {
			case sess.pushes <- p:
			case <-ctx.Done():
				sess.srv.backlog.free(p.size)
			}
		case *syncproto.Applied:
			sess.handleApplied(f, now)
		case *syncproto.Heartbeat:
			sess.handleHeartbeat(f, now)
		case *syncproto.Repair:
			sess.handleRepair(f)
		case *syncproto.Ask:
			select {
			case sem <- struct{}{}:
				sess.srv.spawn(&asks, func() { sess.handleAsk(ctx, f); <-sem })
			case <-ctx.Done():
			}
		default:
			return sess.refuse(UnexpectedFrameError(f))
		}
	}
}

// withProgress calls fn with the progress locked.
func (sess *session) withProgress(fn func(*progress)) {
	sess.mu.Lock()
	defer sess.mu.Unlock()
	fn(&sess.progress)
}

func (sess *session) handleApplied(f *syncproto.Applied, now time.Time) {
	var snapshot progress
	valid := false
	sess.withProgress(func(p *progress) { valid = p.recordApplied(f); snapshot = *p })
	if !valid {
		sess.srv.cfg.Observe.Refused(syncproto.CodeFrame)
	}
	sess.srv.cfg.OnProgress(sess.node, snapshot.applied, snapshot.minPendingSeenRev, now.UnixMilli())
	select {
	case sess.progressReported <- struct{}{}:
	default:
	}
}

// handleHeartbeat records the round-trip time and clock offset from a reply, or queues a request for the
// feed goroutine to answer.
func (sess *session) handleHeartbeat(f *syncproto.Heartbeat, now time.Time) {
	if f.Reply {
		var rtt time.Duration
		sess.withProgress(func(p *progress) { rtt = p.recordHeartbeat(f, now) })
		sess.srv.cfg.Observe.RTT(sess.site, rtt)
		return
	}
	f.T2 = now.UnixMilli()
	select {
	case sess.heartbeats <- f:
	default:
		sess.srv.cfg.Observe.Refused(crm.CodeUnavailable)
	}
}

// handleRepair passes a Repair to the feed goroutine, replacing any that it has not seen.
func (sess *session) handleRepair(f *syncproto.Repair) {
	select {
	case <-sess.repairs:
	default:
	}
	sess.repairs <- f // does not block, because receive is the only sender
}

// handleAsk replies with the revision that the replica must reach for a consistent read.
func (sess *session) handleAsk(ctx context.Context, q *syncproto.Ask) {
	a, err := sess.srv.cfg.Upstream.Ask(ctx, q.What)
	_ = sess.conn.Send(AnswerTo(q, a, err)) // if this fails, receive fails too
}

// watchTimeouts ends the session when it reaches its maximum age or is idle. A session is idle if the replica
// is not sending anything and is not reading a Batch that is being sent to it. If a newer session replaces
// this one, watchTimeouts sends the clone probe.
func (sess *session) watchTimeouts(ctx context.Context) error {
	tick := time.NewTicker(idleTimeout / 4)
	defer tick.Stop()
	var in, out int64
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-sess.replaced:
			return sess.sendCloneProbe(ctx)
		case <-tick.C:
			i, o := sess.conn.BytesIn(), sess.conn.BytesOut()
			sess.srv.cfg.Observe.Bytes(sess.site, i-in, o-out)
			in, out = i, o
			if err := sess.timer.check(sess.srv.cfg.Now(), sess.conn.Activity(), o, sess.sending.Load()); err != nil {
				return err
			}
		}
	}
}

// feed sends the frames that are due. A slow replica slows only its own feed: nothing is skipped, and at
// most two batches are buffered for it.
func (sess *session) feed(ctx context.Context) error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	var part []syncproto.Frame // a part of a catch-up; it is compressed and sent while the next one is read
	for ctx.Err() == nil {
		changed := sess.srv.cfg.Changed()
		select {
		case r := <-sess.repairs:
			sess.out.queueRepair(r)
		default:
		}
		sess.withProgress(func(p *progress) { sess.out.window.recordAcked(p.ackedBatches, sess.srv.cfg.Now()) })
		release, err := sess.acquireSlot(ctx)
		if err != nil || ctx.Err() != nil {
			release()
			return err
		}
		var sending sync.WaitGroup
		var sendErr error
		if previous := part; previous != nil {
			sendErr = concurrency.ErrPanic // unless sendAll returns
			sess.srv.spawn(&sending, func() { sendErr = sess.sendAll(previous) })
		}
		out, err := sess.out.due(sess.srv.cfg.Now())
		sess.withProgress(func(p *progress) { p.quiet = sess.out.isQuiet() && len(sess.out.window.batches) == 0 })
		if part = nil; sess.out.catchingUp() {
			out, part = cutPart(out)
		}
		sending.Wait()
		if sendErr == nil {
			sendErr = sess.sendAll(out)
		}
		release()
		if sendErr != nil {
			return sendErr
		}
		if errors.Is(err, errProtocolOutdated) {
			return err // the replica reconnects automatically
		}
		if err != nil {
			return sess.refuse(err)
		}
		now := sess.srv.cfg.Now()
		timer.Reset(sess.out.next(now).Sub(now))
		if err := sess.waitForWork(ctx, changed, timer.C); err != nil {
			return err
		}
	}
	return nil
}

// cutPart separates the last frame from the others if it is a non-final batch.
func cutPart(frames []syncproto.Frame) (others, part []syncproto.Frame) {
	if last := len(frames) - 1; last >= 0 {
		if b, ok := frames[last].(*syncproto.Batch); ok && !b.Final {
			return frames[:last], frames[last:]
		}
	}
	return frames, nil
}

const (
	// maxCatchUps is how many sessions may read and send a catch-up part concurrently. Each buffers up to
	// Config.PartSize, twice that during encoding, and they share the disk with sessions that are up to date.
	// A session acquires a slot for each part, so that all replicas take turns during a reconnect storm.
	maxCatchUps = 16
	// maxSlotHoldTime is the longest time that a session holds a slot for one part, so that a replica on a
	// slow link does not block faster ones.
	maxSlotHoldTime = 5 * time.Second
)

// acquireSlot waits for a catch-up slot if the session is catching up, and answers heartbeats meanwhile.
// The slot is released automatically after maxSlotHoldTime.
func (sess *session) acquireSlot(ctx context.Context) (release func(), err error) {
	if !sess.out.catchingUp() {
		return func() {}, nil
	}
	s := sess.srv.slots.Acquire()
	releaseSlot := func() { sess.srv.slots.Release(s) }
	for {
		select {
		case <-s.Granted():
			releaseTimer := time.AfterFunc(maxSlotHoldTime, releaseSlot)
			return func() { releaseTimer.Stop(); releaseSlot() }, nil
		case <-ctx.Done():
			return releaseSlot, nil
		case q := <-sess.heartbeats:
			if err := sess.conn.Send(sess.out.heartbeatReply(q, sess.srv.cfg.Now())); err != nil {
				return releaseSlot, err
			}
		}
	}
}

// waitForWork answers heartbeats until there may be more to send.
func (sess *session) waitForWork(ctx context.Context, changed <-chan struct{}, due <-chan time.Time) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
			return nil
		case <-due:
			return nil
		case <-sess.progressReported:
			return nil
		case r := <-sess.repairs:
			sess.out.queueRepair(r)
			return nil
		case q := <-sess.heartbeats:
			if sess.out.isQuiet() {
				return sess.replyWithBatch(q)
			}
			if err := sess.conn.Send(sess.out.heartbeatReply(q, sess.srv.cfg.Now())); err != nil {
				return err
			}
		}
	}
}

// replyWithBatch answers a heartbeat, and sends the batch that has waited for it in the same write.
func (sess *session) replyWithBatch(q *syncproto.Heartbeat) error {
	now := sess.srv.cfg.Now()
	reply := sess.out.heartbeatReply(q, now)
	switch b, err := sess.out.dueBatch(now); {
	case err != nil:
		return sess.refuse(err)
	case b != nil:
		return sess.sendTogether(reply, b)
	}
	return sess.sendTogether(reply)
}

// sendAll writes the frames to the connection, blocking until it is done.
func (sess *session) sendAll(out []syncproto.Frame) error {
	for _, f := range out {
		if err := sess.sendTogether(f); err != nil {
			return err
		}
	}
	return nil
}

// sendTogether sends frames in one write. Only the last may be a batch.
func (sess *session) sendTogether(out ...syncproto.Frame) error {
	last := out[len(out)-1]
	b, isBatch := last.(*syncproto.Batch)
	if isBatch {
		cursor := b.From
		if b.Final {
			cursor = b.To
		}
		sess.withProgress(func(p *progress) { p.recordSending(cursor); p.recordsLeft = int(b.Remaining) })
	}
	sess.sending.Store(isBatch)
	err := sess.conn.Send(out...)
	sess.sending.Store(false)
	if err != nil {
		return fmt.Errorf("send %s: %w", last.Kind(), err)
	}
	if isBatch {
		sess.srv.cfg.Observe.Batch(b)
	}
	return nil
}

// push submits the replica's mutations, one Submission at a time.
func (sess *session) push(ctx context.Context) error {
	defer sess.in.finishPush()
	defer sess.dropPushes()
	for {
		select {
		case <-ctx.Done():
			return nil
		case p := <-sess.pushes:
			queue := []queuedPush{p}
			for range len(sess.pushes) {
				queue = append(queue, <-sess.pushes)
			}
			if err := sess.handlePushes(ctx, queue); err != nil {
				return err
			}
		}
	}
}

// handlePushes submits the pushes until one ends the session or ctx ends, and discards the rest.
func (sess *session) handlePushes(ctx context.Context, queue []queuedPush) (err error) {
	for len(queue) > 0 && err == nil && ctx.Err() == nil {
		var p queuedPush
		p, queue = takePushes(queue)
		err = sess.handlePush(ctx, p)
	}
	for _, p := range queue {
		sess.srv.backlog.free(p.size)
	}
	return err
}

// handlePush submits one push and sends the result to the replica. An error ends the session.
func (sess *session) handlePush(ctx context.Context, p queuedPush) error {
	act, err := sess.in.beginPush(p, sess.clockOffsetMillis())
	for {
		for _, f := range act.Send {
			if err := sess.conn.Send(f); err != nil {
				return err
			}
		}
		if err != nil {
			sess.srv.cfg.Logger.Info("replica rejected", "peer", sess.node, "error", err)
			return err
		}
		if act.Submit == nil {
			return nil
		}
		r, submitErr := sess.submit(ctx, *act.Submit)
		if ctx.Err() != nil {
			return nil
		}
		act, err = sess.in.handleReply(r, submitErr, sess.clockOffsetMillis())
	}
}

func (sess *session) clockOffsetMillis() (ms int64) {
	sess.withProgress(func(p *progress) { ms = p.clockOffset.EstimateMillis() })
	return ms
}

// submit retries a Submission until its outcome is known.
func (sess *session) submit(ctx context.Context, sub Submission) (Reply, error) {
	for {
		changed := sess.srv.cfg.LeaderChanged()
		r, err := sess.srv.cfg.Upstream.Submit(ctx, sub)
		if !errors.Is(err, ErrOutcomeUnknown) || ctx.Err() != nil {
			return r, err
		}
		sub = *sess.in.retry(sub)
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(resubmitDelay):
		}
	}
}

// refuse sends the replica the reason for ending the session. Delivery is best effort.
func (sess *session) refuse(reason error) error {
	sess.srv.cfg.Logger.Info("replica rejected", "peer", sess.node, "error", reason)
	_ = sess.conn.Send(Refusal(reason)) // the replica may have left
	return errors.Join(errRejected, reason)
}

func (sess *session) status() SessionStatus {
	sess.mu.Lock()
	defer sess.mu.Unlock()
	p := &sess.progress
	out := SessionStatus{
		Node:              sess.node,
		Site:              sess.site,
		Since:             sess.startedAt,
		LastSeen:          p.lastSeen,
		Applied:           p.applied,
		MinPendingSeenRev: p.minPendingSeenRev,
		RecordsLeft:       p.recordsLeft,
		Quiet:             p.quiet,
	}
	if q, ok := p.clockOffset.Fastest(); ok {
		out.RTT, out.Offset = q.RTT, q.Offset
	}
	return out
}
