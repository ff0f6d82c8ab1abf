package app

import (
	"context"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

// A Mailer sends the node's e-mails. The zero value sends none.
type Mailer struct {
	Sender  *mail.Sender // nil: no server is configured
	Company string       // the name in the e-mails
	Address string       // at which users reach the node, as https://lisbon.example.com; links start with it
}

// A Recipient is whom an e-mail is for.
type Recipient struct{ Email, Name, Language string }

// RecipientOf returns the user or contact of a record.
func RecipientOf(e *crm.Entity, r *crm.Record) Recipient {
	text := func(name string) string {
		if f := e.Field(name); f != nil {
			return r.Value(f.ID).Str()
		}
		return ""
	}
	return Recipient{text("email"), e.TitleOf(r), text("locale")}
}

// Ready returns a mail.CodeUnavailable error if the node sends no e-mail.
func (m Mailer) Ready() error {
	if m.Sender == nil {
		return &crm.Error{Code: mail.CodeUnavailable, Op: "send mail", Message: "this node sends no mail: pass the link on yourself, or name a server in its setting mail"}
	}
	return nil
}

// SendLink sends an e-mail with a link to a path of this node.
func (m Mailer) SendLink(ctx context.Context, kind mail.Kind, to Recipient, path string) error {
	if err := m.Ready(); err != nil {
		return err
	}
	l, err := mail.Write(kind, to.Email, mail.Words{Company: m.Company, Name: to.Name, Link: m.Address + path}, to.Language)
	if err != nil {
		return err
	}
	return m.Sender.Send(ctx, l)
}
