package httpapi_test

import (
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/crypto/argon2"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/store"
)

const testPassword = "gravel umbrella sonata"

// A signInServer is a test server where the salesperson ana and the admin rui can sign in.
type signInServer struct {
	*permissionMatrix
	ana, rui string // user IDs
}

func newSignInServer(t *testing.T) *signInServer {
	t.Helper()
	s := &signInServer{permissionMatrix: newRBACServer(t)}
	for name, id := range map[string]*string{"ana": &s.ana, "rui": &s.rui} {
		role := map[string]string{"ana": "sales", "rui": "admin"}[name]
		user := fmt.Sprintf(`{"name":%q,"email":"%s@example.com","roles":[%q],"site":"lisbon"}`, name, name, role)
		var result api.WriteResult
		must(t, json.Unmarshal([]byte(s.do(t, "system", "POST", "/api/v1/user", user, 201)), &result))
		var rec struct{ ID string }
		must(t, json.Unmarshal(result.Record, &rec))
		*id = rec.ID
		s.do(t, "system", "POST", "/api/v1/user/"+*id+"/password", `{"password":"`+testPassword+`"}`, 204)
	}
	return s
}

// seenGeneration returns the cell that a new credential of the user needs.
func (s *signInServer) seenGeneration(t *testing.T, user string) crm.Input {
	t.Helper()
	var rec struct {
		Generation string `json:"session_generation"`
	}
	must(t, json.Unmarshal([]byte(s.do(t, "system", "GET", "/api/v1/user/"+user, "", 200)), &rec))
	return crm.Input{Field: crm.CredentialSeen, Value: crm.TextValue(rec.Generation)}
}

// A webClient simulates a browser on another machine.
type webClient struct {
	*signInServer
	address string
	cookies map[string]string
}

func (s *signInServer) webClient() *webClient {
	return &webClient{signInServer: s, address: "198.51.100.7", cookies: map[string]string{}}
}

func (browser *webClient) request(method, path, body string) (int, string) {
	r := httptest.NewRequest(method, "https://lisbon.example.com"+path, strings.NewReader(body))
	r.RemoteAddr = browser.address + ":4000"
	for name, value := range browser.cookies {
		r.AddCookie(&http.Cookie{Name: name, Value: value})
	}
	w := deadlineRecorder{httptest.NewRecorder()}
	browser.server.ServeHTTP(w, r)
	for _, c := range w.Result().Cookies() {
		if browser.cookies[c.Name] = c.Value; c.MaxAge < 0 {
			delete(browser.cookies, c.Name)
		}
	}
	return w.Code, w.Body.String()
}

func (browser *webClient) want(t *testing.T, method, path, body string, status int, text string) string {
	t.Helper()
	got, response := browser.request(method, path, body)
	if got != status || !strings.Contains(response, text) {
		t.Fatalf("%s %s: got %d %s, want %d with %q", method, path, got, response, status, text)
	}
	return response
}

func (browser *webClient) signIn(t *testing.T, name string) {
	t.Helper()
	browser.want(t, "POST", "/api/v1/session", `{"email":"`+name+`@example.com","password":"`+testPassword+`"}`, 201, name)
}

