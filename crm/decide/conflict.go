package decide

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// assignAll applies an op's cells to a live record. If the parent or territory changes, the record's
// descendants move with it.
func (d *decider) assignAll(i int, e *crm.Entity, r *crm.Record, op *crm.Op) error {
	if survivorID := op.MergeSurvivorID(); !survivorID.IsZero() {
		if i != len(d.m.Ops)-1 {
			return reject(crm.CodeInvalid, e.Name, "a merge must be the last op of its edit")
		}
		return d.merges.mergeRecords(e, r, survivorID)
	}
	r = d.edit(r)
	if op.Kind == crm.OpTransition {
		if len(op.Cells) != 2 || op.Cells[0].Field != op.Cells[1].Field {
			return reject(crm.CodeInvalid, e.Name, "a transition needs the old and the new value of one field")
		}
		return d.assign(i, e, r, op, op.Cells[1])
	}
	var before *crm.Record
	if op.Kind != crm.OpCreate {
		before = r.Clone()
	}
	for _, c := range op.Cells {
		if err := d.assign(i, e, r, op, c); err != nil {
			return err
		}
	}
	if before == nil {
		return nil
	}
	return d.relocate(e, before, r)
}

// assign applies one value. The current value counts as seen if the author's record version covers it, or
// if this mutation set it.
func (d *decider) assign(i int, e *crm.Entity, r *crm.Record, op *crm.Op, in crm.Input) error {
	if err := d.checkReviewBytes(); err != nil {
		return err
	}
	if isSourceTime(d, e, in) {
		assignSourceTime(d, r, op, in.Value)
		return nil
	}
	f := e.FieldByID(in.Field)
	if f != nil && f.Historical && f.Kind == crm.Instant {
		return assignHistorical(d, e, r, f, op, in.Value)
	}
	var err error
	if in.Value, err = replaceDeletedSetting(d, f, in.Value); err != nil {
		return err
	}
	err = d.checkInput(e, r, f, op, in)
	if err == nil && f.Within != "" {
		in.Value, err = resolveSetting(e, r, f, op, in.Value)
	}
	if err != nil {
		return d.handleInvalidValue(i, r, f, op, in, err)
	}
	d.touch(r, f)
	d.reportRetiredField(i, e, r, f, op, in.Value)
	cur := r.Cell(f.ID)
	switch {
	case op.Kind == crm.OpCounterAdd:
		d.noteCombined(r, f)
		return d.addToCounter(r, f, in.Value)
	case f.Kind == crm.Choices:
		d.noteCombined(r, f)
		return d.assignSet(r, f, op, in.Value)
	case in.Value.IsNull() && holdsTerritory(e, f):
		return nil
	case cur != nil && cur.Value.Equal(in.Value):
		if f.IsOptOut(in.Value) { // a repeated opt-out is a new request, which a concurrent edit must not clear
			d.put(r, f.ID, in.Value)
		}
		return nil
	case e.ID == crm.EntityBreakGlass && f.ID == crm.BreakGlassUntil && cur != nil:
		return shortenBreakGlass(d, r, in.Value)
	case op.Kind == crm.OpFill && cur != nil && !cur.Value.IsNull() && !f.Stricter(in.Value, cur.Value):
		d.keepExisting(i, e, r, f, *cur, in.Value, op)
		return nil
	case f.ConflictPolicy() == crm.Transition && cur != nil && !d.allowsTransition(f, cur.Value.Str(), in.Value.Str()) &&
		!followsSource(d, r, f, cur):
		if d.env.Business.AllowsTransition(&Draft{d}, r, f, in.Value) {
			d.put(r, f.ID, in.Value)
			return nil
		}
		return d.parkTransition(i, e, r, f, op, in.Value)
	case cur != nil && d.builtins.Field(e, f).Monotonic && crm.Compare(in.Value, cur.Value) < 0 && d.sawValue(cur, op):
		return reject(crm.CodeForbidden, f.Name, "a sign-out or password change cannot be undone: sign in again")
	case cur == nil || d.sawValue(cur, op):
		d.put(r, f.ID, in.Value)
		return nil
	}
	return d.resolveConcurrent(i, e, r, f, *cur, in.Value, op)
}

