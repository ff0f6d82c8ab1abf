package httpapi_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
)

// deepLogo returns a PNG with 16 bits per pixel, which the PDF library cannot embed as it is.
func deepLogo(t *testing.T, width int) string {
	var file bytes.Buffer
	must(t, png.Encode(&file, image.NewGray16(image.Rect(0, 0, width, 40))))
	return "data:image/png;base64," + base64.StdEncoding.EncodeToString(file.Bytes())
}

func TestInvoice_IsFixedAtIssue(t *testing.T) {
	t.Parallel()
	m, ids := newRBACServer(t), map[string]string{}
	create := func(entity, body string, args ...any) { ids[entity] = m.create(t, "system", entity, body, args...) }
	patch := func(entity, body string) { m.do(t, "system", "PATCH", "/api/v1/"+entity+"/"+ids[entity], body, 200) }
	create("user", `{"name":"Bea","email":"bea@example.com","roles":["billing"],"site":"lisbon"}`)
	create("letterhead", `{"name":"Seller Ltd","logo":%q}`, deepLogo(t, 123))
	create("tax_rate", `{"name":"Standard","rate":"20","is_default":true}`)
	create("tax_rate", `{"name":"Reduced","rate":"5"}`)
	create("payment_term", `{"name":"Trade","days":10,"end_of_month":true,"is_default":true}`)
	create("product", `{"name":"Heater","code":"H","tax_code":"Reduced"}`)
	create("account", `{"name":"Acme","territory":"lis","vat_number":"GB12"}`)
	create("contact", `{"first_name":"Zoe","last_name":"Roy","account":%q}`, ids["account"])
	create("invoice", `{"account":%q,"contact":%q,"invoice_date":"2026-03-05","currency":"GBP"}`, ids["account"], ids["contact"])
	create("invoice_line", `{"invoice":%q,"product":%q,"quantity":"2","unit_price":"100 GBP"}`, ids["invoice"], ids["product"])
	create("invoice_line", `{"invoice":%q,"description":"Fitting","quantity":"1","unit_price":"50 GBP"}`, ids["invoice"])
	path := "/api/v1/invoice/" + ids["invoice"]
	wantWarnings := func(want string) {
		t.Helper()
		var list api.Items[api.DocumentWarning]
		must(t, json.Unmarshal([]byte(m.do(t, "bea@example.com", "GET", path+"/warnings", "", 200)), &list))
		var codes []string
		for _, w := range list.Items {
			codes = append(codes, w.Code)
		}
		if got := strings.Join(codes, " "); got != want {
			t.Errorf("got warnings %q, want %q", got, want)
		}
	}
	wantWarnings("seller_address seller_tax_number bank_details buyer_address")
	patch("letterhead", `{"tax_number":"gb123456789","bank_details":"20-00-00","address":{"street":"1 Mill Lane","city":"York","country":"GB"}}`)
	patch("account", `{"billing_address":{"street":"10 High St","city":"Leeds","postal_code":"LS1 4AB"}}`)
	wantWarnings("buyer_tax_format")
	patch("account", `{"vat_number":"GB987654321"}`)
	wantWarnings("")

	m.do(t, "bea@example.com", "PATCH", path, `{"status":"issued","snapshot":"{}"}`, 400)
	m.do(t, "bea@example.com", "PATCH", path, `{"status":"issued"}`, 200)
	printAs := func(actor string) string {
		file := m.do(t, actor, "GET", path+"/pdf", "", 200)
		if !strings.Contains(file, "/Width 123\n") {
			t.Errorf("the PDF for %s lacks the original logo", actor)
		}
		return strings.Join(pdfPages(t, "invoice", []byte(file)), "")
	}
	issued := printAs("bea@example.com")
	wantTexts(t, issued, "VAT number GB 123 4567 89", "Acme|Zoe Roy|10 High St|Leeds|LS1 4AB", "Your VAT number|GB 987 6543 21", "Heater",
		"Due date|10 April 2026|Payment terms|Trade", "Reduced: 5% tax on £200.00|£10.00", "Standard: 20% tax on £50.00|£10.00", "Total|£270.00")

	patch("letterhead", fmt.Sprintf(`{"name":"X","address":null,"bank_details":"X","logo":%q}`, deepLogo(t, 50)))
	patch("account", `{"name":"X","vat_number":"X","billing_address":null}`)
	patch("contact", `{"last_name":"X","locale":"fr"}`)
	patch("user", `{"locale":"es"}`)
	patch("tax_rate", `{"name":"X","rate":"6"}`)
	patch("payment_term", `{"name":"X","days":1}`)
	create("letterhead", `{"name":"X","site":"lisbon"}`)
	create("payment", `{"invoice":%q,"payment_date":"2026-03-06","amount":"270 GBP"}`, ids["invoice"])
	for entity, body := range map[string]string{"product": `{"name":"Y","code":"Y"}`, "account": `{"name":"Y","territory":"lis"}`} {
		into := m.create(t, "system", entity, "%s", body)
		m.do(t, "system", "POST", "/api/v1/"+entity+"/"+ids[entity]+"/merge", `{"into":"`+into+`"}`, 200)
	}
	for _, actor := range []string{"system", "bea@example.com"} {
		if got := printAs(actor); got != issued {
			t.Errorf("%s now gets\n%s\nwant\n%s", actor, got, issued)
		}
	}

	create("permission", `{"role":"intern","entity":"*","read":"all"}`)
	create("permission", `{"role":"intern","entity":"account","read":"all","hidden":["vat_number","billing_address"]}`)
	create("user", `{"name":"Ivo","email":"ivo@example.com","roles":["intern"],"site":"lisbon"}`)
	seen := printAs("ivo@example.com") + m.do(t, "ivo@example.com", "GET", path, "", 200) + m.do(t, "ivo@example.com", "GET", path+"/history", "", 200)
	if strings.Contains(seen, "GB 987") || strings.Contains(seen, "High St") {
		t.Errorf("hidden fields are shown: %s", seen)
	}
}

