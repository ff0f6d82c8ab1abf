package replica

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// vouch says of each op what its author had seen of the fields that it sets.
//
// Simple version: the token of their screen says it. What complicates it is that a
// Mutation can only name a Rev and a Seq, which take in every edit of this node up to
// it. One of them may have lost the field to somebody else's here and win it at the
// masters, or have lost it there and come back alone once they are restored. The
// screen did not show its value, so who vouched for it would overwrite it silently.
// An op therefore vouches, of this node's edits, for the one whose value stood on
// the screen, as its token says, and for what the author of that one had seen.
//
// An op whose fields differ in that becomes several. Where a Rev and a Seq cannot
// say it exactly they say less, at the price of a conflict too many.
func (w *writer) vouch(m *crm.Mutation) error {
	var out []crm.Op
	for _, op := range m.Ops {
		if op.Seen.Incarnation == 0 || op.Seen.Incarnation != w.id.Incarnation {
			op.Seen.Seq, op.Seen.Shown = 0, "" // the edits may have been numbered anew since
		}
		ops, err := w.vouchFor(op)
		if err != nil {
			return err
		}
		out = append(out, ops...)
	}
	m.Ops = out
	return nil
}

func (w *writer) vouchFor(op crm.Op) ([]crm.Op, error) {
	rec, err := w.view.Reader.Record(op.Entity, op.Record)
	if rec == nil || err != nil {
		op.Seen = w.upTo(op.Seen, op.Seen.Seq)
		return []crm.Op{op}, err
	}
	if rec.Merged() { // a page of it shows nothing
		op.Seen = w.upTo(op.Seen, 0)
		return []crm.Op{op}, nil
	}
	if len(op.Cells) == 0 || rec.Deleted { // it overwrites nothing: what was deleted can be restored
		op.Seen = w.upTo(op.Seen, w.newest(op.Seen, rec.Cells...))
		return []crm.Op{op}, nil
	}
	var out []crm.Op
	decided := w.upTo(op.Seen, w.oldest(op, rec))
	for _, in := range op.Cells {
		seen := decided
		switch c := rec.Cell(in.Field); {
		case c == nil:
		case len(c.Elems) > 0: // each is judged alone, and none loses
			seen = w.upTo(op.Seen, w.newest(op.Seen, *c))
		case c.Stamp.Rev <= op.Seen.Rev:
		case c.Stamp.Node != w.id.Node || !op.Seen.Shows(c.Field, c.Stamp.Seq):
			seen = w.upTo(op.Seen, 0)
		case c.Stamp.Rev == crm.Pending:
			if seen, err = w.heir(op, *c); err != nil {
				return nil, err
			}
		default:
			seen = w.upTo(op.Seen, c.Stamp.Seq)
		}
		i := slices.IndexFunc(out, func(o crm.Op) bool { return o.Seen == seen })
		if i < 0 {
			i, out = len(out), append(out, crm.Op{Kind: op.Kind, Entity: op.Entity, Record: op.Record, Seen: seen})
		}
		out[i].Cells = append(out[i].Cells, in)
	}
	return out, nil
}

// upTo returns the token as a Mutation holds it, with another Seq.
func (w *writer) upTo(seen crm.Token, seq crm.Seq) crm.Token {
	seen.Node, seen.Incarnation, seen.Seq, seen.Shown = w.id.Node, 0, seq, ""
	if seq == 0 {
		seen.Node = 0
	}
	return seen
}

// newest returns the last edit of this node that a screen showed in the cells.
// Restored masters may know it by its Seq only.
func (w *writer) newest(seen crm.Token, cells ...crm.Cell) crm.Seq {
	seq := seen.Seq
	for _, c := range cells {
		for _, s := range slices.Concat(c.Elems, []crm.Stamp{c.Stamp}) {
			if s.Node == w.id.Node && s.Rev <= seen.Rev {
				seq = max(seq, s.Seq)
			}
		}
	}
	return seq
}

// oldest returns the Seq up to which a screen showed, of the values that op replaces
// and that were decided by then, each edit of this node: the first of theirs, 0 if
// one is of another.
func (w *writer) oldest(op crm.Op, rec *crm.Record) crm.Seq {
	seq := maxSeq
	for _, in := range op.Cells {
		c := rec.Cell(in.Field)
		switch {
		case c == nil || c.Stamp.Rev > op.Seen.Rev || len(c.Elems) > 0 || c.Stamp.Derived():
		case c.Stamp.Node == w.id.Node:
			seq = min(seq, c.Stamp.Seq)
		default:
			return 0
		}
	}
	if seq == maxSeq {
		return 0
	}
	return seq
}

// heir returns what somebody has seen of a field who saw the value of a pending
// edit there: that edit, and what its author had seen. If that one took the field
// from an edit of this node without having seen it, no Seq takes in the one and not
// the other, and both count as unseen.
func (w *writer) heir(op crm.Op, c crm.Cell) (crm.Token, error) {
	e, _, err := w.j.Entry(c.Stamp.Seq)
	if err != nil {
		return crm.Token{}, err
	}
	m, err := crm.DecodeMutation(e.Bytes)
	if err != nil {
		return crm.Token{}, fmt.Errorf("outbox entry %d: %w", e.Seq, err)
	}
	var before crm.Token
	for _, o := range m.Ops {
		if o.Record == op.Record && slices.ContainsFunc(o.Cells, func(in crm.Input) bool { return in.Field == c.Field }) {
			before = w.lineage.Clamp(o.Seen, m.Timeline)
		}
	}
	before.Timeline = op.Seen.Timeline
	blind, err := w.overtook(m.Seq, op, c.Field)
	if blind || err != nil {
		return w.upTo(before, before.Seq), err
	}
	return w.upTo(before, m.Seq), nil
}

// overtook reports whether a pending edit has replaced a value that another edit of
// this node had set and its author had not seen: then there is a note of it.
func (w *writer) overtook(seq crm.Seq, op crm.Op, f crm.FieldID) (bool, error) {
	touched, err := w.j.Touched(seq)
	if err != nil {
		return false, err
	}
	name := w.view.Schema().EntityByID(op.Entity).FieldByID(f).Name
	for _, k := range touched {
		if k.Entity != crm.EntityAttention {
			continue
		}
		n, err := w.j.Overlay(k.Entity, k.ID)
		if err != nil {
			return false, err
		}
		if n != nil && n.Stamp.Seq == seq && n.Value(crm.AttentionRecord).Str() == op.Record.String() && n.Value(crm.AttentionField).Str() == name &&
			n.Value(crm.AttentionNode).Int() == int64(w.id.Node) {
			return true, nil
		}
	}
	return false, nil
}
