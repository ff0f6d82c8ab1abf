package email

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

// The use cases that a branch forwards to a master. There, even an administrator manages only their own mailboxes.
var (
	// GetMailbox returns a mailbox that the caller manages, with its connection.
	GetMailbox = app.Forwarded[ByAddress, api.Mailbox]{Name: "mailbox.get", Audit: app.AuditDenials, Run: getMailbox}
	// CreateMailbox tests a connection and adds its mailbox. The error has [CodeConnection] if the test fails.
	CreateMailbox = app.Forwarded[api.MailboxInput, api.Mailbox]{Name: "mailbox.create", Audit: app.AuditAction, Run: createMailbox}
	// UpdateMailbox replaces the settings of a mailbox, and tests its connection if that has changed or is broken.
	UpdateMailbox = app.Forwarded[UpdateInput, api.Mailbox]{Name: "mailbox.update", Audit: app.AuditAction, Run: updateMailbox}
	// RemoveMailbox deletes a mailbox and its credentials. Its email stays on the timelines.
	RemoveMailbox = app.Forwarded[ByAddress, app.None]{Name: "mailbox.delete", Audit: app.AuditAction, Run: removeMailbox}
	// AuthorizeMailbox starts OAuth's authorization code flow. It changes nothing.
	AuthorizeMailbox = app.Forwarded[AuthorizeInput, api.MailboxRedirect]{Name: "mailbox.authorize", Audit: app.AuditDenials, Run: authorizeMailbox}
	// ConnectMailbox finishes that flow, and then is like CreateMailbox or UpdateMailbox.
	ConnectMailbox = app.Forwarded[api.MailboxGrant, api.Mailbox]{Name: "mailbox.connect", Audit: app.AuditAction, Run: connectMailbox}
	// ListProviders returns the registered providers.
	ListProviders = app.Forwarded[app.None, api.Items[api.MailProvider]]{Name: "mail_provider.list", Audit: app.AuditDenials, Run: listProviders}

	// ForwardedCalls lists them for [app.ServeForwarded].
	ForwardedCalls = []app.ForwardedCall{GetMailbox, CreateMailbox, UpdateMailbox, RemoveMailbox, AuthorizeMailbox, ConnectMailbox, ListProviders}
)

// managesOnlyOwn is true for everyone but an administrator at a master.
func managesOnlyOwn(ctx context.Context, c *app.Call) (bool, error) {
	restricted, err := c.App.IsRestricted(ctx, c.Actor)
	return restricted || c.AuthoredAt != 0 || !c.App.Env().Master, err
}

func getMailbox(ctx context.Context, c *app.Call, in ByAddress) (api.Mailbox, error) {
	return in.get(ctx, c)
}

func createMailbox(ctx context.Context, c *app.Call, in api.MailboxInput) (api.Mailbox, error) {
	return saveMailbox(ctx, c, in, false)
}

func updateMailbox(ctx context.Context, c *app.Call, in UpdateInput) (api.Mailbox, error) {
	if !strings.EqualFold(in.Body.Address, in.Address) {
		_, err := in.get(ctx, c)
		return api.Mailbox{}, cmp.Or(err, app.Invalid("address", "the address of a mailbox cannot change; connect another mailbox"))
	}
	return saveMailbox(ctx, c, in.Body, true)
}

func saveMailbox(ctx context.Context, c *app.Call, in api.MailboxInput, replace bool) (out api.Mailbox, err error) {
	ch, err := planChange(ctx, c, in, replace)
	if err != nil {
		return out, err
	}
	switch conn := ch.Connection; {
	case conn.Password != "":
		ch.setCredentials(conn.Password, "", c.AuthoredAt)
		err = ch.test(ctx, c.App.Env(), mail.Login{User: conn.User, Password: conn.Password})
	case ch.keepsCredentials(c):
		err = ch.retest(ctx, c.App)
	case conn.Provider != "":
		err = app.Invalid("authorization", "this needs a sign-in at the provider; use the Mailboxes page of the web app")
	default:
		err = app.Invalid("password", "enter the password; it is needed again to change a server or what the mailbox shares")
	}
	if err != nil {
		return out, err
	}
	return ch.commit(ctx, c)
}

// A change is a valid new mailbox, or new settings for an existing one.
type change struct {
	api.MailboxInput
	old             *mailbox     // nil for a new mailbox
	settings, state queue.Values // of its two records
}

func planChange(ctx context.Context, c *app.Call, in api.MailboxInput, replace bool) (ch change, err error) {
	ch = change{MailboxInput: in, state: queue.Values{}}
	at, ownAddress := ByAddress{in.Address}, c.Actor
	if replace {
		if err := at.edit(ctx, c, "", func(_ *store.Reader, _ *crm.Request, box *mailbox) error { ch.old = box; return nil }); err != nil {
			return ch, err
		}
		ownAddress, ch.Kind, ch.Visibility = ch.old.Address, cmp.Or(in.Kind, ch.old.Kind), cmp.Or(in.Visibility, ch.old.Visibility)
		ch.Owner = cmp.Or(in.Owner, ch.old.Owner)
	}
	if ch.settings, err = checkInput(ctx, c, &ch.MailboxInput, ownAddress); err != nil {
		return ch, err
	}
	if _, err := at.get(ctx, c); err == nil && !replace {
		return ch, &crm.Error{Code: crm.CodeExists, Item: "address", Message: ch.Address + " is already connected; change that mailbox instead"}
	}
	if ch.Kind == api.MailboxPersonal || ch.Connection.SMTP == "" {
		err = checkNotCompanyServer(ctx, c, ch.Address)
	}
	return ch, err
}

