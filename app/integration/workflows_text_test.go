package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestWorkflow_MergeFields(t *testing.T) {
	w := servertest.NewStandalone(t)
	owner, _ := w.AddUser(t, "manager", "hq")
	w.ApplyWorkflow(t, `{name: tell, entity: order, trigger: {type: created}, steps: [
		{type: email, to: [contact, ok@example.com],
			subject: '{{ recipient.first_name | Dear }} {{ recipient }} {{ sender.email }} {{ false || true ? "a|b" : "" }}',
			body: "{{ order.order_date }} https://a.example/{{ order_date }}"},
		{type: create, entity: opportunity, set: {name: '{"on":"{{ order_date }}"}', account: "{{ recipient.account }}",
			close_date: "{{ order_date }}", owner: "{{ sender }}"}}]}`)
	account := w.Create(t, "account", api.Fields{"name": "Borealis"})
	contact := w.Create(t, "contact", api.Fields{"last_name": "Roy", "account": account, "email": "roy@example.com", "locale": "fr"})
	order := w.Create(t, "order", api.Fields{
		"account": account, "contact": contact, "order_date": "2026-03-05", "currency": "EUR", "owner": owner,
	})
	servertest.AwaitRuns(t, w.Client, "order", order, "tell done email create")
	emails := w.Mail.NextByRecipient(t, 2)
	for to, date := range map[string]string{"roy@example.com": "5 mars 2026", "ok@example.com": "March 5, 2026"} {
		m := emails[to]
		if m.Subject != "Dear Roy manager@example.com a|b" || strings.TrimSpace(m.Text) != date+" https://a.example/2026-03-05" {
			t.Errorf("got %q and %q, want the date %s", m.Subject, m.Text, date)
		}
	}
	w.WantColumn(t, "opportunity", fmt.Sprintf("owner == %q", owner), "name", `{"on":"2026-03-05"}`)
	w.WantColumn(t, "opportunity", "", "close_date", "2026-03-05")
}

func TestWorkflow_RecipientFieldsAreMaskedAndApproved(t *testing.T) {
	w := servertest.NewStandalone(t)
	w.AddUser(t, "service", "hq")
	_, manager := w.AddUser(t, "manager", "hq")
	w.ApplyWorkflow(t, `{name: ask, entity: opportunity, trigger: {type: created}, steps: [
		{type: approval, to: ["role:manager"], subject: "{{ recipient }} {{ recipient.annual_revenue | none }}"}]}`)
	account := w.Create(t, "account", api.Fields{"name": "Borealis", "annual_revenue": "777.00 EUR"})
	deal := w.Create(t, "opportunity", api.Fields{"name": "Ovens", "account": account})
	run := servertest.AwaitRuns(t, manager, "opportunity", deal, "ask approval")[0]
	w.WantColumn(t, "activity", "", "subject", "Borealis [hidden]")
	w.Patch(t, "account", account, api.Fields{"annual_revenue": "1.00 EUR"})
	if err := approveAsSeen(t, manager, run); crm.CodeOf(err) != crm.CodeConflict {
		t.Errorf("approval after a change of the recipient: got %v, want a conflict", err)
	}
}

func TestWorkflow_EmailGreetsItsReader(t *testing.T) {
	w := servertest.NewStandalone(t)
	owner, _ := w.AddUser(t, "manager", "hq")
	w.ApplyWorkflow(t, `{name: tell, entity: lead, trigger: {type: created}, steps: [
		{type: email, to: [owner, email], subject: "Hello {{ recipient.first_name }}: {{ first_name }}", body: Hi}]}`)
	lead := w.Create(t, "lead", api.Fields{"first_name": "Ana", "last_name": "Roy", "email": "roy@example.com", "owner": owner})
	servertest.AwaitRuns(t, w.Client, "lead", lead, "tell done email")
	emails := w.Mail.NextByRecipient(t, 2)
	for to, want := range map[string]string{"manager@example.com": "Hello manager: Ana", "roy@example.com": "Hello Ana: Ana"} {
		if got := emails[to].Subject; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	w.WantColumn(t, "activity", "", "subject", "Hello manager: Ana", "Hello Ana: Ana")
}

func TestWorkflow_ApprovalCoversTheReaderOfAnEmail(t *testing.T) {
	w := servertest.NewStandalone(t)
	_, manager := w.AddUser(t, "manager", "hq")
	account := w.Create(t, "account", api.Fields{"name": "Borealis"})
	boss := w.Create(t, "contact", api.Fields{"last_name": "Roy", "account": account, "email": "roy@example.com"})
	w.ApplyWorkflow(t, `{name: ask, entity: contact, trigger: {type: created}, steps: [
		{type: approval, to: ["role:manager"], subject: Send},
		{type: email, to: [reports_to], subject: "Hello {{ recipient.first_name }}", body: Hi}]}`)
	contact := w.Create(t, "contact", api.Fields{"last_name": "Lee", "account": account, "reports_to": boss})
	run := servertest.AwaitRuns(t, manager, "contact", contact, "ask approval")[0]
	w.Patch(t, "contact", boss, api.Fields{"first_name": "Ana"})
	servertest.WantCode(t, approveAsSeen(t, manager, run), crm.CodeConflict)
}
