package syncserver

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/syncproto"
)

const (
	// maxHandshakes limits the concurrent TLS handshakes.
	maxHandshakes = 256
	// tlsHandshakeTimeout is the [flow.Conn] timeout until the ClientHello, which may wait in the queue of a slow link.
	tlsHandshakeTimeout = 25 * time.Second
	// crowdedHandshakeTimeout replaces it while a quarter of maxHandshakes are in progress.
	crowdedHandshakeTimeout = 10 * time.Second
	// maxTLSHandshakeTime bounds the TLS handshake however many bytes move, because the peer is not known yet.
	maxTLSHandshakeTime = 2 * time.Minute
	// acceptRetryDelay is the delay after a failed accept. The most likely cause of the failure is that the
	// process is out of file descriptors.
	acceptRetryDelay = 100 * time.Millisecond
)

// An Acceptor accepts connections on a sync port. Its functions are called concurrently. Each connection has a
// [flow.Conn] below TLS, whose timeout is off when Serve is called.
type Acceptor struct {
	TLS      *tls.Config
	Protocol uint16                                                       // the newest protocol version to offer
	Serve    func(ctx context.Context, c *tls.Conn, conn *syncproto.Conn) // owns the connection until it returns
	OnError  func(from net.Addr, err error)                               // reports a failed handshake, or a failed accept with the listener's address
}

// Accept serves connections from the listener until ctx ends, then closes the listener and waits for the
// connections to finish. It returns an error once the listener is closed, and continues after any other
// failure.
func (a Acceptor) Accept(ctx context.Context, lis net.Listener) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	stop := context.AfterFunc(ctx, func() { lis.Close() })
	defer stop()
	sem := make(chan struct{}, maxHandshakes)
	crowded := func() bool { return len(sem) > maxHandshakes/4 }
	configFor := a.TLS.GetConfigForClient
	a.TLS = a.TLS.Clone()
	a.TLS.GetConfigForClient = func(h *tls.ClientHelloInfo) (*tls.Config, error) {
		if !crowded() { // the response may wait behind a catch-up
			flow.Of(h.Conn).SetTimeout(peer.Timeout)
		}
		if configFor == nil {
			return nil, nil
		}
		return configFor(h)
	}
	for {
		raw, err := lis.Accept()
		if errors.Is(err, net.ErrClosed) || err != nil && ctx.Err() != nil {
			return fmt.Errorf("accept nodes: %w", err)
		}
		if err != nil {
			a.OnError(lis.Addr(), fmt.Errorf("accept a connection: %w", err))
			select {
			case <-time.After(acceptRetryDelay):
			case <-ctx.Done():
			}
			continue
		}
		select {
		case sem <- struct{}{}:
		case <-ctx.Done():
			return raw.Close()
		}
		timeout := tlsHandshakeTimeout
		if crowded() {
			timeout = crowdedHandshakeTimeout
		}
		wg.Go(func() { a.serve(ctx, flow.Watch(raw, timeout), func() { <-sem }) })
	}
}

func (a Acceptor) serve(ctx context.Context, raw net.Conn, handshakeDone func()) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := tls.Server(raw, a.TLS)
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	defer c.Close()
	err := tlsHandshake(ctx, c)
	handshakeDone()
	if err != nil {
		if !errors.Is(err, io.EOF) { // a peer that disconnects immediately is only measuring the round trip
			a.OnError(raw.RemoteAddr(), err)
		}
		return
	}
	conn := syncproto.NewConn(c)
	conn.SetMaxVersion(a.Protocol)
	defer conn.Close()
	a.Serve(ctx, c, conn)
}

func tlsHandshake(ctx context.Context, c *tls.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, maxTLSHandshakeTime)
	defer cancel()
	defer flow.Of(c).SetTimeout(0)
	return c.HandshakeContext(ctx)
}
