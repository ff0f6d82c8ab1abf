package syncserver

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// defaultLinkTimeout is the default of Link.Timeout.
const defaultLinkTimeout = 10 * time.Second

// A Link sends requests to one upstream node over a single connection, which it dials on demand. It is the
// [Upstream] of every node except the leader. It is safe for concurrent use.
type Link struct {
	Name   string                                             // names the upstream node in errors
	Dial   func(ctx context.Context) (*syncproto.Conn, error) // opens a connection to it
	Logger *slog.Logger
	// Timeout bounds the dial. A connection is also closed if nothing arrives for this long while a reply is due.
	// The default is 10 s.
	Timeout time.Duration

	readers sync.WaitGroup
	mu      sync.Mutex // protects the fields below
	current *linkConn  // nil if neither connected nor dialing
	closed  bool
}

// A linkConn is one connection of a Link. Replies to Hellos are matched by order, and other replies by ID.
type linkConn struct {
	ready      chan struct{}      // closed when conn or err is set
	cancelDial context.CancelFunc // cancels the dial
	conn       *syncproto.Conn
	idle       *syncproto.IdleTimer // closes conn; runs while a reply is due
	err        error                // the dial error
	done       chan struct{}        // closed when the connection has ended

	helloMu sync.Mutex // held while queuing and sending a Hello, to keep both in the same order
	mu      sync.Mutex // protects the fields below
	lastID  uint64
	reports int // Reports frames that are being written
	calls   map[uint64]chan syncproto.Frame
	hellos  []chan syncproto.Frame
}

// Handshake forwards a Hello and returns the upstream node's reply.
func (link *Link) Handshake(ctx context.Context, h *syncproto.Hello) (syncproto.Frame, error) {
	return link.exchange(ctx, func(lc *linkConn) (chan syncproto.Frame, error) { return lc.sendHello(h) })
}

// Submit forwards mutations. A nonzero Reply.Fenced means only that the Submission's incarnation is
// outdated. Do not use its value as the node's current incarnation.
func (link *Link) Submit(ctx context.Context, s Submission) (Reply, error) {
	f, err := link.call(ctx, func(id uint64) syncproto.Frame { return ToForward(id, s) })
	if err != nil {
		return Reply{}, err
	}
	answer, ok := f.(*syncproto.Forwarded)
	if !ok {
		return Reply{}, UnexpectedFrameError(f)
	}
	return ReplyFromForwarded(s, answer)
}

// Ask forwards a query.
func (link *Link) Ask(ctx context.Context, kind syncproto.AskKind) (*syncproto.Answer, error) {
	f, err := link.call(ctx, func(id uint64) syncproto.Frame { return &syncproto.Ask{ID: id, What: kind} })
	if err != nil {
		return nil, err
	}
	answer, ok := f.(*syncproto.Answer)
	if !ok {
		return nil, UnexpectedFrameError(f)
	}
	return answer, nil
}

// Report forwards the progress of replicas. Reports are hints; an error means that they may not have
// arrived.
func (link *Link) Report(ctx context.Context, reports []syncproto.Report) error {
	lc, err := link.getOrDial(ctx)
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { lc.conn.Close() })
	defer stop()
	lc.update(func() { lc.reports++ })
	defer lc.update(func() { lc.reports-- })
	return lc.conn.Send(&syncproto.Reports{Reports: reports})
}

// CommonVersion contacts the upstream node and returns the newest protocol version that both support.
func (link *Link) CommonVersion(ctx context.Context) (uint16, error) {
	var usedConn *linkConn
	_, err := link.exchange(ctx, func(lc *linkConn) (chan syncproto.Frame, error) {
		usedConn = lc
		return lc.sendRequest(func(id uint64) syncproto.Frame { return &syncproto.Ask{ID: id, What: syncproto.AskLeader} })
	})
	if err != nil {
		return 0, err
	}
	return usedConn.conn.Version(), nil
}

// Close closes the connection or cancels the dial, and waits for its goroutine. Later calls fail.
func (link *Link) Close() {
	link.mu.Lock()
	link.closed = true
	if link.current != nil {
		link.current.cancelDial()
		select {
		case <-link.current.ready:
			if link.current.conn != nil {
				link.current.conn.Close()
			}
		default: // still dialing; run will notice that the Link is closed
		}
	}
	link.mu.Unlock()
	link.readers.Wait()
}

// call sends the frame that buildFrame returns for a new ID, and returns the reply. The error wraps
// ErrOutcomeUnknown if the frame may have arrived.
func (link *Link) call(ctx context.Context, buildFrame func(id uint64) syncproto.Frame) (syncproto.Frame, error) {
	return link.exchange(ctx, func(lc *linkConn) (chan syncproto.Frame, error) { return lc.sendRequest(buildFrame) })
}

