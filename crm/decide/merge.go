package decide

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// assignAll applies an op's cells to a live record, then whatever follows from
// them: a new parent or territory takes the record's tree along.
func (d *decider) assignAll(i int, e *crm.Entity, r *crm.Record, op *crm.Op) error {
	if into := op.Merges(); !into.IsZero() {
		if i != len(d.m.Ops)-1 {
			return reject(crm.CodeInvalid, e.Name, "a merge is the last op of its edit")
		}
		return d.unite(e, r, into)
	}
	r = d.edit(r)
	before := r.Clone()
	if op.Kind == crm.OpTransition {
		if len(op.Cells) != 2 || op.Cells[0].Field != op.Cells[1].Field {
			return reject(crm.CodeInvalid, e.Name, "a transition has one field, from and to")
		}
		return d.assign(i, e, r, op, op.Cells[1])
	}
	for _, c := range op.Cells {
		if err := d.assign(i, e, r, op, c); err != nil {
			return err
		}
	}
	if op.Kind == crm.OpCreate {
		return nil
	}
	return d.resettle(e, before, r)
}

// assign applies one value. A value is seen if the author's screen showed the
// current one, or if this very Mutation set it.
func (d *decider) assign(i int, e *crm.Entity, r *crm.Record, op *crm.Op, in crm.Input) error {
	if err := d.checkNotes(); err != nil {
		return err
	}
	f := e.FieldByID(in.Field)
	if err := d.admissible(e, f, op, in); err != nil {
		return d.misfit(i, r, f, op, in, err)
	}
	d.touched = append(d.touched, touch{record: r.ID, field: f})
	d.tellRetired(i, e, r, f, op, in.Value)
	cur := r.Cell(f.ID)
	switch {
	case op.Kind == crm.OpCounterAdd:
		return d.count(r, f, in.Value)
	case f.Kind == crm.Choices:
		return d.assignSet(r, f, op, in.Value)
	case cur != nil && cur.Value.Equal(in.Value):
		return nil
	case op.Kind == crm.OpFill && cur != nil && !cur.Value.IsNull():
		d.leave(i, e, r, f, *cur, in.Value, op)
		return nil
	case f.Rule() == crm.Transition && cur != nil && !d.allows(f, cur.Value.Str(), in.Value.Str()):
		return d.parkMove(i, e, r, f, op, in.Value)
	case monotonic(e, f) && cur != nil && crm.Compare(in.Value, cur.Value) < 0 && d.saw(cur.Stamp, op):
		return reject(crm.CodeForbidden, f.Name, "a sign-out or password change cannot be undone: sign in again")
	case cur == nil || d.saw(cur.Stamp, op):
		d.put(r, f.ID, in.Value)
		return nil
	}
	return d.concurrent(i, e, r, f, *cur, in.Value, op)
}

// monotonic reports whether the field's value never decreases; Null is the lowest value. An
// earlier user.signed_out would make revoked sessions and tokens valid again. It is not a
// Policy, because whoever may edit the schema could change that.
func monotonic(e *crm.Entity, f *crm.Field) bool { return f.Name == "signed_out" && e.Name == "user" }

// saw reports whether op's author had seen the value stamped s, or this very
// Mutation set it. What the author saw in another timeline is clamped to what
// that means in this one. A screen shows only earlier edits of its own node: a
// Seq that is not earlier vouches for nothing.
func (d *decider) saw(s crm.Stamp, op *crm.Op) bool {
	if s.Derived() {
		return true
	}
	if d.via != nil {
		s = origin(d.via, s)
	}
	t := d.env.Lineage.Clamp(op.Seen, d.m.Timeline)
	if t.Seq >= d.m.Seq {
		t.Seq = 0
	}
	return s.SeenBy(d.m.Node, t) || s.Node == d.m.Node && s.Seq == d.m.Seq
}

