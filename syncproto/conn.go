package syncproto

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/zstd"

	"github.com/tradepost-crm/tradepost/internal/flow"
)

// MaxCompressionWindow is the largest accepted compression window, in bytes. It bounds the memory of a
// connection; a peer that needs a larger one is rejected.
const MaxCompressionWindow = 128 << 10

// sendWindow is the compression window used for sending. Each end allocates three times this size, which
// adds up on a node with hundreds of sessions. Batches of edits compress as well with it as with
// MaxCompressionWindow.
const sendWindow = 64 << 10

// encodeBuffers holds *[]byte. Connections share them, because a node may have hundreds that are mostly idle.
var encodeBuffers = sync.Pool{New: func() any { return new([]byte) }}

// A Conn carries frames over a byte stream, in both directions. Any number of goroutines may Send; one at
// a time may Receive. After an error, that direction keeps returning the same error.
//
// Conn writes its preamble with the first Send and reads the peer's with the first Receive, so neither
// waits for the other.
type Conn struct {
	rw         io.ReadWriter
	in         countingReader
	out        countingWriter
	maxVersion uint16        // the newest version to offer
	version    atomic.Uint32 // negotiated from the preambles
	closed     atomic.Bool

	onSlowFrame    func()
	watched        *flow.Conn   // the connection below rw; nil if there is none
	frames         atomic.Int64 // frames received, and calls of MarkActive
	arrivedAtFrame atomic.Int64 // the result of arrived after the last frame

	sendMu  sync.Mutex // protects w, enc, sent and sendErr; may be held while writing
	w       *bufio.Writer
	enc     *zstd.Encoder // nil before the first write and after Close
	sent    patchBases
	sendErr error

	recvMu   sync.Mutex    // protects dec, received, recvErr and in.err; held while reading
	dec      *zstd.Decoder // nil before the preamble was read and after Close
	received patchBases
	recvErr  error
}

// NewConn returns a Conn over rw. It does no I/O yet.
func NewConn(rw io.ReadWriter) *Conn {
	c := &Conn{rw: rw, maxVersion: MaxVersion, onSlowFrame: func() {}}
	c.in.r = bufio.NewReaderSize(rw, 8<<10)
	c.out.w = rw
	if transport, ok := rw.(net.Conn); ok {
		c.watched = flow.Of(transport)
	}
	c.w = bufio.NewWriterSize(&c.out, 16<<10)
	return c
}

// A countingReader wraps the transport's reader. It counts bytes and keeps the last read error, which the
// decompressor may hide.
type countingReader struct {
	r   io.Reader
	n   atomic.Int64
	err error
}

func (s *countingReader) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	s.n.Add(int64(n))
	s.err = err
	return n, err
}

// A countingWriter wraps the transport's writer and counts bytes.
type countingWriter struct {
	w io.Writer
	n atomic.Int64
}

func (s *countingWriter) Write(p []byte) (int, error) {
	n, err := s.w.Write(p)
	s.n.Add(int64(n))
	return n, err
}

// BytesIn returns the number of bytes received: compressed, including the preamble and excluding TLS
// overhead.
func (c *Conn) BytesIn() int64 { return c.in.n.Load() }

// BytesOut returns the bytes written, as BytesIn counts them.
func (c *Conn) BytesOut() int64 { return c.out.n.Load() }

// SetMaxVersion sets the newest protocol version to offer, by default MaxVersion. Call it before Send and
// Receive.
func (c *Conn) SetMaxVersion(highest uint16) { c.maxVersion = highest }

// Version returns the version agreed with the peer, 0 before the first Receive.
func (c *Conn) Version() uint16 { return uint16(c.version.Load()) }

// Send writes the frames, in order and as one compressed group, and flushes. If a frame exceeds a protocol
// limit, it writes nothing and returns an error with CodeFrame; the Conn stays usable.
func (c *Conn) Send(frames ...Frame) error {
	c.sendMu.Lock()
	defer c.sendMu.Unlock()
	if c.sendErr != nil {
		return c.sendErr
	}
	buffer := encodeBuffers.Get().(*[]byte)
	defer encodeBuffers.Put(buffer)
	group, err := c.encode((*buffer)[:0], frames)
	if err != nil {
		return err
	}
	*buffer = group
	if err := c.write(group); err != nil {
		c.sendErr = fmt.Errorf("send %s: %w", describeFrames(frames), err)
	}
	return c.sendErr
}

func describeFrames(frames []Frame) string {
	if len(frames) == 1 {
		return frames[0].Kind().String()
	}
	return fmt.Sprintf("%d frames", len(frames))
}

// encode appends the frames to group, each prefixed with its length.
func (c *Conn) encode(group []byte, frames []Frame) ([]byte, error) {
	sent := c.sent // the peer receives none of the frames if one is invalid
	for _, f := range frames {
		const prefixSize = binary.MaxVarintLen32
		start := len(group)
		group = append(group, make([]byte, prefixSize)...)
		framed, err := AppendFrame(group, f)
		if err != nil {
			return nil, err
		}
		framed = append(framed[:start+prefixSize], sent.shrink(framed[start+prefixSize:])...)
		head := binary.AppendUvarint(framed[start:start], uint64(len(framed)-start-prefixSize))
		group = append(framed[:start+len(head)], framed[start+prefixSize:]...)
	}
	c.sent = sent
	return group, nil
}

func (c *Conn) write(group []byte) error {
	if c.enc == nil {
		if err := c.startWriting(); err != nil {
			return err
		}
	}
	if _, err := c.enc.Write(group); err != nil {
		return err
	}
	if err := c.enc.Flush(); err != nil {
		return err
	}
	return c.w.Flush()
}

