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
	// maxHandshakes limits the concurrent TLS handshakes at the port, and separately those in tunnels.
	maxHandshakes = 256
	// maxWaitingHandshakes limits the connections that wait for one of those to end.
	maxWaitingHandshakes = 1024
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

// slotKey is the context key of a handshake's slot.
type slotKey struct{}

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
	pools := map[string]*handshakePool{} // by network, so that tunnels cannot use up the slots of the port
	configFor := a.TLS.GetConfigForClient
	a.TLS = a.TLS.Clone()
	a.TLS.GetConfigForClient = func(h *tls.ClientHelloInfo) (*tls.Config, error) {
		if !h.Context().Value(slotKey{}).(*handshakeSlot).crowded() { // the response may wait behind a catch-up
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
		network := raw.RemoteAddr().Network()
		if pools[network] == nil {
			pools[network] = new(handshakePool)
		}
		if slot := pools[network].request(raw); slot != nil {
			wg.Go(func() { a.serve(ctx, raw, slot) })
		}
	}
}

func (a Acceptor) serve(ctx context.Context, raw net.Conn, slot *handshakeSlot) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	<-slot.granted // when ctx ends, so do the handshakes ahead
	timeout := tlsHandshakeTimeout
	if slot.crowded() {
		timeout = crowdedHandshakeTimeout
	}
	c := tls.Server(flow.Watch(raw, timeout), a.TLS)
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	defer c.Close()
	err := tlsHandshake(context.WithValue(ctx, slotKey{}, slot), c)
	slot.release()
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