func (d *decider) checkInput(e *crm.Entity, r *crm.Record, f *crm.Field, op *crm.Op, in crm.Input) error {
	recovers := d.env.AtMaster && d.m.Intent == crm.IntentRecover
	switch {
	case f == nil:
		return reject(crm.CodeUnknownField, fmt.Sprintf("%s.%d", e.Name, in.Field), "no such field in the schema at this time")
	case f.ID < crm.FirstField || f.ReadOnly && !f.Internal && !((f.Historical || recovers) && op.Kind.MayCreate()):
		return reject(crm.CodeReadOnly, f.Name, "the field is set by the system")
	case d.retirementApplies(f.Retired) && !in.Value.IsNull():
		return reject(crm.CodeRetired, f.Name, "the field is retired: omit it, or ask an administrator to reactivate it")
	case f.Immutable && !op.Kind.MayCreate():
		return reject(crm.CodeReadOnly, f.Name, "the field is set at creation and never changes")
	case (op.Kind == crm.OpSetAdd || op.Kind == crm.OpSetRemove) && f.Kind != crm.Choices:
		return reject(crm.CodeInvalid, f.Name, "the field is not a set")
	case op.Kind == crm.OpCounterAdd && (f.ConflictPolicy() != crm.Counter || in.Value.Kind() != f.Kind):
		return reject(crm.CodeInvalid, f.Name, "the field is not a counter of that kind")
	case op.Kind == crm.OpTransition && f.ConflictPolicy() != crm.Transition:
		return reject(crm.CodeInvalid, f.Name, "the field has no transitions")
	}
	if op.Kind == crm.OpSetRemove && in.Value.Kind() == crm.Choices { // an element that is no longer valid can be removed
		in.Value = crm.SetDifference(in.Value, r.Value(f.ID))
	}
	if err := f.Check(in.Value); err != nil {
		return reject(crm.CodeOf(err), "", "%v", err)
	}
	return nil
}

// resolveConcurrent resolves an edit whose author had not seen the current value. An allowed transition always
// wins, regardless of when it was made, because only the order of transitions can be validated. A migrated one
// must be later.
func (d *decider) resolveConcurrent(i int, e *crm.Entity, r *crm.Record, f *crm.Field, cur crm.Cell, v crm.Value, op *crm.Op) error {
	if derived, err := d.env.Business.Derives(&Draft{d}, r, f); derived || err != nil {
		d.put(r, f.ID, v)
		return err
	}
	closes := f.Name == field.Owner && d.env.Business.FixesOwner(e, r, op) && !crm.IsImportIntent(d.m.Intent)
	claims, err := isClaim(d, e, f, v)
	switch {
	case err != nil:
		return err
	case claims && !closes && !cur.Value.IsNull():
		return loseClaim(d, i, e, r, f, v, op)
	}
	entered, err := enteredStamp(d)
	if err != nil {
		return err
	}
	overrides := overridesAutomation(d, cur)
	if f.ConflictPolicy() == crm.Review && !overrides && !d.builtins.Field(e, f).Monotonic {
		item := d.newFieldReview("parked", i, e, r, f, op)
		message := fmt.Sprintf("%s of %s was changed by someone else; your change needs review", f.Label, e.TitleOf(r))
		d.completeReview(item, crm.CodeConflict, message, conflictSide(f, cur.Value, cur.Stamp), conflictSide(f, v, entered))
		return nil
	}
	lost, keptBy, lostBy := d.stamp, cur.Stamp, entered
	keptValue, lostValue := cur.Value, v
	wins := overrides || f.ConflictPolicy() == crm.Transition && sourceTimeOf(op).IsNull() || isLater(d, r, &cur, op)
	if d.builtins.Field(e, f).Monotonic {
		wins = crm.Compare(v, cur.Value) > 0
	}
	winner := "later edit"
	if closes {
		wins, winner = true, "owner at its closing"
	} else if claims { // the other edit only cleared the owner
		wins, winner = true, "claim"
	}
	if stricter := f.Stricter(v, cur.Value); stricter || f.Stricter(cur.Value, v) {
		wins, winner = stricter, "stricter value"
	}
	if wins {
		lost, keptValue, lostValue = cur.Stamp, lostValue, keptValue
		keptBy, lostBy = lostBy, keptBy
		d.put(r, f.ID, v)
	}
	if d.redirectMerge != nil { // the merge would have kept both values if it had come later
		d.merges.keep(e, r, setEntry{d.merges.keepingSet(e, f), lostValue, lost})
	}
	n := d.newFieldReview("conflict", i, e, r, f, op)
	message := fmt.Sprintf("Two people changed the %s field of %s without seeing each other's edit; the %s was kept",
		f.Label, e.TitleOf(r), winner)
	if overrides && wins {
		message = fmt.Sprintf("An automation changed the %s field of %s before a user's edit arrived; the user's value was kept",
			f.Label, e.TitleOf(r))
	}
	d.completeReview(n, crm.CodeConflict, message, conflictSide(f, keptValue, keptBy), conflictSide(f, lostValue, lostBy))
	d.setLoser(n, lost)
	d.raiseOutcome(crm.Merged, "", "")
	return nil
}

