package channel_test

import (
	"fmt"
	"testing"

	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/demo/mailserver"
	"github.com/tradepost-crm/tradepost/store"
)

func TestEmail_AcknowledgesAfterAnInterruptedSync(t *testing.T) {
	e := newEmailTest(t, "")
	box := e.connect(e.Client, api.MailboxSettings{Address: "help@example.com", Kind: api.MailboxSupport})
	e.receive(mailserver.Draft{From: "rui@acme.test", To: box.Address, Subject: "Broken"})
	received := e.one("activity", `subject == "Broken"`)
	e.Create(t, "message_template", api.Fields{"name": "Thanks", "body": "<p>Thanks</p>"})
	box.Acknowledge = "Thanks"
	_, err := e.Client.Mailboxes().Update(t.Context(), box)
	must(t, err)

	// A sync that stops after it has saved the case leaves this progress.
	must(t, queue.EditCurrent(t.Context(), mailboxes.SystemCall(e.App()), "mailbox.update", func(rd *store.Reader, req *crm.Request) error {
		stored, err := mailboxes.Find(rd, box.Address)
		if err == nil {
			stored.Update(rd, req, queue.Values{
				crm.MailboxProgress: crm.TextValue(fmt.Sprintf(`{"unacknowledged":%q}`, received.ID)),
				crm.MailboxEdits:    crm.IntegerValue(stored.State.Value(crm.MailboxEdits).Int() + 1),
			})
		}
		return err
	}))
	e.one("activity", fmt.Sprintf(`automatic == "auto_reply" && delivery == "sent" && case == %q`, received.Text("case")))
	e.one("case", "")
}
