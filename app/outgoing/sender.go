// Package outgoing is the only path by which an organization's email reaches an SMTP server.
//
// An email to a customer is an activity: a user or [Queue] adds it to a timeline, and [Task] sends it. A [Notice] is an
// email without a readable record, such as an invitation. Campaigns send batches through a [Conn]. All of them share the
// choice of a [Sender], the Message-IDs that [Recognize] knows, the suppression list and the handling of rate limits.
//
// See docs/internals/design/0069-outgoing-email.md.
package outgoing

import (
	"cmp"
	"context"
	"errors"
	netmail "net/mail"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

// ErrNoServer means that a message from the company's address cannot be sent.
var ErrNoServer = app.Invalid("from", "head office has no mail server; an administrator can set it up under Settings > Outgoing email")

// A Sender is the address that an email comes from, and the server that sends it. For rate limits, the zero value stands
// for the company's server.
type Sender struct {
	From    netmail.Address
	ReplyTo string // for a message that has none; optional

	settings company.Mail
	box      *mailboxes.Mailbox // nil: the company's address
}

// CompanySender returns the company's own address. Like the other functions of this package, it needs a Reader that
// shows secret entities.
func CompanySender(rd *store.Reader, env app.Env) (Sender, error) {
	settings, err := company.MailOf(rd, env)
	return Sender{From: settings.From(), settings: settings}, err
}

// ChooseSender returns the mailbox with an address or, if that is empty, the company's address. Replies to the latter go to
// the actor, unless it is a mailbox too. The error has crm.CodeForbidden if the actor may not send from the address.
func ChooseSender(rd *store.Reader, env app.Env, actor, address string) (Sender, error) {
	s, settingsErr := CompanySender(rd, env)
	user, userErr := channel.FindByEmail(rd, catalog.User, actor)
	box, err := mailboxes.Find(rd, cmp.Or(address, s.From.Address))
	if err := cmp.Or(settingsErr, userErr, err); err != nil {
		return s, err
	}
	s.From.Name = cmp.Or(rd.Row(user).Text(field.Name), s.From.Name)
	switch {
	case address == "" && box == nil && user != nil:
		s.ReplyTo = actor
	case address == "" && (box == nil || len(box.Roles) == 0): // its roles also apply if the mailbox is not named
	case box == nil || !box.AllowsSender(actor, rd.Row(user).Value(field.Roles).Set()):
		return s, &crm.Error{
			Code: crm.CodeForbidden,
			Item: "from",
			Message: app.Truncate(cmp.Or(address, s.From.Address)) + " is not a mailbox that you can send from; " +
				"choose another sender, or connect the mailbox",
		}
	default:
		s.box, s.From = box, netmail.Address{Name: cmp.Or(box.Name, s.From.Name), Address: box.Address}
	}
	return s, nil
}

// SenderFor is [ChooseSender] for a message that was queued at any node. A branch can claim any actor, so a restricted
// mailbox also requires that the author can sign in there.
func SenderFor(rd *store.Reader, env app.Env, author access.Author, address string) (Sender, error) {
	s, err := ChooseSender(rd, env, author.Actor, address)
	if err != nil || s.box == nil || s.box.User == nil && len(s.box.Roles) == 0 {
		return s, err
	}
	if ok, err := author.IsPlausible(rd); !ok {
		const reason = "the message was queued at a site where its author cannot sign in; check it and send it again"
		return s, cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: "from", Message: reason}))
	}
	return s, nil
}

// SharedSender is like [SenderFor] for an email in the company's name: it does not name the author, and refuses a
// personal mailbox. The address may be the company's.
func SharedSender(rd *store.Reader, env app.Env, author access.Author, address string) (Sender, error) {
	own, err := CompanySender(rd, env)
	if err != nil {
		return own, err
	}
	if strings.EqualFold(address, own.From.Address) {
		address = ""
	}
	s, err := SenderFor(rd, env, author, address)
	switch {
	case err != nil || s.box == nil:
		return own, err
	case s.box.User != nil:
		const reason = "a personal mailbox cannot send a campaign; choose a shared mailbox or the company's address"
		return own, &crm.Error{Code: crm.CodeForbidden, Item: "from", Message: reason}
	}
	s.From.Name = cmp.Or(s.box.Name, own.From.Name)
	return s, nil
}

