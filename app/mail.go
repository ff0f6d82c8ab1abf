package app

import (
	"context"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

// A Mailer sends the node's email. The zero value sends none.
type Mailer struct {
	Sender  *mail.Sender // nil: no server is configured
	Company string       // company name shown in emails
	BaseURL string       // the node's public base URL for links, such as https://lisbon.example.com
}

// A Recipient is the addressee of an email.
type Recipient struct{ Email, Name, Language string }

// RecipientOf returns the recipient for a user or contact record.
func RecipientOf(e *crm.Entity, r *crm.Record) Recipient {
	text := func(name string) string {
		if f := e.Field(name); f != nil {
			return r.Value(f.ID).Str()
		}
		return ""
	}
	return Recipient{text("email"), e.TitleOf(r), text("locale")}
}

// Ready returns a mail.CodeUnavailable error if email is not configured on this node.
func (m Mailer) Ready() error {
	if m.Sender == nil {
		return &crm.Error{Code: mail.CodeUnavailable, Op: "send mail", Message: "email is not configured on this node: share the link yourself, or add an SMTP server to the mail setting"}
	}
	return nil
}

// SendLink sends an email with a link to a path on this node.
func (m Mailer) SendLink(ctx context.Context, kind mail.Kind, to Recipient, path string) error {
	if err := m.Ready(); err != nil {
		return err
	}
	msg, err := mail.Compose(kind, to.Email, mail.TemplateData{Company: m.Company, Name: to.Name, Link: m.BaseURL + path}, to.Language)
	if err != nil {
		return err
	}
	return m.Sender.Send(ctx, msg)
}
