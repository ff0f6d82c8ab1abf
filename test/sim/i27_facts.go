package sim

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// factsKept checks I27: every acknowledged fact is visible, or was superseded by an edit that had seen it,
// or is named by an open review item. It follows each fact from its decision to the end of the run.
func factsKept(h *History) error {
	final, decisions := h.finalState(), slices.Collect(h.survivingDecisions())
	for i, d := range decisions {
		e := h.Edit(d.Edit)
		if e == nil || !e.Acked {
			continue
		}
		for _, f := range factsOf(final.at(d.Rev), e, d) {
			h.countCase()
			if err := f.follow(final, decisions[i:]); err != nil {
				return err
			}
		}
	}
	return nil
}

// A fact is one statement of an edit: that a field has a value, or that a record is deleted, restored or
// merged.
type fact struct {
	edit     *Edit
	decision *Decision
	op       crm.Op
	field    *crm.Field // nil if the fact is about the whole record
	value    crm.Value
	holders  []store.RecordKey // the op's record, and the survivor that the op was applied to
}

// factsOf returns the facts of an edit. s is the state after its decision.
func factsOf(s state, e *Edit, d *Decision) (out []fact) {
	for i, op := range e.Ops {
		entity := s.schema.EntityByID(op.Entity)
		if entity == nil || entity.System || s.NewestTimeline().repeatsUndo(d, op) {
			continue
		}
		f := fact{edit: e, decision: d, op: op, holders: []store.RecordKey{recordOf(op)}}
		if r := s.resolve(recordOf(op)); r != nil && r.ID != op.Record {
			f.holders = append(f.holders, keyOf(r))
		}
		if len(op.Cells) == 0 || !op.MergeSurvivorID().IsZero() {
			out = append(out, f)
			continue
		}
		for j, in := range op.Cells {
			f.field, f.value = entity.FieldByID(in.Field), in.Value
			if f.field != nil && (op.Kind != crm.OpTransition || j == 1) && !isSetLater(e.Ops[i+1:], op, in.Field) {
				out = append(out, f)
			}
		}
	}
	return out
}

// String describes the fact for messages.
func (f fact) String() string {
	if f.field == nil {
		return fmt.Sprintf("the %s of %s by edit %d", f.op.Kind, recordOf(f.op), f.edit.ID)
	}
	return fmt.Sprintf("the value %q of %s.%s from edit %d", f.value, recordOf(f.op), f.field.Name, f.edit.ID)
}

// write returns the write that states the fact.
func (f fact) write() write {
	w := write{record: recordOf(f.op), stamp: crm.Stamp{Node: f.edit.Node, Actor: f.edit.ID.Actor()}}
	if f.field != nil && f.field.Kind != crm.Choices && f.field.ConflictPolicy() != crm.Counter {
		w.field = f.field.ID
	}
	return w
}

// follow checks the fact after each of the decisions, the first of which is its own.
func (f fact) follow(final state, decisions []*Decision) error {
	var item *crm.Record     // the review item that last named the fact
	var exemption *Exemption // why the fact may get lost, since it was last intact
	derived, overridden := false, false
	for i, d := range decisions {
		s := final.at(d.Rev)
		visible := f.isVisible(s)
		if visible {
			item = nil
		}
		if visible && !derived && f.isDerived(s) {
			derived = true
			s.countExempted(exemptDerivedValue)
		}
		if visible && !overridden && f.isRedundantAndHidden(s) {
			overridden = true
			if i == 0 || !f.wasKnownTo(s, s.Edit(d.Edit)) {
				s.countExempted(exemptConcurrentRestore)
			}
		}
		accountedFor := visible || item != nil && s.record(keyOf(item)) == item
		if i > 0 && (!accountedFor || f.isReplacedBy(s, d, visible)) {
			e := s.Edit(d.Edit)
			if f.wasKnownTo(s, e) || !accountedFor && e.Screens[recordOf(f.op)].shows(f.write()) {
				return nil
			}
			if s.nodeHad(e, f.edit) {
				if c := f.overwriteIn(s, d); c == nil {
					exemption = cmp.Or(exemption, exemptKnownToNode)
				} else if c.exemptionFromKeeping() != nil {
					return nil // I13 counts it
				}
			}
		}
		if visible && (f.field == nil || f.isStored(s)) {
			exemption = nil
		} else if exemption == nil {
			exemption = f.exemptionAfter(s, d, visible)
		}
		if accountedFor {
			continue
		}
		items := s.all(crm.EntityReview)
		n := slices.IndexFunc(items, func(item *crm.Record) bool { return f.isNamedBy(s, item) })
		if n < 0 {
			err := fmt.Errorf("%s is not visible after edit %d at rev %d, and no review item names it", f, d.Edit, d.Rev)
			return s.unless(exemption, err)
		}
		item = items[n]
	}
	return nil
}

