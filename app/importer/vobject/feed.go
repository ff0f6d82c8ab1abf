package vobject

import (
	"strings"
	"time"
)

// An Event is an entry of a [Feed].
type Event struct {
	UID, Summary               string
	Description, Location, URL string // optional
	Modified, Start, End       time.Time
	AllDay                     bool      // it is on the UTC date of Start, and does not block time
	Alarm                      time.Time // optional
}

// Feed returns a calendar to which programs subscribe (RFC 5545 and 7986). Unlike an export, it has only events,
// because most of those programs ignore tasks.
func Feed(name string, events []Event) []byte {
	const date = "20060102"
	w := Writer{table: Activities}
	instant := func(name string, t time.Time) { w.time(name, t.Truncate(time.Second)) }
	w.writeHeaderOnce()
	w.text("NAME", name)
	w.text("X-WR-CALNAME", name)
	w.line("REFRESH-INTERVAL;VALUE=DURATION", "PT1H")
	w.line("X-PUBLISHED-TTL", "PT1H")
	for _, ev := range events {
		w.line("BEGIN", "VEVENT")
		w.text("UID", ev.UID)
		instant("DTSTAMP", ev.Modified)
		instant("LAST-MODIFIED", ev.Modified)
		if ev.AllDay {
			w.line("DTSTART;VALUE=DATE", ev.Start.UTC().Format(date))
			w.line("DTEND;VALUE=DATE", ev.Start.UTC().AddDate(0, 0, 1).Format(date))
			w.line("TRANSP", "TRANSPARENT")
		} else {
			instant("DTSTART", ev.Start)
			instant("DTEND", ev.End)
		}
		w.text("SUMMARY", ev.Summary)
		w.text("LOCATION", ev.Location)
		w.text("DESCRIPTION", strings.TrimSpace(ev.Description+"\n"+ev.URL)) // Google Calendar does not show URL
		if ev.URL != "" {
			w.line("URL", ev.URL)
		}
		if !ev.Alarm.IsZero() {
			w.line("BEGIN", "VALARM")
			w.line("ACTION", "DISPLAY")
			w.text("DESCRIPTION", ev.Summary)
			instant("TRIGGER;VALUE=DATE-TIME", ev.Alarm)
			w.line("END", "VALARM")
		}
		w.line("END", "VEVENT")
	}
	w.line("END", "VCALENDAR")
	return w.buf
}
