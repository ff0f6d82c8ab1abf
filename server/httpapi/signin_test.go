package httpapi

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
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
	"github.com/tradepost-crm/tradepost/app/jobs"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
)

const words = "gravel umbrella sonata"

// A signInServer is a test server where the salesperson ana and the admin rui can sign in.
type door struct {
	*matrix
	dir      string
	domain   string     // passkey domain
	log      *audit.Log // nil: no audit log
	ana, rui string     // user IDs
}

func newDoor(t *testing.T) *door {
	t.Helper()
	d := &door{dir: t.TempDir()}
	d.matrix = newRightsSite(t)
	d.open(t)
	for name, id := range map[string]*string{"ana": &d.ana, "rui": &d.rui} {
		role := map[string]string{"ana": "sales", "rui": "admin"}[name]
		var made api.Written
		must(t, json.Unmarshal([]byte(d.do(t, "system", "POST", "/api/v1/user", fmt.Sprintf(`{"name":%q,"email":"%s@example.com","roles":[%q],"site":"lisbon"}`, name, name, role), 201)), &made))
		var rec struct{ ID string }
		must(t, json.Unmarshal(made.Record, &rec))
		*id = rec.ID
		d.do(t, "system", "POST", "/api/v1/user/"+*id+"/password", `{"password":"`+words+`"}`, 204)
	}
	return d
}

// open restarts the server with a new authenticator, as a node does at startup.
func (d *door) open(t *testing.T) {
	t.Helper()
	sessions, err := auth.LoadSessions(d.dir, 30*time.Minute, 12*time.Hour)
	must(t, err)
	d.setup.Core.Audit = d.log
	d.setup.Access.Gate = identity.New(identity.Config{Node: app.New(d.setup.Core).Trusted(app.SignIn), Sessions: sessions, Domain: d.domain, Passwords: auth.InsecureTestPasswords(), Now: d.clock})
	d.setup.Authenticate = func(h string) (string, error) {
		actor, ok := strings.CutPrefix(h, "Bearer ")
		if !ok {
			return "", &auth.Error{Code: auth.CodeTokenMissing, Msg: "no token"}
		}
		return actor, nil
	}
	d.restart(nil)
}

// A webClient simulates a browser on another machine.
type guest struct {
	*door
	address string
	cookies map[string]string
}

func (d *door) guest() *guest {
	return &guest{door: d, address: "198.51.100.7", cookies: map[string]string{}}
}

func (v *guest) ask(method, path, body string) (int, string) {
	r := httptest.NewRequest(method, "https://lisbon.example.com"+path, strings.NewReader(body))
	r.RemoteAddr = v.address + ":4000"
	for name, value := range v.cookies {
		r.AddCookie(&http.Cookie{Name: name, Value: value})
	}
	w := patient{httptest.NewRecorder()}
	v.server.ServeHTTP(w, r)
	for _, c := range w.Result().Cookies() {
		if v.cookies[c.Name] = c.Value; c.MaxAge < 0 {
			delete(v.cookies, c.Name)
		}
	}
	return w.Code, w.Body.String()
}

func (v *guest) want(t *testing.T, method, path, body string, status int, text string) string {
	t.Helper()
	got, answer := v.ask(method, path, body)
	if got != status || !strings.Contains(answer, text) {
		t.Fatalf("%s %s: got %d %s, want %d with %q", method, path, got, answer, status, text)
	}
	return answer
}

func (v *guest) enter(t *testing.T, name string) {
	t.Helper()
	v.want(t, "POST", "/api/v1/session", `{"email":"`+name+`@example.com","password":"`+words+`"}`, 201, name)
}

