package peer

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/tradepost-crm/tradepost/internal/flow"
)

const (
	minChunk, maxChunk = 512, 256 << 10  // bytes of data in a frame
	queueDelay         = 3 * time.Second // longer than that of sync, so that keys do not wait for a catch-up
	chunkTime          = time.Second / 2 // see flow.Window
	maxUnread          = 4 * maxChunk    // bytes that a peer may send while it should be reading
)

var errProtocol = errors.New("the peer violated the stream protocol")

// A Stream is a connection that survives resets. The client writes a request and reads the response, any number of
// times. Both sides keep what they have written until it is acknowledged, and a [flow.Window] limits that amount, so a
// transfer leaves room for other traffic. See docs/internals/protocol.md for the format.
//
// Data moves only during Read and Write, which must not be called concurrently. Close may be called at any time.
// Deadlines are not supported.
type Stream struct {
	first     net.Conn // identifies the peer; may be closed
	isClient  bool
	timeout   time.Duration                        // of each connection; 0 means none
	reconnect func(context.Context) (*link, error) // returns the next connection, after the handshake
	ctx       context.Context                      // ends with the stream; its cause is the stream's error
	cancel    context.CancelCauseFunc

	link     *link
	window   flow.Window
	unacked  bytes.Buffer // the first window.InFlight() bytes were sent on link
	unread   bytes.Buffer
	frame    []byte // reused for sending; a client's greeting waits here for the first frame
	acked    uint64 // total bytes that the peer has acknowledged
	received uint64 // total bytes
	reported uint64 // the part of received that the peer knows of
	progress progress
}

func newStream(ctx context.Context, first net.Conn, timeout time.Duration) *Stream {
	s := &Stream{first: first, timeout: timeout}
	s.window = flow.Window{Delay: queueDelay, ChunkTime: chunkTime, MinChunk: minChunk, MaxChunk: maxChunk}
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	s.link = newLink(s.ctx, first)
	return s
}

// SetLowPriority makes the stream's writes yield to other traffic, which they then delay by about 100 ms.
func (s *Stream) SetLowPriority() { s.window.Delay, s.window.ChunkTime = 100*time.Millisecond, 0 }

// A link is one connection of a Stream.
type link struct {
	net.Conn
	in           *bufio.Reader
	peerReceived uint64 // from the peer's greeting
	done         <-chan struct{}
	cancel       context.CancelFunc
}

// newLink returns a link that closes when ctx ends.
func newLink(ctx context.Context, c net.Conn) *link {
	ctx, cancel := context.WithCancel(ctx)
	l := &link{Conn: c, in: bufio.NewReader(c), done: ctx.Done(), cancel: cancel}
	context.AfterFunc(ctx, l.close)
	return l
}

func (l *link) close() {
	flow.Of(l.Conn).Close() // first, because TLS could block while it sends close_notify
	l.Conn.Close()
	l.cancel()
}

// Read returns io.EOF once the peer's function in [Exchange] or [Server.Serve] has returned.
func (s *Stream) Read(p []byte) (int, error) {
	if s.unread.Len() == 0 {
		if err := s.runUntil(func() bool { return s.unread.Len() > 0 }); err != nil {
			return 0, err
		}
	}
	return s.unread.Read(p)
}

// Write returns once all of p was sent, which may be before it has arrived.
func (s *Stream) Write(p []byte) (n int, err error) {
	if s.progress.turn(s.isClient, time.Now()) {
		flow.Of(s.link.Conn).SetTimeout(s.timeout) // small requests alone would not reach flow.MinRate
	}
	for n < len(p) {
		part := p[n:min(n+maxChunk, len(p))]
		s.unacked.Write(part)
		if err := s.runUntil(func() bool { return len(s.unsent()) == 0 }); err != nil {
			return n, err
		}
		n += len(part)
	}
	return n, nil
}