func (d *decider) admissible(e *crm.Entity, f *crm.Field, op *crm.Op, in crm.Input) error {
	switch {
	case f == nil:
		return reject(crm.CodeUnknownField, fmt.Sprintf("%s.%d", e.Name, in.Field), "no such field in the schema at this time")
	case f.ID == crm.FieldCreatedAt && d.mayBackdate(op, in.Value):
	case f.ID < crm.FirstField || f.ReadOnly:
		return reject(crm.CodeReadOnly, f.Name, "the field is set by the system")
	case d.isRetired(f.Retired) && !in.Value.IsNull():
		return reject(crm.CodeRetired, f.Name, "the field is retired: leave it out, or have head office bring it back")
	case f.Immut && !op.Kind.MayCreate():
		return reject(crm.CodeReadOnly, f.Name, "the field is set at creation and never changes")
	case (op.Kind == crm.OpSetAdd || op.Kind == crm.OpSetRemove) && f.Kind != crm.Choices:
		return reject(crm.CodeInvalid, f.Name, "the field is not a set")
	case op.Kind == crm.OpCounterAdd && (f.Rule() != crm.Counter || in.Value.Kind() != f.Kind):
		return reject(crm.CodeInvalid, f.Name, "the field is not a counter of that kind")
	case op.Kind == crm.OpTransition && f.Rule() != crm.Transition:
		return reject(crm.CodeInvalid, f.Name, "the field has no transitions")
	}
	if err := f.Check(in.Value); err != nil {
		return reject(crm.CodeOf(err), "", "%v", err)
	}
	return nil
}

// concurrent judges an edit whose author had not seen the current value. An
// allowed move stands whenever it was made: only its order can be judged.
func (d *decider) concurrent(i int, e *crm.Entity, r *crm.Record, f *crm.Field, cur crm.Cell, v crm.Value, op *crm.Op) error {
	if derived, err := d.derives(r, f); derived || err != nil {
		d.put(r, f.ID, v)
		return err
	}
	if f.Rule() == crm.Review && !monotonic(e, f) {
		d.park(d.fieldNote("parked", i, e, r, f, op), crm.CodeConflict, fmt.Sprintf("%s of %s was changed meanwhile; your proposal waits for review", f.Label, e.TitleOf(r)),
			side(cur.Value, cur.Stamp), side(v, d.stamp))
		return nil
	}
	kept, lost := cur.Stamp, d.stamp
	keptValue, lostValue := cur.Value, v
	wins := f.Rule() == crm.Transition || concurrentOrder(d.stamp, cur.Stamp) > 0
	if monotonic(e, f) {
		wins = crm.Compare(v, cur.Value) > 0
	}
	if wins {
		kept, lost, keptValue, lostValue = lost, kept, lostValue, keptValue
		d.put(r, f.ID, v)
	}
	n := d.fieldNote("conflict", i, e, r, f, op)
	d.park(n, crm.CodeConflict, fmt.Sprintf("Two people changed %s of %s without seeing each other's edit; the later one stands", f.Label, e.TitleOf(r)),
		side(keptValue, kept), side(lostValue, lost))
	d.tell(n, crm.AttentionActor, crm.TextValue(lost.Actor))
	d.tell(n, crm.AttentionNode, crm.IntegerValue(int64(lost.Node)))
	d.tell(n, crm.AttentionSeq, crm.IntegerValue(int64(lost.Seq)))
	d.verdict(crm.Merged, "", "")
	return nil
}

// leave lets the value stand that a fill has met. One that its author had seen was not
// to be replaced; else the author's is kept.
func (d *decider) leave(i int, e *crm.Entity, r *crm.Record, f *crm.Field, cur crm.Cell, v crm.Value, op *crm.Op) {
	if d.saw(cur.Stamp, op) {
		return
	}
	d.park(d.fieldNote("conflict", i, e, r, f, op), crm.CodeConflict, fmt.Sprintf("%s of %s was filled in meanwhile; the first value stands", f.Label, e.TitleOf(r)),
		side(cur.Value, cur.Stamp), side(v, d.stamp))
	d.verdict(crm.Merged, "", "")
}

