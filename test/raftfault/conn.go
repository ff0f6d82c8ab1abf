package raftfault

import (
	"context"
	"math/rand/v2"
	"net"
	"sync"
	"time"
)

// An Injector injects faults into one master's incoming and outgoing Raft connections. It can break
// them, even in the middle of an RPC, make them half-open, and delay writes.
type Injector struct {
	mu         sync.Mutex // protects the rest
	conns      map[*faultConn]struct{}
	delay      time.Duration
	breakAfter int // bytes after which a new connection breaks; negative means never
}

// NewInjector returns an Injector without faults.
func NewInjector() *Injector {
	return &Injector{conns: map[*faultConn]struct{}{}, breakAfter: -1}
}

// A DialFunc connects to an address.
type DialFunc = func(ctx context.Context, addr string) (net.Conn, error)

// A ListenFunc opens a listener.
type ListenFunc = func() (net.Listener, error)

// Wrap returns versions of dial and listen whose connections pass through the injector.
func (in *Injector) Wrap(dial DialFunc, listen ListenFunc) (DialFunc, ListenFunc) {
	wrappedDial := func(ctx context.Context, addr string) (net.Conn, error) {
		c, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return in.wrap(c), nil
	}
	wrappedListen := func() (net.Listener, error) {
		lis, err := listen()
		if err != nil {
			return nil, err
		}
		return faultListener{lis, in}, nil
	}
	return wrappedDial, wrappedListen
}

func (in *Injector) wrap(raw net.Conn) net.Conn {
	in.mu.Lock()
	defer in.mu.Unlock()
	c := &faultConn{Conn: raw, injector: in, remaining: in.breakAfter}
	in.conns[c] = struct{}{}
	return c
}

// forEachConn calls do for every open connection.
func (in *Injector) forEachConn(do func(*faultConn)) {
	in.mu.Lock()
	var all []*faultConn
	for c := range in.conns {
		all = append(all, c)
	}
	in.mu.Unlock()
	for _, c := range all {
		do(c)
	}
}

// BreakConnections closes every connection after a few more bytes, possibly in the middle of a request or
// response.
func (in *Injector) BreakConnections(rng *rand.Rand) {
	remaining := rng.IntN(300)
	in.forEachConn(func(c *faultConn) { c.setBreakAfter(remaining) })
}

// BreakAllAfter makes every connection break after the given number of bytes, or never if that is -1.
func (in *Injector) BreakAllAfter(remaining int) {
	in.mu.Lock()
	in.breakAfter = remaining
	in.mu.Unlock()
	in.forEachConn(func(c *faultConn) { c.setBreakAfter(remaining) })
}

// MakeHalfOpen makes every open connection half-open: writes succeed but never arrive.
func (in *Injector) MakeHalfOpen() { in.forEachConn(func(c *faultConn) { c.MakeHalfOpen() }) }

// SetWriteDelay delays each later write by d.
func (in *Injector) SetWriteDelay(d time.Duration) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.delay = d
}

func (in *Injector) remove(c *faultConn) {
	in.mu.Lock()
	defer in.mu.Unlock()
	delete(in.conns, c)
}

func (in *Injector) sleepWriteDelay() {
	in.mu.Lock()
	d := in.delay
	in.mu.Unlock()
	if d > 0 {
		time.Sleep(d)
	}
}

type faultListener struct {
	net.Listener
	injector *Injector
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
	injector *Injector

	mu            sync.Mutex // protects the rest
	remaining     int        // bytes until it breaks; negative means never
	discardWrites bool
}

func (c *faultConn) setBreakAfter(remaining int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remaining = remaining
}

func (c *faultConn) MakeHalfOpen() {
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
