package vobject

import (
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// A Writer writes the rows of a table as vCards or as one calendar. What it
// writes a Reader in the same zone reads as the same rows.
type Writer struct {
	w       io.Writer
	table   Table
	version string
	zone    *time.Location
	begun   bool
	b       []byte // of the item being written
}

// NewWriter returns a Writer of a table. Cards are of the version, "4.0" or "3.0".
// A day of the zone is written as a whole day; nil is UTC.
func NewWriter(w io.Writer, t Table, version string, zone *time.Location) *Writer {
	if zone == nil {
		zone = time.UTC
	}
	return &Writer{w: w, table: t, version: version, zone: zone}
}

// Write writes one row, by the table's columns.
func (w *Writer) Write(cells []string) error {
	known := w.table.known(cells)
	w.b = w.b[:0]
	w.begin()
	switch w.table {
	case Activities:
		w.entry(known)
	default:
		w.card(known)
	}
	_, err := w.w.Write(w.b)
	return err
}

// begin begins the calendar before its first entry. Cards need nothing around them.
func (w *Writer) begin() {
	if w.begun || w.table != Activities {
		return
	}
	w.begun = true
	w.line("BEGIN", "VCALENDAR")
	w.line("VERSION", "2.0")
	w.line("PRODID", "-//Tradepost//Tradepost//EN")
}

// Close ends the calendar.
func (w *Writer) Close() error {
	if w.table != Activities {
		return nil
	}
	w.b = w.b[:0]
	w.begin()
	w.line("END", "VCALENDAR")
	_, err := w.w.Write(w.b)
	return err
}

// foldAt is the length of a physical line in bytes, which RFC 5545 and 6350 ask for.
const foldAt = 75

// line appends a logical line, folded between characters.
func (w *Writer) line(head, value string) {
	s := head + ":" + value
	for limit := foldAt; len(s) > limit; limit = foldAt - 1 { // the blank counts
		cut := limit
		for !utf8.RuneStart(s[cut]) {
			cut--
		}
		w.b = append(append(w.b, s[:cut]...), "\r\n "...)
		s = s[cut:]
	}
	w.b = append(append(w.b, s...), "\r\n"...)
}

// text appends a property unless it is empty.
func (w *Writer) text(head, value string) {
	if value != "" {
		w.line(head, escape(value))
	}
}

// fields appends a structured property unless all its parts are empty.
func (w *Writer) fields(head string, parts ...string) {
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

func (w *Writer) card(known map[string]string) {
	w.line("BEGIN", "VCARD")
	w.line("VERSION", w.version)
	w.text("UID", known["external_id"])
	if w.table == Accounts {
		w.line("KIND", "org")
		w.line("X-ABShowAs", "COMPANY") // which Apple's address book goes by
		w.line("FN", escape(known["name"]))
		w.text("ORG", known["name"])
		w.line("N", ";;;;")
	} else {
		name := []string{known["salutation"], known["first_name"], known["middle_name"], known["last_name"], known["suffix"]}
		w.line("FN", escape(strings.Join(slices.DeleteFunc(name, func(s string) bool { return s == "" }), " ")))
		w.fields("N", known["last_name"], known["first_name"], known["middle_name"], known["salutation"], known["suffix"])
		w.fields("ORG", known["account.name"], known["department"])
	}
	w.text("TITLE", known["title"])
	w.text("EMAIL", known["email"])
	w.text("TEL;TYPE=work,voice", known["phone"])
	w.text("TEL;TYPE=cell", known["mobile_phone"])
	w.text("TEL;TYPE=home,voice", known["home_phone"])
	w.text("TEL;TYPE=work,fax", known["fax"])
	for _, a := range [][2]string{{"mailing_address", ""}, {"billing_address", ";TYPE=work"}, {"shipping_address", ";TYPE=parcel"}} {
		part := func(name string) string { return known[a[0]+"."+name] }
		w.fields("ADR"+a[1], "", "", part("street"), part("city"), part("state"), part("postal_code"), part("country"))
	}
	if site := known["website"]; site != "" {
		w.line("URL", strings.ReplaceAll(site, `\`, `\\`)) // a URI has no other escapes
	}
	w.text("BDAY", strings.ReplaceAll(known["birthdate"], "-", ""))
	w.text("NOTE", known["description"])
	if tags := known["tags"]; tags != "" {
		w.line("CATEGORIES", strings.ReplaceAll(escape(tags), `\;`, ","))
	}
	w.text("LANG", known["locale"])
	w.line("END", "VCARD")
}

// entry writes a task as such, and all else as an event, because most calendars
// show nothing else.
func (w *Writer) entry(known map[string]string) {
	at, err := time.Parse(instantForm, known["at"])
	if err != nil {
		return // an activity without a time has no place in a calendar
	}
	minutes, err := strconv.Atoi(known["duration_minutes"])
	lasts := err == nil && minutes >= 0 && minutes < 1e8
	component, standard := "VEVENT", []string{"duration_minutes"}
	if known["kind"] == "task" {
		component, standard = "VTODO", []string{"done", "due_date"}
	}
	w.line("BEGIN", component)
	w.text("UID", known["external_id"])
	w.line("DTSTAMP", at.Format("20060102T150405Z"))
	here := at.In(w.zone)
	whole := component == "VEVENT" && lasts && minutes > 0 && minutes%day == 0 && here.Equal(time.Date(here.Year(), here.Month(), here.Day(), 0, 0, 0, 0, w.zone))
	switch {
	case whole:
		w.line("DTSTART;VALUE=DATE", here.Format("20060102"))
		w.line("DTEND;VALUE=DATE", here.AddDate(0, 0, minutes/day).Format("20060102"))
	case component == "VEVENT" && lasts && minutes > 0:
		w.time("DTSTART", at)
		w.time("DTEND", at.Add(time.Duration(minutes)*time.Minute))
	default:
		w.time("DTSTART", at)
		if component == "VEVENT" && lasts {
			w.line("DURATION", "PT0M")
		}
	}
	w.text("SUMMARY", known["subject"])
	w.text("DESCRIPTION", known["body"])
	if component == "VTODO" {
		w.text("DUE;VALUE=DATE", strings.ReplaceAll(known["due_date"], "-", ""))
		w.text("STATUS", map[string]string{"true": "COMPLETED", "false": "NEEDS-ACTION"}[known["done"]])
	}
	if known["kind"] == kinds[component] {
		standard = append(standard, "kind")
	}
	for _, column := range ownColumns {
		if !slices.Contains(standard, column) {
			w.text(ownPrefix+strings.ToUpper(strings.ReplaceAll(column, "_", "-")), known[column])
		}
	}
	w.line("END", component)
}

// ownPrefix begins the properties for what the standards have no word for.
const ownPrefix = "X-TRADEPOST-"

// ownColumns are written so where an event or a task cannot say them.
var ownColumns = []string{"kind", "duration_minutes", "due_date", "done", "direction"}

// own reads the properties of ownColumns, which win over what else was found.
func (c *component) own(known map[string]string) {
	for _, column := range ownColumns {
		if s := c.text(ownPrefix + strings.ToUpper(strings.ReplaceAll(column, "_", "-"))); s != "" {
			known[column] = s
		}
	}
}

// time writes an instant. The standards know no fractions of a second, and a
// time that came back without them would differ.
func (w *Writer) time(name string, t time.Time) {
	if ms := t.Nanosecond() / 1e6; ms > 0 {
		name += ";" + ownPrefix + "MS=" + strconv.Itoa(ms)
	}
	w.line(name, t.UTC().Format("20060102T150405Z"))
}
