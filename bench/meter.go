package main

import (
	"net"
	"sync/atomic"
)

// segmentSize is the payload size in bytes of a TCP segment over Ethernet with timestamps.
// segmentHeaderSize is the size of its IPv4 and TCP headers.
const (
	segmentSize       = 1448
	segmentHeaderSize = 52
)

// A meter counts the bytes that both ends of a link write to their sockets, including TLS overhead. down
// is from the master to the replica, and up is the reverse.
type meter struct{ down, up counter }

// A counter counts traffic in one direction. It assumes that each Write starts a new segment, because Go
// sets TCP_NODELAY.
type counter struct{ bytes, segments atomic.Int64 }

func (c *counter) add(n int) {
	c.bytes.Add(int64(n))
	c.segments.Add(int64((n + segmentSize - 1) / segmentSize))
}

// traffic is the amount of data sent over a link in each direction.
type traffic struct{ down, up flow }

type flow struct{ bytes, segments int64 }

// wireBytes returns the number of bytes, including IP and TCP headers.
func (f flow) wireBytes() int64 { return f.bytes + f.segments*segmentHeaderSize }

func (m *meter) read() traffic { return traffic{m.down.read(), m.up.read()} }

func (c *counter) read() flow { return flow{c.bytes.Load(), c.segments.Load()} }

func (t traffic) minus(u traffic) traffic {
	return traffic{flow{t.down.bytes - u.down.bytes, t.down.segments - u.down.segments}, flow{t.up.bytes - u.up.bytes, t.up.segments - u.up.segments}}
}

type meteredConn struct {
	net.Conn
	c *counter
}

func (m meteredConn) Write(b []byte) (int, error) {
	n, err := m.Conn.Write(b)
	m.c.add(n)
	return n, err
}

type meteredListener struct {
	net.Listener
	c *counter
}

func (l meteredListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return meteredConn{conn, l.c}, nil
}