func TestSignIn(t *testing.T) {
	d := newDoor(t)
	v := d.guest()
	v.want(t, "GET", "/api/v1/account", "", 401, "auth/token_missing")
	v.want(t, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"wrong"}`, 401, "incorrect")
	v.want(t, "POST", "/api/v1/session", `{"email":"nobody@example.com","password":"wrong"}`, 401, "incorrect")
	v.enter(t, "ana")
	if v.cookies["__Host-session"] == "" {
		t.Fatalf("cookies: %v", v.cookies)
	}
	v.want(t, "GET", "/api/v1/session", "", 200, `"way":"password"`)
	v.want(t, "GET", "/api/v1/account", "", 200, `"items"`)
	v.want(t, "GET", "/api/v1/check", "", 403, "forbidden") // her role does not allow it
	first := v.cookies["__Host-session"]
	d.open(t) // a restart
	v.want(t, "GET", "/api/v1/account", "", 200, `"items"`)
	v.enter(t, "ana")
	if v.cookies["__Host-session"] == first {
		t.Error("the session secret was not rotated")
	}
	old := d.guest()
	old.cookies["__Host-session"] = first
	old.want(t, "GET", "/api/v1/account", "", 401, auth.CodeSessionUnknown)
	d.pass(29 * time.Minute)
	v.want(t, "GET", "/api/v1/session", "", 200, "")
	d.pass(30 * time.Minute)
	v.want(t, "GET", "/api/v1/session", "", 401, auth.CodeSessionExpired)
	v.enter(t, "ana")
	v.want(t, "DELETE", "/api/v1/session", "", 204, "")
	v.want(t, "GET", "/api/v1/session", "", 401, "")
}

// Admin actions require a recent sign-in, and reauthenticating rotates the session secret.
func TestSignIn_StepUp(t *testing.T) {
	d := newDoor(t)
	v := d.guest()
	v.enter(t, "rui")
	reset := "/api/v1/user/" + d.ana + "/sign-out"
	v.want(t, "POST", reset, "", 204, "")
	d.pass(app.RecentLogin)
	v.want(t, "POST", reset, "", 403, "step_up_required")
	before := v.cookies["__Host-session"]
	v.want(t, "POST", "/api/v1/session/confirm", `{"password":"wrong"}`, 401, "incorrect")
	v.want(t, "POST", "/api/v1/session/confirm", `{"password":"`+words+`"}`, 200, `"confirmed"`)
	if v.cookies["__Host-session"] == before {
		t.Error("the session secret was not rotated")
	}
	v.want(t, "POST", reset, "", 204, "")
}

// Disclosing or erasing personal data requires a recent sign-in, even for a user with an API token.
// Service accounts and the operator are exempt.
func TestSignIn_StepUpForPeople(t *testing.T) {
	d := newDoor(t)
	made := d.do(t, "system", "POST", "/api/v1/contact", `{"last_name":"Rocha"}`, 201)
	var contact api.Written
	must(t, json.Unmarshal([]byte(made), &contact))
	var rec struct{ ID string }
	must(t, json.Unmarshal(contact.Record, &rec))
	v := d.guest()
	acts := []struct{ method, path, body string }{
		{"GET", "/api/v1/person/export?of=contact:" + rec.ID, ""},
		{"POST", "/api/v1/person/erase", `{"of":["contact:` + rec.ID + `"],"preview":true}`},
		{"POST", "/api/v1/contact/" + rec.ID + "/reveal", `{"field":"national_id","reason":"a test"}`},
		{"GET", "/api/v1/export?entity=contact&reveal=true", ""},
		{"POST", "/api/v1/user/" + d.ana + "/password", `{"password":"short"}`},
	}
	for _, c := range []struct {
		after time.Duration
		enter bool
		fresh bool
	}{{0, false, false}, {0, true, true}, {app.RecentLogin, false, false}} {
		if d.pass(c.after); c.enter {
			v.enter(t, "rui")
		}
		for _, act := range acts {
			for who, ask := range map[string]func() (int, string){
				"session":   func() (int, string) { return v.ask(act.method, act.path, act.body) },
				"token":     func() (int, string) { return d.ask("rui@example.com", act.method, act.path, act.body) },
				"connector": func() (int, string) { return d.ask("connector:erp", act.method, act.path, act.body) },
				"operator":  func() (int, string) { return d.ask("system", act.method, act.path, act.body) },
			} {
				_, answer := ask()
				asked := strings.Contains(answer, `"code":"step_up_required"`)
				if want := !c.fresh && (who == "token" || who == "session" && v.cookies["__Host-session"] != ""); asked != want {
					t.Errorf("%s %s with a %s, fresh %v: %s", act.method, act.path, who, c.fresh, answer)
				}
			}
		}
	}
}

// If a role requires MFA, a new session has no access until the user has set up a second factor, and a
// password alone is never enough. Existing sessions keep working.
func TestSignIn_TwoProofs(t *testing.T) {
	d := newDoor(t)
	before, v := d.guest(), d.guest()
	before.enter(t, "ana")
	d.pass(time.Second)
	d.do(t, "system", "PATCH", "/api/v1/right/"+catalog.RightID("sales", "*").String(), `{"two_proofs":true}`, 200)
	before.want(t, "GET", "/api/v1/account", "", 200, "")
	d.pass(time.Second)
	v.enter(t, "ana")
	v.want(t, "GET", "/api/v1/account", "", 403, "second_proof_required")
	v.want(t, "GET", "/api/v1/sessions", "", 403, "add a passkey or an authenticator app")
	v.want(t, "GET", "/api/v1/session", "", 200, `"owes":"set_up"`)
	d.pass(time.Second)
	d.do(t, "system", "PATCH", "/api/v1/right/"+catalog.RightID("sales", "*").String(), `{"read":"all","two_proofs":true}`, 200)
	v.want(t, "GET", "/api/v1/account", "", 403, "second_proof_required") // editing the permission again does not lift the requirement
	var made api.PicturedTOTP
	must(t, json.Unmarshal([]byte(v.want(t, "POST", "/api/v1/credentials/begin", `{"kind":"totp"}`, 200, "")), &made))
	v.want(t, "POST", "/api/v1/credentials", `{"kind":"totp","code":"`+auth.TOTP(made.Secret).Code(d.clock())+`"}`, 201, "recovery_codes")
	v.want(t, "GET", "/api/v1/account", "", 200, "")
	v.want(t, "POST", "/api/v1/credentials", `{"kind":"password","password":"ladder quartz violin"}`, 201, "")
	v.want(t, "GET", "/api/v1/account", "", 200, "") // changing the password keeps the MFA status

	other := d.guest()
	other.enter(t, "rui") // has another role
	other.want(t, "GET", "/api/v1/account", "", 200, "")

	// A session with pending MFA does not count as a recent sign-in for the user's API token.
	const private = "/api/v1/export?entity=contact&reveal=true"
	if _, answer := d.ask("rui@example.com", "GET", private, ""); strings.Contains(answer, "step_up_required") {
		t.Errorf("token with a fully authenticated session: %s", answer)
	}
	other.want(t, "DELETE", "/api/v1/session", "", 204, "")
	d.do(t, "system", "PATCH", "/api/v1/right/"+catalog.RightID("admin", "*").String(), `{"two_proofs":true}`, 200)
	d.pass(time.Second)
	other.enter(t, "rui")
	if _, answer := d.ask("rui@example.com", "GET", private, ""); !strings.Contains(answer, "step_up_required") {
		t.Errorf("token with a session that has pending MFA: %s", answer)
	}
}

// A password change or a global sign-out revokes earlier sessions and tokens. Only the browser that
// changed the password stays signed in.
func TestSignIn_Everywhere(t *testing.T) {
	d := newDoor(t)
	here, there := d.guest(), d.guest()
	here.enter(t, "ana")
	there.enter(t, "ana")
	d.pass(time.Second)
	here.want(t, "POST", "/api/v1/credentials", `{"kind":"password","password":"short"}`, 400, auth.CodePasswordWeak)
	here.want(t, "POST", "/api/v1/credentials", `{"kind":"password","password":"ladder quartz violin"}`, 201, "")
	here.want(t, "GET", "/api/v1/session", "", 200, "")
	there.want(t, "GET", "/api/v1/session", "", 401, auth.CodeSessionUnknown)
	there.want(t, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"`+words+`"}`, 401, "incorrect")
	d.pass(time.Minute)
	d.do(t, "system", "PATCH", "/api/v1/user/"+d.ana, `{"signed_out":"2027-01-01T00:00:00Z"}`, 200) // as if signed out at another node
	here.want(t, "GET", "/api/v1/session", "", 401, auth.CodeSessionUnknown)
}