func (s Sender) hasOwnServer() bool { return s.box != nil && s.box.Connection().SMTP != "" }

// hasUsersServer reports whether a user chose the server, and so may read what it gets and decide what it answers.
func (s Sender) hasUsersServer() bool { return s.hasOwnServer() && s.box.User != nil }

// Ready returns an error with mail.CodeUnavailable if there is no server for the sender.
func (s Sender) Ready() error {
	if s.hasOwnServer() {
		return nil
	}
	return s.settings.Ready()
}

// account identifies the login to which a provider applies its limits. It is "" for the company's server.
func (s Sender) account() string {
	if server, user := s.settings.Account(); s.hasOwnServer() && (s.box.Connection().SMTP != server || s.box.Connection().User != user) {
		return s.box.Address
	}
	return ""
}

// server returns the mailbox's own SMTP server, or else the company's.
func (s Sender) server(ctx context.Context, a *app.App) (*mail.Sender, error) {
	if s.hasOwnServer() {
		login, err := s.box.Login(ctx, a)
		return mailboxes.SMTPServer(a.Env(), s.box.Connection(), login), err
	}
	return s.settings.Sender(ctx, a)
}

// A Conn is a session with the server of a Sender. It is not safe for concurrent use.
type Conn struct {
	smtp   *mail.Conn
	sender Sender
	app    *app.App
}

// Dial opens a session, which lasts until it is closed or ctx ends. Do not call it within a read.
func (s Sender) Dial(ctx context.Context, a *app.App) (*Conn, error) {
	box := s.signsInAs()
	if box == nil {
		return s.dial(ctx, a)
	}
	if err := box.CheckConnected(); err != nil {
		return nil, mailboxError{err}
	}
	c, err := s.dial(ctx, a)
	lasted := a.Now().Sub(cmp.Or(a.Env().Mail.Monitor.Outage(s.account()).Since, a.Now()))
	if problem := mailboxes.ProblemOf(err, lasted); err == nil || problem != "" && !mail.IsRateLimit(err) {
		box.SetProblem(ctx, a, crm.MailboxSendProblem, problem)
	}
	if err != nil {
		return nil, mailboxError{err}
	}
	return c, nil
}

// signsInAs returns the mailbox whose credentials the server gets, or nil.
func (s Sender) signsInAs() *mailboxes.Mailbox {
	if s.hasOwnServer() {
		return s.box
	}
	return s.settings.Mailbox()
}

func (s Sender) dial(ctx context.Context, a *app.App) (*Conn, error) {
	c := &Conn{sender: s, app: a}
	server, err := s.server(ctx, a)
	if err == nil {
		c.smtp, err = mail.Dial(ctx, server)
	}
	if err != nil {
		if ctx.Err() == nil && s.Ready() == nil {
			c.observe(err)
		}
		return nil, err
	}
	return c, nil
}

// Send transmits an email from the session's sender. mail.OutcomeOf classifies the error.
func (c *Conn) Send(m mail.Message) error {
	m.From, m.ReplyTo = c.sender.From.String(), cmp.Or(m.ReplyTo, c.sender.ReplyTo)
	err := c.smtp.Send(withoutDataURLs(m))
	if problem, ok := errors.AsType[*crm.Error](err); ok { // a spam filter may quote a link
		problem.Message = RedactLinks(problem.Message)
	}
	c.observe(err)
	return err
}

func (c *Conn) observe(err error) {
	c.app.Env().Mail.Monitor.Observe(c.sender.account(), c.app.Now(), err)
}

// Close ends the session.
func (c *Conn) Close() { c.smtp.Close() }

// CheckServer connects and signs in to a server that is not saved yet.
func CheckServer(ctx context.Context, server *mail.Sender) error {
	conn, err := mail.Dial(ctx, server)
	if err == nil {
		conn.Close()
	}
	return err
}
