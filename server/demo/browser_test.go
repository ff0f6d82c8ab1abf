package demo

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo/sample"
)

func TestSignInLinks_RequireLoopbackAddress(t *testing.T) {
	o := Options{Masters: 1, Sites: 1, SignInLinks: true, Configure: func(s *config.Settings) { s.Listen.HTTP, s.BehindProxy = "0.0.0.0:0", true }}
	c, err := New(t.Context(), o, config.Env{Logger: slog.New(slog.DiscardHandler)})
	if err == nil {
		c.Close()
	}
	if crm.CodeOf(err) != crm.CodeInvalid || !strings.Contains(err.Error(), "loopback") {
		t.Errorf("error %v, want one about loopback", err)
	}
}

func TestSignInLinks_WorkAtTwoNodesAndOffline(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster in real time")
	}
	c, err := New(t.Context(), Options{Masters: 1, Sites: 1, Accounts: 5, SignInLinks: true, Mail: true}, config.Env{Logger: slog.New(slog.DiscardHandler)})
	noError(t, err)
	defer func() { noError(t, c.Close()) }()
	jar, err := cookiejar.New(nil)
	noError(t, err)
	browser := &http.Client{Jar: jar, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	defer browser.CloseIdleConnections()
	want := func(method, url, body string, status int, text string) {
		t.Helper()
		req, err := http.NewRequest(method, url, strings.NewReader(body))
		noError(t, err)
		req.Header.Set("Content-Type", "application/json")
		resp, err := browser.Do(req)
		noError(t, err)
		defer resp.Body.Close()
		got, err := io.ReadAll(resp.Body)
		noError(t, err)
		if resp.StatusCode != status || !strings.Contains(string(got), text) {
			t.Fatalf("%s %s: %d %s, want %d with %q", method, url, resp.StatusCode, got, status, text)
		}
	}
	branch, master := c.Branches()[0], c.Masters()[0]
	want("GET", branch.URL()+"/demo/mail", "", 401, "")
	want("GET", branch.signInLink(sample.Salesperson), "", 302, "/app/")
	want("GET", master.signInLink(sample.Admin), "", 302, "/app/")
	want("GET", branch.URL()+"/api/v1/session", "", 200, sample.Salesperson.Email)
	want("GET", master.URL()+"/api/v1/session", "", 200, sample.Admin.Email)
	want("GET", branch.URL()+"/demo/mail", "", 302, c.mail.URL)
	want("GET", master.URL()+"/demo/wan", "", 404, "")

	want("GET", branch.URL()+"/demo/wan", "", 200, `"online":true`)
	want("PUT", branch.URL()+"/demo/wan", `{"online":false}`, 204, "")
	want("GET", branch.signInLink(sample.Salesperson), "", 302, "/app/")
	want("GET", branch.URL()+"/demo/wan", "", 200, `"online":false`)
	for _, state := range []string{`"satellite":true`, `"satellite":false`} {
		want("PUT", branch.URL()+"/demo/wan", "{"+state+"}", 204, "")
		want("GET", branch.URL()+"/demo/wan", "", 200, `"online":false,`+state)
	}
	want("PUT", branch.URL()+"/demo/wan", `{"online":true}`, 204, "")
	want("GET", branch.URL()+"/demo/wan", "", 200, `"online":true`)

	for _, tc := range []struct {
		registration contextRegistration
		want         string
	}{
		{contextRegistration{}, "export TRADEPOST_ADDR=" + branch.URL()},
		{contextRegistration{added: console{Cluster: c}.nodeContexts(), changedCurrent: true}, "  tradepost wan cut sydney\n"},
		{contextRegistration{added: console{Cluster: c}.nodeContexts(), prefix: "demo-"}, "  tradepost --context demo-sydney wan cut sydney\n"},
	} {
		var banner strings.Builder
		console{c, &banner}.writeBanner(tc.registration)
		if !strings.Contains(banner.String(), tc.want) {
			t.Errorf("the banner lacks %q:\n%s", tc.want, &banner)
		}
	}
}
