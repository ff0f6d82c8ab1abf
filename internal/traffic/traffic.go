// Package traffic counts the bytes that a node exchanges with other nodes, as a provider that bills IP packets would.
//
// It counts the payload exactly. It estimates IPv4, TCP and UDP headers, acknowledgments, keepalives, and the packets
// that open and close a connection. It cannot see retransmissions, DNS or the overhead of a tunnel.
package traffic

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Sizes in bytes, for IPv4 with TCP timestamps and an MTU of 1500.
const (
	segmentSize = 1448
	tcpHeader   = 52
	udpHeader   = 28
	synSize     = 60
)

// keepaliveInterval is how long a connection is silent before TCP sends a keepalive. It is Go's default.
const keepaliveInterval = 15 * time.Second

// A Counter counts the traffic of the connections that it wraps. Put it below TLS. The zero value is ready, and it is
// safe for concurrent use.
type Counter struct{ received, sent atomic.Int64 }

// Total returns the bytes counted so far.
func (c *Counter) Total() (received, sent int64) { return c.received.Load(), c.sent.Load() }

// A DialFunc opens a TCP connection to host:port.
type DialFunc = func(ctx context.Context, addr string) (net.Conn, error)

// Dialer returns a function that calls dial, and counts the attempt and the connection.
func (c *Counter) Dialer(dial DialFunc) DialFunc {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		raw, err := dial(ctx, addr)
		if err != nil {
			c.sent.Add(synSize)
			return nil, err
		}
		return c.open(raw, &c.sent, &c.received), nil
	}
}

// open counts the packets that open and close a connection, and wraps it.
func (c *Counter) open(raw net.Conn, fromClient, fromServer *atomic.Int64) net.Conn {
	fromClient.Add(synSize + 3*tcpHeader) // SYN, ACK, FIN, ACK
	fromServer.Add(synSize + tcpHeader)   // SYN, FIN
	return &conn{Conn: raw, counter: c, activeAt: time.Now()}
}

// Listener returns a listener that counts the connections of l.
func (c *Counter) Listener(l net.Listener) net.Listener { return listener{l, c} }

type listener struct {
	net.Listener
	counter *Counter
}

func (l listener) Accept() (net.Conn, error) {
	raw, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.counter.open(raw, &l.counter.received, &l.counter.sent), nil
}

type conn struct {
	net.Conn
	counter *Counter

	mu       sync.Mutex    // protects the fields below
	activeAt time.Time     // of the last read or write
	request  *atomic.Int64 // the direction of the last data, or nil if that was a reply
}

// NetConn returns the underlying connection.
func (c *conn) NetConn() net.Conn { return c.Conn }

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.count(int64(n), &c.counter.received, &c.counter.sent)
	return n, err
}

func (c *conn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.count(int64(n), &c.counter.sent, &c.counter.received)
	return n, err
}

// count adds n bytes of payload in the direction forward. Each call starts a segment, because Go sets TCP_NODELAY.
// Every second segment and the last one are acknowledged (RFC 1122, 4.2.3.2), but a reply saves one acknowledgment,
// because it carries that of the request.
func (c *conn) count(n int64, forward, reverse *atomic.Int64) {
	if n == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	segments := (n + segmentSize - 1) / segmentSize
	acks, keepalives := (segments+1)/2, int64(time.Since(c.activeAt)/keepaliveInterval)
	if c.activeAt = time.Now(); c.request == reverse {
		acks, c.request = acks-1, nil
	} else {
		c.request = forward
	}
	forward.Add(n + (segments+keepalives)*tcpHeader)
	reverse.Add((acks + keepalives) * tcpHeader)
}

// PacketConn returns a socket that counts the datagrams of pc.
func (c *Counter) PacketConn(pc net.PacketConn) net.PacketConn { return packetConn{pc, c} }

type packetConn struct {
	net.PacketConn
	counter *Counter
}

func (c packetConn) ReadFrom(p []byte) (int, net.Addr, error) {
	n, from, err := c.PacketConn.ReadFrom(p)
	if err == nil {
		c.counter.received.Add(int64(n) + udpHeader)
	}
	return n, from, err
}

func (c packetConn) WriteTo(p []byte, to net.Addr) (int, error) {
	n, err := c.PacketConn.WriteTo(p, to)
	if err == nil {
		c.counter.sent.Add(int64(n) + udpHeader)
	}
	return n, err
}