func TestSignIn(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	browser := s.webClient()
	browser.want(t, "GET", "/api/v1/account", "", 401, "auth/token_missing")
	browser.want(t, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"wrong"}`, 401, "incorrect")
	browser.want(t, "POST", "/api/v1/session", `{"email":"nobody@example.com","password":"wrong"}`, 401, "incorrect")
	browser.signIn(t, "ana")
	if browser.cookies[s.cookieName("session")] == "" {
		t.Fatalf("no session cookie in %v", browser.cookies)
	}
	browser.want(t, "GET", "/api/v1/session", "", 200, `"method":"password"`)
	browser.want(t, "GET", "/api/v1/account", "", 200, `"items"`)
	browser.want(t, "GET", "/api/v1/check", "", 403, "forbidden") // the sales role does not allow this route
	first := browser.cookies[s.cookieName("session")]
	s.restart() // the session survives a restart
	browser.want(t, "GET", "/api/v1/account", "", 200, `"items"`)
	browser.signIn(t, "ana")
	if browser.cookies[s.cookieName("session")] == first {
		t.Error("the session secret was not rotated")
	}
	old := s.webClient()
	old.cookies[s.cookieName("session")] = first
	old.want(t, "GET", "/api/v1/account", "", 401, auth.CodeSessionUnknown)
	s.advance(29 * time.Minute)
	browser.want(t, "GET", "/api/v1/session", "", 200, "")
	s.advance(30 * time.Minute)
	browser.want(t, "GET", "/api/v1/session", "", 401, auth.CodeSessionExpired)
	browser.signIn(t, "ana")
	browser.want(t, "DELETE", "/api/v1/session", "", 204, "")
	browser.want(t, "GET", "/api/v1/session", "", 401, "")
}

// Admin actions require a recent sign-in, and reauthenticating rotates the session secret.
func TestSignIn_StepUp(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	browser := s.webClient()
	browser.signIn(t, "rui")
	reset := "/api/v1/user/" + s.ana + "/sign-out"
	browser.want(t, "POST", reset, "", 204, "")
	s.advance(app.RecentLoginWindow)
	browser.want(t, "POST", reset, "", 403, "step_up_required")
	before := browser.cookies[s.cookieName("session")]
	browser.want(t, "POST", "/api/v1/session/confirm", `{"password":"wrong"}`, 401, "incorrect")
	browser.want(t, "POST", "/api/v1/session/confirm", `{"password":"`+testPassword+`"}`, 200, `"authenticated_at"`)
	if browser.cookies[s.cookieName("session")] == before {
		t.Error("the session secret was not rotated")
	}
	browser.want(t, "POST", reset, "", 204, "")
}

// Disclosing or erasing personal data requires a recent sign-in, even for a user with an API token.
// Service accounts and the operator are exempt.
func TestSignIn_StepUpForPersonalData(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	response := s.do(t, "system", "POST", "/api/v1/contact", `{"last_name":"Rocha"}`, 201)
	var contact api.WriteResult
	must(t, json.Unmarshal([]byte(response), &contact))
	var rec struct{ ID string }
	must(t, json.Unmarshal(contact.Record, &rec))
	browser := s.webClient()
	actions := []struct{ method, path, body string }{
		{"GET", "/api/v1/privacy/export?records=contact:" + rec.ID, ""},
		{"POST", "/api/v1/privacy/erase", `{"records":["contact:` + rec.ID + `"],"preview":true}`},
		{"POST", "/api/v1/contact/" + rec.ID + "/reveal", `{"field":"national_id","reason":"a test"}`},
		{"GET", "/api/v1/export?entity=contact&reveal=true", ""},
		{"POST", "/api/v1/user/" + s.ana + "/password", `{"password":"short"}`},
	}
	for _, c := range []struct {
		after  time.Duration
		signIn bool
		fresh  bool
	}{{0, false, false}, {0, true, true}, {app.RecentLoginWindow, false, false}} {
		if s.advance(c.after); c.signIn {
			browser.signIn(t, "rui")
		}
		for _, action := range actions {
			for credential, request := range map[string]func() (int, string){
				"session":         func() (int, string) { return browser.request(action.method, action.path, action.body) },
				"token":           func() (int, string) { return s.request("rui@example.com", action.method, action.path, action.body) },
				"service_account": func() (int, string) { return s.request("service_account:erp", action.method, action.path, action.body) },
				"operator":        func() (int, string) { return s.request("system", action.method, action.path, action.body) },
			} {
				_, response := request()
				stepUpRequired := strings.Contains(response, `"code":"step_up_required"`)
				hasSession := credential == "session" && browser.cookies[s.cookieName("session")] != ""
				if want := !c.fresh && (credential == "token" || hasSession); stepUpRequired != want {
					t.Errorf("%s %s with a %s, fresh %v: %s", action.method, action.path, credential, c.fresh, response)
				}
			}
		}
	}
}

// If a role requires MFA, a new session has no access until the user has set up a second factor, and a
// password alone is never enough. Existing sessions keep working.
func TestSignIn_RequireMFA(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	before, browser := s.webClient(), s.webClient()
	before.signIn(t, "ana")
	s.advance(time.Second)
	s.do(t, "system", "PATCH", "/api/v1/permission/"+catalog.PermissionID("sales", "*").String(), `{"require_mfa":true}`, 200)
	before.want(t, "GET", "/api/v1/account", "", 200, "")
	s.advance(time.Second)
	browser.signIn(t, "ana")
	browser.want(t, "GET", "/api/v1/account", "", 403, "mfa_setup_required")
	browser.want(t, "GET", "/api/v1/sessions", "", 403, "add a passkey or an authenticator app")
	browser.want(t, "GET", "/api/v1/session", "", 200, `"pending_mfa":"set_up"`)
	s.advance(time.Second)
	s.do(t, "system", "PATCH", "/api/v1/permission/"+catalog.PermissionID("sales", "*").String(), `{"read":"all","require_mfa":true}`, 200)
	browser.want(t, "GET", "/api/v1/account", "", 403, "mfa_setup_required") // editing the permission again does not lift the requirement
	var enrollment api.TOTPEnrollment
	must(t, json.Unmarshal([]byte(browser.want(t, "POST", "/api/v1/credentials/begin", `{"kind":"totp"}`, 200, "")), &enrollment))
	browser.want(t, "POST", "/api/v1/credentials", `{"kind":"totp","code":"`+auth.TOTP(enrollment.Secret).Code(s.clock())+`"}`, 201, "recovery_codes")
	browser.want(t, "GET", "/api/v1/account", "", 200, "")
	browser.want(t, "POST", "/api/v1/credentials", `{"kind":"password","password":"ladder quartz violin"}`, 201, "")
	browser.want(t, "GET", "/api/v1/account", "", 200, "") // changing the password keeps the MFA status

	other := s.webClient()
	other.signIn(t, "rui") // rui's role does not require MFA
	other.want(t, "GET", "/api/v1/account", "", 200, "")

	// A session with pending MFA does not count as a recent sign-in for the user's API token.
	const revealPath = "/api/v1/export?entity=contact&reveal=true"
	if _, response := s.request("rui@example.com", "GET", revealPath, ""); strings.Contains(response, "step_up_required") {
		t.Errorf("token with a fully authenticated session: %s", response)
	}
	other.want(t, "DELETE", "/api/v1/session", "", 204, "")
	s.do(t, "system", "PATCH", "/api/v1/permission/"+catalog.PermissionID("admin", "*").String(), `{"require_mfa":true}`, 200)
	s.advance(time.Second)
	other.signIn(t, "rui")
	if _, response := s.request("rui@example.com", "GET", revealPath, ""); !strings.Contains(response, "step_up_required") {
		t.Errorf("token with a session that has pending MFA: %s", response)
	}
}

// A password change or a global sign-out revokes earlier sessions and tokens. Only the browser that
// changed the password stays signed in.
func TestSignIn_RevokesOtherSessions(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	current, otherBrowser := s.webClient(), s.webClient()
	current.signIn(t, "ana")
	otherBrowser.signIn(t, "ana")
	s.advance(time.Second)
	current.want(t, "POST", "/api/v1/credentials", `{"kind":"password","password":"short"}`, 400, auth.CodePasswordWeak)
	current.want(t, "POST", "/api/v1/credentials", `{"kind":"password","password":"ladder quartz violin"}`, 201, "")
	current.want(t, "GET", "/api/v1/session", "", 200, "")
	otherBrowser.want(t, "GET", "/api/v1/session", "", 401, auth.CodeSessionUnknown)
	otherBrowser.want(t, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"`+testPassword+`"}`, 401, "incorrect")
	s.advance(time.Minute)
	s.do(t, "system", "PATCH", "/api/v1/user/"+s.ana, `{"signed_out":"2027-01-01T00:00:00Z"}`, 200) // as if signed out at another node
	current.want(t, "GET", "/api/v1/session", "", 401, auth.CodeSessionUnknown)
}

