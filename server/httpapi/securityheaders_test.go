package httpapi_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// Every response, including errors, has the security headers.
func TestSecurityHeaders(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	for path, status := range map[string]int{
		"/signin": 200, "/signin/page.js": 200, "/api/reference": 200, "/livez": 200, "/openapi.json": 200,
		"/metrics": 200, "/api/v1/account": 200, "/api/v1/user/" + s.ana: 200,
		"/api/v1/account/x": 400, "/api/v1/nothing": 404, "/nothing": 404,
	} {
		for _, scheme := range []string{"http", "https"} {
			r := httptest.NewRequest("GET", scheme+"://crm.example"+path, nil)
			r.Header.Set("Authorization", "Bearer system")
			w := httptest.NewRecorder()
			s.server.ServeHTTP(w, r)
			h := w.Result().Header
			forbidsFraming := strings.Contains(h.Get("Content-Security-Policy"), "frame-ancestors 'none'")
			if w.Code != status || h.Get("X-Content-Type-Options") != "nosniff" || !forbidsFraming {
				t.Errorf("%s: got %d %v, want %d with the security headers", path, w.Code, h, status)
			}
			if cacheable := h.Get("Cache-Control") != "no-store"; cacheable != (path == "/signin/page.js" || path == "/api/reference") {
				t.Errorf("%s: cacheable = %t", path, cacheable)
			}
			if h.Get("Strict-Transport-Security") != "" != (scheme == "https") {
				t.Errorf("%s over %s: got %v, want Strict-Transport-Security only over https", path, scheme, h)
			}
		}
	}
}

func TestSecurityHeaders_RestrictOtherOrigins(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	for _, pattern := range []string{"GET /signin", "GET /api/v1/account", "OPTIONS /api/v1/account", "TRACE /api/v1/account"} {
		method, path, _ := strings.Cut(pattern, " ")
		r, w := bearerRequest("system", method, path, "")(), httptest.NewRecorder()
		r.Header.Set("Origin", "https://evil.example")
		s.server.Server.ServeHTTP(w, r)
		h := w.Header()
		if (w.Code == 200) != (method == "GET") || h.Get("Access-Control-Allow-Origin") != "" || h.Get("Referrer-Policy") != "no-referrer" {
			t.Errorf("%s: got %d %v, want success only for GET, no CORS header and no referrer", pattern, w.Code, h)
		}
		for _, directive := range []string{"default-src 'none';", "script-src 'self';", "base-uri 'none';"} {
			if policy := h.Get("Content-Security-Policy"); !strings.Contains(policy, directive) || strings.Contains(policy, "object-src") {
				t.Errorf("%s: got the policy %q, want %s and no exception for objects", pattern, policy, directive)
			}
		}
	}
}

func TestSessionCookie(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	w := httptest.NewRecorder()
	credentials := strings.NewReader(`{"email":"ana@example.com","password":"` + testPassword + `"}`)
	s.server.ServeHTTP(w, httptest.NewRequest("POST", "https://crm.example/api/v1/session", credentials))
	c, err := http.ParseSetCookie(w.Header().Get("Set-Cookie"))
	must(t, err)
	if c.Name != s.cookieName("session") || !c.Secure || !c.HttpOnly || c.SameSite != http.SameSiteLaxMode || c.Path != "/" || c.Domain != "" {
		t.Errorf("got %s, want a __Host- cookie with Secure, HttpOnly and SameSite=Lax", c)
	}
	if len(c.Value) < 26 || strings.Contains(w.Body.String(), c.Value) { // 26 base32 characters hold 128 bits
		t.Errorf("the secret %q is short, or appears in the body %s", c.Value, w.Body)
	}
}
