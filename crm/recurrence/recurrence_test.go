package recurrence

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// The next occurrence of a long-overdue task is found quickly, and falls on the same day as if every
// occurrence had been completed.
func TestNext(t *testing.T) {
	day := func(s string) time.Time {
		at, err := time.Parse(time.DateOnly, s)
		if err != nil {
			t.Fatal(err)
		}
		return at
	}
	yesterday := day("2026-12-17") // a Thursday
	for _, c := range [][3]string{
		{"1001-01-01", "daily", "2026-12-18"},
		{"1001-01-01", "weekly", "2026-12-24"},
		{"1000-12-31", "monthly", "2026-12-31"},
		{"1004-02-29", "yearly", "2027-02-28"},
		{"2026-12-18", "daily", "2026-12-19"},
		{"2026-12-18", "workdays", "2026-12-21"},
		{"2026-12-11", "weekly", "2026-12-18"},
		{"2026-11-30", "monthly", "2026-12-30"},
		{"2026-12-01", "monthly", "2027-01-01"},
		{"2027-03-31", "monthly", "2027-04-30"},
		{"2025-12-18", "yearly", "2026-12-18"},
		{"9999-12-31", "daily", ""},
		{"2026-12-18", "", ""},
	} {
		next, ok := Next(day(c[0]), c[1], day(max(c[0], yesterday.Format(time.DateOnly))))
		if got := next.Format(time.DateOnly); ok != (c[2] != "") || ok && got != c[2] {
			t.Errorf("due on %s, %s: %s, %v, want %s", c[0], c[1], got, ok, c[2])
		}
	}
	if testing.Short() {
		return // the rest measures wall-clock time
	}
	start := time.Now()
	for range crm.MaxOps {
		Next(day("1001-01-01"), "daily", yesterday)
	}
	if elapsed := time.Since(start); elapsed > time.Second {
		t.Errorf("%d overdue tasks took %v, want at most 1s", crm.MaxOps, elapsed)
	}
}
