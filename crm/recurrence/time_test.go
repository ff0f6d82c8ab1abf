package recurrence

import (
	"errors"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/robfig/cron/v3"
)

func TestTimes_AcrossDaylightSavingTime(t *testing.T) {
	oslo, zoneErr := time.LoadLocation("Europe/Oslo")
	schedule, cronErr := cron.ParseStandard("30 2 * * *")
	day, dayOK := ParseDuration("1d")
	back, backOK := ParseDuration("-1d2h30m")
	if err := errors.Join(zoneErr, cronErr); err != nil || !dayOK || !backOK {
		t.Fatal(err, dayOK, backOK)
	}
	scheduled := func(now time.Time) time.Time { return NextTime(schedule, now) }
	for _, c := range []struct {
		next       func(time.Time) time.Time
		from, want string
	}{
		{scheduled, "2026-10-25T01:00:00+02:00", "2026-10-25T02:30:00+02:00"},
		{scheduled, "2026-10-25T02:30:01+02:00", "2026-10-26T02:30:00+01:00"},
		{scheduled, "2026-03-29T01:00:00+01:00", "2026-03-30T02:30:00+02:00"},
		{day.After, "2026-10-24T09:00:00+02:00", "2026-10-25T09:00:00+01:00"},
		{back.After, "2026-10-25T09:00:00+01:00", "2026-10-24T06:30:00+02:00"},
	} {
		from, err := time.Parse(time.RFC3339, c.from)
		if got := c.next(from.In(oslo)).Format(time.RFC3339); got != c.want || err != nil {
			t.Errorf("after %s: got %s, %v, want %s", c.from, got, err, c.want)
		}
	}
}
