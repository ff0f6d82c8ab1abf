package master

import (
	"context"
	"math/rand/v2"
	"net"
	"sync"
	"time"
)

// A faultInjector injects faults into one master's incoming and outgoing Raft connections. It can break
// them, even in the middle of an RPC, make them half-open, and delay writes.
type faultInjector struct {
	mu         sync.Mutex // protects the rest
	conns      map[*faultConn]struct{}
	delay      time.Duration
	breakAfter int // bytes after which a new connection breaks; negative means never
}

func newFaultInjector() *faultInjector {
	return &faultInjector{conns: map[*faultConn]struct{}{}, breakAfter: -1}
}

// install wraps the Dial and Listen functions of cfg, so that all connections pass through the injector.
func (w *faultInjector) install(cfg *raftNodeConfig) {
	dial, listen := cfg.Dial, cfg.Listen
	cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		c, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return w.wrap(c), nil
	}
	cfg.Listen = func() (net.Listener, error) {
		lis, err := listen()
		if err != nil {
			return nil, err
		}
		return faultListener{lis, w}, nil
	}
}

func (w *faultInjector) wrap(raw net.Conn) net.Conn {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := &faultConn{Conn: raw, injector: w, remaining: w.breakAfter}
	w.conns[c] = struct{}{}
	return c
}

// forEachConn calls do for every open connection.
func (w *faultInjector) forEachConn(do func(*faultConn)) {
	w.mu.Lock()
	var all []*faultConn
	for c := range w.conns {
		all = append(all, c)
	}
	w.mu.Unlock()
	for _, c := range all {
		do(c)
	}
}

// breakConnections closes every connection after a few more bytes, possibly in the middle of a request or
// response.
func (w *faultInjector) breakConnections(rng *rand.Rand) {
	remaining := rng.IntN(300)
	w.forEachConn(func(c *faultConn) { c.setBreakAfter(remaining) })
}

// breakAllAfter makes every connection break after the given number of bytes, or never if that is -1.
func (w *faultInjector) breakAllAfter(remaining int) {
	w.mu.Lock()
	w.breakAfter = remaining
	w.mu.Unlock()
	w.forEachConn(func(c *faultConn) { c.setBreakAfter(remaining) })
}

// makeHalfOpen makes every open connection half-open: writes succeed but never arrive.
func (w *faultInjector) makeHalfOpen() { w.forEachConn(func(c *faultConn) { c.makeHalfOpen() }) }

// setWriteDelay delays each later write by d.
func (w *faultInjector) setWriteDelay(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.delay = d
}

func (w *faultInjector) remove(c *faultConn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.conns, c)
}

func (w *faultInjector) sleepWriteDelay() {
	w.mu.Lock()
	d := w.delay
	w.mu.Unlock()
	if d > 0 {
		time.Sleep(d)
	}
}

type faultListener struct {
	net.Listener
	injector *faultInjector
}

func (l faultListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.injector.wrap(c), nil
}

type faultConn struct {
	net.Conn
	injector *faultInjector

	mu            sync.Mutex // protects the rest
	remaining     int        // bytes until it breaks; negative means never
	discardWrites bool
}

func (c *faultConn) setBreakAfter(remaining int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remaining = remaining
}

func (c *faultConn) makeHalfOpen() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.discardWrites = true
}

func (c *faultConn) Write(p []byte) (int, error) {
	c.injector.sleepWriteDelay()
	c.mu.Lock()
	remaining, discardWrites := c.remaining, c.discardWrites
	if remaining >= 0 {
		c.remaining = max(0, remaining-len(p))
	}
	c.mu.Unlock()
	switch {
	case discardWrites:
		return len(p), nil
	case remaining >= 0 && remaining < len(p):
		n, _ := c.Conn.Write(p[:remaining])
		c.Close()
		return n, net.ErrClosed
	}
	return c.Conn.Write(p)
}

func (c *faultConn) Close() error {
	c.injector.remove(c)
	return c.Conn.Close()
}
