package flow

import (
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// MinRate is the lowest average rate, in bytes per second, that keeps a watched connection open. It is a third of
// 2.4 kbit/s, the slowest supported link.
const MinRate = 100

// ErrStalled is the error of a connection that its timeout has closed. It wraps [os.ErrDeadlineExceeded].
var ErrStalled = fmt.Errorf("the peer stopped responding, or is slower than %d bytes/s: %w", MinRate, os.ErrDeadlineExceeded)

// A Conn is a connection that closes when too few bytes move, however large its messages are. Put it below TLS,
// which delivers only whole records of up to 16 KiB.
//
// Time spent waiting in Read or Write uses up an allowance, which starts at the timeout. Each byte adds 1/MinRate
// seconds to it. After a read, the allowance is at most the timeout. After a write it is at most three times that,
// because the data may still be queued. A protocol that sends more than the link carries in that time needs
// acknowledgments; see [Window]. Deadlines work as usual, independently of the timeout.
type Conn struct {
	net.Conn
	received atomic.Int64
	stalled  atomic.Bool

	mu        sync.Mutex // protects the fields below
	timeout   time.Duration
	allowance time.Duration // as of since
	since     time.Time
	waiting   int // calls in Read or Write
	timer     *time.Timer
}

// Watch returns c with a timeout. A timeout of 0 means none.
func Watch(c net.Conn, timeout time.Duration) *Conn {
	w := &Conn{Conn: c, timeout: timeout, allowance: timeout}
	w.timer = time.AfterFunc(time.Hour, func() {
		w.stalled.Store(true)
		_ = c.Close() // Read and Write report ErrStalled
	})
	w.timer.Stop()
	return w
}

// Of returns the Conn that c is or wraps, as a *tls.Conn does. It returns nil if there is none.
func Of(c net.Conn) *Conn {
	for {
		switch wrapper := c.(type) {
		case *Conn:
			return wrapper
		case interface{ NetConn() net.Conn }:
			c = wrapper.NetConn()
		default:
			return nil
		}
	}
}

// NetConn returns the underlying connection.
func (c *Conn) NetConn() net.Conn { return c.Conn }

// Received returns the number of bytes read so far.
func (c *Conn) Received() int64 { return c.received.Load() }

// SetTimeout replaces the timeout and restores the allowance. It also applies to calls that are waiting. Set 0
// while the connection may be idle.
func (c *Conn) SetTimeout(timeout time.Duration) {
	c.update(0, func() { c.timeout, c.allowance = timeout, timeout })
}

// Read is like [net.Conn.Read], and returns ErrStalled after a timeout.
func (c *Conn) Read(p []byte) (int, error) {
	c.update(+1, func() {})
	n, err := c.Conn.Read(p)
	c.received.Add(int64(n))
	c.update(-1, func() { c.credit(n, c.timeout) })
	return n, c.explain(err)
}

// Write is like [net.Conn.Write], and returns ErrStalled after a timeout.
func (c *Conn) Write(p []byte) (int, error) {
	c.update(+1, func() { c.credit(len(p), 3*c.timeout) })
	n, err := c.Conn.Write(p)
	c.update(-1, func() {})
	return n, c.explain(err)
}

func (c *Conn) credit(bytes int, limit time.Duration) {
	c.allowance = min(c.allowance+time.Duration(bytes)*time.Second/MinRate, limit)
}

// update charges the time waited so far, calls change with the lock held, and adds to the number of waiting calls.
func (c *Conn) update(waiting int, change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if c.waiting > 0 {
		c.allowance -= now.Sub(c.since)
	}
	change()
	c.since, c.waiting = now, c.waiting+waiting
	if c.waiting > 0 && c.timeout > 0 {
		c.timer.Reset(c.allowance)
	} else {
		c.timer.Stop()
	}
}

func (c *Conn) explain(err error) error {
	if err != nil && c.stalled.Load() {
		return ErrStalled
	}
	return err
}
