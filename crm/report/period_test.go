package report

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestParsePeriod(t *testing.T) {
	type filters struct{ Current, Previous string }
	schema := testSchema(t)
	sydney, err := time.LoadLocation("Australia/Sydney")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2026, 1, 1, 7, 30, 0, 0, sydney).UTC() // a Thursday; still the previous year in UTC
	calendar := Calendar{Zone: sydney, FirstWeekday: time.Sunday, FiscalYearStart: time.May}
	for text, want := range map[string]filters{
		"": {},
		"order_date:today": {
			`order_date >= date("2026-01-01") && order_date < date("2026-01-02")`,
			`order_date >= date("2025-12-31") && order_date < date("2026-01-01")`,
		},
		"order_date:this_week": {
			`order_date >= date("2025-12-28") && order_date < date("2026-01-04")`,
			`order_date >= date("2025-12-21") && order_date < date("2025-12-28")`,
		},
		"order_date:this_month": {
			`order_date >= date("2026-01-01") && order_date < date("2026-02-01")`,
			`order_date >= date("2025-12-01") && order_date < date("2026-01-01")`,
		},
		"order_date:last_quarter": {
			`order_date >= date("2025-10-01") && order_date < date("2026-01-01")`,
			`order_date >= date("2025-07-01") && order_date < date("2025-10-01")`,
		},
		"order_date:last_12_months": {
			`order_date >= date("2025-02-01") && order_date < date("2026-02-01")`,
			`order_date >= date("2024-02-01") && order_date < date("2025-02-01")`,
		},
		"placed_at:this_year": {
			`placed_at >= timestamp("2025-12-31T13:00:00Z") && placed_at < timestamp("2026-12-31T13:00:00Z")`,
			`placed_at >= timestamp("2024-12-31T13:00:00Z") && placed_at < timestamp("2025-12-31T13:00:00Z")`,
		},
		"order_date:this_fiscal_quarter": {
			`order_date >= date("2025-11-01") && order_date < date("2026-02-01")`,
			`order_date >= date("2025-08-01") && order_date < date("2025-11-01")`,
		},
		"placed_at:last_fiscal_year": {
			`placed_at >= timestamp("2024-04-30T14:00:00Z") && placed_at < timestamp("2025-04-30T14:00:00Z")`,
			`placed_at >= timestamp("2023-04-30T14:00:00Z") && placed_at < timestamp("2024-04-30T14:00:00Z")`,
		},
		"placed_at:past":  {Current: `placed_at < timestamp("2025-12-31T20:30:00Z")`},
		"order_date:past": {Current: `order_date < date("2026-01-01")`},
	} {
		p, err := parsePeriod(schema, schema.Entity("order"), text, calendar, now)
		got := filters{Current: p.shifted(0)}
		if p.hasPrevious() {
			got.Previous = p.shifted(1)
		}
		if err != nil || got != want {
			t.Errorf("%s:\n%+v, %v, want\n%+v", text, got, err, want)
		}
		for _, filter := range []string{got.Current, got.Previous} {
			if _, err := Parse(schema, schema.Entity("order"), "", "", filter, "", 0); err != nil {
				t.Errorf("%s produces an invalid filter: %v", text, err)
			}
		}
	}
	for text, item := range map[string]string{"order_date": "1:11", "order_date:this_moth": "1:12", "number:today": "1:1", "ordr_date:today": "1:1"} {
		if _, err := parsePeriod(schema, schema.Entity("order"), text, calendar, now); err == nil || crm.CodeOf(err) == "" || err.(*crm.Error).Item != item {
			t.Errorf("%s: %v, want an error at %s", text, err, item)
		}
	}
}

// The difference between two instants is in seconds.
func TestRun_TimeBetween(t *testing.T) {
	schema := testSchema(t)
	const measures = "avg(placed_at-created_at) as seconds, sum((placed_at-created_at)*0.5) as half, " +
		"max(order_date-order_date) as days"
	def, err := Parse(schema, schema.Entity("order"), "", measures, "", "", 0)
	if err != nil {
		t.Fatal(err)
	}
	ts := NewTables(schema)
	ts.Extend(def.Needs())
	for i, millis := range []int64{1500, 2500, 5000} {
		at := time.UnixMilli(1_800_000_000_000)
		values := map[crm.FieldID]crm.Value{
			crm.FieldCreatedAt: crm.InstantValue(at),
			21:                 crm.InstantValue(at.Add(time.Duration(millis) * time.Millisecond)),
			18:                 crm.DateDays(20_000),
		}
		ts.Put(orderID, benchID(orderID, i), func(f crm.FieldID) crm.Value { return values[f] })
	}
	got, err := ts.Run(def)
	if err != nil {
		t.Fatal(err)
	}
	if row := got.Rows[0]; row[0].String() != "3" || row[1].String() != "4.5" || row[2].String() != "0" {
		t.Errorf("got differences %v, want 3, 4.5 and 0", row)
	}
}

func TestAndFilters_KeepsAlternativesTogether(t *testing.T) {
	if got, want := AndFilters("a || b", "c || d"), "(a || b) && (c || d)"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
