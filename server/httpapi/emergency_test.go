package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/internal/audit"
)

// Break-glass access needs a second user's approval, and its use is marked in the audit log.
func TestEmergency(t *testing.T) {
	m := newRightsSite(t)
	dir := t.TempDir()
	m.now = time.Now()
	m.restart(func(c *setup) { c.Core.Audit, c.Core.Now = openAudit(t, dir), time.Now })
	for _, role := range []string{"service", "manager", "auditor"} {
		m.do(t, "system", "POST", "/api/v1/user", fmt.Sprintf(`{"name":%q,"email":"%s@example.com","roles":[%q],"site":"lisbon"}`, role, role, role), 201)
	}
	m.do(t, "system", "POST", "/api/v1/invoice", `{}`, 422)
	service, manager := "service@example.com", "manager@example.com"
	m.do(t, service, "GET", "/api/v1/opportunity", "", 404)
	ask := func(who, body string, status int) string {
		t.Helper()
		answer := m.do(t, who, "POST", "/api/v1/emergencies", body, status)
		var w struct{ Record struct{ ID string } }
		must(t, json.Unmarshal([]byte(answer), &w))
		return w.Record.ID
	}
	ask(service, `{"role":"sales","reason":"x","minutes":90}`, 400)
	ask(service, `{"role":"king","reason":"x"}`, 400)
	ask(service, `{"role":"sales"}`, 422)
	id := ask(service, `{"role":"sales","reason":"No salesperson is available","ticket":"T-7"}`, 201)
	m.do(t, service, "GET", "/api/v1/opportunity", "", 404)
	m.do(t, service, "POST", "/api/v1/emergencies/"+id+"/approve", "", 403)
	m.do(t, service, "PATCH", "/api/v1/emergency/"+id, `{"approved_by":"manager@example.com"}`, 403)
	m.do(t, service, "POST", "/api/v1/mutations", `{"ops":[{"op":"create","entity":"emergency","fields":{"user":"service@example.com","role":"sales","reason":"x","until":"`+time.Now().Add(time.Minute).UTC().Format(time.RFC3339)+`","alone":true}}]}`, 403)
	m.do(t, manager, "POST", "/api/v1/emergencies/"+id+"/approve", "", 200)

	r := httptest.NewRequest("GET", "/api/v1/opportunity", nil)
	r.Header.Set("Authorization", "Bearer "+service)
	w := httptest.NewRecorder()
	m.server.ServeHTTP(w, r)
	if w.Code != 200 || !strings.HasPrefix(w.Header().Get("Tradepost-Emergency"), "sales; until=") {
		t.Errorf("with break-glass access: %d %v", w.Code, w.Header())
	}
	must(t, m.setup.Core.Audit.Close())
	marked := 0
	for f, err := range audit.Read(dir, audit.Query{Actor: service}) {
		must(t, err)
		if strings.HasPrefix(f.Reason, "break-glass "+id) {
			marked++
		}
	}
	if marked != 1 {
		t.Errorf("got %d audit events marked as break-glass, want 1", marked)
	}
	m.restart(func(c *setup) { c.Core.Audit = nil })
	if answer := m.do(t, "auditor@example.com", "GET", "/api/v1/attention", "", 200); !strings.Contains(answer, `"code":"emergency"`) || !strings.Contains(answer, "approved by manager@example.com: No salesperson is available") {
		t.Errorf("review queue lacks the break-glass item: %s", answer)
	}
	m.do(t, service, "POST", "/api/v1/emergencies/"+id+"/end", "", 200)
	m.do(t, service, "GET", "/api/v1/opportunity", "", 404)

	m.hold() // simulates an offline branch
	ask(service, `{"role":"admin","reason":"The branch is offline"}`, 403)
	ask(service, `{"role":"sales","reason":"The branch is offline"}`, 201)
	m.do(t, service, "GET", "/api/v1/opportunity", "", 200)
}