func TestInvoice_PrintAfterErasureAndVoiding(t *testing.T) {
	m, _, account, contact := newDocumentServer(t)
	m.do(t, "system", "PATCH", "/api/v1/contact/"+contact, `{"locale":"en"}`, 200)
	textOf := func(invoice string) string {
		file := m.do(t, "system", "GET", "/api/v1/invoice/"+invoice+"/pdf", "", 200)
		return strings.Join(pdfPages(t, "invoice", []byte(file)), "")
	}
	issue := func(yearsAgo int) (id, text string) {
		const draft = `{"account":%q,"contact":%q,"invoice_date":%q,"currency":"EUR"}`
		id = m.create(t, "system", "invoice", draft, account, contact, time.Now().AddDate(-yearsAgo, 0, 0).Format(time.DateOnly))
		const line = `{"invoice":%q,"description":"Ordered by Zoé Roy","quantity":"2","unit_price":"50 EUR","tax_rate":"20"}`
		m.create(t, "system", "invoice_line", line, id)
		m.do(t, "system", "PATCH", "/api/v1/invoice/"+id, `{"status":"issued"}`, 200)
		text = textOf(id)
		wantTexts(t, text, "Acme|Zoé Roy|5 rue Neuve", "Ordered by Zoé Roy", "Total|€120.00")
		return id, text
	}
	want := func(when, invoice, text string) {
		t.Helper()
		if got := textOf(invoice); got != text {
			t.Errorf("%s: got\n%s\nwant\n%s", when, got, text)
		}
	}
	recent, recentText := issue(1)
	old, oldText := issue(20)
	voided, voidedText := issue(1)

	m.do(t, "system", "PATCH", "/api/v1/account/"+account, `{"name":"Renamed"}`, 200)
	m.do(t, "system", "PATCH", "/api/v1/invoice/"+voided, `{"status":"void"}`, 200)
	record, _, err := m.client.Records().Get(t.Context(), "invoice", voided, client.ReadOptions{})
	must(t, err)
	title := "Invoice " + record.Text("number")
	wantTexts(t, voidedText, title)
	want("after voiding", voided, strings.ReplaceAll(voidedText, title, title+" (void)"))

	_, err = m.client.Privacy().Erase(t.Context(), api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "asked", Force: true})
	must(t, err)
	want("after an erasure within the retention period", recent, recentText)
	erased := strings.NewReplacer("|Zoé Roy|", "|", "by Zoé Roy", "by (erased)")
	want("after an erasure beyond the retention period", old, erased.Replace(oldText))
}

