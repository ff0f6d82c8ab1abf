package decide

import (
	"encoding/base64"
	"encoding/binary"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A merger merges and unmerges duplicate records, and redirects ops and links to the survivors. It needs the whole
// decider, because it applies the redirected ops and moves records between territories.
type merger struct {
	*decider
	autoMerged bool // whether matchDuplicates has merged a new record
}

// mergeRecords merges source into another record. The survivor's empty fields are filled in, sets and
// counters are combined, and links to source are redirected. Where the values differ, the survivor's value
// wins and the merge record keeps the other.
func (mg *merger) mergeRecords(e *crm.Entity, source *crm.Record, survivorID crm.RecordID) error {
	survivor, err := mg.validateMerge(e, source, survivorID)
	if survivor == nil || err != nil {
		return err
	}
	source, survivor = mg.edit(source), mg.edit(survivor)
	merge, err := mg.newMergeRecord(e, source, survivor)
	if err != nil {
		return err
	}
	mg.saveMergedKeys(e, merge, source, survivor)
	before, sourceTitle := survivor.Clone(), e.TitleOf(source)
	if err := mg.fillSurvivor(e, source, survivor); err != nil {
		return err
	}
	if !mg.autoMerged { // an automatic merge has a review item of its own
		mg.keepUnseenStamps(e, source, survivor)
		if err := mg.reportMergeConflicts(e, source, before, survivor); err != nil {
			return err
		}
	}
	mg.keepDiscarded(e, source, survivor)
	mg.mergeOptOuts(e, source, survivor)
	mg.savePriorCells(merge, before, survivor)
	if err := mg.relocate(e, before, survivor); err != nil {
		return err
	}
	source.Deleted, source.Cells = true, nil
	if err := mg.moveLinks(e, merge, source, survivor, sourceTitle); err != nil {
		return err
	}
	mg.place(merge, survivor.Root, survivor.Territory)
	mg.place(source, survivor.Root, survivor.Territory) // its data is now the survivor's, so replicas without the survivor must drop it
	return mg.moveMergeRecords(source)
}

// validateMerge validates a merge and returns the survivor, or nil if the two records are already merged.
func (mg *merger) validateMerge(e *crm.Entity, source *crm.Record, survivorID crm.RecordID) (*crm.Record, error) {
	if e.System {
		return nil, reject(crm.CodeForbidden, e.Name, "system records cannot be merged")
	}
	if e.OptionSource {
		return nil, reject(crm.CodeInvalid, e.Name, "settings cannot be merged; move the records that use one to the other, then delete it")
	}
	survivor, err := mg.mergeTarget(e, survivorID)
	switch {
	case err != nil:
		return nil, err
	case survivor.ID == source.ID && survivorID == source.ID:
		return nil, reject(crm.CodeInvalid, e.Name, "a record cannot be merged into itself")
	case survivor.ID == source.ID:
		return nil, nil
	case survivor.Deleted:
		return nil, rejectDeletedSurvivor(e, survivor)
	case slices.ContainsFunc(e.Fields, func(f *crm.Field) bool { return f.ID >= crm.MergeFieldIDLimit }):
		return nil, reject(crm.CodeInvalid, e.Name, "its records cannot be merged: it has a field numbered %d or higher", crm.MergeFieldIDLimit)
	}
	return survivor, nil
}

// mergeTarget returns the record or tombstone that a merge into id leads to. It rejects the mutation if there
// is none, or if the author's site does not hold it.
func (mg *merger) mergeTarget(e *crm.Entity, id crm.RecordID) (*crm.Record, error) {
	r, err := mg.record(e.ID, id)
	if err == nil && (r == nil || r.Deleted) {
		var survivor *crm.Record
		if survivor, err = mg.survivor(e.ID, id); survivor != nil {
			r = survivor
		}
	}
	switch {
	case err != nil:
		return nil, err
	case r == nil:
		return nil, mg.rejectMissing(e, id)
	}
	return r, mg.checkWritable(e, r.Territory)
}

func rejectDeletedSurvivor(e *crm.Entity, survivor *crm.Record) error {
	return reject(crm.CodeDeleted, e.Name, "%s is deleted; restore it first, or merge in the other direction", e.TitleOf(survivor))
}

// handleConcurrentMerge handles a request to merge a record into requestedID after someone else has merged
// it into survivor. If both lead to the same record, it does nothing. Otherwise it asks the author whether
// to merge the two survivors.
func (mg *merger) handleConcurrentMerge(i int, e *crm.Entity, survivor *crm.Record, requestedID crm.RecordID) error {
	other, err := mg.mergeTarget(e, requestedID)
	if err != nil || other.ID == survivor.ID {
		return err
	}
	if other.Deleted {
		return rejectDeletedSurvivor(e, other)
	}
	remedy := crm.MergeOp(e.ID, survivor.ID, other.ID, crm.Version{Timeline: uint32(mg.m.Timeline)})
	message := "You merged a record into " + e.TitleOf(other) + ", but someone else had already merged it into " +
		e.TitleOf(survivor) + ". Merge these two as well if they are duplicates"
	mg.parkMergeConflict(i, e, survivor, []crm.Op{remedy}, message)
	return nil
}

// newMergeRecord creates the merge record, with a copy of all of source's cells.
func (mg *merger) newMergeRecord(e *crm.Entity, source, survivor *crm.Record) (*crm.Record, error) {
	id := crm.MergeID(e.ID, source.ID)
	old, err := mg.record(crm.EntityMerge, id)
	if err != nil {
		return nil, err
	}
	isNew := old == nil
	if isNew {
		old = &crm.Record{Entity: crm.EntityMerge, ID: id}
	}
	m := mg.edit(old)
	if isNew {
		mg.originals[len(mg.originals)-1] = nil
	}
	m.Cells, m.Deleted, m.Entered = nil, false, mg.env.Rev
	mg.setField(m, crm.FieldCreatedAt, crm.InstantMillis(mg.env.HLC.Millis()))
	mg.setField(m, crm.FieldCreatedBy, crm.TextValue(mg.m.Actor))
	mg.setField(m, crm.MergeEntity, crm.TextValue(e.Name))
	mg.setField(m, crm.MergeRecord, crm.TextValue(source.ID.String()))
	mg.setField(m, crm.MergeInto, crm.TextValue(survivor.ID.String()))
	mg.setField(m, crm.MergeTitle, crm.TextValue(crm.Truncate(e.TitleOf(source), crm.MaxName)))
	mg.setField(m, crm.MergeStatus, crm.ChoiceValue(crm.StatusMerged))
	mg.setField(m, crm.MergeTerritory, crm.IntegerValue(int64(source.Territory)))
	for _, c := range source.Cells {
		c.Field += crm.MergedCellsOffset
		m.Cells = append(m.Cells, c)
	}
	return m, nil
}

// fillSurvivor copies to survivor the values that only source has, except for fields that the author set
// explicitly. A copied value keeps its author and time, so that conflicts with concurrent edits resolve as
// they would have on the original record.
func (mg *merger) fillSurvivor(e *crm.Entity, source, survivor *crm.Record) error {
	for _, f := range e.Fields {
		properties := mg.builtins.Field(e, f)
		sourceCell, survivorValue := source.Cell(f.ID), survivor.Value(f.ID)
		if sourceCell == nil || mg.setsExplicitly(survivor, f) && !properties.Monotonic || f.Series != "" || f.Name == territoryField && e.Parent == "" {
			continue
		}
		switch {
		case sourceCell.Value.IsNull():
			// A clearing that the author had not seen is copied too, so that the author's next edit conflicts with it.
			if mg.nodeHad(sourceCell.Stamp) || !survivorValue.IsNull() || f.Kind == crm.Choices {
				continue
			}
		case f.Kind == crm.Choices:
			mg.mergeSets(survivor, f, sourceCell)
			continue
		case f.ConflictPolicy() == crm.Counter:
			if err := mg.addToCounter(survivor, f, sourceCell.Value); err != nil {
				return err
			}
			continue
		case properties.Monotonic && crm.Compare(sourceCell.Value, survivorValue) > 0:
		case !survivorValue.IsNull():
			continue
		case properties.TiedTo != "" && e.Row(source).Link(properties.TiedTo) != e.Row(survivor).Link(properties.TiedTo):
			continue
		case f.Target == e.Name && (sourceCell.Value.Link() == survivor.ID || sourceCell.Value.Link() == source.ID):
			continue
		}
		c := *sourceCell
		c.Stamp.Rev = mg.env.Rev
		survivor.SetCell(c)
		mg.touch(survivor, f)
	}
	return nil
}

// setsExplicitly reports whether the same mutation sets the field explicitly.
func (mg *merger) setsExplicitly(r *crm.Record, f *crm.Field) bool {
	return slices.ContainsFunc(mg.m.Ops, func(op crm.Op) bool {
		return op.Kind == crm.OpPatch && op.Ref() == r.Ref() && slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return c.Field == f.ID })
	})
}

