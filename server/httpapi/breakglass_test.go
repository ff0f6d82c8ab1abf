package httpapi_test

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
func TestBreakGlass(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	for _, role := range []string{"service", "manager", "auditor"} {
		m.do(t, "system", "POST", "/api/v1/user", fmt.Sprintf(`{"name":%q,"email":"%s@example.com","roles":[%q],"site":"lisbon"}`, role, role, role), 201)
	}
	m.do(t, "system", "POST", "/api/v1/invoice", `{}`, 422)
	service, manager := "service@example.com", "manager@example.com"
	m.do(t, service, "GET", "/api/v1/opportunity", "", 404)
	requestAccess := func(actor, body string, status int) string {
		t.Helper()
		response := m.do(t, actor, "POST", "/api/v1/break-glass", body, status)
		var w struct{ Record struct{ ID string } }
		must(t, json.Unmarshal([]byte(response), &w))
		return w.Record.ID
	}
	requestAccess(service, `{"role":"sales","reason":"x","minutes":90}`, 400)
	requestAccess(service, `{"role":"king","reason":"x"}`, 400)
	requestAccess(service, `{"role":"sales"}`, 422)
	id := requestAccess(service, `{"role":"sales","reason":"No salesperson is available","ticket":"T-7"}`, 201)
	m.do(t, service, "GET", "/api/v1/opportunity", "", 404)
	m.do(t, service, "POST", "/api/v1/break-glass/"+id+"/approve", "", 403)
	m.do(t, service, "PATCH", "/api/v1/break_glass/"+id, `{"approved_by":"manager@example.com"}`, 403)
	m.do(t, service, "POST", "/api/v1/mutations", `{"ops":[{"op":"create","entity":"break_glass","fields":{"user":"service@example.com","role":"sales","reason":"x","until":"`+m.clock().Add(time.Minute).UTC().Format(time.RFC3339)+`","unapproved":true}}]}`, 403)
	m.do(t, manager, "POST", "/api/v1/break-glass/"+id+"/approve", "", 200)

	r := httptest.NewRequest("GET", "/api/v1/opportunity", nil)
	r.Header.Set("Authorization", "Bearer "+service)
	w := httptest.NewRecorder()
	m.server.ServeHTTP(w, r)
	if w.Code != 200 || !strings.HasPrefix(w.Header().Get("Tradepost-Break-Glass"), "sales; until=") {
		t.Errorf("with break-glass access: got %d %v, want 200 with the Tradepost-Break-Glass header", w.Code, w.Header())
	}
	marked := 0
	for f := range m.auditEntries(audit.Query{Actor: service}) {
		if strings.HasPrefix(f.Reason, "break-glass "+id) {
			marked++
		}
	}
	if marked != 1 {
		t.Errorf("got %d audit events marked as break-glass, want 1", marked)
	}
	reviewQueue := m.do(t, "auditor@example.com", "GET", "/api/v1/reviews", "", 200)
	const wantApproval = "approved by manager@example.com: No salesperson is available"
	if !strings.Contains(reviewQueue, `"code":"break_glass"`) || !strings.Contains(reviewQueue, wantApproval) {
		t.Errorf("review queue lacks the break-glass item: %s", reviewQueue)
	}
	m.do(t, service, "POST", "/api/v1/break-glass/"+id+"/end", "", 200)
	m.do(t, service, "GET", "/api/v1/opportunity", "", 404)

	m.goOffline()
	requestAccess(service, `{"role":"admin","reason":"The branch is offline"}`, 403)
	requestAccess(service, `{"role":"sales","reason":"The branch is offline"}`, 201)
	m.do(t, service, "GET", "/api/v1/opportunity", "", 200)
}
