package decide

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// redact applies a mutation with [crm.IntentRedact]. No rule can block it, and it reaches immutable fields and deleted
// records. Each value keeps its stamp, and so its author. It skips a record that has changed since it was read, which
// the erasure's next search finds again.
func redact(d *decider) error {
	for _, op := range d.m.Ops {
		r, err := d.Record(op.Entity, op.Record)
		if err != nil {
			return err
		}
		if r == nil || r.Stamp.Rev != op.BaseVersion.Rev {
			continue
		}
		last := r.Stamp
		if r = d.edit(r); r.Deleted { // a restore needs to know which edit deleted it
			r.Stamp, r.Stamp.Rev = last, d.env.Rev
		}
		for _, in := range op.Cells {
			if c := r.Cell(in.Field); c != nil {
				if c.Value.Kind() == crm.Choices { // the op lists what to remove, because a set can be larger than an edit
					isRemoved := func(elem string) bool { return slices.Contains(in.Value.Set(), elem) }
					in.Value = crm.ChoicesValue(slices.DeleteFunc(slices.Clone(c.Value.Set()), isRemoved)...)
				}
				r.SetCell(c.WithValue(in.Value, c.Stamp))
			}
			r.MarkCleaned(in.Field, d.stamp)
		}
		d.dropHistory(r, cmp.Or(r.Value(crm.FieldErasureStatus).Str(), crm.StatusCleaned))
	}
	return d.checkSizes()
}

// erase carries out the erasures that the mutation created. It runs after all rules, so that no rule can
// block it. Only the masters run it, because only they hold all related records.
func (d *decider) erase() error {
	if d.env.Rev == crm.Pending {
		return nil
	}
	for _, ref := range slices.Clone(d.created) {
		if erasure := d.working[ref]; erasure.Entity == crm.EntityErasure {
			if err := (&eraser{decider: d, targets: map[crm.RecordRef]bool{}}).eraseAll(erasure); err != nil {
				return err
			}
		}
	}
	return nil
}

// An eraser carries out one erasure.
type eraser struct {
	*decider
	targets map[crm.RecordRef]bool // records that the erasure removes
	merged  []string               // records that had been merged into the targets, as "entity:id"
}

func (x *eraser) eraseAll(erasure *crm.Record) error {
	for _, subjectRef := range erasure.Value(crm.ErasureRecords).Set() {
		e, id, err := x.Schema().ParseSubject(subjectRef)
		if err != nil {
			return reject(crm.CodeOf(err), "records", "%v", err)
		}
		x.targets[e.Ref(id)] = true
	}
	for _, step := range []struct {
		field crm.FieldID
		apply func(*crm.Entity, *crm.Record) error
	}{{crm.ErasureRecords, x.remove}, {crm.ErasureNameRetained, x.keepNameOnly}, {crm.ErasureAnonymized, x.anonymizeIfLive}} {
		for _, subjectRef := range erasure.Value(step.field).Set() {
			e, id, err := x.Schema().ParseSubject(subjectRef)
			if err != nil {
				return reject(crm.CodeOf(err), "erasure", "%v", err)
			}
			if e.System && !e.ID.Properties().Erasable {
				return reject(crm.CodeForbidden, e.Name, "system records cannot be erased")
			}
			r, err := x.record(e.ID, id)
			if err == nil && r != nil {
				err = step.apply(e, r)
			}
			if err == nil {
				err = x.eraseRelated(e, id)
			}
			if err != nil {
				return err
			}
		}
	}
	if len(x.merged) > 0 { // list the merged records too: their encrypted values have separate keys and still exist in old copies of the data
		x.put(erasure, crm.ErasureRecords, crm.ChoicesValue(append(x.merged, erasure.Value(crm.ErasureRecords).Set()...)...))
	}
	return nil
}

