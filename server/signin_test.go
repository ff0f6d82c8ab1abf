package server

import (
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A password that was set at head office lets somebody in at a branch. Signed out at head
// office, he is out there, and so is his token of before.
func TestSignIn_AcrossNodes(t *testing.T) { inVirtualTime(t, testSignInAcrossNodes) }

func testSignInAcrossNodes(t *testing.T) {
	hq, lisbon := newPair(t)
	ctx := t.Context()
	made, err := hq.api.Create(ctx, "user", api.Fields{"name": "Ana", "email": "ana@example.com"}, 0)
	must(t, err)
	must(t, hq.api.SetPassword(ctx, made.Item.ID, "gravel umbrella sonata"))

	jar, err := cookiejar.New(nil)
	must(t, err)
	browser := http.Client{Jar: jar}
	status := func(method, path, body string) int {
		t.Helper()
		r, err := http.NewRequestWithContext(ctx, method, lisbon.api.BaseURL+path, strings.NewReader(body))
		must(t, err)
		resp, err := browser.Do(r)
		must(t, err)
		must(t, resp.Body.Close())
		return resp.StatusCode
	}
	after, err := hq.api.Create(ctx, "user", api.Fields{"name": "Rui", "email": "rui@example.com"}, 0)
	must(t, err)
	eventually(t, func() error { // the branch knows of what came after the password
		_, _, err := lisbon.api.Get(ctx, "user", after.Item.ID, client.Asked{})
		return err
	})
	if got := status("POST", "/api/v1/session", `{"email":"ana@example.com","password":"gravel umbrella sonata"}`); got != http.StatusCreated {
		t.Fatalf("sign in at the branch: %d", got)
	}
	token, err := lisbon.api.GiveToken(ctx, "user", made.Item.ID)
	must(t, err)
	byToken := client.Client{BaseURL: lisbon.api.BaseURL, Token: token.Token}
	if _, err := byToken.Schema(ctx); err != nil || status("GET", "/api/v1/session", "") != http.StatusOK {
		t.Fatalf("before the sign-out: %v", err)
	}

	begun := time.Now()
	must(t, hq.api.SignOut(ctx, made.Item.ID))
	eventually(t, func() error {
		if got := status("GET", "/api/v1/session", ""); got != http.StatusUnauthorized {
			return fmt.Errorf("the session at the branch: %d", got)
		}
		return nil
	})
	t.Logf("signed out at the branch after %v", time.Since(begun))
	if _, err := byToken.Schema(ctx); crm.CodeOf(err) != crm.CodeUnauthorized {
		t.Errorf("the token of before: %v", err)
	}
	token, err = lisbon.api.GiveToken(ctx, "user", made.Item.ID)
	must(t, err)
	byToken.Token = token.Token
	_, err = byToken.Schema(ctx)
	must(t, err)
}

// Who gets the e-mail address of somebody who has left does not get his tokens with it.
func TestSignIn_AddressOfBefore(t *testing.T) { inVirtualTime(t, testSignInAddressOfBefore) }

func testSignInAddressOfBefore(t *testing.T) {
	s := settings(t, filepath.Join(t.TempDir(), "hq"))
	_, err := Init(t.Context(), InitOptions{Settings: s, Site: "hq"}, quiet)
	must(t, err)
	hq, ctx := run(t, s), t.Context()
	ana := api.Fields{"name": "Ana", "email": "ana@example.com"}
	var left client.Edited
	eventually(t, func() (err error) { left, err = hq.api.Create(ctx, "user", ana, 0); return err })
	token, err := hq.api.GiveToken(ctx, "user", left.Item.ID)
	must(t, err)
	old := &client.Client{BaseURL: hq.api.BaseURL, Token: token.Token}
	_, err = old.Schema(ctx)
	must(t, err)
	_, err = hq.api.Patch(ctx, "user", left.Item.ID, "", api.Fields{"email": "ana.reis@example.com"}, 0)
	must(t, err)
	come, err := hq.api.Create(ctx, "user", ana, 0)
	must(t, err)
	if _, err := old.Schema(ctx); crm.CodeOf(err) != crm.CodeUnauthorized {
		t.Errorf("with the token of who has left: %v", err)
	}
	token, err = hq.api.GiveToken(ctx, "user", come.Item.ID)
	must(t, err)
	old.Token = token.Token
	_, err = old.Schema(ctx)
	must(t, err)
}