// Once an authenticator app is added, sign-in requires a code. Each code and each recovery code works
// once.
func TestSignIn_Telephone(t *testing.T) {
	d := newDoor(t)
	v := d.guest()
	v.enter(t, "ana")
	var made api.PicturedTOTP
	must(t, json.Unmarshal([]byte(v.want(t, "POST", "/api/v1/credentials/begin", `{"kind":"totp"}`, 200, "data:image/png")), &made))
	code := auth.TOTP(made.Secret).Code(d.clock())
	v.want(t, "POST", "/api/v1/credentials", `{"kind":"totp","code":"000000"}`, 400, "current code")
	var out struct {
		Codes []string `json:"recovery_codes"`
	}
	must(t, json.Unmarshal([]byte(v.want(t, "POST", "/api/v1/credentials", `{"kind":"totp","code":"`+code+`"}`, 201, "recovery_codes")), &out))
	if len(out.Codes) != 10 {
		t.Fatalf("recovery codes: %q", out.Codes)
	}
	enter := func(code string, status int, text string) {
		t.Helper()
		d.guest().want(t, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"`+words+`","code":"`+code+`"}`, status, text)
	}
	enter("", 401, "second_factor_required")
	enter(code, 401, "incorrect") // the code was already used to add the app
	d.pass(time.Minute)
	code = auth.TOTP(made.Secret).Code(d.clock())
	enter(code, 201, "password+code")
	enter(code, 401, "incorrect")
	enter(out.Codes[3], 201, "password+code")
	enter(out.Codes[3], 401, "incorrect")
	d.pass(time.Minute)
	enter(strings.ToLower(out.Codes[4]), 201, "password+code")
}

// An invitation sets a password once.
func TestSignIn_Invitation(t *testing.T) {
	d := newDoor(t)
	invite := func(body string) string {
		var in api.Invitation
		must(t, json.Unmarshal([]byte(d.do(t, "system", "POST", "/api/v1/user/"+d.ana+"/invitation", body, 201)), &in))
		_, secret, _ := strings.Cut(in.Path, "=")
		return secret
	}
	accept := func(secret string, status int, text string) {
		t.Helper()
		d.guest().want(t, "POST", "/api/v1/session", `{"invitation":"`+secret+`","password":"ladder quartz violin"}`, status, text)
	}
	replaced, secret := invite(`{}`), invite(`{}`)
	accept(replaced, 401, "used")
	d.guest().want(t, "POST", "/api/v1/session", `{"invitation":"`+secret+`","password":"ana@example.com1"}`, 400, auth.CodePasswordWeak)
	accept(secret, 201, "ana@example.com")
	accept(secret, 401, "used")
	late := invite(`{"afresh":true}`)
	d.guest().want(t, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"ladder quartz violin"}`, 401, "incorrect")
	d.pass(identity.InvitationFor)
	accept(late, 401, "used")
}

