package httpapi_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// startAudit ignores the audit log so far. events returns the events that an auditor gets for a query.
func startAudit(t *testing.T, m *permissionMatrix) (events func(query string) []api.AuditEvent) {
	m.skipAuditEntries()
	return func(query string) []api.AuditEvent {
		t.Helper()
		m.flushAudit()
		var out api.AuditEventList
		must(t, json.Unmarshal([]byte(m.do(t, "aud@example.com", "GET", "/api/v1/audit?"+query, "", 200)), &out))
		return m.newEvents(out)
	}
}

func newMessageServer(t *testing.T) (m *permissionMatrix, account, contact, invoice string) {
	m, _, account, contact = newDocumentServer(t)
	m.setMailServer("127.0.0.1:1") // the job queue does not run
	m.create(t, "system", "user", `{"name":"Aud","email":"aud@example.com","roles":["auditor"],"site":"lisbon"}`)
	m.do(t, "system", "PATCH", "/api/v1/contact/"+contact, `{"email":"zoe@acme.example"}`, 200)
	return m, account, contact, m.create(t, "system", "invoice", `{"account":%q,"contact":%q,"invoice_date":"2026-03-05","currency":"EUR"}`, account, contact)
}

func TestAudit_ReadingEmailIsReadingTheCustomer(t *testing.T) {
	m, account, contact, _ := newMessageServer(t)
	unrelated := m.create(t, "system", "contact", `{"last_name":"Other","account":%q}`, account)
	email := m.create(t, "system", "activity", `{"kind":"email","subject":"Quokka","body":"Private","at":"2026-01-01T10:00:00Z","contact":%q}`, contact)
	m.create(t, "system", "permission", `{"role":"intern","entity":"activity","read":"all","export":"all","hidden":["contact"]}`)
	m.create(t, "system", "permission", `{"role":"intern","entity":"account","read":"all"}`)
	m.create(t, "system", "user", `{"name":"Ivo","email":"ivo@example.com","roles":["intern"],"site":"lisbon"}`)
	for actor, change := range map[string]string{
		"system":          `{"kind":"note","message_id":"1@example.com"}`,
		"ivo@example.com": `{"kind":"email","message_id":null}`,
	} {
		m.do(t, "system", "PATCH", "/api/v1/activity/"+email, change, 200)
		for _, path := range []string{"emails/" + email, "activity/" + email, "activity/" + email + "/history", "activity?fields=body",
			"search?q=Quokka", "export?entity=activity&fields=body", "reports?entity=activity&group=subject"} {
			events := startAudit(t, m)
			m.do(t, actor, "GET", "/api/v1/"+path, "", 200)
			for id, want := range map[string]bool{account: true, contact: true, unrelated: false} {
				if got := len(events("actor="+actor+"&record="+id)) > 0; got != want {
					t.Errorf("%s, %s: logged for %s: got %t, want %t", actor, path, id, got, want)
				}
			}
		}
	}
}

func TestAudit_ListsTheRecordsInAMessage(t *testing.T) {
	m, account, contact, invoice := newMessageServer(t)
	parent := m.create(t, "system", "account", `{"name":"Holding","territory":"lis"}`)
	m.do(t, "system", "PATCH", "/api/v1/account/"+account, `{"parent":"`+parent+`"}`, 200)
	line := m.create(t, "system", "invoice_line", `{"invoice":%q,"quantity":"1","unit_price":"5 EUR"}`, invoice)
	m.create(t, "system", "message_template", `{"name":"Profile","entity":"contact","subject":"Hi","body":"{{ account.parent.name }}"}`)
	text := `{"entity":"contact","template":"Profile","record":"` + contact + `"}`
	pdf := `{"entity":"invoice","record":"` + invoice + `","to":["a@b.example"],"subject":"Copy","attach_pdf":true`
	for _, c := range []struct{ method, path, body, want string }{
		{"GET", "emails/compose?entity=contact&template=Profile&record=" + contact, "", parent},
		{"POST", "message_template/preview", text, parent},
		{"POST", "faxes", text, parent},
		{"POST", "letters", `{"entity":"contact","template":"Profile","records":["` + contact + `"]}`, parent},
		{"POST", "emails", pdf + `}`, line},
		{"POST", "emails", pdf + `,"draft":true}`, line},
	} {
		events := startAudit(t, m)
		if status, response := m.request(letterWriter, c.method, "/api/v1/"+c.path, c.body); status >= 300 {
			t.Fatalf("%s: %s", c.path, response)
		}
		for i, id := range []string{account, contact, c.want} {
			if len(events("actor="+letterWriter+"&record="+id)) == 0 {
				t.Errorf("%s %s: no event for record %d", c.path, c.body, i)
			}
		}
	}
}