// overridesAutomation reports whether the edit is a user's and cur an automation's, which acted on incomplete data.
func overridesAutomation(d *decider, cur crm.Cell) bool {
	isAutomation := d.env.Business.IsAutomation
	return isAutomation(cur.Stamp.Actor) && !isAutomation(d.m.Actor) && !crm.IsImportIntent(d.m.Intent)
}

// keepExisting handles a fill of a field that already has a value, which always wins. If the author had
// not seen that value, the author's value is kept as a conflict.
func (d *decider) keepExisting(i int, e *crm.Entity, r *crm.Record, f *crm.Field, cur crm.Cell, v crm.Value, op *crm.Op) {
	if d.sawValue(&cur, op) {
		return
	}
	item := d.newFieldReview("conflict", i, e, r, f, op)
	message := fmt.Sprintf("%s of %s was already filled in by someone else; the first value was kept", f.Label, e.TitleOf(r))
	d.completeReview(item, crm.CodeConflict, message, conflictSide(f, cur.Value, cur.Stamp), conflictSide(f, v, d.stamp))
	d.raiseOutcome(crm.Merged, "", "")
}

func (d *decider) parkTransition(i int, e *crm.Entity, r *crm.Record, f *crm.Field, op *crm.Op, to crm.Value) error {
	cur := r.Cell(f.ID)
	n := d.newFieldReview("parked", i, e, r, f, op)
	msg := fmt.Sprintf("%s of %s is %q now and cannot move to %q", f.Label, e.TitleOf(r), f.Display(cur.Value).Str(), f.Display(to).Str())
	d.completeReview(n, crm.CodeTransition, msg, conflictSide(f, cur.Value, cur.Stamp), conflictSide(f, to, d.stamp))
	if op.Kind == crm.OpTransition {
		d.setField(n, crm.ReviewBase, conflictSide(f, op.Cells[0].Value, crm.Stamp{}))
	}
	d.raiseOutcome(crm.Parked, crm.CodeTransition, msg)
	return nil
}