// Password guessing is throttled with increasing delays, but the user can still sign in from a known
// address.
func TestSignIn_Guesses(t *testing.T) {
	d := newDoor(t)
	d.guest().enter(t, "ana")
	guess := func(address string) int {
		v := d.guest()
		v.address = address
		status, _ := v.ask("POST", "/api/v1/session", `{"email":"ana@example.com","password":"guess"}`)
		return status
	}
	let := 0
	for i := range 40 {
		if guess(fmt.Sprintf("203.0.113.%d", i)) == 401 {
			let++
		}
	}
	if let != 5 {
		t.Errorf("%d guesses from 40 addresses were checked, want 5", let)
	}
	d.guest().enter(t, "ana")
	d.pass(15 * time.Second)
	if got := guess("203.0.113.99"); got != 401 {
		t.Errorf("a guess after a while: %d", got)
	}
}

// No role can read credentials through any route, or write them through the record API.
func TestCredentials_Hidden(t *testing.T) {
	d := newDoor(t)
	var secrets []string
	_, err := d.Read(t.Context(), crm.Demand{}, func(rd *store.Reader) error {
		for r, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityCredential)) {
			must(t, err)
			secrets = append(secrets, r.ID.String(), r.Value(crm.CredentialSecret).Str())
		}
		return nil
	})
	must(t, err)
	if len(secrets) != 4 {
		t.Fatalf("credentials: %q", secrets)
	}
	for user, allowed := range map[string]bool{d.ana: true, d.rui: false} { // as if pushed by a branch
		receipt, err := d.Commit(t.Context(), crm.Request{Actor: "ana@example.com", Intent: "test", Ops: []crm.Op{{Kind: crm.OpCreate, Entity: crm.EntityCredential, Record: crm.NewRecordID(noon, rand.Reader),
			Cells: []crm.Input{{Field: crm.CredentialUser, Value: crm.TextValue(user)}, {Field: crm.CredentialKind, Value: crm.ChoiceValue("recovery")}}}}})
		must(t, err)
		if receipt.Outcome.Stands() != allowed {
			t.Errorf("ana creates a credential for %s: %v", user, receipt.Outcome)
		}
	}
	for _, actor := range []string{"system", "rui@example.com", "ana@example.com"} {
		for _, path := range []string{"/api/v1/credential", "/api/v1/credential/" + secrets[0], "/api/v1/credential/" + secrets[0] + "/history", "/api/v1/reports?entity=credential&measure=count",
			"/api/v1/export?entity=credential", "/api/v1/search?q=argon2id&entity=credential", "/api/v1/changes?entity=credential", "/api/v1/bin?entity=credential"} {
			if status, body := d.matrix.ask(actor, "GET", path, ""); status != 404 || !strings.Contains(body, "unknown_entity") {
				t.Errorf("%s: GET %s: %d %s", actor, path, status, body)
			}
		}
		d.do(t, "system", "POST", "/api/v1/user/"+d.ana+"/password", `{"password":"`+words+`"}`, 204) // moves the previous password to the recycle bin
		for _, path := range []string{"/api/v1/search?q=argon2id", "/api/v1/bin", "/api/v1/attention?status=all", "/api/v1/schema", "/openapi.json", "/api/v1/user/" + d.ana + "/history"} {
			_, body := d.matrix.ask(actor, "GET", path, "")
			for _, mark := range append(secrets, "argon2id", "credential.") {
				if strings.Contains(body, mark) {
					t.Errorf("%s: GET %s shows %q", actor, path, mark)
				}
			}
		}
		for _, op := range []string{`{"op":"delete","entity":"credential","record":"` + secrets[0] + `"}`, `{"op":"create","entity":"credential","fields":{"user":"` + d.rui + `","kind":"password"}}`} {
			if status, body := d.matrix.ask(actor, "POST", "/api/v1/mutations", `{"ops":[`+op+`]}`); status != 404 {
				t.Errorf("%s: %s: %d %s", actor, op, status, body)
			}
		}
	}
}

