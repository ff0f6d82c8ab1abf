package simnet

import (
	"io"
	"net"
	"os"
	"syscall"
	"time"
)

var _ net.Conn = (*conn)(nil)

// A circuit is an established connection: both endpoints and the streams between them.
type circuit struct {
	net       *Network
	key       string // "host>address#nth dial"; seeds the circuit's randomness and is its sort key
	ends      [2]*conn
	delivered int64 // bytes that both ends have read
	// stallDeadline is when both ends are reset, because a cut link has blocked an acknowledgment for
	// StallTimeout. It is zero if the connection is not stalled.
	stallDeadline time.Time
}

// A conn is one end of a circuit.
type conn struct {
	*circuit
	host          *Host
	local, remote addr
	peer          *conn
	in, out       *stream

	cond          condVar
	writing       bool  // a Write is in progress; others wait, so that writes do not interleave
	err           error // why this end is unusable: net.ErrClosed or syscall.ECONNRESET; nil while it is open
	resetInFlight bool  // a reset is in flight to this end
	resetArrival  time.Time
	readDeadline  time.Time
	writeDeadline time.Time
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }

// Read returns the data that has arrived, waiting for at least one byte.
func (c *conn) Read(p []byte) (int, error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	for {
		now := time.Now()
		if err := c.currentError(now, c.readDeadline); err != nil {
			return 0, opError("read", c.local, c.remote, err)
		}
		if len(p) == 0 {
			return 0, nil
		}
		n := c.in.readArrived(now, p[:min(int64(len(p)), c.bytesLeft())])
		if c.delivered += int64(n); c.bytesLeft() == 0 {
			if c.resetEnds(); n == 0 {
				continue
			}
		}
		if n > 0 {
			c.peer.cond.wake()
			return n, nil
		}
		if c.in.ended(now) {
			return 0, io.EOF
		}
		c.cond.wait(&c.net.mu, earliestTime(c.in.nextArrival(), c.readDeadline, c.resetArrival, c.stallDeadline), nil)
	}
}

// Write returns once all of p is in the send window, which may be before it is delivered.
func (c *conn) Write(p []byte) (int, error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	for c.writing {
		if err := c.currentError(time.Now(), c.writeDeadline); err != nil {
			return 0, opError("write", c.local, c.remote, err)
		}
		c.cond.wait(&c.net.mu, earliestTime(c.writeDeadline, c.resetArrival, c.stallDeadline), nil)
	}
	c.writing = true
	n, err := c.write(p)
	c.writing = false
	c.cond.wake()
	return n, err
}

func (c *conn) write(p []byte) (int, error) {
	n := 0
	for {
		now := time.Now()
		err := c.currentError(now, c.writeDeadline)
		if err == nil && due(c.in.finAt(), now) {
			err = syscall.EPIPE
		}
		if err != nil {
			return n, opError("write", c.local, c.remote, err)
		}
		if n == len(p) {
			return n, nil
		}
		if k := min(c.out.freeWindow(now), len(p)-n, c.out.fwd.maxSegment()); k > 0 {
			c.send(now, segment{data: append([]byte(nil), p[n:n+k]...)})
			n += k
			continue
		}
		c.cond.wait(&c.net.mu, earliestTime(c.out.nextAck(), c.in.finAt(), c.writeDeadline, c.resetArrival, c.stallDeadline), nil)
	}
}

// send transmits seg to the peer. It is discarded if the peer is closed.
func (c *conn) send(now time.Time, seg segment) {
	c.out.send(now, seg)
	if c.peer.err != nil {
		c.out.queue = nil
	}
	if c.out.fwd.cut || c.out.rev.cut {
		c.startStallTimeout(now)
	}
	c.peer.cond.wake()
}

// currentError returns the error that currently prevents I/O on this end, or nil.
func (c *conn) currentError(now, deadline time.Time) error {
	c.applyResets(now)
	switch {
	case c.err != nil:
		return c.err
	case due(deadline, now):
		return os.ErrDeadlineExceeded
	}
	return nil
}

