package vobject

import (
	"strconv"
	"strings"
	"time"
)

// instantForm is how a cell holds an instant.
const instantForm = "2006-01-02T15:04:05.000Z"

// day is the length of a whole day in minutes, whatever the clocks do on it.
const day = 24 * 60

// kinds are what a component is when it does not say.
var kinds = map[string]string{"VEVENT": "meeting", "VTODO": "task", "VJOURNAL": "note"}

// entry reads an event, a task or a journal entry, or says what it is instead. Of
// an entry that repeats it is the first time.
func (r *Reader) entry(c *component) (known map[string]string, other string) {
	if strings.EqualFold(c.text("STATUS"), "CANCELLED") {
		return nil, "cancelled entries"
	}
	known = map[string]string{
		"kind": kinds[c.name], "subject": c.text("SUMMARY"), "body": c.text("DESCRIPTION"),
		"further times": c.text("RRULE", "RDATE"), "location": c.text("LOCATION"), "attendee": c.attendee(),
	}
	at, whole, found := r.time(c, "DTSTART")
	for _, name := range []string{"DUE", "CREATED", "DCREATED", "LAST-MODIFIED", "DTSTAMP"} {
		if !found && c.name != "VEVENT" {
			at, _, found = r.time(c, name)
		}
	}
	if found {
		known["at"] = at.UTC().Format(instantForm)
		r.length(c, known, at, whole)
	} else {
		c.fail(bad(c.line, "the entry has no DTSTART, so nobody knows when it is"))
	}
	if c.name == "VTODO" {
		r.task(c, known)
	}
	known["external_id"] = c.text("UID")
	if known["external_id"] == "" {
		known["external_id"] = c.madeID(c.name, known["subject"], known["at"])
	}
	if one := c.text("RECURRENCE-ID"); one != "" { // one time of a series that is unlike the others
		known["external_id"] += "/" + one
	}
	c.own(known)
	return known, ""
}

// length fills in the minutes that an entry takes.
func (r *Reader) length(c *component, known map[string]string, at time.Time, whole bool) {
	minutes := 0
	if end, _, ok := r.time(c, "DTEND"); ok {
		minutes = int(end.Sub(at) / time.Minute)
		if whole {
			minutes = int(end.Sub(at).Hours()/24+0.5) * day
		}
	} else if s := c.text("DURATION"); s != "" {
		if minutes, ok = duration(s); !ok {
			c.leave(bad(c.line, "DURATION %q is not a length of time such as PT1H30M", clip(s)))
			return
		}
	} else if !whole || c.name != "VEVENT" {
		return
	}
	if minutes < 0 {
		c.leave(bad(c.line, "the entry ends before it begins"))
		return
	}
	if whole && minutes == 0 {
		minutes = day
	}
	known["duration_minutes"] = strconv.Itoa(minutes)
}

func (r *Reader) task(c *component, known map[string]string) {
	if due, _, ok := r.time(c, "DUE"); ok {
		known["due_date"] = due.In(r.opt.Zone).Format("2006-01-02")
	}
	status := strings.ToUpper(c.text("STATUS"))
	switch {
	case status == "COMPLETED" || c.text("COMPLETED") != "" || c.text("PERCENT-COMPLETE") == "100":
		known["done"] = "true"
	case status != "":
		known["done"] = "false"
	}
}

// attendee returns the address of the first who was invited.
func (c *component) attendee() string {
	host := strings.ToLower(c.text("ORGANIZER"))
	for _, p := range c.all("ATTENDEE") {
		s := p.text()
		if address := strings.ToLower(s); address != host && strings.HasPrefix(address, "mailto:") {
			return strings.TrimSpace(s[len("mailto:"):])
		}
	}
	return ""
}

// time reads a time. One without a time of day is a whole day: it begins at
// midnight where the reader is, wherever the calendar was kept.
func (r *Reader) time(c *component, name string) (t time.Time, whole, ok bool) {
	p, ok := c.one(name)
	if !ok || strings.TrimSpace(p.value) == "" {
		return t, false, false
	}
	t, utc, ok := clockTime(p.value)
	if !ok {
		c.wrong(name, bad(p.line, "%s %q is not a time such as 20261121T093000Z", name, clip(p.value)))
		return t, false, false
	}
	if ms, err := strconv.Atoi(p.param(ownPrefix + "MS")); err == nil && ms > 0 && ms < 1000 {
		defer func() { t = t.Add(time.Duration(ms) * time.Millisecond) }()
	}
	here := &zone{loc: r.zone}
	id := p.param("TZID")
	switch {
	case utc:
		return t, false, true
	case !strings.ContainsAny(p.value, "Tt"):
		return (&zone{loc: r.opt.Zone}).instant(t), true, true
	case id != "":
		if here = r.zones.find(id); here == nil {
			c.wrong(name, bad(p.line, "%s is in the time zone %q, which the file does not define", name, clip(id)))
			return t, false, false
		}
	}
	return here.instant(t), false, true
}

// duration reads P1W, P1DT2H and PT90M in minutes.
func duration(s string) (minutes int, ok bool) {
	s = strings.ToUpper(strings.TrimSpace(s))
	sign := 1
	if strings.HasPrefix(s, "-") {
		sign = -1
	}
	s, ok = strings.CutPrefix(strings.TrimLeft(s, "+-"), "P")
	seconds, digits := 0, ""
	for _, c := range s {
		unit := map[rune]int{'W': 7 * day * 60, 'D': day * 60, 'H': 3600, 'M': 60, 'S': 1}[c]
		switch {
		case c >= '0' && c <= '9' && len(digits) < 7:
			digits += string(c)
		case c == 'T' && digits == "":
		case unit > 0 && digits != "":
			n, _ := strconv.Atoi(digits)
			seconds, digits = seconds+n*unit, ""
		default:
			return 0, false
		}
	}
	return sign * seconds / 60, ok && digits == "" && s != ""
}