// Once an authenticator app is added, sign-in requires a code. Each code and each recovery code works
// once.
func TestSignIn_AuthenticatorApp(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	browser := s.webClient()
	browser.signIn(t, "ana")
	var enrollment api.TOTPEnrollment
	must(t, json.Unmarshal([]byte(browser.want(t, "POST", "/api/v1/credentials/begin", `{"kind":"totp"}`, 200, "data:image/png")), &enrollment))
	code := auth.TOTP(enrollment.Secret).Code(s.clock())
	browser.want(t, "POST", "/api/v1/credentials", `{"kind":"totp","code":"000000"}`, 400, "current code")
	var out struct {
		Codes []string `json:"recovery_codes"`
	}
	must(t, json.Unmarshal([]byte(browser.want(t, "POST", "/api/v1/credentials", `{"kind":"totp","code":"`+code+`"}`, 201, "recovery_codes")), &out))
	if len(out.Codes) != 10 {
		t.Fatalf("got recovery codes %q, want 10", out.Codes)
	}
	signIn := func(code string, status int, text string) {
		t.Helper()
		s.webClient().want(t, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"`+testPassword+`","code":"`+code+`"}`, status, text)
	}
	signIn("", 401, "second_factor_required")
	signIn(code, 401, "incorrect") // the code was already used to add the app
	s.advance(time.Minute)
	code = auth.TOTP(enrollment.Secret).Code(s.clock())
	signIn(code, 201, "password+code")
	signIn(code, 401, "incorrect")
	signIn(out.Codes[3], 201, "password+code")
	signIn(out.Codes[3], 401, "incorrect")
	s.advance(time.Minute)
	signIn(strings.ToLower(out.Codes[4]), 201, "password+code")
}

// An invitation sets a password once.
func TestSignIn_Invitation(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	invite := func(body string) string {
		var invitation api.Invitation
		must(t, json.Unmarshal([]byte(s.do(t, "system", "POST", "/api/v1/user/"+s.ana+"/invitation", body, 201)), &invitation))
		_, secret, _ := strings.Cut(invitation.URL, "=")
		return secret
	}
	accept := func(secret string, status int, text string) {
		t.Helper()
		s.webClient().want(t, "POST", "/api/v1/session", `{"invitation":"`+secret+`","password":"ladder quartz violin"}`, status, text)
	}
	replaced, secret := invite(`{}`), invite(`{}`)
	accept(replaced, 401, "used")
	s.webClient().want(t, "POST", "/api/v1/session", `{"invitation":"`+secret+`","password":"ana@example.com1"}`, 400, auth.CodePasswordWeak)
	accept(secret, 201, "ana@example.com")
	accept(secret, 401, "used")
	expired := invite(`{"reset_credentials":true}`)
	s.webClient().want(t, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"ladder quartz violin"}`, 401, "incorrect")
	s.advance(identity.InvitationTTL)
	accept(expired, 401, "used")
}

