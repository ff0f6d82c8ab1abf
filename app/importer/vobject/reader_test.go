package vobject

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// read parses a file and formats each item. A row is a space-separated list of "column=text", followed by
// "~ line: reason" for each dropped value. A skipped item is "- type", and a rejected item is "! line:
// reason".
func read(tb testing.TB, t Table, opt Options, content string) []string {
	tb.Helper()
	r := NewReader(strings.NewReader(content), t, opt)
	var out []string
	for {
		it, err := r.Next()
		switch {
		case errors.Is(err, io.EOF):
			return out
		case err != nil:
			tb.Fatal(err)
		case it.Err != nil:
			out = append(out, "! "+it.Err.Error())
		case it.SkippedType != "":
			out = append(out, "- "+it.SkippedType)
		default:
			var row []string
			for i, c := range it.Cells {
				if name := trimOptionalMark(t.Columns()[i]); c != "" && !strings.HasPrefix(c, "made-") && name != "kind" {
					row = append(row, name+"="+c)
				}
			}
			for _, e := range it.Dropped {
				row = append(row, "~ "+e.Error())
			}
			out = append(out, strings.Join(row, " "))
		}
	}
}

func card(lines ...string) string {
	return "BEGIN:VCARD\r\n" + strings.Join(lines, "\r\n") + "\r\nEND:VCARD\r\n"
}

