package syncproto

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// MaxFrame is the maximum size of a frame's kind and fields, in bytes before compression.
const MaxFrame = 2 << 20

// Limits on frame fields. Sizes are in bytes.
const (
	maxName             = 255     // cluster, site, role, error code or token ID
	maxAddress          = 255     // host:port
	maxMessage          = 4 << 10 // human-readable message
	maxSecret           = 255     // gossip key
	maxDER              = 16 << 10
	maxAddressCount     = 64        // entries in a list of masters or Raft peers
	maxList             = 1 << 17   // territories, digests, items, outcomes: MaxFrame bounds them too
	maxRetryAfterMillis = 3_600_000 // Busy.RetryAfterMillis: one hour
)

// Kind is the type of a frame. The values are part of the wire format: never renumber them.
type Kind uint8

// The kinds of frame.
const (
	KindHello     Kind = 1
	KindWelcome   Kind = 2
	KindPush      Kind = 3
	KindPushed    Kind = 4
	KindBatch     Kind = 5
	KindApplied   Kind = 6
	KindBusy      Kind = 7
	KindGap       Kind = 8
	KindFenced    Kind = 9
	KindFrozen    Kind = 10
	KindHeartbeat Kind = 11
	KindRefused   Kind = 12
	KindJoin      Kind = 13
	KindJoined    Kind = 14
	KindForward   Kind = 15
	KindForwarded Kind = 16
	KindAsk       Kind = 17
	KindAnswer    Kind = 18
	KindRepair    Kind = 19
	KindReports   Kind = 20
	KindReceiving Kind = 21
	KindChecked   Kind = 22
)

var kindNames = [...]string{"", "hello", "welcome", "push", "pushed", "batch", "applied", "busy", "gap", "fenced", "frozen",
	"heartbeat", "refused", "join", "joined", "forward", "forwarded", "ask", "answer", "repair", "reports", "receiving", "checked"}

// String returns the kind's name in errors, metrics and docs/internals/protocol.md.
func (k Kind) String() string {
	if k > 0 && int(k) < len(kindNames) {
		return kindNames[k]
	}
	return fmt.Sprintf("kind %d", k)
}

// A Frame is a pointer to one of this package's frame types, such as *Hello or *Welcome.
type Frame interface {
	Kind() Kind
	fields(*codec)
}

// newFrame returns an empty frame to decode into, nil for an unknown kind.
func newFrame(k Kind) Frame {
	switch k {
	case KindHello:
		return new(Hello)
	case KindWelcome:
		return new(Welcome)
	case KindPush:
		return new(Push)
	case KindPushed:
		return new(Pushed)
	case KindBatch:
		return new(Batch)
	case KindApplied:
		return new(Applied)
	case KindBusy:
		return new(Busy)
	case KindGap:
		return new(Gap)
	case KindFenced:
		return new(Fenced)
	case KindFrozen:
		return new(Frozen)
	case KindHeartbeat:
		return new(Heartbeat)
	case KindRefused:
		return new(Refused)
	case KindJoin:
		return new(Join)
	case KindJoined:
		return new(Joined)
	case KindForward:
		return new(Forward)
	case KindForwarded:
		return new(Forwarded)
	case KindAsk:
		return new(Ask)
	case KindAnswer:
		return new(Answer)
	case KindRepair:
		return new(Repair)
	case KindReports:
		return new(Reports)
	case KindReceiving:
		return new(Receiving)
	case KindChecked:
		return new(JoinChecked)
	}
	return nil
}

// AppendFrame appends the kind and fields of f, without the length prefix. Its error has CodeFrame and
// names the field that is out of bounds.
func AppendFrame(dst []byte, f Frame) ([]byte, error) {
	c := codec{mode: encoding, kind: f.Kind(), b: append(dst, byte(f.Kind()))}
	f.fields(&c)
	if n := len(c.b) - len(dst); n > MaxFrame && c.err == nil {
		c.err = badFrame("encode frame", f.Kind().String(), fmt.Sprintf("%d bytes is more than %d", n, MaxFrame), nil)
	}
	if c.err != nil {
		return dst, c.err
	}
	return c.b, nil
}

// DecodeFrame decodes the output of AppendFrame. The frame's byte slices alias b. The error has CodeFrame
// and names the frame and field, or has CodeVersion if the kind is unknown.
func DecodeFrame(b []byte) (Frame, error) {
	if len(b) == 0 || len(b) > MaxFrame {
		return nil, badFrame("decode frame", "length", fmt.Sprintf("%d is not in the range 1 to %d", len(b), MaxFrame), nil)
	}
	f := newFrame(Kind(b[0]))
	if f == nil {
		return nil, &crm.Error{Code: CodeVersion, Op: "decode frame", Message: fmt.Sprintf("frame kind %d is unknown", b[0])}
	}
	c := codec{mode: decoding, kind: f.Kind(), b: b[1:]}
	f.fields(&c)
	if c.err == nil && len(c.b) > 0 {
		c.err = badFrame("decode frame", c.kind.String(), fmt.Sprintf("%d trailing bytes", len(c.b)), nil)
	}
	if c.err != nil {
		return nil, c.err
	}
	return f, nil
}
