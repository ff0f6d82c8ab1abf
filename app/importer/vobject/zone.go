package vobject

import (
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // a file must mean the same on every computer
)

// Zones are the time zones of a file by their TZID.
type Zones map[string]*zone

// Limits on the time zones that a file may define. Others are ignored, so entries that use them fail.
const (
	maxZones       = 1000
	maxZoneBytes   = 16 << 20 // in total
	maxZoneIDBytes = 255
)

// A zone is an IANA time zone, or one defined by rules in the file.
type zone struct {
	loc   *time.Location // nil if rules defines the zone
	rules []observance
}

// An observance is a UTC offset and the times at which it takes effect. Times are local wall-clock times,
// stored as if they were UTC.
type observance struct {
	offsetBefore, offsetAfter time.Duration // UTC offsets before and after the observance takes effect
	start                     time.Time
	dates                     []time.Time // additional times at which the offset takes effect (RDATE)
	yearly                    bool
	until                     time.Time // the last yearly onset; zero means no end
	month                     time.Month
	weekday                   time.Weekday
	week                      int // week of the month, from the end if negative; 0 if unspecified
	firstDay                  int // use the first weekday on or after this day of the month; 0 if unspecified
}

// find returns the zone for a TZID, or nil. IANA names override the file's definitions, even after a
// vendor prefix, as in /mozilla.org/20070129_1/America/New_York.
func (z Zones) find(id string) *zone {
	id = strings.Trim(strings.TrimSpace(id), `"`)
	if existing := z[id]; existing != nil && existing.loc != nil || len(id) > maxZoneIDBytes {
		return existing
	}
	parts := strings.Split(strings.TrimPrefix(id, "/"), "/")
	parts = parts[max(0, len(parts)-3):] // no IANA name has more, and each attempt searches the disk
	for name := strings.Join(parts, "/"); name != "" && name != "Local"; {
		if loc, err := time.LoadLocation(name); err == nil {
			found := &zone{loc: loc}
			if len(z) < maxZones {
				z[strings.Clone(id)] = found
			}
			return found
		}
		_, rest, ok := strings.Cut(name, "/")
		if name = rest; !ok || !strings.Contains(rest, "/") {
			break
		}
	}
	return z[id]
}

// add registers a VTIMEZONE. One without usable rules is ignored.
func (z Zones) add(c *component) {
	id := strings.Trim(c.text("TZID"), `"`)
	if _, existing := z[id]; existing || id == "" || len(z) >= maxZones {
		return
	}
	var rules []observance
	for _, part := range c.children {
		if o, ok := newObservance(part); ok {
			rules = append(rules, o)
		}
	}
	if len(rules) > 0 {
		z[id] = &zone{rules: rules}
	}
}

func newObservance(c *component) (observance, bool) {
	var o observance
	var ok, ok2, ok3 bool
	o.offsetBefore, ok = parseOffset(c.text("TZOFFSETFROM"))
	o.offsetAfter, ok2 = parseOffset(c.text("TZOFFSETTO"))
	o.start, _, ok3 = parseWallClock(c.text("DTSTART"))
	for _, p := range c.properties("RDATE") {
		for s := range strings.SplitSeq(p.value, ",") {
			if t, _, ok := parseWallClock(s); ok && len(o.dates) < 1000 {
				o.dates = append(o.dates, t)
			}
		}
	}
	if rule := c.text("RRULE"); rule != "" {
		o.parseRecurrence(strings.ToUpper(rule))
	}
	return o, (ok || ok2) && ok2 && ok3
}

// parseRecurrence reads a yearly rule such as FREQ=YEARLY;BYMONTH=3;BYDAY=-1SU.
func (o *observance) parseRecurrence(rule string) {
	o.yearly, o.month, o.weekday = true, o.start.Month(), o.start.Weekday()
	for part := range strings.SplitSeq(rule, ";") {
		key, value, _ := strings.Cut(part, "=")
		switch key {
		case "BYMONTH":
			if n, err := strconv.Atoi(value); err == nil && n >= 1 && n <= 12 {
				o.month = time.Month(n)
			}
		case "BYDAY":
			day := strings.Index("SUMOTUWETHFRSA", value[max(0, len(value)-2):])
			if n, err := strconv.Atoi(strings.TrimPrefix(value[:max(0, len(value)-2)], "+")); err == nil && n >= -5 && n <= 5 {
				o.week = n
			}
			if day >= 0 && day%2 == 0 {
				o.weekday = time.Weekday(day / 2)
			}
		case "BYMONTHDAY":
			first, _, _ := strings.Cut(value, ",")
			if n, err := strconv.Atoi(first); err == nil && n >= 1 && n <= 31 {
				o.firstDay = n
			}
		case "UNTIL":
			o.until, _, _ = parseWallClock(value)
		}
	}
}

