package httpapi

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/audit"
)

// enableDemo gives ana and rui sign-in links, and returns the state of the WAN.
func enableDemo(t *testing.T, d *door) (online *bool) {
	t.Helper()
	online = new(true)
	d.setup.Demo = &Demo{Users: map[string]crm.RecordID{}, Online: func() bool { return *online }, SetOnline: func(v bool) error { *online = v; return nil }}
	for key, user := range map[string]string{"ana-key": d.ana, "rui-key": d.rui} {
		id, err := crm.ParseRecordID(user)
		must(t, err)
		d.setup.Demo.Users[key] = id
	}
	d.open(t)
	return online
}

// wantLocal sends a request from this machine, checks its status and returns the cookies that it sets.
func wantLocal(t *testing.T, d *door, status int, pattern, body string, cookies []*http.Cookie, edits ...func(*http.Request)) []*http.Cookie {
	t.Helper()
	method, path, _ := strings.Cut(pattern, " ")
	r := httptest.NewRequest(method, "http://127.0.0.1:8403"+path, strings.NewReader(body))
	r.RemoteAddr = "127.0.0.1:4000"
	for _, c := range cookies {
		r.AddCookie(c)
	}
	for _, edit := range edits {
		edit(r)
	}
	w := httptest.NewRecorder()
	if d.server.Server.ServeHTTP(w, r); w.Code != status {
		t.Fatalf("%s: %d %s, want %d", pattern, w.Code, w.Body, status)
	}
	return w.Result().Cookies()
}

func TestDemo_RoutesAreAbsentByDefault(t *testing.T) {
	d := newDoor(t)
	for _, pattern := range []string{"GET /demo/signin?key=", "GET /demo/wan", "PUT /demo/wan"} {
		wantLocal(t, d, 404, pattern, "", nil)
	}
}

func TestDemo_RefusesWrongKeysAndRemoteRequests(t *testing.T) {
	d := newDoor(t)
	online := enableDemo(t, d)
	for _, key := range []string{"", "ana", "ana-key2", d.ana} {
		wantLocal(t, d, 401, "GET /demo/signin?key="+key, "", nil)
	}
	session := wantLocal(t, d, 302, "GET /demo/signin?key=ana-key", "", nil)
	remote := func(r *http.Request) { r.RemoteAddr = "198.51.100.7:4000" }
	for _, edit := range []func(*http.Request){
		remote,
		func(r *http.Request) { r.Host = "attacker.example:8403" },
		func(r *http.Request) { r.Header.Set("X-Forwarded-For", "127.0.0.1") },
	} {
		wantLocal(t, d, 403, "GET /demo/signin?key=ana-key", "", nil, edit)
	}
	wantLocal(t, d, 403, "PUT /demo/wan", `{"online":false}`, session, remote)
	wantLocal(t, d, 403, "PUT /demo/wan", `{"online":false}`, session, func(r *http.Request) { r.Header.Set("Sec-Fetch-Site", "cross-site") })
	wantLocal(t, d, 401, "PUT /demo/wan", `{"online":false}`, nil)
	byPassword := wantLocal(t, d, 201, "POST /api/v1/session", `{"email":"ana@example.com","password":"`+words+`"}`, nil)
	wantLocal(t, d, 403, "PUT /demo/wan", `{"online":false}`, byPassword)
	wantLocal(t, d, 400, "PUT /demo/wan", `{}`, session)
	if !*online {
		t.Error("a refused request cut the WAN")
	}
}

func TestDemo_SessionNeedsNoSecondFactorOrReauthentication(t *testing.T) {
	d := newDoor(t)
	enableDemo(t, d)
	d.do(t, "system", "PATCH", "/api/v1/right/"+catalog.RightID("admin", "*").String(), `{"two_proofs":true}`, 200)
	d.pass(app.RecentLogin)
	session := wantLocal(t, d, 302, "GET /demo/signin?key=rui-key", "", nil)
	d.pass(app.RecentLogin)
	wantLocal(t, d, 204, "POST /api/v1/user/"+d.ana+"/password", `{"password":"ladder quartz violin"}`, session)
}

func TestDemo_IsAudited(t *testing.T) {
	d, dir := newDoor(t), t.TempDir()
	d.log = openAudit(t, dir)
	enableDemo(t, d)
	wantLocal(t, d, 401, "GET /demo/signin?key=wrong", "", nil)
	session := wantLocal(t, d, 302, "GET /demo/signin?key=ana-key", "", nil)
	wantLocal(t, d, 204, "PUT /demo/wan", `{"online":false}`, session)
	must(t, d.log.Close())
	var got []string
	for f, err := range audit.Read(dir, audit.Query{}) {
		must(t, err)
		got = append(got, strings.TrimSpace(fmt.Sprintf("%s %s %s", f.Entry.Actor, f.Entry.Action, f.Entry.Outcome)))
	}
	if want := []string{"demo.signin unauthorized", "ana@example.com demo.signin", "ana@example.com demo.wan"}; !slices.Equal(got, want) {
		t.Errorf("audit events %q, want %q", got, want)
	}
}
