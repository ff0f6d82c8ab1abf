package blobsync

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
)

// A frameKind is the first byte of a frame. Numbers are sent: never renumber.
type frameKind uint8

const (
	frameGet     frameKind = 1  // client: send the blob of this request from offset n
	framePut     frameKind = 2  // client: store the blob of this request
	frameCancel  frameKind = 3  // client: forget the stream
	framePromote frameKind = 4  // client: the stream has priority n
	framePace    frameKind = 5  // client: n is a pace; the server responds with frameAck, so it is also the ping
	frameReady   frameKind = 6  // server: send from offset n
	frameWait    frameKind = 7  // server: the content is not here yet
	frameResult  frameKind = 8  // server: the stream has ended; the body is empty or an error
	frameData    frameKind = 9  // the next content of the stream
	frameAck     frameKind = 10 // n more bytes of content were received
)

// maxChunk is the largest body of a frame, in bytes.
const maxChunk = 128 << 10

// A frame is kind <1> ‖ stream uvarint ‖ n uvarint ‖ length uvarint ‖ body.
type frame struct {
	kind   frameKind
	stream int64
	n      int64
	body   []byte
}

func (f frame) append(b []byte) []byte {
	b = append(b, byte(f.kind))
	for _, n := range []int64{f.stream, f.n, int64(len(f.body))} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return append(b, f.body...)
}

func readFrame(r *bufio.Reader) (f frame, err error) {
	kind, err := r.ReadByte()
	if err != nil {
		return f, err
	}
	var length int64
	for _, field := range []*int64{&f.stream, &f.n, &length} {
		n, err := binary.ReadUvarint(r)
		if err != nil {
			return f, err
		}
		if *field = int64(n); *field < 0 || length > maxChunk {
			return f, protocolError("a number is too large")
		}
	}
	f.kind, f.body = frameKind(kind), make([]byte, length)
	_, err = io.ReadFull(r, f.body)
	return f, err
}

func protocolError(message string) error {
	return &crm.Error{Code: crm.CodeInvalid, Op: "transfer file content", Message: "the peer broke the protocol: " + message}
}

// A request is the body of frameGet and framePut, in big-endian order.
type request struct {
	ID       blob.ID
	Position Position // of the client; a server that is behind it cannot tell that a record does not exist
	Priority priority
	Verify   bool // the server must verify its copy first
}

func (r request) encode() []byte {
	b, _ := binary.Append(nil, binary.BigEndian, r) // fails only for a type of variable size
	return b
}

func decodeRequest(f frame) (r request, err error) {
	n, err := binary.Decode(f.body, binary.BigEndian, &r)
	if err != nil || n != len(f.body) || f.n > r.ID.Size || r.Priority > interactive {
		return r, protocolError("a request is malformed")
	}
	return r, nil
}

// encodeResult returns code ‖ 0 ‖ message, or nothing for nil. It leaves out causes, which may name local files.
func encodeResult(err error) []byte {
	if err == nil {
		return nil
	}
	message := "the transfer failed; see the log of that node"
	if e, ok := errors.AsType[*crm.Error](err); ok {
		message = e.Message
	}
	return []byte(string(crm.CodeOf(err)) + "\x00" + message)
}

func decodeResult(body []byte) error {
	if len(body) == 0 {
		return nil
	}
	code, message, _ := strings.Cut(string(body), "\x00")
	return &crm.Error{Code: crm.Code(code), Op: "transfer file content", Message: fmt.Sprintf("the other node reports: %.300s", message)}
}

// errRefused is the same for a record that does not exist and for one that the client may not have.
var errRefused = &crm.Error{Code: crm.CodeNotFound, Message: "no record of the site's territories has this content"}

// A pace limits both senders of a session.
type pace struct {
	rate  int64 // bytes per second; 0 means no limit
	yield bool  // keep only one small chunk in flight
}

func (p pace) encode() int64 {
	if p.yield {
		return p.rate<<1 | 1
	}
	return p.rate << 1
}

func decodePace(n int64) pace { return pace{n >> 1, n&1 == 1} }
