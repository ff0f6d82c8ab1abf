package main

import (
	"fmt"
	"strings"
	"testing"
)

// An invoice of the 15th is credited in full after the rate has changed. Its own rate is then corrected, and it is overpaid.
func TestAccounting_ReportsAgreeWithTheDocuments(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	day := func(n int) string { return fmt.Sprintf("2026-10-%02d", n) } // last month
	mustRun(t, d, "schema", "field", "edit", "exchange_rate", "base", "--default", "USD")
	rate := createRecord(t, d, "exchange_rate", "currency=EUR", "valid_from="+day(1), "rate=0.92").ID
	createRecord(t, d, "exchange_rate", "currency=EUR", "valid_from="+day(16), "rate=0.9512")
	mustRun(t, d, "territory", "add", "paris")
	mustRun(t, d, "territory", "add", "london")
	acme := createRecord(t, d, "account", "name=Acme", "currency=EUR", "territory=paris").ID
	createRecord(t, d, "tax_rate", "name=TVA", "rate=20")
	issue := func(entity string, fields ...string) string {
		id := createRecord(t, d, append([]string{entity}, fields...)...).ID
		createRecord(t, d, entity+"_line", entity+"="+id, "quantity=1", "unit_price=100.04 EUR", "tax_code=TVA")
		mustRun(t, d, "record", "update", entity, id, "status=issued")
		return id
	}
	invoice := issue("invoice", "account="+acme, "invoice_date="+day(15))
	issue("credit_note", "invoice="+invoice, "credit_date="+day(20))
	mustRun(t, d, "record", "update", "exchange_rate", rate, "rate=0.5")
	mustRun(t, d, "record", "update", "account", acme, "territory=london")

	want := func(want, entity, measures string, flags ...string) {
		t.Helper()
		if got := reportRow(t, d, append([]string{"report", entity, "--currency", "USD", "--measure", measures}, flags...)...); got != "USD "+want {
			t.Errorf("%s of %s: got %s, want %s", measures, entity, got, want)
		}
	}
	// 120.05 ÷ 0.92 = 130.49, and 20.01 ÷ 0.92 = 21.75.
	for _, entity := range []string{"invoice", "credit_note"} {
		want("108.74 USD 21.75 USD 130.49 USD", entity, "sum(subtotal), sum(tax_amount), sum(total)")
		want("21.75 USD", entity+"_line", "sum(tax_share)")
	}
	want("240.10 USD", "invoice", "sum(total)", "--rate-date", "invoice_date")
	wantContains(t, mustRun(t, d, "record", "list", "invoice", "--fields", "payment_status,issued_rate"), "redited", "1 USD = 0.92 EUR")

	createRecord(t, d, "payment", "invoice="+invoice, "payment_date="+day(21), "amount=92 EUR")
	createRecord(t, d, "payment", "account="+acme, "payment_date="+day(21), "amount=9.51 EUR")
	createRecord(t, d, "payment", "account="+acme, "payment_date="+day(2), "amount=500 EUR", "historical=true")
	want("110.00 USD", "payment", "sum(amount)", "--filter", "historical != true")
	wantContains(t, mustRun(t, d, "record", "customer", "show", acme), "-101.51 EUR after 9.51 EUR of unallocated payments")
	for name, texts := range map[string][]string{
		"Receivables": {"-92.00"}, "Aged invoice balances as of today": {"Acme", "-92.00"}, "Unallocated payments": {"Acme", "9.51"},
		"Invoiced by month": {"100.04", "120.05"}, "Credited by month": {"100.04", "120.05"}, "Payments by month": {"101.51"},
		"Tax invoiced by rate": {"TVA", "100.04", "20.01"}, "Tax credited by rate": {"TVA", "100.04", "20.01"},
		"Invoiced by territory": {"paris", "120.05"}, "Credited by territory": {"paris", "120.05"},
	} {
		wantContains(t, mustRun(t, d, "report", "run", name), texts...)
	}
}

// An overpayment is moved to an invoice that was issued at another rate.
func TestAccounting_MovedCreditIsNotMoneyReceived(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "schema", "field", "edit", "exchange_rate", "base", "--default", "USD")
	createRecord(t, d, "exchange_rate", "currency=GBP", "valid_from=2026-09-01", "rate=0.5")
	acme := createRecord(t, d, "account", "name=Acme", "currency=EUR").ID
	issue := func(day, rate string) string {
		createRecord(t, d, "exchange_rate", "currency=EUR", "valid_from="+day, "rate="+rate)
		id := createRecord(t, d, "invoice", "account="+acme, "invoice_date="+day).ID
		createRecord(t, d, "invoice_line", "invoice="+id, "quantity=1", "unit_price=100 EUR")
		mustRun(t, d, "record", "update", "invoice", id, "status=issued")
		return id
	}
	from, to := issue("2026-09-01", "0.8"), issue("2026-09-20", "0.5")
	createRecord(t, d, "payment", "invoice="+from, "payment_date=2026-09-25", "amount=140 EUR")
	before := mustRun(t, d, "report", "run", "Payments by month")
	createRecord(t, d, "payment", "invoice="+from, "payment_date=2026-10-02", "amount=-40 EUR", "method=moved_credit")
	createRecord(t, d, "payment", "invoice="+to, "payment_date=2026-10-02", "amount=40 EUR", "method=moved_credit")

	for currency, want := range map[string]string{"EUR": "EUR 140.00 EUR", "USD": "USD 175.00 USD", "GBP": "GBP 87.50 GBP"} {
		if got := reportRow(t, d, "report", "payment", "--currency", currency, "--measure", "sum(amount)"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	after := mustRun(t, d, "report", "run", "Payments by month")
	if wantContains(t, after, "140.00"); strings.Count(after, "\n") != strings.Count(before, "\n") {
		t.Errorf("the move added a month: got\n%s\nwant\n%s", after, before)
	}
}
