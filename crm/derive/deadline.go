package derive

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/businesshours"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// IntentUpdateDeadlines is the intent of an edit that recomputes the open deadlines of the cases that it
// patches. The patches need no values.
const IntentUpdateDeadlines = "case.update_deadlines"

// MaxDeadlineCases limits how many open cases are examined when a calendar is edited, because that edit blocks
// all other writes. A queued job updates the remaining cases afterward, with [IntentUpdateDeadlines].
const MaxDeadlineCases = 1000

// calendarFields are the fields that define a calendar's business time.
var calendarFields = []string{"hours", "holidays", "time_zone", "clock_changes"}

// OpenCaseStatuses returns the statuses in which a case of the entity e can have an open deadline.
func OpenCaseStatuses(e *crm.Entity) (out []crm.Value) {
	if f := (entity{e}).compatibleField("status"); f != nil && f.Indexed {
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
		for r, err := range d.Having(u.Entity, u.Field("status"), status) {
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
	state := caseState(u.value(r, "status").Str())
	if state == "closed" {
		return nil
	}
	level, err := u.slaFor(u.d, r)
	if err != nil {
		return err
	}
	cal, ok := u.calendars[level.Row(level.record).Link("calendar")]
	if !ok {
		if cal, err = level.loadCalendar(u.d); err != nil {
			return err
		}
		u.calendars[level.Row(level.record).Link("calendar")] = cal
	}
	created := r.Value(crm.FieldCreatedAt).Time()
	if u.value(r, "responded_at").IsNull() {
		u.setIfValid(u.d, r, "respond_by", level.deadline(cal, created, "respond_minutes", 0))
	}
	if state == "open" {
		paused := time.Duration(u.value(r, "paused_minutes").Int()) * time.Minute
		u.setIfValid(u.d, r, "resolve_by", level.deadline(cal, created, "resolve_minutes", paused))
	}
	return nil
}
