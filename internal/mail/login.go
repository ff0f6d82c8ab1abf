package mail

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"strings"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/tradepost-crm/tradepost/internal/egress"
)

// A Login authenticates with a mail server. It has a password, or an access token for XOAUTH2.
type Login struct{ User, Password, AccessToken string }

// A Grant obtains OAuth 2.0 tokens with its authorization code, or else its refresh token, or else the client's
// credentials.
type Grant struct {
	TokenURL     string
	ClientID     string
	ClientSecret string
	Scopes       []string
	RefreshToken string
	Code         string
	CodeVerifier string
	RedirectURL  string
}

// A TokenError is a provider's refusal to issue a token.
type TokenError struct {
	Status int    // HTTP
	Code   string // such as invalid_grant (RFC 6749 section 5.2); may be empty
}

func (e *TokenError) Error() string {
	return fmt.Sprintf("the OAuth provider answered %d %.40s", e.Status, e.Code)
}

// Token requests a token through package egress. The caller should keep its RefreshToken, which the provider may have
// replaced.
func (g Grant) Token(ctx context.Context, allowed []netip.Prefix) (token *oauth2.Token, err error) {
	client := egress.Client(allowed)
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse } // the body has the secret
	defer client.CloseIdleConnections()
	ctx = context.WithValue(ctx, oauth2.HTTPClient, client)
	config := oauth2.Config{ClientID: g.ClientID, ClientSecret: g.ClientSecret, RedirectURL: g.RedirectURL,
		Endpoint: oauth2.Endpoint{TokenURL: g.TokenURL, AuthStyle: oauth2.AuthStyleInParams}}
	switch {
	case g.Code != "":
		token, err = config.Exchange(ctx, g.Code, oauth2.VerifierOption(g.CodeVerifier))
	case g.RefreshToken != "":
		token, err = config.TokenSource(ctx, &oauth2.Token{RefreshToken: g.RefreshToken}).Token()
	default:
		credentials := &clientcredentials.Config{
			ClientID:     g.ClientID,
			ClientSecret: g.ClientSecret,
			TokenURL:     g.TokenURL,
			Scopes:       g.Scopes,
			AuthStyle:    oauth2.AuthStyleInParams,
		}
		token, err = credentials.Token(ctx)
	}
	// Any organization can name a URL, so the error must not show what an internal server answered.
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		return nil, &TokenError{Status: refused.Response.StatusCode, Code: refused.ErrorCode}
	}
	return token, err
}

// login returns s.Login, or else the login that the settings describe.
func (s *Sender) login() (Login, error) {
	if s.User == "" {
		return s.Login, nil
	}
	secret, err := readSecret(s.PasswordFile)
	return Login{User: s.User, Password: secret}, err
}

func readSecret(file string) (string, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return "", fmt.Errorf("read the password: %w", err)
	}
	return strings.TrimSpace(string(b)), nil
}
