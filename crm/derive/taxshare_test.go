package derive_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

func TestTaxShares_AddUpToTheDocument(t *testing.T) {
	fx := newFixture(t)
	// Each line's own tax would round to 0.01, but the invoice has 0.02 on the three.
	fx.mustAccept(fx.do("create invoice/i account=acme invoice_date=2026-01-05 freight=10_EUR freight_tax_rate=7",
		"create invoice_line/1 invoice=i quantity=1 unit_price=0.03_EUR tax_rate=20",
		"create invoice_line/2 invoice=i quantity=1 unit_price=0.03_EUR tax_rate=20",
		"create invoice_line/3 invoice=i quantity=1 unit_price=0.03_EUR tax_rate=20"))
	fx.want("invoice_line/1", "tax_share=")
	fx.mustAccept(fx.do("edit invoice/i status=issued"))
	fx.want("invoice/i", "tax_amount=0.72_EUR", "other_tax=0.70_EUR", "other_taxable=10.00_EUR")
	fx.want("invoice_line/1", "tax_share=0.01_EUR", "taxable_amount=0.03_EUR")
	fx.want("invoice_line/2", "tax_share=0.00_EUR")
	fx.want("invoice_line/3", "tax_share=0.01_EUR")

	// 120 less 10%, plus freight of 12, includes 20 of tax.
	fx.mustAccept(fx.do("create invoice/j account=acme invoice_date=2026-01-05 status=issued tax_included=true discount=10 freight=12_EUR freight_tax_rate=20",
		"create invoice_line/4 invoice=j quantity=1 unit_price=120_EUR tax_rate=20",
		"create invoice_line/5 invoice=j quantity=1 unit_price=50_EUR"))
	fx.want("invoice/j", "total=165.00_EUR", "tax_amount=20.00_EUR", "other_tax=")
	fx.want("invoice_line/4", "tax_share=20.00_EUR", "taxable_amount=100.00_EUR")
	fx.want("invoice_line/5", "tax_share=0.00_EUR", "taxable_amount=45.00_EUR")
}

// The reports by rate add up the lines' shares and the document's rest. The rest must be only freight at a rate of its own.
func TestTaxShares_RowsAddUpToNetRevenue(t *testing.T) {
	fx, n := newFixture(t), 0
	rates := rapid.SampledFrom([]string{"", "0", "5.5", "20"})
	price := func(cents int) string { return fmt.Sprintf("%d.%02d_EUR", cents/100, cents%100) }
	rapid.Check(t, func(t *rapid.T) {
		n++
		freight, freightRate := rapid.IntRange(0, 9999).Draw(t, "freight"), rates.Draw(t, "freight rate")
		included, lineRates := rapid.Bool().Draw(t, "included"), rapid.SliceOfN(rates, 1, 5).Draw(t, "rates")
		const header = "create invoice/%d account=acme invoice_date=2026-01-05 status=issued discount=%d tax_included=%v freight=%s freight_tax_rate=%s"
		ops := []string{fmt.Sprintf(header, n, rapid.IntRange(0, 99).Draw(t, "discount"), included, price(freight), freightRate)}
		for i, rate := range lineRates {
			const line = "create invoice_line/%d-%d invoice=%[1]d quantity=1 unit_price=%[3]s tax_rate=%[4]s"
			ops = append(ops, fmt.Sprintf(line, n, i, price(rapid.IntRange(0, 9999).Draw(t, "price")), rate))
		}
		if out := fx.do(ops...); out.Kind != crm.Accepted {
			t.Fatal(out.Message)
		}
		cents := func(entity, alias, name string) (v int64) {
			fx.view(func(tx *store.Tx) {
				e := fx.schema.Entity(entity)
				r, err := tx.Record(e.ID, fx.id(entity+"/"+alias))
				if err != nil {
					t.Fatal(err)
				}
				v = e.Row(r).Value(name).Int()
			})
			return v
		}
		invoice := func(name string) int64 { return cents("invoice", fmt.Sprint(n), name) }
		net, tax := invoice("other_taxable"), invoice("other_tax")
		wantRest := int64(freight)
		if slices.Contains(lineRates, freightRate) {
			wantRest = 0
		} else if included {
			wantRest -= tax
		}
		if net != wantRest {
			t.Errorf("%d cents are on no line, want %d", net, wantRest)
		}
		for i := range lineRates {
			alias := fmt.Sprintf("%d-%d", n, i)
			net, tax = net+cents("invoice_line", alias, "taxable_amount"), tax+cents("invoice_line", alias, "tax_share")
		}
		if wantTax := invoice("tax_amount"); tax != wantTax || net != invoice("total")-wantTax {
			t.Errorf("the rows have %d and %d of tax; the invoice has a total of %d with %d of tax", net, tax, invoice("total"), wantTax)
		}
	})
}