// onset returns when the observance begins in a year.
func (o *observance) onset(year int) time.Time {
	clock := time.Duration(o.start.Hour())*time.Hour + time.Duration(o.start.Minute())*time.Minute + time.Duration(o.start.Second())*time.Second
	if o.week == 0 && o.firstDay == 0 {
		return time.Date(year, o.month, o.start.Day(), 0, 0, 0, 0, time.UTC).Add(clock)
	}
	if o.week < 0 {
		last := time.Date(year, o.month+1, 0, 0, 0, 0, 0, time.UTC)
		daysBack := int(last.Weekday()-o.weekday+7) % 7
		return last.AddDate(0, 0, -daysBack+7*(o.week+1)).Add(clock)
	}
	first := time.Date(year, o.month, max(o.firstDay, 1), 0, 0, 0, 0, time.UTC)
	daysAhead := int(o.weekday-first.Weekday()+7) % 7
	return first.AddDate(0, 0, daysAhead+7*max(o.week-1, 0)).Add(clock)
}

// lastOnset returns the latest time at or before t at which the observance took effect, or the zero time
// if there is none.
func (o *observance) lastOnset(t time.Time) time.Time {
	var best time.Time
	consider := func(onset time.Time) {
		if !onset.After(t) && onset.After(best) {
			best = onset
		}
	}
	consider(o.start)
	for _, d := range o.dates {
		consider(d)
	}
	if !o.yearly {
		return best
	}
	year := t.Year()
	if !o.until.IsZero() {
		year = min(year, o.until.Year())
	}
	for _, y := range []int{year, year - 1} {
		if onset := o.onset(y); onset.After(o.start) && (o.until.IsZero() || !onset.After(o.until.Add(24*time.Hour))) {
			consider(onset)
		}
	}
	return best
}

// Instants returns the first and last instant at which the clocks in loc show wall, which is given as if it
// were UTC. They differ if the clocks were set back over that time. If they were set forward over it, exists
// is false and both use the earlier UTC offset.
func Instants(wall time.Time, loc *time.Location) (first, last time.Time, exists bool) {
	withOffsetAt := func(d time.Duration) (time.Time, bool) {
		_, offset := wall.Add(d).In(loc).Zone()
		t := wall.Add(-time.Duration(offset) * time.Second).In(loc)
		_, actual := t.Zone()
		return t, actual == offset
	}
	first, firstExists := withOffsetAt(-24 * time.Hour)
	last, lastExists := withOffsetAt(24 * time.Hour)
	switch {
	case !lastExists:
		return first, first, firstExists
	case !firstExists:
		return last, last, true
	}
	return first, last, true
}

// instant converts the wall-clock time t in the zone to an instant. As RFC 5545 §3.3.5 requires, a time that
// is repeated or skipped has the UTC offset from before the change.
func (z *zone) instant(t time.Time) time.Time {
	if z.loc != nil {
		first, _, _ := Instants(t, z.loc)
		return first
	}
	best, first := -1, 0
	var latestOnset time.Time
	for i := range z.rules {
		if onset := z.rules[i].lastOnset(t); onset.After(latestOnset) {
			best, latestOnset = i, onset
		}
		if z.rules[i].start.Before(z.rules[first].start) {
			first = i
		}
	}
	if best < 0 {
		return t.Add(-z.rules[first].offsetBefore)
	}
	rule := z.rules[best]
	if t.Sub(latestOnset) < rule.offsetAfter-rule.offsetBefore {
		return t.Add(-rule.offsetBefore)
	}
	return t.Add(-rule.offsetAfter)
}

// parseOffset parses a UTC offset such as +0200 or -023000.
func parseOffset(s string) (time.Duration, bool) {
	if len(s) < 5 || s[0] != '+' && s[0] != '-' {
		return 0, false
	}
	n, err := strconv.ParseUint(strings.ReplaceAll(s[1:], ":", ""), 10, 32)
	if err != nil {
		return 0, false
	}
	if len(s) <= 6 {
		n *= 100
	}
	d := time.Duration(n/10000)*time.Hour + time.Duration(n/100%100)*time.Minute + time.Duration(n%100)*time.Second
	if s[0] == '-' {
		d = -d
	}
	return d, d.Abs() < 24*time.Hour
}

var clockLayouts = []string{"20060102T150405", "20060102T150405Z", "20060102T1504", "20060102T1504Z", "2006-01-02T15:04:05", "2006-01-02T15:04:05Z"}

// parseWallClock parses an iCalendar date or time as a wall-clock time. utc reports whether it ends in Z.
func parseWallClock(s string) (t time.Time, utc, ok bool) {
	s = strings.ToUpper(strings.TrimSpace(s))
	for _, layout := range clockLayouts {
		if t, err := time.Parse(layout, s); err == nil {
			return t, strings.HasSuffix(s, "Z"), true
		}
	}
	t, ok = parseDate(s)
	return t, false, ok
}

// parseDate parses a date such as 20261121 or 2026-11-21.
func parseDate(s string) (time.Time, bool) {
	for _, layout := range []string{"20060102", "2006-01-02"} {
		if t, err := time.Parse(layout, s); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}
