package httpapi

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// A locked node serves only the routes needed to operate and repair it.
func TestLocked(t *testing.T) {
	m := newRBACServer(t)
	m.do(t, "system", "POST", "/api/v1/account", `{"id":"`+acmeID+`","name":"Acme","territory":"lis"}`, 201)
	m.server.cfg.CheckUnlocked = func() error { return &crm.Error{Code: crm.CodeLeaseLocked, Message: "lease expired"} }
	served := 0
	for _, r := range m.server.routes() {
		if r.allow == anyone {
			continue
		}
		path := strings.NewReplacer("{entity}", "account", "{node}", "3", "{id}", acmeID).Replace(r.path)
		status, response := m.request("system", r.method, path, "{}")
		locked := status == http.StatusServiceUnavailable && strings.Contains(response, `"code":"lease_locked"`)
		if locked == r.has(whileLocked) || strings.Contains(response, "Acme") {
			t.Errorf("%s %s: unexpected response from a locked node: %d %s", r.method, r.path, status, response)
		}
		if r.has(whileLocked) {
			served++
		}
	}
	if served == 0 || served > 14 {
		t.Errorf("%d routes are served while locked, want 1 to 14", served)
	}
}