// mergeSets adds the elements of sourceCell that survivor lacks.
func (mg *merger) mergeSets(survivor *crm.Record, f *crm.Field, sourceCell *crm.Cell) {
	out := map[string]crm.Stamp{}
	if survivorCell := survivor.Cell(sourceCell.Field); survivorCell != nil {
		for i, elem := range survivorCell.Value.Set() {
			out[elem] = survivorCell.Elems[i]
		}
	}
	for i, elem := range sourceCell.Value.Set() {
		if !slices.ContainsFunc(survivor.Value(f.ID).Set(), func(kept string) bool { return sameElement(f, kept, elem) }) {
			s := sourceCell.Elems[i]
			s.Rev = mg.env.Rev
			out[elem] = s
		}
	}
	mg.putSet(survivor, sourceCell.Field, out)
}

// savePriorCells saves in the merge record the old state of the survivor's cells that the mutation
// changed. That is the state before the mutation or, for a new survivor, before the merge.
func (mg *merger) savePriorCells(merge, before, survivor *crm.Record) {
	if found := mg.original(survivor); found != nil {
		before = found
	}
	for _, c := range survivor.Cells {
		prior := crm.Cell{Field: c.Field}
		if b := before.Cell(c.Field); b != nil {
			prior = *b
		}
		if prior.Stamp == c.Stamp && slices.Equal(prior.Elems, c.Elems) {
			continue
		}
		prior.Field += crm.PriorCellsOffset
		merge.SetCell(prior)
	}
}