func TestInvoice_FreightTax(t *testing.T) {
	m, _, account, _ := newDocumentServer(t)
	m.create(t, "system", "tax_rate", `{"name":"Standard","rate":"20","is_default":true}`)
	invoice := "/api/v1/invoice/" + m.create(t, "system", "invoice", `{"account":%q,"invoice_date":"2026-03-05","currency":"EUR"}`, account)
	for _, step := range [][2]string{
		{`{"freight":"5 EUR"}`, "20"},
		{`{"freight_tax_rate":null}`, "<nil>"},
		{`{"freight":"6 EUR"}`, "<nil>"},
	} {
		var out struct{ Record map[string]any }
		must(t, json.Unmarshal([]byte(m.do(t, "system", "PATCH", invoice, step[0], 200)), &out))
		if got := fmt.Sprint(out.Record["freight_tax_rate"]); got != step[1] {
			t.Errorf("after %s: got %s, want %s", step[0], got, step[1])
		}
	}
}

func TestInvoice_TaxSummaryIncludesFreight(t *testing.T) {
	m, _, account, _ := newDocumentServer(t)
	m.do(t, "system", "PATCH", "/api/v1/account/"+account, `{"tax_exemption":"Export"}`, 200)
	invoice := m.create(t, "system", "invoice", `{"account":%q,"invoice_date":"2026-03-05","currency":"GBP","freight":"10 GBP"}`, account)
	m.create(t, "system", "invoice_line", `{"invoice":%q,"quantity":"1","unit_price":"100 GBP"}`, invoice)
	path := "/api/v1/invoice/" + invoice
	printed := func() string {
		return pdfPages(t, "freight", []byte(m.do(t, "system", "GET", path+"/pdf", "", 200)))[0]
	}
	wantTexts(t, printed(), "0% tax on £110.00")
	m.do(t, "system", "PATCH", path, `{"freight_tax_rate":null}`, 200)
	wantTexts(t, printed(), "No tax on £10.00", "0% tax on £100.00")
}

func TestOrder_TakesTheTermsOfItsNewAccount(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	m.create(t, "system", "price_book", `{"name":"Dealers"}`)
	const copied = `"price_book":"Dealers","payment_terms":"Net 60","billing_address":{"city":"Leeds"}`
	wrong := m.create(t, "system", "account", `{"name":"Wrong","territory":"lis",%s}`, copied)
	right := m.create(t, "system", "account",
		`{"name":"Right","territory":"lis","payment_terms":"Net 14","billing_address":{"city":"York"},"shipping_address":{"city":"Hull"}}`)
	path := "/api/v1/order/" + m.create(t, "system", "order",
		`{"account":%q,"order_date":"2026-03-05","shipping_address":{"city":"Bath"},%s}`, wrong, copied)
	m.do(t, "system", "PATCH", path, `{"account":"`+right+`"}`, 200)
	got := m.do(t, "system", "GET", path, "", 200)
	for text, want := range map[string]bool{"York": true, "Net 14": true, "Bath": true, "Leeds": false, "Dealers": false} {
		if strings.Contains(got, text) != want {
			t.Errorf("the order contains %q: got %v, want %v: %s", text, !want, want, got)
		}
	}
}

