package crm

import (
	"encoding/binary"
	"slices"
)

// A Decision is the outcome of a mutation and the records that it writes.
type Decision struct {
	Outcome Outcome
	Writes  []*Record        // new states, each record once, in order of first write
	Refused []Refusal        // records whose creation was rejected
	Numbers map[string]int64 // last document number issued, by series; see decide.Env.LastNumber

	// Violation is the first invariant that the mutation breaks although it is applied, or nil.
	Violation *Error
}

// TrialErr returns the error with which a node refuses a new edit, given its trial decision, or nil if the
// node may accept it. Besides rejections, it covers what the masters would tolerate in an edit that is
// already acknowledged, because the author can still correct it: a parked transition and a broken invariant.
func (d *Decision) TrialErr(op string) error {
	switch o := d.Outcome; {
	case !o.Applied(), o.Kind == Parked && o.Code == CodeTransition:
		return &Error{Code: o.Code, Op: op, Message: o.Message}
	case d.Violation != nil:
		return &Error{Code: d.Violation.Code, Op: op, Message: d.Violation.Error()}
	}
	return nil
}

// A Refusal links a record that was never created to the review item that explains why, so that later
// edits of the record can be grouped under that item.
type Refusal struct {
	Record     RecordRef
	ReviewItem RecordID
}

// OutcomeKind is the result of deciding a mutation. Numbers are stored and sent: never renumber.
type OutcomeKind uint8

// The outcomes. Every decided Mutation has exactly one.
const (
	Accepted OutcomeKind = 1 // fully applied
	Merged   OutcomeKind = 2 // applied, but at least one value lost a conflict and was kept for review
	Parked   OutcomeKind = 3 // at least part of it is pending review
	Rejected OutcomeKind = 4 // not applied at all
)

var outcomeNames = [...]string{"", "accepted", "merged", "parked", "rejected"}

func (k OutcomeKind) String() string {
	if int(k) < len(outcomeNames) {
		return outcomeNames[k]
	}
	return "outcome(?)"
}

// An Outcome is the result of deciding one mutation.
type Outcome struct {
	Node    NodeID
	Seq     Seq
	Rev     Rev // revision at which it was decided
	Kind    OutcomeKind
	Code    Code   // why it was rejected or parked
	Message string // a sentence for the author
}

// Applied reports whether any part of the mutation took effect. It is false if the mutation was rejected,
// or was parked entirely because it breaks a rule or a permission, or changes an issued document, that its author
// did not know about.
func (o Outcome) Applied() bool {
	return o.Kind != Rejected && (o.Kind != Parked || !slices.Contains([]Code{CodeRule, CodeIssued, CodeForbidden, CodeNotFound}, o.Code))
}

// Err returns nil if the mutation was applied. Otherwise it returns an *Error for op with the outcome's
// code and message.
func (o Outcome) Err(op string) error {
	if o.Applied() {
		return nil
	}
	return &Error{Code: o.Code, Op: op, Message: o.Message}
}

// AppendOutcome appends the encoding of o.
func AppendOutcome(dst []byte, o Outcome) []byte {
	dst = append(dst, byte(o.Kind))
	dst = binary.AppendUvarint(dst, uint64(o.Node))
	dst = binary.AppendUvarint(dst, uint64(o.Seq))
	dst = binary.AppendUvarint(dst, uint64(o.Rev))
	return appendString(appendString(dst, string(o.Code)), o.Message)
}

// DecodeOutcome decodes one outcome and returns the bytes after it.
func DecodeOutcome(b []byte) (Outcome, []byte, error) {
	end := outcomeLen(b)
	d := decoder{s: string(b[:end])}
	o := Outcome{Kind: OutcomeKind(d.byte())}
	o.Node, o.Seq, o.Rev = NodeID(d.uvarint()), Seq(d.uvarint()), Rev(d.uvarint())
	o.Code, o.Message = Code(d.string()), d.string()
	if o.Kind < Accepted || o.Kind > Rejected {
		d.fail("outcome kind %d", o.Kind)
	}
	return o, b[end-len(d.s):], d.err
}

// outcomeLen returns the length of the outcome at the start of b, or len(b) if it is truncated. A decoder
// copies its input and a frame holds thousands of outcomes, so DecodeOutcome gives it only the bytes of
// one outcome.
func outcomeLen(b []byte) int {
	offset := min(1, len(b))
	for range 3 {
		_, n := binary.Uvarint(b[offset:])
		offset += max(n, 0)
	}
	for range 2 {
		size, n := binary.Uvarint(b[offset:])
		if n <= 0 || size > uint64(len(b)-offset-n) {
			return len(b)
		}
		offset += n + int(size)
	}
	return offset
}
