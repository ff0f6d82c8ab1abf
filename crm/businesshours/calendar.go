package businesshours

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Calendar defines business hours and holidays. The zero Calendar is always open, in UTC.
type Calendar struct {
	zone     Zone
	week     [7][]span      // indexed by weekday; all nil means always open
	holidays map[int64]bool // keyed by days since 1970-01-01
}

// A span is an interval within a day, as wall-clock offsets from midnight.
type span struct{ from, to time.Duration }

const (
	day     = 24 * time.Hour
	dateISO = "2006-01-02"

	maxHolidays    = 1000
	maxSpansPerDay = 4    // limit on the intervals of one weekday
	maxSearchDays  = 3660 // how far ahead to search for business hours
)

// Parse builds a Calendar from its text form:
//
//	hours     "Mon-Fri 08:00-12:00 13:00-17:00; Sat 09:00-12:00", or "" for always open
//	holidays  one date per line, such as "2026-12-25 Christmas"
//	zone      the output of [Zone.String]
//
// An interval such as 22:00-06:00 ends on the next day. A holiday lasts from midnight to midnight, so it
// also cuts short an interval that began the day before.
func Parse(hours, holidays, zone string) (Calendar, error) {
	c := Calendar{holidays: map[int64]bool{}}
	var err error
	if c.zone, err = ParseZone(zone); err != nil {
		return c, fmt.Errorf("time zone: %w", err)
	}
	for part := range strings.SplitSeq(hours, ";") {
		if err := c.addHours(strings.Fields(part)); err != nil {
			return c, fmt.Errorf("hours: %w", err)
		}
	}
	if err := c.splitAtMidnight(); err != nil {
		return c, fmt.Errorf("hours: %w", err)
	}
	for line := range strings.Lines(holidays) {
		date, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		if date == "" {
			continue
		}
		t, err := time.Parse(dateISO, date)
		if err != nil {
			return c, fmt.Errorf("holidays: %q must start with a date such as 2026-12-25", strings.TrimSpace(line))
		}
		if c.holidays[unixDay(t)] = true; len(c.holidays) > maxHolidays {
			return c, fmt.Errorf("holidays: too many dates; the maximum is %d", maxHolidays)
		}
	}
	return c, nil
}

var weekdays = []string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}

// addHours adds one entry of the business hours, split into words: a weekday or a range such as "Mon-Fri",
// followed by intervals such as "08:00-12:00".
func (c *Calendar) addHours(words []string) error {
	if len(words) == 0 {
		return nil
	}
	from, to, isRange := strings.Cut(strings.ToLower(words[0]), "-")
	if !isRange {
		to = from
	}
	first, last := slices.Index(weekdays, from), slices.Index(weekdays, to)
	if first < 0 || last < 0 || len(words) < 2 {
		return fmt.Errorf("invalid entry %q: use the format \"Mon-Fri 08:00-12:00 13:00-17:00\"", strings.Join(words, " "))
	}
	if len(words)-1 > maxSpansPerDay {
		return fmt.Errorf("%s has %d intervals per day; the maximum is %d", words[0], len(words)-1, maxSpansPerDay)
	}
	var spans []span
	for _, w := range words[1:] {
		s, err := parseSpan(w)
		if err != nil {
			return err
		}
		if len(spans) > 0 && s.from < spans[len(spans)-1].to {
			return fmt.Errorf("%q starts before the previous interval ends", w)
		}
		spans = append(spans, s)
	}
	for d := first; ; d = (d + 1) % 7 {
		if c.week[d] != nil {
			return fmt.Errorf("%s is listed twice", weekdays[d])
		}
		c.week[d] = slices.Clone(spans)
		if d == last {
			return nil
		}
	}
}

// splitAtMidnight moves the part of each interval that is after midnight to the next weekday.
func (c *Calendar) splitAtMidnight() error {
	for d := range c.week {
		last, next := len(c.week[d])-1, (d+1)%7
		if last < 0 || c.week[d][last].to <= day {
			continue
		}
		morning := span{0, c.week[d][last].to - day}
		if len(c.week[next]) > 0 && c.week[next][0].from < morning.to {
			return fmt.Errorf("the first interval of %s starts before the last one of %s ends", weekdays[next], weekdays[d])
		}
		c.week[d][last].to = day
		c.week[next] = slices.Insert(c.week[next], 0, morning)
	}
	return nil
}

// parseSpan parses an interval. If it ends on the next day, its end is more than a day after midnight.
func parseSpan(s string) (span, error) {
	from, to, ok := strings.Cut(s, "-")
	a, err1 := parseTimeOfDay(from)
	b, err2 := parseTimeOfDay(to)
	if !ok || errors.Join(err1, err2) != nil || a == b || a == day {
		return span{}, fmt.Errorf("invalid interval %q: use the format 08:00-17:30, 22:00-06:00 or 00:00-24:00", s)
	}
	if b < a {
		b += day
	}
	return span{a, b}, nil
}

func parseTimeOfDay(s string) (time.Duration, error) {
	if s == "24:00" {
		return day, nil
	}
	t, err := time.Parse("15:04", s)
	return time.Duration(t.Hour())*time.Hour + time.Duration(t.Minute())*time.Minute, err
}

// unixDay returns the number of days from 1970-01-01 to t in UTC.
func unixDay(t time.Time) int64 { return t.Unix() / int64(day/time.Second) }

// alwaysOpen reports whether the calendar defines no business hours.
func (c Calendar) alwaysOpen() bool {
	return !slices.ContainsFunc(c.week[:], func(s []span) bool { return s != nil })
}

// openIntervals yields the business intervals that end after t, in order, for up to maxSearchDays days.
func (c Calendar) openIntervals(t time.Time) func(func(from, to time.Time) bool) {
	zone, week := c.zone, c.week
	if zone == nil {
		zone = Zone{{}}
	}
	if c.alwaysOpen() {
		for d := range week {
			week[d] = []span{{0, day}}
		}
	}
	return func(yield func(from, to time.Time) bool) {
		today := zone.Date(t)
		for n := range maxSearchDays {
			date := today.Add(time.Duration(n) * day)
			if len(c.holidays) > 0 && c.holidays[unixDay(date)] {
				continue
			}
			for _, s := range week[date.Weekday()] {
				from, to := zone.firstInstant(date.Add(s.from)), zone.firstInstant(date.Add(s.to))
				if to.After(t) && to.After(from) && !yield(from, to) {
					return
				}
			}
		}
	}
}

// Add returns the time at which d of business time has elapsed since t, or false if that is more than ten
// years away. It returns t if d <= 0.
func (c Calendar) Add(t time.Time, d time.Duration) (time.Time, bool) {
	if d <= 0 {
		return t, true
	}
	for from, to := range c.openIntervals(t) {
		if from.Before(t) {
			from = t
		}
		if open := to.Sub(from); open < d {
			d -= open
			continue
		}
		return from.Add(d), true
	}
	return t, false
}

// Between returns the business time between from and to, which is negative if to is earlier. Only the
// first ten years count.
func (c Calendar) Between(from, to time.Time) time.Duration {
	if to.Before(from) {
		return -c.Between(to, from)
	}
	var sum time.Duration
	for a, b := range c.openIntervals(from) {
		if !a.Before(to) {
			break
		}
		if a.Before(from) {
			a = from
		}
		if b.After(to) {
			b = to
		}
		sum += b.Sub(a)
	}
	return sum
}
