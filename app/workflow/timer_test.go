package workflow

import (
	"errors"
	"testing"
	"time"

	"github.com/robfig/cron/v3"

	"github.com/tradepost-crm/tradepost/app"
)

func TestTimes_AcrossDaylightSavingTime(t *testing.T) {
	oslo, zoneErr := app.TimeZone("Europe/Oslo")
	schedule, cronErr := cron.ParseStandard("30 2 * * *")
	day, dayErr := parseDuration("1d")
	back, backErr := parseDuration("-1d2h30m")
	if err := errors.Join(zoneErr, cronErr, dayErr, backErr); err != nil {
		t.Fatal(err)
	}
	p := program{zone: oslo, schedule: schedule}
	for _, c := range []struct {
		next       func(time.Time) time.Time
		from, want string
	}{
		{p.nextScheduled, "2026-10-25T01:00:00+02:00", "2026-10-25T02:30:00+02:00"},
		{p.nextScheduled, "2026-10-25T02:30:01+02:00", "2026-10-26T02:30:00+01:00"},
		{p.nextScheduled, "2026-03-29T01:00:00+01:00", "2026-03-30T02:30:00+02:00"},
		{day.after, "2026-10-24T09:00:00+02:00", "2026-10-25T09:00:00+01:00"},
		{back.after, "2026-10-25T09:00:00+01:00", "2026-10-24T06:30:00+02:00"},
	} {
		from, err := time.Parse(time.RFC3339, c.from)
		if got := c.next(from.In(oslo)).Format(time.RFC3339); got != c.want || err != nil {
			t.Errorf("after %s: got %s, %v, want %s", c.from, got, err, c.want)
		}
	}
}
