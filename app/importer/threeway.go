package importer

import (
	"slices"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// isEdited reports whether a field has a value that was entered in Tradepost, or derived from one.
func isEdited(rec *crm.Record, f *crm.Field) bool {
	cell := rec.Cell(f.ID)
	if cell == nil {
		return false
	}
	edit := causeOf(rec, cell)
	return !edit.Derived() && !rec.IsMigrated(edit) && !isDefault(rec, f, cell)
}

// loadHistory reads the history of a row's record if a migration may need it. It also lists the edits that an interrupted
// run replaced, but did not report.
func (r *runner) loadHistory(rd *store.Reader, it *item) (err error) {
	rec, logged := it.existing, r.lastLogged[it.existing.ID].Changes
	isLocal := func(c crm.Cell) bool {
		return !crm.IsImportCell(c.Field) && !c.Stamp.Derived() && !rec.IsMigrated(c.Stamp)
	}
	if d := it.draft; r.migrates && d.namesByID(rec) {
		if !d.sourceTime.IsNull() && rec.Stamp.HLC.Millis() > d.exportedAt() {
			rec.history, err = rd.History(rec.Record)
		}
		return err
	}
	if !r.migrates || logged == nil && !slices.ContainsFunc(rec.Cells, isLocal) {
		return nil
	}
	if rec.history, err = rd.History(rec.Record); err != nil || len(rec.history) == 0 || !rec.IsMigrated(rec.Stamp) {
		return err
	}
	before := rec.BeforeLastChange(rec.history[0])
	for _, c := range logged {
		if f := r.mapping.entity.FieldByID(c.Field); f != nil && isEdited(before, f) && !isEdited(rec.Record, f) {
			r.addDifference(it, rec.Record, f.Name, replacedReason)
		}
	}
	return nil
}

// compareWithBase compares a row's value of an edited field with the last migrated value. It returns why the edit stays,
// or "" if the source has changed the field too.
func (d *draft) compareWithBase(rec *existingRecord, f *crm.Field) string {
	state, ifDifferent := rec.Record, ""
	if d.merged { // the history is that of the survivor
		ifDifferent = unknownBaseSkipReason
	}
	for history := rec.history; state.Cell(crm.FieldSourceTime) != nil; history = history[1:] {
		cell, isBase := state.Cell(f.ID), !isEdited(state, f)
		value := d.values[f]
		if parts, ok := d.address[f]; ok {
			value = crm.AddressValue(mergeAddress(state.Value(f.ID).Address(), parts))
		}
		switch {
		case (isBase || state.IsMigrated(state.Stamp)) && equalInFile(f, value, state.Value(f.ID)):
			return editedSkipReason
		case isBase && cell != nil && value.IsNull() && (cell.Stamp.Derived() || f.Default != "" || f.Kind == crm.Link):
			return unknownBaseSkipReason // the node may have filled in an empty cell
		case isBase:
			return ifDifferent
		case len(history) == 0:
			return unknownBaseSkipReason
		}
		before := state.BeforeLastChange(history[0])
		if at := state.SourceTime(); !at.Equal(before.SourceTime()) && at.Int() < cell.Stamp.HLC.Millis() {
			ifDifferent = unknownBaseSkipReason // this version lost to the edit, so its value was not stored
		}
		state = before
	}
	return ifDifferent
}

// addDifference names a record, or one of its fields, that differs from its row.
func (r *runner) addDifference(it *item, rec *crm.Record, field, reason string) {
	e := r.mapping.entity
	diff := api.SkippedRecord{Entity: e.Name, ID: rec.ID.String(), Title: e.TitleOf(rec), Field: field, Reason: reason}
	if reason == replacedReason {
		diff.Code = crm.CodeConflict
	}
	if !slices.Contains(it.differences, diff) {
		it.differences = append(it.differences, diff)
	}
}
