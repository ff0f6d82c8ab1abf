package derive

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/businesshours"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// repeatTasks creates the next occurrence when a recurring task is completed. Its ID is derived from the
// completed task, so completing the task on several nodes creates only one.
func repeatTasks(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != "activity" || now.Deleted || was == nil || e.value(was, "done").Bool() || !e.value(now, "done").Bool() {
			continue
		}
		due := e.value(now, "due_date")
		next, ok := nextOccurrence(due, e.value(now, "repeat").Str(), d.Now().Millis())
		if until := e.value(now, "repeat_until"); !ok || !until.IsNull() && next.After(until.Time()) {
			continue
		}
		if err := e.createNext(d, now, next, int(crm.DateValue(next).Int()-due.Int())); err != nil {
			return err
		}
	}
	return nil
}

// createNext copies the task with a new due date. Its timestamps move by the same number of days and keep
// their wall-clock time in the owner's time zone.
func (e entity) createNext(d *decide.Draft, r *crm.Record, due time.Time, days int) error {
	zone, err := e.ownerTimeZone(d, r)
	if err != nil {
		return err
	}
	var cells []crm.Input
	for _, c := range r.Cells {
		f := e.FieldByID(c.Field)
		if f == nil || c.Field < crm.FirstField || f.Unique || f.Name == "done" {
			continue
		}
		v := c.Value
		switch f.Name {
		case "due_date":
			v = crm.DateValue(due)
		case "at", "remind_at":
			if !v.IsNull() {
				v = crm.InstantMillis(zone.AddDays(v.Time(), days).UnixMilli())
			}
		}
		cells = append(cells, crm.Input{Field: c.Field, Value: v})
	}
	return d.Create(e.Entity, r.ID.Derive("next"), cells...)
}

// ownerTimeZone returns the time zone of the record's owner, or UTC if it is unknown.
func (e entity) ownerTimeZone(d *decide.Draft, r *crm.Record) (businesshours.Zone, error) {
	utc, user := businesshours.Zone{{}}, e.entityNamed(d, "user")
	if user.Entity == nil || e.link(r, "owner").IsZero() {
		return utc, nil
	}
	owner, err := d.Record(user.ID, e.link(r, "owner"))
	if owner == nil || err != nil {
		return utc, err
	}
	zone, err := businesshours.ParseZone(user.value(owner, "clock_changes").Str())
	if err != nil {
		return utc, nil // user input is not validated for this field, so fall back to UTC
	}
	return zone, nil
}

// nextOccurrence returns the first occurrence after due that is not before the current day, given by
// nowMillis. Missed occurrences are skipped. It reports false if the task does not repeat or the date is
// after the year 9999.
func nextOccurrence(due crm.Value, frequency string, nowMillis int64) (time.Time, bool) {
	if due.IsNull() {
		return time.Time{}, false
	}
	first, today := due.Time(), time.UnixMilli(nowMillis).UTC().Truncate(24*time.Hour)
	days, months := int(crm.DateValue(today).Int()-due.Int()), 12*(today.Year()-first.Year())+int(today.Month()-first.Month())
	occurrence, missed := func(n int) time.Time { return first.AddDate(0, 0, n) }, days
	switch frequency {
	case "daily", "workdays":
	case "weekly":
		occurrence, missed = func(n int) time.Time { return first.AddDate(0, 0, 7*n) }, days/7
	case "monthly":
		occurrence, missed = func(n int) time.Time { return addMonths(first, n) }, months
	case "yearly":
		occurrence, missed = func(n int) time.Time { return addMonths(first, 12*n) }, months/12
	default:
		return first, false
	}
	for n := max(1, missed); ; n++ {
		next := occurrence(n)
		weekend := next.Weekday() == time.Saturday || next.Weekday() == time.Sunday
		if !next.Before(today) && (frequency != "workdays" || !weekend) {
			return next, next.Year() <= 9999
		}
	}
}

// addMonths returns the same day n months later, or the last day of that month if it is shorter.
func addMonths(t time.Time, n int) time.Time {
	first := time.Date(t.Year(), t.Month()+time.Month(n), 1, 0, 0, 0, 0, time.UTC)
	last := first.AddDate(0, 1, -1).Day()
	return first.AddDate(0, 0, min(t.Day(), last)-1)
}
