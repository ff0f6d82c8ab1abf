package pgwire

import (
	"errors"
	"net"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/tradepost-crm/tradepost/internal/sqlengine"
)

// errDisconnected ends a session without a message to the client.
var errDisconnected = errors.New("pgwire: disconnected")

// A conn exchanges messages with a client. A received message is valid until the next one is received.
type conn struct {
	*pgproto3.Backend
	socket net.Conn
}

func newConn(socket net.Conn) conn {
	b := pgproto3.NewBackend(socket, socket)
	b.SetMaxBodyLen(maxMessageBytes)
	return conn{b, socket}
}

func (c conn) flush() error {
	if c.socket.SetWriteDeadline(time.Now().Add(writeTimeout)) != nil || c.Flush() != nil {
		return errDisconnected
	}
	return nil
}

// receive sends the pending messages, and waits for the client's next one.
func (c conn) receive(timeout time.Duration) (pgproto3.FrontendMessage, error) {
	if c.flush() != nil || c.socket.SetReadDeadline(time.Now().Add(timeout)) != nil {
		return nil, errDisconnected
	}
	m, err := c.Receive()
	if _, ok := errors.AsType[*pgproto3.ExceededMaxBodyLenErr](err); ok {
		return nil, sqlengine.Errorf(stateProtocol, "a statement or its parameters may have at most %d KiB", maxMessageBytes>>10)
	}
	if err != nil {
		return nil, errDisconnected
	}
	return m, nil
}
