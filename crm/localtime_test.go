package crm_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestStartOfDay(t *testing.T) {
	for _, tc := range []struct{ zone, date, want string }{
		{"UTC", "1969-12-31", "1969-12-31T00:00:00Z"},
		{"Australia/Sydney", "2027-01-01", "2027-01-01T00:00:00+11:00"},
		{"Asia/Kathmandu", "2026-06-01", "2026-06-01T00:00:00+05:45"},
		{"Europe/Berlin", "2026-03-29", "2026-03-29T00:00:00+01:00"},
		{"Europe/Berlin", "2026-03-30", "2026-03-30T00:00:00+02:00"},
		{"America/Santiago", "2022-09-11", "2022-09-11T01:00:00-03:00"}, // midnight is skipped
		{"America/Santiago", "2022-04-03", "2022-04-03T00:00:00-04:00"}, // the hour before midnight is repeated
		{"America/Havana", "2022-11-06", "2022-11-06T00:00:00-04:00"},   // the hour after midnight is repeated
		{"Asia/Amman", "2021-10-29", "2021-10-29T00:00:00+03:00"},       // the same, east of UTC
		{"Pacific/Apia", "2011-12-30", "2011-12-31T00:00:00+14:00"},     // the day is skipped
	} {
		zone, err := time.LoadLocation(tc.zone)
		if err != nil {
			t.Fatal(err)
		}
		date, err := time.Parse(time.DateOnly, tc.date)
		if err != nil {
			t.Fatal(err)
		}
		if got := crm.StartOfDay(crm.DateValue(date), zone).Format(time.RFC3339); got != tc.want {
			t.Errorf("%s in %s starts at %s, want %s", tc.date, tc.zone, got, tc.want)
		}
	}
}

func TestMutation_UTCOffset(t *testing.T) {
	for _, key := range []*crm.RequestKey{nil, {ID: crm.KeyID{1}}} {
		for offset, valid := range map[crm.UTCOffset]bool{0: true, 660: true, -210: true, 24*60 + 1: false, -24*60 - 1: false} {
			raw := crm.AppendMutation(nil, crm.Request{UTCOffset: offset, Key: key}.Mutation(1, crm.Lineage{}))
			got, err := crm.DecodeMutation(raw)
			if (err == nil) != valid || valid && (got.UTCOffset != offset || !bytes.Equal(crm.AppendMutation(nil, got), raw)) {
				t.Errorf("offset %d decodes as %+v, %v", offset, got, err)
			}
		}
	}
}
