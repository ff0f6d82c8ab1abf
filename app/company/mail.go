package company

import (
	"cmp"
	"context"
	"encoding/json"
	"net"
	netmail "net/mail"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

// The records of the mail server have fixed IDs, so that there is only one.
var (
	mailServerID  = crm.RecordID{}.Derive("mail server")
	mailSecretsID = crm.RecordID{}.Derive("mail secrets")
)

var (
	errNoMailServer = &crm.Error{Code: mail.CodeUnavailable, Op: "send mail",
		Message: "email is not configured; an administrator can set it up under Settings > Outgoing email"}
	errMastersOnly = &crm.Error{Code: mail.CodeUnavailable, Op: "send mail",
		Message: "branches may not use the mail server; an administrator can allow it under Settings > Outgoing email"}
)

// Mail is a snapshot of how this node sends email. Read it for each use, so that changes apply at once.
type Mail struct {
	Language string // of the node's site, for recipients who have none; may be empty
	URLs     app.URLs

	env     app.Env
	company string             // the company's name; "" before setup
	server  api.MailServer     // the company's own; may be empty
	secrets *crm.Record        // nil if a server was never saved
	box     *mailboxes.Mailbox // at a master, the one that server names; may be nil
}

// ReadMail returns the current mail settings. Errors come from the read.
func ReadMail(ctx context.Context, a *app.App) (m Mail, err error) {
	_, err = a.TrustedNode(app.System).Read(ctx, app.Local, func(rd *store.Reader) (err error) {
		m, err = MailOf(rd, a.Env())
		return err
	})
	return m, err
}

// MailOf is like [ReadMail], within a read that shows secret entities.
func MailOf(rd *store.Reader, env app.Env) (Mail, error) {
	urls, err := app.URLsOf(rd, env)
	m := Mail{env: env, Language: rd.SiteLanguage(), URLs: urls}
	if err != nil {
		return m, err
	}
	if e, letterhead, err := defaultLetterhead(rd); err != nil {
		return m, err
	} else if letterhead != nil {
		m.company = e.TitleOf(letterhead)
	}
	rec, err := rd.Record(crm.EntityMailServer, mailServerID)
	if rec == nil || rec.Value(crm.MailServerSettings).IsNull() {
		return m, err
	}
	if m.secrets = rec; env.Master {
		m.secrets, err = rd.Record(crm.EntityMailSecrets, mailSecretsID)
	}
	if err = cmp.Or(err, json.Unmarshal([]byte(rec.Value(crm.MailServerSettings).Str()), &m.server)); err == nil && env.Master {
		m.box, err = useMailbox(rd, &m.server)
	}
	return m, err
}

// useMailbox returns the mailbox that s names, if the company can send through it, and copies its SMTP account to s.
func useMailbox(rd *store.Reader, s *api.MailServer) (*mailboxes.Mailbox, error) {
	box, err := mailboxes.Find(rd, s.Mailbox)
	if box == nil || err != nil || box.Kind == api.MailboxPersonal || box.Connection().SMTP == "" {
		return nil, err
	}
	s.Server, s.User = box.Connection().SMTP, box.Connection().User
	return box, nil
}

// Mailbox returns the mailbox through which the company sends, or nil.
func (m Mail) Mailbox() *mailboxes.Mailbox { return m.box }

// Account returns the company's own SMTP server as host:port, and its user. Both may be "".
func (m Mail) Account() (server, user string) { return m.server.Server, m.server.User }

func (m Mail) usesProvider() bool { return m.server.Server == "" && m.env.Mail.Provider != nil }

// Ready returns an error with mail.CodeUnavailable if this node has no mail server that it may use.
func (m Mail) Ready() error {
	switch {
	case m.usesProvider():
	case m.server.Server == "":
		return errNoMailServer
	case !m.env.Master && !m.server.Branches:
		return errMastersOnly
	}
	return nil
}

// CheckMail returns the error of [ReadMail] or [Mail.Ready].
func CheckMail(ctx context.Context, a *app.App) error {
	m, err := ReadMail(ctx, a)
	return cmp.Or(err, m.Ready())
}

// CheckLink returns the error of [ReadMail] or [Mail.LinkBase].
func CheckLink(ctx context.Context, a *app.App, kind mail.Kind) error {
	m, err := ReadMail(ctx, a)
	if err == nil {
		_, err = m.LinkBase(kind)
	}
	return err
}

// CanSendLink reports whether [CheckLink] succeeds. Errors come from the read.
func CanSendLink(ctx context.Context, a *app.App, kind mail.Kind) (bool, error) {
	err := CheckLink(ctx, a, kind)
	if crm.CodeOf(err) == mail.CodeUnavailable {
		return false, nil
	}
	return err == nil, err
}

// BranchesSend reports whether branches send their own scheduled reports. Otherwise the masters do.
func (m Mail) BranchesSend() bool {
	if m.env.Master {
		return m.server.Branches
	}
	return m.Ready() == nil
}

func (m Mail) settings() mail.Settings {
	if m.usesProvider() {
		return m.env.Mail.Provider.Settings
	}
	s := m.server
	host, _, _ := net.SplitHostPort(s.Server) // validated when it was saved
	return mail.Settings{Server: s.Server, From: s.From, Plain: mail.IsLoopback(host), FaxGateway: s.FaxGateway,
		DKIM: mail.DKIMSettings{Selector: s.DKIMSelector}}
}

// From returns the company's sender address, which is empty if there is no mail server.
func (m Mail) From() netmail.Address {
	from, err := netmail.ParseAddress(m.settings().From)
	if err != nil {
		return netmail.Address{}
	}
	if from.Name == "" || m.usesProvider() {
		from.Name = cmp.Or(m.company, from.Name)
	}
	return *from
}

// FaxAddress returns the gateway's address for the digits of a fax number, or "" if there is no gateway.
func (m Mail) FaxAddress(digits string) string { return new(m.settings()).FaxAddress(digits) }

// LinkBase returns the start of the link in an email, or an error if this node cannot send one that works.
func (m Mail) LinkBase(kind mail.Kind) (string, error) {
	base := m.URLs.Local()
	switch kind {
	case mail.SignIn: // the customer asked for it at this node, and their credentials are not replicated
		base = m.URLs.Node
	case mail.Welcome, mail.Consent:
		base = m.URLs.Public()
	}
	if err := m.Ready(); err != nil || base != "" || kind == mail.Report { // a report is attached
		return base, err
	}
	return "", &crm.Error{Code: mail.CodeUnavailable, Op: "send mail", Message: unknownURL}
}

const unknownURL = "this node does not know its address for links; start it with --url"

// secretFields returns the secrets by the field that stores each.
func secretFields(s *api.MailSecrets) map[crm.FieldID]*string {
	return map[crm.FieldID]*string{
		crm.MailServerPassword: &s.Password,
		crm.MailServerDKIMKey:  &s.DKIMKey,
	}
}

// secret decrypts a stored secret. It returns "" if there is none.
func (m Mail) secret(f crm.FieldID) (string, error) {
	if m.secrets == nil || m.secrets.Value(f).IsNull() {
		return "", nil
	}
	return m.env.Keys.Ring().Decrypt(m.secrets.Entity, f, m.secrets.Value(f))
}

// Locked reports whether this node must unlock or fetch its keys before it can decrypt the mail server's secrets.
func (m Mail) Locked() bool {
	for f := range secretFields(new(api.MailSecrets)) {
		if _, err := m.secret(f); err != nil {
			return m.env.Keys.Ring().Empty()
		}
	}
	return false
}

// Sender returns a client for the mail server. The error has mail.CodeUnavailable, or comes from saving a new refresh
// token. Do not call it within a read.
func (m Mail) Sender(ctx context.Context, a *app.App) (_ *mail.Sender, err error) {
	if err := m.Ready(); err != nil {
		return nil, err
	}
	var secrets api.MailSecrets
	for f, secret := range secretFields(&secrets) {
		if *secret, err = m.secret(f); err != nil {
			return nil, &crm.Error{Code: mail.CodeUnavailable, Op: "send mail", Err: err,
				Message: "this node cannot decrypt the mail server's password; unlock it, connect it to head office, or enter the password again"}
		}
	}
	return m.senderWith(ctx, a, secrets)
}

func (m Mail) senderWith(ctx context.Context, a *app.App, secrets api.MailSecrets) (_ *mail.Sender, err error) {
	s := &mail.Sender{Settings: m.settings(), AllowedNetworks: m.env.Mail.Networks}
	if s.From = new(m.From()).String(); m.usesProvider() {
		s.AllowedNetworks, s.FixedFrom = m.env.Mail.Provider.AllowedNetworks, true
		return s, nil
	}
	if s.Login = (mail.Login{User: m.server.User, Password: secrets.Password}); m.box != nil {
		if s.Login, err = m.box.Login(ctx, a); err != nil {
			return nil, err
		}
	}
	if secrets.DKIMKey != "" {
		s.DKIMKey, err = mail.ParseDKIMKey([]byte(secrets.DKIMKey))
	}
	return s, err
}

// Company returns the name by which emails refer to the company.
func (m Mail) Company() string {
	return cmp.Or(m.company, m.From().Name, mail.Domain(m.From().Address))
}
