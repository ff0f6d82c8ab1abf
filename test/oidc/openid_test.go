// Package oidc signs in at a real node by a real OpenID provider. It is a module of its own,
// so that the provider is no dependency of the product.
package oidc

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zitadel/oidc/v3/example/server/exampleop"
	"github.com/zitadel/oidc/v3/example/server/storage"

	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/test/testport"
)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// newProvider starts a provider that knows two people. It has verified the address of ana alone.
func newProvider(t *testing.T) (issuer string, users storage.UserStore) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "users.json")
	must(t, os.WriteFile(file, []byte(`{
		"77": {"ID": "77", "Username": "ana", "Password": "there", "Email": "ana@example.com", "EmailVerified": true},
		"78": {"ID": "78", "Username": "eve", "Password": "there", "Email": "rui@example.com"}}`), 0o600))
	users, err := storage.StoreFromFile(file)
	must(t, err)
	var provider http.Handler
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { provider.ServeHTTP(w, r) }))
	t.Cleanup(server.Close)
	slog.SetDefault(slog.New(slog.DiscardHandler)) // the provider tells of each request
	provider = exampleop.SetupServer(server.URL, storage.NewStorage(users), nil, false)
	return server.URL, users
}

// newNode starts a cluster of one master where ana and rui work, and returns its address.
func newNode(t *testing.T, issuer string) string {
	t.Helper()
	secret := filepath.Join(t.TempDir(), "client.secret")
	must(t, os.WriteFile(secret, []byte("client secret\n"), 0o600))
	s := config.Default()
	s.Dir = filepath.Join(t.TempDir(), "node")
	s.Listen = config.Addresses{Sync: "127.0.0.1:0", Raft: testport.Reserve(t), HTTP: "127.0.0.1:0"}
	s.Scrub.Every, s.RaftLog = 0, "memory"
	s.EgressAllow = []string{"127.0.0.1"}
	s.SignIn.OpenID = []config.OpenID{{Name: "test", Label: "Test", Issuer: issuer, ClientID: "tradepost", SecretFile: secret}}
	env := config.Env{Logger: slog.New(slog.DiscardHandler)}
	_, err := server.Init(t.Context(), server.InitOptions{Site: "hq", Settings: s}, env)
	must(t, err)
	n, err := server.Open(s, env)
	must(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		must(t, <-ended)
		must(t, n.Close())
	})
	at := "http://" + n.HTTPAddr()
	storage.RegisterClients(storage.WebClient("tradepost", "client secret", at+"/signin/openid/test/callback"))
	token, err := n.AdminToken()
	must(t, err)
	for _, name := range []string{"ana", "rui"} {
		body := fmt.Sprintf(`{"name":%q,"email":"%s@example.com"}`, name, name)
		for status := 0; status != http.StatusCreated; { // the master elects itself and makes the stock entities first
			r, err := http.NewRequestWithContext(t.Context(), "POST", at+"/api/v1/user", strings.NewReader(body))
			must(t, err)
			r.Header.Set("Authorization", "Bearer "+token)
			resp, err := http.DefaultClient.Do(r)
			must(t, err)
			answer, err := io.ReadAll(resp.Body)
			must(t, err)
			resp.Body.Close()
			if status = resp.StatusCode; status != http.StatusCreated && status != http.StatusNotFound && status != http.StatusServiceUnavailable {
				t.Fatalf("make %s: %d %s", name, status, answer)
			}
		}
	}
	return at
}

// A browser keeps cookies and remembers where the provider has sent it back.
type browser struct {
	*http.Client
	node     string
	callback string
}

func newBrowser(t *testing.T, node string) *browser {
	t.Helper()
	jar, err := cookiejar.New(nil)
	must(t, err)
	b := &browser{node: node}
	b.Client = &http.Client{Jar: jar, Timeout: time.Minute, CheckRedirect: func(r *http.Request, _ []*http.Request) error {
		if strings.Contains(r.URL.Path, "/callback") && r.URL.Host == strings.TrimPrefix(node, "http://") {
			b.callback = r.URL.String()
		}
		return nil
	}}
	return b
}

// enter signs in as somebody of the provider and returns where that leads.
func (b *browser) enter(t *testing.T, name string) *url.URL {
	t.Helper()
	page, err := b.Get(b.node + "/signin/openid/test?again=1")
	must(t, err)
	page.Body.Close()
	asked := page.Request.URL
	if !strings.HasSuffix(asked.Path, "/login/username") {
		t.Fatalf("not the provider's page: %s", asked)
	}
	end, err := b.PostForm(asked.String(), url.Values{"username": {name}, "password": {"there"}, "id": {asked.Query().Get("authRequestID")}})
	must(t, err)
	end.Body.Close()
	return end.Request.URL
}

// who returns the e-mail address of who is signed in, "" if nobody is.
func (b *browser) who(t *testing.T) string {
	t.Helper()
	resp, err := b.Get(b.node + "/api/v1/session")
	must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(t, err)
	var session struct {
		Actor, Way string
		Confirmed  time.Time
	}
	must(t, json.NewDecoder(bytes.NewReader(body)).Decode(&session))
	if session.Actor != "" && (session.Way != "openid test" || session.Confirmed.IsZero()) {
		t.Errorf("session: %s", body)
	}
	return session.Actor
}

func TestOpenID(t *testing.T) {
	issuer, users := newProvider(t)
	at := newNode(t, issuer)

	ana := newBrowser(t, at)
	if end := ana.enter(t, "ana"); end.Path != "/signin/account" || ana.who(t) != "ana@example.com" {
		t.Fatalf("ana came to %s as %q", end, ana.who(t))
	}

	// From now on her name at the provider counts, whatever address she has there.
	users.GetUserByID("77").Email = "rui@example.com"
	again := newBrowser(t, at)
	if again.enter(t, "ana"); again.who(t) != "ana@example.com" {
		t.Errorf("with another address she is %q", again.who(t))
	}

	// An address that was not verified is nobody's.
	eve := newBrowser(t, at)
	if end := eve.enter(t, "eve"); end.Query().Get("failed") == "" || eve.who(t) != "" {
		t.Errorf("eve came to %s as %q", end, eve.who(t))
	}

	// An answer is good once, in the browser that has asked, and to its own question.
	for name, b := range map[string]*browser{"again": again, "in another browser": newBrowser(t, at)} {
		resp, err := b.Get(again.callback)
		must(t, err)
		resp.Body.Close()
		if resp.Request.URL.Query().Get("failed") == "" {
			t.Errorf("the answer is taken %s: %s", name, resp.Request.URL)
		}
	}
	forged := newBrowser(t, at)
	page, err := forged.Get(at + "/signin/openid/test")
	must(t, err)
	page.Body.Close()
	resp, err := forged.Get(again.callback)
	must(t, err)
	resp.Body.Close()
	if resp.Request.URL.Query().Get("failed") == "" || forged.who(t) != "" {
		t.Errorf("the answer to another question is taken: %s", resp.Request.URL)
	}
}