func (d *decider) parkMove(i int, e *crm.Entity, r *crm.Record, f *crm.Field, op *crm.Op, to crm.Value) error {
	cur := r.Cell(f.ID)
	n := d.fieldNote("parked", i, e, r, f, op)
	msg := fmt.Sprintf("%s of %s is %q now and cannot move to %q", f.Label, e.TitleOf(r), cur.Value.Str(), to.Str())
	d.park(n, crm.CodeTransition, msg, side(cur.Value, cur.Stamp), side(to, d.stamp))
	if op.Kind == crm.OpTransition {
		d.tell(n, crm.AttentionBase, side(op.Cells[0].Value, crm.Stamp{}))
	}
	d.verdict(crm.Parked, crm.CodeTransition, msg)
	return nil
}

// park fills a note whose edit waits or lost.
func (d *decider) park(n *crm.Record, code crm.Code, message string, kept, lost crm.Value) {
	d.tell(n, crm.AttentionCode, crm.TextValue(string(code)))
	d.tell(n, crm.AttentionMessage, crm.TextValue(message))
	d.tell(n, crm.AttentionKept, kept)
	d.tell(n, crm.AttentionLost, lost)
	d.noted += len(message) + kept.Len() + lost.Len()
	if n.Value(crm.AttentionKind).Str() == "parked" {
		d.verdict(crm.Parked, code, message)
	}
}

// verdict keeps the gravest outcome and its first reason.
func (d *decider) verdict(k crm.OutcomeKind, code crm.Code, message string) {
	if k > d.outcome.Kind {
		d.outcome = crm.Outcome{Kind: k, Code: code, Message: message}
	}
}

// assignSet changes a set element by element. A plain patch names the whole
// set: what it lacks is removed, if its author had seen it there.
func (d *decider) assignSet(r *crm.Record, f *crm.Field, op *crm.Op, v crm.Value) error {
	var elems []string
	var stamps []crm.Stamp
	if c := r.Cell(f.ID); c != nil {
		elems, stamps = c.Value.Set(), c.Elems
	}
	out := map[string]crm.Stamp{}
	for i, e := range elems {
		named := slices.Contains(v.Set(), e)
		removes := op.Kind == crm.OpSetRemove && named || op.Kind == crm.OpPatch && !named
		if !removes || !d.saw(stamps[i], op) {
			out[e] = stamps[i]
		}
	}
	if op.Kind != crm.OpSetRemove {
		for _, e := range v.Set() {
			if _, there := out[e]; !there || op.Kind == crm.OpSetAdd {
				out[e] = d.stamp
			}
		}
	}
	d.putSet(r, f.ID, out)
	return d.checkMembers(f, len(elems), len(out))
}

func (d *decider) putSet(r *crm.Record, f crm.FieldID, elems map[string]crm.Stamp) {
	c := crm.Cell{Field: f, Stamp: d.stamp}
	names := make([]string, 0, len(elems))
	for e := range elems {
		names = append(names, e)
	}
	if len(names) > 0 {
		c.Value = crm.ChoicesValue(names...)
		for _, e := range c.Value.Set() {
			c.Elems = append(c.Elems, elems[e])
		}
	}
	if old := r.Cell(f); old != nil && old.Value.Equal(c.Value) && slices.Equal(old.Elems, c.Elems) {
		return
	}
	r.SetCell(c)
}

func (d *decider) count(r *crm.Record, f *crm.Field, delta crm.Value) error {
	sum, ok := crm.Add(r.Value(f.ID), delta)
	if !ok {
		return reject(crm.CodeInvalid, f.Name, "the counter would overflow, or mixes currencies")
	}
	d.put(r, f.ID, sum)
	return nil
}

// delete makes a tombstone of r and of what it owns. If the author had not seen
// some value of it, the entity's policy says whether the deletion stands.
func (d *decider) delete(i int, e *crm.Entity, r *crm.Record, op *crm.Op) error {
	if r.Deleted {
		return nil
	}
	unseen := slices.ContainsFunc(r.Cells, func(c crm.Cell) bool { return !d.saw(c.Stamp, op) })
	if unseen && !e.Secret { // which nobody is told of, and nobody changes
		d.deleteUnseen(i, e, r, op)
		if e.DeletePolicy() == crm.EditWins {
			return nil
		}
	}
	r = d.edit(r)
	r.Deleted = true
	return d.owned(e, r, d.Children, func(child *crm.Record) bool { return !child.Deleted }, true)
}

