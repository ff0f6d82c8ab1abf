package locale

import (
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestFormats(t *testing.T) {
	day := time.Date(2026, 3, 5, 0, 0, 0, 0, time.UTC)
	for tag, want := range map[string]string{
		"en":    "March 5, 2026; -€12,345.60; 7.5%",
		"EN_gb": "5 March 2026; -€12,345.60; 7.5%",
		"fr":    "5 mars 2026; -12 345,60 €; 7,5 %",
		"es":    "5 de marzo de 2026; -12.345,60 €; 7,5 %",
		"sk-SK": "5. marca 2026; -12 345,60 €; 7,5 %",
		"hu":    "2026-03-05; -12 345,60 €; 7,5 %",
	} {
		l := Parse(tag)
		got := l.Date(day) + "; " + l.Money(crm.DecimalValue(-123456, 1, "EUR")) + "; " + l.Percent(crm.DecimalValue(750, 2, ""))
		if got = strings.Join(strings.Fields(got), " "); got != want {
			t.Errorf("%s: got %q, want %q", tag, got, want)
		}
	}
}

func TestDate_FirstOfTheMonth(t *testing.T) {
	first := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	for l, want := range map[Locale]string{
		"fr":    "1er mars 2026, 11 mars 2026",
		"fr-CA": "1er mars 2026, 11 mars 2026",
		"en-GB": "1 March 2026, 11 March 2026",
	} {
		if got := l.Date(first) + ", " + l.Date(first.AddDate(0, 0, 10)); got != want {
			t.Errorf("%s: got %q, want %q", l, got, want)
		}
	}
}

func TestMoney_NeverRounds(t *testing.T) {
	for want, v := range map[string]crm.Value{
		"$92,233,720,368,547,758.07": crm.DecimalValue(1<<63-1, 2, "USD"),
		"$0.00":                      crm.DecimalValue(0, 2, "USD"),
		"$1.000000001":               crm.DecimalValue(1000000001, 9, "USD"),
		"0.000000001 USD":            crm.DecimalValue(1, 9, "USD"),
		"¥1,500":                     crm.DecimalValue(1500, 0, "JPY"),
		"5.00\u00a0DEM":              crm.DecimalValue(5, 0, "DEM"),
		"5.00":                       crm.DecimalValue(5, 0, ""),
		"":                           {},
	} {
		if got := English.Money(v); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
