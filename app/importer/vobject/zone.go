package vobject

import (
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // a file must mean the same on every computer
)

// Zones are the time zones of a file by their TZID.
type Zones map[string]*zone

// maxZones bounds what a file may define.
const maxZones = 1000

// A zone is one that everybody knows, or the rules that a file gives.
type zone struct {
	loc   *time.Location // nil: see rules
	rules []observance
}

// An observance is an offset from UTC and when it begins to hold. Its times are
// what the clocks of the zone show, as if they were in UTC.
type observance struct {
	from, to time.Duration // offsets before and after
	start    time.Time
	dates    []time.Time // further onsets
	yearly   bool
	until    time.Time // of the last yearly onset; zero: for ever
	month    time.Month
	weekday  time.Weekday
	week     int // of the month, from its end if negative; 0: no matter
	firstDay int // the weekday on or after this day of the month; 0: no matter
}

// find returns the zone that a TZID means, or nil. Names of the IANA database win
// over what the file says of them, also behind the prefix of a program, as in
// /mozilla.org/20070129_1/America/New_York.
func (z Zones) find(id string) *zone {
	id = strings.Trim(strings.TrimSpace(id), `"`)
	if known := z[id]; known != nil && known.loc != nil {
		return known
	}
	for name := strings.TrimPrefix(id, "/"); name != "" && name != "Local"; {
		if loc, err := time.LoadLocation(name); err == nil {
			found := &zone{loc: loc}
			if len(z) < maxZones {
				z[id] = found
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

// add takes a VTIMEZONE. One that says nothing usable is as good as none.
func (z Zones) add(c *component) {
	id := strings.Trim(c.text("TZID"), `"`)
	if _, known := z[id]; known || id == "" || len(z) >= maxZones {
		return
	}
	var rules []observance
	for _, part := range c.parts {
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
	o.from, ok = offset(c.text("TZOFFSETFROM"))
	o.to, ok2 = offset(c.text("TZOFFSETTO"))
	o.start, _, ok3 = clockTime(c.text("DTSTART"))
	for _, p := range c.all("RDATE") {
		for s := range strings.SplitSeq(p.value, ",") {
			if t, _, ok := clockTime(s); ok && len(o.dates) < 1000 {
				o.dates = append(o.dates, t)
			}
		}
	}
	if rule := c.text("RRULE"); rule != "" {
		o.recur(strings.ToUpper(rule))
	}
	return o, (ok || ok2) && ok2 && ok3
}

// recur reads a yearly rule such as FREQ=YEARLY;BYMONTH=3;BYDAY=-1SU.
func (o *observance) recur(rule string) {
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
			o.until, _, _ = clockTime(value)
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
		back := int(last.Weekday()-o.weekday+7) % 7
		return last.AddDate(0, 0, -back+7*(o.week+1)).Add(clock)
	}
	first := time.Date(year, o.month, max(o.firstDay, 1), 0, 0, 0, 0, time.UTC)
	ahead := int(o.weekday-first.Weekday()+7) % 7
	return first.AddDate(0, 0, ahead+7*max(o.week-1, 0)).Add(clock)
}

// last returns the last onset that is not after t, zero if there is none.
func (o *observance) last(t time.Time) time.Time {
	var best time.Time
	take := func(onset time.Time) {
		if !onset.After(t) && onset.After(best) {
			best = onset
		}
	}
	take(o.start)
	for _, d := range o.dates {
		take(d)
	}
	if !o.yearly {
		return best
	}
	year := t.Year()
	if !o.until.IsZero() {
		year = min(year, o.until.Year())
	}
	for _, y := range []int{year, year - 1} {
		if on := o.onset(y); on.After(o.start) && (o.until.IsZero() || !on.After(o.until.Add(24*time.Hour))) {
			take(on)
		}
	}
	return best
}

// instant returns when the clocks of the zone show t.
func (z *zone) instant(t time.Time) time.Time {
	if z.loc != nil {
		return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), 0, z.loc)
	}
	best, first := -1, 0
	var since time.Time
	for i := range z.rules {
		if on := z.rules[i].last(t); on.After(since) {
			best, since = i, on
		}
		if z.rules[i].start.Before(z.rules[first].start) {
			first = i
		}
	}
	if best < 0 {
		return t.Add(-z.rules[first].from)
	}
	return t.Add(-z.rules[best].to)
}

// offset reads +0200 or -023000.
func offset(s string) (time.Duration, bool) {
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

var clockForms = []string{"20060102T150405", "20060102T150405Z", "20060102T1504", "20060102T1504Z", "2006-01-02T15:04:05", "2006-01-02T15:04:05Z"}

// clockTime reads a date or a time of iCalendar as what a clock shows; utc
// reports a Z behind it.
func clockTime(s string) (t time.Time, utc, ok bool) {
	s = strings.ToUpper(strings.TrimSpace(s))
	for _, form := range clockForms {
		if t, err := time.Parse(form, s); err == nil {
			return t, strings.HasSuffix(s, "Z"), true
		}
	}
	t, ok = calendarDate(s)
	return t, false, ok
}

// calendarDate reads 20261121 and 2026-11-21.
func calendarDate(s string) (time.Time, bool) {
	for _, form := range []string{"20060102", "2006-01-02"} {
		if t, err := time.Parse(form, s); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}
