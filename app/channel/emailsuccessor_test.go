package channel_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestEmail_SuccessorReceivesOnlyWhatWasShared(t *testing.T) {
	e := newEmailTest(t, "")
	const ana, rui = "ana@example.com", "rui@acme.test"
	janID, jan := e.user("jan@example.com", "sales")
	_, admin := e.user("ada@example.com", "admin")
	await := func(cl *client.Client, kind string) {
		t.Helper()
		servertest.Eventually(t, func() error {
			var list api.Items[api.Notification]
			must(t, cl.Do(t.Context(), "GET", "/api/v1/notifications", nil, &list))
			if !slices.ContainsFunc(list.Items, func(n api.Notification) bool { return n.Kind == kind }) {
				return fmt.Errorf("got %+v, want %s", list.Items, kind)
			}
			return nil
		})
	}
	e.awaitDelivery(e.send(api.NewEmail{}, rui), "sent", "")
	answers := "References: <" + e.mail.CaughtFor(rui)[0].Parse().ID + ">"
	e.awaitDelivery(e.createAs(e.sales, "activity", api.Fields{"kind": "email", "at": "2026-01-05T10:00:00Z", "contact": e.contact,
		"mailbox": "gone@example.com", "delivery": "queued", "recipients": rui}), "failed", "")
	box := e.connect(e.sales, api.MailboxSettings{Address: ana})
	e.Patch(t, "user", e.salesID, api.Fields{"active": false})
	e.deliver(ana, rui, "Reply", answers)
	await(admin, "mailbox")

	e.createAs(jan, "activity", api.Fields{"kind": "email", "at": "2026-01-05T10:00:00Z", "contact": e.contact,
		"mailbox": ana, "delivery": "sent", "message_id": "1@bank.test", "recipients": "loan@bank.test"})
	e.deliver(ana, "loan@bank.test", "Private", "References: <1@bank.test>")
	e.deliver(ana, rui, "Private")
	e.Patch(t, "user", e.salesID, api.Fields{"successor": janID})
	e.awaitSync(ana, 1, 2, 0)
	e.WantColumn(t, "activity", `direction == "in"`, "owner", janID)
	await(jan, "reply")
	await(jan, "undelivered")

	box.Owner, box.Connection.Password = "jan@example.com", e.mail.Connection().Password
	e.wantCode("")(admin.Mailboxes().Update(t.Context(), box))
	e.deliver(ana, rui, "Second reply", answers)
	e.one("activity", `subject == "Second reply"`)
}
