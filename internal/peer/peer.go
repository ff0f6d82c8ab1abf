// Package peer carries requests and responses between nodes over slow links that reset.
//
// [Dial] opens a TLS connection whose timeout counts bytes. A [Stream] continues on a new connection when one breaks,
// so the protocol above it needs neither timeouts nor offsets. A Stream lives in memory: a transfer that must survive
// a restart, such as sync, keeps its own progress instead.
package peer

import (
	"context"
	"crypto/tls"
	"fmt"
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

// An Attempt is a connection from a DialFunc that has more than one way to reach a node. Only a handshake shows whether
// a way works, because a firewall may accept a connection and then reset it.
type Attempt interface {
	net.Conn
	// Handshake adds the way's own layers to watched, which wraps the Attempt, and calls authenticate with the result.
	// After an error, again reports whether the next dial will take another way.
	Handshake(ctx context.Context, watched net.Conn, authenticate func(net.Conn) error) (again bool, err error)
}

// Dial is [Connect] with [Timeout].
func Dial(ctx context.Context, dial DialFunc, addr string, config *tls.Config) (*tls.Conn, error) {
	return Connect(ctx, dial, addr, config, Timeout)
}

// Connect connects to the node at addr and authenticates it with config. timeout limits the dial, and is the
// [flow.Conn] timeout of the handshake and the connection. ctx covers only the dial and the handshake.
func Connect(ctx context.Context, dial DialFunc, addr string, config *tls.Config, timeout time.Duration) (*tls.Conn, error) {
	c, again, firstErr := connect(ctx, dial, addr, config, timeout)
	if !again || ctx.Err() != nil {
		return c, firstErr
	}
	c, _, err := connect(ctx, dial, addr, config, timeout)
	if err != nil {
		return nil, fmt.Errorf("%w; second attempt: %w", firstErr, err)
	}
	return c, nil
}

func connect(ctx context.Context, dial DialFunc, addr string, config *tls.Config, timeout time.Duration) (c *tls.Conn, again bool, err error) {
	dialCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	raw, err := dial(dialCtx, addr)
	if err != nil {
		return nil, false, err
	}
	authenticate := func(transport net.Conn) error {
		c = tls.Client(transport, config)
		return c.HandshakeContext(ctx)
	}
	watched := flow.Watch(raw, timeout)
	if attempt, ok := raw.(Attempt); ok {
		again, err = attempt.Handshake(ctx, watched, authenticate)
	} else {
		err = authenticate(watched)
	}
	if err != nil {
		raw.Close()
		return nil, again, err
	}
	return c, false, nil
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
