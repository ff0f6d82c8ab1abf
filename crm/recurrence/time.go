package recurrence

import (
	"cmp"
	"regexp"
	"strconv"
	"time"
)

// A Duration counts days on the calendar, so that a change of daylight saving time keeps the time of day.
type Duration struct {
	days int
	rest time.Duration
}

var durationSyntax = regexp.MustCompile(`^([+-]?)(?:(\d{1,4})d)?((?:\d{1,5}[hms]){0,3})$`)

// ParseDuration parses a duration such as 30m, 3d or -1d9h, and reports whether it is valid.
func ParseDuration(text string) (Duration, bool) {
	m := durationSyntax.FindStringSubmatch(text)
	if m == nil || m[2]+m[3] == "" {
		return Duration{}, false
	}
	days, _ := strconv.Atoi(m[1] + m[2]) // 0 if there are none
	rest, err := time.ParseDuration(m[1] + cmp.Or(m[3], "0s"))
	return Duration{days, rest}, err == nil
}

// IsPositive reports whether d is longer than zero.
func (d Duration) IsPositive() bool { return d.days > 0 || d.rest > 0 }

// After returns t plus d, on the calendar of t's location.
func (d Duration) After(t time.Time) time.Time {
	if d.days != 0 { // AddDate could move a time within the hour that a clock change repeats
		t = t.AddDate(0, 0, d.days)
	}
	return t.Add(d.rest)
}

// A Schedule returns its first time after the given one, or zero if there is none.
type Schedule interface{ Next(time.Time) time.Time }

// NextTime returns the next time of s in now's location, or zero if there is none. It skips the second occurrence of a
// time of day that the end of daylight saving time repeats.
func NextTime(s Schedule, now time.Time) time.Time {
	next := s.Next(now)
	for !next.IsZero() && next.Format(time.DateTime) <= now.Format(time.DateTime) {
		next = s.Next(next)
	}
	return next
}
