// Package recurrence computes the dates of recurring tasks, and the times of schedules and delays.
package recurrence

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// Next returns the earliest date after the given one in the series that starts on first. Dates are
// midnight in UTC. The frequency is daily, workdays, weekly, monthly or yearly. Next reports false if it is
// anything else, or if the date is after the year 9999.
func Next(first time.Time, frequency string, after time.Time) (time.Time, bool) {
	days, months := int(crm.DateValue(after).Int()-crm.DateValue(first).Int()), 12*(after.Year()-first.Year())+int(after.Month()-first.Month())
	occurrence, elapsedPeriods := func(n int) time.Time { return first.AddDate(0, 0, n) }, days
	switch frequency {
	case "daily", "workdays":
	case "weekly":
		occurrence, elapsedPeriods = func(n int) time.Time { return first.AddDate(0, 0, 7*n) }, days/7
	case "monthly":
		occurrence, elapsedPeriods = func(n int) time.Time { return addMonths(first, n) }, months
	case "yearly":
		occurrence, elapsedPeriods = func(n int) time.Time { return addMonths(first, 12*n) }, months/12
	default:
		return first, false
	}
	for n := max(0, elapsedPeriods); ; n++ {
		next := occurrence(n)
		weekend := next.Weekday() == time.Saturday || next.Weekday() == time.Sunday
		if next.After(after) && (frequency != "workdays" || !weekend) {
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
