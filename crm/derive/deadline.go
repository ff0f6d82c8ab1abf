package derive

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/businesshours"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// IntentUpdateDeadlines is the intent of an edit that recomputes the open deadlines of the cases that it
// patches. The patches need no values.
const IntentUpdateDeadlines = "case.update_deadlines"

// MaxDeadlineCases limits how many open cases are examined when a calendar is edited, because that edit blocks
// all other writes. A queued job updates the remaining cases afterward, with [IntentUpdateDeadlines].
const MaxDeadlineCases = 1000

// calendarFields are the fields that define a calendar's business time.
var calendarFields = []string{field.Hours, field.Holidays, field.TimeZone, field.ClockChanges}

// OpenCaseStatuses returns the statuses in which a case of the entity e can have an open deadline.
func OpenCaseStatuses(e *crm.Entity) (out []crm.Value) {
	if f := (entity{e}).compatibleField(field.Status); f != nil && f.Indexed {
		for _, o := range f.Options {
			if caseState(o.Value) != "closed" {
				out = append(out, crm.ChoiceValue(o.Value))
			}
		}
	}
	return out
}

// moveDeadlines recomputes the open deadlines of cases when a calendar changes. Calendars are shared, so it
// covers all territories, whichever site made the edit.
func moveDeadlines(d *decide.Draft) error {
	u := deadlineUpdater{d: d, entity: entity{d.Schema().Entity("case")}, calendars: map[crm.RecordID]businesshours.Calendar{}}
	calendarChanged := false
	for was, now := range d.Changes() {
		switch e := entityOf(d, now); {
		case e.name() == "calendar" && was != nil && e.fieldsChanged(was, now, calendarFields):
			calendarChanged = true
		case e.name() == "case" && d.Mutation().Intent == IntentUpdateDeadlines:
			if err := u.update(now.ID); err != nil {
				return err
			}
		}
	}
	if !calendarChanged {
		return nil
	}
	examined := 0
	for _, status := range OpenCaseStatuses(u.Entity) {
		for r, err := range d.Having(u.Entity, u.Field(field.Status), status) {
			if examined++; err != nil || examined > MaxDeadlineCases {
				return err
			}
			if err := u.update(r.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

// A deadlineUpdater recomputes the deadlines of many cases, and parses each calendar only once.
type deadlineUpdater struct {
	entity    // case
	d         *decide.Draft
	calendars map[crm.RecordID]businesshours.Calendar
}

// update sets the deadlines that the case has yet to meet.
func (u deadlineUpdater) update(id crm.RecordID) error {
	r, err := u.d.Record(u.ID, id)
	if r == nil || err != nil || r.Deleted {
		return err
	}
	state := caseState(u.value(r, field.Status).Str())
	if state == "closed" {
		return nil
	}
	level, err := (slaStep{u.entity, u.d}).slaFor(r)
	if err != nil {
		return err
	}
	cal, ok := u.calendars[level.Row(level.record).Link(field.Calendar)]
	if !ok {
		if cal, err = level.loadCalendar(u.d); err != nil {
			return err
		}
		u.calendars[level.Row(level.record).Link(field.Calendar)] = cal
	}
	created := r.Value(crm.FieldCreatedAt).Time()
	if u.value(r, field.RespondedAt).IsNull() {
		u.setIfValid(u.d, r, field.RespondBy, level.deadline(cal, created, field.RespondMinutes, 0))
	}
	if state == "open" {
		paused := time.Duration(u.value(r, field.PausedMinutes).Int()) * time.Minute
		u.setIfValid(u.d, r, field.ResolveBy, level.deadline(cal, created, field.ResolveMinutes, paused))
	}
	return nil
}
