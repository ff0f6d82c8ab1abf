package crm

import (
	"crypto/sha256"
	"encoding/binary"
)

// FieldMergedInto is what an edit of a record sets to merge it: the link to the record
// that stays. No record ever has the field.
const FieldMergedInto FieldID = 6

// MergeOp returns the op that merges the record gone into another of its entity. It must
// be the last of its Mutation; those before it may say which values shall stand.
func MergeOp(e EntityID, gone, into RecordID, seen Token) Op {
	return Op{Kind: OpPatch, Entity: e, Record: gone, Seen: seen, Cells: []Input{{FieldMergedInto, LinkValue(into)}}}
}

// Merges returns the record that the op merges its own into, zero if it merges nothing.
func (op *Op) Merges() RecordID {
	if op.Kind != OpPatch || len(op.Cells) != 1 || op.Cells[0].Field != FieldMergedInto {
		return RecordID{}
	}
	return op.Cells[0].Value.Link()
}

// MergeID returns the id of the merge record of a record that is or was merged.
func MergeID(e EntityID, gone RecordID) RecordID {
	sum := sha256.Sum256(append(binary.BigEndian.AppendUint16([]byte("tradepost merge v1"), uint16(e)), gone[:]...))
	return madeID(sum)
}

// madeID shapes a hash into a record id (UUIDv8, RFC 9562 §5.8).
func madeID(sum [sha256.Size]byte) RecordID {
	id := RecordID(sum[:16])
	id[6] = id[6]&0x0f | 0x80
	id[8] = id[8]&0x3f | 0x80
	return id
}

// Merged reports whether r is the tombstone of a merged record. It has no values: the
// survivor and the merge record have them.
func (r *Record) Merged() bool { return r.Deleted && len(r.Cells) == 0 }

// maxMerges bounds how many merges one id is followed over.
const maxMerges = 100

// Survivor returns the record that stands for one that was merged, or its tombstone if
// that was deleted since; nil if the record was not merged, or if look does not know.
// Look returns a record, its tombstone or nil, as [View] does.
func Survivor(look func(EntityID, RecordID) (*Record, error), e EntityID, id RecordID) (*Record, error) {
	var found *Record
	for range maxMerges {
		m, err := look(EntityMerge, MergeID(e, id))
		if err != nil || m == nil || m.Value(MergeStatus).Str() != statusMerged {
			return found, err
		}
		if id, err = ParseRecordID(m.Value(MergeInto).Str()); err != nil {
			return found, nil
		}
		r, err := look(e, id)
		if err != nil || r != nil && !r.Deleted {
			return r, err
		}
		found = r
	}
	return found, nil
}

// survivor is [Survivor] with the working copies.
func (d *decider) survivor(e EntityID, id RecordID) (*Record, error) {
	return Survivor(d.record, e, id)
}

// lead has a link that leads to a merged record lead to the one that stands for it, and
// returns that one; nil if the target was not merged.
func (d *decider) lead(r *Record, f *Field) (*Record, error) {
	target, was := d.Schema().Entity(f.Target), r.Value(f.ID).Link()
	if target == nil {
		return nil, nil
	}
	kept, err := d.survivor(target.ID, was)
	if kept == nil || err != nil {
		return nil, err
	}
	d.relink(r, f, kept.ID)
	for id := was; id != kept.ID; { // whoever undoes one of the merges takes it back
		m, err := d.record(EntityMerge, MergeID(target.ID, id))
		if m == nil || err != nil {
			return kept, err
		}
		if b := movedOf(m); len(b) < maxMoved*movedSize {
			setMoved(d, d.edit(m), appendMoved(b, r, f))
		}
		if id, err = ParseRecordID(m.Value(MergeInto).Str()); err != nil {
			return kept, nil
		}
	}
	return kept, nil
}

