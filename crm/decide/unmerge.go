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
func (d *decider) unmerge(e *crm.Entity, id crm.RecordID) error {
	merge, err := d.record(crm.EntityMerge, crm.MergeID(e.ID, id))
	if err != nil {
		return err
	}
	survivorID, err := crm.ParseRecordID(merge.Value(crm.MergeInto).Str())
	if err != nil {
		return reject(crm.CodeInvalid, e.Name, "its merge record is corrupt: %v", err)
	}
	survivor, err := d.record(e.ID, survivorID)
	if err != nil {
		return err
	}
	if survivor == nil || survivor.Deleted {
		finalSurvivor, err := d.survivor(e.ID, survivorID)
		if err != nil {
			return err
		}
		if finalSurvivor != nil {
			if err := d.checkWritable(e, finalSurvivor.Territory); err != nil {
				return err
			}
			return reject(crm.CodeGuard, e.Name, "the record that it was merged into has been merged into %s since; undo that first", e.TitleOf(finalSurvivor))
		}
	}
	if survivor != nil && isRestorable(survivor) {
		if err := d.checkWritable(e, survivor.Territory); err != nil {
			return err
		}
		return reject(crm.CodeDeleted, e.Name, "it was merged into %s, which is deleted; restore that first", e.TitleOf(survivor))
	}
	restored, err := d.rebuildMergedRecord(e, id, merge)
	if err != nil {
		return err
	}
	if survivor != nil && !survivor.Deleted {
		d.unmergeOptOuts(e, merge, survivor, restored)
		if err := d.revertSurvivor(e, merge, survivor); err != nil {
			return err
		}
	}
	if err := d.moveLinksBack(merge, restored, survivorID); err != nil {
		return err
	}
	merge = d.edit(merge)
	d.setField(merge, crm.MergeStatus, crm.ChoiceValue(crm.StatusUndone))
	merge.Entered = d.env.Rev // send the full record, so that replicas drop the values too
	merge.Cells = slices.DeleteFunc(merge.Cells, func(c crm.Cell) bool {
		return c.Field >= crm.MergedCellsOffset || c.Field == crm.MergeMovedLinks || c.Field == crm.MergeTitle
	})
	return d.moveMergeRecords(restored)
}

// rebuildMergedRecord rebuilds the merged record from the merge record, because its tombstone may have
// expired.
func (d *decider) rebuildMergedRecord(e *crm.Entity, id crm.RecordID, merge *crm.Record) (*crm.Record, error) {
	old, err := d.record(e.ID, id)
	if err != nil {
		return nil, err
	}
	isNew := old == nil
	if isNew {
		old = &crm.Record{Entity: e.ID, ID: id}
	}
	r := d.edit(old)
	if isNew {
		d.originals[len(d.originals)-1] = nil
	}
	r.Cells, r.Deleted, r.Entered = nil, false, d.env.Rev
	r.Territory = crm.TerritoryID(merge.Value(crm.MergeTerritory).Int())
	for _, c := range merge.Cells {
		if c.Field >= crm.MergedCellsOffset && c.Field < crm.PriorCellsOffset {
			c.Field -= crm.MergedCellsOffset
			r.Cells = append(r.Cells, c)
		}
	}
	markRestored(d, r)
	d.scheduleUniqueChecks(e, r)
	if err := d.assignTerritory(e, r); err != nil {
		return nil, err
	}
	return r, d.checkWritable(e, r.Territory)
}

// revertSurvivor removes from survivor the values that the merge, or its mutation, put there.
func (d *decider) revertSurvivor(e *crm.Entity, merge, survivor *crm.Record) error {
	if err := d.checkWritable(e, survivor.Territory); err != nil {
		return err
	}
	survivor = d.edit(survivor)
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
			prior.Stamp.Rev = d.env.Rev
			survivor.SetCell(prior)
		case f.Kind == crm.Choices:
			d.unmergeSets(survivor, prior, sourceCell)
		case f.ConflictPolicy() == crm.Counter && sourceCell != nil:
			if err := d.addToCounter(survivor, f, sourceCell.Value.Negate()); err != nil {
				return err
			}
		case sourceCell != nil && sameEdit(cur.Stamp, sourceCell.Stamp):
			prior.Stamp.Rev = d.env.Rev
			survivor.SetCell(prior)
		}
	}
	return d.relocate(e, before, survivor)
}

// unmergeSets removes the set elements that came from the merged record.
func (d *decider) unmergeSets(survivor *crm.Record, prior crm.Cell, sourceCell *crm.Cell) {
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
	d.putSet(survivor, prior.Field, out)
}

// moveLinksBack points the links that the merge redirected back to the restored record. Links that have
// changed since the merge are left alone.
func (d *decider) moveLinksBack(merge, restored *crm.Record, survivorID crm.RecordID) error {
	movedAt := merge.Cell(crm.FieldCreatedAt).Stamp.Rev
	for b := movedLinksOf(merge); len(b) > 0; b = b[movedLinkBytes:] {
		entity := crm.EntityID(binary.BigEndian.Uint16(b))
		if entity == 0 {
			movedAt = crm.Rev(binary.BigEndian.Uint64(b[movedLinkBytes-8:]))
			continue
		}
		c := d.Schema().EntityByID(entity)
		if c == nil {
			continue
		}
		id := crm.FieldID(binary.BigEndian.Uint16(b[2:]))
		f := c.FieldByID(id)
		r, err := d.record(c.ID, crm.RecordID(b[4:movedLinkBytes]))
		if err != nil {
			return err
		}
		if id == 0 && r != nil && r.Root == survivorID {
			d.moveWithAccount(r, restored)
		}
		if f == nil || r == nil || r.Deleted {
			continue
		}
		if to := r.Value(f.ID).Link(); to != survivorID && !(to.IsZero() && r.Entity == restored.Entity && r.ID == survivorID) {
			continue
		}
		if cell := r.Cell(f.ID); cell != nil && !cell.Stamp.Derived() && cell.Stamp.Rev > movedAt && cell.Stamp.Rev != d.env.Rev {
			continue // a later edit chose the survivor
		}
		if err := d.followParent(c, d.relink(r, f, restored.ID), f, restored); err != nil {
			return err
		}
	}
	return nil
}
