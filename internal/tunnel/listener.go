package tunnel

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"

	"github.com/coder/websocket"
)

const (
	// maxWaiting limits the tunnels that wait for Accept, as the backlog of a socket does.
	maxWaiting = 256
	// maxForwarded limits the tunnels that are forwarded to other masters.
	maxForwarded = 4096
	// maxServerMessage exceeds a TLS record. Messages need not be small, because the client counts bytes below them.
	maxServerMessage = 32 << 10
)

// A ForwardFunc connects to the sync address that a client asks for. The client is not authenticated, so it must
// return nil unless addr is that of another master. The [Listener] then accepts the tunnel itself.
type ForwardFunc func(ctx context.Context, addr string) net.Conn

// A Listener accepts the connections of a sync port, and the tunnels that it receives as an [http.Handler].
type Listener struct {
	port     net.Listener
	forward  ForwardFunc
	accepted chan result

	waiting, forwarded chan struct{} // semaphores

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	mu     sync.Mutex // orders cancel and additions to tasks
	tasks  sync.WaitGroup
}

type result struct {
	conn net.Conn
	err  error
}

// Listen returns a Listener that owns port. forward may be nil.
func Listen(port net.Listener, forward ForwardFunc) *Listener {
	l := &Listener{port: port, forward: forward, accepted: make(chan result),
		waiting: make(chan struct{}, maxWaiting), forwarded: make(chan struct{}, maxForwarded)}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	l.tasks.Go(func() {
		for l.ctx.Err() == nil {
			l.deliver(port.Accept())
		}
	})
	return l
}

func (l *Listener) deliver(c net.Conn, err error) {
	select {
	case l.accepted <- result{c, err}:
	case <-l.ctx.Done():
		if err == nil {
			c.Close()
		}
	}
}

// Accept returns the next connection or tunnel. The remote address of a tunnel has the network "tunnel".
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case r := <-l.accepted:
		return r.conn, r.err
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Addr returns the address of the sync port.
func (l *Listener) Addr() net.Addr { return l.port.Addr() }

// Close closes the sync port and the tunnels that Accept has not returned.
func (l *Listener) Close() error {
	l.mu.Lock()
	l.cancel()
	l.mu.Unlock()
	defer l.tasks.Wait()
	return l.port.Close()
}

// ServeHTTP upgrades a request to a tunnel. The tunnel outlives the request, so the HTTP server's timeouts and
// shutdown do not affect it.
func (l *Listener) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if l.ctx.Err() != nil || !tryAcquire(l.waiting) {
		http.Error(w, "the master is busy or stopping; try again", http.StatusServiceUnavailable)
		return
	}
	defer func() { <-l.waiting }()
	h := &hijacker{ResponseWriter: w}
	ws, err := websocket.Accept(h, r, nil)
	if err != nil {
		return // Accept has responded
	}
	c := newConn(ws, h.transport, maxServerMessage)
	if !l.tryForward(c, r.URL.Query().Get(targetParameter)) {
		l.deliver(acceptedConn{c, clientAddr(r.RemoteAddr)}, nil)
	}
}

// An acceptedConn has the client address of its request, which the HTTP server may have taken from a trusted proxy.
type acceptedConn struct {
	*conn
	client clientAddr
}

func (c acceptedConn) RemoteAddr() net.Addr { return c.client }

type clientAddr string

func (clientAddr) Network() string  { return "tunnel" }
func (a clientAddr) String() string { return string(a) }

// tryForward passes c on if a load balancer has chosen another master than the one at addr. A transfer can resume
// only at the master where it began.
func (l *Listener) tryForward(c net.Conn, addr string) bool {
	if l.forward == nil || !tryAcquire(l.forwarded) {
		return false
	}
	target := l.forward(l.ctx, addr)
	l.mu.Lock()
	defer l.mu.Unlock()
	if target == nil || l.ctx.Err() != nil {
		if target != nil {
			target.Close()
		}
		<-l.forwarded
		return false
	}
	l.tasks.Go(func() {
		Splice(l.ctx, c, target)
		<-l.forwarded
	})
	return true
}

func tryAcquire(semaphore chan<- struct{}) bool {
	select {
	case semaphore <- struct{}{}:
		return true
	default:
		return false
	}
}

// Splice copies in both directions until one side or ctx ends, and closes both sides.
func Splice(ctx context.Context, a, b net.Conn) {
	defer context.AfterFunc(ctx, func() { _ = errors.Join(a.Close(), b.Close()) })()
	var wg sync.WaitGroup
	for from, to := range map[net.Conn]net.Conn{a: b, b: a} {
		wg.Go(func() {
			_, _ = io.Copy(to, from)
			to.Close()
		})
	}
	wg.Wait()
}

// A hijacker puts a transport below the WebSocket of a request.
type hijacker struct {
	http.ResponseWriter
	transport *transport
}

func (h *hijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c, buffers, err := http.NewResponseController(h.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	h.transport = &transport{Conn: c, socket: c}
	if outer, ok := c.(*tls.Conn); ok {
		h.transport.socket = outer.NetConn()
	}
	buffers.Writer.Reset(h.transport)
	return h.transport, buffers, nil
}
