package gossip

import (
	"errors"
	"net"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/internal/flow"
)

// maxStreamBytes is how much memberlist may read from one stream. A state exchange takes less than 1 KiB
// per node.
const maxStreamBytes = 4 << 20

var (
	errTooManyStreams = errors.New("too many inbound gossip streams")
	errStreamTooLong  = errors.New("gossip stream too long")
)

// A stream is a tracked connection. At shutdown the transport closes the underlying connection and waits
// for the owner to close the stream.
type stream struct {
	*flow.Conn
	transport *PacketTransport
	inbound   bool
	bytesLeft int // bytes that may still be read; needs no lock, because only one goroutine reads
	once      sync.Once
}

// track wraps conn in a stream. It fails if the transport is closed or has too many inbound streams.
func (t *PacketTransport) track(conn net.Conn, inbound bool) (*stream, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil, net.ErrClosed
	}
	if inbound && t.inboundCount >= maxInboundStreams {
		t.refusedStreams.Add(1)
		return nil, errTooManyStreams
	}
	if inbound {
		t.inboundCount++
	}
	s := &stream{Conn: flow.Watch(conn, 0), transport: t, inbound: inbound, bytesLeft: maxStreamBytes}
	t.open[s] = struct{}{}
	t.openStreams.Add(1)
	return s, nil
}

func (t *PacketTransport) release(s *stream) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.open, s)
	if s.inbound {
		t.inboundCount--
	}
	t.openStreams.Done()
}

// SetDeadline turns memberlist's deadline for a whole exchange into a timeout that counts bytes, so that the exchange
// also finishes on a slow link.
func (s *stream) SetDeadline(t time.Time) error {
	if t.IsZero() {
		s.SetTimeout(0)
	} else {
		s.SetTimeout(max(time.Until(t), time.Nanosecond))
	}
	return nil
}

func (s *stream) Read(b []byte) (int, error) {
	if s.bytesLeft <= 0 {
		return 0, errStreamTooLong
	}
	n, err := s.Conn.Read(b[:min(len(b), s.bytesLeft)])
	s.bytesLeft -= n
	return n, err
}

// Write closes s on failure, because memberlist leaks a stream if it cannot write the label.
func (s *stream) Write(b []byte) (int, error) {
	n, err := s.Conn.Write(b)
	if err != nil {
		s.Close()
	}
	return n, err
}

func (s *stream) Close() error {
	err := s.Conn.Close()
	s.once.Do(func() { s.transport.release(s) })
	return err
}
