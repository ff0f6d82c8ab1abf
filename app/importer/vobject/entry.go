package vobject

import (
	"strconv"
	"strings"
	"time"
)

// instantLayout is the format of an instant in a cell.
const instantLayout = "2006-01-02T15:04:05.000Z"

// minutesPerDay is the length of an all-day event in minutes, regardless of daylight saving time.
const minutesPerDay = 24 * 60

// defaultActivityKinds holds the default activity kind for each component name.
var defaultActivityKinds = map[string]string{"VEVENT": "meeting", "VTODO": "task", "VJOURNAL": "note"}

// entryValues returns the values of an event, task or journal entry. If the entry is skipped, skippedType
// is its type. For a recurring entry it uses the first occurrence.
func (r *Reader) entryValues(c *component) (values map[string]string, skippedType string) {
	if strings.EqualFold(c.text("STATUS"), "CANCELLED") {
		return nil, "canceled entries"
	}
	values = map[string]string{
		"kind": defaultActivityKinds[c.name], "subject": c.text("SUMMARY"), "body": c.text("DESCRIPTION"),
		"further times": c.text("RRULE", "RDATE"), "location": c.text("LOCATION"), "attendee": c.attendee(),
	}
	at, allDay, found := r.parseTime(c, "DTSTART")
	for _, name := range []string{"DUE", "CREATED", "DCREATED", "LAST-MODIFIED", "DTSTAMP"} {
		if !found && c.name != "VEVENT" {
			at, _, found = r.parseTime(c, name)
		}
	}
	if found {
		values["at"] = at.UTC().Format(instantLayout)
		r.setDuration(c, values, at, allDay)
	} else {
		c.fail(errorAt(c.line, "the entry has no DTSTART, so its time is unknown"))
	}
	if c.name == "VTODO" {
		r.setTaskValues(c, values)
	}
	values["external_id"] = c.text("UID")
	if values["external_id"] == "" {
		values["external_id"] = c.derivedID(c.name, values["subject"], values["at"])
	}
	if recurrenceID := c.text("RECURRENCE-ID"); recurrenceID != "" { // an exception to a recurring series
		values["external_id"] += "/" + recurrenceID
	}
	c.readExtensions(values)
	return values, ""
}

// setDuration fills in an entry's duration in minutes.
func (r *Reader) setDuration(c *component, values map[string]string, at time.Time, allDay bool) {
	minutes := 0
	if end, _, ok := r.parseTime(c, "DTEND"); ok {
		minutes = int(end.Sub(at) / time.Minute)
		if allDay {
			minutes = int(end.Sub(at).Hours()/24+0.5) * minutesPerDay
		}
	} else if s := c.text("DURATION"); s != "" {
		if minutes, ok = parseDuration(s); !ok {
			c.reportDropped(errorAt(c.line, "DURATION %q is not a duration such as PT1H30M", abbreviate(s)))
			return
		}
	} else if !allDay || c.name != "VEVENT" {
		return
	}
	if minutes < 0 {
		c.reportDropped(errorAt(c.line, "the entry ends before it begins"))
		return
	}
	if allDay && minutes == 0 {
		minutes = minutesPerDay
	}
	values["duration_minutes"] = strconv.Itoa(minutes)
}

func (r *Reader) setTaskValues(c *component, values map[string]string) {
	if due, _, ok := r.parseTime(c, "DUE"); ok {
		values["due_date"] = due.In(r.opt.Zone).Format("2006-01-02")
	}
	status := strings.ToUpper(c.text("STATUS"))
	switch {
	case status == "COMPLETED" || c.text("COMPLETED") != "" || c.text("PERCENT-COMPLETE") == "100":
		values["done"] = "true"
	case status != "":
		values["done"] = "false"
	}
}

// attendee returns the email address of the first attendee other than the organizer.
func (c *component) attendee() string {
	organizer := strings.ToLower(c.text("ORGANIZER"))
	for _, p := range c.properties("ATTENDEE") {
		s := p.text()
		if address := strings.ToLower(s); address != organizer && strings.HasPrefix(address, "mailto:") {
			return strings.TrimSpace(s[len("mailto:"):])
		}
	}
	return ""
}

// parseTime parses the named time property. A date without a time means all day, starting at midnight in
// Options.Zone rather than in the calendar's own time zone.
func (r *Reader) parseTime(c *component, name string) (t time.Time, allDay, ok bool) {
	p, ok := c.firstProperty(name)
	if !ok || strings.TrimSpace(p.value) == "" {
		return t, false, false
	}
	t, utc, ok := parseWallClock(p.value)
	if !ok {
		c.rejectProperty(name, errorAt(p.line, "%s %q is not a time such as 20261121T093000Z", name, abbreviate(p.value)))
		return t, false, false
	}
	if ms, err := strconv.Atoi(p.param(extensionPrefix + "MS")); err == nil && ms > 0 && ms < 1000 {
		defer func() { t = t.Add(time.Duration(ms) * time.Millisecond) }()
	}
	tz := &zone{loc: r.calendarZone}
	id := p.param("TZID")
	switch {
	case utc:
		return t, false, true
	case !strings.ContainsAny(p.value, "Tt"):
		return (&zone{loc: r.opt.Zone}).instant(t), true, true
	case id != "":
		if tz = r.zones.find(id); tz == nil {
			c.rejectProperty(name, errorAt(p.line, "%s is in the time zone %q, which the file does not define", name, abbreviate(id)))
			return t, false, false
		}
	}
	return tz.instant(t), false, true
}

// parseDuration converts a duration such as P1W, P1DT2H or PT90M to minutes.
func parseDuration(s string) (minutes int, ok bool) {
	s = strings.ToUpper(strings.TrimSpace(s))
	sign := 1
	if strings.HasPrefix(s, "-") {
		sign = -1
	}
	s, ok = strings.CutPrefix(strings.TrimLeft(s, "+-"), "P")
	seconds, digits := 0, ""
	for _, c := range s {
		unit := map[rune]int{'W': 7 * minutesPerDay * 60, 'D': minutesPerDay * 60, 'H': 3600, 'M': 60, 'S': 1}[c]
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
