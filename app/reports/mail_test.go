package reports

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
)

// Clocks in Santiago went from 23:59 on September 10, 2022, to 01:00.
func TestLatestRunDate_SkippedMidnight(t *testing.T) {
	zone, err := app.TimeZone("America/Santiago")
	if err != nil {
		t.Fatal(err)
	}
	sched := schedule{frequency: "day", zone: zone, last: run{date: crm.DateValue(time.Date(2022, 9, 10, 0, 0, 0, 0, time.UTC))}}
	if date, due := sched.latestRunDate(time.Date(2022, 9, 11, 4, 0, 0, 0, time.UTC)); date.String() != "2022-09-11" || !due {
		t.Errorf("got %s, due: %t; want 2022-09-11, due", date, due)
	}
}