// flush waits until the peer has acknowledged all data, or has closed the stream.
func (s *Stream) flush() error {
	if err := s.runUntil(func() bool { return s.unacked.Len() == 0 }); !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

// end tells the peer that the stream is complete, and closes it.
func (s *Stream) end() {
	_, _ = s.link.Write([]byte{0, 0}) // if this is lost, the peer waits in vain for a new connection
	s.link.close()
	s.Close()
}

// Close aborts the stream. It never blocks, because Raft calls it with a lock held. The peer sees a broken connection.
func (s *Stream) Close() error {
	s.cancel(net.ErrClosed)
	return nil
}

// Done returns a channel that is closed when the stream has ended.
func (s *Stream) Done() <-chan struct{} { return s.ctx.Done() }

func (s *Stream) unsent() []byte { return s.unacked.Bytes()[s.window.InFlight():] }

// runUntil sends and receives frames until done returns true or the stream ends.
func (s *Stream) runUntil(done func() bool) error {
	for !done() {
		var err error
		switch unsent := s.unsent(); {
		case s.ctx.Err() != nil:
			return context.Cause(s.ctx)
		case len(unsent) > 0 && s.window.Open():
			n := min(len(unsent), s.window.ChunkSize())
			s.window.Sent(n, time.Now())
			err = s.sendFrame(unsent[:n])
		case s.reported < s.received:
			err = s.sendFrame(nil)
		default:
			err = s.receiveFrame()
		}
		if err != nil {
			if err := s.resume(err); err != nil {
				s.cancel(err)
				return context.Cause(s.ctx)
			}
		}
	}
	return nil
}

func (s *Stream) sendFrame(data []byte) error {
	s.frame = binary.AppendUvarint(s.frame, s.received-s.reported)
	s.frame = append(binary.AppendUvarint(s.frame, uint64(len(data))), data...)
	_, err := s.link.Write(s.frame)
	s.frame, s.reported = s.frame[:0], s.received
	return err
}

func (s *Stream) receiveFrame() error {
	acked, err := binary.ReadUvarint(s.link.in)
	if err != nil {
		return err
	}
	size, err := binary.ReadUvarint(s.link.in)
	switch {
	case err != nil:
		return err
	case acked == 0 && size == 0:
		s.cancel(io.EOF)
		return nil
	case acked > uint64(s.window.InFlight()) || size > maxChunk || s.unread.Len() > maxUnread:
		s.cancel(errProtocol)
		return nil
	}
	s.window.Acked(int(acked), time.Now())
	s.dropAcked(acked)
	if size == 0 {
		return nil
	}
	s.progress.turn(!s.isClient, time.Now())
	n, err := io.CopyN(&s.unread, s.link.in, int64(size)) // a part of a frame counts too
	s.received += uint64(n)
	s.recordProgress(int(n))
	return err
}

func (s *Stream) dropAcked(n uint64) {
	s.acked += n
	s.unacked.Next(int(n))
	s.recordProgress(int(n))
}

func (s *Stream) recordProgress(n int) {
	if s.progress.add(n, time.Now()) {
		flow.Of(s.link.Conn).SetTimeout(s.timeout) // a share of the slowest link can be below flow.MinRate
	}
}

// resume replaces the link, which failed with cause.
func (s *Stream) resume(cause error) error {
	s.link.close()
	if errors.Is(cause, io.EOF) {
		cause = io.ErrUnexpectedEOF // the peer did not close the stream
	}
	ctx, cancel := context.WithDeadline(s.ctx, s.progress.resumeBy)
	defer cancel()
	for ctx.Err() == nil {
		l, err := s.reconnect(ctx)
		if err != nil {
			return fmt.Errorf("%w, and the transfer could not be resumed: %v", cause, err)
		}
		if l.peerReceived < s.acked || l.peerReceived-s.acked > uint64(s.unacked.Len()) {
			l.close() // a delayed, earlier attempt
			continue
		}
		s.link, s.reported = l, s.received
		s.window.Reset()
		s.dropAcked(l.peerReceived - s.acked)
		return nil
	}
	return cause
}

// ConnectionState returns the TLS state of the first connection, or the zero value if that was not a *tls.Conn.
func (s *Stream) ConnectionState() tls.ConnectionState {
	if c, ok := s.first.(*tls.Conn); ok {
		return c.ConnectionState()
	}
	return tls.ConnectionState{}
}

// LocalAddr returns the local address of the first connection.
func (s *Stream) LocalAddr() net.Addr { return s.first.LocalAddr() }

// RemoteAddr returns the remote address of the first connection.
func (s *Stream) RemoteAddr() net.Addr { return s.first.RemoteAddr() }

// SetDeadline returns errors.ErrUnsupported.
func (*Stream) SetDeadline(time.Time) error { return errors.ErrUnsupported }

// SetReadDeadline returns errors.ErrUnsupported.
func (*Stream) SetReadDeadline(time.Time) error { return errors.ErrUnsupported }

// SetWriteDeadline returns errors.ErrUnsupported.
func (*Stream) SetWriteDeadline(time.Time) error { return errors.ErrUnsupported }
