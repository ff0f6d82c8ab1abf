package app

import (
	"net/netip"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

// A MailConfig is what a node adds to the mail settings that package company stores. All fields are optional.
type MailConfig struct {
	Provider *mail.Sender   // a hosting provider's server, for an organization that has none
	Networks []netip.Prefix // private networks in which the company's own server may be
	Monitor  *mail.Monitor  // set by New
}

// A Recipient is the addressee of an email.
type Recipient struct{ Email, Name, Language string }

// RecipientOf returns the recipient for a user or contact record.
func RecipientOf(e *crm.Entity, r *crm.Record) Recipient {
	row := e.Row(r)
	return Recipient{row.Text(field.Email), e.TitleOf(r), row.Text(field.Locale)}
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
				const message = "an import, a mass update, an undo or an MCP tool cannot send email; " +
					"leave out the field, or send the email from its timeline"
				return &crm.Error{Code: crm.CodeForbidden, Item: "delivery", Message: message}
			}
		}
	}
	return nil
}

// IncludedFileIDs returns the files of other emails that an email includes without a copy, as a forward does.
func IncludedFileIDs(email crm.Row) (ids []crm.RecordID) {
	for text := range strings.FieldsSeq(email.Text(field.IncludedFiles)) {
		if id, err := crm.ParseRecordID(text); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}
