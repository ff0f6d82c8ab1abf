package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
)

// flushAlerts writes the server's queued alerts to the review queue.
func (s *site) told(t *testing.T) {
	t.Helper()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	must(t, s.server.cfg.App.Run(ended))
}

// A user who exceeds the read quota is blocked before the response is sent, and auditors get an alert. An
// administrator can unblock the user.
func TestInsider(t *testing.T) {
	m := newRightsSite(t)
	m.restart(func(c *setup) {
		c.Core.Audit, c.Core.Self, c.Core.Watch = openAudit(t, t.TempDir()), deskNode, anomaly.New(anomaly.Policy{Records: 20, Exports: 20})
	})
	for _, role := range []string{"sales", "auditor", "admin"} {
		m.do(t, "system", "POST", "/api/v1/user", fmt.Sprintf(`{"name":%q,"email":"%s@example.com","roles":[%q],"site":"lisbon"}`, role, role, role), 201)
	}
	for i := range 60 {
		m.do(t, "system", "POST", "/api/v1/account", fmt.Sprintf(`{"name":"Customer %02d","territory":"lis"}`, i), 201)
	}
	sales := func(path string, status int, want string) string {
		t.Helper()
		answer := m.do(t, "sales@example.com", "GET", path, "", status)
		if !strings.Contains(answer, want) {
			t.Errorf("%s: no %s in %s", path, want, answer)
		}
		return answer
	}
	sales("/api/v1/account?limit=20&sort=name", 200, "Customer 19")
	sales("/api/v1/account?limit=20&sort=name", 200, "Customer 19")
	if answer := sales("/api/v1/account?limit=35&sort=name", 403, `"code":"step_up_required"`); strings.Contains(answer, "Customer") {
		t.Errorf("the response contains records: %s", answer)
	}
	sales("/api/v1/account?limit=50&sort=name", 429, `"code":"too_many_records"`)
	if answer := sales("/api/v1/search?q=customer", 429, "contact an administrator"); strings.Contains(answer, "Customer") {
		t.Errorf("the response contains records: %s", answer)
	}
	m.told(t)
	if answer := m.do(t, "auditor@example.com", "GET", "/api/v1/attention?kind=alert", "", 200); strings.Count(answer, `"actor":"sales@example.com"`) != 2 || !strings.Contains(answer, "distinct records this hour") {
		t.Errorf("unexpected alerts for the auditor: %s", answer)
	}
	var list struct{ Items []api.Watched }
	must(t, json.Unmarshal([]byte(m.do(t, "admin@example.com", "GET", "/api/v1/insider", "", 200)), &list))
	if len(list.Items) == 0 || list.Items[0].Actor != "sales@example.com" || list.Items[0].State != "block" {
		t.Errorf("read volumes: %+v", list.Items)
	}
	m.do(t, "admin@example.com", "POST", "/api/v1/insider/sales@example.com/lift", "", 204)
	m.do(t, "admin@example.com", "POST", "/api/v1/insider/sales@example.com/lift", "", 404)
	sales("/api/v1/attention", 200, `{"items":[]}`)
	if status, answer := m.ask("auditor@example.com", "GET", "/api/v1/export?entity=account&format=jsonl", ""); status != 429 || strings.Contains(answer, "Customer") {
		t.Errorf("full export: %d %.300s", status, answer)
	}
}

// BenchmarkAnomalyDetection lists 50 records with the audit log enabled, with and without anomaly
// detection.
func BenchmarkInsider(b *testing.B) {
	for _, watched := range []bool{false, true, false, true} {
		b.Run(fmt.Sprintf("watched=%v", watched), func(b *testing.B) {
			s := newSite(b, func(c *setup) {
				c.Authenticate = func(string) (string, error) { return "ana@example.com", nil }
				c.Core.Audit = openAudit(b, b.TempDir())
				if watched {
					c.Core.Watch = anomaly.New(anomaly.DefaultPolicy())
				}
			})
			for i := range 50 {
				s.mustCreate(b, "account", api.Fields{"name": fmt.Sprintf("Customer %02d", i)})
			}
			for b.Loop() {
				w := httptest.NewRecorder()
				s.server.Server.ServeHTTP(w, httptest.NewRequest("GET", "/api/v1/account?limit=50", nil))
				if w.Code != 200 {
					b.Fatal(w.Body)
				}
			}
		})
	}
}