func (link *Link) exchange(ctx context.Context, send func(*linkConn) (chan syncproto.Frame, error)) (syncproto.Frame, error) {
	lc, err := link.getOrDial(ctx)
	if err != nil {
		return nil, &crm.Error{Code: crm.CodeNoLeader, Op: "reach the leader", Item: link.Name,
			Message: "the node is unreachable; nothing was changed", Err: err}
	}
	outcomeUnknown := func(err error) error {
		return &crm.Error{Code: crm.CodeTimeout, Op: "ask the leader", Item: link.Name,
			Message: "the request may still be committed", Err: errors.Join(ErrOutcomeUnknown, err)}
	}
	// A peer that stopped reading would block this sender, and all others, until the kernel's timeout.
	stop := context.AfterFunc(ctx, func() { lc.conn.Close() })
	answer, err := send(lc)
	stop()
	if err != nil {
		lc.conn.Close()
		return nil, outcomeUnknown(err)
	}
	select {
	case f := <-answer:
		return f, nil
	case <-lc.done:
		return nil, outcomeUnknown(net.ErrClosed)
	case <-ctx.Done():
		return nil, outcomeUnknown(ctx.Err())
	}
}

// getOrDial returns the open connection, and dials if there is none.
func (link *Link) getOrDial(ctx context.Context) (*linkConn, error) {
	link.mu.Lock()
	if link.closed {
		link.mu.Unlock()
		return nil, net.ErrClosed
	}
	lc := link.current
	if lc == nil {
		lc = &linkConn{ready: make(chan struct{}), done: make(chan struct{}), calls: map[uint64]chan syncproto.Frame{}}
		var dialCtx context.Context // outlasts the caller, whose deadline may be too short for a slow link
		dialCtx, lc.cancelDial = context.WithTimeout(context.WithoutCancel(ctx), link.timeout())
		link.current = lc
		link.readers.Go(func() { link.run(dialCtx, lc) })
	}
	link.mu.Unlock()
	select {
	case <-lc.ready:
		return lc, lc.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// run dials and then reads replies until the connection ends. ctx cancels only the dial.
func (link *Link) run(ctx context.Context, lc *linkConn) {
	defer close(lc.done)
	defer link.clearConn(lc)
	conn, err := link.Dial(ctx)
	lc.cancelDial()
	link.mu.Lock()
	if err == nil && link.closed {
		err = errors.Join(net.ErrClosed, conn.Close())
	}
	if lc.conn, lc.err = conn, err; err == nil {
		lc.idle = conn.NewIdleTimer(link.timeout(), func() {}, func() { conn.Close() })
		defer lc.idle.Stop()
	}
	close(lc.ready)
	link.mu.Unlock()
	if err != nil {
		return
	}
	defer conn.Close()
	for {
		f, err := conn.Receive()
		if err != nil {
			link.Logger.Debug("upstream link closed", "to", link.Name, "error", err)
			return
		}
		lc.update(func() { lc.idle.Stop(); lc.deliver(f) })
	}
}

func (link *Link) timeout() time.Duration { return cmp.Or(link.Timeout, defaultLinkTimeout) }

func (link *Link) clearConn(lc *linkConn) {
	link.mu.Lock()
	defer link.mu.Unlock()
	if link.current == lc {
		link.current = nil
	}
}

func (lc *linkConn) sendRequest(buildFrame func(id uint64) syncproto.Frame) (chan syncproto.Frame, error) {
	answer := newAnswer()
	var id uint64
	lc.update(func() {
		lc.lastID++
		id = lc.lastID
		lc.calls[id] = answer
	})
	return answer, lc.conn.Send(buildFrame(id))
}

func (lc *linkConn) sendHello(h *syncproto.Hello) (chan syncproto.Frame, error) {
	answer := newAnswer()
	lc.helloMu.Lock()
	defer lc.helloMu.Unlock()
	lc.update(func() { lc.hellos = append(lc.hellos, answer) })
	return answer, lc.conn.Send(h)
}

// update calls change with the lock held, and then starts or stops the idle timer.
func (lc *linkConn) update(change func()) {
	lc.mu.Lock()
	defer lc.mu.Unlock()
	change()
	if len(lc.calls)+len(lc.hellos)+lc.reports > 0 {
		lc.idle.Start()
	} else {
		lc.idle.Stop()
	}
}

func newAnswer() chan syncproto.Frame { return make(chan syncproto.Frame, 1) }

// deliver passes a reply to its caller, which may have stopped waiting. lc.mu must be held.
func (lc *linkConn) deliver(f syncproto.Frame) {
	var replyCh chan syncproto.Frame
	switch f := f.(type) {
	case *syncproto.Receiving:
	case *syncproto.Forwarded:
		replyCh = lc.calls[f.ID]
		delete(lc.calls, f.ID)
	case *syncproto.Answer:
		replyCh = lc.calls[f.ID]
		delete(lc.calls, f.ID)
	default:
		if len(lc.hellos) > 0 {
			replyCh, lc.hellos = lc.hellos[0], lc.hellos[1:]
		}
	}
	if replyCh != nil {
		replyCh <- f
	}
}
