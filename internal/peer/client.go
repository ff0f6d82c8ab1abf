package peer

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"math"
	"net"
	"syscall"
	"time"
)

// A greeting starts each connection of a stream. If Resume is set, the server responds with the number of bytes that
// it has received, or with unknownStream.
type greeting struct {
	Stream   [8]byte // random
	Resume   bool
	Received uint64 // bytes
}

const unknownStream uint64 = math.MaxUint64

// redialDelay is the delay after a failed attempt to resume. The first attempt has none.
const redialDelay = time.Second

var errUnknownStream = errors.New("the peer has restarted or stopped waiting")

// Open starts a stream that lasts until it is closed or ctx ends. connect is called for each connection, and must
// return one that is or wraps a flow.Conn. timeout is that connection's timeout.
func Open(ctx context.Context, timeout time.Duration, connect func(context.Context) (net.Conn, error)) (*Stream, error) {
	c, err := connect(ctx)
	if err != nil {
		return nil, err
	}
	s := newStream(ctx, c, timeout)
	d := &redialer{stream: s, connect: connect}
	rand.Read(d.id[:])
	s.isClient, s.reconnect = true, d.reconnect
	if s.frame, err = binary.Append(nil, binary.BigEndian, greeting{Stream: d.id}); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// A redialer opens the further connections of a client's stream.
type redialer struct {
	stream  *Stream
	id      [8]byte
	connect func(context.Context) (net.Conn, error)
}

// reconnect tries until ctx ends or the server is known to have lost the stream.
func (d *redialer) reconnect(ctx context.Context) (*link, error) {
	for {
		l, err := d.try(ctx)
		if err == nil || errors.Is(err, errUnknownStream) || errors.Is(err, syscall.ECONNREFUSED) {
			return l, err
		}
		select {
		case <-time.After(redialDelay):
		case <-ctx.Done():
			return nil, err
		}
	}
}

func (d *redialer) try(ctx context.Context) (*link, error) {
	c, err := d.connect(ctx)
	if err != nil {
		return nil, err
	}
	l := newLink(d.stream.ctx, c)
	err = binary.Write(l, binary.BigEndian, greeting{Stream: d.id, Resume: true, Received: d.stream.received})
	if err == nil {
		err = binary.Read(l.in, binary.BigEndian, &l.peerReceived)
	}
	if err == nil && l.peerReceived == unknownStream {
		err = errUnknownStream
	}
	if err != nil {
		l.close()
		return nil, err
	}
	return l, nil
}