// wasKnownTo reports whether the author of e had seen the fact, and a disk of the author's node had it.
func (f fact) wasKnownTo(s state, e *Edit) bool {
	return s.hadSeen(e, f.write()) && (s.nodeHad(e, f.edit) || onCopiedDisks(e, f.edit))
}

// overwriteIn returns the field change with which d overwrote the fact, or nil.
func (f fact) overwriteIn(s state, d *Decision) (found *fieldChange) {
	if !f.isSetAgainBy(d) || f.isStored(s) {
		return nil
	}
	w := f.write()
	_ = s.eachFieldChange(func(c fieldChange) error { // the callback never fails
		if c.decision == d && c.key == w.record && c.field == f.field && c.before != nil && sameAuthor(c.before.Stamp, w.stamp) {
			found = &c
		}
		return nil
	})
	return found
}

// isDerived reports whether a different, derived value has taken the place of the fact's.
func (f fact) isDerived(s state) bool {
	r := s.resolve(recordOf(f.op))
	if f.field == nil || r == nil {
		return false
	}
	c := r.Cell(f.field.ID)
	return c != nil && c.Stamp.Derived() && !c.Value.Equal(f.value)
}

// exemptionAfter returns why the fact may get lost in or after the decision d, or nil.
func (f fact) exemptionAfter(s state, d *Decision, visible bool) *Exemption {
	switch own := d == f.decision; {
	case own && d.Outcome.Code == crm.CodeRedacted && len(d.reviewItems()) > 0:
		return exemptUnreadableEdit
	case f.field == nil:
		return exemptConcurrentRestore.when(!visible && f.isVisible(s.at(f.decision.Rev)) && !f.isReversedBy(s, d))
	case own:
		return exemptRepeatedValue.when(visible && !f.isStored(s) || f.isRepeated(s))
	case visible && f.isMergedWithEqualBy(s, d):
		return exemptRepeatedValue
	}
	return exemptLinkToItself.when(visible && f.isLinkToItself(s))
}

// isReversedBy reports whether d restores the record that the fact deleted, or deletes the record that it restored.
func (f fact) isReversedBy(s state, d *Decision) bool {
	k := recordOf(f.op)
	before, after := s.at(s.rev-1).record(k), s.record(k)
	if before == nil || before.Merged() || after.Merged() || before.Deleted == after.Deleted {
		return false
	}
	has := func(kind crm.OpKind) bool {
		return slices.ContainsFunc(d.Mutation.Ops, func(op crm.Op) bool { return op.Kind == kind && recordOf(op) == k })
	}
	if f.op.Kind == crm.OpDelete {
		return has(crm.OpRestore) && s.editOf(before.Stamp) == f.edit
	}
	for rev := f.decision.Rev; rev < s.rev; rev++ {
		if r := s.at(rev).record(k); r == nil || r.Deleted {
			return false // d reverses a later restore
		}
	}
	return f.op.Kind == crm.OpRestore && has(crm.OpDelete) && s.editOf(s.at(f.decision.Rev).record(k).Stamp) == f.edit
}

// isReplacedBy reports whether d replaces the fact without changing whether it is visible.
func (f fact) isReplacedBy(s state, d *Decision, visible bool) bool {
	if visible {
		return f.isSetAgainBy(d) || f.isMergedAway(s)
	}
	return f.isSetAgainBy(d) && !f.isStored(s) || f.isDeletedBy(s, d)
}

