package simnet

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"syscall"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// A Host is a machine or process at a site. After [Host.Crash] it stays down, and a new Host with the same
// name can replace it.
type Host struct {
	net       *Network
	name      string
	siteIndex int // index in the matrix

	down              bool
	cond              condVar // Dial calls wait here; also woken when a link is cut or healed
	lastEphemeralPort int     // last ephemeral port assigned
	listeners         map[string]*listener
	packetConns       map[string]*packetConn
}

// Name returns the host part of the host's addresses.
func (h *Host) Name() string { return h.name }

// Site returns the host's site.
func (h *Host) Site() wan.Site { return h.net.cfg.Matrix.Sites[h.siteIndex] }

// Listen accepts connections to "name:port". Port is a decimal number; "0" or ""
// chooses a free one. The error wraps syscall.EADDRINUSE if the port is taken and
// syscall.ENETDOWN if the host has crashed.
func (h *Host) Listen(port string) (net.Listener, error) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	a, err := h.bind(port, func(p string) bool { return h.listeners[p] != nil })
	if err != nil {
		return nil, opError("listen", nil, addr{h.name, port}, err)
	}
	l := &listener{host: h, addr: a}
	h.listeners[a.port] = l
	return l, nil
}

// ListenPacket opens "name:port" for datagrams. Ports and errors are as for [Host.Listen]. Datagrams are
// lost at the rate Config.Loss and while a link is cut, may be reordered by Config.Jitter, and are dropped
// when the reader falls 1 MiB behind.
func (h *Host) ListenPacket(port string) (net.PacketConn, error) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	a, err := h.bind(port, func(p string) bool { return h.packetConns[p] != nil })
	if err != nil {
		return nil, opError("listen", nil, addr{h.name, port}, err)
	}
	c := &packetConn{host: h, addr: a, flowRNGs: map[addr]*rand.Rand{}}
	h.packetConns[a.port] = c
	return c, nil
}

// bind returns the address of a port that is not taken.
func (h *Host) bind(port string, taken func(string) bool) (addr, error) {
	if h.down || h.net.closed {
		return addr{}, syscall.ENETDOWN
	}
	if port == "" || port == "0" {
		port = h.freePort(taken)
	}
	a, err := parseAddr(net.JoinHostPort(h.name, port))
	if err == nil && taken(a.port) {
		err = syscall.EADDRINUSE
	}
	return a, err
}

// freePort returns the next ephemeral port, cycling through 49152..65535.
func (h *Host) freePort(taken func(string) bool) string {
	const lowest, highest = 49152, 65535
	for range highest - lowest + 1 {
		h.lastEphemeralPort++
		if h.lastEphemeralPort < lowest || h.lastEphemeralPort > highest {
			h.lastEphemeralPort = lowest
		}
		if p := strconv.Itoa(h.lastEphemeralPort); !taken(p) {
			return p
		}
	}
	return strconv.Itoa(h.lastEphemeralPort)
}

// Dial connects to "name:port", which takes one round trip. The error, a
// *net.OpError, wraps
//
//   - syscall.ECONNREFUSED, after one round trip, if nobody listens there;
//   - syscall.ETIMEDOUT if a cut lasts longer than Config.DialTimeout;
//   - ctx.Err() if ctx ends first;
//   - a *net.DNSError if no host ever had the name;
//   - syscall.ENETDOWN if this host crashes.
//
// The connection does not end with ctx.
func (h *Host) Dial(ctx context.Context, address string) (net.Conn, error) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	remote, err := h.net.resolve(address)
	if err != nil {
		return nil, opError("dial", nil, nil, err)
	}
	c, err := h.dial(ctx, remote)
	if err != nil {
		return nil, opError("dial", nil, remote, err)
	}
	return c, nil
}

func (h *Host) dial(ctx context.Context, remote addr) (*conn, error) {
	n := h.net
	deadline := time.Now().Add(n.cfg.DialTimeout)
	key := n.nextCircuitKey(h.name, remote)
	rng := n.rng(key, "dial")
	site := n.hosts[remote.host].siteIndex
	forward, reverse := n.links[h.siteIndex][site], n.links[site][h.siteIndex]

	if err := h.sendHandshake(ctx, forward, rng, deadline); err != nil {
		return nil, err
	}
	target := n.hosts[remote.host] // it may have crashed, restarted or moved in the meantime
	lis := target.listeners[remote.port]
	if err := h.sendHandshake(ctx, reverse, rng, deadline); err != nil {
		return nil, err
	}
	if lis == nil || lis.closed || len(lis.queue) == backlog || target.siteIndex != site {
		return nil, syscall.ECONNREFUSED
	}
	local := addr{h.name, h.freePort(func(string) bool { return false })}
	c := n.connect(key, h, local, target, remote)
	lis.enqueue(c.peer, time.Now().Add(forward.delay))
	return c, nil
}

// sendHandshake sends a handshake packet over l, and resends it whenever a cut drops it.
func (h *Host) sendHandshake(ctx context.Context, l *link, rng *rand.Rand, deadline time.Time) error {
	for {
		for l.cut {
			if err := h.waitForChange(ctx, deadline); err != nil {
				return err
			}
			if due(deadline, time.Now()) {
				return syscall.ETIMEDOUT
			}
		}
		cuts, arrival := l.cutCount, l.send(time.Now(), 0, rng)
		if l.sampleLoss(0, rng) {
			arrival = arrival.Add(l.rto)
		}
		for l.cutCount == cuts && !due(arrival, time.Now()) {
			if err := h.waitForChange(ctx, arrival); err != nil {
				return err
			}
		}
		if l.cutCount == cuts {
			return h.checkAlive(ctx)
		}
	}
}

// waitForChange waits until the given time, or until the host or a link changes state. It returns an error
// if the dial must stop.
func (h *Host) waitForChange(ctx context.Context, until time.Time) error {
	if err := h.checkAlive(ctx); err != nil {
		return err
	}
	h.cond.wait(&h.net.mu, until, ctx.Done())
	return h.checkAlive(ctx)
}

func (h *Host) checkAlive(ctx context.Context) error {
	if h.down || h.net.closed {
		return syscall.ENETDOWN
	}
	return ctx.Err()
}

// Crash stops the host like kill -9. Its listeners and connections close immediately, and peers are reset
// after the one-way delay, or once a cut heals. Data that has not arrived by then is lost. All later
// operations on the host fail with an error that wraps net.ErrClosed or syscall.ENETDOWN.
func (h *Host) Crash() {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	now := time.Now()
	h.down = true
	for _, l := range h.listeners {
		l.close(now)
	}
	for _, p := range h.packetConns {
		p.close()
	}
	h.abortConnections(now)
	h.cond.wake()
}

// ResetConnections closes the host's connections as [Host.Crash] does, but the host keeps
// listening and can dial again.
func (h *Host) ResetConnections() {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.abortConnections(time.Now())
}

func (h *Host) abortConnections(now time.Time) {
	for _, c := range h.net.circuits {
		for _, e := range c.ends {
			if e.host == h {
				e.abort(now)
			}
		}
	}
}

// Revive returns the running host with the name and site of h, and creates it if necessary. That is h
// itself if h never crashed. A crashed h stays down.
func (h *Host) Revive() *Host { return h.net.Host(h.Site().Name, h.name) }

func (h *Host) String() string { return fmt.Sprintf("%s at %s", h.name, h.Site().Name) }
