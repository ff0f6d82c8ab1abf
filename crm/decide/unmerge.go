package decide

import (
	"encoding/binary"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// unmerge undoes the merge of a record. The record is restored to its earlier state, links that still
// point to the survivor move back, and the survivor loses the values that it gained. Anything changed
// since the merge is left alone. A survivor in the recycle bin must be restored first, because it and the records
// that were deleted with it would keep the merged record's values.
func (mg *merger) unmerge(e *crm.Entity, id crm.RecordID) error {
	merge, err := mg.record(crm.EntityMerge, crm.MergeID(e.ID, id))
	if err != nil {
		return err
	}
	survivorID, err := crm.ParseRecordID(merge.Value(crm.MergeInto).Str())
	if err != nil {
		return reject(crm.CodeInvalid, e.Name, "its merge record is corrupt: %v", err)
	}
	survivor, err := mg.record(e.ID, survivorID)
	if err != nil {
		return err
	}
	if survivor == nil || survivor.Deleted {
		finalSurvivor, err := mg.survivor(e.ID, survivorID)
		if err != nil {
			return err
		}
		if finalSurvivor != nil {
			if err := mg.checkWritable(e, finalSurvivor.Territory); err != nil {
				return err
			}
			return reject(crm.CodeGuard, e.Name, "the record that it was merged into has been merged into %s since; undo that first", e.TitleOf(finalSurvivor))
		}
	}
	if survivor != nil && isRestorable(survivor) {
		if err := mg.checkWritable(e, survivor.Territory); err != nil {
			return err
		}
		return reject(crm.CodeDeleted, e.Name, "it was merged into %s, which is deleted; restore that first", e.TitleOf(survivor))
	}
	restored, err := mg.rebuildMergedRecord(e, id, merge)
	if err != nil {
		return err
	}
	if survivor != nil && !survivor.Deleted {
		mg.unmergeOptOuts(e, merge, survivor, restored)
		if err := mg.revertSurvivor(e, merge, survivor); err != nil {
			return err
		}
	}
	if err := mg.moveLinksBack(merge, restored, survivorID); err != nil {
		return err
	}
	merge = mg.edit(merge)
	mg.setField(merge, crm.MergeStatus, crm.ChoiceValue(crm.StatusUndone))
	merge.Entered = mg.env.Rev // send the full record, so that replicas drop the values too
	merge.Cells = slices.DeleteFunc(merge.Cells, func(c crm.Cell) bool {
		return c.Field >= crm.MergedCellsOffset || c.Field == crm.MergeMovedLinks || c.Field == crm.MergeTitle
	})
	return mg.moveMergeRecords(restored)
}

// rebuildMergedRecord rebuilds the merged record from the merge record, because its tombstone may have
// expired.
func (mg *merger) rebuildMergedRecord(e *crm.Entity, id crm.RecordID, merge *crm.Record) (*crm.Record, error) {
	old, err := mg.record(e.ID, id)
	if err != nil {
		return nil, err
	}
	isNew := old == nil
	if isNew {
		old = &crm.Record{Entity: e.ID, ID: id}
	}
	r := mg.edit(old)
	if isNew {
		mg.originals[len(mg.originals)-1] = nil
	}
	r.Cells, r.Deleted, r.Entered = nil, false, mg.env.Rev
	r.Territory = crm.TerritoryID(merge.Value(crm.MergeTerritory).Int())
	for _, c := range merge.Cells {
		if c.Field >= crm.MergedCellsOffset && c.Field < crm.PriorCellsOffset {
			c.Field -= crm.MergedCellsOffset
			r.Cells = append(r.Cells, c)
		}
	}
	mg.markRestored(r)
	mg.scheduleUniqueChecks(e, r)
	if err := mg.assignTerritory(e, r); err != nil {
		return nil, err
	}
	return r, mg.checkWritable(e, r.Territory)
}

// revertSurvivor removes from survivor the values that the merge, or its mutation, put there.
func (mg *merger) revertSurvivor(e *crm.Entity, merge, survivor *crm.Record) error {
	if err := mg.checkWritable(e, survivor.Territory); err != nil {
		return err
	}
	survivor = mg.edit(survivor)
	before := survivor.Clone()
	for _, prior := range merge.Cells {
		if prior.Field < crm.PriorCellsOffset {
			continue
		}
		prior.Field -= crm.PriorCellsOffset
		f, cur := e.FieldByID(prior.Field), survivor.Cell(prior.Field)
		if f == nil || cur == nil {
			continue
		}
		sourceCell := merge.Cell(prior.Field + crm.MergedCellsOffset)
		switch {
		case sameEdit(cur.Stamp, merge.Cell(crm.FieldCreatedAt).Stamp):
			prior.Stamp.Rev = mg.env.Rev
			survivor.SetCell(prior)
		case f.Kind == crm.Choices:
			mg.unmergeSets(survivor, prior, sourceCell)
		case f.ConflictPolicy() == crm.Counter && sourceCell != nil:
			if err := mg.addToCounter(survivor, f, sourceCell.Value.Negate()); err != nil {
				return err
			}
		case sourceCell != nil && sameEdit(cur.Stamp, sourceCell.Stamp):
			prior.Stamp.Rev = mg.env.Rev
			survivor.SetCell(prior)
		}
	}
	if err := mg.unmergeKept(e, merge, before, survivor); err != nil {
		return err
	}
	return mg.relocate(e, before, survivor)
}

// unmergeSets removes the set elements that came from the merged record.
func (mg *merger) unmergeSets(survivor *crm.Record, prior crm.Cell, sourceCell *crm.Cell) {
	if sourceCell == nil {
		return
	}
	cur, out := survivor.Cell(prior.Field), map[string]crm.Stamp{}
	for i, elem := range cur.Value.Set() {
		at, inSource := slices.BinarySearch(sourceCell.Value.Set(), elem)
		if !inSource || !sameEdit(cur.Elems[i], sourceCell.Elems[at]) || slices.Contains(prior.Value.Set(), elem) {
			out[elem] = cur.Elems[i]
		}
	}
	mg.putSet(survivor, prior.Field, out)
}

// moveLinksBack points the links that the merge redirected back to the restored record. Links that have
// changed since the merge are left alone.
func (mg *merger) moveLinksBack(merge, restored *crm.Record, survivorID crm.RecordID) error {
	movedAt := merge.Cell(crm.FieldCreatedAt).Stamp.Rev
	for b := movedLinksOf(merge); len(b) > 0; b = b[movedLinkBytes:] {
		entity := crm.EntityID(binary.BigEndian.Uint16(b))
		if entity == 0 {
			movedAt = crm.Rev(binary.BigEndian.Uint64(b[movedLinkBytes-8:]))
			continue
		}
		c := mg.Schema().EntityByID(entity)
		if c == nil {
			continue
		}
		id := crm.FieldID(binary.BigEndian.Uint16(b[2:]))
		f := c.FieldByID(id)
		r, err := mg.record(c.ID, crm.RecordID(b[4:movedLinkBytes]))
		if err != nil {
			return err
		}
		if id == 0 && r != nil && r.Root == survivorID {
			mg.moveWithAccount(r, restored)
		}
		if f == nil || r == nil || r.Deleted {
			continue
		}
		if to := r.Value(f.ID).Link(); to != survivorID && !(to.IsZero() && r.Entity == restored.Entity && r.ID == survivorID) {
			continue
		}
		if cell := r.Cell(f.ID); cell != nil && !cell.Stamp.Derived() && cell.Stamp.Rev > movedAt && cell.Stamp.Rev != mg.env.Rev {
			continue // a later edit chose the survivor
		}
		if err := mg.followParent(c, mg.relink(r, f, restored.ID), f, restored); err != nil {
			return err
		}
	}
	return nil
}
