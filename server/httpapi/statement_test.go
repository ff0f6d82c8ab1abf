package httpapi_test

import (
	"strings"
	"testing"
)

func TestStatement_ExplainsTheBalanceInEachCurrency(t *testing.T) {
	m, _, account, contact := newDocumentServer(t)
	invoice := func(date, total, more string) string {
		const format = `{"account":%q,"contact":%q,"status":"issued","invoice_date":%q,"total":%q%s}`
		return m.create(t, "system", "invoice", format, account, contact, date, total, more)
	}
	pay := func(invoice, date, amount string) {
		m.create(t, "system", "payment", `{"invoice":%q,"payment_date":%q,"amount":%q}`, invoice, date, amount)
	}
	august, september := invoice("2026-08-31", "100.00 EUR", ""), invoice("2026-09-01", "200.00 EUR", "")
	pay(august, "2026-09-02", "130.00 EUR")
	pay(august, "2026-09-03", "-30.00 EUR")
	m.create(t, "system", "credit_note", `{"invoice":%q,"status":"issued","credit_date":"2026-09-30","total":"15.00 EUR"}`, september)
	pay(september, "2026-10-01", "185.00 EUR")
	invoice("2026-07-01", "70.00 GBP", "")
	invoice("2026-09-10", "400.00 GBP", `,"payment_status":"settled"`) // in another system
	other := m.create(t, "system", "account", `{"name":"Other"}`)
	m.create(t, "system", "invoice", `{"account":%q,"status":"issued","invoice_date":"2026-09-05","total":"9.00 EUR"}`, other)

	path := "/api/v1/account/" + account + "/statement?to=2026-09-30"
	text := func(path string) string {
		return strings.Join(pdfPages(t, "statement", []byte(m.do(t, "system", "GET", path, "", 200))), "|")
	}
	wantTexts(t, text(path+"&language=en"), "Acme|5 rue Neuve", "Opening balance|September 1, 2026|€100.00", "|€200.00|€300.00|Payment",
		"|-€130.00|€170.00|Refund", "|€30.00|€200.00|Credit note", "|-€15.00|€185.00|Closing balance €185.00",
		"|£400.00|£470.00|Other payments and credits|-£400.00|£70.00|Closing balance £70.00")
	wantTexts(t, text(path), "Relevé de compte")
	m.do(t, "system", "GET", path+"&from=2026-10-01", "", 400)
}

func TestStatement_MovedCreditIsNotARefund(t *testing.T) {
	m, _, account, _ := newDocumentServer(t)
	const invoice = `{"account":%q,"status":"issued","invoice_date":"2026-09-01","total":"100.00 EUR"}`
	from, to := m.create(t, "system", "invoice", invoice, account), m.create(t, "system", "invoice", invoice, account)
	const payment = `{"invoice":%q,"payment_date":"2026-09-02","amount":%q,"method":%q}`
	m.create(t, "system", "payment", payment, from, "130.00 EUR", "cash")
	m.create(t, "system", "payment", payment, from, "-30.00 EUR", "moved_credit")
	m.create(t, "system", "payment", payment, to, "30.00 EUR", "moved_credit")
	file := m.do(t, "system", "GET", "/api/v1/account/"+account+"/statement?to=2026-09-30&language=en", "", 200)
	text := strings.Join(pdfPages(t, "statement", []byte(file)), "|")
	if strings.Count(text, "Moved credit") != 2 || strings.Contains(text, "Refund") {
		t.Errorf("got %s, want two rows of moved credit and no refund", text)
	}
}

func TestPaymentsByMonth_AreInOrderAcrossCurrencies(t *testing.T) {
	m, _, account, _ := newDocumentServer(t)
	for date, amount := range map[string]string{"2020-01-10": "1.00 EUR", "2020-02-10": "1.00 GBP"} {
		m.create(t, "system", "payment", `{"account":%q,"payment_date":%q,"amount":%q}`, account, date, amount)
	}
	const path = "/api/v1/reports?entity=payment&group=payment_date:month+as+month&measure=sum(amount)&currency=off&sort=-month&top=13"
	body := m.do(t, "system", "GET", path, "", 200)
	if _, after, _ := strings.Cut(body, "2020-02"); !strings.Contains(after, "2020-01") {
		t.Errorf("got %s, want February before January", body)
	}
}
