package faultnet

import (
	"context"
	"errors"
	"net"
	"sync"
)

// A connection pairs a client connection with its connection to the target.
type connection struct {
	proxy  *Proxy
	number uint64
	ctx    context.Context // canceled when the connection closes
	cancel context.CancelFunc

	mu     sync.Mutex // protects what follows
	ends   []net.Conn // the connection to the client and, once dialed, the one to the target
	closed bool
}

func (p *Proxy) openStream() error {
	l, err := p.cfg.ListenStream("tcp", p.cfg.Listen)
	if err != nil {
		return err
	}
	p.addr, p.closeListener = l.Addr(), l.Close
	p.wg.Go(func() { p.accept(l) })
	return nil
}

func (p *Proxy) accept(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		c := p.newConnection(conn)
		p.wg.Go(func() {
			defer p.remove(c)
			c.run()
		})
	}
}

func (p *Proxy) newConnection(client net.Conn) *connection {
	c := &connection{proxy: p, ends: []net.Conn{client}}
	c.ctx, c.cancel = context.WithCancel(p.ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	c.number = uint64(p.counts.Connections)
	p.counts.Connections++
	p.counts.Open++
	p.openConns[c] = true
	if p.ctx.Err() != nil { // Close has already closed the other connections
		c.closeEnds()
	}
	return c
}

func (p *Proxy) remove(c *connection) {
	c.closeEnds()
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.openConns, c)
	p.counts.Open--
}

// run dials the target as soon as both directions are clear, and forwards data until both have ended.
func (c *connection) run() {
	if !c.proxy.awaitOpen(c.ctx) {
		return
	}
	target, err := c.proxy.cfg.Dial(c.ctx, "tcp", c.proxy.cfg.Target)
	if err != nil {
		if c.ctx.Err() == nil {
			c.proxy.count(func(n *Counts) { n.Refused++ })
			c.reset()
		}
		return
	}
	if !c.attach(target) {
		return
	}
	client := c.ends[0]
	toTarget, toClient := newLane(c, up, client, target), newLane(c, down, target, client)
	toTarget.reverse, toClient.reverse = toClient, toTarget
	var wg sync.WaitGroup
	for _, l := range []*lane{toTarget, toClient} {
		wg.Go(l.read)
		wg.Go(l.write)
	}
	wg.Wait()
}

// awaitOpen waits until neither direction is cut or a black hole. It returns false if ctx ends first.
func (p *Proxy) awaitOpen(ctx context.Context) bool {
	for {
		toTarget, toClient := p.faultSnapshot(up), p.faultSnapshot(down)
		if toTarget.Flow == Clear && toClient.Flow == Clear {
			return ctx.Err() == nil
		}
		select {
		case <-ctx.Done():
			return false
		case <-toTarget.changed:
		case <-toClient.changed:
		}
	}
}

// attach adds the target to the connection. If the connection is closed, it closes the target and returns
// false.
func (c *connection) attach(target net.Conn) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		target.Close()
		return false
	}
	c.ends = append(c.ends, target)
	return true
}

// reset ends the connection with a reset to both peers.
func (c *connection) reset() {
	if c.closeWith(func(end net.Conn) {
		if tcp, ok := end.(interface{ SetLinger(sec int) error }); ok {
			_ = tcp.SetLinger(0) // fails only on a socket that is closed already
		}
	}) {
		c.proxy.count(func(n *Counts) { n.Resets++ })
	}
}

// closeEnds closes both ends without forcing a reset.
func (c *connection) closeEnds() { c.closeWith(func(net.Conn) {}) }

// closeWith calls prepare on both ends and closes them. It returns false if they were already closed.
func (c *connection) closeWith(prepare func(net.Conn)) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return false
	}
	c.closed = true
	c.cancel()
	for _, end := range c.ends {
		prepare(end)
		end.Close()
	}
	return true
}

// closeWrite half-closes c, or closes it fully if half-close is not supported.
func closeWrite(c net.Conn) {
	half, ok := c.(interface{ CloseWrite() error })
	if !ok || errors.Is(half.CloseWrite(), errors.ErrUnsupported) {
		c.Close()
	}
}
