package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestSetup_LinkWorksOnce(t *testing.T) {
	t.Parallel()
	s := &signInServer{permissionMatrix: newRBACServer(t)}
	first := s.server.Config().Accounts.Setup
	browser := s.webClient()
	use := func(link, email, password string, status int, text string) {
		t.Helper()
		_, secret, _ := strings.Cut(link, "=")
		body := fmt.Sprintf(`{"secret":%q,"name":"Rui Alves","email":%q,"password":%q}`, secret, email, password)
		browser.want(t, "POST", "/api/v1/session/setup", body, status, text)
	}
	use("", "rui@example.com", testPassword, 401, "incomplete")
	expired, _ := first.NewLink()
	s.advance(24 * time.Hour)
	use(expired, "rui@example.com", testPassword, 401, "expired")
	link, _ := first.NewLink()
	use(expired, "rui@example.com", testPassword, 401, "expired")
	use(link, "rui@example.com", "short", 400, "password")
	use(link, "rui", testPassword, 400, "email")
	use(link, "rui@example.com", testPassword, 204, "")
	use(link, "eve@example.com", testPassword, 401, "sign in instead")
	browser.signIn(t, "rui")
	browser.want(t, "GET", "/api/v1/session", "", 200, "administer")
}

func TestPasswordReset(t *testing.T) {
	t.Parallel()
	s := newSignInServer(t)
	request := func(user string, status int) {
		t.Helper()
		s.webClient().want(t, "POST", "/api/v1/session/password-reset", `{"email":"`+user+`@example.com"}`, status, "")
	}
	request("ana", 503)
	sink := s.enableMail(t)
	s.do(t, "system", "POST", "/api/v1/letterhead", `{"name":"Lisbon branch","site":"lisbon"}`, 201)
	s.do(t, "system", "POST", "/api/v1/letterhead", `{"name":"Harbor Tools"}`, 201)
	s.do(t, "system", "POST", "/api/v1/user", `{"name":"Eva","email":"passwordless@example.com","site":"lisbon"}`, 201)
	// Requests are handled in order, so the next email shows that those before it sent none.
	reset := func(user string) (signIn string) {
		t.Helper()
		request(user, 204)
		email := sink.Next(t)
		if email.To != user+"@example.com" || email.Subject != "Reset your Harbor Tools password" {
			t.Fatalf("got %+v, want a password reset for %s from Harbor Tools", email, user)
		}
		return fmt.Sprintf(`{"invitation":%q,"password":"ladder quartz violin"}`, linkSecret.FindStringSubmatch(email.Text)[1])
	}
	request("unknown", 204)
	request("passwordless", 204)
	expired := reset("ana")
	s.advance(time.Hour)
	s.webClient().want(t, "POST", "/api/v1/session", expired, 401, "expired")

	reset("ana")
	replaced, latest := reset("ana"), reset("ana")
	request("ana", 204) // throttled
	reset("rui")
	before := s.webClient()
	before.signIn(t, "ana")
	s.webClient().want(t, "POST", "/api/v1/session", replaced, 401, "expired")
	s.webClient().want(t, "POST", "/api/v1/session", latest, 201, "ana@example.com")
	s.webClient().want(t, "POST", "/api/v1/session", latest, 401, "already used")
	before.want(t, "GET", "/api/v1/session", "", 401, "")
}
