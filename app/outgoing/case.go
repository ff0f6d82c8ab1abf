package outgoing

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// PortalChannel, in the field "channel", marks an email that repeats a portal message.
const PortalChannel = "portal"

// WithCaseToken adds a case number to a subject, for mail programs that drop the References header.
func WithCaseToken(subject, number string) string {
	const maxSubject = 255
	token := " [" + number + "]"
	if number == "" || strings.Contains(subject, token[1:]) {
		return channel.Clip(subject, maxSubject)
	}
	return channel.Clip(subject, maxSubject-len(token)) + token
}

// CaseMailbox returns the address that answers the case that r is or belongs to: the shared or support mailbox of its first
// email with the customer, or else the support mailbox of its queue, or else the oldest one. It returns "" if there is none.
func CaseMailbox(rd *store.Reader, r *crm.Record) (address string, err error) {
	supportCase := rd.Row(r)
	if r.Entity != catalog.Case {
		if supportCase, err = template.Linked(rd, supportCase, field.Case); !supportCase.Exists() {
			return "", err
		}
	}
	activities, err := template.Children(rd, supportCase, "activity")
	if err != nil {
		return "", err
	}
	slices.SortStableFunc(activities, func(a, b crm.Row) int {
		return cmp.Or(crm.Compare(a.Value(field.CreatedAt), b.Value(field.CreatedAt)), cmp.Compare(receivedRev(a), receivedRev(b)))
	})
	for _, a := range activities {
		if a.Value(field.ThirdParty).Bool() {
			continue
		}
		if address, err = mailboxOf(rd, a.Record); address != "" || err != nil {
			return address, err
		}
	}
	return supportMailbox(rd, supportCase.Link(field.Queue))
}

// receivedRev orders emails that were stored at the same time, such as the copies in two mailboxes.
func receivedRev(email crm.Row) crm.Rev {
	if c := email.Cell(field.Mailbox); c != nil {
		return c.Stamp.Rev
	}
	return 0
}

func supportMailbox(rd *store.Reader, queue crm.RecordID) (address string, _ error) {
	var oldest crm.Value
	for r, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityMailbox)) {
		if err != nil {
			return "", err
		}
		box, err := mailboxes.Load(rd, r)
		if err != nil {
			return "", err
		}
		if box.Kind != api.MailboxSupport {
			continue
		}
		if q, err := box.CaseQueue(rd); err != nil || q != nil && q.ID == queue {
			return box.Address, err
		}
		if created := r.Value(crm.FieldCreatedAt); address == "" || crm.Compare(created, oldest) < 0 {
			address, oldest = box.Address, created
		}
	}
	return address, nil
}
