package decide

import (
	"math"

	"github.com/tradepost-crm/tradepost/crm"
)

// survivor returns the record that id was merged into, or nil if it was not merged. It is [crm.Survivor]
// applied to this decision's working copies.
func (mg *merger) survivor(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	return crm.Survivor(mg.record, e, id)
}

// redirectLink updates r's link field f if its target was merged, so that it points to the survivor. It
// returns the survivor, or nil if the target was not merged.
func (mg *merger) redirectLink(r *crm.Record, f *crm.Field) (*crm.Record, error) {
	target, oldID := mg.Schema().Entity(f.Target), r.Value(f.ID).Link()
	if target == nil {
		return nil, nil
	}
	survivor, err := mg.survivor(target.ID, oldID)
	if survivor == nil || err != nil {
		return nil, err
	}
	mg.relink(r, f, survivor.ID)
	for id := oldID; id != survivor.ID; { // record the link in each merge, so that an unmerge moves it back
		m, err := mg.record(crm.EntityMerge, crm.MergeID(target.ID, id))
		if m == nil || err != nil {
			return survivor, err
		}
		if b := movedLinksOf(m); len(b) < maxMovedLinks*movedLinkBytes {
			mg.setMovedLinks(mg.edit(m), appendRedirectedLink(b, mg.env.Rev, r, f))
		}
		if id, err = crm.ParseRecordID(m.Value(crm.MergeInto).Str()); err != nil {
			return survivor, nil
		}
	}
	return survivor, nil
}

// redirectTouchedLinks redirects the links that the mutation sets from merged records to their survivors.
// It runs before derived values are computed.
func (mg *merger) redirectTouchedLinks() error {
	if mg.env.Rev == crm.Pending {
		return nil
	}
	for i := range mg.touched {
		t := &mg.touched[i]
		r := mg.working[t.record]
		if t.field.Kind != crm.Link || r == nil || r.Deleted || r.Value(t.field.ID).IsNull() {
			continue
		}
		target, id := mg.Schema().Entity(t.field.Target), r.Value(t.field.ID).Link()
		if target == nil {
			continue
		}
		found, err := mg.record(target.ID, id)
		switch {
		case err != nil:
			return err
		case found != nil && found.Erased():
			mg.anonymizeIfUnawareOfErasure(r, found)
		case found != nil && !found.Deleted:
			t.liveTarget = id
		default:
			if _, err := mg.redirectLink(r, t.field); err != nil {
				return err
			}
		}
	}
	return nil
}

// relink points r's link field f at another record, or clears it if that record is r itself. The cell
// keeps its stamp, so that conflict detection is unaffected. Because the stamp does not show the change,
// the record is sent to replicas in full.
func (mg *merger) relink(r *crm.Record, f *crm.Field, to crm.RecordID) *crm.Record {
	r = mg.edit(r)
	c := *r.Cell(f.ID)
	if c.Value = crm.LinkValue(to); r.ID == to && f.Target == mg.Schema().EntityByID(r.Entity).Name {
		c.Value = crm.Value{}
	}
	r.SetCell(c)
	r.Entered = mg.env.Rev
	return r
}

// redirectOpToSurvivor applies an edit of a merged record to the survivor, and reports whether it did.
// This way, edits made concurrently with the merge are not lost.
func (mg *merger) redirectOpToSurvivor(i int, e *crm.Entity, op *crm.Op) (bool, error) {
	if e.System || op.Kind == crm.OpCreate {
		return false, nil
	}
	survivor, err := mg.survivor(e.ID, op.Record)
	if survivor == nil || err != nil {
		return false, err
	}
	if survivor.Erased() {
		return true, mg.editErased(i, e, survivor, op)
	}
	if op.Kind == crm.OpRestore {
		return true, mg.unmerge(e, op.Record)
	}
	merge, err := mg.record(crm.EntityMerge, crm.MergeID(e.ID, op.Record))
	if err != nil {
		return true, err
	}
	if err := mg.checkRedirectable(e, op, merge, survivor); err != nil {
		return true, err
	}
	to := *op
	to.Record = survivor.ID
	if op.Kind == crm.OpFill { // the survivor keeps its own import key, which is not a conflict
		to.Cells = withoutImportKey(e, op)
	}
	switch otherID := op.MergeSurvivorID(); {
	case op.Kind == crm.OpDelete:
		base := crm.Version{Timeline: uint32(mg.m.Timeline)}
		remedy := crm.Op{Kind: crm.OpDelete, Entity: e.ID, Record: survivor.ID, BaseVersion: base}
		message := e.TitleOf(survivor) + " was not deleted: the record that you deleted had been merged into it. " +
			"Delete it too if you still want to"
		mg.parkMergeConflict(i, e, survivor, []crm.Op{remedy}, message)
		return true, nil
	case !otherID.IsZero():
		return true, mg.handleConcurrentMerge(i, e, survivor, otherID)
	}
	mg.redirectMerge = merge
	defer func() { mg.redirectMerge = nil }()
	if survivor.Deleted {
		return true, mg.editDeleted(i, e, survivor, &to)
	}
	return true, mg.assignAll(i, e, survivor, &to)
}

// originalStamp returns the stamp that a value had in the merged record, if it came from there. Otherwise it
// returns a stamp that no author can have seen, except for an edit by the author's node after the merge, which may
// have been redirected too.
func originalStamp(merge *crm.Record, s crm.Stamp) crm.Stamp {
	isCopy := s.Rev >= merge.Cell(crm.FieldCreatedAt).Stamp.Rev // one edit, such as an import, may have written both records
	for i := range merge.Cells {
		c := &merge.Cells[i]
		if !isCopy || c.Field < crm.MergedCellsOffset || c.Field >= crm.PriorCellsOffset {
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
	s.Rev = crm.Pending
	if !isCopy {
		s.Seq = math.MaxUint64
	}
	return s
}

// sameEdit reports whether two stamps belong to the same edit, ignoring their revisions.
func sameEdit(a, b crm.Stamp) bool {
	a.Rev, b.Rev = 0, 0
	return a == b
}

// redirectAllLinks redirects the links of a restored record from merged records to their survivors.
func (mg *merger) redirectAllLinks(e *crm.Entity, r *crm.Record) error {
	for _, f := range e.Fields {
		to := r.Value(f.ID).Link()
		target := mg.Schema().Entity(f.Target)
		if to.IsZero() || target == nil {
			continue
		}
		found, err := mg.record(target.ID, to)
		if err == nil && (found == nil || found.Deleted) {
			_, err = mg.redirectLink(r, f)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