// assignSet updates a set element by element. A patch lists the whole set: elements that it omits are
// removed, but only if its author had seen them.
func (d *decider) assignSet(r *crm.Record, f *crm.Field, op *crm.Op, v crm.Value) error {
	var elems []string
	var stamps []crm.Stamp
	if c := r.Cell(f.ID); c != nil {
		elems, stamps = c.Value.Set(), c.Elems
	}
	out := map[string]crm.Stamp{}
	for i, e := range elems {
		listed := slices.Contains(v.Set(), e)
		removes := op.Kind == crm.OpSetRemove && listed || op.Kind == crm.OpPatch && !listed
		isRespelled := !listed && op.Kind != crm.OpSetRemove && !r.Entity.IsSystem() &&
			slices.ContainsFunc(v.Set(), func(added string) bool { return sameElement(f, e, added) })
		if !isRespelled && (!removes || !d.authorSaw(stamps[i], op) || d.merges.wasKeptByMerge(f, e, stamps[i])) {
			out[e] = stamps[i]
		}
	}
	if op.Kind != crm.OpSetRemove {
		for _, e := range v.Set() {
			if _, present := out[e]; !present || op.Kind == crm.OpSetAdd {
				out[e] = d.stamp
			}
		}
	}
	d.putSet(r, f.ID, out)
	return checkSetSize(f, len(elems), len(out))
}

