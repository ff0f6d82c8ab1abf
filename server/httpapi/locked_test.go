package httpapi_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

// A locked node serves only the routes needed to operate and repair it.
func TestLocked(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	m.do(t, "system", "POST", "/api/v1/account", `{"id":"`+acmeID+`","name":"Acme","territory":"lis"}`, 201)
	m.useBranch()
	m.server.Config().CheckUnlocked = func() error { return &crm.Error{Code: crm.CodeLeaseLocked, Message: "lease expired"} }
	served := 0
	for _, r := range m.server.APIRoutes() {
		if r.Allow == httpapi.Anyone {
			continue
		}
		path := strings.NewReplacer("{entity}", "account", "{node}", "3", "{id}", acmeID).Replace(r.Path)
		status, response := m.request("system", r.Method, path, "{}")
		locked := status == http.StatusServiceUnavailable && strings.Contains(response, `"code":"lease_locked"`)
		if locked == r.Has(httpapi.WhileLocked) || strings.Contains(response, "Acme") {
			t.Errorf("%s %s: unexpected response from a locked node: %d %.300q", r.Method, r.Path, status, response)
		}
		if r.Has(httpapi.WhileLocked) {
			served++
		}
	}
	if served == 0 || served > 15 {
		t.Errorf("%d routes are served while locked, want 1 to 15", served)
	}
}
