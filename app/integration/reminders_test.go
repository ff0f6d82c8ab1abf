package integration

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/mailboxes"
	"github.com/tradepost-crm/tradepost/app/notifications"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/test/smtpsink"
)

func issueDueInvoice(t *testing.T, w *servertest.Standalone, name, owner string) (account, invoice string) {
	today := w.App().Now().UTC().Format(time.DateOnly)
	account = w.Create(t, "account", api.Fields{"name": name, "email": name + "@example.com"})
	invoice = w.Create(t, "invoice", api.Fields{"account": account, "owner": owner, "invoice_date": today, "due_date": today, "currency": "EUR"})
	w.Create(t, "invoice_line", api.Fields{"invoice": invoice, "quantity": "1", "unit_price": "50.00 EUR"})
	w.Patch(t, "invoice", invoice, api.Fields{"status": "issued"})
	return account, invoice
}

func TestReminder_ReachesOnlyThoseWhoOwe(t *testing.T) {
	w := servertest.NewStandalone(t)
	owner, billing := w.AddUser(t, "billing", "hq")
	definition, err := os.ReadFile("../workflow/templates/remind-overdue-invoice.yaml")
	must(t, err)
	w.ApplyWorkflow(t, string(definition))
	pay := func(link, id string) {
		w.Create(t, "payment", api.Fields{link: id, "payment_date": "2026-01-01", "amount": "50.00 EUR"})
	}
	_, unpaid := issueDueInvoice(t, w, "unpaid", owner)
	_, paid := issueDueInvoice(t, w, "paid", owner)
	_, complained := issueDueInvoice(t, w, "complained", owner)
	account, unallocated := issueDueInvoice(t, w, "unallocated", owner)
	pay("account", account)
	account, overpaid := issueDueInvoice(t, w, "overpaid", owner)
	pay("invoice", w.Create(t, "invoice", api.Fields{"account": account, "invoice_date": "2026-01-01", "total": "10.00 EUR", "status": "issued"}))
	account, prepaid := issueDueInvoice(t, w, "prepaid", owner)
	pay("invoice", w.Create(t, "invoice", api.Fields{"account": account, "invoice_date": "2026-01-01", "total": "90.00 EUR"}))
	w.Create(t, "suppression", api.Fields{"email": "complained@example.com", "reason": "complained"})
	w.Mail.Limit(0, 550, dailyQuotaReply)
	w.Advance(t, 96*time.Hour)
	await := func(invoice, state, note string) {
		awaitOutgoing(t, w.Node, fmt.Sprintf("invoice == %q", invoice), state, note)
	}
	await(unpaid, "queued", "sending limit is reached: 550")
	await(paid, "queued", "sending limit")
	pay("invoice", paid)
	w.Mail.RemoveLimit()
	w.Advance(t, 6*time.Minute)
	await(paid, "draft", "no longer applies")
	await(unpaid, "sent", "")
	await(complained, "failed", "suppression list")
	for _, invoice := range []string{unallocated, overpaid, prepaid} {
		servertest.AwaitRuns(t, billing, "invoice", invoice, "remind-overdue-invoice waiting branch:true notify wait")
	}
	if m := w.Mail.Next(t); m.To != "unpaid@example.com" || w.Mail.UnreadCount() > 0 {
		t.Errorf("got an email to %s and %d more", m.To, w.Mail.UnreadCount())
	}
	for invoice, want := range map[string]int{unpaid: 0, paid: 1, complained: 1} {
		runs := servertest.AwaitRuns(t, billing, "invoice", invoice, "remind-overdue-invoice waiting branch:false email wait")
		if got := runs[0].Steps[1].Undelivered; got != want {
			t.Errorf("got %d undelivered emails, want %d", got, want)
		}
	}
	call := mailboxes.SystemCall(w.App())
	call.Caller = app.Caller{Actor: "billing@example.com"}
	got, err := app.Query(t.Context(), call, func(rd *app.Reader) (any, error) { return notifications.List(rd, app.None{}) })
	if strings.Count(fmt.Sprintf("%+v", got), "Kind:undelivered") != 1 {
		t.Errorf("got %+v, %v, want one notification of an undelivered email", got, err)
	}
}

