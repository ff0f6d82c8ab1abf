package businesshours

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Calendar says when people work. The zero Calendar is always open, in UTC.
type Calendar struct {
	zone     Zone
	week     [7][]span      // from Sunday; nil in all: always open
	holidays map[int64]bool // days since 1970
}

// A span is part of a day, between two times since midnight on the wall.
type span struct{ from, to time.Duration }

const (
	day     = 24 * time.Hour
	dateISO = "2006-01-02"

	maxHolidays = 1000
	maxSpans    = 4    // of a day
	maxDays     = 3660 // that are looked through for working time
)

// Parse builds a Calendar:
//
//	hours     "Mon-Fri 08:00-12:00 13:00-17:00; Sat 09:00-12:00", "" for always
//	holidays  a date a line, such as "2026-12-25 Christmas"
//	zone      what [Zone.String] writes
func Parse(hours, holidays, zone string) (Calendar, error) {
	c := Calendar{holidays: map[int64]bool{}}
	var err error
	if c.zone, err = ParseZone(zone); err != nil {
		return c, fmt.Errorf("time zone: %w", err)
	}
	for part := range strings.SplitSeq(hours, ";") {
		if err := c.open(strings.Fields(part)); err != nil {
			return c, fmt.Errorf("hours: %w", err)
		}
	}
	for line := range strings.Lines(holidays) {
		date, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		if date == "" {
			continue
		}
		t, err := time.Parse(dateISO, date)
		if err != nil {
			return c, fmt.Errorf("holidays: %q does not begin with a date such as 2026-12-25", strings.TrimSpace(line))
		}
		if c.holidays[dayOf(t)] = true; len(c.holidays) > maxHolidays {
			return c, fmt.Errorf("holidays: more than %d", maxHolidays)
		}
	}
	return c, nil
}

var weekdays = []string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}

// open adds the hours of some days: "Mon-Fri", "08:00-12:00", …
func (c *Calendar) open(words []string) error {
	if len(words) == 0 {
		return nil
	}
	from, to, several := strings.Cut(strings.ToLower(words[0]), "-")
	if !several {
		to = from
	}
	first, last := slices.Index(weekdays, from), slices.Index(weekdays, to)
	if first < 0 || last < 0 || len(words) < 2 {
		return fmt.Errorf("%q is not like \"Mon-Fri 08:00-12:00 13:00-17:00\"", strings.Join(words, " "))
	}
	if len(words)-1 > maxSpans {
		return fmt.Errorf("%s is open %d times a day; at most %d fit", words[0], len(words)-1, maxSpans)
	}
	var spans []span
	for _, w := range words[1:] {
		s, err := parseSpan(w)
		if err != nil {
			return err
		}
		if len(spans) > 0 && s.from < spans[len(spans)-1].to {
			return fmt.Errorf("%q begins before the hours ahead of it end", w)
		}
		spans = append(spans, s)
	}
	for d := first; ; d = (d + 1) % 7 {
		if c.week[d] != nil {
			return fmt.Errorf("%s has hours twice", weekdays[d])
		}
		c.week[d] = spans
		if d == last {
			return nil
		}
	}
}

func parseSpan(s string) (span, error) {
	from, to, ok := strings.Cut(s, "-")
	a, err1 := timeOfDay(from)
	b, err2 := timeOfDay(to)
	if !ok || errors.Join(err1, err2) != nil || a >= b {
		return span{}, fmt.Errorf("%q is not like 08:00-17:30", s)
	}
	return span{a, b}, nil
}

func timeOfDay(s string) (time.Duration, error) {
	if s == "24:00" {
		return day, nil
	}
	t, err := time.Parse("15:04", s)
	return time.Duration(t.Hour())*time.Hour + time.Duration(t.Minute())*time.Minute, err
}

// dayOf returns the days from 1970 to a time in UTC.
func dayOf(t time.Time) int64 { return t.Unix() / int64(day/time.Second) }

// always reports whether there are no hours.
func (c Calendar) always() bool {
	return !slices.ContainsFunc(c.week[:], func(s []span) bool { return s != nil })
}

// opened yields the times of work that end after t, in order, for as long as
// maxDays.
func (c Calendar) opened(t time.Time) func(func(from, to time.Time) bool) {
	zone, week := c.zone, c.week
	if zone == nil {
		zone = Zone{{}}
	}
	if c.always() {
		for d := range week {
			week[d] = []span{{0, day}}
		}
	}
	return func(yield func(from, to time.Time) bool) {
		today := zone.wall(t).Truncate(day)
		for n := range maxDays {
			date := today.Add(time.Duration(n) * day)
			if len(c.holidays) > 0 && c.holidays[dayOf(date)] {
				continue
			}
			for _, s := range week[date.Weekday()] {
				from, to := zone.first(date.Add(s.from)), zone.first(date.Add(s.to))
				if to.After(t) && to.After(from) && !yield(from, to) {
					return
				}
			}
		}
	}
}

// Add returns the moment at which people will have worked for d since t, and false if
// that is not within ten years. Without d it is t.
func (c Calendar) Add(t time.Time, d time.Duration) (time.Time, bool) {
	if d <= 0 {
		return t, true
	}
	for from, to := range c.opened(t) {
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

// Between returns how long people work from one moment to another, negative if that is
// the earlier one. Of more than ten years only the first count.
func (c Calendar) Between(from, to time.Time) time.Duration {
	if to.Before(from) {
		return -c.Between(to, from)
	}
	var sum time.Duration
	for a, b := range c.opened(from) {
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
