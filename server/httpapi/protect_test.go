package httpapi

import (
	"net/http/httptest"
	"strings"
	"testing"
)

// Every response, including errors, has the security headers.
func TestProtect(t *testing.T) {
	d := newDoor(t)
	for path, status := range map[string]int{"/signin": 200, "/signin/page.js": 200, "/livez": 200, "/openapi.json": 200, "/metrics": 200, "/api/v1/account": 200, "/api/v1/user/" + d.ana: 200,
		"/api/v1/account/x": 400, "/api/v1/nothing": 404, "/nothing": 404} {
		for _, scheme := range []string{"http", "https"} {
			r := httptest.NewRequest("GET", scheme+"://crm.example"+path, nil)
			r.Header.Set("Authorization", "Bearer system")
			w := httptest.NewRecorder()
			d.server.ServeHTTP(w, r)
			h := w.Result().Header
			if w.Code != status || h.Get("X-Content-Type-Options") != "nosniff" || !strings.Contains(h.Get("Content-Security-Policy"), "frame-ancestors 'none'") {
				t.Errorf("%s: %d %v", path, w.Code, h)
			}
			if kept := h.Get("Cache-Control") != "no-store"; kept != (path == "/signin/page.js") {
				t.Errorf("%s: cacheable = %t", path, kept)
			}
			if h.Get("Strict-Transport-Security") != "" != (scheme == "https") {
				t.Errorf("%s by %s: %v", path, scheme, h)
			}
		}
	}
}