func TestInvoice_LineTax(t *testing.T) {
	m, _, account, _ := newDocumentServer(t)
	m.create(t, "system", "tax_rate", `{"name":"Reduced","rate":"5.5","is_default":true}`)
	m.create(t, "system", "tax_rate", `{"name":"Standard","rate":"20","is_default":true}`)
	for term, err := range m.client.Records().List(t.Context(), "payment_term", client.Query{Filter: "is_default == true"}) {
		must(t, err)
		m.Patch(t, "payment_term", term.ID, api.Fields{"is_default": false}) // so that the invoice has no due date
	}
	invoice := m.create(t, "system", "invoice", `{"account":%q,"invoice_date":"2026-03-05","currency":"JPY"}`, account)
	const newLine = `{"invoice":%q,"quantity":"1","unit_price":"1000 JPY"}`
	line := "/api/v1/invoice_line/" + m.create(t, "system", "invoice_line", newLine, invoice)
	product := m.create(t, "system", "product", `{"name":"Book","code":"B","tax_code":"Reduced"}`)
	plain := m.create(t, "system", "product", `{"name":"Pen","code":"P"}`)
	for _, step := range [][2]string{
		{`{"quantity":"2"}`, "Standard 20"},
		{`{"tax_code":"reduced"}`, "Reduced 5.5"},
		{`{"product":"` + plain + `"}`, "Reduced 5.5"},
		{`{"tax_rate":"7"}`, "<nil> 7"},
		{`{"product":"` + product + `"}`, "<nil> 7"},
		{`{"product":"` + plain + `"}`, "<nil> 7"},
		{`{"tax_code":"Standard","tax_rate":null}`, "Standard 20"},
		{`{"product":"` + product + `"}`, "Reduced 5.5"},
		{`{"tax_code":null}`, "<nil> <nil>"},
		{`{"product":"` + product + `"}`, "<nil> <nil>"},
	} {
		var out struct{ Record map[string]any }
		must(t, json.Unmarshal([]byte(m.do(t, "system", "PATCH", line, step[0], 200)), &out))
		if got := fmt.Sprintf("%v %v", out.Record["tax_code"], out.Record["tax_rate"]); got != step[1] {
			t.Errorf("after %s: got %s, want %s", step[0], got, step[1])
		}
	}
	m.do(t, "system", "PATCH", line, `{"tax_code":"Standart"}`, 400)
	m.do(t, "system", "POST", "/api/v1/payment_term", `{"name":"Net 45","days":30}`, 400)
	terms := m.create(t, "system", "payment_term", `{"name":"Net 31","days":31}`)
	m.do(t, "system", "PATCH", "/api/v1/payment_term/"+terms, `{"name":"Net 45","days":45}`, 400)
	wantTexts(t, m.do(t, "system", "GET", "/api/v1/invoice/"+invoice+"/warnings", "", 200), "line_tax", "due_date")

	m.do(t, "system", "PATCH", "/api/v1/account/"+account, `{"tax_exemption":"Reverse charge"}`, 200)
	m.create(t, "system", "invoice_line", newLine, invoice)
	file := m.do(t, "system", "GET", "/api/v1/invoice/"+invoice+"/pdf", "", 200)
	wantTexts(t, pdfPages(t, "exempt", []byte(file))[0], "|0% tax on ¥1,000", "Total|¥3,000", "Tax exemption|Reverse charge")
	m.do(t, "system", "PATCH", line, `{"tax_code":"Standard"}`, 200)
	m.do(t, "system", "PATCH", "/api/v1/account/"+account, `{"tax_exemption":null}`, 200)
	wantTexts(t, m.do(t, "system", "GET", "/api/v1/invoice/"+invoice+"/warnings", "", 200), "line_tax")
}

