package httpapi_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// An invoice and its credit notes inherit the owner of the order, which must not keep billing from deleting them.
func TestBilling_DeletesDraftsOnly(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	for _, role := range []string{"sales", "billing"} {
		m.do(t, "system", "POST", "/api/v1/user", fmt.Sprintf(`{"name":%q,"email":"%[1]s@example.com","roles":[%[1]q],"site":"lisbon"}`, role), 201)
	}
	const sales, billing = "sales@example.com", "billing@example.com"
	post := func(actor, path, body string) string {
		t.Helper()
		var out struct {
			Record  struct{ ID string }
			Records []struct{ ID string }
		}
		status, response := m.request(actor, "POST", "/api/v1/"+path, body)
		if must(t, json.Unmarshal([]byte(response), &out)); status >= 300 {
			t.Fatal(response)
		}
		return append(out.Records, out.Record)[0].ID
	}
	confirmedOrder := func(account string) string {
		order := post(sales, "order", `{"account":"`+post(sales, "account", `{"name":"`+account+`"}`)+`","order_date":"2026-11-01","status":"confirmed"}`)
		post(sales, "order_line", `{"order":"`+order+`","line_number":1,"quantity":"10","unit_price":"10 EUR"}`)
		return order
	}
	draft := post(billing, "order/"+confirmedOrder("Acme")+"/invoice", `{"fields":{"status":"draft"}}`)
	m.do(t, billing, "DELETE", "/api/v1/invoice/"+draft, "", 200)

	issued := post(billing, "order/"+confirmedOrder("Globex")+"/invoice", `{"fields":{"status":"issued"}}`)
	for _, r := range [][3]string{{"POST", "undo", "{}"}, {"DELETE", "invoice/" + issued, ""}} {
		if _, response := m.request(billing, r[0], "/api/v1/"+r[1], r[2]); !strings.Contains(response, "is issued, so it cannot be changed or deleted; void") {
			t.Errorf("%s %s: %s", r[0], r[1], response)
		}
	}
	note := post(billing, "invoice/"+issued+"/credit", `{"fields":{"status":"draft"}}`)
	m.do(t, billing, "DELETE", "/api/v1/credit_note/"+note, "", 200)
}

func TestBilling_ErasureRecordCannotBypassRetention(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	const fields = `{"requested_at":"2026-11-01T00:00:00Z","records":["invoice:01890f3e-7c5a-7d2b-8e4f-0123456789ab"]}`
	mutation := `{"intent":"person.erase","ops":[{"op":"create","entity":"erasure","fields":` + fields + `}]}`
	for path, body := range map[string]string{"erasure": fields, "mutations": mutation} {
		if status, response := m.request("system", "POST", "/api/v1/"+path, body); status != 403 || !strings.Contains(response, "retention periods") {
			t.Errorf("%s: %d %s", path, status, response)
		}
	}
}
