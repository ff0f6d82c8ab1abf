package replica

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// resolveSeen sets each op's BaseVersion to what its author actually saw of the fields that it sets. The
// decision relies on this claim: a value that the author saw is replaced without a conflict.
//
// The starting point is the record version that the author read. But a mutation can store only a revision
// and a Seq, and a Seq claims every local edit up to it, including one whose value was never displayed.
// Such an edit may have lost a conflict locally and then win it at the masters. Or it may have lost at the
// masters and be resent after a restore that discarded the winning edit. Claiming to have seen its value
// would overwrite that value silently. An op therefore claims only the local edit whose value was
// displayed, according to the record version, and whatever the author of that edit had seen.
//
// An op whose fields need different claims is split into several. If a revision and a Seq cannot express a
// claim exactly, the op claims less, at the cost of a spurious conflict.
func (w *writer) resolveSeen(m *crm.Mutation) error {
	var out []crm.Op
	for _, op := range m.Ops {
		if op.BaseVersion.Incarnation == 0 || op.BaseVersion.Incarnation != w.identity.Incarnation {
			op.BaseVersion.Seq, op.BaseVersion.Shown = 0, "" // the edits may have been renumbered since
		}
		ops, err := w.resolveOpSeen(op)
		if err != nil {
			return err
		}
		out = append(out, ops...)
	}
	m.Ops = out
	return nil
}

func (w *writer) resolveOpSeen(op crm.Op) ([]crm.Op, error) {
	rec, err := w.view.Record(op.Entity, op.Record)
	if rec == nil || err != nil {
		op.BaseVersion = w.storedVersion(op.BaseVersion, op.BaseVersion.Seq)
		return []crm.Op{op}, err
	}
	if rec.Merged() { // a merged record displays no values
		op.BaseVersion = w.storedVersion(op.BaseVersion, 0)
		return []crm.Op{op}, nil
	}
	if len(op.Cells) == 0 || rec.Deleted { // no value can be lost: the op sets no fields, or the record is deleted and can be restored
		op.BaseVersion = w.storedVersion(op.BaseVersion, w.newestSeenSeq(op.BaseVersion, rec.Cells...))
		return []crm.Op{op}, nil
	}
	var out []crm.Op
	seenOfDecidedValues := w.storedVersion(op.BaseVersion, w.oldestReplacedSeq(op, rec))
	for _, input := range op.Cells {
		seen := seenOfDecidedValues
		switch c := rec.Cell(input.Field); {
		case c == nil:
		case len(c.Elems) > 0: // set elements merge individually, so none is lost
			seen = w.storedVersion(op.BaseVersion, w.newestSeenSeq(op.BaseVersion, *c))
		case c.Stamp.Rev <= op.BaseVersion.Rev:
		case c.Stamp.Node != w.identity.Node || !op.BaseVersion.SawPendingValue(c.Field, c.Stamp.Seq):
			seen = w.storedVersion(op.BaseVersion, 0)
		case c.Stamp.Rev == crm.Pending:
			if seen, err = w.inheritSeen(op, *c); err != nil {
				return nil, err
			}
		default:
			seen = w.storedVersion(op.BaseVersion, c.Stamp.Seq)
		}
		i := slices.IndexFunc(out, func(o crm.Op) bool { return o.BaseVersion == seen })
		if i < 0 {
			i, out = len(out), append(out, crm.Op{Kind: op.Kind, Entity: op.Entity, Record: op.Record, BaseVersion: seen, Undoes: op.Undoes})
		}
		out[i].Cells = append(out[i].Cells, input)
	}
	return out, nil
}

// storedVersion returns seen in the form that a mutation stores, claiming this node's edits up to seq. A
// seq of 0 claims none.
func (w *writer) storedVersion(seen crm.Version, seq crm.Seq) crm.Version {
	seen.Node, seen.Incarnation, seen.Seq, seen.Shown = w.identity.Node, 0, seq, ""
	if seq == 0 {
		seen.Node = 0
	}
	return seen
}

