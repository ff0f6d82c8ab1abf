package server

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
)

// newStubbornProvider starts an OpenID provider that vouches for nobody.
func newStubbornProvider(t *testing.T) (issuer string) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/.well-known/openid-configuration" {
			http.Error(w, `{"error":"invalid_grant"}`, http.StatusBadRequest)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"issuer":%q,"authorization_endpoint":%[1]q,"token_endpoint":"%[1]s/token","jwks_uri":"%[1]s/keys"}`, issuer)
	}))
	t.Cleanup(server.Close)
	issuer = server.URL
	return issuer
}

// TestCanaries: what people and programs prove themselves with, and what is sealed, is in no log, no
// metric, no status, no answer to a mistake, and in no file that is not its place.
func TestCanaries(t *testing.T) {
	logs := keepLog(t)
	master, branch := newPair(t)
	ctx := t.Context()
	const password, mistyped, sealed, oauthSecret = "gravel umbrella sonata", "gravel umbrela sonata", "X7Q-55019-CANARY", "client-secret-of-the-canary"
	branch.stop()
	secret := filepath.Join(t.TempDir(), "client.secret")
	must(t, os.WriteFile(secret, []byte(oauthSecret+"\n"), 0o600))
	set := branch.set
	set.EgressAllow = []string{"127.0.0.1"}
	set.SignIn.OpenID = []config.OpenID{{Name: "there", Issuer: newStubbornProvider(t), ClientID: "tradepost", SecretFile: secret}}
	branch = run(t, set)

	var told bytes.Buffer // what nobody should find a secret in
	jar, err := cookiejar.New(nil)
	must(t, err)
	browser := http.Client{Jar: jar, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	ask := func(status int, method, path, body, token string) *http.Response {
		t.Helper()
		r, err := http.NewRequestWithContext(ctx, method, branch.api.BaseURL+path, strings.NewReader(body))
		must(t, err)
		if body != "" {
			r.Header.Set("Content-Type", "application/json")
		}
		if token != "" {
			r.Header.Set("Authorization", "Bearer "+token)
		}
		resp, err := browser.Do(r)
		must(t, err)
		text, err := io.ReadAll(resp.Body)
		must(t, err)
		must(t, resp.Body.Close())
		if resp.StatusCode != status {
			t.Fatalf("%s %s: %d %s, want %d", method, path, resp.StatusCode, text, status)
		}
		if status >= 400 || path == "/metrics" || path == "/api/v1/status" {
			fmt.Fprintf(&told, "%s %s: %v %s\n", method, path, resp.Header, text)
		}
		resp.Body = io.NopCloser(bytes.NewReader(text))
		return resp
	}

	made, err := master.api.Create(ctx, "user", api.Fields{"name": "Ana", "email": "ana@example.com", "roles": []string{"sales"}, "site": "lisbon"}, 0)
	must(t, err)
	eventually(t, func() error {
		_, _, err := branch.api.Get(ctx, "user", made.Item.ID, client.Asked{})
		return err
	})
	must(t, branch.api.SetPassword(ctx, made.Item.ID, password))
	invited, err := branch.api.Create(ctx, "user", api.Fields{"name": "Rui", "email": "rui@example.com", "site": "lisbon"}, 0)
	must(t, err)
	invitation, err := branch.api.Invite(ctx, invited.Item.ID, false, false)
	must(t, err)
	_, link, _ := strings.Cut(invitation.Path, "=")
	given, err := branch.api.GiveToken(ctx, "user", made.Item.ID)
	must(t, err)
	_, err = master.api.Create(ctx, "site", api.Fields{"name": "porto", "territories": []string{"iberia"}, "home_territory": "iberia"}, 0)
	must(t, err)
	joining, err := master.api.CreateToken(ctx, "porto", "replica", time.Hour)
	must(t, err)
	join, err := auth.ParseJoinString(joining.Token)
	must(t, err)
	bearer, err := auth.NewBearer(master.env.WithDefaults().Rand)
	must(t, err)
	hash, now := auth.HashBearer(bearer), time.Now().UTC()
	_, err = master.api.Create(ctx, "connector", api.Fields{"name": "erp", "roles": []string{"manager"}, "token_hash": hex.EncodeToString(hash[:]), "started": now, "until": now.AddDate(0, 0, 90)}, 0)
	must(t, err)
	eventually(t, func() error {
		_, _, err := (&client.Client{BaseURL: branch.api.BaseURL, Token: bearer}).Page(ctx, "account", client.Query{})
		return err
	})
	eventually(t, func() error {
		_, err := branch.api.Create(ctx, "contact", api.Fields{"last_name": "Silva", "national_id": sealed}, 0)
		return err
	})

	ask(201, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"`+password+`"}`, "")
	var totp api.PicturedTOTP
	must(t, json.NewDecoder(ask(200, "POST", "/api/v1/credentials/begin", `{"kind":"totp"}`, "").Body).Decode(&totp))
	ask(400, "POST", "/api/v1/credentials", `{"kind":"totp","code":"000000"}`, "")
	ask(201, "POST", "/api/v1/credentials", `{"kind":"totp","code":"`+auth.TOTP(totp.Secret).Code(time.Now())+`"}`, "")
	at, err := url.Parse(branch.api.BaseURL)
	must(t, err)
	session := jar.Cookies(at)[0].Value

	// What people get wrong.
	ask(401, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"`+mistyped+`"}`, "")
	ask(401, "POST", "/api/v1/session", `{"email":"`+password+`","password":"ana@example.com"}`, "")
	ask(401, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"`+password+`"}`, "") // no code
	ask(400, "POST", "/api/v1/session", `{"email":"ana@example.com","password":["`+password+`"]}`, "")
	ask(400, "POST", "/api/v1/session", `{"email":"ana@example.com","password":"`+password+`"`, "")
	ask(400, "POST", "/api/v1/session", `{"invitation":["`+link+`"]}`, "")
	ask(400, "POST", "/api/v1/contact", `{"national_id":["`+sealed+`"],"last_name":"Silva"}`, branch.api.Token)
	ask(422, "POST", "/api/v1/contact", `{"national_id":"`+sealed+`"}`, branch.api.Token)
	for _, token := range []string{given.Token, bearer, branch.api.Token, session} {
		ask(401, "GET", "/api/v1/account", "", token+"x")
		ask(401, "GET", "/api/v1/account", "", "Bearer "+token)
	}
	question, err := ask(303, "GET", "/signin/openid/there", "", "").Location()
	must(t, err)
	ask(303, "GET", "/signin/openid/there/callback?code=1&state="+question.Query().Get("state"), "", "")

	ask(200, "GET", "/metrics", "", branch.api.Token)
	ask(200, "GET", "/api/v1/status", "", branch.api.Token)
	must(t, os.WriteFile(filepath.Join(logs, "told"), told.Bytes(), 0o600))
	eventually(t, func() error { // the masters have all of it
		var s api.Status
		if err := branch.api.Status(ctx, &s); err != nil || s.Outbox.Entries > 0 {
			return fmt.Errorf("%d edits wait, %v", s.Outbox.Entries, err)
		}
		return nil
	})
	branch.stop()
	master.stop()

	for _, dir := range []string{logs, master.set.Dir, branch.set.Dir} {
		nowhere(t, dir, password, mistyped, sealed, oauthSecret, link, given.Token, bearer, session, joining.Token, hex.EncodeToString(join.Token.Secret[:]))
	}
	nowhere(t, logs, totp.Secret, branch.api.Token)
	for _, dir := range []string{master.set.Dir, branch.set.Dir} {
		nowhere(t, filepath.Join(dir, "audit"), totp.Secret, branch.api.Token) // the first is in the databases: see docs/sign-in.md
	}
}