// Close closes this end. The peer reads the remaining data and then io.EOF. Data unread at this end is
// lost.
func (c *conn) Close() error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	now := time.Now()
	c.applyResets(now)
	if c.err == net.ErrClosed {
		return opError("close", c.local, c.remote, net.ErrClosed)
	}
	if c.err == nil {
		c.send(now, segment{fin: true})
	}
	c.terminate(net.ErrClosed)
	return nil
}

// abort kills this end and sends the other a reset, as the kernel does for a
// killed process.
func (c *conn) abort(now time.Time) {
	c.applyResets(now)
	if c.err != nil {
		return
	}
	c.terminate(net.ErrClosed)
	if c.peer.err == nil {
		c.peer.resetInFlight = true
		if !c.out.fwd.cut {
			c.peer.resetArrival = now.Add(c.out.fwd.delay)
		}
		c.peer.cond.wake()
	}
}

// terminate marks this end as unusable with err, and removes the circuit once both ends are unusable.
func (c *conn) terminate(err error) {
	c.err = err
	c.in.queue = nil
	c.cond.wake()
	if c.peer.err != nil {
		delete(c.net.circuits, c.key)
	}
}

func (c *conn) SetDeadline(t time.Time) error {
	return c.setDeadline(func() { c.readDeadline, c.writeDeadline = t, t })
}

func (c *conn) SetReadDeadline(t time.Time) error {
	return c.setDeadline(func() { c.readDeadline = t })
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	return c.setDeadline(func() { c.writeDeadline = t })
}

func (c *conn) setDeadline(set func()) error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if c.err != nil {
		return opError("set", c.local, c.remote, c.err)
	}
	set()
	c.cond.wake()
	return nil
}

// applyResets applies any reset that has arrived or stall timeout that has expired.
func (c *circuit) applyResets(now time.Time) {
	stalled := due(c.stallDeadline, now)
	for _, e := range c.ends {
		if e.err == nil && (stalled || due(e.resetArrival, now)) {
			e.terminate(syscall.ECONNRESET)
		}
	}
}

// startStallTimeout starts the stall timeout, unless it is already running.
func (c *circuit) startStallTimeout(now time.Time) {
	if !c.stallDeadline.IsZero() {
		return
	}
	c.stallDeadline = now.Add(c.net.cfg.StallTimeout)
	c.wake()
}

func (c *circuit) wake() {
	for _, e := range c.ends {
		e.cond.wake()
	}
}

// updateLinks holds or resumes traffic after the changed links were cut or healed.
func (c *circuit) updateLinks(changed map[*link]bool, cut bool, now time.Time) {
	out := c.ends[0].out
	for _, l := range []*link{out.fwd, out.rev} {
		switch {
		case changed[l] && cut:
			c.hold(l, now)
		case changed[l]:
			c.resume(l, now)
		}
	}
}

// hold suspends all traffic in flight over l, which has just been cut.
func (c *circuit) hold(l *link, now time.Time) {
	c.applyResets(now)
	for _, e := range c.ends {
		if e.out.fwd != l && e.out.rev != l {
			continue
		}
		e.out.hold(l, now)
		if e.out.fwd == l && e.peer.resetArrival.After(now) {
			e.peer.resetArrival = time.Time{}
		}
		if e.out.hasUnackedData(now) {
			c.startStallTimeout(now)
		}
	}
	c.wake()
}

// resume releases the traffic held on l, which has just healed.
func (c *circuit) resume(l *link, now time.Time) {
	c.applyResets(now)
	for _, e := range c.ends {
		e.out.resume(l, now)
		if e.out.fwd == l && e.peer.resetInFlight && e.peer.resetArrival.IsZero() {
			e.peer.resetArrival = now.Add(l.delay)
		}
	}
	if out := c.ends[0].out; !out.fwd.cut && !out.rev.cut {
		c.stallDeadline = time.Time{}
	}
	c.wake()
}