func TestAudit_ShowsWhoSentAnInvoiceElsewhere(t *testing.T) {
	m, account, _, invoice := newMessageServer(t)
	m.create(t, "system", "contact", `{"last_name":"Books","email":"books@acme.example","account":%q}`, account)
	m.create(t, "system", "contact", `{"last_name":"Alias","email":"home@outside.example"}`)
	events := startAudit(t, m)
	draft := func(bcc string) string {
		var out api.Email
		body := `{"entity":"invoice","record":%q,"to":["Zoe@acme.example"],"bcc":[%q],"subject":"Copy","attach_pdf":true,"draft":true}`
		must(t, json.Unmarshal([]byte(m.do(t, letterWriter, "POST", "/api/v1/emails", fmt.Sprintf(body, invoice, bcc), 201)), &out))
		return out.ID
	}
	wantLast := func(action, id, bcc string) {
		t.Helper()
		got := events("kind=send&actor=" + letterWriter + "&record=" + invoice)
		if len(got) == 0 || got[0].Action != action || got[0].Activity != id || !slices.Equal(got[0].Recipients, []string{"Zoe@acme.example", bcc}) {
			t.Errorf("got %+v, want %s to %s first", got, action, bcc)
		}
	}
	for _, bcc := range []string{"books@acme.example", "aud@example.com"} {
		id := draft(bcc)
		m.do(t, letterWriter, "POST", "/api/v1/emails/"+id+"/send", "", 200)
		wantLast(app.ActionSend, id, bcc)
	}

	m.create(t, letterWriter, "contact", `{"last_name":"Me","email":"me@outside.example","account":%q}`, account)
	own := draft("me@outside.example")
	m.do(t, letterWriter, "POST", "/api/v1/emails/"+own+"/send", "", 200)
	wantLast(app.ActionSendNewAddress, own, "me@outside.example")

	// The sender unlinks the invoice, avoids the email routes, and then changes and deletes the email.
	id := draft("home@outside.example")
	path := "/api/v1/activity/" + id
	m.do(t, letterWriter, "PATCH", path, `{"invoice":null}`, 200)
	m.do(t, letterWriter, "PATCH", path, `{"delivery":"queued"}`, 200)
	m.do(t, "mail", "PATCH", path, `{"delivery":"sent"}`, 200)
	m.do(t, letterWriter, "PATCH", path, `{"blind_copies":"books@acme.example"}`, 200)
	m.do(t, "system", "DELETE", path, "", 200)
	wantLast(app.ActionSendElsewhere, id, "home@outside.example")
	if log := m.do(t, "system", "GET", "/api/v1/audit/export", "", 200); strings.Contains(log, ".example") {
		t.Errorf("the log has an address: %s", log)
	}
}

func TestAudit_StoresNoIdentifiersFromRequests(t *testing.T) {
	t.Parallel()
	s, closeAndReadLog := newAuditedServer(t)
	for _, path := range []string{"zoe@acme.example", "zoe/" + missingID, "search?q=zoe", "export?entity=zoe", "privacy/find?q=zoe", "contact?filter=zoe"} {
		for _, token := range []string{s.token, "tp_wrong"} {
			s.request(t, "GET", "/api/v1/"+path, "", token)
		}
	}
	s.requestWithBody(t, "POST", "/api/v1/mutations",
		`{"intent":"zoe@acme.example, +33 1 23 45 67 89","ops":[{"op":"create","entity":"account","fields":{"name":"zoe"}}]}`, "", s.token)
	a := s.App()
	a.RecordRefusal("form", "contact", crm.CodeUnknownField, "unknown input zoe", false)
	call := app.Call{App: a, Caller: app.Caller{Actor: "ana"}, Reason: "asked by zoe@acme.example"}
	call.BeginAudit(app.Operation{Policy: app.AuditAction}, a.Now())
	must(t, call.Identify(call.Caller))
	id, err := crm.ParseRecordID(s.mustCreate(t, "contact", api.Fields{"first_name": "Zoé"}).Item.ID)
	must(t, err)
	must(t, call.ReadAt(t.Context(), app.Local, func(rd *app.Reader) error {
		e, r, err := app.LiveRecord(rd.Reader, "contact", id)
		must(t, err)
		return call.AuditReveal(e, r, "national_id", "zoe called about case 1234567")
	}))
	log := fmt.Sprint(closeAndReadLog())
	if strings.Contains(log, "zoe") || strings.Contains(log, "23 45") {
		t.Errorf("the log has an identifier: %s", log)
	}
	wantTexts(t, log, "[redacted], [redacted]", "asked by [redacted]", "[redacted] called about case 1234567", "form.refuse")
}
