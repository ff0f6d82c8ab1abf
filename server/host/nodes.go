package host

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/internal/tunnel"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
)

const (
	// helloTimeout is the [flow.Conn] timeout of a connection's TLS ClientHello.
	helloTimeout = 25 * time.Second
	// maxForwarded limits an organization's forwarded connections, which also ends a forwarding loop.
	maxForwarded = 256
)

// acceptNodes routes connections from replicas and masters until ctx ends. The host only reads the server name. The
// organization's node performs the handshake, and so checks the certificate against its own CA.
func (h *Host) acceptNodes(ctx context.Context, l net.Listener, kind string) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	defer context.AfterFunc(ctx, func() { l.Close() })()
	for ctx.Err() == nil {
		c, err := l.Accept()
		if err != nil { // such as too many open files
			select {
			case <-ctx.Done():
			case <-time.After(time.Second):
				h.env.Logger.Warn("failed to accept a connection; will retry", "error", err)
			}
			continue
		}
		wg.Go(func() {
			defer context.AfterFunc(ctx, func() { c.Close() })()
			if !h.routeNode(ctx, c, kind) {
				c.Close()
			}
		})
	}
	return nil
}

// routeNode reports whether a node has taken over the connection.
func (h *Host) routeNode(ctx context.Context, c net.Conn, kind string) (taken bool) {
	name, c := readServerName(c)
	if ports, ok := h.joining.Load(name); ok {
		return ports.(peerPorts)[kind].deliver(c)
	}
	o := h.routed(name)
	if o == nil {
		return false
	}
	if s := o.status(); s.State == api.OrgMoved && kind == master.ListenSync && o.forwarded.TryAcquire(1) {
		defer o.forwarded.Release(1)
		defer context.AfterFunc(o.removed, func() { c.Close() })()
		if target, err := h.env.Dial(ctx, s.Move.Sync); err == nil {
			tunnel.Splice(ctx, c, target)
		}
		return false
	}
	_ = o.use(ctx, func(in *instance) { // a refused node retries
		select {
		case in.ports[kind].conns <- c:
			taken = true
		case <-in.ctx.Done():
		}
	})
	return taken
}

// readServerName returns the server name in c's ClientHello, or "", and a connection that repeats the bytes read.
func readServerName(c net.Conn) (name string, _ net.Conn) {
	var hello bytes.Buffer
	_ = c.SetReadDeadline(time.Now().Add(peer.MaxAnonymousTime))
	defer func() { _ = c.SetReadDeadline(time.Time{}) }()
	_ = tls.Server(&filteredConn{c, io.TeeReader(flow.Watch(c, helloTimeout), &hello), io.Discard},
		&tls.Config{GetConfigForClient: func(h *tls.ClientHelloInfo) (*tls.Config, error) {
			name = h.ServerName
			return nil, io.EOF
		}}).Handshake()
	return name, &filteredConn{c, io.MultiReader(&hello, c), c}
}

type filteredConn struct {
	net.Conn
	r io.Reader
	w io.Writer
}

func (c *filteredConn) Read(b []byte) (int, error)  { return c.r.Read(b) }
func (c *filteredConn) Write(b []byte) (int, error) { return c.w.Write(b) }

// peerPorts are an organization's ports, by master.ListenSync and master.ListenRaft.
type peerPorts map[string]*port

func newPeerPorts(h *Host) peerPorts {
	return peerPorts{master.ListenSync: newPort(h.sync), master.ListenRaft: newPort(h.raft)}
}

// listen returns the [config.Env.Listen] of a node with the settings s.
func (p peerPorts) listen(s config.Settings) func(string) (net.Listener, error) {
	return func(addr string) (net.Listener, error) {
		if addr == s.Listeners().Raft {
			return p[master.ListenRaft], nil
		}
		return p[master.ListenSync], nil
	}
}

// A port is one organization's share of a listener.
type port struct {
	addr   net.Addr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newPort(shared net.Listener) *port {
	return &port{addr: shared.Addr(), conns: make(chan net.Conn), closed: make(chan struct{})}
}

// deliver passes c to Accept. It returns false if the port is closed first.
func (p *port) deliver(c net.Conn) bool {
	select {
	case p.conns <- c:
		return true
	case <-p.closed:
		return false
	}
}

func (p *port) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *port) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

func (p *port) Addr() net.Addr { return p.addr }