// deleteUnseen notes a deletion that met edits its author had not seen.
func (d *decider) deleteUnseen(i int, e *crm.Entity, r *crm.Record, op *crm.Op) {
	kind, msg := "parked", fmt.Sprintf("%s was deleted by someone who had not seen its latest changes; restore it to keep them", e.TitleOf(r))
	again := []crm.Op{d.restoring(op)}
	switch e.DeletePolicy() {
	case crm.EditWins:
		msg = fmt.Sprintf("%s was changed meanwhile and stays; delete it again if you still want to", e.TitleOf(r))
		again = []crm.Op{*op}
	case crm.DeleteWins:
		kind, msg = "conflict", fmt.Sprintf("%s was deleted by someone who had not seen its latest changes", e.TitleOf(r))
	}
	n := d.note(kind, i, r)
	d.subject(n, op)
	d.park(n, crm.CodeDeleted, msg, crm.Value{}, crm.Value{})
	d.tell(n, crm.AttentionOps, opsText(d.Schema(), again))
	if kind == "conflict" {
		d.verdict(crm.Merged, "", "")
	}
}

// editDeleted judges an edit of a record that is deleted.
func (d *decider) editDeleted(i int, e *crm.Entity, r *crm.Record, op *crm.Op) error {
	if d.saw(r.Stamp, op) {
		return reject(crm.CodeDeleted, e.Name, "%s is deleted; restore it first", e.TitleOf(r))
	}
	kind, msg := "parked", fmt.Sprintf("%s was deleted meanwhile; restore it to apply your edit", e.TitleOf(r))
	switch e.DeletePolicy() {
	case crm.EditWins:
		if err := d.restore(e, r); err != nil {
			return err
		}
		return d.assignAll(i, e, d.work[r.ID], op)
	case crm.DeleteWins:
		kind = "conflict"
		d.verdict(crm.Merged, "", "")
	}
	n := d.note(kind, i, r)
	d.subject(n, op)
	d.park(n, crm.CodeDeleted, msg, crm.Value{}, crm.Value{})
	d.tell(n, crm.AttentionOps, opsText(d.Schema(), []crm.Op{d.restoring(op), *op}))
	return nil
}

// restoring returns the op that undoes the deletion of op's record. It vouches
// for nothing.
func (d *decider) restoring(op *crm.Op) crm.Op {
	return crm.Op{Kind: crm.OpRestore, Entity: op.Entity, Record: op.Record, Seen: crm.Token{Timeline: uint32(d.m.Timeline)}}
}

// restore brings a tombstone back, and what was deleted along with it. Entered
// moves to this Rev because a replica bootstrapped since never had the record.
func (d *decider) restore(e *crm.Entity, r *crm.Record) error {
	if !r.Deleted {
		return nil
	}
	at := r.Stamp
	r = d.edit(r)
	r.Deleted, r.Entered = false, d.env.Rev
	d.touchUnique(e, r)
	if err := d.settle(e, r); err != nil {
		return err
	}
	if err := d.writable(e, r.Territory); err != nil {
		return err
	}
	if err := d.leadAll(e, r); err != nil {
		return err
	}
	return d.owned(e, r, d.View.Deleted, func(child *crm.Record) bool { return child.Deleted && child.Stamp == at }, false)
}

// touchUnique has the unique values of a record that comes back checked: they
// may have been given again.
func (d *decider) touchUnique(e *crm.Entity, r *crm.Record) {
	for _, f := range e.Fields {
		if f.Unique {
			d.touched = append(d.touched, touch{record: r.ID, field: f})
		}
	}
}

// concurrentOrder orders two edits of one field neither of which saw the
// other: effective time, then node, then seq, so that all nodes agree.
func concurrentOrder(a, b crm.Stamp) int {
	return cmp.Or(cmp.Compare(a.HLC, b.HLC), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Seq, b.Seq))
}
