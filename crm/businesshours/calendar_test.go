package businesshours

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func mustParseTime(t testing.TB, s string) time.Time {
	t.Helper()
	v, err := time.Parse(time.RFC3339, s)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

const (
	officeHours = "Mon-Fri 08:00-12:00 13:00-17:00; Sat 09:00-12:00"
	berlin      = "+01:00 2026-03-29T01:00Z+02:00 2026-10-25T01:00Z+01:00"
)

func TestAdd(t *testing.T) {
	for _, c := range []struct {
		hours, holidays, zone, from string
		work                        time.Duration
		want                        string
	}{
		{officeHours, "", berlin, "2026-12-18T15:30:00Z", time.Hour, "2026-12-19T08:30:00Z"},        // Friday 16:30 → Saturday 09:30
		{officeHours, "", berlin, "2026-12-18T10:30:00Z", time.Hour, "2026-12-18T12:30:00Z"},        // spans the lunch break
		{officeHours, "", berlin, "2026-12-18T10:30:00Z", 30 * time.Minute, "2026-12-18T11:00:00Z"}, // ends exactly at closing time
		{officeHours, "2026-12-25 Christmas\n2026-12-26", berlin, "2026-12-24T15:00:00Z", 2 * time.Hour, "2026-12-28T08:00:00Z"},
		{officeHours, "", berlin, "2026-03-28T10:00:00Z", 2 * time.Hour, "2026-03-30T07:00:00Z"}, // spans the start of daylight saving time
		{"Sun 00:00-24:00", "", berlin, "2026-03-28T00:00:00Z", 23 * time.Hour, "2026-03-29T22:00:00Z"},
		{"Sun 00:00-24:00", "", berlin, "2026-10-24T00:00:00Z", 25 * time.Hour, "2026-10-25T23:00:00Z"},
		// On March 29, this interval falls in the hour that daylight saving time skips.
		{"Sun 02:15-02:45", "", berlin, "2026-03-28T00:00:00Z", 30 * time.Minute, "2026-04-05T00:45:00Z"},
		{"Fri-Mon 10:00-11:00", "", "", "2026-12-19T12:00:00Z", 2 * time.Hour, "2026-12-21T11:00:00Z"},
		{"Mon-Fri 22:00-06:00", "", "", "2026-12-19T05:00:00Z", 2 * time.Hour, "2026-12-21T23:00:00Z"}, // Friday's night shift ends on Saturday
		{"Mon-Fri 22:00-06:00", "", "", "2026-12-21T01:00:00Z", 3 * time.Hour, "2026-12-22T01:00:00Z"}, // none starts on Sunday
		{"Sat 22:00-06:00; Sun 06:00-07:00 20:00-00:00", "", "", "2026-12-19T12:00:00Z", 13 * time.Hour, "2026-12-21T00:00:00Z"},
		{"Mon-Fri 22:00-06:00", "2026-12-22", "", "2026-12-21T22:00:00Z", 3 * time.Hour, "2026-12-23T01:00:00Z"},
		{"Sat 22:00-06:00", "", berlin, "2026-03-28T12:00:00Z", 7 * time.Hour, "2026-03-29T04:00:00Z"},
		{"Sat 22:00-06:00", "", berlin, "2026-10-24T12:00:00Z", 9 * time.Hour, "2026-10-25T05:00:00Z"},
		{"", "", "", "2026-12-18T15:30:00Z", 48 * time.Hour, "2026-12-20T15:30:00Z"},
		{"", "2026-12-19", "", "2026-12-18T15:30:00Z", 24 * time.Hour, "2026-12-20T15:30:00Z"},
		{officeHours, "", berlin, "2026-12-20T15:30:00Z", 0, "2026-12-20T15:30:00Z"},
	} {
		cal, err := Parse(c.hours, c.holidays, c.zone)
		if err != nil {
			t.Fatal(err)
		}
		got, ok := cal.Add(mustParseTime(t, c.from), c.work)
		if !ok || !got.Equal(mustParseTime(t, c.want)) {
			t.Errorf("Add(%s, %v) with hours %q = %s, %v, want %s", c.from, c.work, c.hours, got.Format(time.RFC3339), ok, c.want)
		}
		if elapsed := cal.Between(mustParseTime(t, c.from), got); elapsed != c.work {
			t.Errorf("Between(%s, %s) with hours %q = %v, want %v", c.from, c.want, c.hours, elapsed, c.work)
		}
	}
}

func TestAdd_BeyondTenYears(t *testing.T) {
	cal, err := Parse("Sun 02:15-02:16", "", "")
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := cal.Add(mustParseTime(t, "2026-12-18T00:00:00Z"), 100*time.Hour); ok {
		t.Error("Add succeeded, but one minute per week cannot reach 100 hours in ten years")
	}
}

func TestParse_RejectsInvalidInput(t *testing.T) {
	for _, c := range [][4]string{
		{"Mon-Fri", "", "", "Mon-Fri 08:00"},
		{"Mon-Foo 08:00-12:00", "", "", "Mon-Fri 08:00"},
		{"Mon 08:00-08:00", "", "", "00:00-24:00"},
		{"Mon 24:00-08:00", "", "", "22:00-06:00"},
		{"Mon 22:00-06:00 23:00-23:30", "", "", "starts before"},
		{"Sat 22:00-06:00; Sun 05:00-09:00", "", "", "sun starts before the last one of sat ends"},
		{"Mon 8-25:00", "", "", "08:00-17:30"},
		{"Mon 08:00-12:00 11:00-13:00", "", "", "starts before"},
		{"Mon 01:00-02:00 03:00-04:00 05:00-06:00 07:00-08:00 09:00-10:00", "", "", "5 intervals per day; the maximum is 4"},
		{"Mon-Fri 08:00-12:00; Wed 13:00-14:00", "", "", "wed is listed twice"},
		{"", "Christmas", "", "2026-12-25"},
		{"", "", "CET", "+02:00"},
		{"", "", "+01:00 2026-03-29T01:00Z", "2026-03-29T01:00Z+02:00"},
		{"", "", "+01:00 2026-03-29T01:00Z+02:00 2025-03-29T01:00Z+02:00", "later than the previous one"},
	} {
		if _, err := Parse(c[0], c[1], c[2]); err == nil || !strings.Contains(err.Error(), c[3]) {
			t.Errorf("%q: %v, want an error containing %s", c[:3], err, c[3])
		}
	}
}

// TestZoneOf compares the stored transitions with the time zone database.
func TestZoneOf(t *testing.T) {
	from, to := mustParseTime(t, "2026-01-01T00:00:00Z"), mustParseTime(t, "2041-01-01T00:00:00Z")
	for _, name := range []string{"Europe/Berlin", "Asia/Tokyo", "Australia/Lord_Howe", "America/St_Johns", "Africa/Casablanca", "UTC"} {
		l, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		z, err := ParseZone(ZoneOf(l, from, to).String())
		if err != nil {
			t.Fatal(name, err)
		}
		for m := from; m.Before(to); m = m.Add(7*time.Hour + 13*time.Minute) {
			if got, want := z.wallClock(m).Format(time.DateTime), m.In(l).Format(time.DateTime); got != want {
				t.Fatalf("%s at %s: got wall time %s, want %s", name, m.Format(time.RFC3339), got, want)
			}
		}
	}
}

func TestBetween_IsAdditive(t *testing.T) {
	cal, err := Parse(officeHours, "2026-05-01\n2026-12-25", berlin)
	if err != nil {
		t.Fatal(err)
	}
	start := mustParseTime(t, "2026-01-01T00:00:00Z")
	rapid.Check(t, func(t *rapid.T) {
		drawTime := func(name string) time.Time {
			return start.Add(time.Duration(rapid.IntRange(0, 500*24*60).Draw(t, name)) * time.Minute)
		}
		a, b, c := drawTime("a"), drawTime("b"), drawTime("c")
		if x, y := cal.Between(a, b)+cal.Between(b, c), cal.Between(a, c); x != y {
			t.Fatalf("Between(a, b) + Between(b, c) = %v, want Between(a, c) = %v", x, y)
		}
		work := time.Duration(rapid.IntRange(1, 10_000).Draw(t, "work")) * time.Minute
		due, ok := cal.Add(a, work)
		if got := cal.Between(a, due); !ok || got != work {
			t.Fatalf("Add(%v) = %v, but Between returns %v", work, due, got)
		}
	})
}