// remove permanently deletes a record. If other records link to it, as orders do to a customer, a placeholder
// stays. That of a document keeps its amounts, so that totals do not change.
func (x *eraser) remove(e *crm.Entity, r *crm.Record) error {
	if e.ID == crm.EntityReview {
		x.eraseReview(r)
		return nil
	}
	if !r.Deleted {
		referenced, err := x.isReferenced(e, r)
		if err != nil {
			return err
		}
		if referenced {
			keep := isStructural
			if hasAmounts(e) && !e.IsPerson() && !isRoot(e) {
				keep = isStatistical
			}
			x.anonymize(e, x.edit(r), keep)
			return nil
		}
	}
	r = x.edit(r)
	r.Deleted, r.Cells = true, nil
	x.dropHistory(r, crm.StatusErased)
	return nil
}

func (x *eraser) keepNameOnly(e *crm.Entity, r *crm.Record) error {
	x.anonymize(e, x.edit(r), isNameOrStructural)
	return nil
}

func (x *eraser) anonymizeIfLive(e *crm.Entity, r *crm.Record) error {
	if !r.Deleted {
		x.anonymize(e, x.edit(r), isStatistical)
	}
	return nil
}

// dropHistory makes every node drop r's earlier values. The record is sent in full, because a delta cannot
// express removed cells.
func (d *decider) dropHistory(r *crm.Record, status string) {
	d.put(r, crm.FieldErasureStatus, crm.ChoiceValue(status))
	r.Entered = d.env.Rev
}

// isReferenced reports whether a live record that is not being erased links to r.
func (x *eraser) isReferenced(e *crm.Entity, r *crm.Record) (bool, error) {
	for _, c := range x.Schema().Entities {
		for _, f := range c.Fields {
			if f.Kind != crm.Link || f.Target != e.Name {
				continue
			}
			for other, err := range (&Draft{x.decider}).Children(crm.Child{Entity: c, Field: f}, r.ID) {
				if err != nil || !x.targets[other.Ref()] {
					return err == nil, err
				}
			}
		}
	}
	return false, nil
}

// anonymize removes the values of r other than those of the fields to keep. It also closes r, because nobody can do
// that afterward.
func (d *decider) anonymize(e *crm.Entity, r *crm.Record, keep func(*crm.Entity, *crm.Field) bool) {
	r.Cells = slices.DeleteFunc(r.Cells, func(c crm.Cell) bool {
		f := e.FieldByID(c.Field)
		return f == nil || f.ID >= crm.FirstField && !keep(e, f)
	})
	for _, f := range e.Fields {
		if f.Required && f.Kind == crm.Text && !f.Unique && r.Cell(f.ID) == nil {
			d.put(r, f.ID, crm.TextValue(crm.ErasedText))
		}
	}
	if missing := e.CheckPerson(r.Value); missing != nil {
		d.put(r, e.Field(missing.Item).ID, crm.TextValue(crm.ErasedText))
	}
	d.env.Business.Close(&Draft{d}, r)
	d.dropHistory(r, crm.StatusErased)
}

func hasAmounts(e *crm.Entity) bool {
	return slices.ContainsFunc(e.Fields, func(f *crm.Field) bool { return f.Money })
}

// isCustom reports whether an admin has added the field to a built-in entity.
func isCustom(e *crm.Entity, f *crm.Field) bool {
	return e.ID < crm.FirstCustomEntity && f.ID >= crm.FirstCustomField
}

// isStructural reports whether a placeholder needs the field, to be numbered, placed and listed.
func isStructural(e *crm.Entity, f *crm.Field) bool {
	isRequired := f.Required && e.ID < crm.FirstCustomEntity
	return isStatistical(e, f) && !isCustom(e, f) && (isRequired || f.Kind == crm.Text || f.Name == e.Parent)
}

// isNameOrStructural also selects what a retained document prints about its customer.
func isNameOrStructural(e *crm.Entity, f *crm.Field) bool {
	return isStructural(e, f) || f.Kind == crm.Address && !isCustom(e, f) || slices.Contains(e.Title, f.Name)
}

