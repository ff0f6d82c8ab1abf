package identity

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/egress"
)

// A Provider is an OpenID Connect identity provider.
type Provider struct {
	Name         string // used in URLs, such as "google"
	Label        string // text of the sign-in button
	Issuer       string // issuer URL, such as https://accounts.google.com
	ClientID     string
	ClientSecret string
	HTTP         *http.Client // for requests to the provider; see package egress

	mu   sync.Mutex
	oidc *oidc.Provider // discovered lazily, because the provider may be unreachable at startup
}

// maxIDTokenBytes bounds the nesting of a token's JSON and the size of its signature, which go-jose does not limit.
const maxIDTokenBytes = 32 << 10

// discover fetches and caches the provider's discovery document.
func (p *Provider) discover(ctx context.Context) (*oidc.Provider, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.oidc != nil {
		return p.oidc, nil
	}
	// The provider keeps this context to fetch signing keys after the request has ended.
	discovery, err := oidc.NewProvider(oidc.ClientContext(context.WithoutCancel(ctx), p.HTTP), p.Issuer)
	if crm.CodeOf(err) == egress.CodeRefused {
		message := "this node is not allowed to connect to " + p.Label + " because it is on a private network: " +
			"sign in with your password or passkey, or ask an administrator to add the network to egress_allow"
		return nil, &crm.Error{Code: egress.CodeRefused, Item: p.Name, Message: message, Err: err}
	}
	if err != nil {
		message := "this node cannot reach " + p.Label + ": sign in with your password or passkey, or try again later"
		return nil, &crm.Error{Code: crm.CodeUnavailable, Item: p.Name, Message: message, Err: err}
	}
	p.oidc = discovery
	return discovery, nil
}

func (p *Provider) config(discovery *oidc.Provider, origin string) oauth2.Config {
	return oauth2.Config{
		ClientID:     p.ClientID,
		ClientSecret: p.ClientSecret,
		Endpoint:     discovery.Endpoint(),
		RedirectURL:  origin + "/signin/openid/" + p.Name + "/callback",
		Scopes:       []string{oidc.ScopeOpenID, "email", "profile"},
	}
}

// Providers returns the configured OpenID providers.
func (a *Authenticator) Providers() []*Provider { return a.cfg.Providers }

func (a *Authenticator) provider(name string) (*Provider, error) {
	for _, p := range a.cfg.Providers {
		if p.Name == name {
			return p, nil
		}
	}
	return nil, &crm.Error{Code: crm.CodeNotFound, Item: name, Message: "no such OpenID provider is configured on this node"}
}

// An authRequest is an authorization request that is waiting for the provider's callback.
type authRequest struct{ provider, state, nonce, verifier string }

// BeginOpenID returns the URL of the provider's sign-in page and the secret to pass to FinishOpenID. If
// forceLogin is set, the provider must reauthenticate the user.
func (a *Authenticator) BeginOpenID(ctx context.Context, client Client, name string, forceLogin bool) (url, secret string, err error) {
	if err := checkThrottle(&a.flowStartThrottle, Subnet(client.Address), a.cfg.Now()); err != nil {
		return "", "", err
	}
	p, err := a.provider(name)
	if err != nil {
		return "", "", err
	}
	discovery, err := p.discover(ctx)
	if err != nil {
		return "", "", err
	}
	req := authRequest{name, rand.Text(), rand.Text(), oauth2.GenerateVerifier()}
	opts := []oauth2.AuthCodeOption{oidc.Nonce(req.nonce), oauth2.S256ChallengeOption(req.verifier)}
	if forceLogin {
		opts = append(opts, oauth2.SetAuthURLParam("prompt", "login"), oauth2.SetAuthURLParam("max_age", "0"))
	}
	config := p.config(discovery, client.Origin)
	secret, err = a.flows.begin(req, a.cfg.Now())
	return config.AuthCodeURL(req.state, opts...), secret, err
}

