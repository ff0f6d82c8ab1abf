package records

import (
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/history"
)

// An undoPlan holds the ops that revert an edit, in one group per record.
type undoPlan struct {
	edit        crm.Stamp
	result      api.UndoResult
	opsByRecord [][]crm.Op
}

// planUndo computes the ops that revert an edit, given this node's current data.
func planUndo(in api.UndoRequest, rd *app.Reader, actor string) (*undoPlan, error) {
	u := &undoPlan{edit: crm.Stamp{Node: in.Node, Seq: in.Seq}}
	var records []*crm.Record
	var err error
	switch {
	case in.Seq == 0:
		if u.edit, err = lastEditOf(rd, actor); err == nil {
			records, err = recordsChangedBy(rd, &u.edit)
		}
		if err == nil {
			err = rejectMassUpdate(rd, records)
		}
	default:
		records, err = recordsChangedBy(rd, &u.edit)
	}
	if err != nil {
		return nil, err
	}
	if err := u.addRecords(rd, records); err != nil {
		return nil, err
	}
	if err := u.checkConsistent(); err != nil {
		return nil, err
	}
	u.result.Node, u.result.Seq, u.result.By, u.result.At = u.edit.Node, u.edit.Seq, u.edit.Actor, u.edit.HLC.Time()
	u.result.Reverted = append([]api.RevertedRecord{}, u.result.Reverted...)
	u.result.Skipped = append([]api.SkippedChange{}, u.result.Skipped...)
	u.result.Edits = []api.WriteResult{}
	return u, nil
}

// rejectMassUpdate returns an error if the user's last edit is part of a mass update, because undoing it
// would revert only that part.
func rejectMassUpdate(rd *app.Reader, records []*crm.Record) error {
	for _, rec := range records {
		id := rec.ID
		switch e := rd.Schema().EntityByID(rec.Entity); {
		case e != nil && e.Name == "mass_update_part":
			id = e.Row(rec).Link(field.MassUpdate)
		case e == nil || e.Name != "mass_update":
			continue
		}
		e, massUpdate, err := app.AnyRecord(rd.Reader, "mass_update", id)
		if err != nil {
			return err
		}
		msg := "your last edit was part of this mass update; run `tradepost undo " + id.String() + "` to undo it"
		if e.Row(massUpdate).Text(field.Status) == "undone" {
			msg = "your last edit undid this mass update; run the update again to reapply it"
		}
		return &crm.Error{Code: crm.CodeConflict, Item: id.String(), Message: msg}
	}
	return nil
}

// addRecords adds the ops that revert the edit in each of the records. It skips the survivor of a merge,
// because restoring the merged record reverts the survivor too.
func (u *undoPlan) addRecords(rd *app.Reader, records []*crm.Record) error {
	merges, survivors := make([]*crm.Record, len(records)), map[crm.RecordRef]bool{}
	for i, rec := range records {
		var err error
		if merges[i], err = rd.Record(crm.EntityMerge, crm.MergeID(rec.Entity, rec.ID)); err != nil {
			return err
		}
		survivors[crm.RecordRef{Entity: rec.Entity, ID: history.MergeTargetOf(merges[i], u.edit.Node, u.edit.Seq)}] = true
	}
	for i, rec := range records {
		if survivors[rec.Ref()] {
			continue
		}
		if err := u.addRecord(rd, rec, merges[i]); err != nil {
			return err
		}
	}
	return nil
}

// checkConsistent rejects a partial undo that deletes records. If one change cannot be reverted, the records
// that the edit created must stay. Otherwise, for example, a lead would stay converted with no account.
func (u *undoPlan) checkConsistent() error {
	deletes := slices.ContainsFunc(u.opsByRecord, func(ops []crm.Op) bool { return ops[len(ops)-1].Kind == crm.OpDelete })
	i := slices.IndexFunc(u.result.Skipped, func(change api.SkippedChange) bool { return change.At == nil })
	if i < 0 || !deletes {
		return nil
	}
	change := u.result.Skipped[i]
	message := "nothing was undone because " + change.Field + " cannot be reverted: " + change.Message +
		". If needed, manually delete the records that the edit created"
	return &crm.Error{Code: crm.CodeConflict, Item: change.Title, Message: message}
}

// addRecord adds the ops that revert the edit in one record. merge is the record's merge record, or nil if
// it has none.
func (u *undoPlan) addRecord(rd *app.Reader, rec, merge *crm.Record) error {
	e := rd.Schema().EntityByID(rec.Entity)
	if e == nil || e.System {
		return nil
	}
	createdAt := rec.Cell(crm.FieldCreatedAt)
	createdByEdit := createdAt != nil && createdAt.Stamp.Node == u.edit.Node && createdAt.Stamp.Seq == u.edit.Seq
	if e.Name == "mass_update_part" && createdByEdit {
		return nil // keep the mass_update_part record that the edit created, as a log of the mass update
	}
	versions, err := rd.History(rec)
	if err != nil {
		return err
	}
	losing, err := history.LosingSteps(rd.Unscoped(), rec)
	if err != nil {
		return err
	}
	ops, unreverted := history.UndoAll(e, rec, versions, losing, merge, func(s crm.Stamp) bool { return s.Edit() == u.edit.Edit() })
	title := titleOf(e, rec, merge)
	for _, change := range unreverted {
		skipped := api.SkippedChange{Entity: e.Name, Record: rd.Disclose(e.Name, rec.ID), Title: title, By: change.BlockedBy.Actor, Message: change.Reason}
		if f := e.FieldByID(change.Field); f != nil {
			skipped.Field = f.Name
		}
		if change.BlockedBy.HLC != 0 {
			at := change.BlockedBy.HLC.Time()
			skipped.At, skipped.Message = &at, "changed later by "+change.BlockedBy.Actor
		}
		u.result.Skipped = append(u.result.Skipped, skipped)
	}
	if len(ops) == 0 {
		return nil
	}
	for i := range ops {
		ops[i].BaseVersion = rd.Version(rec)
	}
	u.opsByRecord = append(u.opsByRecord, ops)
	u.result.Reverted = append(u.result.Reverted, api.RevertedRecord{
		Entity: e.Name,
		Record: rd.Disclose(e.Name, rec.ID),
		Title:  title,
		Ops:    crm.FormatOps(rd.Schema(), ops),
	})
	return nil
}