// isStored reports whether the edit stored the value. If it did not, it repeated the fact of another edit,
// or the value is derived.
func (f fact) isStored(s state) bool {
	r := s.resolve(recordOf(f.op))
	return r != nil && s.cell(r, f.field.Name).Stamp.Actor == f.edit.ID.Actor()
}

// isSetAgainBy reports whether d sets the fact's field. The value may stay the same, as it does when a link to a
// merged record leads to the survivor.
func (f fact) isSetAgainBy(d *Decision) bool {
	return f.field != nil && d.Mutation != nil && tookEffect(d) && isSetLater(d.Mutation.Ops, f.op, f.field.ID)
}

// isDeletedBy reports whether d deletes the fact's record.
func (f fact) isDeletedBy(s state, d *Decision) bool {
	deletes := func(op crm.Op) bool { return op.Kind == crm.OpDelete && recordOf(op) == recordOf(f.op) }
	r := s.record(recordOf(f.op))
	return r != nil && r.Deleted && d.Mutation != nil && tookEffect(d) && slices.ContainsFunc(d.Mutation.Ops, deletes)
}

// isMergedAway reports whether the last decision merged the fact's record into one with the same value. From then
// on, the value is the survivor's own.
func (f fact) isMergedAway(s state) bool {
	before, after := s.at(s.rev-1).resolve(recordOf(f.op)), s.resolve(recordOf(f.op))
	return f.field != nil && before != nil && after != nil && before.ID != after.ID && !f.isStored(s)
}

// isMergedWithEqualBy reports whether the merge d keeps another edit's stamp for the fact's value, from an edit
// that its author had not seen either. A cell has one stamp, so the fact now repeats that edit's, which is followed.
func (f fact) isMergedWithEqualBy(s state, d *Decision) bool {
	before, isMerge := s.at(s.rev-1), func(op crm.Op) bool { return !op.MergeSurvivorID().IsZero() }
	if f.field == nil || d.Mutation == nil || !slices.ContainsFunc(d.Mutation.Ops, isMerge) || before.resolve(recordOf(f.op)) == nil {
		return false
	}
	kept := s.cell(s.resolve(recordOf(f.op)), f.field.Name).Stamp
	return f.isStored(before) && !f.isStored(s) && !s.hadSeen(s.Edit(d.Edit), write{stamp: kept})
}

// isLinkToItself reports whether the fact links two records that have since been merged. The merge clears the
// link, so no later edit can hide it.
func (f fact) isLinkToItself(s state) bool {
	if f.field == nil || f.field.Kind != crm.Link || f.value.IsNull() {
		return false
	}
	target := s.resolve(store.RecordKey{Entity: s.schema.Entity(f.field.Target).ID, ID: f.value.Link()})
	return s.resolve(recordOf(f.op)) == target && !f.isStored(s)
}

// isRepeated reports whether the edit left a live record unchanged, because it already had the value.
func (f fact) isRepeated(s state) bool {
	r := s.resolve(recordOf(f.op))
	return f.field != nil && r != nil && !r.Deleted && f.decision.Outcome.Kind == crm.Accepted && !f.isStored(s) && f.hasValue(s, r)
}

// isVisible reports whether a reader finds the fact in the records.
func (f fact) isVisible(s state) bool {
	if f.field != nil {
		return slices.ContainsFunc(f.holders, func(k store.RecordKey) bool { r := s.resolve(k); return !f.isHidden(s, r) && f.hasValue(s, r) })
	}
	r := s.resolve(recordOf(f.op))
	switch {
	case f.op.Kind == crm.OpDelete:
		return r == nil || r.Deleted
	case f.op.Kind == crm.OpRestore:
		return r != nil && r.ID == f.op.Record && !r.Deleted && (!f.isHidden(s, r) || f.isRedundantAndHidden(s))
	}
	return r != nil && r == s.resolve(store.RecordKey{Entity: f.op.Entity, ID: f.op.MergeSurvivorID()})
}

