package server_test

import (
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// A password set on the master works on a replica. Signing the user out on the master ends their session
// on the replica and revokes their existing token.
func TestSignIn_AcrossNodes(t *testing.T) { servertest.InVirtualTime(t, testSignInAcrossNodes) }

func testSignInAcrossNodes(t *testing.T) {
	hq, lisbon := newPair(t)
	ctx := t.Context()
	user, err := hq.Client.Records().Create(ctx, "user", api.Fields{"name": "Ana", "email": "ana@example.com", "roles": []string{"sales"}, "site": "lisbon"}, 0)
	must(t, err)
	must(t, hq.Client.Users().SetPassword(ctx, user.Item.ID, "gravel umbrella sonata"))

	jar, err := cookiejar.New(nil)
	must(t, err)
	browser := http.Client{Jar: jar}
	status := func(method, path, body string) int {
		t.Helper()
		r, err := http.NewRequestWithContext(ctx, method, lisbon.Client.BaseURL+path, strings.NewReader(body))
		must(t, err)
		resp, err := browser.Do(r)
		must(t, err)
		must(t, resp.Body.Close())
		return resp.StatusCode
	}
	laterUser, err := hq.Client.Records().Create(ctx, "user", api.Fields{"name": "Rui", "email": "rui@example.com", "roles": []string{"admin"}}, 0)
	must(t, err)
	servertest.Eventually(t, func() error { // once this later edit has replicated, so has the password
		_, _, err := lisbon.Client.Records().Get(ctx, "user", laterUser.Item.ID, client.ReadOptions{})
		return err
	})
	if got := status("POST", "/api/v1/session", `{"email":"ana@example.com","password":"gravel umbrella sonata"}`); got != http.StatusCreated {
		t.Fatalf("sign in at the branch: got status %d, want 201", got)
	}
	token, err := lisbon.Client.Users().CreateToken(ctx, "user", user.Item.ID)
	must(t, err)
	tokenClient := client.Client{BaseURL: lisbon.Client.BaseURL, Token: token.Token}
	if _, err := tokenClient.Schema().Get(ctx); err != nil || status("GET", "/api/v1/session", "") != http.StatusOK {
		t.Fatalf("the token or session was rejected before the sign-out: %v", err)
	}

	start := time.Now()
	must(t, hq.Client.Users().SignOut(ctx, user.Item.ID))
	servertest.Eventually(t, func() error {
		if got := status("GET", "/api/v1/session", ""); got != http.StatusUnauthorized {
			return fmt.Errorf("session at the branch: got status %d, want 401", got)
		}
		return nil
	})
	t.Logf("signed out at the branch after %v", time.Since(start))
	if _, err := tokenClient.Schema().Get(ctx); crm.CodeOf(err) != crm.CodeUnauthorized {
		t.Errorf("token issued before the sign-out: got %v, want unauthorized", err)
	}
	token, err = lisbon.Client.Users().CreateToken(ctx, "user", user.Item.ID)
	must(t, err)
	tokenClient.Token = token.Token
	_, err = tokenClient.Schema().Get(ctx)
	must(t, err)
}

// A new user who is given another user's former email address does not inherit that user's tokens.
func TestSignIn_ReusedEmailAddress(t *testing.T) {
	servertest.InVirtualTime(t, testSignInReusedEmailAddress)
}

func testSignInReusedEmailAddress(t *testing.T) {
	hq, ctx := servertest.NewMaster(t), t.Context()
	ana := api.Fields{"name": "Ana", "email": "ana@example.com", "roles": []string{"admin"}}
	var former client.EditResult
	servertest.Eventually(t, func() (err error) { former, err = hq.Client.Records().Create(ctx, "user", ana, 0); return err })
	token, err := hq.Client.Users().CreateToken(ctx, "user", former.Item.ID)
	must(t, err)
	tokenClient := &client.Client{BaseURL: hq.Client.BaseURL, Token: token.Token}
	_, err = tokenClient.Schema().Get(ctx)
	must(t, err)
	_, err = hq.Client.Records().Patch(ctx, "user", former.Item.ID, "", api.Fields{"email": "ana.reis@example.com"}, 0)
	must(t, err)
	successor, err := hq.Client.Records().Create(ctx, "user", ana, 0)
	must(t, err)
	if _, err := tokenClient.Schema().Get(ctx); crm.CodeOf(err) != crm.CodeUnauthorized {
		t.Errorf("token of the address's previous owner: got %v, want unauthorized", err)
	}
	token, err = hq.Client.Users().CreateToken(ctx, "user", successor.Item.ID)
	must(t, err)
	tokenClient.Token = token.Token
	_, err = tokenClient.Schema().Get(ctx)
	must(t, err)
}
