package email

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"time"

	"golang.org/x/oauth2"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

const (
	authorizationTTL = 15 * time.Minute
	maxStateBytes    = 2500 // before encryption; providers limit the length of a URL
)

// An authorization is a sign-in at a provider that is in progress. It travels encrypted in OAuth's state parameter, so
// any master can finish it, and no node stores it.
type authorization struct {
	AuthorizeInput
	Caller   string // see callerKey
	Verifier string // of PKCE
	Expires  int64  // Unix seconds
}

// AuthorizeInput is the input of AuthorizeMailbox.
type AuthorizeInput struct {
	Mailbox api.MailboxAuthorization
	Origin  string // of the web app to which the browser returns
}

// callerKey identifies the user, their browser session and the branch.
func callerKey(c *app.Call) string { return fmt.Sprint(c.Actor, " ", c.Session, " ", c.AuthoredAt) }

// stateLocation selects a key that only masters have. Its field holds no other ciphertext.
var stateLocation = fieldcrypt.Location{Territory: crm.HeadOffice, Entity: crm.EntityMailProvider, Field: crm.MailProviderName}

func (z authorization) seal(a *app.App) (string, error) {
	text := queue.JSON(z)
	if len(text) > maxStateBytes {
		return "", app.Invalid("folders", "the settings are too long; connect the mailbox with fewer folders and roles, and then edit it")
	}
	v, err := a.Env().Keys.Ring().Encrypt(a.Env().Rand, a.Now(), stateLocation, false, string(text))
	if err != nil {
		return "", err
	}
	return base64.RawURLEncoding.EncodeToString(v.Encrypted()), nil
}

var errBadState = app.Invalid("state", "this request has expired or was started in another browser; connect the mailbox again")

func unseal(a *app.App, state string) (z authorization, err error) {
	sealed, err := base64.RawURLEncoding.DecodeString(state)
	if err != nil || len(sealed) == 0 {
		return z, errBadState
	}
	v := crm.EncryptedValue(sealed)
	if e, err := fieldcrypt.ParseEnvelope(v); err != nil || e.Territory != stateLocation.Territory { // branches have the other keys
		return z, errBadState
	}
	text, err := a.Env().Keys.Ring().Decrypt(stateLocation.Entity, stateLocation.Field, v)
	if err != nil || json.Unmarshal([]byte(text), &z) != nil || a.Now().Unix() > z.Expires {
		return z, errBadState
	}
	return z, nil
}

func authorizeMailbox(ctx context.Context, c *app.Call, in AuthorizeInput) (out api.MailboxRedirect, err error) {
	p, err := readProvider(ctx, c, in.Mailbox.Connection.Provider)
	if err != nil {
		return out, err
	}
	if nodeurl.Check(in.Origin) != nil {
		return out, app.Invalid("Host", "%q is not the address of a node", app.Truncate(in.Origin))
	}
	box := &in.Mailbox.MailboxInput
	box.Connection.Password = ""
	if p.SetServers(&box.Connection); box.Address != "" { // report a mistake before the user signs in
		if _, err := planChange(ctx, c, *box, in.Mailbox.Replace); err != nil {
			return out, err
		}
	}
	var account string // a delegate may sign in for a shared mailbox
	if cmp.Or(box.Kind, api.MailboxPersonal) == api.MailboxPersonal {
		account = box.Address
	}
	z := authorization{in, callerKey(c), oauth2.GenerateVerifier(), c.App.Now().Add(authorizationTTL).Unix()}
	state, err := z.seal(c.App)
	return api.MailboxRedirect{URL: p.AuthCodeURL(state, z.Verifier, account)}, err
}

// ReturnURL returns the page to which a master sends a browser that arrives at the redirect URI, where it may have no
// session. The grant is in the fragment, which stays out of logs.
func ReturnURL(a *app.App, grant api.MailboxGrant) (*url.URL, error) {
	z, err := unseal(a, grant.State)
	if err != nil {
		return nil, err
	}
	return url.Parse(z.Origin + "/app/admin/mailboxes#" + url.Values{"state": {grant.State}, "code": {grant.Code}}.Encode())
}

func connectMailbox(ctx context.Context, c *app.Call, grant api.MailboxGrant) (out api.Mailbox, err error) {
	z, err := unseal(c.App, grant.State)
	switch {
	case err != nil || z.Caller != callerKey(c):
		return out, errBadState
	case grant.Code == "":
		return out, app.Invalid("code", "the provider did not allow access; try again, or ask an administrator to approve the registration")
	}
	in := z.Mailbox.MailboxInput
	p, err := readProvider(ctx, c, in.Connection.Provider)
	if err != nil {
		return out, err
	}
	token, addresses, err := p.Exchange(ctx, c.App.Env(), grant.Code, z.Verifier)
	if err != nil {
		return out, connectionError("provider", err)
	}
	p.SetServers(&in.Connection)
	in.Address, in.Connection.User = cmp.Or(in.Address, addresses[0]), ""
	ch, err := planChange(ctx, c, in, z.Mailbox.Replace)
	switch {
	case err != nil:
		return out, err
	case slices.Contains(addresses, ch.Address):
	case p.Name == mailboxes.Microsoft && ch.Kind != api.MailboxPersonal: // its shared mailboxes have no sign-in of their own
		ch.Connection.User = addresses[len(addresses)-1]
	default:
		return out, app.Invalid("address", "you signed in as %s; connect again, and sign in as %s", app.Truncate(addresses[0]), ch.Address)
	}
	ch.setCredentials(token.RefreshToken, p.TokenURL, 0)
	if err := ch.test(ctx, c.App.Env(), mail.Login{User: ch.Connection.User, AccessToken: token.AccessToken}); err != nil {
		return out, err
	}
	return ch.commit(ctx, c)
}