// sameElement reports whether a and b are one element of a set. Case does not matter in those that users type, such as tags.
func sameElement(f *crm.Field, a, b string) bool {
	return a == b || len(f.Options) == 0 && f.Source == "" && strings.EqualFold(a, b)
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

func (d *decider) addToCounter(r *crm.Record, f *crm.Field, delta crm.Value) error {
	sum, ok := crm.Add(r.Value(f.ID), delta)
	if !ok {
		return reject(crm.CodeInvalid, f.Name, "the counter would overflow, or mixes currencies")
	}
	d.put(r, f.ID, sum)
	return nil
}

// delete turns r and the records that it owns into tombstones. If the author had not seen all of r's
// values, the entity's delete policy decides whether the deletion applies.
func (d *decider) delete(i int, e *crm.Entity, r *crm.Record, op *crm.Op) error {
	if r.Deleted {
		return nil
	}
	unseen := !d.nodeHadCombined(r) || !d.nodeHadRestore(r) || slices.ContainsFunc(r.Cells, func(c crm.Cell) bool { return !d.authorSaw(c.Stamp, op) })
	if unseen && !e.Secret { // secret records are immutable and never appear in review items
		d.reportDeleteConflict(i, e, r, op)
		if e.DeletePolicy() == crm.EditWins {
			return nil
		}
	}
	r = d.edit(r)
	r.Deleted = true
	return d.cascade(e, r, d.Children, func(child *crm.Record) bool { return !child.Deleted }, true)
}

// reportDeleteConflict creates the review item for a deletion that conflicts with concurrent edits.
func (d *decider) reportDeleteConflict(i int, e *crm.Entity, r *crm.Record, op *crm.Op) {
	kind, msg := "parked", fmt.Sprintf("%s was deleted by someone who had not seen its latest changes; restore it to keep them", e.TitleOf(r))
	retryOps := []crm.Op{d.restoreOp(op)}
	switch e.DeletePolicy() {
	case crm.EditWins:
		msg = fmt.Sprintf("%s was not deleted because someone else changed it; delete it again if you still want to", e.TitleOf(r))
		retryOps = []crm.Op{*op}
	case crm.DeleteWins:
		kind, msg = "conflict", fmt.Sprintf("%s was deleted by someone who had not seen its latest changes", e.TitleOf(r))
	}
	n := d.newReview(kind, i, r)
	d.setSubject(n, op)
	d.completeReview(n, crm.CodeDeleted, msg, crm.Value{}, crm.Value{})
	d.setField(n, crm.ReviewOps, opsValue(d.Schema(), retryOps))
	if kind == "conflict" {
		d.raiseOutcome(crm.Merged, "", "")
	}
}

// editDeleted handles an edit of a deleted record.
func (d *decider) editDeleted(i int, e *crm.Entity, r *crm.Record, op *crm.Op) error {
	if d.authorSaw(r.Stamp, op) {
		return reject(crm.CodeDeleted, e.Name, "%s is deleted; restore it first", e.TitleOf(r))
	}
	kind, msg := "parked", fmt.Sprintf("%s was deleted by someone else; restore it to apply your edit", e.TitleOf(r))
	switch e.DeletePolicy() {
	case crm.EditWins:
		if err := d.restore(e, r); err != nil {
			return err
		}
		return d.assignAll(i, e, d.working[r.Ref()], op)
	case crm.DeleteWins:
		kind = "conflict"
		d.raiseOutcome(crm.Merged, "", "")
	}
	chain, err := deletedChain(d, r)
	if err != nil {
		return err
	}
	n := d.newReview(kind, i, r)
	d.setSubject(n, op)
	d.completeReview(n, crm.CodeDeleted, msg, crm.Value{}, crm.Value{})
	d.setField(n, crm.ReviewOps, opsValue(d.Schema(), append(restoreOps(d, chain), *op)))
	stays, err := staysInHeldTerritories(d, op, crm.RecordID{})
	if stays {
		d.joinDispute(n, crm.DisputeDeleted)
	}
	return err
}

// restoreOp returns the op that restores op's record. Its base version is empty, so it counts as having
// seen no values.
func (d *decider) restoreOp(op *crm.Op) crm.Op {
	return crm.Op{Kind: crm.OpRestore, Entity: op.Entity, Record: op.Record, BaseVersion: crm.Version{Timeline: uint32(d.m.Timeline)}}
}

// checkConcurrentRestore handles a restore whose node did not have the last deletion or restore of r. It reports the
// deletion that the restore overrides. If r has already been restored, it records that this author wants r too, so that
// a deletion is a conflict unless its node had both restores.
func (d *decider) checkConcurrentRestore(i int, e *crm.Entity, r *crm.Record, op *crm.Op) {
	switch {
	case d.env.Rev == crm.Pending || e.System || e.Secret:
	case r.Deleted && !d.nodeHad(r.Stamp):
		message := fmt.Sprintf("%s was restored by someone who had not seen its latest deletion; "+
			"delete it again if you still want to", e.TitleOf(r))
		remedy := d.restoreOp(op)
		remedy.Kind = crm.OpDelete
		item := d.newReview("conflict", i, r)
		d.setSubject(item, op)
		d.completeReview(item, crm.CodeDeleted, message, crm.Value{}, crm.Value{})
		d.setField(item, crm.ReviewOps, opsValue(d.Schema(), []crm.Op{remedy}))
		d.setLoser(item, r.Stamp)
		d.raiseOutcome(crm.Merged, "", "")
	case !r.Deleted && !d.nodeHadRestore(r):
		combined := max(combinedRev(r), r.Cell(crm.FieldRestored).Stamp.Rev)
		d.setDerived(r, crm.FieldCombinedRev, crm.IntegerValue(int64(combined)))
		d.markRestored(d.edit(r))
	}
}

// restore undeletes a record and the records that were deleted with it. Entered is set to this revision,
// because a replica bootstrapped since the deletion never had the record.
func (d *decider) restore(e *crm.Entity, r *crm.Record) error {
	if !r.Deleted {
		return nil
	}
	tombstone := *r
	r = d.edit(r)
	r.Deleted, r.Entered = false, d.env.Rev
	d.markRestored(r)
	d.scheduleUniqueChecks(e, r)
	if err := d.assignTerritory(e, r); err != nil {
		return err
	}
	if err := d.checkWritable(e, r.Territory); err != nil {
		return err
	}
	if err := d.merges.redirectAllLinks(e, r); err != nil {
		return err
	}
	return d.cascade(e, r, d.View.Deleted, func(child *crm.Record) bool { return child.Deleted && child.DeletedWith(&tombstone) }, false)
}

// scheduleUniqueChecks schedules uniqueness checks for a restored record, because its values may have been
// reused.
func (d *decider) scheduleUniqueChecks(e *crm.Entity, r *crm.Record) {
	for _, f := range e.Fields {
		if f.Unique {
			d.touch(r, f)
		}
	}
}

// concurrentOrder orders two concurrent edits of one field by effective time, then node, then seq, so that
// all nodes agree.
func concurrentOrder(a, b crm.Stamp) int {
	return cmp.Or(cmp.Compare(a.HLC, b.HLC), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Seq, b.Seq))
}
