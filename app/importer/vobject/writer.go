package vobject

import (
	"cmp"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// A Writer writes the rows of a table as vCards or as one calendar. A Reader with the same time zone reads
// the same rows back.
type Writer struct {
	w             io.Writer
	table         Table
	version       string
	zone          *time.Location
	headerWritten bool
	buf           []byte // buffer for the current item
}

// NewWriter returns a Writer for a table. version is the vCard version, "4.0" or "3.0". Events that span
// full days in zone are written as all-day events. A nil zone is UTC.
func NewWriter(w io.Writer, t Table, version string, zone *time.Location) *Writer {
	if zone == nil {
		zone = time.UTC
	}
	return &Writer{w: w, table: t, version: version, zone: zone}
}

// Write writes one row, given in column order.
func (w *Writer) Write(cells []string) error {
	values := w.table.values(cells)
	w.buf = w.buf[:0]
	w.writeHeaderOnce()
	switch w.table {
	case Activities:
		w.entry(values)
	default:
		w.card(values)
	}
	_, err := w.w.Write(w.buf)
	return err
}

// writeHeaderOnce writes the calendar header before the first entry. vCards need no header.
func (w *Writer) writeHeaderOnce() {
	if w.headerWritten || w.table != Activities {
		return
	}
	w.headerWritten = true
	w.line("BEGIN", "VCALENDAR")
	w.line("VERSION", "2.0")
	w.line("PRODID", "-//Tradepost//Tradepost//EN")
}

// Close ends the calendar.
func (w *Writer) Close() error {
	if w.table != Activities {
		return nil
	}
	w.buf = w.buf[:0]
	w.writeHeaderOnce()
	w.line("END", "VCALENDAR")
	_, err := w.w.Write(w.buf)
	return err
}

// foldAt is the maximum length of a physical line in bytes, per RFC 5545 and 6350.
const foldAt = 75

// line appends a logical line. A long line is folded, but never inside a UTF-8 character.
func (w *Writer) line(head, value string) {
	s := head + ":" + value
	for limit := foldAt; len(s) > limit; limit = foldAt - 1 { // a continuation line starts with a space, which counts toward the limit
		cut := limit
		for !utf8.RuneStart(s[cut]) {
			cut--
		}
		w.buf = append(append(w.buf, s[:cut]...), "\r\n "...)
		s = s[cut:]
	}
	w.buf = append(append(w.buf, s...), "\r\n"...)
}

// text appends a property unless it is empty.
func (w *Writer) text(head, value string) {
	if value != "" {
		w.line(head, escape(value))
	}
}

// structured appends a property with semicolon-separated parts, unless all of them are empty.
func (w *Writer) structured(head string, parts ...string) {
	if strings.Join(parts, "") == "" {
		return
	}
	for i, p := range parts {
		parts[i] = escape(p)
	}
	w.line(head, strings.Join(parts, ";"))
}

var escaper = strings.NewReplacer(`\`, `\\`, ";", `\;`, ",", `\,`, "\r\n", `\n`, "\n", `\n`, "\r", `\n`)

func escape(s string) string { return escaper.Replace(s) }

func (w *Writer) card(values map[string]string) {
	w.line("BEGIN", "VCARD")
	w.line("VERSION", w.version)
	w.text("UID", values["external_id"])
	if w.table == Accounts {
		w.line("KIND", "org")
		w.line("X-ABShowAs", "COMPANY") // Apple Contacts relies on this
		w.line("FN", escape(values["name"]))
		w.text("ORG", values["name"])
		w.line("N", ";;;;")
	} else {
		name := []string{values["salutation"], values["first_name"], values["middle_name"], values["last_name"], values["suffix"]}
		w.line("FN", escape(cmp.Or(strings.Join(slices.DeleteFunc(name, func(s string) bool { return s == "" }), " "), values["email"])))
		w.structured("N", values["last_name"], values["first_name"], values["middle_name"], values["salutation"], values["suffix"])
		w.structured("ORG", values["account.name"], values["department"])
	}
	w.text("TITLE", values["title"])
	w.text("EMAIL", values["email"])
	for address := range strings.SplitSeq(values["other_emails"], ";") {
		w.text("EMAIL", address)
	}
	w.text("TEL;TYPE=work,voice", values["phone"])
	w.text("TEL;TYPE=cell", values["mobile_phone"])
	w.text("TEL;TYPE=home,voice", values["home_phone"])
	w.text("TEL;TYPE=work,fax", values["fax"])
	for number := range strings.SplitSeq(values["other_phones"], ";") {
		w.text("TEL;TYPE=x-other", number)
	}
	for _, a := range [][2]string{{"mailing_address", ""}, {"billing_address", ";TYPE=work"}, {"shipping_address", ";TYPE=parcel"}} {
		part := func(name string) string { return values[a[0]+"."+name] }
		w.structured("ADR"+a[1], "", "", part("street"), part("city"), part("state"), part("postal_code"), part("country"))
	}
	if website := values["website"]; website != "" {
		w.line("URL", strings.ReplaceAll(website, `\`, `\\`)) // a URI has no other escapes
	}
	w.text("BDAY", strings.ReplaceAll(values["birthdate"], "-", ""))
	w.text("NOTE", values["description"])
	if tags := values["tags"]; tags != "" {
		w.line("CATEGORIES", strings.ReplaceAll(escape(tags), `\;`, ","))
	}
	w.text("LANG", values["locale"])
	w.line("END", "VCARD")
}

// entry writes a task as a VTODO and any other activity as a VEVENT, because most calendars show only
// those.
func (w *Writer) entry(values map[string]string) {
	at, err := time.Parse(instantLayout, values["at"])
	if err != nil {
		return // a calendar entry needs a time
	}
	minutes, err := strconv.Atoi(values["duration_minutes"])
	hasDuration := err == nil && minutes >= 0 && minutes < 1e8
	component, standardColumns := "VEVENT", []string{"duration_minutes"}
	if values["kind"] == "task" {
		component, standardColumns = "VTODO", []string{"done", "due_date"}
	}
	w.line("BEGIN", component)
	w.text("UID", values["external_id"])
	w.line("DTSTAMP", at.Format("20060102T150405Z"))
	local := at.In(w.zone)
	wholeDays := component == "VEVENT" && hasDuration && minutes > 0 && minutes%minutesPerDay == 0
	allDay := wholeDays && local.Equal(time.Date(local.Year(), local.Month(), local.Day(), 0, 0, 0, 0, w.zone))
	switch {
	case allDay:
		w.line("DTSTART;VALUE=DATE", local.Format("20060102"))
		w.line("DTEND;VALUE=DATE", local.AddDate(0, 0, minutes/minutesPerDay).Format("20060102"))
	case component == "VEVENT" && hasDuration && minutes > 0:
		w.time("DTSTART", at)
		w.time("DTEND", at.Add(time.Duration(minutes)*time.Minute))
	default:
		w.time("DTSTART", at)
		if component == "VEVENT" && hasDuration {
			w.line("DURATION", "PT0M")
		}
	}
	w.text("SUMMARY", values["subject"])
	w.text("DESCRIPTION", values["body"])
	if component == "VTODO" {
		w.text("DUE;VALUE=DATE", strings.ReplaceAll(values["due_date"], "-", ""))
		w.text("STATUS", map[string]string{"true": "COMPLETED", "false": "NEEDS-ACTION"}[values["done"]])
	}
	if values["kind"] == defaultActivityKinds[component] {
		standardColumns = append(standardColumns, "kind")
	}
	for _, column := range extensionColumns {
		if !slices.Contains(standardColumns, column) {
			w.text(extensionPrefix+strings.ToUpper(strings.ReplaceAll(column, "_", "-")), values[column])
		}
	}
	w.line("END", component)
}

// extensionPrefix is the prefix of Tradepost's nonstandard properties.
const extensionPrefix = "X-TRADEPOST-"

// extensionColumns are written as extension properties when no standard property can express them.
var extensionColumns = []string{"kind", "duration_minutes", "due_date", "done", "direction"}

// readExtensions reads the properties for extensionColumns, which override the standard ones.
func (c *component) readExtensions(values map[string]string) {
	for _, column := range extensionColumns {
		if s := c.text(extensionPrefix + strings.ToUpper(strings.ReplaceAll(column, "_", "-"))); s != "" {
			values[column] = s
		}
	}
}

// time writes an instant. The standards have no fractional seconds, so milliseconds go into an extension
// parameter to survive a round trip.
func (w *Writer) time(name string, t time.Time) {
	if ms := t.Nanosecond() / 1e6; ms > 0 {
		name += ";" + extensionPrefix + "MS=" + strconv.Itoa(ms)
	}
	w.line(name, t.UTC().Format("20060102T150405Z"))
}