// Users can sign in and change their passwords at an offline branch.
func TestSignIn_CutOff(t *testing.T) {
	d := newDoor(t)
	d.hold()
	v := d.guest()
	v.enter(t, "ana")
	v.want(t, "POST", "/api/v1/credentials", `{"kind":"password","password":"ladder quartz violin"}`, 201, "")
	enter := func() {
		t.Helper()
		d.guest().want(t, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"`+words+`"}`, 401, "incorrect")
		d.guest().want(t, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"ladder quartz violin"}`, 201, "ana")
		v.want(t, "GET", "/api/v1/session", "", 200, "ana")
	}
	enter()
	d.settle()
	enter()
	if status, body := d.matrix.ask("system", "GET", "/api/v1/attention?status=all", ""); status != 200 || strings.Contains(body, "credential") {
		t.Errorf("the review queue mentions a credential: %s", body)
	}
}

// The audit log records sign-ins, sign-outs, failed attempts with their address, and credential changes.
func TestSignIn_Witness(t *testing.T) {
	d := newDoor(t)
	dir := t.TempDir()
	d.log = openAudit(t, dir)
	d.open(t)
	v := d.guest()
	v.want(t, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"wrong"}`, 401, "")
	v.enter(t, "ana")
	v.want(t, "POST", "/api/v1/credentials", `{"kind":"password","password":"ladder quartz violin"}`, 201, "")
	v.want(t, "DELETE", "/api/v1/session", "", 204, "")
	must(t, d.log.Close())
	var got []string
	for f, err := range audit.Read(dir, audit.Query{}) {
		must(t, err)
		e := f.Entry
		about := ""
		if len(e.Records) > 0 && e.Records[0].String() == d.ana {
			about = " of ana"
		}
		got = append(got, strings.TrimSpace(fmt.Sprintf("%s %s%s %s %s", e.Actor, e.Action, about, e.Outcome, e.Reason)))
	}
	want := []string{"session of ana unauthorized from 198.51.100.7", "ana@example.com session of ana", "ana@example.com credentials", "ana@example.com credential.password of ana", "ana@example.com session.delete"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// Malformed input causes no internal error and never creates a session.
func TestSignIn_BadInput(t *testing.T) {
	d := newDoor(t)
	v := d.guest()
	v.want(t, "POST", "/api/v1/session/passkey", "", 200, `"challenge"`)
	begun := v.cookies["__Host-begun"]
	for _, c := range []struct {
		body   string
		status int
	}{
		{"", 400}, {"[]", 400}, {"{}", 401}, {`{"email":7}`, 400}, {`{"email":"ana@example.com","password":null}`, 400}, {`{"user":"ana"}`, 400},
		{`{"email":"ana@example.com","password":""}`, 401}, {`{"invitation":"x","password":"ladder quartz violin"}`, 401},
		{`{"passkey":null}`, 401}, {`{"passkey":{}}`, 401}, {`{"passkey":{"id":"AAAA","rawId":"AAAA","type":"public-key","response":{"clientDataJSON":"e30","authenticatorData":"AAAA","signature":"AAAA","userHandle":"AAAA"}}}`, 401},
		{`{"passkey":{"id":"AAAA","rawId":"AAAA","type":"public-key","response":{"clientDataJSON":"` + strings.Repeat("A", 1<<16) + `"}}}`, 401},
	} {
		w := d.guest()
		w.address = "203.0.113.9"
		w.cookies["__Host-begun"] = begun
		if status, body := w.ask("POST", "/api/v1/session", c.body); status != c.status || w.cookies["__Host-session"] != "" {
			t.Errorf("%.80s: %d %s, want %d", c.body, status, body, c.status)
		}
	}
	for _, forged := range []string{"x", strings.Repeat("A", 26), strings.Repeat("A", 4000), "../../etc/passwd"} {
		w := d.guest()
		w.cookies["__Host-session"] = forged
		w.want(t, "GET", "/api/v1/account", "", 401, auth.CodeSessionUnknown)
	}
	r := httptest.NewRequest("POST", "https://lisbon.example.com/api/v1/session", strings.NewReader(`{"email":"ana@example.com","password":"`+words+`"}`))
	r.Header.Set("Sec-Fetch-Site", "cross-site")
	w := httptest.NewRecorder()
	if d.server.ServeHTTP(w, r); w.Code != 403 {
		t.Errorf("cross-origin sign-in: got %d, want 403", w.Code)
	}
	for path, want := range map[string]string{"": "/signin/account", "/api/v1/account": "/api/v1/account", "//evil.example": "/signin/account", "https://evil.example": "/signin/account", `/\evil.example`: "/signin/account", "javascript:alert(1)": "/signin/account", "/a\tb": "/signin/account"} {
		if got := next(path); got != want {
			t.Errorf("next=%q redirects to %q", path, got)
		}
	}
}

// Changing roles or permissions requires a recent sign-in on every route.
func TestSignIn_StepUpOfRights(t *testing.T) {
	d := newDoor(t)
	v := d.guest()
	v.enter(t, "rui")
	raise := `{"roles":{"add":["manager"]}}`
	v.want(t, "PATCH", "/api/v1/user/"+d.ana, raise, 200, "manager")
	d.pass(app.RecentLogin)
	v.want(t, "PATCH", "/api/v1/user/"+d.ana, `{"title":"Director"}`, 200, "Director")
	work, err := jobs.Open(jobs.Config{Dir: t.TempDir(), App: d.server.cfg.App, Now: d.clock, Logger: slog.New(slog.DiscardHandler), Replace: func(string, []byte) error { return nil }})
	must(t, err)
	d.restart(func(c *setup) { c.Jobs = work })
	for _, try := range [][3]string{
		{"PATCH", "/api/v1/user/" + d.ana, `{"roles":["admin"]}`},
		{"POST", "/api/v1/mutations", `{"ops":[{"op":"set-add","entity":"user","record":"` + d.ana + `","fields":{"roles":["admin"]}}]}`},
		{"POST", "/api/v1/user", `{"name":"Eve","email":"eve@example.com","roles":["admin"]}`},
		{"POST", "/api/v1/connector", `{"name":"back-door","roles":["admin"],"token_hash":"x","until":"` + d.clock().AddDate(0, 1, 0).Format(time.RFC3339) + `"}`},
		{"POST", "/api/v1/right", `{"role":"sales","entity":"lead","read":"all"}`},
		{"DELETE", "/api/v1/user/" + d.ana, ""},
		{"POST", "/api/v1/jobs/1/start", `{"entity":"account"}`}, {"POST", "/api/v1/jobs/1/resume", ""}, {"POST", "/api/v1/jobs/1/undo", ""},
	} {
		v.want(t, try[0], try[1], try[2], 403, "step_up_required")
	}
	v.want(t, "POST", "/api/v1/session/confirm", `{"password":"`+words+`"}`, 200, "")
	v.want(t, "PATCH", "/api/v1/user/"+d.ana, `{"roles":["sales"]}`, 200, "")
	d.pass(app.RecentLogin)
	v.want(t, "POST", "/api/v1/undo", `{}`, 403, "step_up_required")
}

// A session that was revoked by a password change cannot be restored by undoing or editing the sign-out
// time.
func TestSignIn_NotTakenBack(t *testing.T) {
	d := newDoor(t)
	here, thief := d.guest(), d.guest()
	here.enter(t, "ana")
	thief.enter(t, "ana")
	d.pass(time.Minute)
	here.want(t, "POST", "/api/v1/credentials", `{"kind":"password","password":"ladder quartz violin"}`, 201, "")
	here.want(t, "POST", "/api/v1/undo", `{}`, 403, "signed_out")
	for _, back := range []string{`null`, `"2020-01-01T00:00:00Z"`} {
		here.want(t, "PATCH", "/api/v1/user/"+d.ana, `{"signed_out":`+back+`}`, 403, "signed_out")
	}
	here.want(t, "GET", "/api/v1/session", "", 200, "")
	thief.want(t, "GET", "/api/v1/session", "", 401, auth.CodeSessionUnknown)
}

// Signing in to one's own account does not reset the limit on guesses at other accounts.
func TestSignIn_Spray(t *testing.T) {
	d := newDoor(t)
	looked := 0
	for i := range 40 {
		v := d.guest()
		if status, _ := v.ask("POST", "/api/v1/session", fmt.Sprintf(`{"email":"user%d@example.com","password":"guess"}`, i)); status == 401 {
			looked++
		}
		if i%10 == 9 && i < 29 {
			v.enter(t, "ana")
		}
	}
	if looked != 30 {
		t.Errorf("%d guesses from one address were checked, want 30", looked)
	}
}

// If a recovery code is used concurrently, as after phishing, only one sign-in succeeds.
func TestSignIn_RecoveryRace(t *testing.T) {
	d := newDoor(t)
	v := d.guest()
	v.enter(t, "ana")
	var made api.PicturedTOTP
	must(t, json.Unmarshal([]byte(v.want(t, "POST", "/api/v1/credentials/begin", `{"kind":"totp"}`, 200, "")), &made))
	var out struct {
		Codes []string `json:"recovery_codes"`
	}
	must(t, json.Unmarshal([]byte(v.want(t, "POST", "/api/v1/credentials", `{"kind":"totp","code":"`+auth.TOTP(made.Secret).Code(d.clock())+`"}`, 201, "")), &out))
	var in atomic.Int32
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			if status, _ := d.guest().ask("POST", "/api/v1/session", `{"email":"ana@example.com","password":"`+words+`","code":"`+out.Codes[0]+`"}`); status == 201 {
				in.Add(1)
			}
		})
	}
	all.Wait()
	if in.Load() != 1 {
		t.Errorf("got %d sign-ins with one recovery code, want 1", in.Load())
	}
}

// A readOnlyNode rejects edits, like a branch whose lease has expired.
type shut struct{ *desk }

func (shut) Commit(context.Context, crm.Request) (crm.Receipt, error) {
	return crm.Receipt{}, &crm.Error{Code: crm.CodeLeaseOver, Message: "lease expired"}
}

// A password with outdated hash parameters works even if the node cannot save a new hash.
func TestSignIn_ReadOnly(t *testing.T) {
	d := newDoor(t)
	salt := []byte("0123456789abcdef")
	text := base64.RawStdEncoding.EncodeToString
	hash := "$argon2id$v=19$m=64,t=1,p=1$" + text(salt) + "$" + text(argon2.IDKey([]byte("ladder quartz violin"), salt, 1, 64, 1, 32))
	d.mustCommit(crm.Request{Actor: "system", Intent: "test", Ops: []crm.Op{{Kind: crm.OpCreate, Entity: crm.EntityCredential, Record: crm.NewRecordID(d.clock().Add(time.Hour), rand.Reader), Cells: []crm.Input{
		{Field: crm.CredentialUser, Value: crm.TextValue(d.ana)}, {Field: crm.CredentialKind, Value: crm.ChoiceValue("password")}, {Field: crm.CredentialSecret, Value: crm.TextValue(hash)}}}}})
	sessions, err := auth.LoadSessions(d.dir, 30*time.Minute, 12*time.Hour)
	must(t, err)
	d.server.cfg.Accounts.Gate = identity.New(identity.Config{Node: shut{d.desk}, Sessions: sessions, Now: d.clock})
	d.guest().want(t, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"ladder quartz violin"}`, 201, "ana")
}

// An open change stream does not keep an idle session alive.
func TestSignIn_Listening(t *testing.T) {
	d := newDoor(t)
	v := d.guest()
	v.enter(t, "ana")
	r := httptest.NewRequest("GET", "https://lisbon.example.com/api/v1/changes", nil)
	r.AddCookie(&http.Cookie{Name: "__Host-session", Value: v.cookies["__Host-session"]})
	d.pass(20 * time.Minute)
	must(t, d.server.recheck(&route{allow: staff}, r))
	d.pass(10 * time.Minute)
	if err := d.server.recheck(&route{allow: staff}, r); crm.CodeOf(err) != crm.CodeUnauthorized {
		t.Errorf("after half an hour: %v", err)
	}
}
