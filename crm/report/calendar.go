package report

import (
	"math"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Calendar says when a user's days, weeks and fiscal years begin.
type Calendar struct {
	Zone            *time.Location
	FirstWeekday    time.Weekday
	FiscalYearStart time.Month
}

// DefaultCalendar has days in UTC, weeks from Monday as in ISO 8601, and fiscal years from January.
var DefaultCalendar = Calendar{Zone: time.UTC, FirstWeekday: time.Monday, FiscalYearStart: time.January}

// Days returns the first and last day of the nth bucket after the one that contains day. Days count from 1970-01-01.
func (c Calendar) Days(b Bucket, day int64, n int) (first, last int64) {
	return c.start(b, day, n), c.start(b, day, n+1) - 1
}

// dayOf returns the local day of an instant in Unix milliseconds. It is too slow to call for every row; see
// dayStarts.
func (c Calendar) dayOf(millis int64) int64 {
	day := floorDiv(millis, millisPerDay)
	if !isBucketed(day) {
		return day
	}
	for day++; c.startOfDay(day) > millis; {
		day--
	}
	return day
}

// startOfDay returns the first instant of a local day, in Unix milliseconds.
func (c Calendar) startOfDay(day int64) int64 {
	return crm.StartOfDay(crm.DateDays(day), c.Zone).UnixMilli()
}

// dayStarts holds the first instants of consecutive local days, in Unix milliseconds. It finds the day of
// an instant without consulting the time zone.
type dayStarts []int64

// dayStarts returns the starts of n days, from the day first.
func (c Calendar) dayStarts(first int64, n int) dayStarts {
	starts := make(dayStarts, n)
	var nextChange int64 // the UTC offset is constant until at least this instant
	for i := range starts {
		if i > 0 && starts[i-1]+millisPerDay < nextChange {
			starts[i] = starts[i-1] + millisPerDay
			continue
		}
		start := crm.StartOfDay(crm.DateDays(first+int64(i)), c.Zone)
		starts[i], nextChange = start.UnixMilli(), start.UnixMilli()
		if hour, minute, second := start.Clock(); hour+minute+second != 0 || crm.DateValue(start).Int() != first+int64(i) {
			continue // a clock change skipped midnight, so this day is shorter
		}
		if _, end := start.ZoneBounds(); end.IsZero() {
			nextChange = math.MaxInt64
		} else {
			nextChange = end.UnixMilli()
		}
	}
	return starts
}

// index returns the position of the day that contains the instant, which must be at or after the first
// start and before the last.
func (s dayStarts) index(millis int64) int {
	i := min(int(uint64(millis-s[0])/millisPerDay), len(s)-2) // exact unless the UTC offset has changed since s[0]
	for millis < s[i] {
		i--
	}
	for millis >= s[i+1] {
		i++
	}
	return i
}

// localDays finds the days of instants that are too far apart for one dayStarts, as when a record has a
// mistyped year. It consults the time zone once per UTC day.
type localDays struct {
	calendar Calendar
	byUTCDay map[int64]dayStarts // from the day before
}

func (l localDays) dayOf(millis int64) int64 {
	day := floorDiv(millis, millisPerDay)
	if !isBucketed(day) {
		return day
	}
	starts := l.byUTCDay[day]
	if starts == nil {
		starts = l.calendar.dayStarts(day-1, 4)
		l.byUTCDay[day] = starts
	}
	return day - 1 + int64(starts.index(millis))
}