func TestInvoice_StartsWithTheTaxRateOfItsSite(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	m.create(t, "system", "user", `{"name":"Bea","email":"bea@example.com","roles":["billing"],"site":"lisbon"}`)
	m.create(t, "system", "tax_rate", `{"name":"Sales tax","rate":"8"}`)
	m.create(t, "system", "tax_rate", `{"name":"IVA","rate":"23"}`)
	m.create(t, "system", "letterhead", `{"name":"Seller Lda","site":"lisbon","tax_code":"IVA"}`)
	account := m.create(t, "system", "account", `{"name":"Acme","territory":"lis"}`)
	for actor, want := range map[string]string{"bea@example.com": "IVA", "system": "Sales tax"} {
		invoice := m.create(t, actor, "invoice", `{"account":%q,"invoice_date":"2026-03-05"}`, account)
		line := m.create(t, actor, "invoice_line", `{"invoice":%q,"quantity":"1","unit_price":"10 EUR"}`, invoice)
		wantTexts(t, m.do(t, actor, "GET", "/api/v1/invoice_line/"+line, "", 200), `"tax_code":"`+want+`"`)
	}
}

func TestInvoice_InFrance(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	letterhead := m.create(t, "system", "letterhead", `{"name":"Vendeur","registration":"SIRET 123","address":{"city":"Nantes","country":"FR"}}`)
	account := m.create(t, "system", "account", `{"name":"Acme","territory":"lis","registration_number":"98765432100019"}`)
	contact := m.create(t, "system", "contact", `{"last_name":"Roy","locale":"fr","account":%q}`, account)
	invoice := m.create(t, "system", "invoice", `{"account":%q,"contact":%q,"invoice_date":"2026-03-05"}`, account, contact)
	m.create(t, "system", "invoice_line", `{"invoice":%q,"quantity":"1","unit_price":"100 EUR","tax_rate":"20"}`, invoice)
	path := "/api/v1/invoice/" + invoice
	wantTexts(t, m.do(t, "system", "GET", path+"/warnings", "", 200), "late_payment")
	m.do(t, "system", "PATCH", "/api/v1/letterhead/"+letterhead, `{"footer":"Pénalités de retard"}`, 200)
	if warnings := m.do(t, "system", "GET", path+"/warnings", "", 200); strings.Contains(warnings, "late_payment") {
		t.Errorf("got %s with a footer", warnings)
	}
	page := pdfPages(t, "france", []byte(m.do(t, "system", "GET", path+"/pdf", "", 200)))[0]
	wantTexts(t, page, "|98765432100019", "Prix HT", "|Total HT|100,00 €", "Total TTC|120,00 €", "Vendeur · SIRET 123 · Pénalités de retard")
}

func TestInvoice_RefusesValuesThatItCalculates(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	header := fmt.Sprintf(`{"account":%q,"invoice_date":"2026-03-05"`, m.create(t, "system", "account", `{"name":"Acme","territory":"lis"}`))
	refuse := func(method, path, body string) {
		t.Helper()
		wantTexts(t, m.do(t, "system", method, path, body, 400), "read_only_field", "this value is calculated")
	}
	refuse("POST", "/api/v1/invoice", header+`,"discount_amount":"75 EUR"}`)
	m.do(t, "system", "POST", "/api/v1/invoice", header+`,"discount_amount":"75 EUR","total":"900 EUR"}`, 201) // it has no lines

	id := m.create(t, "system", "invoice", "%s}", header)
	const newLine = `{"invoice":%q,"quantity":"2","unit_price":"50 EUR","amount":%q}`
	refuse("POST", "/api/v1/invoice_line", fmt.Sprintf(newLine, id, "90 EUR"))
	line := "/api/v1/invoice_line/" + m.create(t, "system", "invoice_line", newLine, id, "100 EUR")
	m.do(t, "system", "PATCH", line, `{"quantity":"3","amount":"100.00 EUR"}`, 200) // as it was read
	refuse("PATCH", "/api/v1/invoice/"+id, `{"total":"1 EUR"}`)
	refuse("PATCH", "/api/v1/invoice/"+id, `{"discount_amount":"75 EUR"}`)
	m.do(t, "system", "PATCH", "/api/v1/invoice/"+id, `{"discount":"10","total":"135 EUR","status":"issued"}`, 200)

	const payment = `{"invoice":%q,"payment_date":"2026-03-06","amount":%q}`
	wantTexts(t, m.do(t, "system", "POST", "/api/v1/payment", fmt.Sprintf(payment, id, "5 USD"), 400), "enter what the payment is worth in EUR")
	m.create(t, "system", "payment", payment, id, "5 EUR")
	refuse("PATCH", "/api/v1/invoice/"+id, `{"paid":"135 EUR"}`)
}