// isStatistical reports whether reports use the field, and it cannot identify a person on its own.
func isStatistical(_ *crm.Entity, f *crm.Field) bool {
	switch f.Kind {
	case crm.Link, crm.Choice, crm.Bool, crm.Integer, crm.Decimal:
		return true
	case crm.Choices:
		return len(f.Options) > 0
	case crm.Date, crm.Instant:
		return f.Required || f.Indexed // keeps an invoice date, but not a birthday
	case crm.Text:
		return f.Series != "" || f.Name == territoryField || f.Name == field.Currency
	}
	return false
}

// eraseRelated removes a record's values from review items and merge records, and from the tombstones of
// records merged into it. Those merged records are added to the erasure.
func (x *eraser) eraseRelated(e *crm.Entity, id crm.RecordID) error {
	reviews, merge := x.Schema().EntityByID(crm.EntityReview), x.Schema().EntityByID(crm.EntityMerge)
	for item, err := range crm.ReviewsAbout(x.View, e.Ref(id)) {
		if err != nil {
			return err
		}
		x.eraseReview(item)
	}
	for item, err := range x.Having(reviews, reviews.FieldByID(crm.ReviewRelated), crm.ChoicesValue(crm.SubjectRef(e, id))) {
		if err != nil {
			return err
		}
		x.eraseReview(item)
	}
	for _, f := range []crm.FieldID{crm.MergeInto, crm.MergeRecord} {
		for m, err := range x.Having(merge, merge.FieldByID(f), crm.TextValue(id.String())) {
			if err != nil {
				return err
			}
			if w := x.working[m.Ref()]; w != nil && w.ErasureRev() == x.env.Rev || m.Value(crm.MergeEntity).Str() != e.Name {
				continue
			}
			m = x.edit(m)
			m.Cells = slices.DeleteFunc(m.Cells, func(c crm.Cell) bool {
				return c.Field >= crm.MergedCellsOffset || c.Field == crm.MergeMovedLinks || c.Field == crm.MergeTitle
			})
			x.dropHistory(m, crm.StatusCleaned)
			mergedID, err := crm.ParseRecordID(m.Value(crm.MergeRecord).Str())
			if err != nil || f == crm.MergeRecord {
				continue
			}
			old, err := x.record(e.ID, mergedID)
			if err != nil {
				return err
			}
			if old != nil && old.Deleted {
				old = x.edit(old)
				old.Cells = nil
				x.dropHistory(old, crm.StatusErased)
			}
			if m.Value(crm.MergeStatus).Str() == crm.StatusMerged {
				x.merged = append(x.merged, crm.SubjectRef(e, mergedID))
			}
			if err := x.eraseRelated(e, mergedID); err != nil {
				return err
			}
		}
	}
	return nil
}

// eraseReview removes the content of a review item and keeps only its metadata.
func (x *eraser) eraseReview(item *crm.Record) {
	item = x.edit(item)
	item.Cells = slices.DeleteFunc(item.Cells, func(c crm.Cell) bool {
		return slices.Contains([]crm.FieldID{crm.ReviewKept, crm.ReviewLost, crm.ReviewBase, crm.ReviewOps, crm.ReviewInternal,
			crm.ReviewRemedies, crm.ReviewResolution}, c.Field)
	})
	x.put(item, crm.ReviewMessage, crm.TextValue(crm.ErasedText))
	if item.Value(crm.ReviewStatus).Str() == "open" {
		x.put(item, crm.ReviewStatus, crm.ChoiceValue("dismissed"))
	}
	x.dropHistory(item, crm.StatusCleaned)
}

const erasedMessage = "the record was erased at the person's request and can no longer be edited"

// editErased handles an edit of an erased record. If the author could not have known of the erasure, the
// values are dropped, and the review item does not contain them.
func (d *decider) editErased(i int, e *crm.Entity, r *crm.Record, op *crm.Op) error {
	if d.env.Rev == crm.Pending || d.authorSaw(r.Cell(crm.FieldErasureStatus).Stamp, op) {
		return reject(crm.CodeErased, e.Name, erasedMessage)
	}
	d.reportErasedEdit(i, r, op)
	return nil
}

