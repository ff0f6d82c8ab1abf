package main

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// TestCurrenciesPage runs docs/currencies.md from top to bottom.
func TestCurrenciesPage(t *testing.T) {
	d := newDesk(t)
	ok(t, d, "record", "create", "account", "name=Acme", "external_id=ACME")
	for number, total := range map[string]string{"1": "100 EUR", "2": "100 USD", "3": "7 AUD"} {
		ok(t, d, "record", "create", "invoice", "number="+number, "account.external_id=ACME", "invoice_date=2026-01-04", "due_date=2026-02-04", "total="+total)
	}
	ok(t, d, "record", "create", "opportunity", "name=Nets", "close_date=2026-03-01", "amount=1000 USD", "probability=50")
	rates := csvIn(t, "date,currency,rate\n2026-01-02,USD,1.6\n2026-02-01,USD,2\n")
	var out []string
	for _, args := range commandLines(fenced(string(readFile(t, "../../docs/currencies.md")))) {
		for i, a := range args {
			args[i] = strings.Replace(a, "rates.csv", rates, 1)
		}
		r := tradepost(t, d, "", args...)
		if r.code != cli.ExitOK {
			t.Fatalf("%q: %s", args, r.stderr)
		}
		out = append(out, r.stdout+r.stderr)
	}
	wants(t, out[2], "      1        1          0       0        0")                                                                                          // the rate for January 2 already existed
	wants(t, out[3], "Acme", "162.50 EUR", "1 records were left out: there is no exchange rate of AUD for their invoice_date, from 2026-01-04 to 2026-01-04") // 100 + 100 ÷ 1.6
	wants(t, out[4], "150.00 EUR")                                                                                                                            // 100 + 100 ÷ 2
	wants(t, out[5], "2026-01-01", "250.00 EUR")                                                                                                              // 1000 × 0.5 ÷ 2

	again := counted(t, d, cli.ExitOK, "exchange_rate", rates)
	if again.Unchanged != 2 {
		t.Errorf("second import: %+v", again.Counts)
	}
	koruna := counted(t, d, cli.ExitOK, "exchange_rate", csvIn(t, "date,currency,rate\n2026-01-02,AUD,14.5\n2026-01-02,EUR,25\n"), "--map", "currency=base", "--set", "currency=CZK")
	if koruna.Created != 2 {
		t.Errorf("rates with a mapped base currency: %+v", koruna.Counts)
	}
	wants(t, ok(t, d, "report", "invoice", "--measure", "sum(total)", "--currency", "EUR"), "166.56 EUR") // plus 7 × 14.5 ÷ 25
}