// Password guessing is throttled with increasing delays, but the user can still sign in from a known
// address.
func TestSignIn_ThrottlesGuesses(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	s.webClient().signIn(t, "ana")
	guess := func(address string) int {
		browser := s.webClient()
		browser.address = address
		status, _ := browser.request("POST", "/api/v1/session", `{"email":"ana@example.com","password":"guess"}`)
		return status
	}
	attempts := 0
	for i := range 40 {
		if guess(fmt.Sprintf("203.0.113.%d", i)) == 401 {
			attempts++
		}
	}
	if attempts != 5 {
		t.Errorf("%d guesses from 40 addresses were checked, want 5", attempts)
	}
	s.webClient().signIn(t, "ana")
	s.advance(15 * time.Second)
	if got := guess("203.0.113.99"); got != 401 {
		t.Errorf("guess after the delay: got %d, want 401", got)
	}
}

// No role can read credentials through any route, or write them through the record API.
func TestCredentials_Hidden(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	var secrets []string
	_, err := s.Backend().Read(t.Context(), crm.Consistency{}, func(rd *store.Reader) error {
		for r, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityCredential)) {
			must(t, err)
			secrets = append(secrets, r.ID.String(), r.Value(crm.CredentialSecret).Str())
		}
		return nil
	})
	must(t, err)
	if len(secrets) != 4 {
		t.Fatalf("got %q, want the IDs and secrets of two credentials", secrets)
	}
	for user, allowed := range map[string]bool{s.ana: true, s.rui: false} {
		op := crm.Op{
			Kind:   crm.OpCreate,
			Entity: crm.EntityCredential,
			Record: crm.NewRecordID(noon, rand.Reader),
			Cells: []crm.Input{
				{Field: crm.CredentialUser, Value: crm.TextValue(user)},
				{Field: crm.CredentialKind, Value: crm.ChoiceValue("recovery")},
				s.seenGeneration(t, user),
			},
		}
		outcome := s.push(crm.Request{Actor: "ana@example.com", Intent: "test", Ops: []crm.Op{op}})
		if outcome.Applied() != allowed {
			t.Errorf("ana creates a credential for %s: %v", user, outcome)
		}
	}
	for _, actor := range []string{"system", "rui@example.com", "ana@example.com"} {
		for _, path := range []string{
			"/api/v1/credential", "/api/v1/credential/" + secrets[0], "/api/v1/credential/" + secrets[0] + "/history",
			"/api/v1/reports?entity=credential&measure=count",
			"/api/v1/export?entity=credential", "/api/v1/search?q=argon2id&entity=credential",
			"/api/v1/changes?entity=credential", "/api/v1/recycle-bin?entity=credential",
		} {
			if status, body := s.permissionMatrix.request(actor, "GET", path, ""); status != 404 || !strings.Contains(body, "unknown_entity") {
				t.Errorf("%s: GET %s: got %d %s, want unknown_entity", actor, path, status, body)
			}
		}
		s.do(t, "system", "POST", "/api/v1/user/"+s.ana+"/password", `{"password":"`+testPassword+`"}`, 204) // moves the previous password to the recycle bin
		for _, path := range []string{
			"/api/v1/search?q=argon2id", "/api/v1/recycle-bin", "/api/v1/reviews?status=all",
			"/api/v1/schema", "/openapi.json", "/api/v1/user/" + s.ana + "/history",
		} {
			_, body := s.permissionMatrix.request(actor, "GET", path, "")
			for _, secret := range append(secrets, "argon2id", "credential.") {
				if strings.Contains(body, secret) {
					t.Errorf("%s: GET %s shows %q", actor, path, secret)
				}
			}
		}
		for _, op := range []string{
			`{"op":"delete","entity":"credential","record":"` + secrets[0] + `"}`,
			`{"op":"create","entity":"credential","fields":{"user":"` + s.rui + `","kind":"password"}}`,
		} {
			if status, body := s.permissionMatrix.request(actor, "POST", "/api/v1/mutations", `{"ops":[`+op+`]}`); status != 404 {
				t.Errorf("%s: %s: got %d %s, want 404", actor, op, status, body)
			}
		}
	}
}

