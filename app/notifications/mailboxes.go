package notifications

import (
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// kindMailbox is the only kind of event whose record is secret. It shows nothing but the address.
const kindMailbox = "mailbox"

// brokenMailboxes reports a broken connection, for as long as it lasts, to the owner of a personal mailbox and else to
// the administrators. They also learn of one mailbox that waits for them to renew a provider's registration.
func (f *finder) brokenMailboxes() (out []event, err error) {
	isAdmin, hasRegistration := !f.rd.Restricted(), false
	for r, err := range f.rd.Unscoped().Scan(f.rd.FullSchema().EntityByID(crm.EntityMailbox)) {
		if err != nil {
			return nil, err
		}
		problem, since := (&mailboxes.Mailbox{Record: r}).Problem()
		owner, isRegistration := r.Value(crm.MailboxOwner).Str(), problem == api.MailboxRegistration
		if problem != "" && (owner == f.user.String() || isAdmin && (owner == "" || isRegistration && !hasRegistration)) {
			out, hasRegistration = append(out, event{kind: kindMailbox, record: r, at: since}), hasRegistration || isRegistration
		}
	}
	return out, nil
}

func describeMailbox(ev event) api.Update {
	address := ev.record.Value(crm.MailboxAddress).Str()
	return api.Update{At: ev.at, Record: api.SearchHit{Entity: "mailbox", ID: ev.record.ID.String(), Title: address}}
}
