package httpapi

import (
	"net/http/httptest"
	"strings"
	"testing"
)

// Every response, including errors, has the security headers.
func TestSecurityHeaders(t *testing.T) {
	s := newSignInServer(t)
	for path, status := range map[string]int{"/signin": 200, "/signin/page.js": 200, "/livez": 200, "/openapi.json": 200, "/metrics": 200, "/api/v1/account": 200, "/api/v1/user/" + s.ana: 200,
		"/api/v1/account/x": 400, "/api/v1/nothing": 404, "/nothing": 404} {
		for _, scheme := range []string{"http", "https"} {
			r := httptest.NewRequest("GET", scheme+"://crm.example"+path, nil)
			r.Header.Set("Authorization", "Bearer system")
			w := httptest.NewRecorder()
			s.server.ServeHTTP(w, r)
			h := w.Result().Header
			if w.Code != status || h.Get("X-Content-Type-Options") != "nosniff" || !strings.Contains(h.Get("Content-Security-Policy"), "frame-ancestors 'none'") {
				t.Errorf("%s: got %d %v, want %d with the security headers", path, w.Code, h, status)
			}
			if cacheable := h.Get("Cache-Control") != "no-store"; cacheable != (path == "/signin/page.js") {
				t.Errorf("%s: cacheable = %t", path, cacheable)
			}
			if h.Get("Strict-Transport-Security") != "" != (scheme == "https") {
				t.Errorf("%s over %s: got %v, want Strict-Transport-Security only over https", path, scheme, h)
			}
		}
	}
}
