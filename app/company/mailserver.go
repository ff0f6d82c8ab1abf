package company

import (
	"cmp"
	"context"
	netmail "net/mail"
	"regexp"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

const testTimeout = 25 * time.Second

var dkimSelector = regexp.MustCompile(`^[\w.-]*$`)

// GetMailServer returns the settings for outgoing email. It reveals no secret, and nothing about a provider's server.
func GetMailServer(ctx context.Context, c *app.Call, _ app.None) (api.MailServerStatus, error) {
	m, err := ReadMail(ctx, c.App)
	return api.MailServerStatus{MailServer: m.server, URL: m.URLs.HeadOffice(), Provider: m.usesProvider()}, err
}

// A TestSender sends a test email with settings that are not saved yet.
type TestSender func(context.Context, Mail, *mail.Sender, app.Recipient) error

// SetMailServer replaces the company's SMTP server. If the input is invalid or its test email fails, the error has
// crm.CodeInvalid and the previous settings stay in effect.
func SetMailServer(ctx context.Context, c *app.Call, in api.MailServerInput, send TestSender) (out api.MailServerStatus, err error) {
	m, err := ReadMail(ctx, c.App)
	if err != nil {
		return out, err
	}
	if in.Server = strings.TrimSpace(in.Server); in.Server != "" && !strings.Contains(in.Server, ":") {
		in.Server += ":587"
	}
	err = queue.Read(ctx, c, func(rd *store.Reader) (err error) {
		m.box, err = useMailbox(rd, &in.MailServer)
		return err
	})
	if err != nil || in.Mailbox != "" && m.box == nil {
		return out, cmp.Or(err, app.Invalid("mailbox", "choose a shared or support mailbox that has its own SMTP server"))
	}
	if err := keepSecrets(m, &in); err != nil {
		return out, err
	}
	m.server = in.MailServer
	if err := cmp.Or(checkAddresses(m), checkSecrets(in)); err != nil {
		return out, err
	}
	if in.TestTo != "" {
		if err := sendTest(ctx, send, c.App, m, in.MailSecrets, app.Recipient{Email: in.TestTo, Name: in.TestTo, Language: c.Languages}); err != nil {
			return out, err
		}
	}
	return saveMailServer(ctx, c, m, in.MailSecrets)
}

// RemoveMailServer removes the company's SMTP server and its secrets.
func RemoveMailServer(ctx context.Context, c *app.Call, _ app.None) (api.MailServerStatus, error) {
	return saveMailServer(ctx, c, Mail{}, api.MailSecrets{})
}

// keepSecrets fills in the secrets that an update omits, unless that would send them to another server.
func keepSecrets(old Mail, in *api.MailServerInput) (err error) {
	sameLogin := in.Server == old.server.Server && in.User == old.server.User && in.Mailbox == ""
	keep := map[crm.FieldID]bool{
		crm.MailServerPassword: sameLogin,
		crm.MailServerDKIMKey:  in.DKIMSelector != "",
	}
	for f, secret := range secretFields(&in.MailSecrets) {
		if *secret == "" && keep[f] {
			if *secret, err = old.secret(f); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkAddresses(m Mail) error {
	s := m.server
	_, faxErr := netmail.ParseAddress(m.FaxAddress("1"))
	switch {
	case mail.CheckServer(s.Server, false) != nil || strings.ContainsAny(s.Server, "/@ "):
		return app.Invalid("server", "%q is not a server address such as smtp.example.com:587", app.Truncate(s.Server))
	case m.From().Address == "":
		return app.Invalid("from", "%q is not an email address", app.Truncate(s.From))
	case m.URLs.HeadOffice() == "":
		return app.Invalid("url", unknownURL)
	case s.FaxGateway != "" && (faxErr != nil || !strings.Contains(s.FaxGateway, "{number}")):
		return app.Invalid("fax_gateway", "enter an address such as %s", "{number}@fax.example.com")
	}
	return nil
}

func checkSecrets(in api.MailServerInput) error {
	_, keyErr := mail.ParseDKIMKey([]byte(in.DKIMKey))
	switch {
	case in.Mailbox != "" && (in.Branches || in.Password != ""):
		return app.Invalid("mailbox", "a mailbox has its own credentials, which branches never get; omit password and branches")
	case in.User == "" && in.Password != "":
		return app.Invalid("user", "enter the username for the mail server")
	case in.User != "" && in.Password+in.Mailbox == "":
		return app.Invalid("password", "enter the password; it is needed again after a change of the server or the username")
	case !dkimSelector.MatchString(in.DKIMSelector) || in.DKIMSelector == "" && in.DKIMKey != "":
		return app.Invalid("dkim_selector", "enter the selector of the public key in DNS, such as crm")
	case in.DKIMSelector != "" && keyErr != nil:
		return app.Invalid("dkim_key", "enter an RSA or Ed25519 private key in PEM format")
	}
	return nil
}

// sendTest returns an error that names the setting to correct.
func sendTest(ctx context.Context, send TestSender, a *app.App, m Mail, secrets api.MailSecrets, to app.Recipient) error {
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	sender, err := m.senderWith(ctx, a, secrets)
	if err != nil {
		return app.Invalid("mailbox", "the OAuth provider issued no token, so nothing was saved (%s)", app.ErrorOf(err).Message)
	}
	if err = send(ctx, m, sender, to); err == nil {
		return nil
	}
	switch reason := mail.Reason(err); {
	case crm.CodeOf(err) == crm.CodeInvalid:
		return app.Invalid("test_to", "%q is not an email address", app.Truncate(to.Email))
	case crm.CodeOf(err) == egress.CodeRefused:
		return app.Invalid("server", "this server is in a network that may not be used; enter a mail server with a public address")
	case mail.IsRateLimit(err):
		return app.Invalid("server", "the mail server's sending limit is reached, so nothing was saved; try again later (%s)", reason)
	case mail.IsLoginFailure(err):
		return app.Invalid("password", "the mail server refused the sign-in, so nothing was saved; check the username and the password (%s)", reason)
	case crm.CodeOf(err) == mail.CodeRefused:
		return app.Invalid("from", "the mail server rejected the test email, so nothing was saved; check the sender address and the username (%s)", reason)
	default:
		return app.Invalid("server", "the test email could not be sent, so nothing was saved; check the server and its port (%s)", reason)
	}
}

func saveMailServer(ctx context.Context, c *app.Call, m Mail, secrets api.MailSecrets) (api.MailServerStatus, error) {
	private := queue.Values{}
	shared := queue.Values{crm.MailServerSettings: {}}
	if m.server.Server != "" {
		shared[crm.MailServerSettings] = crm.TextValue(string(queue.JSON(m.server)))
	}
	private[crm.MailSecretsServer] = crm.TextValue(m.server.Server)
	for f, secret := range secretFields(&secrets) {
		if private[f], shared[f] = crm.TextValue(*secret), (crm.Value{}); m.server.Branches {
			shared[f] = private[f]
		}
	}
	err := queue.EditCurrent(ctx, c, "mail_server.update", func(rd *store.Reader, req *crm.Request) error {
		put := func(e crm.EntityID, id crm.RecordID, v queue.Values) error {
			rec, err := rd.Record(e, id)
			if rec == nil {
				req.Ops = append(req.Ops, v.Op(crm.OpCreate, e, id))
			} else {
				queue.Update(rd, req, rec, v)
			}
			return err
		}
		return cmp.Or(put(crm.EntityMailServer, mailServerID, shared), put(crm.EntityMailSecrets, mailSecretsID, private))
	})
	if err != nil {
		return api.MailServerStatus{}, err
	}
	return GetMailServer(ctx, c, app.None{})
}