// leadTouched has the links that the Mutation sets lead to what stands for merged records,
// before anything follows from them.
func (d *decider) leadTouched() error {
	if d.env.Rev == Pending {
		return nil
	}
	for i := range d.touched {
		t := &d.touched[i]
		r := d.work[t.record]
		if t.field.Kind != Link || r == nil || r.Deleted || r.Value(t.field.ID).IsNull() {
			continue
		}
		target, id := d.Schema().Entity(t.field.Target), r.Value(t.field.ID).Link()
		if target == nil {
			continue
		}
		found, err := d.record(target.ID, id)
		switch {
		case err != nil:
			return err
		case found != nil && found.Erased():
			d.dropLate(r, found)
		case found != nil && !found.Deleted:
			t.found = id
		default:
			if _, err := d.lead(r, t.field); err != nil {
				return err
			}
		}
	}
	return nil
}

// relink has a link lead to another record. It stays the link of who has set it, and seen
// by who has seen it, so its Rev stays too, and replicas need the record whole. A record
// does not link to itself.
func (d *decider) relink(r *Record, f *Field, to RecordID) *Record {
	r = d.edit(r)
	c := *r.Cell(f.ID)
	if c.Value = LinkValue(to); r.ID == to {
		c.Value = Value{}
	}
	r.set(c)
	r.Entered = d.env.Rev
	return r
}

// redirect makes an edit of a record that was merged one of the record that stands for
// it, and reports whether it was. Who edits it elsewhere, and has not heard of the merge,
// loses nothing.
func (d *decider) redirect(i int, e *Entity, op *Op) (bool, error) {
	if e.System || op.Kind == OpCreate {
		return false, nil
	}
	kept, err := d.survivor(e.ID, op.Record)
	if kept == nil || err != nil {
		return false, err
	}
	if kept.Erased() {
		return true, d.late(i, e, kept, op)
	}
	if op.Kind == OpRestore {
		return true, d.part(e, op.Record)
	}
	if err := d.writable(e, kept.Territory); err != nil {
		return true, err
	}
	merge, err := d.record(EntityMerge, MergeID(e.ID, op.Record))
	if err != nil {
		return true, err
	}
	to := *op
	to.Record = kept.ID
	switch into := op.Merges(); {
	case op.Kind == OpDelete:
		d.suggest(i, e, kept, []Op{{Kind: OpDelete, Entity: e.ID, Record: kept.ID, Seen: Token{Timeline: uint32(d.m.Timeline)}}},
			e.TitleOf(kept)+" stays: it was merged with the record that you deleted. Delete it too if you still want to")
		return true, nil
	case !into.IsZero():
		return true, d.mergeAgain(i, e, kept, into)
	}
	d.via = merge
	defer func() { d.via = nil }()
	if kept.Deleted {
		return true, d.editDeleted(i, e, kept, &to)
	}
	return true, d.assignAll(i, e, kept, &to)
}

// origin returns the stamp that a value had in the record that the author saw, if it has
// come from there by the merge; else one that nobody can have seen.
func origin(merge *Record, s Stamp) Stamp {
	for i := range merge.Cells {
		c := &merge.Cells[i]
		if c.Field < goneCells || c.Field >= priorCells {
			continue
		}
		if sameEdit(c.Stamp, s) {
			return c.Stamp
		}
		for _, elem := range c.Elems {
			if sameEdit(elem, s) {
				return elem
			}
		}
	}
	s.Rev = Pending
	return s
}

// sameEdit reports whether two stamps are of one edit, whenever it came into the record.
func sameEdit(a, b Stamp) bool {
	a.Rev, b.Rev = 0, 0
	return a == b
}

// leadAll has the links of a record that comes back lead to what stands for merged ones.
func (d *decider) leadAll(e *Entity, r *Record) error {
	for _, f := range e.Fields {
		to := r.Value(f.ID).Link()
		target := d.Schema().Entity(f.Target)
		if to.IsZero() || target == nil {
			continue
		}
		found, err := d.record(target.ID, to)
		if err == nil && (found == nil || found.Deleted) {
			_, err = d.lead(r, f)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