func (c *Conn) startWriting() (err error) {
	if _, err := c.w.Write(preamble(c.maxVersion)); err != nil {
		return err
	}
	c.enc, err = newEncoder(c.w)
	return err
}

func newEncoder(w io.Writer) (*zstd.Encoder, error) {
	return zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(sendWindow),
		zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(false))
}

// FitsCompressed reports whether b takes at most limit bytes on a new connection, apart from framing.
func FitsCompressed(b []byte, limit int) bool {
	if len(b) <= limit {
		return true
	}
	enc, _ := newEncoder(nil) // the options are valid
	return len(enc.EncodeAll(b, nil)) <= limit
}

// Receive returns the next frame. The caller owns its slices. The error is io.EOF if the stream ended
// between frames, and wraps io.ErrUnexpectedEOF if it ended inside one. It has CodeFrame for malformed
// input and CodeVersion if there is no common protocol version.
func (c *Conn) Receive() (Frame, error) {
	c.recvMu.Lock()
	defer c.recvMu.Unlock()
	if c.recvErr != nil {
		return nil, c.recvErr
	}
	f, err := c.read()
	if c.recvErr = err; err == nil {
		c.frames.Add(1)
		c.arrivedAtFrame.Store(c.arrived())
	}
	if _, slow := f.(*Receiving); slow {
		c.onSlowFrame()
	}
	return f, err
}

func (c *Conn) read() (Frame, error) {
	if c.dec == nil {
		if err := c.startReading(); err != nil {
			return nil, err
		}
	}
	before := c.BytesIn()
	n, err := binary.ReadUvarint(byteReader{c.dec})
	if err != nil {
		return nil, c.readError("length", err, c.BytesIn() == before)
	}
	if n == 0 || n > MaxFrame {
		return nil, badFrame("receive frame", "length", fmt.Sprintf("%d is not in the range 1 to %d", n, MaxFrame), nil)
	}
	b, err := readFrame(c.dec, int(n))
	if err != nil {
		return nil, c.readError("frame", err, false)
	}
	if b, err = c.received.expand(b); err != nil {
		return nil, err
	}
	return DecodeFrame(b)
}

// readError returns the cause of a failed read: the transport's error if there is one, and otherwise a
// corrupt stream.
func (c *Conn) readError(item string, err error, betweenFrames bool) error {
	switch {
	case c.in.err == io.EOF && betweenFrames:
		return io.EOF
	case c.in.err == io.EOF:
		return fmt.Errorf("receive %s: %w", item, io.ErrUnexpectedEOF)
	case c.in.err != nil:
		return fmt.Errorf("receive %s: %w", item, c.in.err)
	}
	return badFrame("receive frame", item, "the stream is corrupt", err)
}

// A byteReader is an io.ByteReader that does not read ahead.
type byteReader struct{ io.Reader }

func (r byteReader) ReadByte() (byte, error) {
	var b [1]byte
	_, err := io.ReadFull(r, b[:])
	return b[0], err
}

// readFrame reads n bytes into a new slice that grows as they arrive, so a length prefix alone cannot
// force a large allocation.
func readFrame(r io.Reader, n int) ([]byte, error) {
	const step = 16 << 10
	b := make([]byte, 0, min(n, step))
	for len(b) < n {
		b = slices.Grow(b, min(n-len(b), max(step, len(b))))
		got, err := io.ReadFull(r, b[len(b):min(n, cap(b))])
		if b = b[:len(b)+got]; err != nil {
			return nil, err
		}
	}
	return b, nil
}

func (c *Conn) startReading() (err error) {
	lowest, highest, err := c.readPreamble()
	if err != nil {
		return err
	}
	version, err := Negotiate(MinVersion, c.maxVersion, lowest, highest)
	if err != nil {
		return err
	}
	c.version.Store(uint32(version))
	c.dec, err = zstd.NewReader(&c.in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxWindow(MaxCompressionWindow), zstd.WithDecoderMaxMemory(MaxCompressionWindow))
	return err
}

// magic starts each direction of a connection, so that a peer with another protocol is detected before
// decompression.
const magic = "TPS1"

func preamble(highest uint16) []byte {
	b := binary.BigEndian.AppendUint16([]byte(magic), MinVersion)
	return binary.BigEndian.AppendUint16(b, highest)
}

func (c *Conn) readPreamble() (lowest, highest uint16, err error) {
	var b [len(magic) + 4]byte
	n, err := io.ReadFull(&c.in, b[:])
	if got := min(n, len(magic)); string(b[:got]) != magic[:got] {
		return 0, 0, badFrame("receive preamble", "", fmt.Sprintf("the peer is not a Tradepost node: its stream starts with %q", b[:n]), nil)
	}
	if err != nil {
		return 0, 0, c.readError("preamble", err, n == 0)
	}
	return binary.BigEndian.Uint16(b[4:]), binary.BigEndian.Uint16(b[6:]), nil
}

// Close closes the transport if it is an io.Closer, which interrupts any Send or Receive in progress. It
// waits for both and releases the compression state. With any other transport, the caller must interrupt
// them first. After Close, both return net.ErrClosed. Close is idempotent.
func (c *Conn) Close() error {
	var err error
	if closer, ok := c.rw.(io.Closer); ok && c.closed.CompareAndSwap(false, true) {
		err = closer.Close()
	}
	c.sendMu.Lock()
	defer c.sendMu.Unlock()
	c.enc, c.w, c.sendErr = nil, nil, net.ErrClosed
	c.recvMu.Lock()
	defer c.recvMu.Unlock()
	if c.dec != nil {
		c.dec.Close()
	}
	c.dec, c.recvErr = nil, net.ErrClosed
	return err
}
