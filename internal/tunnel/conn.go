package tunnel

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync/atomic"

	"github.com/coder/websocket"
)

// A transport is the connection below a WebSocket.
type transport struct {
	net.Conn
	socket  io.Closer             // below TLS, whose Close can wait for a peer that does not read
	failure atomic.Pointer[error] // the first one; the library replaces it with net.ErrClosed if it closes meanwhile
}

func (t *transport) Read(p []byte) (int, error)  { return t.record(t.Conn.Read(p)) }
func (t *transport) Write(p []byte) (int, error) { return t.record(t.Conn.Write(p)) }
func (t *transport) Close() error                { return t.socket.Close() }

func (t *transport) record(n int, err error) (int, error) {
	if err != nil {
		t.failure.CompareAndSwap(nil, new(err))
	}
	return n, err
}

// A conn is the byte stream in a WebSocket. Unlike the result of [websocket.NetConn], it closes without waiting for
// the peer, and has the addresses, deadlines and errors of its transport. It is unusable after a timeout.
type conn struct {
	*transport
	ws         *websocket.Conn
	messages   io.ReadWriter
	maxMessage int // bytes
}

func newConn(ws *websocket.Conn, t *transport, maxMessage int) *conn {
	return &conn{t, ws, websocket.NetConn(context.Background(), ws, websocket.MessageBinary), maxMessage}
}

// NetConn returns the underlying connection.
func (c *conn) NetConn() net.Conn { return c.Conn }

func (c *conn) Read(p []byte) (int, error) {
	if len(p) == 0 { // the library would loop forever
		return 0, nil
	}
	n, err := c.messages.Read(p)
	return n, c.cause(err)
}

func (c *conn) Write(p []byte) (n int, err error) {
	for message := range slices.Chunk(p, c.maxMessage) {
		if _, err := c.messages.Write(message); err != nil {
			return n, c.cause(err)
		}
		n += len(message)
	}
	return n, nil
}

func (c *conn) cause(err error) error {
	if failure := c.failure.Load(); err != nil && failure != nil {
		return *failure
	}
	return err
}

func (c *conn) Close() error {
	if err := c.ws.CloseNow(); !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}
