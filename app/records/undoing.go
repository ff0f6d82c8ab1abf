package records

import (
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// An undoing is an undo while it is worked out. What belongs to one record is one group.
type undoing struct {
	edit   crm.Stamp
	done   api.Undone
	groups [][]crm.Op
}

// planUndo works out what takes the edit back as things are here now.
func planUndo(t api.UndoText, rd *app.Reader, actor string) (*undoing, error) {
	u := &undoing{edit: crm.Stamp{Node: t.Node, Seq: t.Seq}}
	var records []*crm.Record
	var err error
	switch {
	case t.Seq == 0:
		if u.edit, err = lastEditOf(rd, actor); err == nil {
			records, err = touchedBy(rd, &u.edit)
		}
		if err == nil {
			err = notMass(rd, records)
		}
	default:
		records, err = touchedBy(rd, &u.edit)
	}
	if err != nil {
		return nil, err
	}
	if err := u.addAll(rd, records); err != nil {
		return nil, err
	}
	if err := u.whole(); err != nil {
		return nil, err
	}
	u.done.Node, u.done.Seq, u.done.By, u.done.At = u.edit.Node, u.edit.Seq, u.edit.Actor, u.edit.HLC.Time()
	u.done.Back, u.done.Left, u.done.Edits = append([]api.PutBack{}, u.done.Back...), append([]api.LeftAlone{}, u.done.Left...), []api.Written{}
	return u, nil
}

// notMass refuses to take back a piece of a mass update because it was the last one.
func notMass(rd *app.Reader, records []*crm.Record) error {
	for _, rec := range records {
		id := rec.ID
		switch e := rd.Schema().EntityByID(rec.Entity); {
		case e != nil && e.Name == "mass_update_part":
			id = rec.Value(e.Field("mass_update").ID).Link()
		case e == nil || e.Name != "mass_update":
			continue
		}
		e, mass, err := app.AnyRecord(rd.Reader, "mass_update", id)
		if err != nil {
			return err
		}
		msg := "your last edit was of this mass update; `tradepost mass undo " + id.String() + "` takes it back"
		if mass.Value(e.Field("status").ID).Str() == "undone" {
			msg = "your last edit took back this mass update; make it anew if you want it after all"
		}
		return &crm.Error{Code: crm.CodeConflict, Item: id.String(), Message: msg}
	}
	return nil
}

// addAll notes what takes the edit back in the records. The one that a merge has left gets
// back what it was with the one that comes back.
func (u *undoing) addAll(rd *app.Reader, records []*crm.Record) error {
	merges, kept := make([]*crm.Record, len(records)), map[crm.RecordID]bool{}
	for i, rec := range records {
		var err error
		if merges[i], err = rd.Record(crm.EntityMerge, crm.MergeID(rec.Entity, rec.ID)); err != nil {
			return err
		}
		kept[crm.UnitedBy(merges[i], u.edit.Node, u.edit.Seq)] = true
	}
	for i, rec := range records {
		if kept[rec.ID] {
			continue
		}
		if err := u.add(rd, rec, merges[i]); err != nil {
			return err
		}
	}
	return nil
}

// whole refuses to delete what an edit made while another record of it is stuck where the
// edit has put it: a lead would stay converted, into nothing.
func (u *undoing) whole() error {
	deletes := slices.ContainsFunc(u.groups, func(ops []crm.Op) bool { return ops[len(ops)-1].Kind == crm.OpDelete })
	i := slices.IndexFunc(u.done.Left, func(l api.LeftAlone) bool { return l.At == nil })
	if i < 0 || !deletes {
		return nil
	}
	l := u.done.Left[i]
	return &crm.Error{Code: crm.CodeConflict, Item: l.Title, Message: "nothing is taken back because of " + l.Field + ": " + l.Message + ". Delete by hand what the edit made, if that must go"}
}

// add notes what takes the edit back in one record.
func (u *undoing) add(rd *app.Reader, rec, merge *crm.Record) error {
	e := rd.Schema().EntityByID(rec.Entity)
	if e == nil || e.System {
		return nil
	}
	if made := rec.Cell(crm.FieldCreatedAt); e.Name == "mass_update_part" && made != nil && made.Stamp.Node == u.edit.Node && made.Stamp.Seq == u.edit.Seq {
		return nil // it stays, to tell what was done
	}
	past, err := rd.Past(rec)
	if err != nil {
		return err
	}
	ops, left := rec.Undo(e, past, merge, u.edit.Node, u.edit.Seq)
	title := titleOf(e, rec, merge)
	for _, l := range left {
		alone := api.LeftAlone{Entity: e.Name, Record: rd.Disclose(rec.ID), Title: title, By: l.By.Actor, Message: l.Why}
		if f := e.FieldByID(l.Field); f != nil {
			alone.Field = f.Name
		}
		if l.By.HLC != 0 {
			at := l.By.HLC.Time()
			alone.At, alone.Message = &at, "changed since by "+l.By.Actor
		}
		u.done.Left = append(u.done.Left, alone)
	}
	if len(ops) == 0 {
		return nil
	}
	for i := range ops {
		ops[i].Seen = rd.Token(rec)
	}
	u.groups = append(u.groups, ops)
	u.done.Back = append(u.done.Back, api.PutBack{Entity: e.Name, Record: rd.Disclose(rec.ID), Title: title, Ops: crm.FormatOps(rd.Schema(), ops)})
	return nil
}