func TestInvoice_InThePortal(t *testing.T) {
	t.Parallel()
	s := newPortalFixture(t)
	s.createNamed(t, "", "letterhead", `{"name":"Seller Ltd","bank_details":"20-00-00"}`)
	s.createNamed(t, "", "tax_rate", `{"name":"Standard","rate":"20","is_default":true}`)
	s.do(t, "system", "PATCH", "/api/v1/account/"+s.ids["Acme"], `{"legal_name":"Acme Ltd","vat_number":"GB987654321"}`, 200)
	const draft = `{"account":%q,"contact":%q,"invoice_date":"2026-03-05","currency":"GBP","freight":"5 GBP","freight_tax_rate":"20"}`
	invoice := s.createNamed(t, "", "invoice", fmt.Sprintf(draft, s.ids["Acme"], s.ids["EvaAcme"]))
	s.createNamed(t, "", "invoice_line", `{"invoice":"`+invoice+`","quantity":"1","unit_price":"50 GBP"}`)
	eva, path := s.signedInCustomer(t, s.ids["EvaAcme"]), "/api/v1/invoice/"+invoice
	eva.want(t, "GET", "/portal"+path+"/pdf", "", 404, "not_found")
	s.do(t, "system", "PATCH", path, `{"status":"issued"}`, 200)
	s.signedInCustomer(t, s.ids["EvaBolt"]).want(t, "GET", "/portal"+path+"/pdf", "", 404, "not_found")
	_, file := eva.request("GET", "/portal"+path+"/pdf", "")
	want := pdfPages(t, "staff", []byte(s.do(t, "system", "GET", path+"/pdf", "", 200)))[0]
	if got := strings.Join(pdfPages(t, "portal", []byte(file)), ""); got != want {
		t.Errorf("the customer gets\n%s\nwant\n%s", got, want)
	}
}

func TestInvoice_ShowsForeignTaxInTheCompanysCurrency(t *testing.T) {
	m, _, account, _ := newDocumentServer(t)
	m.do(t, "system", "POST", "/api/v1/schema", `{"entities":[{"name":"exchange_rate","fields":[{"name":"base","default":"EUR"}]}]}`, 200)
	invoice := m.create(t, "system", "invoice", `{"account":%q,"invoice_date":"2026-03-05","currency":"JPY"}`, account)
	m.create(t, "system", "invoice_line", `{"invoice":%q,"quantity":"1","unit_price":"8000 JPY","tax_rate":"20"}`, invoice)
	wantTexts(t, m.do(t, "system", "GET", "/api/v1/invoice/"+invoice+"/warnings", "", 200), "exchange_rate")
	m.create(t, "system", "exchange_rate", `{"currency":"JPY","valid_from":"2026-03-05","rate":"160"}`)
	m.create(t, "system", "exchange_rate", `{"currency":"JPY","valid_from":"2026-03-06","rate":"100"}`)
	wantTexts(t, pdfPages(t, "yen", []byte(m.do(t, "system", "GET", "/api/v1/invoice/"+invoice+"/pdf", "", 200)))[0], "Tax in EUR|€10.00 (1 EUR = 160 JPY)")

	// A user of a site with another letterhead credits it at a later rate.
	m.do(t, "system", "PATCH", "/api/v1/invoice/"+invoice, `{"status":"issued"}`, 200)
	note := m.create(t, "system", "credit_note", `{"invoice":%q,"credit_date":"2026-04-01"}`, invoice)
	m.create(t, "system", "credit_note_line", `{"credit_note":%q,"quantity":"1","unit_price":"4000 JPY","tax_rate":"20"}`, note)
	file := m.do(t, letterWriter, "GET", "/api/v1/credit_note/"+note+"/pdf", "", 200)
	wantTexts(t, pdfPages(t, "credit", []byte(file))[0], "Seller Inc.", "Tax in EUR|€5.00 (1 EUR = 160 JPY)")
}