// moveLinks redirects all links from source to survivor.
func (mg *merger) moveLinks(e *crm.Entity, merge, source, survivor *crm.Record, sourceTitle string) error {
	var moved []byte
	for _, c := range mg.Schema().Entities {
		for _, f := range c.Fields {
			if f.Kind != crm.Link || f.Target != e.Name {
				continue
			}
			for r, err := range (&Draft{mg.decider}).Children(crm.Child{Entity: c, Field: f}, source.ID) {
				if err == nil {
					err = mg.checkMergeLimit(e, sourceTitle)
				}
				if err != nil {
					return err
				}
				if r.Ref() == source.Ref() {
					continue
				}
				r = mg.relink(r, f, survivor.ID)
				moved = appendMovedLink(moved, r, f)
				if err := mg.followParent(c, r, f, survivor); err != nil {
					return err
				}
			}
		}
	}
	moved, err := mg.moveRemainingUnderRoot(e, moved, source, survivor, sourceTitle)
	mg.setMovedLinks(merge, moved)
	return err
}

func (mg *merger) checkMergeLimit(e *crm.Entity, sourceTitle string) error {
	if len(mg.written) <= crm.MaxMovedRecords {
		return nil
	}
	return reject(crm.CodeTooLarge, e.Name, "more than %d records belong to %s; merge the other one into it instead", crm.MaxMovedRecords, sourceTitle)
}

