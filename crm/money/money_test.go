package money_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
)

func dayOf(t *testing.T, text string) int64 {
	at, err := time.Parse(time.DateOnly, text)
	if err != nil {
		t.Fatal(err)
	}
	return at.Unix() / 86400
}

func amountOf(t *testing.T, text string) crm.Value {
	number, currency, _ := strings.Cut(text, " ")
	v, ok := crm.ParseDecimal(number)
	if !ok {
		t.Fatal(text)
	}
	return crm.DecimalValue(v.Int(), v.Scale(), currency)
}

// The expected amounts were calculated by hand.
func TestRates(t *testing.T) {
	var all []money.Rate
	for _, line := range []string{
		"EUR USD 2026-01-05 1.25", "EUR USD 2026-01-02 1.6", // input may be unsorted
		"EUR GBP 2026-01-02 0.8", "EUR JPY 2026-01-02 160", "EUR KWD 2026-01-02 0.3333",
		"CHF USD 2026-01-01 2", // a stale route from USD to CHF
		"EUR CHF 2026-01-05 0.9375",
		"NOK EUR 2026-01-05 0.0849", "EUR NOK 2026-01-06 12", // both directions: the later rate wins
		"XXX EUR 2026-01-02 0", "EUR SEK 2026-01-02 12.34567891",
	} {
		w := strings.Fields(line)
		all = append(all, money.Rate{Base: w[0], Currency: w[1], From: dayOf(t, w[2]), Rate: amountOf(t, w[3])})
	}
	rates := money.NewRates(slices.Values(all))
	for _, c := range []struct{ day, amount, to, want string }{
		{"2026-01-04", "100.00 EUR", "USD", "160.00 USD"}, // uses the previous Friday's rate
		{"2026-01-05", "100.00 EUR", "USD", "125.00 USD"},
		{"2030-01-01", "100.00 EUR", "USD", "125.00 USD"},
		{"2026-01-02", "100.00 USD", "EUR", "62.50 EUR"}, // 100 ÷ 1.6
		{"2026-01-05", "100.00 USD", "GBP", "64.00 GBP"}, // 100 ÷ 1.25 × 0.8
		{"2026-01-02", "0.01 USD", "EUR", "0.01 EUR"},    // 0.00625
		{"2026-01-02", "-0.04 USD", "EUR", "-0.03 EUR"},  // -0.025, away from zero
		{"2026-01-02", "12.345 EUR", "USD", "19.75 USD"}, // 19.752
		{"2026-01-02", "1.00 USD", "JPY", "100 JPY"},     // no minor unit
		{"2026-01-02", "10.00 EUR", "KWD", "3.333 KWD"},  // thousandths
		{"2026-01-04", "100.00 USD", "CHF", "50.00 CHF"}, // 100 ÷ 2
		{"2026-01-05", "100.00 USD", "CHF", "75.00 CHF"}, // 100 ÷ 1.25 × 0.9375: both rates are from that day
		{"2026-01-05", "100.00 NOK", "EUR", "8.49 EUR"},
		{"2026-01-06", "100.00 NOK", "EUR", "8.33 EUR"}, // 100 ÷ 12
		{"2026-01-01", "7.00 EUR", "EUR", "7.00 EUR"},
		{"2026-01-01", "7.00 EUR", "USD", ""},                 // before the first rate
		{"2026-01-09", "7.00 EUR", "AUD", ""},                 // unknown currency
		{"2026-01-09", "7.00 XXX", "EUR", ""},                 // a rate of 0 is invalid
		{"2026-01-09", "7.00 EUR", "SEK", ""},                 // too many digits
		{"2026-01-05", "92233720368547758.07 EUR", "USD", ""}, // overflow
	} {
		v := amountOf(t, c.amount)
		got := ""
		if f, _, ok := rates.Between(v.Currency(), c.to).On(dayOf(t, c.day)); ok {
			if v, ok := f.Convert(v, c.to); ok {
				got = v.String()
			}
		}
		if got != c.want {
			t.Errorf("%s on %s is %q, want %q", c.amount, c.day, got, c.want)
		}
	}
}

func euroConverter(t *testing.T) *money.Converter {
	return money.NewConverter("EUR", money.NewRates(slices.Values([]money.Rate{
		{Base: "EUR", Currency: "USD", From: 1, Rate: amountOf(t, "1.25")},
		{Base: "EUR", Currency: "JPY", From: 1, Rate: amountOf(t, "160")},
		{Base: "EUR", Currency: "KWD", From: 1, Rate: amountOf(t, "0.3")},
	})), 1)
}

func TestConverter_Compare(t *testing.T) {
	for _, c := range [][3]string{
		{"125 USD", "=", "100"}, {"16000 JPY", "=", "125.00 USD"}, {"15000 JPY", "<", "100"}, {"300 KWD", ">", "999.99 EUR"},
		{"-125 USD", ">", "-100.5"}, {"9000000000000000000 KWD", ">", "9000000000000000000 EUR"},
		{"5 AUD", "?", "1"}, {"5 AUD", ">", "0"}, {"0 AUD", "=", "0"}, {"-5 AUD", "<", "1 USD"}, {"5 AUD", "<", "5.5 AUD"},
	} {
		got := "?"
		if order, ok := euroConverter(t).Compare(amountOf(t, c[0]), amountOf(t, c[2])); ok {
			got = string("<=>"[order+1])
		}
		if got != c[1] {
			t.Errorf("got %s, want %v", got, c)
		}
	}
}

func TestConverter_Price(t *testing.T) {
	for from, want := range map[string]string{"19.99 EUR": "3198 JPY", "0.0040 EUR": "0.005 USD", "1000 JPY": "7.81 USD"} {
		if got, ok := euroConverter(t).Price(amountOf(t, from), amountOf(t, want).Currency()); !ok || got.String() != want {
			t.Errorf("%s: got %v, want %s", from, got, want)
		}
	}
}