// 10% of 0.05 rounds to 0.01, and so does 10% of both such lines.
func TestInvoice_SeparatesRatesWithTheSamePercentage(t *testing.T) {
	m, _, account, _ := newDocumentServer(t)
	invoice := m.create(t, "system", "invoice", `{"account":%q,"invoice_date":"2026-03-05","currency":"GBP"}`, account)
	for _, l := range [][3]string{{"Zero-rated", "0", "30"}, {"Exempt", "0", "40"}, {"VAT 10%", "10", "0.05"}, {"Services", "10", "0.05"}} {
		m.create(t, "system", "tax_rate", `{"name":%q,"rate":%q}`, l[0], l[1])
		m.create(t, "system", "invoice_line", `{"invoice":%q,"quantity":"1","tax_code":%q,"unit_price":%q}`, invoice, l[0], l[2])
	}
	wantTexts(t, pdfPages(t, "rates", []byte(m.do(t, "system", "GET", "/api/v1/invoice/"+invoice+"/pdf", "", 200)))[0],
		"Exempt 0%|£40.00", "Exempt: 0% tax on £40.00|£0.00|Zero-rated: 0% tax on £30.00|£0.00",
		"Services: 10% tax on £0.05|£0.01|VAT 10% on £0.05|£0.00|Total tax|£0.01")
}

func TestInvoice_OfAUserWhoMayNotSetTaxKeepsTheQuotedRate(t *testing.T) {
	m, _, account, _ := newDocumentServer(t)
	const ivo = "ivo@example.com"
	m.create(t, "system", "permission", `{"role":"intern","entity":"*","read":"all","create":"all","edit":"all"}`)
	for _, entity := range []string{"quote_line", "order_line", "invoice_line"} {
		m.create(t, "system", "permission", `{"role":"intern","entity":%q,"read":"all","create":"all","fixed":["tax_code","tax_rate"]}`, entity)
	}
	m.create(t, "system", "user", `{"name":"Ivo","email":%q,"roles":["intern"],"site":"lisbon"}`, ivo)
	rate := m.create(t, "system", "tax_rate", `{"name":"Standard","rate":"20","is_default":true}`)
	id := m.create(t, ivo, "quote", `{"account":%q,"quote_date":"2026-03-05","currency":"EUR"}`, account)
	m.create(t, ivo, "quote_line", `{"quote":%q,"quantity":"1","unit_price":"100 EUR"}`, id)
	m.do(t, "system", "PATCH", "/api/v1/tax_rate/"+rate, `{"rate":"21"}`, 200)
	for _, path := range []string{"/api/v1/quote/%s/order", "/api/v1/order/%s/invoice"} {
		_, body := m.request(ivo, "POST", fmt.Sprintf(path, id), "{}")
		var out struct{ Records []api.Record }
		if err := json.Unmarshal([]byte(body), &out); err != nil || len(out.Records) == 0 {
			t.Fatalf("%s: %s", path, body)
		}
		id = out.Records[0].ID
	}
	wantTexts(t, pdfPages(t, "quoted", []byte(m.do(t, ivo, "GET", "/api/v1/invoice/"+id+"/pdf?language=en", "", 200)))[0], "Standard: 20% tax on €100.00")
}

