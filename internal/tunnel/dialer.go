package tunnel

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"net"
	"net/url"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/internal/peer"
)

const (
	// headStart is how long the sync port is tried alone. It allows for one lost SYN on a satellite link.
	headStart = 2 * time.Second
	// shortHeadStart replaces it if the last connection to any master needed a tunnel.
	shortHeadStart = 100 * time.Millisecond
	// silenceDelay is how long a handshake at the sync port may get no response before a tunnel is tried too. At
	// 2.4 kbit/s, a ClientHello and one full packet take 10 seconds.
	silenceDelay = 12 * time.Second
	// proxyErrorDelay is how long a proxy's error waits for a sync port that is not known to work.
	proxyErrorDelay = 3 * time.Second
)

// A Dialer connects to the sync port of a master, or else to its URL. It is safe for concurrent use.
type Dialer struct {
	// ProxySetting ends the errors that advise a change of the proxy. Set it before the first use.
	ProxySetting string

	dial     peer.DialFunc
	proxy    string
	sessions tls.ClientSessionCache

	mu      sync.Mutex // protects the fields below
	urls    map[string]string
	routes  map[endpoint]route
	lastWay way                    // of the last successful handshake
	tunnels map[*attempt]time.Time // the open ones, with the time of their handshake
}

// An endpoint is a master's sync address and URL. If only the URL is known, it is both.
type endpoint struct{ addr, url string }

// NewDialer returns a Dialer that opens all TCP connections with dial. urls has the masters' URLs by sync address. If
// proxy is empty, [EnvironmentProxy] applies.
func NewDialer(dial peer.DialFunc, proxy string, urls map[string]string) *Dialer {
	return &Dialer{dial: dial, proxy: proxy, sessions: tls.NewLRUClientSessionCache(0), urls: urls,
		routes: map[endpoint]route{}, tunnels: map[*attempt]time.Time{}, ProxySetting: "HTTPS_PROXY"}
}

// Dial connects to addr, which is host:port or a master's URL. For a master with a URL, the connection is a
// [peer.Attempt], which only [peer.Connect] can use. Dial sends nothing to the master, so it is a cheap probe.
func (d *Dialer) Dial(ctx context.Context, addr string) (net.Conn, error) {
	d.mu.Lock()
	to := endpoint{addr, cmp.Or(d.urls[addr], addr)}
	a := &attempt{dialer: d, to: to, before: d.routes[to], headStart: headStart}
	if d.lastWay == tunneled && a.before.working != direct {
		a.headStart = shortHeadStart
	}
	d.mu.Unlock()
	if !IsURL(to.url) {
		return d.dial(ctx, addr)
	}
	a.url, _ = url.Parse(to.url) // IsURL has parsed it
	if err := a.dial(ctx); err != nil {
		return nil, err
	}
	return a, nil
}

// dialWeb opens a TCP connection to the host of u, through the proxy if there is one.
func (d *Dialer) dialWeb(ctx context.Context, u *url.URL) (net.Conn, error) {
	if proxy := cmp.Or(d.proxy, EnvironmentProxy(u.String())); proxy != "" {
		c, err := d.dialProxy(ctx, proxy, hostPort(u))
		if err != nil {
			return nil, ProxyError{err}
		}
		return c, nil
	}
	c, err := d.dial(ctx, hostPort(u))
	if err == nil {
		return c, nil
	}
	check := "the network, that the master is running, that DNS has its address, and that the firewall allows that port"
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		check = "the DNS record of " + u.Hostname() + ", this machine's DNS server and the network"
	}
	return nil, withFix(err, "check "+check+"; if this network needs a proxy, set "+d.ProxySetting)
}

func withFix(err error, fix string) error { return &peer.DialError{Err: err, Fix: fix} }

// TunnelURL returns the URL through which a connection to addr is open, or "" if there is none.
func (d *Dialer) TunnelURL(addr string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	for a := range d.tunnels {
		if a.to.addr == addr {
			return a.to.url
		}
	}
	return ""
}

// URLs returns the masters' URLs by address. Do not modify the result.
func (d *Dialer) URLs() map[string]string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.urls
}

// Learn adopts the masters' current URLs, by sync address. It keeps the earlier URLs until upstream, the address in
// use, is current and has worked, so that a mistyped URL at a master does not cut off its branches.
func (d *Dialer) Learn(current map[string]string, upstream string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	next := map[string]string{}
	if d.routes[endpoint{upstream, current[upstream]}].working == unknown {
		for addr, earlier := range d.urls {
			if now, ok := current[addr]; ok && now != earlier {
				addr = earlier
			}
			next[addr] = earlier
		}
	}
	maps.Copy(next, current)
	d.urls = next
}

// recordFailure calls [route.failed].
func (d *Dialer) recordFailure(a *attempt, w way) (tryTunnel bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := d.routes[a.to]
	tryTunnel = r.failed(w, a.before, time.Now())
	d.routes[a.to] = r
	return tryTunnel
}

// recordSuccess records a handshake. One at the sync port ends the long-lived tunnels to that master, so that the sync
// session returns to the port too.
func (d *Dialer) recordSuccess(a *attempt) {
	d.mu.Lock()
	r := d.routes[a.to]
	r.succeeded(a.way, time.Now())
	d.routes[a.to], d.lastWay = r, a.way
	open := maps.Clone(d.tunnels)
	d.mu.Unlock()
	for other, since := range open {
		if a.way == direct && other.to.addr == a.to.addr && time.Since(since) >= minRetryDelay {
			_ = other.Close() // its owner reconnects, as after any reset
		}
	}
}