func TestReminder_DelayedEmailWaitsForAnOfflineBranch(t *testing.T) {
	t.Parallel()
	clock, sink := servertest.NewClock(time.Now()), smtpsink.New(t, nil, false, nil)
	hq, branch := servertest.NewPair(t, servertest.WithClock(clock))
	hq.SetMailServer(t, sink.Addr, "crm@example.com")
	sink.Limit(0, 550, dailyQuotaReply)
	hq.ApplyWorkflow(t, `{name: remind, entity: lead, trigger: {type: date, field: created_at, offset: 1s, condition: rating == "hot"},
		steps: [{type: email, to: [email], subject: Reminder, body: Hello}]}`)
	lead := hq.Create(t, "lead", api.Fields{"last_name": "Costa", "email": "costa@example.com", "rating": "hot", "territory": "iberia"})
	const reminder = `subject == "Reminder"`
	awaitOutgoing(t, hq, reminder, "queued", "sending limit")
	branch.Sync(t, hq)
	branch.Disconnect(t)
	branch.Patch(t, "lead", lead, api.Fields{"rating": "cold"})
	sink.RemoveLimit()
	clock.Advance(6 * time.Minute)
	servertest.Eventually(t, func() error {
		if job := hq.AwaitQueuedJob(t, "email", api.QueuedWaiting); job.WaitsFor != "lisbon" {
			return fmt.Errorf("got %+v, want it to wait for lisbon", job)
		}
		return nil
	})
	branch.Reconnect(t)
	awaitOutgoing(t, hq, reminder, "draft", "no longer applies")
}

func TestReminder_DelayKeepsEmailsThatExpectTheChange(t *testing.T) {
	w := servertest.NewStandalone(t)
	w.Mail.Limit(0, 550, dailyQuotaReply)
	w.ApplyWorkflow(t, `{name: own, entity: lead, trigger: {type: created, condition: title == "a"},
		steps: [{type: email, to: [email], subject: Own, body: Hi}, {type: update, set: {title: done}}]}`)
	w.ApplyWorkflow(t, `{name: thank, entity: lead, trigger: {type: created, condition: title == "b"}, steps: [{type: wait, duration: 1h},
		{type: branch, condition: title != "b", then: [{type: email, to: [email], subject: Thanks, body: Hi}]}]}`)
	w.Create(t, "lead", api.Fields{"last_name": "A", "title": "a", "email": "a@example.com"})
	lead := w.Create(t, "lead", api.Fields{"last_name": "B", "title": "b", "email": "b@example.com"})
	servertest.AwaitRuns(t, w.Client, "lead", lead, "thank waiting wait")
	w.Patch(t, "lead", lead, api.Fields{"title": "done"})
	w.Advance(t, 2*time.Hour)
	awaitOutgoing(t, w.Node, `subject == "Thanks"`, "queued", "sending limit")
	w.Mail.RemoveLimit()
	w.Advance(t, 6*time.Minute)
	w.Mail.NextByRecipient(t, 2)
}

func TestReminder_KeepsItsTemplateAndUsesTheSiteLanguage(t *testing.T) {
	w := servertest.NewStandalone(t)
	_, sales := w.AddUser(t, "sales", "hq")
	_, err := w.Client.Sites().Update(t.Context(), "hq", api.SiteChange{SiteSettings: api.SiteSettings{Language: new("fr")}}, 0)
	must(t, err)
	text := func(name, language string) api.Fields {
		return api.Fields{"name": name, "language": language, "subject": language, "body": "Hi"}
	}
	id := w.Create(t, "message_template", text("First", "en"))
	w.Create(t, "message_template", text("First", "fr"))
	w.ApplyWorkflow(t, `{name: hi, entity: lead, trigger: {type: created}, steps: [{type: email, to: [email], template: First}]}`)
	w.Patch(t, "message_template", id, api.Fields{"name": "Second"})
	w.Patch(t, "message_template", id, api.Fields{"name": "Third"})
	for name, want := range map[string]crm.Code{"FIRST": crm.CodeInvalid, "sécond": crm.CodeForbidden} {
		_, err := sales.Records().Create(t.Context(), "message_template", text(name, "fr"), 0)
		servertest.WantCode(t, err, want)
	}
	for language, want := range map[string]string{"": "fr", "de": "en"} {
		w.Create(t, "lead", api.Fields{"last_name": "Roy", "email": want + "@example.com", "locale": language})
		if m := w.Mail.Next(t); m.Subject != want {
			t.Errorf("language %q: got %s, want %s", language, m.Subject, want)
		}
	}
	w.Patch(t, "message_template", id, api.Fields{"name": "First"})
	must(t, outgoing.Notice{Kind: mail.PasswordReset, To: app.Recipient{Email: "roy@example.com"}}.SendNow(t.Context(), w.App()))
	if m := w.Mail.Next(t); !strings.Contains(m.Text, "mot de passe") {
		t.Errorf("got %q, want French", m.Text)
	}
}