// FinishOpenID handles the provider's callback and creates a session. The first sign-in matches the user
// by verified email address. Later sign-ins match by the provider's subject identifier.
func (a *Authenticator) FinishOpenID(ctx context.Context, client Client, name, secret, state, code string) (result SignInResult, err error) {
	defer func() { a.countAttempt("openid", err) }()
	req, err := takeFlow[authRequest](&a.flows, secret, a.cfg.Now())
	if err != nil {
		return result, err
	}
	if req.provider != name || subtle.ConstantTimeCompare([]byte(req.state), []byte(state)) != 1 {
		return result, openIDError(nil)
	}
	p, err := a.provider(name)
	if err != nil {
		return result, err
	}
	claims, err := p.exchange(ctx, client, req, code, a.cfg.Now)
	if err != nil {
		return result, err
	}
	key := p.Issuer + " " + claims.Subject
	usr, _, err := a.findByCredential(ctx, "identity", key)
	if err != nil {
		return result, err
	}
	if usr.ID.IsZero() {
		if usr, err = a.linkIdentity(ctx, p, claims, key); err != nil {
			return SignInResult{User: usr}, err
		}
	}
	var authenticatedAt time.Time
	if claims.AuthTime > 0 {
		authenticatedAt = time.Unix(claims.AuthTime, 0)
	}
	return a.startSession(ctx, client, usr, "openid "+p.Name, authenticatedAt)
}

// claims are the ID token claims that this package uses.
type claims struct {
	Subject       string `json:"sub"`
	Email         string `json:"email"`
	EmailVerified bool   `json:"email_verified"`
	AuthTime      int64  `json:"auth_time"`
	Nonce         string `json:"nonce"`
}

// exchange exchanges an authorization code for verified claims.
func (p *Provider) exchange(ctx context.Context, client Client, req authRequest, code string, now func() time.Time) (c claims, err error) {
	discovery, err := p.discover(ctx)
	if err != nil {
		return c, err
	}
	ctx = oidc.ClientContext(ctx, p.HTTP)
	config := p.config(discovery, client.Origin)
	token, err := config.Exchange(ctx, code, oauth2.VerifierOption(req.verifier))
	if err != nil {
		return c, openIDError(err)
	}
	raw, _ := token.Extra("id_token").(string)
	if len(raw) > maxIDTokenBytes {
		return c, openIDError(errors.New("the ID token is too large"))
	}
	idToken, err := discovery.Verifier(&oidc.Config{ClientID: p.ClientID, Now: now}).Verify(ctx, raw)
	if err != nil || subtle.ConstantTimeCompare([]byte(idToken.Nonce), []byte(req.nonce)) != 1 {
		return c, openIDError(err)
	}
	if err := idToken.Claims(&c); err != nil {
		return c, openIDError(err)
	}
	if c.Email == "" { // some providers return it only from the UserInfo endpoint
		info, err := discovery.UserInfo(ctx, oauth2.StaticTokenSource(token))
		if err != nil || info.Subject != c.Subject {
			return c, openIDError(err)
		}
		c.Email, c.EmailVerified = info.Email, info.EmailVerified
	}
	return c, nil
}

// linkIdentity links the provider's subject to the user with the email address in the claims.
func (a *Authenticator) linkIdentity(ctx context.Context, p *Provider, c claims, key string) (usr User, err error) {
	if usr, err = a.findUser(ctx, c.Email, crm.RecordID{}); err != nil {
		return usr, err
	}
	alreadyLinked := false
	for _, cred := range usr.credentialsOfKind("identity") {
		alreadyLinked = alreadyLinked || strings.HasPrefix(cred.key, p.Issuer+" ")
	}
	switch {
	case !c.EmailVerified || usr.ID.IsZero():
		message := p.Label + " did not return the verified email address of an active user: contact an administrator"
		return User{}, &crm.Error{Code: crm.CodeUnauthorized, Item: p.Name, Message: message}
	case alreadyLinked: // the user is linked to a different subject, so the provider has reassigned the email address to someone else
		message := "your account is linked to a different identity at " + p.Label +
			": sign in with another method and unlink it first"
		return usr, &crm.Error{Code: crm.CodeUnauthorized, Item: p.Name, Message: message}
	}
	if err := a.checkSite(ctx, usr.ID); err != nil {
		return usr, err
	}
	change := a.newCredentialChange(usr.Email, "identity", usr)
	change.add(Credential{Kind: "identity", Name: p.Label, key: key})
	return usr, a.commit(ctx, change)
}

func openIDError(err error) error {
	const message = "the provider's response could not be verified for this sign-in request: start again"
	return &crm.Error{Code: crm.CodeUnauthorized, Item: "openid", Message: message, Err: err}
}
