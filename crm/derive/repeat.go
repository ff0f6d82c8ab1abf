package derive

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/businesshours"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// repeat makes the next task once one that repeats is done. Its id follows from the one
// that is done, so that there is one of it wherever that is ticked off.
func repeat(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != "activity" || now.Deleted || was == nil || e.value(was, "done").Bool() || !e.value(now, "done").Bool() {
			continue
		}
		due := e.value(now, "due_date")
		next, ok := following(due, e.value(now, "repeat").Str(), d.Now().Millis())
		if until := e.value(now, "repeat_until"); !ok || !until.IsNull() && next.After(until.Time()) {
			continue
		}
		if err := e.again(d, now, next, int(crm.DateValue(next).Int()-due.Int())); err != nil {
			return err
		}
	}
	return nil
}

// again makes the task once more, due on another day, and all that it says of times so
// many days later, at the same time by the clocks of its owner.
func (e entity) again(d *decide.Draft, r *crm.Record, due time.Time, days int) error {
	zone, err := e.zoneOf(d, r)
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
				v = crm.InstantMillis(zone.Later(v.Time(), days).UnixMilli())
			}
		}
		cells = append(cells, crm.Input{Field: c.Field, Value: v})
	}
	return d.Create(e.Entity, r.ID.Derive("next"), cells...)
}

// zoneOf returns the time zone of the record's owner, UTC if that is not known.
func (e entity) zoneOf(d *decide.Draft, r *crm.Record) (businesshours.Zone, error) {
	utc, user := businesshours.Zone{{}}, e.of(d, "user")
	if user.Entity == nil || e.link(r, "owner").IsZero() {
		return utc, nil
	}
	owner, err := d.Record(user.ID, e.link(r, "owner"))
	if owner == nil || err != nil {
		return utc, err
	}
	zone, err := businesshours.ParseZone(user.value(owner, "clock_changes").Str())
	if err != nil {
		return utc, nil // people can write there what they like
	}
	return zone, nil
}

// following returns the first day after due on which the task repeats and that is not
// over at the moment: who is late does not find all that was left out.
func following(due crm.Value, every string, millis int64) (time.Time, bool) {
	if due.IsNull() {
		return time.Time{}, false
	}
	first, today := due.Time(), time.UnixMilli(millis).UTC().Truncate(24*time.Hour)
	days, months := int(crm.DateValue(today).Int()-due.Int()), 12*(today.Year()-first.Year())+int(today.Month()-first.Month())
	on, missed := func(n int) time.Time { return first.AddDate(0, 0, n) }, days
	switch every {
	case "daily", "workdays":
	case "weekly":
		on, missed = func(n int) time.Time { return first.AddDate(0, 0, 7*n) }, days/7
	case "monthly":
		on, missed = func(n int) time.Time { return inMonth(first, n) }, months
	case "yearly":
		on, missed = func(n int) time.Time { return inMonth(first, 12*n) }, months/12
	default:
		return first, false
	}
	for n := max(1, missed); ; n++ {
		next := on(n)
		weekend := next.Weekday() == time.Saturday || next.Weekday() == time.Sunday
		if !next.Before(today) && (every != "workdays" || !weekend) {
			return next, next.Year() <= 9999
		}
	}
}

// inMonth returns the same day n months later, or the last one of a month that is shorter.
func inMonth(t time.Time, n int) time.Time {
	first := time.Date(t.Year(), t.Month()+time.Month(n), 1, 0, 0, 0, 0, time.UTC)
	last := first.AddDate(0, 1, -1).Day()
	return first.AddDate(0, 0, min(t.Day(), last)-1)
}