func TestReader_Cards(t *testing.T) {
	for name, c := range map[string]struct {
		file string
		want []string
	}{
		"2.1, soft line breaks": {
			card("N;CHARSET=UTF-8;ENCODING=QUOTED-PRINTABLE:M=C3=BCller;J=", "=C3=B6rg;;;", "TEL;CELL:123"),
			[]string{"first_name=Jörg last_name=Müller mobile_phone=123"},
		},
		"2.1, another charset":         {card("N;CHARSET=ISO-8859-1:M\xfcller;Ann"), []string{"first_name=Ann last_name=Müller"}},
		"a charset that was converted": {card("N;CHARSET=ISO-8859-1:Müller;Ann"), []string{"first_name=Ann last_name=Müller"}},
		"no charset": {
			card("N:M\xfcller;Ann"),
			[]string{"! line 2: N is not UTF-8 and has no CHARSET; pass the file's encoding, such as --encoding windows-1252"},
		},
		"no charset, and a company": {
			card("N:M\xfcller;Ann", "ORG:Acme", "FN:Acme"),
			[]string{"! line 2: N is not UTF-8 and has no CHARSET; pass the file's encoding, such as --encoding windows-1252"},
		},
		"wrong charset": {
			card("N;CHARSET=UTF-8;ENCODING=QUOTED-PRINTABLE:M=FCller"),
			[]string{`! line 2: N is not valid in its CHARSET "UTF-8"`},
		},
		"unknown charset":              {card("N;CHARSET=X-NONE:M\xfcller"), []string{`! line 2: N has the unknown CHARSET "X-NONE"`}},
		"embedded photo":               {card("N:Berg", "PHOTO;ENCODING=BASE64:", "/9j/4AAQ", "ABCD==", "", "TEL:123"), []string{"last_name=Berg phone=123"}},
		"groups, lower case":           {card("item1.email;type=internet:a@b.no", "n:Berg"), []string{"last_name=Berg email=a@b.no"}},
		"folded inside a character":    {card("N:M\xc3", " \xbcller"), []string{"last_name=Müller"}},
		"CR CR LF line endings":        {strings.ReplaceAll(card("N:Berg", "NOTE:a", " b"), "\r\n", "\r\r\n"), []string{"last_name=Berg description=ab"}},
		"CR line endings":              {strings.ReplaceAll(card("N:Berg", "NOTE:a", " b"), "\r\n", "\r"), []string{"last_name=Berg description=ab"}},
		"preferred email wins":         {card("N:Berg", "EMAIL:a@b.no", "EMAIL;PREF=1:c@d.no"), []string{"last_name=Berg email=c@d.no other_emails=a@b.no"}},
		"one name":                     {card("N:;Madonna;;;"), []string{"first_name=Madonna"}},
		"FN only":                      {card("FN:Anna Maria Berg"), []string{"first_name=Anna Maria last_name=Berg"}},
		"FN only, the last name first": {card("FN:Berg, Anna Maria"), []string{"first_name=Anna Maria last_name=Berg"}},
		"literal comma":                {card("N:Berg, Jr.;Ann;Eva,Marie"), []string{"first_name=Ann middle_name=Eva Marie last_name=Berg, Jr."}},
		"two notes":                    {card("N:Berg", "NOTE:a", "NOTE:b"), []string{"last_name=Berg description=a\nb"}},
		"a birthday without a year":    {card("N:Berg", "BDAY:--0412"), []string{"last_name=Berg birthday in words=--0412"}},
		"a suite and two addresses":    {card("N:Berg", "ADR;HOME:;;Vei 1;Oslo", "ADR;WORK:;Suite 2;Gate 3;Bergen;;5003;Norge"), []string{"last_name=Berg mailing_address.street=Suite 2\nGate 3 mailing_address.city=Bergen mailing_address.postal_code=5003 mailing_address.country=Norge more addresses=Vei 1, Oslo"}},
		"a company":                    {card("ORG:Acme", "FN:Acme"), []string{"- cards of companies"}},
		"a list of people":             {card("KIND:group", "FN:Friends"), []string{"- cards of groups and things"}},
		"nested card":                  {card("N:Berg", "AGENT:", "BEGIN:VCARD", "N:Agent", "END:VCARD", "TEL:123"), []string{"last_name=Berg phone=123"}},
		"missing END, then a valid card": {
			"BEGIN:VCARD\nN:Lost\n" + card("N:Berg"),
			[]string{"! line 1: END:VCARD is missing before line 3", "last_name=Berg"},
		},
		"truncated file": {
			card("N:Berg") + "BEGIN:VCARD\nN:Lo",
			[]string{"last_name=Berg", "! line 4: the file ends before END:VCARD; it may be truncated"},
		},
		"malformed line": {
			card("N:Lost", "what is this") + card("N:Berg"),
			[]string{
				`last_name=Lost ~ line 3: "what is this" is not a property: ` +
					`it needs a colon, or a leading space if it continues the previous line`,
				"last_name=Berg",
			},
		},
		"a note that cannot be read": {card("N:Berg", "NOTE:\xfc", "TEL:123"), []string{"last_name=Berg phone=123 ~ line 3: NOTE is not UTF-8 and has no CHARSET; pass the file's encoding, such as --encoding windows-1252"}},
		"phone number only":          {card("N:;;;;", "TEL:123"), []string{"last_name=123 phone=123"}},
		"a long picture, a long name": {
			card("N:Berg", "PHOTO:"+strings.Repeat("x", 2*maxLine)) + card("N:"+strings.Repeat("x", 2*maxLine)),
			[]string{"last_name=Berg", "! line 6: N is longer than 262144 bytes"},
		},
		"a long card": {
			card(strings.Repeat("NOTE:"+strings.Repeat("x", 1000)+"\n", 2000)) + card("N:Berg"),
			[]string{"! line 982: the entry is longer than 1048576 bytes", "last_name=Berg"},
		},
		"an event":                      {"BEGIN:VEVENT\nEND:VEVENT\n", []string{"- events"}},
		"garbage and unknown component": {"hello\n\x00\xff\nEND:VCARD\nBEGIN:X\nEND:X\n", nil},
	} {
		if diff := cmp.Diff(c.want, read(t, Contacts, Options{}, c.file)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
	latin := Options{Charset: "windows-1252"}
	mixed := card("N;ENCODING=QUOTED-PRINTABLE:M=FCller;J\xf6rg", "NOTE:für")
	if got := read(t, Contacts, latin, mixed); got[0] != "first_name=Jörg last_name=Müller description=für" {
		t.Errorf("mixed UTF-8 and windows-1252: got %s", got)
	}
	company := card("FN:Acme", "ORG:Acme", "TEL;CELL:123", "URL:https://a.no",
		"ADR;TYPE=work:;;A;Oslo", "ADR;TYPE=parcel:;;B;Oslo")
	got := read(t, Accounts, Options{}, company+card("N:Berg"))
	want := []string{
		"name=Acme phone=123 website=https://a.no billing_address.street=A billing_address.city=Oslo " +
			"shipping_address.street=B shipping_address.city=Oslo",
		"- cards of people",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func event(lines ...string) string {
	return "BEGIN:VEVENT\n" + strings.Join(lines, "\n") + "\nEND:VEVENT\n"
}

func TestReader_Calendar(t *testing.T) {
	oslo, err := time.LoadLocation("Europe/Oslo")
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		file string
		want []string
	}{
		"in UTC": {
			event("DTSTART:20261121T090000Z", "DTEND:20261121T103000Z"),
			[]string{"at=2026-11-21T09:00:00.000Z duration_minutes=90"},
		},
		"floating time": {
			event("DTSTART:20260701T090000", "DURATION:PT1H"),
			[]string{"at=2026-07-01T07:00:00.000Z duration_minutes=60"},
		},
		"skipped time":                   {event("DTSTART:20260329T023000"), []string{"at=2026-03-29T01:30:00.000Z"}},
		"repeated time":                  {event("DTSTART:20261025T023000"), []string{"at=2026-10-25T00:30:00.000Z"}},
		"skipped time west of UTC":       {event("DTSTART;TZID=America/New_York:20070311T023000"), []string{"at=2007-03-11T07:30:00.000Z"}},
		"skipped time in a defined zone": {"BEGIN:VTIMEZONE\nTZID:Z1\nBEGIN:DAYLIGHT\nDTSTART:20260329T020000\nTZOFFSETFROM:+0100\nTZOFFSETTO:+0200\nEND:DAYLIGHT\nEND:VTIMEZONE\n" + event("DTSTART;TZID=Z1:20260329T023000"), []string{"at=2026-03-29T01:30:00.000Z"}},
		"IANA zone": {
			event("DTSTART;TZID=/example.com/v1/America/New_York:20260701T090000"),
			[]string{"at=2026-07-01T13:00:00.000Z"},
		},
		"undefined zone": {
			event("DTSTART;TZID=Mars:20260701T090000"),
			[]string{`! line 2: DTSTART is in the time zone "Mars", which the file does not define`},
		},
		"a calendar's own zone": {
			"BEGIN:VCALENDAR\nX-WR-TIMEZONE:Asia/Tokyo\n" + event("DTSTART:20260701T090000"),
			[]string{"at=2026-07-01T00:00:00.000Z"},
		},
		"all-day event ignores calendar zone": {
			"BEGIN:VCALENDAR\nX-WR-TIMEZONE:Asia/Tokyo\n" + event("DTSTART;VALUE=DATE:20261121"),
			[]string{"at=2026-11-20T23:00:00.000Z duration_minutes=1440"},
		},
		"two-day all-day event across a DST change": {
			event("DTSTART;VALUE=DATE:20260328", "DTEND;VALUE=DATE:20260330"),
			[]string{"at=2026-03-27T23:00:00.000Z duration_minutes=2880"},
		},
		"all-day event": {event("DTSTART;VALUE=DATE:20261121"), []string{"at=2026-11-20T23:00:00.000Z duration_minutes=1440"}},
		"endless recurrence": {
			event("UID:a", "DTSTART:20261121T090000Z", "RRULE:FREQ=DAILY"),
			[]string{"external_id=a at=2026-11-21T09:00:00.000Z further times=FREQ=DAILY"},
		},
		"recurrence exception": {
			event("UID:a", "RECURRENCE-ID:20261122T090000Z", "DTSTART:20261122T100000Z"),
			[]string{"external_id=a/20261122T090000Z at=2026-11-22T10:00:00.000Z"},
		},
		"nested alarm": {
			event("DTSTART:20261121T090000Z", "BEGIN:VALARM", "SUMMARY:Up", "END:VALARM", "SUMMARY:Tea"),
			[]string{"subject=Tea at=2026-11-21T09:00:00.000Z"},
		},
		"canceled": {event("DTSTART:20261121T090000Z", "STATUS:CANCELLED"), []string{"- canceled entries"}},
		"no time":  {event("SUMMARY:Tea"), []string{"! line 1: the entry has no DTSTART, so its time is unknown"}},
		"invalid time": {
			event("DTSTART:20261332T090000Z"),
			[]string{`! line 2: DTSTART "20261332T090000Z" is not a time such as 20261121T093000Z`},
		},
		"end before start": {
			event("DTSTART:20261121T090000Z", "DTEND:20261121T080000Z"),
			[]string{"at=2026-11-21T09:00:00.000Z ~ line 1: the entry ends before it begins"},
		},
		"a task": {
			"BEGIN:VTODO\nDUE;VALUE=DATE:20261121\nSTATUS:COMPLETED\nSUMMARY:Call\nEND:VTODO\n",
			[]string{"subject=Call at=2026-11-20T23:00:00.000Z due_date=2026-11-21 done=true"},
		},
		"a task with an invalid due date": {
			"BEGIN:VTODO\nCREATED:20261121T090000Z\nDUE:soon\nEND:VTODO\n",
			[]string{`at=2026-11-21T09:00:00.000Z ~ line 3: DUE "soon" is not a time such as 20261121T093000Z`},
		},
		"the organizer is not an attendee": {
			event("DTSTART:20261121T090000Z", "ORGANIZER:mailto:me@a.no",
				"ATTENDEE:mailto:ME@a.no", "ATTENDEE;CN=\"B: C\":mailto:b@c.no"),
			[]string{"at=2026-11-21T09:00:00.000Z attendee=b@c.no"},
		},
	} {
		if diff := cmp.Diff(c.want, read(t, Activities, Options{Zone: oslo}, c.file)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

// zoneFile defines time zones with non-IANA names, as Outlook does. Some programs put them at the end of
// the file.
const zoneFile = `BEGIN:VTIMEZONE
TZID:W. Europe Standard Time
BEGIN:STANDARD
DTSTART:16010101T030000
TZOFFSETFROM:+0200
TZOFFSETTO:+0100
RRULE:FREQ=YEARLY;INTERVAL=1;BYDAY=-1SU;BYMONTH=10
END:STANDARD
BEGIN:DAYLIGHT
DTSTART:16010101T020000
TZOFFSETFROM:+0100
TZOFFSETTO:+0200
RRULE:FREQ=YEARLY;INTERVAL=1;BYDAY=-1SU;BYMONTH=3
END:DAYLIGHT
END:VTIMEZONE
BEGIN:VTIMEZONE
TZID:Eastern
BEGIN:DAYLIGHT
TZOFFSETFROM:-0500
TZOFFSETTO:-0400
DTSTART:20000402T020000
RRULE:FREQ=YEARLY;BYMONTH=4;BYDAY=1SU;UNTIL=20060402T070000Z
END:DAYLIGHT
BEGIN:STANDARD
TZOFFSETFROM:-0400
TZOFFSETTO:-0500
DTSTART:20001029T020000
RRULE:FREQ=YEARLY;BYMONTH=10;BYDAY=-1SU;UNTIL=20061029T060000Z
END:STANDARD
BEGIN:DAYLIGHT
TZOFFSETFROM:-0500
TZOFFSETTO:-0400
DTSTART:20070311T020000
RRULE:FREQ=YEARLY;BYMONTH=3;BYMONTHDAY=8,9,10,11,12,13,14;BYDAY=SU
END:DAYLIGHT
BEGIN:STANDARD
TZOFFSETFROM:-0400
TZOFFSETTO:-0500
DTSTART:20071104T020000
RRULE:FREQ=YEARLY;BYMONTH=11;BYDAY=1SU
END:STANDARD
END:VTIMEZONE
`

// The file's rules must match the IANA database on every day of thirty years.
func TestZones(t *testing.T) {
	r := NewReader(strings.NewReader(zoneFile), Activities, Options{})
	if _, err := r.Next(); !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	for id, ianaName := range map[string]string{"W. Europe Standard Time": "Europe/Berlin", "Eastern": "America/New_York"} {
		loc, err := time.LoadLocation(ianaName)
		if err != nil {
			t.Fatal(err)
		}
		z := r.Zones().find(id)
		if z == nil {
			t.Fatalf("%s is not defined", id)
		}
		for d := time.Date(2001, 1, 1, 12, 30, 0, 0, time.UTC); d.Year() < 2031; d = d.AddDate(0, 0, 1) {
			want := time.Date(d.Year(), d.Month(), d.Day(), 12, 30, 0, 0, loc)
			if got := z.instant(d); !got.Equal(want) {
				t.Fatalf("%s on %s: %s, want %s", id, d.Format(time.DateOnly), got, want.UTC())
			}
		}
	}
	zonesLast := event("DTSTART;TZID=Eastern:20260701T090000") + zoneFile
	if got := read(t, Activities, Options{Zones: r.Zones()}, zonesLast); got[0] != "at=2026-07-01T13:00:00.000Z" {
		t.Errorf("zone defined at the end of the file: got %s, want 13:00 UTC", got)
	}
}
