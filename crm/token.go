package crm

import (
	"fmt"
	"strconv"
	"strings"
)

// A Token is what a reader has seen of a record: everything decided up to Rev
// in the Timeline, and the pending Mutations of Node up to Seq, as its disk of that
// Incarnation numbers them: a disk that was put back numbers them anew.
//
// On its way to a node it is an opaque text that may come from any node and any
// time. [Request.Mutation] turns it into what the node that takes the edit can
// vouch for; in a Mutation the Timeline and the Node are the Mutation's own, the
// Incarnation is not told, and only Rev and Seq are encoded.
type Token struct {
	Timeline    uint32      // the low 32 bits of the timeline, which no two of a Lineage share; 0: not named
	Node        NodeID      // 0 if Seq is
	Incarnation Incarnation // of Node; 0 if Seq is, or if it is not told
	Rev         Rev
	Seq         Seq // 0 if the reader saw no edit that was pending at Node

	// Shown names the pending edits whose values the reader saw, "-field.seq" each: one
	// up to Seq may have lost its field to another. Elements of sets do not lose, and
	// are not named.
	Shown string
}

// Shows reports whether the reader saw in the field the value of an edit that was
// pending then.
func (t Token) Shows(f FieldID, seq Seq) bool {
	return strings.Contains(t.Shown+"-", string(appendShown(nil, f, seq))+"-")
}

func appendShown(dst []byte, f FieldID, seq Seq) []byte {
	dst = strconv.AppendUint(append(dst, '-'), uint64(f), 10)
	return strconv.AppendUint(append(dst, '.'), uint64(seq), 10)
}

// TokenAt returns what a reader of r has seen of it, where r's Revs are of the
// given timeline, without the incarnation. Use store's Reader.Token, which knows
// both.
//
// The tombstone of a merged record shows no value, so its token covers none. Its Rev
// would cover all that the record had, in the survivor and after the merge is undone.
func (r *Record) TokenAt(timeline uint64) Token {
	if r.Merged() {
		return Token{Timeline: uint32(timeline)}
	}
	t := Token{Timeline: uint32(timeline), Rev: r.Stamp.Rev}
	if t.Rev != Pending {
		return t
	}
	// Only a node's own edits are pending in what it shows.
	t.Rev, t.Node, t.Seq = 0, r.Stamp.Node, r.Stamp.Seq
	var shown []byte
	for _, c := range r.Cells {
		switch {
		case c.Stamp.Rev != Pending:
			t.Rev = max(t.Rev, c.Stamp.Rev)
		case len(c.Elems) == 0 && !c.Stamp.Derived():
			shown = appendShown(shown, c.Field, c.Stamp.Seq)
		}
		for _, s := range c.Elems {
			if s.Rev != Pending {
				t.Rev = max(t.Rev, s.Rev)
			}
		}
	}
	t.Shown = string(shown)
	return t
}

// timelineBase is the base in which a token's text names its timeline.
const timelineBase = 36

// AppendTo appends the text of t: "timeline-rev", with "-node.incarnation.seq"
// after it if the reader saw pending edits, or "-node.seq" if the incarnation is
// not told, and Shown. A token that names no timeline is written as "rev.seq".
func (t Token) AppendTo(dst []byte) []byte {
	if t.Timeline == 0 {
		return t.appendSeq(strconv.AppendUint(dst, uint64(t.Rev), 10))
	}
	dst = append(strconv.AppendUint(dst, uint64(t.Timeline), timelineBase), '-')
	dst = strconv.AppendUint(dst, uint64(t.Rev), 10)
	if t.Seq == 0 {
		return dst
	}
	dst = strconv.AppendUint(append(dst, '-'), uint64(t.Node), 10)
	if t.Incarnation != 0 {
		dst = strconv.AppendUint(append(dst, '.'), uint64(t.Incarnation), 10)
	}
	return append(t.appendSeq(dst), t.Shown...)
}

func (t Token) appendSeq(dst []byte) []byte {
	return strconv.AppendUint(append(dst, '.'), uint64(t.Seq), 10)
}

// String returns what AppendTo appends.
func (t Token) String() string { return string(t.AppendTo(nil)) }

// ParseToken reads what String wrote, in that form only. A token that names
// no timeline is refused: it does not say which node showed the one and which
// timeline the other counts in, so it could vouch for what its reader never saw.
// Errors are of code invalid.
func ParseToken(s string) (Token, error) {
	t, ok := parseToken(s)
	if ok && t.String() == s {
		return t, nil
	}
	return Token{}, &Error{Code: CodeInvalid, Item: "token", Message: fmt.Sprintf("%q is not a record token such as 1z141z3-1204; take the one that a read of the record shows", Clip(s))}
}

func parseToken(s string) (Token, bool) {
	timeline, rest, _ := strings.Cut(s, "-")
	rev, pending, more := strings.Cut(rest, "-")
	var p tokenParser
	t := Token{Timeline: uint32(p.number(timeline, timelineBase, 32)), Rev: Rev(p.number(rev, 10, 63))}
	if more {
		pending, values, some := strings.Cut(pending, "-")
		if some {
			t.Shown = p.shown(values)
		}
		node, seq, _ := strings.Cut(pending, ".")
		if incarnation, rest, told := strings.Cut(seq, "."); told {
			t.Incarnation, seq = Incarnation(p.number(incarnation, 10, 32)), rest
		}
		t.Node, t.Seq = NodeID(p.number(node, 10, 32)), Seq(p.number(seq, 10, 63))
		p.bad = p.bad || t.Node == 0
	}
	return t, !p.bad && t.Timeline != 0
}

// A tokenParser reads the numbers of a token; the first bad one sticks.
type tokenParser struct{ bad bool }

func (p *tokenParser) number(s string, base, bits int) uint64 {
	n, err := strconv.ParseUint(s, base, bits)
	p.bad = p.bad || err != nil
	return n
}

// shown reads a Token's Shown, without its first "-".
func (p *tokenParser) shown(s string) string {
	var out []byte
	for value := range strings.SplitSeq(s, "-") {
		f, seq, _ := strings.Cut(value, ".")
		out = appendShown(out, FieldID(p.number(f, 10, 16)), Seq(p.number(seq, 10, 63)))
	}
	return string(out)
}
