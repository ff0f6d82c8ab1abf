package mailboxes

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"strings"

	"golang.org/x/oauth2"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

// The names of the providers.
const (
	Google    = "google"
	Microsoft = "microsoft"
)

// A Provider is the company's OAuth client at Google or Microsoft. Only masters have it.
type Provider struct {
	api.MailProvider
	api.MailProviderEndpoints // those in effect
	secret                    crm.Value
}

// ProviderID returns the ID of a provider's record.
func ProviderID(name string) crm.RecordID { return crm.RecordID{}.Derive("mail provider " + name) }

// FindProvider returns nil if no provider with the name is registered.
func FindProvider(rd *store.Reader, name string) (*Provider, error) {
	r, err := rd.Record(crm.EntityMailProvider, ProviderID(name))
	if r == nil || r.Value(crm.MailProviderSettings).IsNull() {
		return nil, err
	}
	p := &Provider{secret: r.Value(crm.MailProviderSecret)}
	err = json.Unmarshal([]byte(r.Value(crm.MailProviderSettings).Str()), &p.MailProvider)
	p.MailProviderEndpoints = *cmp.Or(p.Endpoints, publicEndpoints(name, p.Tenant))
	return p, err
}

func publicEndpoints(name, tenant string) *api.MailProviderEndpoints {
	if name == Google {
		return &api.MailProviderEndpoints{
			AuthURL:  "https://accounts.google.com/o/oauth2/v2/auth",
			TokenURL: "https://oauth2.googleapis.com/token",
			IMAP:     "imap.gmail.com:993",
			SMTP:     "smtp.gmail.com:587",
			Scope:    "openid email https://mail.google.com/",
		}
	}
	base := "https://login.microsoftonline.com/" + tenant + "/oauth2/v2.0/"
	return &api.MailProviderEndpoints{
		AuthURL:  base + "authorize",
		TokenURL: base + "token",
		IMAP:     "outlook.office365.com:993",
		SMTP:     "smtp.office365.com:587",
		Scope: "openid email profile offline_access " +
			"https://outlook.office.com/IMAP.AccessAsUser.All https://outlook.office.com/SMTP.Send",
	}
}

// SetServers makes conn use the provider's servers.
func (p *Provider) SetServers(conn *api.MailConnection) {
	conn.IMAP, conn.SMTP = p.IMAP, p.SMTP
	conn.Plain = cmp.Or(mail.CheckServer(p.IMAP, true), mail.CheckServer(p.SMTP, true)) == nil
}

// AuthCodeURL returns the page on which a user allows access. verifier is that of PKCE (RFC 7636). account is proposed
// for the sign-in, and may be "".
func (p *Provider) AuthCodeURL(state, verifier, account string) string {
	options := []oauth2.AuthCodeOption{oauth2.S256ChallengeOption(verifier)}
	if p.Name == Google { // it issues a refresh token only after its consent page
		options = append(options, oauth2.AccessTypeOffline, oauth2.SetAuthURLParam("prompt", "select_account consent"))
	} else if account == "" { // prompt=consent would fail where only an admin may consent
		options = append(options, oauth2.SetAuthURLParam("prompt", "select_account"))
	}
	if account != "" {
		options = append(options, oauth2.SetAuthURLParam("login_hint", account))
	}
	c := oauth2.Config{ClientID: p.ClientID, RedirectURL: p.RedirectURI, Scopes: strings.Fields(p.Scope),
		Endpoint: oauth2.Endpoint{AuthURL: p.AuthURL}}
	return c.AuthCodeURL(state, options...)
}

func (p *Provider) token(ctx context.Context, env app.Env, g mail.Grant) (_ *oauth2.Token, err error) {
	g.TokenURL, g.ClientID, g.RedirectURL = p.TokenURL, p.ClientID, p.RedirectURI
	if g.ClientSecret, err = env.Keys.Ring().Decrypt(crm.EntityMailProvider, crm.MailProviderSecret, p.secret); err != nil {
		return nil, err
	}
	token, err := g.Token(ctx, env.EgressAllow)
	if err != nil {
		return nil, &crm.Error{Code: mail.CodeUnavailable, Message: "cannot get an access token: " + channel.Describe(err), Err: err}
	}
	return token, nil
}

// Exchange redeems an authorization code, which must not be empty. It also returns the addresses of the account that
// signed in: at least one, in lowercase, and the main one first.
func (p *Provider) Exchange(ctx context.Context, env app.Env, code, verifier string) (*oauth2.Token, []string, error) {
	token, err := p.token(ctx, env, mail.Grant{Code: code, CodeVerifier: verifier})
	if err != nil {
		return nil, nil, err
	}
	idToken, _ := token.Extra("id_token").(string)
	addresses := p.addressesIn(idToken)
	if len(addresses) == 0 || token.RefreshToken == "" {
		return nil, nil, errors.New("the provider gave no verified address or no offline access; allow all that it asks for")
	}
	return token, addresses, nil
}

// addressesIn needs no signature check, because the token came straight from the token endpoint (OpenID Connect Core
// section 3.1.3.7). Microsoft marks no address as verified; the IMAP sign-in under that address is the proof.
func (p *Provider) addressesIn(idToken string) []string {
	var claims struct {
		Audience string `json:"aud"`
		Email    string `json:"email"`
		Verified bool   `json:"email_verified"`
		Username string `json:"preferred_username"`
	}
	parts := strings.Split(idToken, ".")
	if len(parts) != 3 {
		return nil
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || json.Unmarshal(payload, &claims) != nil || claims.Audience != p.ClientID || p.Name == Google && !claims.Verified {
		return nil
	}
	return strings.Fields(strings.ToLower(claims.Email + " " + claims.Username))
}
