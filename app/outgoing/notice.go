package outgoing

import (
	"cmp"
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
	"github.com/tradepost-crm/tradepost/store"
)

// A Notice is an email from the company's address that is on no timeline and in no folder of sent email, such as an
// invitation or a report. Its content exists only in memory.
type Notice struct {
	To   app.Recipient
	Kind mail.Kind         // a built-in text, which is translated
	Path string            // of the text's link
	Base string            // the start of that link, if not the default for the Kind
	Data mail.TemplateData // the company and the link are filled in, and so is an empty name

	Subject, HTML string // without a Kind: the content, in the recipient's language

	Attachments []mail.Attachment
}

func (n Notice) compose(settings company.Mail) (m mail.Message, err error) {
	n.To.Language = cmp.Or(n.To.Language, settings.Language)
	if n.Kind == "" {
		m = mail.Message{To: []string{n.To.Email}, Subject: n.Subject, Text: mailhtml.ToText(n.HTML)}
		m.HTML, err = mail.Layout(settings.Company(), n.To.Language, mailhtml.Sanitize(n.HTML))
	} else if n.Data.Link, err = settings.LinkBase(n.Kind); err == nil {
		n.Data.Company, n.Data.Name, n.Data.Link = settings.Company(), cmp.Or(n.Data.Name, n.To.Name), cmp.Or(n.Base, n.Data.Link)+n.Path
		m, err = mail.Compose(n.Kind, n.To.Email, n.Data, n.To.Language)
	}
	m.Attachments = n.Attachments
	return m, err
}

// prepare applies the suppression list, except to the links without which the recipient cannot sign in.
func (n Notice) prepare(ctx context.Context, a *app.App) (s Sender, m mail.Message, err error) {
	err = queue.Read(ctx, mailboxes.SystemCall(a), func(rd *store.Reader) error {
		if s, err = CompanySender(rd, a.Env()); err != nil || n.Kind == mail.PasswordReset || n.Kind == mail.SignIn {
			return err
		}
		return checkAllowed(rd, channel.Mailing{Address: n.To.Email})
	})
	if err == nil {
		m, err = n.compose(s.settings)
	}
	return s, m, err
}

// SendNow sends the notice from this node, which may be an offline branch. mail.OutcomeOf classifies the error.
func (n Notice) SendNow(ctx context.Context, a *app.App) error {
	s, m, err := n.prepare(ctx, a)
	if err != nil {
		return err
	}
	return s.sendUnrecorded(ctx, a, m, func() error { return nil })
}

// Send sends the notice of a job at most once, and ends the attempt. The job is retried or postponed if the email was
// certainly not sent, and must then compose it again. If payload is not nil, it is saved before the email is transmitted.
func (n Notice) Send(ctx context.Context, job *queue.Attempt, payload []byte) error {
	s, m, err := n.prepare(ctx, job.Call.App)
	if err == nil {
		err = s.SendOnce(ctx, job, []mail.Message{m}, payload)
	}
	r := s.JobResult(job, err)
	r.Also = func(rd *store.Reader, req *crm.Request) error {
		return SuppressRefused(rd, req, job.Call.App, m.To, err)
	}
	return job.End(ctx, r)
}

// SendOnce sends a job's emails, which have no record, and stops at the first error. The job's progress counts those that
// may have been transmitted, and a later attempt skips them. See [Notice.Send] for payload.
func (s Sender) SendOnce(ctx context.Context, job *queue.Attempt, messages []mail.Message, payload []byte) error {
	done := func() int { return cmp.Or(job.ToAPI().Progress, new(api.QueuedJobProgress)).Done }
	setDone := func(n int) error {
		return job.Checkpoint(ctx, queue.Result{Payload: payload, Progress: &api.QueuedJobProgress{Done: n, Total: len(messages)}})
	}
	if done() > 0 && done() == len(messages) { // an earlier attempt stopped before it saved its result
		return errAnswerLost
	}
	for i := done(); i < len(messages); i++ {
		switch err := s.sendUnrecorded(ctx, job.Call.App, messages[i], func() error { return setDone(i + 1) }); {
		case err == nil:
		case mail.MayBeDelivered(err):
			return errAnswerLost
		case done() > i:
			return cmp.Or(setDone(i), err)
		default:
			return err
		}
	}
	return nil
}

// sendUnrecorded connects first and calls claim last, so that few failures leave the outcome unknown.
func (s Sender) sendUnrecorded(ctx context.Context, a *app.App, m mail.Message, claim func() error) (err error) {
	if m.ID, err = newNoticeID(a, s, m.To[0]); err != nil {
		return err
	}
	conn, err := s.Dial(ctx, a)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := claim(); err != nil {
		return err
	}
	return conn.Send(m)
}

// SetMailServer is company.SetMailServer, with a test email through the server that is not saved yet.
func SetMailServer(ctx context.Context, c *app.Call, in api.MailServerInput) (api.MailServerStatus, error) {
	return company.SetMailServer(ctx, c, in, func(ctx context.Context, settings company.Mail, server *mail.Sender, to app.Recipient) error {
		m, err := Notice{To: to, Kind: mail.Test}.compose(settings)
		if err == nil {
			m.ID, err = newNoticeID(c.App, Sender{From: settings.From()}, to.Email)
		}
		if err != nil {
			return err
		}
		if err = mail.Send(ctx, server, m); err == nil {
			c.App.Env().Mail.Monitor.Observe(Sender{}.account(), c.App.Now(), nil)
		}
		return err
	})
}