// newestSeenSeq returns the Seq of the last local edit that the author saw in the cells. The revision
// alone is not enough, because restored masters may decide that edit again at a different revision.
func (w *writer) newestSeenSeq(seen crm.Version, cells ...crm.Cell) crm.Seq {
	seq := seen.Seq
	for _, c := range cells {
		for _, s := range slices.Concat(c.Elems, []crm.Stamp{c.Stamp}) {
			if s.Node == w.identity.Node && s.Rev <= seen.Rev {
				seq = max(seq, s.Seq)
			}
		}
	}
	return seq
}

// oldestReplacedSeq returns the lowest Seq among the local edits that set the values which op replaces,
// counting only values already decided when the author read them. It returns 0 if another node set one of
// them.
func (w *writer) oldestReplacedSeq(op crm.Op, rec *crm.Record) crm.Seq {
	const none = ^crm.Seq(0)
	seq := none
	for _, input := range op.Cells {
		c := rec.Cell(input.Field)
		switch {
		case c == nil || c.Stamp.Rev > op.BaseVersion.Rev || len(c.Elems) > 0 || c.Stamp.Derived():
		case c.Stamp.Node == w.identity.Node:
			seq = min(seq, c.Stamp.Seq)
		default:
			return 0
		}
	}
	if seq == none {
		return 0
	}
	return seq
}

// inheritSeen returns what an author saw of a field that showed the value of a pending edit: that edit,
// plus whatever its author had seen. If that edit overwrote another local edit without seeing it, no Seq
// covers one without the other, so both count as unseen.
func (w *writer) inheritSeen(op crm.Op, c crm.Cell) (crm.Version, error) {
	e, location, err := w.j.Entry(c.Stamp.Seq)
	if err != nil {
		return crm.Version{}, err
	}
	if location == store.Nowhere { // a pending merge or unmerge has moved the value of an old edit
		return w.storedVersion(crm.Version{Timeline: op.BaseVersion.Timeline}, c.Stamp.Seq), nil
	}
	m, err := crm.DecodeMutation(e.Bytes)
	if err != nil {
		return crm.Version{}, fmt.Errorf("outbox entry %d: %w", e.Seq, err)
	}
	var inherited crm.Version
	for _, o := range m.Ops {
		if o.Ref() == op.Ref() && slices.ContainsFunc(o.Cells, func(input crm.Input) bool { return input.Field == c.Field }) {
			inherited = w.rebaser.Lineage().Clamp(o.BaseVersion, m.Timeline)
		}
	}
	inherited.Timeline = op.BaseVersion.Timeline
	overwroteUnseen, err := w.overwroteUnseen(m.Seq, op, c.Field)
	if overwroteUnseen || err != nil {
		return w.storedVersion(inherited, inherited.Seq), err
	}
	return w.storedVersion(inherited, m.Seq), nil
}

// overwroteUnseen reports whether a pending edit replaced a value from another local edit that its author
// had not seen. Such an overwrite leaves a review item.
func (w *writer) overwroteUnseen(seq crm.Seq, op crm.Op, f crm.FieldID) (bool, error) {
	touched, err := w.j.Touched(seq)
	if err != nil {
		return false, err
	}
	name := w.view.Schema().EntityByID(op.Entity).FieldByID(f).Name
	for _, k := range touched {
		if k.Entity != crm.EntityReview {
			continue
		}
		item, err := w.j.Overlay(k.Entity, k.ID)
		if err != nil {
			return false, err
		}
		if item == nil {
			continue
		}
		if created := item.Cell(crm.FieldCreatedAt).Stamp; created.Rev != crm.Pending || created.Seq != seq {
			continue // the edit only closed or reopened the item
		}
		if item.Value(crm.ReviewRecord).Str() == op.Record.String() && item.Value(crm.ReviewField).Str() == name &&
			item.Value(crm.ReviewNode).Int() == int64(w.identity.Node) {
			return true, nil
		}
	}
	return false, nil
}