// isRedundantAndHidden reports whether the fact is a restore that changed nothing, and its record is now hidden. If
// only a parent is deleted, the record keeps its values, so the fact is still followed.
func (f fact) isRedundantAndHidden(s state) bool {
	return f.op.Kind == crm.OpRestore && f.isHidden(s, s.resolve(recordOf(f.op))) && f.changedNothing(s)
}

// changedNothing reports whether the fact's decision found its record live, and at most marked it as restored.
func (f fact) changedNothing(s state) bool {
	before, after := s.at(f.decision.Rev-1).record(recordOf(f.op)), s.at(f.decision.Rev).record(recordOf(f.op))
	changed := func(c crm.Cell) bool {
		return c.Stamp.Rev == f.decision.Rev && c.Field != crm.FieldRestored && c.Field != crm.FieldCombinedRev
	}
	return before != nil && !before.Deleted && !after.Deleted && !slices.ContainsFunc(after.Cells, changed)
}

// isHidden reports whether r is missing or deleted, or is below a record whose deletion the fact's author had
// not seen.
func (f fact) isHidden(s state, r *crm.Record) bool {
	if r == nil || r.Deleted {
		return true
	}
	for p := s.parent(r); p != nil; p = s.parent(p) {
		if p.Deleted && !s.hadSeen(f.edit, write{stamp: p.Stamp}) {
			return true
		}
	}
	return false
}

// hasValue reports whether r has the fact's value. I02 and I13 check the values of counters and sets.
func (f fact) hasValue(s state, r *crm.Record) bool {
	c := r.Cell(f.field.ID)
	switch {
	case r.Value(f.field.ID).Equal(f.value), f.field.Kind == crm.Choices, f.field.ConflictPolicy() == crm.Counter, c != nil && c.Stamp.Derived():
		return true
	case f.field.Kind != crm.Link || f.value.IsNull():
		return false
	}
	target := s.resolve(store.RecordKey{Entity: s.schema.Entity(f.field.Target).ID, ID: f.value.Link()})
	return target != nil && (target == r || target == s.linked(r, f.field.Name)) // a merge clears a link to the record itself
}

// isNamedBy reports whether a review item is open and leads a user to the fact: it holds the fact's op or its
// losing value, or it lists the fact's record, or that record's owner, as affected by a deletion.
func (f fact) isNamedBy(s state, item *crm.Record) bool {
	if !isOpen(item) || item.Stamp.Rev < f.decision.Rev {
		return false
	}
	code := crm.Code(item.Value(crm.ReviewCode).Str())
	mentions := func(k store.RecordKey) bool { return strings.Contains(item.Value(crm.ReviewOps).Str(), k.ID.String()) }
	if item.Cell(crm.FieldCreatedAt).Stamp.Rev == f.decision.Rev && slices.ContainsFunc(f.holders, mentions) {
		return true
	}
	var lost crm.Side
	if f.field != nil && item.Value(crm.ReviewField).Str() == f.field.Name && json.Unmarshal([]byte(item.Value(crm.ReviewLost).Str()), &lost) == nil {
		return lost.Actor == f.edit.ID.Actor()
	}
	if code != crm.CodeDeleted && code != crm.CodeInvariant {
		return false
	}
	if f.op.Kind == crm.OpDelete && code == crm.CodeDeleted && offersDeletion(item, f.op.Record) {
		return true
	}
	for _, k := range f.holders {
		for r := s.resolve(k); r != nil && f.isHidden(s, r); r = s.parent(r) {
			if s.lists(item, r) || r.ID != k.ID && s.lists(item, s.record(k)) {
				return true
			}
			if !s.entity(r).Owned {
				break
			}
		}
	}
	return false
}

// offersDeletion reports whether one of a review item's ops deletes the record.
func offersDeletion(item *crm.Record, id crm.RecordID) bool {
	var ops []crm.OpJSON
	deletes := func(op crm.OpJSON) bool { return op.Op == crm.OpDelete.String() && op.Record == id.String() }
	return json.Unmarshal([]byte(item.Value(crm.ReviewOps).Str()), &ops) == nil && slices.ContainsFunc(ops, deletes)
}
