package decide

import (
	"encoding/json"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// closeRepaired closes the review items about deletions and cycles that the mutation repairs. Only the masters
// do so, because a replica may lack some of an item's records.
func closeRepaired(d *decider) error {
	if d.env.Rev == crm.Pending {
		return nil
	}
	x := &structureCheck{decider: d, targets: map[crm.RecordRef]*crm.Record{}}
	for before, r := range (&Draft{d}).Changes() {
		var err error
		switch e := d.Schema().EntityByID(r.Entity); {
		case before == nil || e == nil:
		case e.ID == crm.EntityReview:
			err = closeMoveNotices(d, r)
		case !e.System && changesStructure(e, before, r):
			err = x.closeItemsAbout(e, r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// changesStructure reports whether the record was deleted or restored, or lost or changed a link.
func changesStructure(e *crm.Entity, before, r *crm.Record) bool {
	return before.Deleted != r.Deleted || slices.ContainsFunc(e.Fields, func(f *crm.Field) bool {
		return f.Kind == crm.Link && !before.Value(f.ID).IsNull() && !before.Value(f.ID).Equal(r.Value(f.ID))
	})
}

// closeItemsAbout closes the repaired items that name r, except those that the decision has already written.
func (x *structureCheck) closeItemsAbout(e *crm.Entity, r *crm.Record) error {
	reviews := x.Schema().EntityByID(crm.EntityReview)
	keys := []crm.Input{
		{Field: crm.ReviewRepairable, Value: crm.TextValue(r.ID.String())},
		{Field: crm.ReviewRelated, Value: crm.ChoicesValue(crm.SubjectRef(e, r.ID))},
	}
	for _, key := range keys {
		for item, err := range x.Having(reviews, reviews.FieldByID(key.Field), key.Value) {
			repaired := false
			if err == nil && x.working[item.Ref()] == nil && item.Value(crm.ReviewStatus).Str() == "open" {
				repaired, err = x.isRepaired(item)
				repaired = repaired || x.isDeletedAgain(item, r)
			}
			if err != nil {
				return err
			}
			if repaired {
				(&Draft{x.decider}).CloseCollision(item)
			}
		}
	}
	return nil
}

// isRepaired reports whether item is about a deletion or a cycle, and none of its records still has that problem.
func (x *structureCheck) isRepaired(item *crm.Record) (bool, error) {
	invariant := item.Value(crm.ReviewInvariant).Str()
	if invariant != invariantCycle && invariant != invariantDeletedParent && !offersOnly(item, crm.OpRestore) {
		return false, nil
	}
	var deleted *crm.Record // the item's subject, if it is still deleted
	for i, ref := range append([]string{subjectRefOf(item)}, item.Value(crm.ReviewRelated).Set()...) {
		e, id, parseErr := x.Schema().ParseSubject(ref)
		if parseErr != nil {
			return false, nil
		}
		r, err := x.record(e.ID, id)
		switch {
		case r == nil || err != nil:
			return false, err
		case i == 0 && isRestorable(r) && invariant != invariantCycle:
			if deleted = r; invariant == "" { // the subject's own concurrent changes are still deleted
				return false, nil
			}
		case r.Deleted && deleted != nil && (r.Merged() || r.DeletedWith(deleted)):
			return false, nil
		case !r.Deleted:
			if ok, err := x.hasSoundLinks(e, r, deleted); !ok || err != nil {
				return false, err
			}
		}
	}
	return true, nil
}

// isDeletedAgain reports whether item offers to delete r, and an author whose node had the item has done so.
func (x *structureCheck) isDeletedAgain(item, r *crm.Record) bool {
	return isRestorable(r) && item.Value(crm.ReviewRecord).Str() == r.ID.String() &&
		item.Stamp.Rev <= x.knownRev() && offersOnly(item, crm.OpDelete)
}

// offersOnly reports whether item is about a conflict with a deletion, and has a single op of this kind. Unlike a
// parked edit of a deleted record, an item that offers a restore or a deletion contains no field values.
func offersOnly(item *crm.Record, kind crm.OpKind) bool {
	var ops []crm.OpJSON
	return item.Value(crm.ReviewCode).Str() == string(crm.CodeDeleted) && json.Unmarshal([]byte(item.Value(crm.ReviewOps).Str()), &ops) == nil &&
		len(ops) == 1 && ops[0].Op == kind.String()
}

// hasSoundLinks reports whether the live record r is not part of a cycle, has no deleted ancestor, and does not
// link to the record deleted, which may be nil.
func (x *structureCheck) hasSoundLinks(e *crm.Entity, r, deleted *crm.Record) (bool, error) {
	for _, f := range e.Fields {
		if deleted != nil && linksTo(x.Schema(), r, f, deleted) {
			return false, nil
		}
		if f.Name == e.Parent || !isHierarchy(x.Schema(), e, f) {
			continue
		}
		if cycle, err := x.cycleThrough(r, func(*crm.Record) *crm.Field { return f }, false); cycle != nil || err != nil {
			return false, err
		}
	}
	for visited := map[crm.RecordRef]bool{}; !visited[r.Ref()]; {
		visited[r.Ref()] = true
		parent, err := x.target(r, x.parentField(r))
		if parent == nil || err != nil || isRestorable(parent) {
			return parent == nil && err == nil, err
		}
		r = parent
	}
	return false, nil // the parents form a cycle
}
