package tunnel

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/internal/peer"
)

// An attempt is a TCP connection to one of a master's two ports. It implements peer.Attempt.
type attempt struct {
	net.Conn
	dialer    *Dialer
	to        endpoint
	url       *url.URL // to.url
	before    route    // when the attempt began
	headStart time.Duration

	way    way
	webErr error // why the web port could not be dialed, if it was tried
	tunnel atomic.Pointer[conn]
}

// dial sets a.Conn and a.way.
func (a *attempt) dial(ctx context.Context) error {
	var port, web result
	switch {
	case a.to.addr == a.to.url:
		if web.conn, web.err = a.dialer.dialWeb(ctx, a.url); web.err != nil {
			return web.err
		}
	case a.before.prefersTunnel(time.Now()): // no race, which a firewall that accepts and then resets would win
		if web.conn, web.err = a.dialer.dialWeb(ctx, a.url); web.err != nil {
			a.dialer.recordFailure(a, tunneled)
			ctx, cancel := context.WithTimeout(ctx, headStart)
			defer cancel()
			port.conn, port.err = a.dialer.dial(ctx, a.to.addr)
		}
	default:
		port, web = a.race(ctx)
	}
	// Callers decide by the wrapped error whether to retry, so only that of the way in use is wrapped.
	switch a.webErr = web.err; {
	case port.conn != nil:
		a.Conn, a.way = port.conn, direct
		if web.conn != nil {
			web.conn.Close()
		}
	case web.conn != nil:
		a.Conn, a.way = web.conn, tunneled
	case a.before.working == direct:
		return a.withWebError(port.err)
	default:
		return fmt.Errorf("%s; through %s: %w", port.err.Error(), a.to.url, web.err)
	}
	return nil
}

// withWebError adds the text and the fix of a.webErr to an error of the sync port.
func (a *attempt) withWebError(err error) error {
	web, _ := errors.AsType[*peer.DialError](a.webErr) // dialWeb returns no other kind
	return withFix(fmt.Errorf("%w; through %s: %s", err, a.to.url, web.Err.Error()), web.Fix)
}

// race dials the sync port, and after a failure or a head start also the web port, as in RFC 8305.
func (a *attempt) race(parent context.Context) (port, web result) {
	ctx, cancel := context.WithCancel(parent)
	defer cancel()
	portDone := make(chan struct{})
	go func() {
		defer close(portDone)
		if port.conn, port.err = a.dialer.dial(ctx, a.to.addr); port.err == nil {
			cancel()
		} else if parent.Err() == nil && ctx.Err() != nil {
			port.err = errors.New("the sync port did not respond")
		}
	}()
	select {
	case <-portDone:
		if port.err == nil {
			return port, web
		}
	case <-time.After(a.headStart):
	}
	web.conn, web.err = a.dialer.dialWeb(ctx, a.url)
	_, proxyFailed := errors.AsType[ProxyError](web.err)
	if web.err == nil {
		cancel()
	} else if proxyFailed && a.before.working != direct {
		defer time.AfterFunc(proxyErrorDelay, cancel).Stop()
	}
	<-portDone
	return port, web
}

// NetConn returns the underlying connection.
func (a *attempt) NetConn() net.Conn { return a.Conn }

func (a *attempt) Handshake(ctx context.Context, watched net.Conn, authenticate func(net.Conn) error) (again bool, err error) {
	if a.way == direct {
		if err = a.openDirect(ctx, watched, authenticate); err != nil && a.webErr != nil {
			err = a.withWebError(err)
		}
	} else if err = a.openTunnel(ctx, watched, authenticate); err != nil {
		err = fmt.Errorf("through %s: %w", a.to.url, err)
	}
	if err == nil {
		a.dialer.recordSuccess(a)
	} else if !errors.Is(ctx.Err(), context.Canceled) {
		again = a.dialer.recordFailure(a, a.way)
	}
	return again, err
}

// openDirect gives up on an unproven sync port that has sent nothing by the time that a later tunnel has opened. A
// shorter timeout could not tell a firewall from a slow link.
func (a *attempt) openDirect(ctx context.Context, watched net.Conn, authenticate func(net.Conn) error) error {
	if a.before.working == direct {
		return authenticate(watched)
	}
	ctx, cancel := context.WithCancel(ctx)
	abandoned := make(chan bool)
	go func() {
		isSilent := func() bool { return flow.Of(watched).Received() == 0 }
		abandon := concurrency.Sleep(ctx, silenceDelay) && isSilent() && a.tunnelOpensWhile(ctx, isSilent)
		if abandon {
			a.Conn.Close()
		}
		abandoned <- abandon
	}()
	err := authenticate(watched)
	if cancel(); <-abandoned {
		return flow.ErrStalled
	}
	return err
}

// tunnelOpensWhile opens a tunnel and closes it. It returns false as soon as a step fails or needed does.
func (a *attempt) tunnelOpensWhile(ctx context.Context, needed func() bool) bool {
	socket, err := a.dialer.dialWeb(ctx, a.url)
	if err != nil {
		return false
	}
	defer socket.Close()
	if !needed() {
		return false
	}
	outer := tls.Client(socket, outerTLS(a.url.Hostname(), a.dialer.sessions))
	c, err := upgrade(ctx, &transport{Conn: outer, socket: socket}, a.url, a.to.addr)
	return err == nil && c.Close() == nil && needed()
}

func (a *attempt) openTunnel(ctx context.Context, watched net.Conn, authenticate func(net.Conn) error) error {
	d := a.dialer
	outer := tls.Client(watched, outerTLS(a.url.Hostname(), d.sessions))
	c, err := upgrade(ctx, &transport{Conn: outer, socket: closerFunc(a.closeSocket)}, a.url, a.to.addr)
	if err != nil {
		return err
	}
	a.tunnel.Store(c)
	d.mu.Lock()
	d.tunnels[a] = time.Now()
	d.mu.Unlock()
	return authenticate(&idleReporter{conn: c})
}

// Check completes the tunnel if c, from [Dialer.Dial], is one, and returns its URL. It does not authenticate the master.
// After an error, c is closed.
func Check(ctx context.Context, c net.Conn) (masterURL string, err error) {
	a, ok := c.(*attempt)
	if !ok || a.way == direct {
		return "", nil
	}
	if _, err = a.Handshake(ctx, a, func(net.Conn) error { return nil }); err != nil {
		c.Close()
	}
	return a.to.url, err
}

// Close also closes the tunnel on the connection, because callers close the lowest layer if they must not wait.
func (a *attempt) Close() error {
	if c := a.tunnel.Load(); c != nil {
		return c.Close()
	}
	return a.closeSocket()
}

func (a *attempt) closeSocket() error {
	a.dialer.mu.Lock()
	delete(a.dialer.tunnels, a)
	a.dialer.mu.Unlock()
	return a.Conn.Close()
}

type closerFunc func() error

func (f closerFunc) Close() error { return f() }
