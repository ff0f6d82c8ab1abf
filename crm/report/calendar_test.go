package report

import (
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func mustZone(t *testing.T, name string) *time.Location {
	t.Helper()
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone
}

// Each day's first and last millisecond have the date that package time gives them, across clock changes at
// and around midnight, by half an hour and by a whole day.
func TestDayStarts(t *testing.T) {
	first, n := day("2009-01-01").Int(), 33*365
	for _, name := range []string{
		"UTC", "Europe/Berlin", "Asia/Kathmandu", "Australia/Lord_Howe",
		"America/Santiago", "America/Havana", "Africa/Cairo", "Pacific/Apia",
	} {
		c := Calendar{Zone: mustZone(t, name)}
		starts, sparse := c.dayStarts(first, n), localDays{c, map[int64]dayStarts{}}
		for _, start := range starts[1 : n-2] {
			for _, millis := range []int64{start - 1, start} {
				want := crm.DateValue(time.UnixMilli(millis).In(c.Zone)).Int()
				if got := []int64{first + int64(starts.index(millis)), sparse.dayOf(millis), c.dayOf(millis)}; !slices.Equal(got, []int64{want, want, want}) {
					t.Fatalf("%s is on days %v, want %d", time.UnixMilli(millis).In(c.Zone), got, want)
				}
			}
		}
	}
}

func TestRun_GroupsInstantsInZone(t *testing.T) {
	for _, extra := range []string{"2027-06-01", "9999-06-01"} { // the second is too far away for a lookup table
		ds := newDataset(t)
		for i, text := range []string{"2026-12-31T18:29:59Z", "2026-12-31T18:30:00Z", "2027-01-01T18:29:59Z", extra + "T00:00:00Z"} {
			at, err := time.Parse(time.RFC3339, text)
			if err != nil {
				t.Fatal(err)
			}
			ds.put(orderID, i, map[string]crm.Value{"placed_at": crm.InstantValue(at)})
		}
		def := ds.parse(t, "order", "placed_at:day", "", "", "", 0)
		def.Calendar.Zone = mustZone(t, "Asia/Kolkata")
		if got, want := ds.run(t, def).text(), []string{"2026-12-31 1", "2027-01-01 2", extra + " 1", "- 4"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCalendar_Label(t *testing.T) {
	for _, tc := range []struct {
		month       time.Month
		bucket      Bucket
		start, want string
	}{
		{time.April, FiscalYear, "2026-04-01", "FY2026/27"},
		{time.April, FiscalQuarter, "2026-04-01", "FY2026/27 Q1"},
		{time.April, FiscalQuarter, "2027-01-01", "FY2026/27 Q4"},
		{time.December, FiscalQuarter, "2100-03-01", "FY2099/00 Q2"},
		{time.January, FiscalQuarter, "2026-07-01", "FY2026 Q3"},
		{time.January, Week, "2026-12-28", "2026-W53"},
		{time.January, Week, "2026-12-27", "2026-12-27"},
	} {
		if got := (Calendar{FiscalYearStart: tc.month}).Label(tc.bucket, day(tc.start)); got != tc.want {
			t.Errorf("%+v: got %q", tc, got)
		}
	}
}

// A group has the records that a filter for its label selects, and the label comes from those in the report.
func TestRun_GroupsTextLikeFilters(t *testing.T) {
	ds := newDataset(t)
	for i, city := range []string{"BERLIN", "Berlin", "berlin", "Berlin", "Zürich", "Zurich", "Bern"} {
		ds.put(accountID, i, map[string]crm.Value{"name": crm.TextValue(city[:2]), "billing_address": crm.AddressValue(crm.PostalAddress{City: city})})
		ds.put(orderID, i, map[string]crm.Value{"account": crm.LinkValue(id(i)), "paid": crm.BoolValue(i%2 == 0)})
	}
	const path = "account.billing_address.city"
	all := ds.run(t, ds.parse(t, "order", path, "", "", "", 0))
	if got, want := all.text(), []string{"Berlin 4", "Bern 1", "Zurich 2", "- 7"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	for _, row := range all.Rows {
		if got := ds.run(t, ds.parse(t, "order", "", "", path+" == "+query.Literal(row[0]), "", 0)).Totals[0]; !got.Equal(row[1]) {
			t.Errorf("the filter for %s selects %s records, want %s", row[0], got, row[1])
		}
	}
	paid := ds.run(t, ds.parse(t, "order", path, "", "paid", "", 0))
	if got, want := paid.text(), []string{"BERLIN 2", "Bern 1", "Zürich 1", "- 4"}; !slices.Equal(got, want) {
		t.Errorf("paid orders: got %q, want %q", got, want)
	}
}
