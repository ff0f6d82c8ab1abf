package vobject

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func write(tb testing.TB, t Table, version string, zone *time.Location, records [][]string) string {
	tb.Helper()
	var b bytes.Buffer
	w := NewWriter(&b, t, version, zone)
	for _, cells := range records {
		if err := w.Write(cells); err != nil {
			tb.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		tb.Fatal(err)
	}
	return b.String()
}

func readRows(tb testing.TB, t Table, zone *time.Location, content string) [][]string {
	tb.Helper()
	r := NewReader(strings.NewReader(content), t, Options{Zone: zone})
	var out [][]string
	for {
		it, err := r.Next()
		if errors.Is(err, io.EOF) {
			return out
		}
		if err != nil {
			tb.Fatal(err)
		}
		if it.Err == nil && it.Cells != nil {
			out = append(out, it.Cells)
		}
	}
}

// Written rows read back unchanged, for any text.
func TestWriter_RoundTrip(t *testing.T) {
	oslo, err := time.LoadLocation("Europe/Oslo")
	if err != nil {
		t.Fatal(err)
	}
	text := rapid.Map(rapid.StringOf(rapid.RuneFrom([]rune(`ab ;,:\="n'<é漢😀`+"\n"))), strings.TrimSpace)
	for _, table := range []Table{Contacts, Accounts, Activities} {
		rapid.Check(t, func(t *rapid.T) {
			cells := make([]string, len(table.Columns()))
			for i, column := range table.Columns() {
				required := column == "external_id" || column == "last_name" || column == "name" ||
					column == "at" || column == "kind"
				if !rapid.Bool().Draw(t, "filled") && !required {
					continue
				}
				switch name := trimOptionalMark(column); name {
				case "external_id", "last_name", "name":
					cells[i] = "x" + text.Draw(t, name)
				case "phone", "mobile_phone", "home_phone", "fax", "email", "website":
					cells[i] = fmt.Sprintf("%s%d", name, rapid.IntRange(100, 999).Draw(t, name))
				case "birthdate", "due_date":
					cells[i] = time.Unix(86400*rapid.Int64Range(-30000, 30000).Draw(t, name), 0).UTC().Format("2006-01-02")
				case "tags":
					cells[i] = "a, b;c"
				case "kind":
					cells[i] = rapid.SampledFrom([]string{"meeting", "task", "note", "call"}).Draw(t, name)
				case "done":
					cells[i] = rapid.SampledFrom([]string{"true", "false"}).Draw(t, name)
				case "direction":
					cells[i] = "in"
				case "duration_minutes":
					cells[i] = fmt.Sprint(rapid.SampledFrom([]int{0, 1, 90, minutesPerDay, 3 * minutesPerDay}).Draw(t, name))
				case "at":
					hours := rapid.Int64Range(0, 1e6).Draw(t, name)
					cells[i] = time.UnixMilli(hours*3600_000 + rapid.SampledFrom([]int64{0, 0, 123}).Draw(t, "ms")).UTC().Format(instantLayout)
				case "nickname", "role", "url", "other_emails", "other_phones", "more addresses", "birthday in words", "further times", "location", "attendee":
				default:
					cells[i] = text.Draw(t, name)
				}
			}
			version := rapid.SampledFrom([]string{"4.0", "3.0"}).Draw(t, "version")
			var b bytes.Buffer
			w := NewWriter(&b, table, version, oslo)
			if err := errors.Join(w.Write(cells), w.Close()); err != nil {
				t.Fatal(err)
			}
			for l := range strings.SplitSeq(b.String(), "\r\n") {
				if len(l) > foldAt || strings.ContainsAny(l, "\r\n") {
					t.Fatalf("line is too long or has a bad line ending: %q", l)
				}
			}
			r := NewReader(&b, table, Options{Zone: oslo})
			it, err := r.Next()
			if err != nil || it.Err != nil {
				t.Fatal(err, it.Err)
			}
			if diff := cmp.Diff(cells, it.Cells); diff != "" {
				t.Fatal(diff)
			}
		})
	}
}

func TestWriter_Formats(t *testing.T) {
	got := write(t, Activities, "", nil, nil)
	if got != "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:-//Tradepost//Tradepost//EN\r\nEND:VCALENDAR\r\n" {
		t.Errorf("empty calendar: unexpected output %s", got)
	}
	got = write(t, Contacts, "3.0", nil, [][]string{{"a", "", "Ann", "", "Berg"}})
	if got != "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:a\r\nFN:Ann Berg\r\nN:Berg;Ann;;;\r\nEND:VCARD\r\n" {
		t.Errorf("contact card: unexpected output %s", got)
	}
}

// No input makes the reader panic, loop or move backward, and parsed rows survive a round trip.
func FuzzReader(f *testing.F) {
	for _, s := range []string{
		card("N:Berg;Ann", "TEL;CELL:1", "ADR:;;a;b"),
		card("N;QUOTED-PRINTABLE;CHARSET=UTF-8:=C3=", "=B8;\\;;", "BDAY:--01"),
		card("PHOTO;ENCODING=b:AAAA", "AAAA", "", "ORG:a;b"),
		zoneFile + event("DTSTART;TZID=Eastern:20260701T090000", "DURATION:P1DT2H", "RDATE:1"),
		event("DTSTART;VALUE=DATE:20260101", "DTEND:20260102", "STATUS:x"),
		"BEGIN:VTODO\rDUE:20260101T0000\r\r\nEND:VTODO", "BEGIN:VCARD\nBEGIN:VCARD\nAGENT:\nBEGIN:VCARD", "BEGIN:VEVENT\nBEGIN:A\nBEGIN:B\nEND:VEVENT",
		"BEGIN:VTIMEZONE\nTZID:x\nBEGIN:STANDARD\nDTSTART:1\nTZOFFSETTO:+9999\nEND:STANDARD\nEND:VTIMEZONE",
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, table := range []Table{Contacts, Accounts, Activities} {
			r := NewReader(bytes.NewReader(b), table, Options{})
			var line int
			var end int64
			var validRows [][]string
			for {
				it, err := r.Next()
				if errors.Is(err, io.EOF) {
					break
				}
				if err != nil {
					t.Fatal(err)
				}
				if it.Line <= line && it.Line > 0 && it.End < end || it.End > int64(len(b)) {
					t.Fatalf("invalid item position: line %d, end %d after line %d, end %d", it.Line, it.End, line, end)
				}
				if line, end = it.Line, it.End; it.Err == nil && it.Cells != nil {
					validRows = append(validRows, it.Cells)
				}
			}
			firstExport := readRows(t, table, nil, write(t, table, "4.0", nil, validRows))
			if secondExport := readRows(t, table, nil, write(t, table, "4.0", nil, firstExport)); !cmp.Equal(firstExport, secondExport) {
				t.Errorf("%s: a second export differs: %s", table, cmp.Diff(firstExport, secondExport))
			}
		}
	})
}
