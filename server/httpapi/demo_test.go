package httpapi_test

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
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

// enableDemo gives ana and rui sign-in links, and returns the variable that the demo's WAN switch sets.
func enableDemo(t *testing.T, s *signInServer) (online *bool) {
	t.Helper()
	online = new(true)
	demo := &config.Demo{Users: map[string]crm.RecordID{}, Online: func() bool { return *online }, SetOnline: func(v bool) error { *online = v; return nil }}
	demo.Satellite = func() bool { return false }
	for key, user := range map[string]string{"ana-key": s.ana, "rui-key": s.rui} {
		id, err := crm.ParseRecordID(user)
		must(t, err)
		demo.Users[key] = id
	}
	s.reconfigure(func(c *httpapi.Config) { c.Demo = demo })
	return online
}

// sendFromLoopback sends a request from this machine, checks its status and returns the cookies that the
// response sets.
func sendFromLoopback(t *testing.T, s *signInServer, status int, pattern, body string, cookies []*http.Cookie, edits ...func(*http.Request)) []*http.Cookie {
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
	if s.server.Server.ServeHTTP(w, r); w.Code != status {
		t.Fatalf("%s: %d %s, want %d", pattern, w.Code, w.Body, status)
	}
	return w.Result().Cookies()
}

func TestDemo_RoutesAreAbsentByDefault(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	for _, pattern := range []string{"GET /demo/signin?key=", "GET /demo/wan", "PUT /demo/wan"} {
		sendFromLoopback(t, s, 404, pattern, "", nil)
	}
}

func TestDemo_ExplainsAStaleLinkInPlainText(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	enableDemo(t, s)
	r, w := httptest.NewRequest("GET", "http://127.0.0.1:8403"+httpapi.DemoSignInPath+"?key=stale", nil), httptest.NewRecorder()
	r.RemoteAddr = "127.0.0.1:4000"
	r.Header.Set("Accept", "text/html,*/*")
	s.server.Server.ServeHTTP(w, r)
	const want = "Cannot sign in: this sign-in link is not valid"
	isText := strings.HasPrefix(w.Header().Get("Content-Type"), "text/plain")
	if w.Code != 401 || !isText || !strings.HasPrefix(w.Body.String(), want) {
		t.Errorf("got %d %s %s", w.Code, w.Header().Get("Content-Type"), w.Body)
	}
}

func TestDemo_RefusesWrongKeysAndRemoteRequests(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	online := enableDemo(t, s)
	for _, key := range []string{"", "ana", "ana-key2", s.ana} {
		sendFromLoopback(t, s, 401, "GET /demo/signin?key="+key, "", nil)
	}
	session := sendFromLoopback(t, s, 302, "GET /demo/signin?key=ana-key", "", nil)
	remote := func(r *http.Request) { r.RemoteAddr = "198.51.100.7:4000" }
	for _, edit := range []func(*http.Request){
		remote,
		func(r *http.Request) { r.Host = "attacker.example:8403" },
		func(r *http.Request) { r.Header.Set("X-Forwarded-For", "127.0.0.1") },
	} {
		sendFromLoopback(t, s, 403, "GET /demo/signin?key=ana-key", "", nil, edit)
	}
	sendFromLoopback(t, s, 403, "PUT /demo/wan", `{"online":false}`, session, remote)
	sendFromLoopback(t, s, 403, "PUT /demo/wan", `{"online":false}`, session, func(r *http.Request) { r.Header.Set("Sec-Fetch-Site", "cross-site") })
	sendFromLoopback(t, s, 401, "PUT /demo/wan", `{"online":false}`, nil)
	byPassword := sendFromLoopback(t, s, 201, "POST /api/v1/session", `{"email":"ana@example.com","password":"`+testPassword+`"}`, nil)
	sendFromLoopback(t, s, 403, "PUT /demo/wan", `{"online":false}`, byPassword)
	sendFromLoopback(t, s, 400, "PUT /demo/wan", `{}`, session)
	if !*online {
		t.Error("a refused request cut the WAN")
	}
}

func TestDemo_SessionNeedsNoSecondFactorOrReauthentication(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	enableDemo(t, s)
	s.do(t, "system", "PATCH", "/api/v1/permission/"+catalog.PermissionID("admin", "*").String(), `{"require_mfa":true}`, 200)
	s.advance(app.RecentLoginWindow)
	session := sendFromLoopback(t, s, 302, "GET /demo/signin?key=rui-key", "", nil)
	s.advance(app.RecentLoginWindow)
	sendFromLoopback(t, s, 204, "POST /api/v1/user/"+s.ana+"/password", `{"password":"ladder quartz violin"}`, session)
}

func TestDemo_IsAudited(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	s.skipAuditEntries()
	enableDemo(t, s)
	sendFromLoopback(t, s, 401, "GET /demo/signin?key=wrong", "", nil)
	session := sendFromLoopback(t, s, 302, "GET /demo/signin?key=ana-key", "", nil)
	sendFromLoopback(t, s, 204, "PUT /demo/wan", `{"online":false}`, session)
	var got []string
	for f := range s.auditEntries(audit.Query{}) {
		got = append(got, strings.TrimSpace(fmt.Sprintf("%s %s %s", f.Entry.Actor, f.Entry.Action, f.Entry.Outcome)))
	}
	if want := []string{"demo.signin unauthorized", "ana@example.com demo.signin", "ana@example.com demo.wan"}; !slices.Equal(got, want) {
		t.Errorf("audit events %q, want %q", got, want)
	}
}
