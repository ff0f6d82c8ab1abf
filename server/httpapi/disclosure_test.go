package httpapi_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
)

// Whatever identifies records in a response is in the audit log and counts against the quota. Aggregates
// do not.
func TestDisclosures_AreAuditedAndCounted(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	m.do(t, "system", "POST", "/api/v1/user", `{"name":"Rui","email":"rui@example.com","roles":["admin"],"site":"lisbon"}`, 201)
	var accounts, contacts []string
	for i := range 12 {
		account := createdID(t, m.do(t, "system", "POST", "/api/v1/account", fmt.Sprintf(`{"name":"Customer %02d","description":"sample"}`, i), 201))
		accounts = append(accounts, account)
		contacts = append(contacts, createdID(t, m.do(t, "system", "POST", "/api/v1/contact",
			fmt.Sprintf(`{"last_name":"Person %02d","email":"p%02[1]d@example.com","phone":"+3512100000%02[1]d","department":"sample","account":%q}`, i, account), 201)))
	}
	for range 8 {
		m.do(t, "system", "POST", "/api/v1/activity", `{"kind":"note","subject":"sample","at":"2026-01-01T10:00:00Z","contact":"`+contacts[0]+`"}`, 201)
	}
	const ofContacts = "entity=contact&filter=department==%22sample%22&"
	for path, want := range map[string][]string{
		"reports?" + ofContacts + "group=last_name,email,phone":                    contacts,
		"reports?" + ofContacts + "group=email&sort=-email&limit=2":                contacts[10:],
		"reports?" + ofContacts + "group=account.name":                             accounts,
		"reports?entity=activity&filter=subject==%22sample%22&group=contact.email": contacts[:1],
		"reports?" + ofContacts + "group=department,created_at:month,do_not_call":  nil,
		"reports?" + ofContacts + "group=title":                                    nil,
		"reports/file?format=csv&" + ofContacts + "group=email":                    contacts,
		"reports/file?format=csv&" + ofContacts + "group=account":                  accounts,
		"export?" + ofContacts + "fields=account&titles=true":                      slices.Concat(accounts, contacts),
		"export?" + ofContacts + "format=vcard":                                    slices.Concat(accounts, contacts),
	} {
		m.advance(time.Hour) // starts a new quota period
		m.skipAuditEntries()
		m.do(t, "rui@example.com", "GET", "/api/v1/"+path, "", 200)
		var logged []string
		for e := range m.auditEntries(audit.Query{}) {
			for _, r := range e.Records {
				logged = append(logged, r.ID.String())
			}
		}
		if !slices.Equal(slices.Compact(slices.Sorted(slices.Values(logged))), slices.Sorted(slices.Values(want))) {
			t.Errorf("%s: the audit log has %d records, want %d", path, len(logged), len(want))
		}
		counted := 0
		for _, u := range m.App().Env().Anomalies.Usages(m.clock()) {
			counted += u.Viewed + u.Exported
		}
		if counted != len(want) {
			t.Errorf("%s: the quota counts %d records, want %d", path, counted, len(want))
		}
	}

	m.advance(time.Hour)
	m.setReadQuota(anomaly.Policy{Records: 2, Exports: 2})
	for _, path := range []string{"reports?", "reports/file?format=csv&"} {
		status, response := m.request("rui@example.com", "GET", "/api/v1/"+path+ofContacts+"group=email", "")
		if status != 429 || strings.Contains(response, "p01@") {
			t.Errorf("%s over the quota: got %d %.200s, want 429 without rows", path, status, response)
		}
	}
}

// A mutation's intent is only a label. It neither names the action nor gives the edit the treatment of an
// import.
func TestMutations_ServerNamesTheAction(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	const account, lead = `{"op":"create","entity":"account","fields":{"name":"Acme"}}`, `{"op":"create","entity":"lead","fields":{"last_name":"Reis"}}`
	for _, c := range []struct{ intent, ops, action string }{
		{"view.save", account, "account.create"},
		{"account.import", account + "," + lead, "mutation"},
	} {
		m.do(t, "system", "POST", "/api/v1/mutations", `{"intent":"`+c.intent+`","ops":[`+c.ops+`]}`, 201)
		var events api.AuditEventList
		must(t, json.Unmarshal([]byte(m.do(t, "system", "GET", "/api/v1/audit?kind=edit&limit=1", "", 200)), &events))
		if e := events.Items[0]; e.Action != c.action || e.Reason != c.intent {
			t.Errorf("got the action %q with the reason %q, want %q with %q", e.Action, e.Reason, c.action, c.intent)
		}
	}
}
