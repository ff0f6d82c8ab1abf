package app

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

// A Mailer sends the node's email. The zero value sends none.
type Mailer struct {
	Sender  *mail.Sender // nil: no server is configured
	Company string       // stands in for the name on the default letterhead until there is one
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

// checkSendsEmail refuses an edit that would queue an email as a side effect, such as an import of exported activities.
func checkSendsEmail(c Caller, ops []crm.Op) error {
	for i := range ops {
		op := &ops[i]
		if op.Entity != catalog.Activity || c.Channel != Job && c.Channel != MCP && op.Undoes == (crm.EditID{}) {
			continue
		}
		for _, in := range op.Cells {
			if in.Field == catalog.ActivityDelivery && in.Value.Str() == catalog.DeliveryQueued {
				return &crm.Error{Code: crm.CodeForbidden, Item: "delivery", Message: "an import, a mass update, an undo or an MCP tool cannot send email; leave out the field, or send the email from its timeline"}
			}
		}
	}
	return nil
}
