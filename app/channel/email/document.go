package email

import (
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel/document"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail/mailhtml"
)

// addAccountRecipient addresses a sales document whose addressee has no email address. It uses the address of the account,
// or else that of the only contact who has one.
func addAccountRecipient(out *api.EmailDraft, rd *app.Reader, addressee crm.Row) (err error) {
	to := addressee
	if to.Exists() && to.Entity.Name != "account" {
		to, err = template.Linked(rd.Reader, to, field.Account)
	}
	if !to.Exists() || err != nil {
		return err
	}
	if to.Text(field.Email) == "" {
		contacts, err := template.Children(rd.Reader, to, "contact")
		if contacts = slices.DeleteFunc(contacts, func(c crm.Row) bool { return c.Text(field.Email) == "" }); len(contacts) != 1 {
			return err
		}
		to = contacts[0]
	}
	rd.DiscloseRefs(to.Record.Ref())
	out.To, out.OptedOut = []string{to.Text(field.Email)}, to.Value(field.HasOptedOutOfEmail).Bool()
	return nil
}

// addCoverNote proposes the text for a sales document, unless the caller cannot get its PDF.
func addCoverNote(out *api.EmailDraft, rd *app.Reader, ref app.Ref) error {
	subject, text, err := document.CoverNote(rd, ref)
	if err == nil {
		out.Subject, out.HTML = subject, mailhtml.FromText(text)
	} else if crm.CodeOf(err) == crm.CodeForbidden {
		return nil
	}
	return err
}
