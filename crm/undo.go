package crm

import (
	"fmt"
	"slices"
)

// A Left is what an undo leaves alone.
type Left struct {
	Field FieldID // 0: the whole record
	By    Stamp   // of who has changed it since; zero if that is not why
	Why   string  // for people; "" if somebody has changed it since
}

// Undo returns the ops that take back what a Mutation has done to the record, and what
// of that stays because it is not so any more. past is what was replaced, the newest
// first; merge is the record under [MergeID], nil if r was never merged. What follows from
// other values is not touched: it will follow from the old ones.
func (r *Record) Undo(e *Entity, past []*Record, merge *Record, node NodeID, seq Seq) ([]Op, []Left) {
	steps := History(r, past)
	u := undoing{e: e, now: r, merge: merge, patch: Op{Kind: OpPatch, Entity: e.ID, Record: r.ID}}
	for _, s := range steps {
		switch {
		case !s.By(node, seq):
		case s.Kind == StepCreated:
			return u.uncreate(steps, node, seq)
		case s.Kind == StepChanged:
			u.unchange(s)
		default:
			u.turn(s)
		}
	}
	if len(u.patch.Cells) > 0 {
		u.ops = append(u.ops, u.patch)
	}
	return u.ops, u.left
}

// An undoing collects what takes back the steps of one Mutation.
type undoing struct {
	e     *Entity
	now   *Record
	merge *Record
	patch Op
	ops   []Op
	left  []Left
}

func (u *undoing) op(kind OpKind, cells ...Input) {
	u.ops = append(u.ops, Op{Kind: kind, Entity: u.e.ID, Record: u.now.ID, Cells: cells})
}

func (u *undoing) leave(f FieldID, by Stamp, why string) { u.left = append(u.left, Left{f, by, why}) }

// uncreate deletes what was made, unless others have worked on it.
func (u *undoing) uncreate(steps []Step, node NodeID, seq Seq) ([]Op, []Left) {
	for _, s := range steps {
		if !s.By(node, seq) {
			if !u.now.Deleted {
				return nil, []Left{{By: s.Stamp}}
			}
			return nil, nil
		}
	}
	if u.now.Deleted || u.e.follows() {
		return nil, nil
	}
	return []Op{{Kind: OpDelete, Entity: u.e.ID, Record: u.now.ID}}, nil
}

// follows reports whether nobody enters records of the entity: they follow from what is
// done to their parents.
func (e *Entity) follows() bool {
	f := e.Field(e.Parent)
	return f != nil && f.ReadOnly
}

// turn takes back a deletion or a restore, which may have been a merge or its end.
func (u *undoing) turn(s Step) {
	into := UnitedBy(u.merge, s.Stamp.Node, s.Stamp.Seq)
	switch deleted := s.Kind == StepDeleted; {
	case deleted != u.now.Deleted:
	case u.now.Stamp != s.Stamp:
		u.leave(0, u.now.Stamp, "")
	case deleted && !into.IsZero() && u.merge.Cell(GoneCells+FieldCreatedAt).by(s):
		u.op(OpRestore) // the masters knew it already, and had merged it when it was made
		u.op(OpDelete)
	case deleted:
		u.op(OpRestore)
	case !into.IsZero():
		u.ops = append(u.ops, MergeOp(u.e.ID, u.now.ID, into, Token{}))
	default:
		u.op(OpDelete)
	}
}

// by reports whether the step's Mutation has set the cell, if there is one.
func (c *Cell) by(s Step) bool { return c != nil && s.By(c.Stamp.Node, c.Stamp.Seq) }

// UnitedBy returns the record into which an edit has merged another one, or from which it
// has parted it, as the merge record of that one tells; zero if the edit has done neither.
// What takes it back does so in both records.
func UnitedBy(merge *Record, node NodeID, seq Seq) RecordID {
	if merge == nil || !merge.Cell(MergeStatus).by(Step{Stamp: Stamp{Node: node, Seq: seq}}) {
		return RecordID{}
	}
	into, err := ParseRecordID(merge.Value(MergeInto).Str())
	if err != nil {
		return RecordID{}
	}
	return into
}

// unchange takes back the change of one field.
func (u *undoing) unchange(s Step) {
	f := u.e.FieldByID(s.Field)
	if f == nil || f.ReadOnly {
		return
	}
	now := u.now.Cell(f.ID)
	switch {
	case now == nil || s.Known && now.Value.Equal(s.From):
	case u.now.Deleted && !s.By(u.now.Stamp.Node, u.now.Stamp.Seq):
		u.leave(f.ID, u.now.Stamp, "")
	case !s.Known:
		u.leave(f.ID, Stamp{}, "this node does not know what was there before; head office may")
	case f.Kind == Choices:
		if gone := without(s.From, s.To); !gone.IsNull() {
			u.op(OpSetAdd, Input{f.ID, gone})
		}
		if added := now.addedBy(s); len(added) > 0 {
			u.op(OpSetRemove, Input{f.ID, ChoicesValue(added...)})
		}
	case f.Rule() == Counter:
		if delta, ok := Add(s.From, s.To.Negate()); ok {
			u.op(OpCounterAdd, Input{f.ID, delta})
		}
	case now.Stamp != s.Stamp:
		u.leave(f.ID, now.Stamp, "")
	case f.Rule() == Transition && !f.Allows(now.Value.Str(), s.From.Str()):
		u.leave(f.ID, Stamp{}, fmt.Sprintf("it cannot go back from %q to %q", now.Value.Str(), s.From.Str()))
	default:
		u.patch.Cells = append(u.patch.Cells, Input{f.ID, s.From})
	}
}

// addedBy returns the elements of a set that are there because of the step.
func (c *Cell) addedBy(s Step) []string {
	var out []string
	for i, elem := range c.Value.set {
		if s.By(c.Elems[i].Node, c.Elems[i].Seq) && !slices.Contains(s.From.set, elem) {
			out = append(out, elem)
		}
	}
	return out
}