// Users can sign in and change their passwords at an offline branch.
func TestSignIn_Offline(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	s.goOffline()
	browser := s.webClient()
	browser.signIn(t, "ana")
	browser.want(t, "POST", "/api/v1/credentials", `{"kind":"password","password":"ladder quartz violin"}`, 201, "")
	signIn := func() {
		t.Helper()
		s.webClient().want(t, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"`+testPassword+`"}`, 401, "incorrect")
		s.webClient().want(t, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"ladder quartz violin"}`, 201, "ana")
		browser.want(t, "GET", "/api/v1/session", "", 200, "ana")
	}
	signIn()
	s.goOnline()
	signIn()
	if status, body := s.permissionMatrix.request("system", "GET", "/api/v1/reviews?status=all", ""); status != 200 || strings.Contains(body, "credential") {
		t.Errorf("the review queue mentions a credential: %s", body)
	}
}

// The audit log records sign-ins, sign-outs, failed attempts with their address, and credential changes.
func TestSignIn_IsAudited(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	s.skipAuditEntries()
	browser := s.webClient()
	browser.want(t, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"wrong"}`, 401, "")
	browser.signIn(t, "ana")
	browser.want(t, "POST", "/api/v1/credentials", `{"kind":"password","password":"ladder quartz violin"}`, 201, "")
	browser.want(t, "DELETE", "/api/v1/session", "", 204, "")
	var got []string
	for f := range s.auditEntries(audit.Query{}) {
		e := f.Entry
		subject := ""
		if len(e.Records) > 0 && e.Records[0].String() == "user:"+s.ana {
			subject = " of ana"
		}
		got = append(got, strings.TrimSpace(fmt.Sprintf("%s %s%s %s %s", e.Actor, e.Action, subject, e.Outcome, e.Reason)))
	}
	want := []string{
		"session of ana unauthorized from 198.51.100.7",
		"ana@example.com session of ana",
		"ana@example.com credentials",
		"ana@example.com credential.password of ana",
		"ana@example.com session.delete",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// Malformed input causes no internal error and never creates a session.
func TestSignIn_BadInput(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	browser := s.webClient()
	browser.want(t, "POST", "/api/v1/session/passkey", "", 200, `"challenge"`)
	challenge := browser.cookies[s.cookieName("challenge")]
	for _, c := range []struct {
		body   string
		status int
	}{
		{"", 400}, {"[]", 400}, {"{}", 401}, {`{"email":7}`, 400}, {`{"email":"ana@example.com","password":null}`, 400}, {`{"user":"ana"}`, 400},
		{`{"email":"ana@example.com","password":""}`, 401}, {`{"invitation":"x","password":"ladder quartz violin"}`, 401},
		{`{"passkey":null}`, 401}, {`{"passkey":{}}`, 401}, {`{"passkey":{"id":"AAAA","rawId":"AAAA","type":"public-key","response":{"clientDataJSON":"e30","authenticatorData":"AAAA","signature":"AAAA","userHandle":"AAAA"}}}`, 401},
		{`{"passkey":{"id":"AAAA","rawId":"AAAA","type":"public-key","response":{"clientDataJSON":"` + strings.Repeat("A", 1<<16) + `"}}}`, 401},
	} {
		w := s.webClient()
		w.address = "203.0.113.9"
		w.cookies[s.cookieName("challenge")] = challenge
		if status, body := w.request("POST", "/api/v1/session", c.body); status != c.status || w.cookies[s.cookieName("session")] != "" {
			t.Errorf("%.80s: %d %s, want %d", c.body, status, body, c.status)
		}
	}
	for _, forged := range []string{"x", strings.Repeat("A", 26), strings.Repeat("A", 4000), "../../etc/passwd"} {
		w := s.webClient()
		w.cookies[s.cookieName("session")] = forged
		w.want(t, "GET", "/api/v1/account", "", 401, auth.CodeSessionUnknown)
	}
	credentials := strings.NewReader(`{"email":"ana@example.com","password":"` + testPassword + `"}`)
	r := httptest.NewRequest("POST", "https://lisbon.example.com/api/v1/session", credentials)
	r.Header.Set("Sec-Fetch-Site", "cross-site")
	w := httptest.NewRecorder()
	if s.server.ServeHTTP(w, r); w.Code != 403 {
		t.Errorf("cross-origin sign-in: got %d, want 403", w.Code)
	}
	for path, want := range map[string]string{
		"":                     "/app/",
		"/api/v1/account":      "/api/v1/account",
		"//evil.example":       "/app/",
		"https://evil.example": "/app/",
		`/\evil.example`:       "/app/",
		"javascript:alert(1)":  "/app/",
		"/a\tb":                "/app/",
	} {
		if got := httpapi.SafeRedirectPath(path); got != want {
			t.Errorf("next=%q redirects to %q", path, got)
		}
	}
}

// Changing roles or permissions requires a recent sign-in on every route.
func TestSignIn_StepUpForPermissionChanges(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	browser := s.webClient()
	browser.signIn(t, "rui")
	addRole := `{"roles":{"add":["manager"]}}`
	browser.want(t, "PATCH", "/api/v1/user/"+s.ana, addRole, 200, "manager")
	s.advance(app.RecentLoginWindow)
	browser.want(t, "PATCH", "/api/v1/user/"+s.ana, `{"title":"Director"}`, 200, "Director")
	until := s.clock().AddDate(0, 1, 0).Format(time.RFC3339)
	for _, attempt := range [][3]string{
		{"PATCH", "/api/v1/user/" + s.ana, `{"roles":["admin"]}`},
		{"POST", "/api/v1/mutations", `{"ops":[{"op":"set-add","entity":"user","record":"` + s.ana + `","fields":{"roles":["admin"]}}]}`},
		{"POST", "/api/v1/user", `{"name":"Eve","email":"eve@example.com","roles":["admin"]}`},
		{"POST", "/api/v1/service_account", `{"name":"back-door","roles":["admin"],"token_hash":"x","until":"` + until + `"}`},
		{"POST", "/api/v1/permission", `{"role":"sales","entity":"lead","read":"all"}`},
		{"POST", "/api/v1/schema", `{"entities":[{"name":"machine"}]}`},
		{"DELETE", "/api/v1/user/" + s.ana, ""},
		{"POST", "/api/v1/jobs/1/start", `{"entity":"account"}`}, {"POST", "/api/v1/jobs/1/retry", ""}, {"POST", "/api/v1/jobs/1/undo", ""},
	} {
		browser.want(t, attempt[0], attempt[1], attempt[2], 403, "step_up_required")
	}
	browser.want(t, "POST", "/api/v1/session/confirm", `{"password":"`+testPassword+`"}`, 200, "")
	browser.want(t, "POST", "/api/v1/schema", `{"entities":[{"name":"machine"}]}`, 200, "")
	browser.want(t, "GET", "/api/v1/permission?filter=entity%3D%3D%22machine%22", "", 200, `"service"`)
	browser.want(t, "PATCH", "/api/v1/user/"+s.ana, `{"roles":["sales"]}`, 200, "")
	s.advance(app.RecentLoginWindow)
	browser.want(t, "POST", "/api/v1/undo", `{}`, 403, "step_up_required")
}

// A session that was revoked by a password change cannot be restored by undoing or editing the sign-out
// time.
func TestSignIn_RevocationCannotBeUndone(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	current, thief := s.webClient(), s.webClient()
	current.signIn(t, "ana")
	thief.signIn(t, "ana")
	s.advance(time.Minute)
	current.want(t, "POST", "/api/v1/credentials", `{"kind":"password","password":"ladder quartz violin"}`, 201, "")
	current.want(t, "POST", "/api/v1/undo", `{}`, 403, "signed_out")
	for _, earlierTime := range []string{`null`, `"2020-01-01T00:00:00Z"`} {
		current.want(t, "PATCH", "/api/v1/user/"+s.ana, `{"signed_out":`+earlierTime+`}`, 403, "signed_out")
	}
	current.want(t, "GET", "/api/v1/session", "", 200, "")
	thief.want(t, "GET", "/api/v1/session", "", 401, auth.CodeSessionUnknown)
}

// Signing in to one's own account does not reset the limit on guesses at other accounts.
func TestSignIn_Spray(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	attempts := 0
	for i := range 40 {
		browser := s.webClient()
		if status, _ := browser.request("POST", "/api/v1/session", fmt.Sprintf(`{"email":"user%d@example.com","password":"guess"}`, i)); status == 401 {
			attempts++
		}
		if i%10 == 9 && i < 29 {
			browser.signIn(t, "ana")
		}
	}
	if attempts != 30 {
		t.Errorf("%d guesses from one address were checked, want 30", attempts)
	}
}

// If a recovery code is used concurrently, as after phishing, only one sign-in succeeds.
func TestSignIn_RecoveryRace(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	browser := s.webClient()
	browser.signIn(t, "ana")
	var enrollment api.TOTPEnrollment
	must(t, json.Unmarshal([]byte(browser.want(t, "POST", "/api/v1/credentials/begin", `{"kind":"totp"}`, 200, "")), &enrollment))
	var out struct {
		Codes []string `json:"recovery_codes"`
	}
	totp := `{"kind":"totp","code":"` + auth.TOTP(enrollment.Secret).Code(s.clock()) + `"}`
	must(t, json.Unmarshal([]byte(browser.want(t, "POST", "/api/v1/credentials", totp, 201, "")), &out))
	var successes atomic.Int32
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			body := `{"email":"ana@example.com","password":"` + testPassword + `","code":"` + out.Codes[0] + `"}`
			if status, _ := s.webClient().request("POST", "/api/v1/session", body); status == 201 {
				successes.Add(1)
			}
		})
	}
	wg.Wait()
	if successes.Load() != 1 {
		t.Errorf("got %d sign-ins with one recovery code, want 1", successes.Load())
	}
}

// A readOnlyNode rejects edits, like a branch whose lease has expired.
type readOnlyNode struct{ app.Node }

func (readOnlyNode) Commit(context.Context, crm.Request) (crm.Receipt, error) {
	return crm.Receipt{}, &crm.Error{Code: crm.CodeLeaseExpired, Message: "lease expired"}
}

// A password with outdated hash parameters works even if the node cannot save a new hash.
func TestSignIn_ReadOnly(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	salt := []byte("0123456789abcdef")
	text := base64.RawStdEncoding.EncodeToString
	key, keyErr := ecdh.X25519().NewPrivateKey(argon2.IDKey([]byte("ladder quartz violin"), salt, 1, 64, 1, 32))
	must(t, keyErr)
	hash := "$argon2id-x25519$v=19$m=64,t=1,p=1$" + text(salt) + "$" + text(key.PublicKey().Bytes())
	addPassword := crm.Op{
		Kind:   crm.OpCreate,
		Entity: crm.EntityCredential,
		Record: crm.NewRecordID(s.clock().Add(time.Hour), rand.Reader),
		Cells: []crm.Input{
			{Field: crm.CredentialUser, Value: crm.TextValue(s.ana)},
			{Field: crm.CredentialKind, Value: crm.ChoiceValue("password")},
			{Field: crm.CredentialSecret, Value: crm.TextValue(hash)},
			s.seenGeneration(t, s.ana),
		},
	}
	s.mustCommit(crm.Request{Actor: "system", Intent: "test", Ops: []crm.Op{addPassword}})
	s.restart(func(_ *config.Settings, env *config.Env) { env.Passwords = auth.NewPasswords(1) })
	s.Wrap(readOnlyNode{s.Backend()})
	s.webClient().want(t, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"ladder quartz violin"}`, 201, "ana")
}

// An open change stream does not keep an idle session alive.
func TestSignIn_ChangeStreamDoesNotExtendSession(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	browser := s.webClient()
	browser.signIn(t, "ana")
	r := httptest.NewRequest("GET", "https://lisbon.example.com/api/v1/changes", nil)
	r.AddCookie(&http.Cookie{Name: s.cookieName("session"), Value: browser.cookies[s.cookieName("session")]})
	s.advance(20 * time.Minute)
	must(t, s.server.RecheckStaff(r))
	s.advance(10 * time.Minute)
	if err := s.server.RecheckStaff(r); crm.CodeOf(err) != crm.CodeUnauthorized {
		t.Errorf("after 30 idle minutes: got %v, want unauthorized", err)
	}
}

func (s *testServer) cookieName(name string) string {
	return "__Host-" + name + s.server.Config().CookieSuffix
}
