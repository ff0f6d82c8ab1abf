package crm

import (
	"fmt"
	"strconv"
	"strings"
)

// A Version identifies the state of a record that a reader saw: everything decided up to Rev in Timeline,
// plus Node's pending mutations up to Seq. Seq is relative to Incarnation, because a restored disk
// renumbers its edits.
//
// Clients treat it as an opaque string, which may come from any node and be of any age. [Request.Mutation]
// narrows it to what the accepting node can verify. Inside a mutation, Timeline and Node are the
// mutation's own, Incarnation is omitted, and only Rev and Seq are encoded.
type Version struct {
	Timeline    uint32      // low 32 bits of the timeline, unique within a Lineage; 0: unspecified
	Node        NodeID      // 0 if Seq is 0
	Incarnation Incarnation // of Node; 0 if Seq is 0 or the incarnation is omitted
	Rev         Rev
	Seq         Seq // 0 if the reader saw no edit that was pending at Node

	// Shown lists the pending edits whose values the reader saw, each as "-field.seq". Seq alone is not
	// enough, because an edit up to Seq may have lost a conflict on its field. Set elements never lose, so
	// they are not listed.
	Shown string
}

// SawPendingValue reports whether the reader saw the value that the pending edit seq set in field f.
func (v Version) SawPendingValue(f FieldID, seq Seq) bool {
	return strings.Contains(v.Shown+"-", string(appendShown(nil, f, seq))+"-")
}

func appendShown(dst []byte, f FieldID, seq Seq) []byte {
	dst = strconv.AppendUint(append(dst, '-'), uint64(f), 10)
	return strconv.AppendUint(append(dst, '.'), uint64(seq), 10)
}

// VersionAt returns the version of r, whose revisions are in the given timeline. The result has no
// incarnation. Prefer the store's Reader.Version, which knows the timeline and the incarnation.
//
// The tombstone of a merged record has no values, so its version has revision 0. Otherwise, a reader of
// the tombstone would count as having seen all of the record's former values, both in the survivor and
// after an unmerge.
func (r *Record) VersionAt(timeline uint64) Version {
	if r.Merged() {
		return Version{Timeline: uint32(timeline)}
	}
	v := Version{Timeline: uint32(timeline), Rev: r.Stamp.Rev}
	if v.Rev != Pending {
		return v
	}
	// All pending edits at a node are that node's own.
	v.Rev, v.Node, v.Seq = 0, r.Stamp.Node, r.Stamp.Seq
	var shown []byte
	for _, c := range r.Cells {
		switch {
		case c.Stamp.Rev != Pending:
			v.Rev = max(v.Rev, c.Stamp.Rev)
		case len(c.Elems) == 0 && !c.Stamp.Derived():
			shown = appendShown(shown, c.Field, c.Stamp.Seq)
		}
		for _, s := range c.Elems {
			if s.Rev != Pending {
				v.Rev = max(v.Rev, s.Rev)
			}
		}
	}
	v.Shown = string(shown)
	return v
}

// timelineRadix is the radix of the timeline in a version string.
const timelineRadix = 36

// AppendTo appends the string form of v: "timeline-rev". If the reader saw pending edits,
// "-node.incarnation.seq" (or "-node.seq" without an incarnation) and Shown follow. A version without a
// timeline is written as "rev.seq".
func (v Version) AppendTo(dst []byte) []byte {
	if v.Timeline == 0 {
		return v.appendSeq(strconv.AppendUint(dst, uint64(v.Rev), 10))
	}
	dst = append(strconv.AppendUint(dst, uint64(v.Timeline), timelineRadix), '-')
	dst = strconv.AppendUint(dst, uint64(v.Rev), 10)
	if v.Seq == 0 {
		return dst
	}
	dst = strconv.AppendUint(append(dst, '-'), uint64(v.Node), 10)
	if v.Incarnation != 0 {
		dst = strconv.AppendUint(append(dst, '.'), uint64(v.Incarnation), 10)
	}
	return append(v.appendSeq(dst), v.Shown...)
}

func (v Version) appendSeq(dst []byte) []byte {
	return strconv.AppendUint(append(dst, '.'), uint64(v.Seq), 10)
}

// String returns what AppendTo appends.
func (v Version) String() string { return string(v.AppendTo(make([]byte, 0, 48))) }

// ParseVersion parses the output of String, and no other form. It refuses a version without a timeline:
// that form identifies neither the node nor the timeline, so it could cover values that the reader never
// saw. Errors have CodeInvalid.
func ParseVersion(s string) (Version, error) {
	v, ok := parseVersion(s)
	if ok && v.String() == s {
		return v, nil
	}
	message := fmt.Sprintf("%q is not a record version such as 1z141z3-1204; "+
		"fetch the record again and use its current version", Clip(s))
	return Version{}, &Error{Code: CodeInvalid, Item: "token", Message: message}
}

func parseVersion(s string) (Version, bool) {
	timeline, rest, _ := strings.Cut(s, "-")
	rev, pending, hasPending := strings.Cut(rest, "-")
	var p versionParser
	v := Version{Timeline: uint32(p.number(timeline, timelineRadix, 32)), Rev: Rev(p.number(rev, 10, 63))}
	if hasPending {
		pending, values, hasValues := strings.Cut(pending, "-")
		if hasValues {
			v.Shown = p.shown(values)
		}
		node, seq, _ := strings.Cut(pending, ".")
		if incarnation, rest, hasIncarnation := strings.Cut(seq, "."); hasIncarnation {
			v.Incarnation, seq = Incarnation(p.number(incarnation, 10, 32)), rest
		}
		v.Node, v.Seq = NodeID(p.number(node, 10, 32)), Seq(p.number(seq, 10, 63))
		p.failed = p.failed || v.Node == 0
	}
	return v, !p.failed && v.Timeline != 0
}

// A versionParser parses the numbers of a version, and remembers whether any of them was invalid.
type versionParser struct{ failed bool }

func (p *versionParser) number(s string, base, bits int) uint64 {
	n, err := strconv.ParseUint(s, base, bits)
	p.failed = p.failed || err != nil
	return n
}

// shown parses Version.Shown without its leading "-".
func (p *versionParser) shown(s string) string {
	var out []byte
	for value := range strings.SplitSeq(s, "-") {
		f, seq, _ := strings.Cut(value, ".")
		out = appendShown(out, FieldID(p.number(f, 10, 16)), Seq(p.number(seq, 10, 63)))
	}
	return string(out)
}