func TestInvoice_DraftFollowsEditedTerms(t *testing.T) {
	m, _, account, _ := newDocumentServer(t)
	terms := m.create(t, "system", "payment_term", `{"name":"Trade","days":5,"is_default":true}`)
	invoice := m.create(t, "system", "invoice", `{"account":%q,"invoice_date":"2026-03-01","currency":"EUR"}`, account)
	m.do(t, "system", "PATCH", "/api/v1/payment_term/"+terms, `{"days":9}`, 200)
	wantTexts(t, m.do(t, "system", "PATCH", "/api/v1/invoice/"+invoice, `{"invoice_date":"2026-04-01"}`, 200), `"due_date":"2026-04-10"`)
}

// convertDocument posts a conversion as the system, and returns the ID and the first printed page of the new document.
func convertDocument(t *testing.T, m *permissionMatrix, path, entity, body string) (id, page string) {
	t.Helper()
	_, response := m.request("system", "POST", "/api/v1/"+path, body)
	var out struct{ Records []api.Record }
	if err := json.Unmarshal([]byte(response), &out); err != nil || len(out.Records) == 0 {
		t.Fatalf("%s: %s", path, response)
	}
	id = out.Records[0].ID
	return id, pdfPages(t, entity, []byte(m.do(t, "system", "GET", "/api/v1/"+entity+"/"+id+"/pdf?language=en", "", 200)))[0]
}

func TestInvoice_HasTheLetterheadOfItsOrder(t *testing.T) {
	m, seller, account, _ := newDocumentServer(t)
	order := m.create(t, "system", "order", `{"account":%q,"owner":%q,"order_date":"2026-03-05","status":"confirmed"}`, account, seller)
	m.create(t, "system", "order_line", `{"order":%q,"quantity":"1","unit_price":"10 EUR"}`, order)
	accountant := m.create(t, "system", "user", `{"name":"Bea","email":"bea@example.com","roles":["billing"]}`)
	_, page := convertDocument(t, m, "order/"+order+"/invoice", "invoice", `{"fields":{"owner":"`+accountant+`"}}`)
	wantTexts(t, page, "Seller Lda")
}

func TestCreditNote_PrintsTheInvoicedProductName(t *testing.T) {
	m, _, account, _ := newDocumentServer(t)
	product := m.create(t, "system", "product", `{"name":"Heater","code":"H"}`)
	invoice := m.create(t, "system", "invoice", `{"account":%q,"invoice_date":"2026-03-05"}`, account)
	m.create(t, "system", "invoice_line", `{"invoice":%q,"product":%q,"quantity":"1","unit_price":"10 EUR"}`, invoice, product)
	m.do(t, "system", "PATCH", "/api/v1/invoice/"+invoice, `{"status":"issued"}`, 200)
	m.do(t, "system", "PATCH", "/api/v1/product/"+product, `{"name":"Radiator"}`, 200)
	_, page := convertDocument(t, m, "invoice/"+invoice+"/credit", "credit_note", "{}")
	wantTexts(t, page, "Heater")
}

func TestInvoice_OfAPartialShipmentPrintsItsDate(t *testing.T) {
	m, _, account, _ := newDocumentServer(t)
	order := m.create(t, "system", "order", `{"account":%q,"order_date":"2026-03-05","status":"confirmed"}`, account)
	line := m.create(t, "system", "order_line", `{"order":%q,"quantity":"21","unit_price":"10 EUR"}`, order)
	shipment := m.create(t, "system", "shipment", `{"order":%q,"status":"in_transit","shipped_date":"2026-03-07"}`, order)
	m.create(t, "system", "shipment_line", `{"shipment":%q,"order_line":%q,"quantity":"10"}`, shipment, line)
	_, page := convertDocument(t, m, "order/"+order+"/invoice", "invoice", `{"shipped":true}`)
	wantTexts(t, page, "Shipped on|March 7, 2026")
	if _, page = convertDocument(t, m, "order/"+order+"/invoice", "invoice", "{}"); strings.Contains(page, "Shipped on") {
		t.Errorf("the invoice for the unshipped rest has a shipping date: %s", page)
	}
}
