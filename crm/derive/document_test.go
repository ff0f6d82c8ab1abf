package derive_test

import (
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
)

// parseDecimal parses "12.50", "12.50 EUR" or "" (Null).
func parseDecimal(t testing.TB, s string) crm.Value {
	t.Helper()
	f := &crm.Field{Name: "amount", Kind: crm.Decimal, Money: true}
	v, err := f.ParseText(s)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// lines parses one "quantity price discount tax" string per line item. "-" means not specified.
func lines(t testing.TB, text ...string) (out []derive.Line) {
	t.Helper()
	for _, s := range text {
		f := strings.Fields(s)
		at := func(i int) crm.Value {
			if i >= len(f) || f[i] == "-" {
				return crm.Value{}
			}
			return parseDecimal(t, strings.ReplaceAll(f[i], "_", " "))
		}
		out = append(out, derive.Line{Quantity: at(0), Price: at(1), Discount: at(2), TaxRate: at(3)})
	}
	return out
}

// The expected values were calculated by hand.
func TestDocument_Totals(t *testing.T) {
	for name, c := range map[string]struct {
		doc                            derive.Document
		amounts                        string // per line
		subtotal, discount, tax, total string
		taxes                          string // "rate: amount"
	}{
		"empty document": {derive.Document{}, "", "0.00", "0.00", "0.00", "0.00", ""},
		"Northwind order": { // 10250: 7.70×10, 42.40×35 less 15 %, 16.80×15 less 15 %
			derive.Document{Lines: lines(t, "10 7.70_USD", "35 42.40_USD 15", "15 16.80_USD 15"), Freight: parseDecimal(t, "65.83 USD")},
			"77.00 USD, 1261.40 USD, 214.20 USD", "1552.60 USD", "0.00 USD", "0.00 USD", "1618.43 USD", ""},
		"two rates and a discount": { // 100 at 20 %, 50 at 5.5 %, all less 10 %: 90×0.2 = 18, 45×0.055 = 2.475
			derive.Document{Lines: lines(t, "4 25.00_EUR - 20", "1 50_EUR - 5.5"), Discount: parseDecimal(t, "10")},
			"100.00 EUR, 50.00 EUR", "150.00 EUR", "15.00 EUR", "20.48 EUR", "155.48 EUR", "5.5: 2.48 EUR, 20: 18.00 EUR"},
		"tax is rounded once per rate": { // 3 × 0.33 × 0.1 = 0.099, and not 3 × 0.03
			derive.Document{Lines: lines(t, "1 0.33_EUR - 10", "1 0.33_EUR - 10.0", "1 0.33_EUR - 10.00")},
			"0.33 EUR, 0.33 EUR, 0.33 EUR", "0.99 EUR", "0.00 EUR", "0.10 EUR", "1.09 EUR", "10: 0.10 EUR"},
		"prices with tax": { // 119 includes 19, and 107 includes 7
			derive.Document{Lines: lines(t, "1 119_EUR - 19", "1 107_EUR - 7"), TaxIncluded: true},
			"119.00 EUR, 107.00 EUR", "226.00 EUR", "0.00 EUR", "26.00 EUR", "226.00 EUR", "7: 7.00 EUR, 19: 19.00 EUR"},
		"freight with its tax": { // (10 + 5)×0.2 = 3
			derive.Document{Lines: lines(t, "1 10_EUR - 20"), Freight: parseDecimal(t, "5"), FreightTaxRate: parseDecimal(t, "20")},
			"10.00 EUR", "10.00 EUR", "0.00 EUR", "3.00 EUR", "18.00 EUR", "20: 3.00 EUR"},
		"half a cent rounds away from zero": {
			derive.Document{Currency: "EUR", Lines: lines(t, "0.5 0.01", "-0.5 0.01", "1 1.005", "1 -1.005")},
			"0.01 EUR, -0.01 EUR, 1.01 EUR, -1.01 EUR", "0.00 EUR", "0.00 EUR", "0.00 EUR", "0.00 EUR", ""},
		"JPY has no decimal places": { // 3×99.5 = 298.5, and 8 % of 299 is 23.92
			derive.Document{Lines: lines(t, "3 99.5_JPY - 8")},
			"299 JPY", "299 JPY", "0 JPY", "24 JPY", "323 JPY", "8: 24 JPY"},
		"TND has three decimal places": { // 7×1.2345 = 8.6415, and 19 % of 8.642 is 1.64198
			derive.Document{Lines: lines(t, "7 1.2345_TND - 19")},
			"8.642 TND", "8.642 TND", "0.000 TND", "1.642 TND", "10.284 TND", "19: 1.642 TND"},
		"a credit": { // returns and vouchers are ordinary lines
			derive.Document{Lines: lines(t, "-2 10_EUR - 20", "1 -5_EUR")},
			"-20.00 EUR, -5.00 EUR", "-25.00 EUR", "0.00 EUR", "-4.00 EUR", "-29.00 EUR", "20: -4.00 EUR"},
	} {
		got, err := c.doc.Totals()
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		var taxes []string
		for _, x := range got.Taxes {
			taxes = append(taxes, x.Rate.String()+": "+x.Amount.String())
		}
		gotValues := []string{
			joinValues(got.Amounts), got.Subtotal.String(), got.Discount.String(),
			got.Tax.String(), got.Total.String(), strings.Join(taxes, ", "),
		}
		if want := []string{c.amounts, c.subtotal, c.discount, c.tax, c.total, c.taxes}; !slices.Equal(gotValues, want) {
			t.Errorf("%s:\n got %q\nwant %q", name, gotValues, want)
		}
	}
}

func joinValues(values []crm.Value) string {
	var out []string
	for _, v := range values {
		out = append(out, v.String())
	}
	return strings.Join(out, ", ")
}

func TestDocument_RejectsInvalidAmounts(t *testing.T) {
	large := crm.DecimalValue(math.MaxInt64, 0, "EUR")
	oneCentTooMuch := []derive.Line{{Price: crm.DecimalValue(math.MaxInt64, 2, "EUR")}, {Price: parseDecimal(t, "0.01 EUR")}}
	for name, c := range map[string]struct {
		doc  derive.Document
		want string
	}{
		"two currencies":                    {derive.Document{Lines: lines(t, "1 1_EUR", "1 1_USD")}, "one currency"},
		"line currency differs from header": {derive.Document{Currency: "EUR", Lines: lines(t, "1 1_USD")}, "one currency"},
		"freight currency differs":          {derive.Document{Freight: parseDecimal(t, "1 USD"), Lines: lines(t, "1 1_EUR")}, "one currency"},
		"line amount overflows":             {derive.Document{Lines: []derive.Line{{Price: large}}}, "too large"},
		"sum overflows":                     {derive.Document{Lines: oneCentTooMuch}, "too large"},
		"included tax rate of -100%":        {derive.Document{TaxIncluded: true, Lines: lines(t, "1 1_EUR - -100")}, "cannot include"},
	} {
		if _, err := c.doc.Totals(); crm.CodeOf(err) != crm.CodeInvalid || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

// For any document, the parts add up to the total, line order does not matter, and each amount is the
// exact result, rounded.
func TestDocument_PartsAddUp(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	value := func(limit int64, scale uint8) crm.Value {
		if r.IntN(8) == 0 {
			return crm.Value{}
		}
		return crm.DecimalValue(r.Int64N(2*limit)-limit, uint8(r.IntN(int(scale)+1)), "")
	}
	taxRates := []crm.Value{{}, parseDecimal(t, "20"), parseDecimal(t, "5.5"), parseDecimal(t, "20.0")}
	for range 5000 {
		d := derive.Document{
			Currency:    []string{"EUR", "JPY", "TND", "CLF", ""}[r.IntN(5)],
			Discount:    value(100, 4),
			TaxIncluded: r.IntN(2) == 0,
			Freight:     value(1e6, 4),
		}
		for range r.IntN(12) {
			d.Lines = append(d.Lines, derive.Line{value(1e4, 6), value(1e7, 9), value(100, 4), taxRates[r.IntN(4)]})
		}
		got, err := d.Totals()
		if err != nil {
			t.Fatal(err)
		}
		sum := new(big.Rat).Sub(got.Subtotal.Rat(), got.Discount.Rat())
		if sum.Add(sum, got.Freight.Rat()); !d.TaxIncluded {
			sum.Add(sum, got.Tax.Rat())
		}
		lines, taxes := new(big.Rat), new(big.Rat)
		for i, a := range got.Amounts {
			lines.Add(lines, a.Rat())
			checkRounded(t, a, amountOf(d.Lines[i]))
		}
		for _, x := range got.Taxes {
			taxes.Add(taxes, x.Amount.Rat())
			checkRounded(t, x.Amount, taxOf(&d, got, x.Rate))
		}
		if sum.Cmp(got.Total.Rat()) != 0 || lines.Cmp(got.Subtotal.Rat()) != 0 || taxes.Cmp(got.Tax.Rat()) != 0 {
			t.Fatalf("%+v\ndoes not add up: %+v", d, got)
		}
		r.Shuffle(len(d.Lines), func(i, j int) { d.Lines[i], d.Lines[j] = d.Lines[j], d.Lines[i] })
		shuffled, err := d.Totals()
		if err != nil || !shuffled.Total.Equal(got.Total) || !shuffled.Tax.Equal(got.Tax) || !shuffled.Discount.Equal(got.Discount) {
			t.Fatalf("after shuffling the lines: got %+v, %v, want %+v", shuffled, err, got)
		}
	}
}

func checkRounded(t *testing.T, got crm.Value, want *big.Rat) {
	t.Helper()
	diff := new(big.Rat).Sub(got.Rat(), want)
	if diff.Abs(diff).Cmp(crm.DecimalValue(5, got.Scale()+1, "").Rat()) > 0 {
		t.Fatalf("%v is not %v rounded", got, want.FloatString(12))
	}
}

func ratOr(v crm.Value, null int64) *big.Rat {
	if v.IsNull() {
		return big.NewRat(null, 1)
	}
	return v.Rat()
}

func discountFactor(discount crm.Value) *big.Rat {
	return new(big.Rat).Sub(big.NewRat(1, 1), new(big.Rat).Quo(ratOr(discount, 0), big.NewRat(100, 1)))
}

func amountOf(l derive.Line) *big.Rat {
	x := new(big.Rat).Mul(ratOr(l.Quantity, 1), ratOr(l.Price, 0))
	return x.Mul(x, discountFactor(l.Discount))
}

func taxOf(d *derive.Document, got derive.Totals, rate crm.Value) *big.Rat {
	sum := new(big.Rat)
	for i, l := range d.Lines {
		if !l.TaxRate.IsNull() && l.TaxRate.Equal(rate) {
			sum.Add(sum, got.Amounts[i].Rat())
		}
	}
	sum.Mul(sum, discountFactor(d.Discount)).Mul(sum, rate.Rat())
	divisor := big.NewRat(100, 1)
	if d.TaxIncluded {
		divisor.Add(divisor, rate.Rat())
	}
	return sum.Quo(sum, divisor)
}

func BenchmarkDocument_Totals1000(b *testing.B) {
	var d derive.Document
	for range 1000 {
		d.Lines = append(d.Lines, lines(b, "3 12.95_EUR 0.05 20")...)
	}
	b.ReportAllocs()
	for b.Loop() {
		if _, err := d.Totals(); err != nil {
			b.Fatal(err)
		}
	}
}
