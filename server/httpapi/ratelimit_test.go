package httpapi_test

import (
	"context"
	"errors"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

// A client that exceeds its rate limit must wait. Other clients are not affected.
func TestRateLimit(t *testing.T) {
	t.Parallel()
	const perSecond = 50 // records per second
	s := newSignInServer(t)
	s.reconfigure(func(c *httpapi.Config) { c.RateLimit = perSecond })
	get := func(actor, address, path string) *httptest.ResponseRecorder {
		r := httptest.NewRequest("GET", path, nil)
		r.RemoteAddr = address + ":4000"
		if actor != "" {
			r.Header.Set("Authorization", "Bearer "+actor)
		}
		w := httptest.NewRecorder()
		s.server.ServeHTTP(deadlineRecorder{w}, r)
		return w
	}
	exhaust := func(actor, address, path string) {
		t.Helper()
		for range 60 * perSecond / httpapi.CostRequest {
			if w := get(actor, address, path); w.Code >= 500 || w.Code == 429 && !strings.Contains(w.Body.String(), `"code":"rate_limited"`) {
				t.Fatalf("%s: got %d %s, want success or rate_limited", path, w.Code, w.Body)
			}
		}
		w := get(actor, address, path)
		wait, err := strconv.Atoi(w.Header().Get("Retry-After"))
		if w.Code != 429 || err != nil || wait < 1 || wait > 60 {
			t.Fatalf("%s: got %d with Retry-After %d, want 429 with 1 to 60: %s", path, w.Code, wait, w.Body)
		}
		s.advance(time.Duration(wait) * time.Second)
		if w := get(actor, address, path); w.Code == 429 {
			t.Errorf("%s is still rate limited after %d s: %s", path, wait, w.Body)
		}
	}
	const clientAddr, otherAddr = "198.51.100.7", "198.51.100.8"
	exhaust("ana@example.com", clientAddr, "/api/v1/user")
	exhaust("", clientAddr, "/signin")

	// An export without results and a canceled read are still charged.
	wantLimited := func(actor, description string) {
		t.Helper()
		if wait := s.server.RetryAfter(actor); wait == 0 {
			t.Errorf("%s was not charged", description)
		}
	}
	s.advance(time.Hour)
	s.server.ChargeActor("rui@example.com", 60*perSecond-httpapi.CostRequest-1)
	if w := get("rui@example.com", clientAddr, "/api/v1/export?entity=user&filter=name.contains(%22nobody%22)"); w.Code != 200 {
		t.Fatalf("empty export: got %d %s, want 200", w.Code, w.Body)
	}
	wantLimited("rui@example.com", "an empty export")
	call, err := s.server.AdmitRead("ana@example.com")
	must(t, err)
	err = call.Read(t.Context(), func(*app.Reader) error {
		s.advance(time.Second)
		return context.Canceled
	})
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	wantLimited("ana@example.com", "a canceled report")
	s.advance(time.Hour)
	s.server.ChargeActor("ana@example.com", 1<<30)
	s.server.ChargeAddress(clientAddr, 1<<30)
	for _, c := range []struct {
		actor, address, path string
		want                 int
	}{
		{"ana@example.com", clientAddr, "/api/v1/user", 429}, {"", clientAddr, "/signin", 429},
		{"rui@example.com", clientAddr, "/api/v1/user", 200}, {"", otherAddr, "/signin", 200}, {"system", clientAddr, "/api/v1/user", 200},
	} {
		if w := get(c.actor, c.address, c.path); w.Code != c.want {
			t.Errorf("%s from %s: %d, want %d: %s", c.actor, c.address, w.Code, c.want, w.Body)
		}
	}
}

func TestRateLimit_ReadsAndEditsHaveSeparateBudgets(t *testing.T) {
	t.Parallel()
	s := newMCPServer(t)
	s.do(t, "system", "POST", "/api/v1/user", `{"name":"Ana","email":"ana@example.com","roles":["admin"]}`, 201)
	s.reconfigure(func(c *httpapi.Config) { c.RateLimit, c.MCPWriters = 1, []string{"assistant"} }) // one POST uses a whole budget
	const ana, create = "ana@example.com", `{"ops":[{"op":"create","entity":"account","fields":{"name":"Globex","territory":"lis"}}]}`
	s.do(t, ana, "POST", "/api/v1/mutations/preview", create, 200)
	s.do(t, ana, "GET", "/api/v1/account", "", 429)
	s.do(t, ana, "POST", "/api/v1/mutations/preview", create, 429)
	s.do(t, ana, "POST", "/api/v1/mutations", create, 201)
	s.do(t, ana, "POST", "/api/v1/mutations", create, 429)

	s.call("get_record", "VISIBLE", "Acme")
	if w := s.post(s.key, listToolsMessage); w.Code != 429 {
		t.Errorf("an MCP read over the limit: got %d, want 429", w.Code)
	}
	s.call("update_record", `VISIBLE,"values":{"name":"Renamed"}`, s.visible)
}
