package identity

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/egress"
)

// A Provider is an OpenID provider that vouches for people.
type Provider struct {
	Name         string // in addresses: google
	Label        string // on its button
	Issuer       string // https://accounts.google.com
	ClientID     string
	ClientSecret string
	HTTP         *http.Client // to call it; see package egress

	mu   sync.Mutex
	oidc *oidc.Provider // nil: not asked yet, as it may be out of reach when the node starts
}

// discover returns what the provider tells of itself.
func (p *Provider) discover(ctx context.Context) (*oidc.Provider, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.oidc != nil {
		return p.oidc, nil
	}
	// Its keys are fetched later, when this request has ended.
	known, err := oidc.NewProvider(oidc.ClientContext(context.WithoutCancel(ctx), p.HTTP), p.Issuer)
	if crm.CodeOf(err) == egress.CodeRefused {
		return nil, &crm.Error{Code: egress.CodeRefused, Item: p.Name, Message: "this node may not call " + p.Label + ", which is in a private network: sign in with your password or passkey; an administrator can name the network in egress_allow", Err: err}
	}
	if err != nil {
		return nil, &crm.Error{Code: crm.CodeUnavailable, Item: p.Name, Message: "this node does not reach " + p.Label + ": sign in with your password or passkey, or try again later", Err: err}
	}
	p.oidc = known
	return known, nil
}

func (p *Provider) config(known *oidc.Provider, origin string) oauth2.Config {
	return oauth2.Config{ClientID: p.ClientID, ClientSecret: p.ClientSecret, Endpoint: known.Endpoint(), RedirectURL: origin + "/signin/openid/" + p.Name + "/callback",
		Scopes: []string{oidc.ScopeOpenID, "email", "profile"}}
}

// Providers returns the providers that people can choose.
func (g *Gate) Providers() []*Provider { return g.cfg.Providers }

func (g *Gate) provider(name string) (*Provider, error) {
	for _, p := range g.cfg.Providers {
		if p.Name == name {
			return p, nil
		}
	}
	return nil, &crm.Error{Code: crm.CodeNotFound, Item: name, Message: "this node knows no such OpenID provider"}
}

// A question is what a provider was asked and waits for an answer.
type question struct{ provider, state, nonce, verifier string }

// BeginOpenID returns the page of a provider where somebody signs in, and what FinishOpenID is to be
// given. If again is set, he has to prove there anew who he is.
func (g *Gate) BeginOpenID(ctx context.Context, v Visitor, name string, again bool) (url, secret string, err error) {
	if err := throttled(&g.begins, Block(v.Address), g.cfg.Now()); err != nil {
		return "", "", err
	}
	p, err := g.provider(name)
	if err != nil {
		return "", "", err
	}
	known, err := p.discover(ctx)
	if err != nil {
		return "", "", err
	}
	q := question{name, rand.Text(), rand.Text(), oauth2.GenerateVerifier()}
	opts := []oauth2.AuthCodeOption{oidc.Nonce(q.nonce), oauth2.S256ChallengeOption(q.verifier)}
	if again {
		opts = append(opts, oauth2.SetAuthURLParam("prompt", "login"), oauth2.SetAuthURLParam("max_age", "0"))
	}
	config := p.config(known, v.Origin)
	secret, err = g.begun.begin(q, g.cfg.Now())
	return config.AuthCodeURL(q.state, opts...), secret, err
}

// FinishOpenID lets in whom the provider vouches for: at first by the e-mail address that it has
// verified, and from then on by its own name for him.
func (g *Gate) FinishOpenID(ctx context.Context, v Visitor, name, secret, state, code string) (e Entered, err error) {
	defer func() { g.count("openid", err) }()
	q, err := finish[question](&g.begun, secret, g.cfg.Now())
	if err != nil {
		return e, err
	}
	if q.provider != name || subtle.ConstantTimeCompare([]byte(q.state), []byte(state)) != 1 {
		return e, refusedOpenID(nil)
	}
	p, err := g.provider(name)
	if err != nil {
		return e, err
	}
	claims, err := p.exchange(ctx, v, q, code, g.cfg.Now)
	if err != nil {
		return e, err
	}
	key := p.Issuer + " " + claims.Subject
	who, _, err := g.owner(ctx, "identity", key)
	if err != nil {
		return e, err
	}
	if who.ID.IsZero() {
		if who, err = g.link(ctx, p, claims, key); err != nil {
			return Entered{Person: who}, err
		}
	}
	var confirmed time.Time
	if claims.AuthTime > 0 {
		confirmed = time.Unix(claims.AuthTime, 0)
	}
	return g.admit(v, who, "openid "+p.Name, confirmed)
}

// claims are what a provider says of somebody.
type claims struct {
	Subject       string `json:"sub"`
	Email         string `json:"email"`
	EmailVerified bool   `json:"email_verified"`
	AuthTime      int64  `json:"auth_time"`
	Nonce         string `json:"nonce"`
}

// exchange turns the code that the browser has brought into what the provider says.
func (p *Provider) exchange(ctx context.Context, v Visitor, q question, code string, now func() time.Time) (c claims, err error) {
	known, err := p.discover(ctx)
	if err != nil {
		return c, err
	}
	ctx = oidc.ClientContext(ctx, p.HTTP)
	config := p.config(known, v.Origin)
	token, err := config.Exchange(ctx, code, oauth2.VerifierOption(q.verifier))
	if err != nil {
		return c, refusedOpenID(err)
	}
	raw, _ := token.Extra("id_token").(string)
	said, err := known.Verifier(&oidc.Config{ClientID: p.ClientID, Now: now}).Verify(ctx, raw)
	if err != nil || subtle.ConstantTimeCompare([]byte(said.Nonce), []byte(q.nonce)) != 1 {
		return c, refusedOpenID(err)
	}
	if err := said.Claims(&c); err != nil {
		return c, refusedOpenID(err)
	}
	if c.Email == "" { // some tell it only when asked for it
		info, err := known.UserInfo(ctx, oauth2.StaticTokenSource(token))
		if err != nil || info.Subject != c.Subject {
			return c, refusedOpenID(err)
		}
		c.Email, c.EmailVerified = info.Email, info.EmailVerified
	}
	return c, nil
}

// link notes that what the provider calls claims.Subject is the user with that e-mail address.
func (g *Gate) link(ctx context.Context, p *Provider, c claims, key string) (who Person, err error) {
	if who, err = g.find(ctx, c.Email, crm.RecordID{}); err != nil {
		return who, err
	}
	linked := false
	for _, x := range who.of("identity") {
		linked = linked || strings.HasPrefix(x.key, p.Issuer+" ")
	}
	switch {
	case !c.EmailVerified || who.ID.IsZero():
		return Person{}, &crm.Error{Code: crm.CodeUnauthorized, Item: p.Name, Message: p.Label + " vouches for no e-mail address of somebody who works here: ask an administrator"}
	case linked: // whoever has the address there now is somebody else
		return who, &crm.Error{Code: crm.CodeUnauthorized, Item: p.Name, Message: "your account belongs to another identity at " + p.Label + ": sign in another way and remove that one first"}
	}
	change := g.change(who.Email, "identity", who.ID)
	change.add(Credential{Kind: "identity", Name: p.Label, key: key})
	return who, g.commit(ctx, change)
}

func refusedOpenID(err error) error {
	return &crm.Error{Code: crm.CodeUnauthorized, Item: "openid", Message: "the provider's answer is not to this question: begin again", Err: err}
}
