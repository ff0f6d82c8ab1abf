package crm

import (
	"encoding/binary"
	"fmt"
)

// A Redacted is a placeholder for a mutation whose content is no longer at the branch that made it. Either
// it was corrupted there, or it was purged and then requested again by masters restored from an older
// backup. The masters consume its Seq, reject it, and continue with the next one.
//
// After is the chain hash of the original mutation, which the next mutation has as its Prev. It cannot be
// recomputed without the content, so the receiver accepts the node's claim that it made a mutation with
// this Seq and hash. Everything else is checked: a node can redact only its own mutations, Prev must match
// the chain as usual, and if the masters already have this Seq the hashes must match, or the node's
// history has forked. A dishonest node can only lose its own edit. It cannot change or hide another
// node's.
type Redacted struct {
	Node        NodeID
	Incarnation Incarnation
	Seq         Seq
	Prev        ChainHash // chain hash of the node's previous mutation
	After       ChainHash // chain hash of the original mutation
	Original    Original  // zero unless the mutation was renumbered
}

// Header returns the part of the mutation that r retains.
func (r Redacted) Header() *Mutation {
	return &Mutation{Node: r.Node, Incarnation: r.Incarnation, Seq: r.Seq, Prev: r.Prev, Original: r.Original}
}

// redactedMarker is the first byte of an encoded Redacted, where a mutation has its encoding version.
const redactedMarker = 0

// AppendRedacted appends the canonical encoding of r. See docs/internals/storage-format.md.
func AppendRedacted(dst []byte, r Redacted) []byte {
	dst = binary.AppendUvarint(append(dst, redactedMarker), uint64(r.Node))
	dst = binary.AppendUvarint(dst, uint64(r.Incarnation))
	dst = binary.AppendUvarint(dst, uint64(r.Seq))
	dst = append(append(dst, r.Prev[:]...), r.After[:]...)
	if r.Original.Seq != 0 {
		dst = appendOriginal(dst, r.Original)
	}
	return dst
}

// Renumbered returns r with a new After hash and no incarnation, for use when its node has renumbered its
// edits. The hash depends only on Node, Prev and the new Seq, so the node can later determine which edit
// the placeholder follows.
func (r Redacted) Renumbered() Redacted {
	r.Incarnation = 0
	r.After = Chain(r.Prev, AppendRedacted(nil, Redacted{Node: r.Node, Seq: r.Seq, Prev: r.Prev}))
	return r
}

// IsRedacted reports whether b encodes a Redacted rather than a Mutation.
func IsRedacted(b []byte) bool { return len(b) > 0 && b[0] == redactedMarker }

// DecodeRedacted decodes what AppendRedacted wrote. It never panics on corrupt input.
func DecodeRedacted(b []byte) (Redacted, error) {
	d := decoder{s: string(b)}
	if mark := d.byte(); mark != redactedMarker {
		d.fail("mark %d is not %d", mark, redactedMarker)
	}
	r := Redacted{Node: NodeID(d.uint32()), Incarnation: Incarnation(d.uint32()), Seq: Seq(d.uvarint())}
	copy(r.Prev[:], d.take(len(r.Prev)))
	copy(r.After[:], d.take(len(r.After)))
	if len(d.s) > 0 {
		r.Original = d.original(r.Seq)
	}
	if r.Node == 0 || r.Seq == 0 {
		d.fail("edit %d of node %d", r.Seq, r.Node)
	}
	if err := d.finish(); err != nil {
		return Redacted{}, fmt.Errorf("redacted mutation: %w", err)
	}
	return r, nil
}
