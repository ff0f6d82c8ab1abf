package httpapi_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
)

func TestReceivables_AsOfADay(t *testing.T) {
	t.Parallel()
	s := newSalesAnalysisTest(t)
	invoice := func(date, due string, euros int, more string) string {
		const format = `{"account":%q,"status":"issued","invoice_date":%q,"due_date":%q,"total":"%d.00 EUR"%s}`
		return s.add("invoice", format, s.acme, date, due, euros, more)
	}
	pay := func(invoice, date string, euros int) {
		s.add("payment", `{"invoice":%q,"payment_date":%q,"amount":"%d.00 EUR"}`, invoice, date, euros)
	}
	settledLater := invoice("2026-08-01", "2026-08-31", 100, "")
	pay(settledLater, "2026-09-30", 30)
	pay(settledLater, "2026-10-01", 60)
	s.add("credit_note", `{"invoice":%q,"status":"issued","credit_date":"2026-10-02","total":"10.00 EUR"}`, settledLater)
	invoice("2026-09-01", "2026-09-30", 200, "")
	invoice("2026-01-01", "2026-01-31", 400, `,"payment_status":"settled"`) // in another system
	pay(invoice("2026-10-05", "2026-11-30", 800, ""), "2026-09-15", 8)
	s.add("payment", `{"account":%q,"payment_date":"2026-09-20","amount":"1.00 EUR"}`, s.acme)
	s.add("payment", `{"account":%q,"payment_date":"2026-09-20","amount":"5000.00 EUR","historical":true}`, s.acme)

	for day, want := range map[string]string{
		"2026-08-31": "Acme 100.00 [0.00 0.00 0.00 0.00] 0.00 100.00",
		"2026-09-30": "Acme 200.00 [70.00 0.00 0.00 0.00] -9.00 261.00",
		"2026-10-31": "Acme 792.00 [0.00 200.00 0.00 0.00] -1.00 991.00",
	} {
		var r api.ReceivablesReport
		must(t, json.Unmarshal([]byte(s.do(t, "system", "GET", "/api/v1/analytics/receivables?as_of="+day, "", 200)), &r))
		if len(r.Rows) != 1 || len(r.Totals) != 1 || r.Totals[0].Balance != r.Rows[0].Balance {
			t.Fatalf("%s: got %+v, want one row and its total", day, r)
		}
		row := r.Rows[0]
		if got := fmt.Sprintln(row.Account.Title, row.NotDue, row.Overdue, row.Credit, row.Balance); got != want+"\n" {
			t.Errorf("%s: got %s, want %s", day, got, want)
		}
	}
}

func TestReceivables_CountThePaymentsOfADraft(t *testing.T) {
	t.Parallel()
	s := newSalesAnalysisTest(t)
	draft := s.add("invoice", `{"account":%q,"invoice_date":"2026-10-05","total":"100.00 EUR"}`, s.acme)
	s.add("payment", `{"invoice":%q,"payment_date":"2026-09-15","amount":"30.00 EUR"}`, draft)
	s.add("payment", `{"invoice":%q,"payment_date":"2026-10-15","amount":"20.00 EUR"}`, draft)
	wantTexts(t, s.do(t, "system", "GET", "/api/v1/analytics/receivables?as_of=2026-09-30", "", 200), `"credit":"-30.00"`, `"balance":"-30.00"`)
	wantTexts(t, s.do(t, "system", "GET", "/api/v1/account/"+s.acme+"/overview", "", 200), `"balance":{"amount":"-50.00"`)
}

func TestReceivables_Export(t *testing.T) {
	t.Parallel()
	s := newSalesAnalysisTest(t)
	s.add("invoice", `{"account":%q,"status":"issued","invoice_date":"2026-08-01","due_date":"2026-08-31","total":"1200.00 EUR"}`, s.acme)
	s.add("payment", `{"account":%q,"payment_date":"2026-09-20","amount":"1 EUR"}`, s.acme)
	const file, amounts = "/api/v1/reports/receivables/file?format=csv&as_of=2026-09-30", ",EUR,0.00,1200.00,0.00,0.00,0.00,-1.00,1199.00\n"
	wantTexts(t, s.do(t, "system", "GET", file, "", 200), "Customer,Currency,Not yet due,1–30 days overdue,", "Acme"+amounts, "Total"+amounts, "2026-09-30")
	s.do(t, s.ana, "GET", file, "", 403)
}
