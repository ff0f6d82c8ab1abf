package monitor

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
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
	proxyProbeTimeout     = 5 * time.Second
	minProxyFailures      = 2 // a restart of the proxy may cause one
	maxProxyHeaderBytes   = 64 << 10
)

// A Proxy detects that the reverse proxy at a server's URL is down. Many machines cannot reach their own URL, so a
// refusal or a hang counts only if the URL has responded before or leads to this machine.
type Proxy struct {
	URL     string        // "" disables Run
	Backend string        // the server's own HTTP listener; if it is on loopback, the proxy runs on this machine
	Dial    peer.DialFunc // nil disables Run

	conn       net.Conn      // kept between probes, because a DNS query or a TLS handshake may cross the WAN
	stream     io.ReadWriter // conn, with TLS if the URL has it
	conclusive bool          // this machine can reach the proxy when it works
	problem    atomic.Pointer[api.NodeProblem]
}

// A ProxyError is a failure of the proxy itself, not of the network. Its text follows the URL in a sentence.
type ProxyError string

func (e ProxyError) Error() string { return string(e) }

// Problem returns the current problem, or nil. It never blocks, and is safe for concurrent use.
func (p *Proxy) Problem() *api.NodeProblem { return p.problem.Load() }

// Run probes the URL until ctx ends.
func (p *Proxy) Run(ctx context.Context) error {
	if p.URL == "" || p.Dial == nil {
		return nil
	}
	defer p.disconnect()
	delay, failures := proxyProbeInterval, 0
	for ok := true; ok; ok = concurrency.Sleep(ctx, delay) {
		if cause, failed := errors.AsType[ProxyError](p.probe(ctx)); !failed || !p.conclusive {
			failures = 0
			p.problem.Store(nil)
		} else if failures++; failures >= minProxyFailures {
			p.problem.Store(new(health.ProxyDown(p.URL, cause)))
		}
		if delay = min(2*delay, maxProxyProbeInterval); p.conclusive {
			delay = proxyProbeInterval
		}
	}
	return nil
}

// ProbeProxy requests /livez at url once. The error is a [ProxyError] if the proxy refuses the connection, does not
// respond within 5 seconds, or responds with a 5xx status. Any other status passes, since a proxy may require a sign-in.
func ProbeProxy(ctx context.Context, dial peer.DialFunc, url string) error {
	p := Proxy{URL: url, Dial: dial}
	defer p.disconnect()
	return p.probe(ctx)
}

func (p *Proxy) probe(ctx context.Context) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodHead, p.URL+"/livez", nil)
	if err != nil {
		return err
	}
	if p.conn != nil && p.send(req) == nil {
		return nil
	}
	p.disconnect()
	if err := p.connect(ctx, req.URL.Scheme == "https"); err != nil {
		return err
	}
	if err = p.send(req); err != nil {
		p.disconnect()
	}
	return err
}

func (p *Proxy) connect(ctx context.Context, useTLS bool) error {
	ctx, cancel := context.WithTimeout(ctx, proxyProbeTimeout)
	defer cancel()
	host := nodeurl.Host(p.URL)
	conn, err := p.Dial(ctx, net.JoinHostPort(host, nodeurl.Port(p.URL)))
	if op, ok := errors.AsType[*net.OpError](err); ok && p.isOnThisMachine(op.Addr) {
		p.conclusive = true
	}
	const refusedOnWindows = syscall.Errno(10061) // WSAECONNREFUSED
	if errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, refusedOnWindows) {
		return ProxyError("refuses connections")
	} else if err != nil {
		return err
	}
	p.conclusive = p.conclusive || p.isOnThisMachine(conn.RemoteAddr())
	p.conn, p.stream = conn, conn
	if useTLS {
		// This machine need not trust the proxy's CA. The probe sends no secret, and uses only the status code.
		p.stream = tls.Client(conn, &tls.Config{ServerName: host, InsecureSkipVerify: true})
	}
	return nil
}

func (p *Proxy) disconnect() {
	if p.conn != nil {
		_ = p.conn.Close()
		p.conn, p.stream = nil, nil
	}
}

func (p *Proxy) send(req *http.Request) error {
	ctx, cancel := context.WithTimeoutCause(req.Context(), proxyProbeTimeout, ProxyError("does not respond"))
	defer cancel()
	conn := p.conn
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if err := req.Write(p.stream); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(io.LimitReader(p.stream, maxProxyHeaderBytes)), req)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	_ = resp.Body.Close()
	p.conclusive = true
	if resp.StatusCode >= http.StatusInternalServerError {
		return ProxyError(fmt.Sprintf("responds with HTTP %d", resp.StatusCode))
	}
	return nil
}

// isOnThisMachine reports whether the proxy must run on this machine, and addr is one of its network addresses.
// Loopback does not count, because /etc/hosts often maps the machine's name to it, wherever the proxy listens.
func (p *Proxy) isOnThisMachine(addr net.Addr) bool {
	target, ok := addr.(*net.TCPAddr)
	if !ok || target.IP.IsLoopback() || !nodeurl.IsLoopback("http://"+p.Backend) {
		return false
	}
	own, _ := net.InterfaceAddrs() // without them, the probe is inconclusive
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(target.IP)
	})
}
