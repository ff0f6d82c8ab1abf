// Package oauthserver is a strict OAuth 2.0 token endpoint for tests. It requires PKCE, and accepts each code and each
// refresh token once.
package oauthserver

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"testing"

	"golang.org/x/oauth2"

	"github.com/tradepost-crm/tradepost/client/api"
)

const clientID = "tradepost"

// A Server is safe for concurrent use.
type Server struct {
	url string

	mu     sync.Mutex
	secret string
	grants map[string]grant // by code or refresh token
}

type grant struct {
	account, accessToken string
	request              url.Values // nil for a refresh token
}

// New starts a server that stops when the test ends.
func New(t testing.TB) *Server {
	s := &Server{grants: map[string]grant{}}
	listener := httptest.NewServer(http.HandlerFunc(s.issue))
	t.Cleanup(listener.Close)
	s.url = listener.URL
	return s
}

// Register replaces the client secret, and returns a registration with the given mail servers.
func (s *Server) Register(imap, smtp string) (in api.MailProviderInput) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.secret = rand.Text()
	in.ClientID, in.ClientSecret, in.Tenant = clientID, s.secret, "example.com"
	in.Endpoints = &api.MailProviderEndpoints{AuthURL: s.url, TokenURL: s.url, IMAP: imap, SMTP: smtp}
	return in
}

// Allow answers an authorization URL as the user of an account would. The grant yields accessToken.
func (s *Server) Allow(t testing.TB, page api.MailboxRedirect, account, accessToken string) api.MailboxGrant {
	u, err := url.Parse(page.URL)
	if err != nil {
		t.Fatal(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	code := rand.Text()
	s.grants[code] = grant{account, accessToken, u.Query()}
	return api.MailboxGrant{State: u.Query().Get("state"), Code: code}
}

// Revoke revokes all grants.
func (s *Server) Revoke() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.grants)
}

func (s *Server) issue(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	key := r.FormValue("code") + r.FormValue("refresh_token")
	g, known := s.grants[key]
	matches := g.request.Get("code_challenge") == oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier")) &&
		g.request.Get("redirect_uri") == r.FormValue("redirect_uri")
	switch {
	case r.FormValue("client_id") != clientID || r.FormValue("client_secret") != s.secret:
		w.WriteHeader(http.StatusUnauthorized)
		fmt.Fprint(w, `{"error": "invalid_client"}`)
	case !known || g.request != nil && !matches:
		w.WriteHeader(http.StatusBadRequest)
		fmt.Fprint(w, `{"error": "invalid_grant"}`)
	default:
		next := rand.Text()
		delete(s.grants, key)
		s.grants[next] = grant{account: g.account, accessToken: g.accessToken}
		claims := fmt.Appendf(nil, `{"aud": %q, "email": %q, "email_verified": true}`, clientID, g.account)
		fmt.Fprintf(w, `{"access_token": %q, "refresh_token": %q, "id_token": "e30.%s."}`,
			g.accessToken, next, base64.RawURLEncoding.EncodeToString(claims))
	}
}
