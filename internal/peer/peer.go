// Package peer carries requests and responses between nodes over slow links that reset.
//
// [Dial] opens a TLS connection whose timeout counts bytes. A [Stream] continues on a new connection when one breaks,
// so the protocol above it needs neither timeouts nor offsets. A Stream lives in memory: a transfer that must survive
// a restart, such as sync, keeps its own progress instead.
package peer

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	"github.com/tradepost-crm/tradepost/internal/flow"
)

const (
	// Timeout is the [flow.Conn] timeout of an exchange. At 2.4 kbit/s, it allows for the handshakes of several other
	// connections ahead in the link's queue.
	Timeout = time.Minute
	// MaxAnonymousTime limits the wait for a peer that is not authenticated yet, however many bytes it sends.
	MaxAnonymousTime = 2 * time.Minute
)

// A DialFunc opens a connection to an address.
type DialFunc = func(ctx context.Context, addr string) (net.Conn, error)

// Dial connects to the node at addr and authenticates it with config. The handshake and the connection time out after
// [Timeout]; ctx covers only the dial and the handshake.
func Dial(ctx context.Context, dial DialFunc, addr string, config *tls.Config) (*tls.Conn, error) {
	raw, err := dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	c := tls.Client(flow.Watch(raw, Timeout), config)
	if err := c.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, err
	}
	return c, nil
}

// Exchange calls fn with a stream to the [Server] of the node at addr. The stream is closed when fn returns or ctx ends.
func Exchange(ctx context.Context, dial DialFunc, addr string, config *tls.Config, fn func(*Stream) error) error {
	s, err := Open(ctx, Timeout, func(ctx context.Context) (net.Conn, error) { return Dial(ctx, dial, addr, config) })
	if err != nil {
		return err
	}
	defer s.end()
	return fn(s)
}
