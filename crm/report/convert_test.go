package report

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// datasetWithRates returns orders in several currencies on several days. 1 EUR is 0.80 GBP, and 1.60 USD
// until it drops to 1.25 USD on January 5.
func datasetWithRates(t *testing.T) *dataset {
	ds := newDataset(t)
	for i, r := range []string{"USD 2026-01-05 1.25", "USD 2026-01-02 1.6", "GBP 2026-01-02 0.8"} {
		f := strings.Fields(r)
		ds.put(rateID, i, map[string]crm.Value{
			"base":       crm.TextValue("EUR"),
			"currency":   crm.TextValue(f[0]),
			"valid_from": day(f[1]),
			"rate":       plainDecimal(f[2]),
		})
	}
	for i, o := range []string{"2026-01-02 north 100.00 EUR", "2026-01-04 north 100.00 USD", "2026-01-05 south 100.01 USD", "2026-02-01 south 10 GBP",
		"2026-01-01 south 5.00 USD", "2025-12-01 south 6.00 USD", "2026-02-01 south 7.00 AUD", "2026-02-01 south 8.00 ", "2026-02-01 north"} {
		f := strings.Split(o, " ")
		values := map[string]crm.Value{"order_date": day(f[0]), "region": crm.ChoiceValue(f[1])}
		if len(f) > 2 {
			v := plainDecimal(f[2])
			values["freight"] = crm.DecimalValue(v.Int(), v.Scale(), f[3])
		}
		ds.put(orderID, i, values)
		ds.put(lineID, i, map[string]crm.Value{"order": crm.LinkValue(id(i)), "quantity": crm.IntegerValue(3), "unit_price": values["freight"]})
	}
	return ds
}

func TestConvert(t *testing.T) {
	ds := datasetWithRates(t)
	const wantUnrated = `[{ 1 2026-02-01 2026-02-01} {AUD 1 2026-02-01 2026-02-01} {USD 2 2025-12-01 2026-01-01}]`
	for _, c := range []struct {
		entity, measures, currency, date string
		want                             []string
	}{
		// North is 100 + 100 ÷ 1.6. South is 100.01 ÷ 1.25 + 10 ÷ 0.8.
		{"order", "sum(freight),count", "EUR", "", []string{"north EUR 162.50 EUR 3", "south EUR 92.51 EUR 2", "- - 255.01 EUR 5"}},
		{"order", "sum(freight),count", OwnCurrency, "order_date", []string{"north EUR 162.50 EUR 3", "south EUR 92.51 EUR 2", "- - 255.01 EUR 5"}},
		// 3 × 100.01 ÷ 1.25 = 240.024: a line is rounded once
		{"line", "max(quantity*unit_price)", "EUR", "order.order_date", []string{"north EUR 300.00 EUR", "south EUR 240.02 EUR", "- - 300.00 EUR"}},
	} {
		groups := map[string]string{"order": "region", "line": "order.region"}[c.entity]
		def := ds.parse(t, c.entity, groups, c.measures, "", "", 0)
		if err := def.Convert(ds.schema, c.currency, c.date); err != nil {
			t.Fatal(err)
		}
		res := ds.run(t, def)
		if got := res.text(); !slices.Equal(got, c.want) || fmt.Sprint(res.Unrated) != wantUnrated {
			t.Errorf("%s in %s: got %q with unrated %v;\nwant %q", c.measures, c.currency, got, res.Unrated, c.want)
		}
	}

	// In dollars, north is 100 × 1.6 + 100 and south is 100.01 + 10 ÷ 0.8 × 1.25. Amounts already in dollars
	// need no rate.
	def := ds.parse(t, "order", "region", "sum(freight)", `freight != "7 AUD" && has(freight)`, "", 0)
	if err := def.Convert(ds.schema, "USD", ""); err != nil {
		t.Fatal(err)
	}
	res, want := ds.run(t, def), []string{"north USD 260.00 USD", "south USD 126.64 USD", "- - 386.64 USD"}
	if got := res.text(); !slices.Equal(got, want) || fmt.Sprint(res.Unrated) != "[{ 1 2026-02-01 2026-02-01}]" {
		t.Errorf("in USD: got %q with unrated %v; want %q", got, res.Unrated, want)
	}
}

func TestConvert_Refuses(t *testing.T) {
	ds := newDataset(t)
	for _, c := range []struct{ currency, date, want string }{
		{"euro", "", "three capital letters"}, {"EUR", "region", "is not a date"}, {"EUR", "dte", "no field"},
	} {
		err := ds.parse(t, "order", "", "sum(freight)", "", "", 0).Convert(ds.schema, c.currency, c.date)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q at %q: %v, want %s", c.currency, c.date, err, c.want)
		}
	}
}
