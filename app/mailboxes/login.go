package mailboxes

import (
	"context"
	"encoding/json"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

// Connection returns the connection without its secrets.
func (box *Mailbox) Connection() (conn api.MailConnection) {
	_ = json.Unmarshal([]byte(box.State.Value(crm.MailboxConnection).Str()), &conn) // ConnectionValues encoded it
	return conn
}

// ConnectionWithSecrets returns the connection with its decrypted secrets.
func (box *Mailbox) ConnectionWithSecrets(env app.Env) (conn api.MailConnection, err error) {
	conn = box.Connection()
	for f, secret := range SecretsOf(&conn) {
		if v := box.State.Value(f); !v.IsNull() {
			if *secret, err = env.Keys.Ring().Decrypt(box.State.Entity, f, v); err != nil {
				return conn, err
			}
		}
	}
	return conn, nil
}

// SecretsOf returns the secrets of a connection by the field that stores each.
func SecretsOf(conn *api.MailConnection) map[crm.FieldID]*string {
	if conn.OAuth == nil {
		return map[crm.FieldID]*string{crm.MailboxSecret: &conn.Password}
	}
	return map[crm.FieldID]*string{crm.MailboxSecret: &conn.OAuth.ClientSecret, crm.MailboxRefreshToken: &conn.OAuth.RefreshToken}
}

// ConnectionValues returns the values that store a connection.
func ConnectionValues(conn api.MailConnection) queue.Values {
	v := queue.Values{crm.MailboxRefreshToken: {}}
	for f, secret := range SecretsOf(&conn) {
		v[f] = crm.TextValue(*secret)
	}
	if conn.Password = ""; conn.OAuth != nil {
		conn.OAuth = &api.MailOAuth{TokenURL: conn.OAuth.TokenURL, ClientID: conn.OAuth.ClientID, Scopes: conn.OAuth.Scopes}
	}
	v[crm.MailboxConnection] = crm.TextValue(string(queue.JSON(conn)))
	return v
}

// Authorize returns the login for a connection. It updates the refresh token if the provider issues a new one.
func Authorize(ctx context.Context, env app.Env, conn *api.MailConnection) (login mail.Login, rotated bool, err error) {
	if conn.OAuth == nil {
		return mail.Login{User: conn.User, Password: conn.Password}, false, nil
	}
	token, err := mail.Grant(*conn.OAuth).Token(ctx, env.EgressAllow)
	if err != nil {
		return login, false, &crm.Error{Code: mail.CodeUnavailable, Item: "oauth", Message: "cannot get an access token: " + channel.Describe(err)}
	}
	if rotated = token.RefreshToken != "" && token.RefreshToken != conn.OAuth.RefreshToken; rotated {
		conn.OAuth.RefreshToken = token.RefreshToken
	}
	return mail.Login{User: conn.User, AccessToken: token.AccessToken}, rotated, nil
}

// Login returns a fresh login for the mailbox's servers.
func (box *Mailbox) Login(ctx context.Context, a *app.App) (mail.Login, error) {
	conn, err := box.ConnectionWithSecrets(a.Env())
	if err != nil {
		return mail.Login{}, err
	}
	login, rotated, err := Authorize(ctx, a.Env(), &conn)
	if !rotated {
		return login, err
	}
	err = queue.Edit(ctx, SystemCall(a), "mailbox.update", func(rd *store.Reader, req *crm.Request) error {
		box.Update(rd, req, queue.Values{crm.MailboxRefreshToken: crm.TextValue(conn.OAuth.RefreshToken)})
		return nil
	})
	if crm.CodeOf(err) == crm.CodeGuard { // a user has changed the mailbox, and their token counts
		err = nil
	}
	return login, err
}

// SMTPServer returns a Sender for a mailbox's own SMTP server. That server signs the email, because the company's DKIM
// key must not sign for a server that a user chose.
func SMTPServer(env app.Env, conn api.MailConnection, login mail.Login) *mail.Sender {
	return &mail.Sender{Settings: mail.Settings{Server: conn.SMTP, Plain: conn.Plain}, Login: login, AllowedNetworks: env.EgressAllow}
}
