package monitor

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/peer"
)

const (
	proxyProbeInterval    = 5 * time.Second
	maxProxyProbeInterval = 10 * time.Minute // for a URL that this machine has never reached
	proxyProbeTimeout     = 3 * time.Second
	minProxyRefusals      = 2 // a restart of the proxy may cause one
)

// A Proxy detects that the reverse proxy at a server's URL is down. Many machines cannot reach their own URL, so only
// a refused connection counts, and only if the URL has worked before or leads to this machine.
type Proxy struct {
	URL     string        // "" disables Run
	Backend string        // the server's own HTTP listener; if it is on loopback, the proxy runs on this machine
	Dial    peer.DialFunc // nil disables Run

	lastGood string // the address that last accepted a connection
	refusals atomic.Int64
}

// Problem returns the current problem, or nil. It never blocks, and is safe for concurrent use.
func (p *Proxy) Problem() *api.NodeProblem {
	if p.refusals.Load() < minProxyRefusals {
		return nil
	}
	return new(health.ProxyDown(p.URL))
}

// Run probes the URL until ctx ends.
func (p *Proxy) Run(ctx context.Context) error {
	if p.URL == "" || p.Dial == nil {
		return nil
	}
	delay := proxyProbeInterval
	for ok := true; ok; ok = concurrency.Sleep(ctx, delay) {
		err := p.Probe(ctx)
		conclusive := p.lastGood != "" || nodeurl.IsLoopback("http://"+p.Backend) && isFromThisMachine(err)
		if conclusive && IsRefused(err) {
			p.refusals.Add(1)
		} else {
			p.refusals.Store(0)
		}
		if delay = min(2*delay, maxProxyProbeInterval); conclusive {
			delay = proxyProbeInterval
		}
	}
	return nil
}

// Probe opens and closes a TCP connection to the URL. It tries the last working address first, because a DNS query may
// cross the WAN. Do not call it during Run.
func (p *Proxy) Probe(ctx context.Context) error {
	if p.lastGood != "" && p.connect(ctx, p.lastGood) == nil {
		return nil
	}
	return p.connect(ctx, net.JoinHostPort(nodeurl.Host(p.URL), nodeurl.Port(p.URL)))
}

func (p *Proxy) connect(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, proxyProbeTimeout)
	defer cancel()
	conn, err := p.Dial(ctx, addr)
	if err != nil {
		return err
	}
	p.lastGood = conn.RemoteAddr().String()
	return conn.Close()
}

// IsRefused reports whether a dial failed because nothing listens at the address.
func IsRefused(err error) bool {
	const refusedOnWindows = syscall.Errno(10061) // WSAECONNREFUSED
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, refusedOnWindows)
}

// isFromThisMachine reports whether a failed dial went to one of this machine's network addresses. Loopback does not
// count, because /etc/hosts often maps the machine's name to it, wherever the proxy listens.
func isFromThisMachine(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	if !ok {
		return false
	}
	target, ok := op.Addr.(*net.TCPAddr)
	own, _ := net.InterfaceAddrs() // without them, the probe is inconclusive
	return ok && !target.IP.IsLoopback() && slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(target.IP)
	})
}
