package mailboxes

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailfetch"
	"github.com/tradepost-crm/tradepost/store"
)

// Connection returns the connection without its secrets.
func (box *Mailbox) Connection() (conn api.MailConnection) {
	_ = json.Unmarshal([]byte(box.State.Value(crm.MailboxConnection).Str()), &conn) // it was encoded from this type
	return conn
}

// Secret returns the password, or the refresh token if the connection has a provider.
func (box *Mailbox) Secret(env app.Env) (string, error) {
	return env.Keys.Ring().Decrypt(box.State.Entity, crm.MailboxSecret, box.State.Value(crm.MailboxSecret))
}

// Branch returns the branch node at which the mailbox's servers were entered, or 0.
func (box *Mailbox) Branch() crm.NodeID { return crm.NodeID(box.State.Value(crm.MailboxBranch).Int()) }

// reload returns the current mailbox. The error has mail.CodeUnavailable if a user has changed or removed it since it was
// loaded, so that new credentials never go to the old servers.
func (box *Mailbox) reload(rd *store.Reader) (*Mailbox, error) {
	current, err := Find(rd, box.Address)
	if err == nil && (current == nil || current.version() != box.version()) {
		err = errChanged
	}
	return current, err
}

var errChanged = &crm.Error{Code: mail.CodeUnavailable, Message: "the mailbox has just been changed"}

func (box *Mailbox) version() string {
	return fmt.Sprint(box.Record.ID, "/", box.State.Value(crm.MailboxEdits).Int())
}

// logins keeps concurrent jobs from using one refresh token twice, which a provider that rotates them may take for theft.
var logins singleflight.Group

const loginTimeout = 20 * time.Second

// Login returns a fresh login for the mailbox's servers. [ProblemOf] classifies the error. Do not call it within a read.
func (box *Mailbox) Login(ctx context.Context, a *app.App) (mail.Login, error) {
	login, err, _ := logins.Do(fmt.Sprintf("%p/%s", a, box.version()), func() (any, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), loginTimeout) // a new token must be saved
		defer cancel()
		return box.login(ctx, a)
	})
	return login.(mail.Login), err
}

func (box *Mailbox) login(ctx context.Context, a *app.App) (login mail.Login, err error) {
	conn := box.Connection()
	var current *Mailbox
	var provider *Provider
	err = queue.Read(ctx, SystemCall(a), func(rd *store.Reader) (err error) {
		if current, err = box.reload(rd); err != nil {
			return err
		}
		provider, err = FindProvider(rd, conn.Provider)
		return cmp.Or(err, box.CheckBranch(rd))
	})
	if err != nil {
		return login, err
	}
	secret, err := current.Secret(a.Env())
	switch {
	case err != nil || conn.Provider == "":
		return mail.Login{User: conn.User, Password: secret}, err
	case provider == nil || provider.TokenURL != box.State.Value(crm.MailboxTokenURL).Str():
		return login, disconnected("the provider's registration has changed")
	}
	token, err := provider.token(ctx, a.Env(), mail.Grant{RefreshToken: secret})
	if err != nil {
		return login, err
	}
	if token.RefreshToken != secret {
		err = current.replaceToken(ctx, a, token.RefreshToken)
	}
	return mail.Login{User: conn.User, AccessToken: token.AccessToken}, err
}

// CheckBranch refuses servers that were entered at a branch that has been removed, perhaps because it was stolen.
func (box *Mailbox) CheckBranch(rd *store.Reader) error {
	if box.Branch() == 0 {
		return nil
	}
	_, err := access.LimitOf(rd, box.Branch())
	if crm.CodeOf(err) == crm.CodeForbidden {
		return disconnected("the mailbox's servers were entered at a node that has been removed")
	}
	return err
}

// replaceToken saves a new refresh token, unless a user has replaced the credentials since box was loaded.
func (box *Mailbox) replaceToken(ctx context.Context, a *app.App, token string) error {
	return queue.EditCurrent(ctx, SystemCall(a), "mailbox.update", func(rd *store.Reader, req *crm.Request) error {
		current, err := Find(rd, box.Address)
		if current != nil && err == nil && current.State.Value(crm.MailboxSecret).Equal(box.State.Value(crm.MailboxSecret)) {
			current.Update(rd, req, queue.Values{crm.MailboxSecret: crm.TextValue(token)})
		}
		return err
	})
}

// IMAPUser returns the name under which IMAP opens a mailbox. With a provider, the connection's user may be a delegate.
func IMAPUser(address string, conn api.MailConnection) string {
	if conn.Provider != "" {
		return address
	}
	return conn.User
}

// DialIMAP opens the mailbox with an address. The session lasts until it is closed or ctx ends.
func DialIMAP(ctx context.Context, env app.Env, address string, conn api.MailConnection, login mail.Login) (*mailfetch.Session, error) {
	login.User = IMAPUser(address, conn)
	return mailfetch.Dial(ctx, mailfetch.Server{Address: conn.IMAP, Plain: conn.Plain, AllowedNetworks: env.EgressAllow}, login)
}

// Open is [DialIMAP] with the saved connection.
func (box *Mailbox) Open(ctx context.Context, a *app.App) (*mailfetch.Session, error) {
	login, err := box.Login(ctx, a)
	if err != nil {
		return nil, err
	}
	return DialIMAP(ctx, a.Env(), box.Address, box.Connection(), login)
}

// SMTPServer returns a Sender for a mailbox's own SMTP server. That server signs the email, because the company's DKIM
// key must not sign for a server that a user chose.
func SMTPServer(env app.Env, conn api.MailConnection, login mail.Login) *mail.Sender {
	return &mail.Sender{Settings: mail.Settings{Server: conn.SMTP, Plain: conn.Plain}, Login: login, AllowedNetworks: env.EgressAllow}
}