func checkNotCompanyServer(ctx context.Context, c *app.Call, address string) error {
	settings, err := company.ReadMail(ctx, c.App)
	if box := settings.Mailbox(); box != nil && strings.EqualFold(box.Address, address) {
		return app.Invalid("address", "the company sends its email through this mailbox; first change that under Settings > Outgoing email")
	}
	return err
}

// setCredentials takes a password and the branch that sent it, if any, or a refresh token and its issuer.
func (ch change) setCredentials(secret, tokenURL string, branch crm.NodeID) {
	ch.state[crm.MailboxSecret], ch.state[crm.MailboxTokenURL] = crm.TextValue(secret), crm.TextValue(tokenURL)
	ch.state[crm.MailboxBranch] = crm.IntegerValue(int64(branch))
}

// keepsCredentials reports whether the saved credentials may be used. They go to no other server, and make a personal
// mailbox share more only for its owner. A branch cannot prove that the caller is the owner.
func (ch change) keepsCredentials(c *app.Call) bool {
	old := ch.old
	destination := func(c api.MailConnection) [4]string { return [4]string{c.IMAP, c.SMTP, c.User, c.Provider} }
	if old == nil || destination(ch.Connection) != destination(old.Connection()) {
		return false
	}
	sharesMore := !old.IsOwner(ch.Owner) || old.Paused && !ch.Paused || ch.readsOtherEmail() ||
		ch.Visibility != old.Visibility && ch.Visibility != api.VisibilityPrivate
	return old.Kind != api.MailboxPersonal || old.IsOwner(c.Actor) && c.AuthoredAt == 0 || !sharesMore
}

func (ch change) readsOtherEmail() bool {
	was, now := ch.old.Connection(), ch.Connection
	return now.IMAP != was.IMAP || mailboxes.IMAPUser(ch.Address, now) != mailboxes.IMAPUser(ch.Address, was) ||
		now.Since != was.Since || !slices.Equal(now.Folders, was.Folders)
}

// retest tests a changed or broken connection with the saved credentials. A broken mailbox can still be paused.
func (ch change) retest(ctx context.Context, a *app.App) error {
	problem, _ := ch.old.Problem()
	if (problem == "" || ch.Paused) && bytes.Equal(queue.JSON(ch.Connection), queue.JSON(ch.old.Connection())) {
		return nil
	}
	login, err := ch.old.Login(ctx, a)
	if err != nil {
		return connectionError("password", err)
	}
	return ch.test(ctx, a.Env(), login)
}

func connectionError(item string, err error) error {
	reason := strings.TrimPrefix(channel.Describe(err), "the email was not sent: ")
	return &crm.Error{Code: CodeConnection, Item: item, Message: reason + "; the mailbox was not saved"}
}

// test signs in to the servers and lists the folders. If that works, the change clears the mailbox's problems.
func (ch change) test(ctx context.Context, env app.Env, login mail.Login) error {
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	server, err := mailboxes.DialIMAP(ctx, env, ch.Address, ch.Connection, login)
	if err != nil {
		return connectionError("imap", err)
	}
	defer server.Close()
	if _, err := server.Folders(ch.Connection.Folders); err != nil {
		return connectionError("folders", err)
	}
	if ch.Connection.SMTP != "" {
		if err := outgoing.CheckServer(ctx, mailboxes.SMTPServer(env, ch.Connection, login)); err != nil {
			return connectionError("smtp", err)
		}
	}
	ch.settings[crm.MailboxReceiveProblem], ch.settings[crm.MailboxSendProblem] = crm.Value{}, crm.Value{}
	return nil
}

func (ch change) commit(ctx context.Context, c *app.Call) (out api.Mailbox, err error) {
	ch.Connection.Password = ""
	ch.state[crm.MailboxConnection] = jsonValue(ch.Connection)
	if ch.old == nil {
		err = ch.create(ctx, c)
	} else {
		err = ByAddress{ch.Address}.edit(ctx, c, "mailbox.update", ch.update)
	}
	if err != nil {
		return out, err
	}
	return ByAddress{ch.Address}.get(ctx, c)
}

func (ch change) create(ctx context.Context, c *app.Call) error {
	id := c.App.NewID()
	ch.settings[crm.MailboxAddress] = crm.TextValue(ch.Address)
	return queue.EditCurrent(ctx, onBehalfOf(c, ch.Address), "mailbox.create", func(rd *store.Reader, req *crm.Request) error {
		req.Ops = append(req.Ops, ch.settings.Op(crm.OpCreate, crm.EntityMailbox, id),
			ch.state.Op(crm.OpCreate, crm.EntityMailboxState, mailboxes.StateID(id)))
		return queue.Activate(rd, req)
	})
}

func (ch change) update(rd *store.Reader, req *crm.Request, box *mailbox) error {
	if box.Record.ID != ch.old.Record.ID || !box.State.Value(crm.MailboxEdits).Equal(ch.old.State.Value(crm.MailboxEdits)) {
		return app.Invalid("address", "someone has just changed this mailbox; check its settings and try again") // it may have another secret
	}
	if ch.readsOtherEmail() {
		ch.state[crm.MailboxProgress] = box.rewound()
	}
	queue.Update(rd, req, box.Record, ch.settings)
	box.restart(rd, req, ch.state)
	return nil
}
