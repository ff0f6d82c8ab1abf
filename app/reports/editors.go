package reports

import (
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// creationStamp returns the stamp of the edit that created r. Unlike the values of created_at and created_by,
// it is set by the masters.
func creationStamp(r *crm.Record) crm.Stamp { return r.Cell(crm.FieldCreatedBy).Stamp }

// checkEditors returns an error if, since the schedule was created, its content or recipients were changed by
// another user or at a branch other than the author's node. That editor could otherwise use the author's
// permissions to obtain data. sources are the records that define the document.
func (sched schedule) checkEditors(rd *app.Reader, sources []*crm.Record) error {
	all, err := rd.As(mailerActor, access.Read, rd.App.Now()) // the author may not be allowed to read nodes and schedules
	if err != nil {
		return err
	}
	created := creationStamp(sched.record)
	for _, r := range append([]*crm.Record{sched.record}, sources...) {
		if r != sched.record { // include the cells that are hidden from the author
			if r, err = all.Record(r.Entity, r.ID); err != nil {
				return err
			}
		}
		// Compare both timestamps and revisions. Timestamps alone are not enough, because an offline branch can
		// backdate an edit. Revisions alone would miss an edit that the masters committed while the schedule was
		// pending.
		edits := slices.DeleteFunc(contentEdits(all.Schema().EntityByID(r.Entity), r), func(s crm.Stamp) bool {
			return s.Derived() || s.Rev <= created.Rev && s.HLC <= created.HLC
		})
		for i := range edits {
			if edits[i].Actor, err = crm.CurrentEmail(all, edits[i].Actor); err != nil {
				return err
			}
		}
		atBranch, err := sched.author.ChangedAtOtherBranch(all, r, edits)
		if err != nil {
			return err
		}
		if atBranch || slices.ContainsFunc(edits, func(s crm.Stamp) bool { return crm.FoldCase(s.Actor) != crm.FoldCase(sched.creator) }) {
			const message = "another user or another branch changed the recipients, report or dashboard of this schedule; " +
				"review the changes, delete the schedule and create it again"
			return &crm.Error{Code: crm.CodeForbidden, Item: r.ID.String(), Message: message}
		}
	}
	return nil
}

// contentEdits returns the stamps of the edits of r that determine what an email contains and who receives it.
// It reads the stamp of each field, because any later edit replaces the record's stamp.
func contentEdits(e *crm.Entity, r *crm.Record) (edits []crm.Stamp) {
	isSchedule := e.Name == "report_schedule"
	if !isSchedule {
		edits = append(edits, r.Stamp)
	}
	for _, c := range r.Cells {
		if f := e.FieldByID(c.Field); !isSchedule ||
			f != nil && (f.Name == field.To || f.Name == field.Report || f.Name == field.Dashboard) {
			edits = append(edits, c.Stamp)
		}
	}
	return edits
}
