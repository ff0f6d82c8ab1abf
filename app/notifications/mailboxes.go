package notifications

import (
	"slices"

	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/work"
)

// kindMailbox is the only kind of event whose record is secret. It shows nothing but the address.
const kindMailbox = "mailbox"

// brokenMailboxes reports a broken connection, for as long as it lasts, to the owner of a personal mailbox or their
// successor. The administrators learn of those that no owner can repair, and of one mailbox that waits for them to renew a
// provider's registration.
func (f *finder) brokenMailboxes() (out []event, err error) {
	all, isAdmin, hasRegistration := f.rd.Unscoped(), !f.rd.Restricted(), false
	for r, err := range all.Scan(all.Schema().EntityByID(crm.EntityMailbox)) {
		if err != nil {
			return nil, err
		}
		problem, since := (&mailboxes.Mailbox{Record: r}).Problem()
		if problem == "" {
			continue
		}
		box, err := mailboxes.Load(all, r)
		if err != nil {
			return nil, err
		}
		isRegistration := problem == api.MailboxRegistration
		needsAdmin := !work.IsActive(all.Schema(), box.User) || problem == api.MailboxOwner || isRegistration && !hasRegistration
		if box.User != nil && slices.Contains(f.actsFor, box.User.ID) || isAdmin && needsAdmin {
			out, hasRegistration = append(out, event{kind: kindMailbox, record: r, at: since}), hasRegistration || isRegistration
		}
	}
	return out, nil
}

func describeMailbox(ev event) api.Update {
	address := ev.record.Value(crm.MailboxAddress).Str()
	return api.Update{At: ev.at, Record: api.SearchHit{Entity: "mailbox", ID: ev.record.ID.String(), Title: address}}
}
