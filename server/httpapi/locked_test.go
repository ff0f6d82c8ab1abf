package httpapi

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// A locked node serves only the routes needed to operate and repair it.
func TestLocked(t *testing.T) {
	m := newRightsSite(t)
	m.do(t, "system", "POST", "/api/v1/account", `{"id":"`+acme+`","name":"Acme","territory":"lis"}`, 201)
	m.server.cfg.Locked = func() error { return &crm.Error{Code: crm.CodeLeaseLocked, Message: "lease expired"} }
	mends := 0
	for _, r := range m.server.routes() {
		if r.allow == anyone {
			continue
		}
		path := strings.NewReplacer("{entity}", "account", "{node}", "3", "{id}", acme).Replace(r.path)
		status, answer := m.ask("system", r.method, path, "{}")
		locked := status == http.StatusServiceUnavailable && strings.Contains(answer, `"code":"lease_locked"`)
		if locked == r.has(whileLocked) || strings.Contains(answer, "Acme") {
			t.Errorf("%s %s: %d %s", r.method, r.path, status, answer)
		}
		if r.has(whileLocked) {
			mends++
		}
	}
	if mends == 0 || mends > 13 {
		t.Errorf("%d routes are served while locked, want 1 to 13", mends)
	}
}
