package httpapi

import (
	"context"
	"errors"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
)

// A client that exceeds its rate limit must wait. Other clients are not affected.
func TestLoad(t *testing.T) {
	const share = 50 // records per second
	d := newDoor(t)
	var err error
	d.server.loads, err = newLoads(share, prometheus.NewRegistry())
	must(t, err)
	ask := func(actor, address, path string) *httptest.ResponseRecorder {
		r := httptest.NewRequest("GET", path, nil)
		r.RemoteAddr = address + ":4000"
		if actor != "" {
			r.Header.Set("Authorization", "Bearer "+actor)
		}
		w := httptest.NewRecorder()
		d.server.ServeHTTP(patient{w}, r)
		return w
	}
	tire := func(actor, address, path string) {
		t.Helper()
		for range 60 * share / costRequest {
			if w := ask(actor, address, path); w.Code >= 500 || w.Code == 429 && !strings.Contains(w.Body.String(), `"code":"too_much_load"`) {
				t.Fatalf("%s: %d %s", path, w.Code, w.Body)
			}
		}
		w := ask(actor, address, path)
		wait, err := strconv.Atoi(w.Header().Get("Retry-After"))
		if w.Code != 429 || err != nil || wait < 1 || wait > 60 {
			t.Fatalf("%s: %d, wait %d: %s", path, w.Code, wait, w.Body)
		}
		d.pass(time.Duration(wait) * time.Second)
		if w := ask(actor, address, path); w.Code == 429 {
			t.Errorf("%s after the wait of %d s: %s", path, wait, w.Body)
		}
	}
	const office, elsewhere = "198.51.100.7", "198.51.100.8"
	tire("ana@example.com", office, "/api/v1/user")
	tire("", office, "/signin")

	// An export without results and a canceled read are still charged.
	tired := func(actor, what string) {
		t.Helper()
		if wait := d.server.loads.actors.Wait(actor, d.clock()); wait == 0 {
			t.Errorf("%s was not charged", what)
		}
	}
	d.pass(time.Hour)
	d.server.loads.actors.Spend("rui@example.com", 60*share-costRequest-1, d.clock())
	if w := ask("rui@example.com", office, "/api/v1/export?entity=user&filter=name.contains(%22nobody%22)"); w.Code != 200 {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	tired("rui@example.com", "an empty export")
	x := &exchange{server: d.server.Server, route: &route{method: "GET"}, call: app.Call{App: d.server.cfg.App, Caller: app.Caller{Actor: "ana@example.com"}}}
	must(t, d.server.loads.admit(x))
	err = x.call.Read(t.Context(), func(*app.Reader) error {
		d.pass(time.Second)
		return context.Canceled
	})
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	tired("ana@example.com", "a canceled report")
	d.pass(time.Hour)
	d.server.loads.actors.Spend("ana@example.com", 1<<30, d.clock())
	d.server.loads.strangers.Spend(office, 1<<30, d.clock())
	for _, c := range []struct {
		actor, address, path string
		want                 int
	}{
		{"ana@example.com", office, "/api/v1/user", 429}, {"", office, "/signin", 429},
		{"rui@example.com", office, "/api/v1/user", 200}, {"", elsewhere, "/signin", 200}, {"system", office, "/api/v1/user", 200},
	} {
		if w := ask(c.actor, c.address, c.path); w.Code != c.want {
			t.Errorf("%s from %s: %d, want %d: %s", c.actor, c.address, w.Code, c.want, w.Body)
		}
	}
}
