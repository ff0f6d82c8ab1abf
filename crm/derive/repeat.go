package derive

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/businesshours"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/recurrence"
)

// repeatTasks creates the next occurrence when a recurring task is completed. Its ID is derived from the
// completed task, so completing the task on several nodes creates only one.
func repeatTasks(d *decide.Draft) error {
	for was, now := range d.Changes() {
		step := repeatStep{entityOf(d, now), d}
		if step.name() != "activity" || now.Deleted {
			continue
		}
		step.anchorSeries(was, now)
		if was == nil || step.value(was, field.Done).Bool() || !step.value(now, field.Done).Bool() || d.Migrates(now) {
			continue
		}
		if err := step.createNext(now); err != nil {
			return err
		}
	}
	return nil
}

// A repeatStep schedules the repetitions of the records of one entity in a draft.
type repeatStep struct {
	entity
	d *decide.Draft
}

// anchorSeries stores the first date of a recurring task's series, and the date on which this occurrence was
// originally due. Both stay the same when only the occurrence is moved. The series restarts at the due date
// if the frequency changes, or the task is brought forward by a whole period or more.
func (step repeatStep) anchorSeries(was, now *crm.Record) {
	due, frequency := step.value(now, field.DueDate), step.value(now, field.Repeat).Str()
	if due.IsNull() || frequency == "" {
		return
	}
	first, original := step.value(now, field.RepeatFrom), step.value(now, field.OriginalDueDate)
	changed := func(name string) bool {
		return was == nil || !was.Merged() && !step.value(was, name).Equal(step.value(now, name))
	}
	following, ok := recurrence.Next(due.Time(), frequency, due.Time())
	switch {
	case !first.IsNull() && changed(field.RepeatFrom): // entered by a user
	case first.IsNull() || original.IsNull() || changed(field.Repeat) || ok && !following.After(original.Time()):
		step.setIfValid(step.d, now, field.RepeatFrom, due)
	default:
		return
	}
	step.setIfValid(step.d, now, field.OriginalDueDate, due)
}

// createNext copies a completed task to the next date of its series, if there is one. Dates that have passed
// in the owner's time zone are skipped. The task's timestamps move with it and keep their wall-clock time in
// that zone.
func (step repeatStep) createNext(r *crm.Record) error {
	due, frequency := step.value(r, field.DueDate), step.value(r, field.Repeat).Str()
	if due.IsNull() || frequency == "" {
		return nil
	}
	zone, err := step.ownerTimeZone(r)
	if err != nil {
		return err
	}
	first, original := step.value(r, field.RepeatFrom), step.value(r, field.OriginalDueDate)
	if first.IsNull() || original.IsNull() { // the schema lacks the fields
		first, original = due, due
	}
	yesterday := zone.Date(time.UnixMilli(step.d.Now().Millis())).AddDate(0, 0, -1)
	date, ok := recurrence.Next(first.Time(), frequency, slices.MaxFunc([]time.Time{due.Time(), original.Time(), yesterday}, time.Time.Compare))
	if until := step.value(r, field.RepeatUntil); !ok || !until.IsNull() && date.After(until.Time()) {
		return nil
	}
	next := crm.DateValue(date)
	var cells []crm.Input
	for _, c := range r.Cells {
		f := step.FieldByID(c.Field)
		if f == nil || c.Field < crm.FirstField || f.Unique || f.Name == field.Done || c.Value.IsNull() {
			continue
		}
		v := c.Value
		switch f.Name {
		case field.DueDate, field.OriginalDueDate:
			v = next
		case field.At, field.EndsAt, field.RemindAt:
			from := original
			if step.editedAfterScheduling(r, c) { // it was moved along with the due date
				from = due
			}
			v = crm.InstantMillis(zone.AddDays(v.Time(), int(next.Int()-from.Int())).UnixMilli())
		}
		cells = append(cells, crm.Input{Field: c.Field, Value: v})
	}
	return step.d.Create(step.Entity, r.ID.Derive("next"), cells...)
}

// editedAfterScheduling reports whether the cell was edited after the occurrence was scheduled.
func (step repeatStep) editedAfterScheduling(r *crm.Record, c crm.Cell) bool {
	f := step.compatibleField(field.OriginalDueDate)
	return f != nil && r.Cell(f.ID) != nil && c.Stamp.HLC > r.Cell(f.ID).Stamp.HLC
}

// ownerTimeZone returns the time zone of the record's owner or, if that is unknown, the author's UTC offset.
func (step repeatStep) ownerTimeZone(r *crm.Record) (businesshours.Zone, error) {
	fallback, user := businesshours.Zone{{Offset: time.Duration(step.d.Mutation().UTCOffset) * time.Minute}}, step.entityNamed(step.d, "user")
	if user.Entity == nil || step.Row(r).Link(field.Owner).IsZero() {
		return fallback, nil
	}
	owner, err := step.d.Record(user.ID, step.Row(r).Link(field.Owner))
	if owner == nil || err != nil {
		return fallback, err
	}
	transitions := user.value(owner, field.ClockChanges).Str()
	zone, err := businesshours.ParseZone(transitions)
	if transitions == "" || err != nil {
		return fallback, nil // an API client can store any text in the field
	}
	return zone, nil
}