// followParent moves r and its descendants to the new parent's root and territory, if f is the parent
// link.
func (mg *merger) followParent(c *crm.Entity, r *crm.Record, f *crm.Field, parent *crm.Record) error {
	if f.Name != c.Parent || c.Home != crm.HomeRoot || r.Ref() == parent.Ref() {
		return nil
	}
	return mg.moveTree(c, mg.moveChild(r, parent), map[crm.RecordRef]bool{parent.Ref(): true})
}

// moveRemainingUnderRoot moves the remaining records whose root is source, such as its review items, to
// the survivor and appends them to moved.
func (mg *merger) moveRemainingUnderRoot(e *crm.Entity, moved []byte, source, survivor *crm.Record, sourceTitle string) ([]byte, error) {
	if !isRoot(e) {
		return moved, nil
	}
	for r, err := range mg.Under(source.ID) {
		if err == nil {
			err = mg.checkMergeLimit(e, sourceTitle)
		}
		if err != nil {
			return nil, err
		}
		if w := mg.working[r.Ref()]; w != nil && w.Root != source.ID {
			continue
		}
		moved = appendMovedLink(moved, mg.moveWithAccount(r, survivor), &crm.Field{})
	}
	return moved, nil
}

// moveWithAccount is like moveChild, and also updates the account link of a review item.
func (mg *merger) moveWithAccount(r, parent *crm.Record) *crm.Record {
	if r = mg.moveChild(r, parent); r.Entity == crm.EntityReview {
		mg.setField(r, crm.ReviewAccount, crm.LinkValue(parent.Root))
	}
	return r
}

// moveMergeRecords moves the merge records of everything merged into r, directly or indirectly, to r's
// root and territory.
func (mg *merger) moveMergeRecords(r *crm.Record) error {
	ids := []crm.RecordID{r.ID}
	for i := 0; i < len(ids); i++ {
		for m, err := range crm.MergesInto(mg.View, crm.RecordRef{Entity: r.Entity, ID: ids[i]}) {
			if err != nil {
				return err
			}
			if w := mg.working[m.Ref()]; w != nil {
				m = w
			}
			source, parseErr := crm.ParseRecordID(m.Value(crm.MergeRecord).Str())
			if parseErr == nil && m.Value(crm.MergeStatus).Str() == crm.StatusMerged && !slices.Contains(ids, source) {
				mg.moveChild(m, r)
				ids = append(ids, source)
			}
		}
	}
	return nil
}

// A merge record lists the links that pointed to the merged record, in base64. Each entry has a 2-byte
// entity id, a 2-byte field id (both big-endian) and a 16-byte record id. Field id 0 marks a record that
// had the merged record as its root but no link to it. An entry with entity id 0 ends with an 8-byte revision:
// the links after it were redirected at that revision, not by the merge itself. Links beyond maxMovedLinks
// entries are not moved back by an unmerge.
const (
	movedLinkBytes = 20
	maxMovedLinks  = 2 * crm.MaxMovedRecords
)

func appendMovedLink(dst []byte, r *crm.Record, f *crm.Field) []byte {
	dst = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(dst, uint16(r.Entity)), uint16(f.ID))
	return append(dst, r.ID[:]...)
}

// appendRedirectedLink appends a link that was redirected at rev, after the merge.
func appendRedirectedLink(dst []byte, rev crm.Rev, r *crm.Record, f *crm.Field) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, make([]byte, movedLinkBytes-8)...), uint64(rev))
	return appendMovedLink(dst, r, f)
}

func (mg *merger) setMovedLinks(merge *crm.Record, b []byte) {
	mg.setField(merge, crm.MergeMovedLinks, crm.TextValue(base64.StdEncoding.EncodeToString(b)))
}

func movedLinksOf(merge *crm.Record) []byte {
	b, err := base64.StdEncoding.DecodeString(merge.Value(crm.MergeMovedLinks).Str())
	if err != nil {
		return nil
	}
	return b[:len(b)-len(b)%movedLinkBytes]
}