func (d *decider) reportErasedEdit(i int, r *crm.Record, op *crm.Op) {
	item := d.newReview("conflict", i, r)
	d.setSubject(item, op)
	d.setField(item, crm.ReviewCode, crm.TextValue(string(crm.CodeErased)))
	d.setField(item, crm.ReviewMessage, crm.TextValue("Your changes were not saved: "+erasedMessage))
	d.joinDispute(item, crm.DisputeDeleted)
	d.raiseOutcome(crm.Merged, crm.CodeErased, erasedMessage)
}

// anonymizeIfUnawareOfErasure removes personal data from a new record that links to an erased one, if its
// author could not have known of the erasure. Records with amounts, such as sales documents and
// opportunities, are kept as entered, because goods may already be in transit.
func (d *decider) anonymizeIfUnawareOfErasure(r, erased *crm.Record) {
	i, e := d.creatingOp(r), d.Schema().EntityByID(r.Entity)
	if i >= 0 && !hasAmounts(e) && !d.authorSaw(erased.Cell(crm.FieldErasureStatus).Stamp, &d.m.Ops[i]) {
		d.eraseOnArrival(i, r)
	}
}

// FollowErasure erases r if it is new and target, to which it is attached, is erased. Only the masters do this.
func (dr *Draft) FollowErasure(r, target *crm.Record) {
	if dr.Optimistic() || !target.Erased() {
		return
	}
	if i := dr.d.creatingOp(r); i >= 0 {
		dr.d.eraseOnArrival(i, r)
	}
}

// creatingOp returns the index of the op that created r, or -1 if there is none.
func (d *decider) creatingOp(r *crm.Record) int {
	if !slices.Contains(d.created, r.Ref()) {
		return -1
	}
	return slices.IndexFunc(d.m.Ops, func(op crm.Op) bool { return op.Ref() == r.Ref() })
}

// eraseOnArrival makes a placeholder of the record that op i created, and tells its author.
func (d *decider) eraseOnArrival(i int, r *crm.Record) {
	if !r.Erased() {
		d.anonymize(d.Schema().EntityByID(r.Entity), r, isStructural)
		d.reportErasedEdit(i, r, &d.m.Ops[i])
	}
}

// withoutErasedValues returns ops with the values removed from every op that edits or links to an erased
// record, and reports whether there was such an op. This keeps erased data out of the review item of an
// edit that is rejected for another reason.
func (d *decider) withoutErasedValues(ops []crm.Op) ([]crm.Op, bool, error) {
	if d.env.Rev == crm.Pending {
		return ops, false, nil
	}
	out, found := slices.Clone(ops), false
	for i, op := range out {
		erased, err := d.isErased(op.Entity, op.Record)
		for _, c := range op.Cells {
			if e := d.Schema().EntityByID(op.Entity); err == nil && !erased && e != nil && !c.Value.Link().IsZero() {
				if f := e.FieldByID(c.Field); f != nil && d.Schema().Entity(f.Target) != nil {
					erased, err = d.isErased(d.Schema().Entity(f.Target).ID, c.Value.Link())
				}
			}
		}
		if err != nil {
			return nil, false, err
		}
		if erased {
			out[i].Cells, found = nil, true
		}
	}
	return out, found, nil
}

// isErased reports whether the record was erased, even if its tombstone has expired.
func (d *decider) isErased(e crm.EntityID, id crm.RecordID) (bool, error) {
	r, err := d.Record(e, id)
	if r != nil || err != nil {
		return r != nil && r.Erased(), err
	}
	entity, erasure := d.Schema().EntityByID(e), d.Schema().EntityByID(crm.EntityErasure)
	if entity == nil {
		return false, nil
	}
	for _, err := range d.Having(erasure, erasure.FieldByID(crm.ErasureRecords), crm.ChoicesValue(crm.SubjectRef(entity, id))) {
		return err == nil, err
	}
	return false, nil
}
