package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

func approveAsSeen(t *testing.T, cl *client.Client, run api.WorkflowRun) error {
	return cl.WorkflowRuns().Decide(t.Context(), run.ID, api.WorkflowDecision{Decision: "approved", Fingerprint: run.Approval.Fingerprint})
}

func wantApprovalChanges(t *testing.T, run api.WorkflowRun, want ...string) {
	t.Helper()
	var got []string
	for _, v := range run.Approval.Values {
		if v.Changed {
			got = append(got, v.Field+": "+v.Previous+" > "+v.Value)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the approver is shown the changes %q, want %q", got, want)
	}
}

func TestWorkflow_ApprovalCoversWhatWasSeenOffline(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		user, _ := master.userWithRole(t, "manager")
		catchUp(t, branch)
		token, err := branch.api.CreateUserToken(t.Context(), "user", user)
		must(t, err)
		manager := &client.Client{BaseURL: branch.api.BaseURL, Token: token.Token}
		master.applyWorkflow(t, `{name: big, entity: opportunity, trigger: {type: matches, condition: amount > 50}, steps: [
			{type: approval, to: ["role:manager"], subject: Deal}, {type: update, set: {next_step: "{{ amount }}"}}]}`)
		account := branch.mustCreate(t, "account", api.Fields{"name": "Borealis"})
		deal := branch.mustCreate(t, "opportunity", api.Fields{"name": "Ovens", "account": account, "amount": "60.00 EUR"})
		run := awaitRuns(t, manager, "opportunity", deal, "big approval")[0]

		master.stop()
		must(t, approveAsSeen(t, manager, run))
		branch.stop()
		master = startNode(t, master.settings)
		eventually(t, master.app.Ready)
		master.mustPatch(t, "opportunity", deal, api.Fields{"amount": "900.00 EUR"})
		branch = startNode(t, branch.settings)
		run = awaitRuns(t, manager, "opportunity", deal, "big approval approval:outdated")[0]
		wantApprovalChanges(t, run, "amount: 60.00 EUR > 900.00 EUR")
		passTime(3 * time.Second)
		branch.wantColumn(t, "activity", "done != true", "subject", "Deal", "Changed, approve again: Deal")

		// An approver's own offline edit is covered, and one that follows the run is not.
		master.stop()
		branch.mustPatch(t, "opportunity", deal, api.Fields{"amount": "800.00 EUR"})
		must(t, approveAsSeen(t, manager, awaitRuns(t, manager, "opportunity", deal, "big approval approval:outdated")[0]))
		master = startNode(t, master.settings)
		const done = "big done approval:outdated approval:approved update"
		awaitRuns(t, manager, "opportunity", deal, done)
		master.stop()
		branch.mustPatch(t, "opportunity", deal, api.Fields{"amount": "999.00 EUR"})
		master = startNode(t, master.settings)
		wantApprovalChanges(t, awaitRuns(t, manager, "opportunity", deal, "big approval", done)[0], "amount: 800.00 EUR > 999.00 EUR")
		master.wantColumn(t, "opportunity", "", "next_step", "800.00 EUR")
	})
}

func TestWorkflow_LaterChangeAsksAgain(t *testing.T) {
	w := newWebhookTest(t)
	_, manager := w.userAtSite(t, "manager", "hq")
	w.applyWorkflow(t, `{name: ask, entity: order, trigger: {type: matches, condition: total > 50}, steps: [
		{type: approval, to: ["role:manager"], subject: "{{ account.name }}"}, {type: wait, duration: 1h},
		{type: email, to: [ok@example.com], subject: "{{ total }}", body: Hi},
		{type: update, set: {discount: "10"}}, {type: update, set: {description: Approved}}]}`)
	account := w.mustCreate(t, "account", api.Fields{"name": "Borealis"})
	order := w.mustCreate(t, "order", api.Fields{"account": account, "order_date": "2026-01-01", "currency": "EUR"})
	gift := w.mustCreate(t, "order_line", api.Fields{"order": order, "quantity": "1", "unit_price": "0.00 EUR"})
	line := w.mustCreate(t, "order_line", api.Fields{"order": order, "quantity": "1", "unit_price": "60.00 EUR", "description": "Tin"})
	const asking, waiting = "ask approval", "ask waiting approval:approved wait"
	const outdated, done = "ask done approval:approved wait approval:outdated", "ask done approval:approved wait email update update"
	await := func(want ...string) api.WorkflowRun {
		t.Helper()
		return awaitRuns(t, manager, "order", order, want...)[0]
	}

	stale := await(asking)
	w.mustPatch(t, "order_line", line, api.Fields{"quantity": "2"})
	wantCode(t, approveAsSeen(t, manager, stale), crm.CodeConflict)
	wantCode(t, manager.WorkflowRuns().Decide(t.Context(), stale.ID, api.WorkflowDecision{Decision: "approved"}), crm.CodeConflict)
	must(t, approveAsSeen(t, manager, await(asking)))

	// During the wait, a line changes without affecting the total, and then a linked record.
	await(waiting)
	w.mustPatch(t, "order_line", line, api.Fields{"description": "Gold"})
	run := await(asking, outdated)
	wantApprovalChanges(t, run, "description: Tin > Gold")
	must(t, approveAsSeen(t, manager, run))
	await(outdated, waiting)
	w.mustPatch(t, "account", account, api.Fields{"name": "Cirrus"})
	w.advance(time.Hour)
	run = await(asking, outdated, outdated)
	if n := w.mail.UnreadCount(); n > 0 {
		t.Errorf("%d emails were sent without a current approval", n)
	}

	// Neither unrelated edits nor the workflow's own discount ask again.
	w.mustPatch(t, "order", order, api.Fields{"region": "North"})
	must(t, approveAsSeen(t, manager, run))
	await(outdated, outdated, waiting)
	w.mustPatch(t, "order_line", line, api.Fields{"quantity": "2", "line_number": 7})
	w.advance(time.Hour)
	await(outdated, outdated, done)
	w.mustPatch(t, "order", order, api.Fields{"status": "open"})

	// The approval outlives its run.
	w.advance(15 * 24 * time.Hour)
	awaitRuns(t, w.api, "order", order)
	must(t, w.api.Do(t.Context(), "DELETE", "/api/v1/order_line/"+gift, nil, nil))
	wantApprovalChanges(t, awaitRuns(t, w.api, "order", order, asking)[0], "quantity: 1 > ", "unit_price: 0.00 EUR > ")
	must(t, w.api.Workflows().Remove(t.Context(), "ask"))
}

func TestWorkflow_ChangeReachesTheRightApproverOnce(t *testing.T) {
	w := newWebhookTest(t)
	_, sales := w.userAtSite(t, "sales", "hq")
	_, manager := w.userAtSite(t, "manager", "hq")
	w.applyWorkflow(t, `{name: ask, entity: lead, trigger: {type: changed, fields: [title]}, steps: [{type: branch, condition: annual_revenue > 100,
		then: [{type: approval, to: ["role:manager"], subject: Large}], else: [{type: approval, to: ["role:sales"], subject: Small}]}]}`)
	lead := w.newLead()
	w.mustPatch(t, "lead", lead, api.Fields{"title": "CEO"})
	awaitRuns(t, sales, "lead", lead, "ask approval branch:false")
	w.mustPatch(t, "lead", lead, api.Fields{"annual_revenue": "900 EUR"})
	must(t, approveAsSeen(t, sales, awaitRuns(t, sales, "lead", lead, "ask approval branch:false")[0]))
	const asking, outdated, done = "ask approval branch:true", "ask done branch:false approval:outdated", "ask done branch:true approval:approved"
	must(t, approveAsSeen(t, manager, awaitRuns(t, manager, "lead", lead, asking, outdated)[0]))
	awaitRuns(t, manager, "lead", lead, outdated, done)
	w.mustPatch(t, "lead", lead, api.Fields{"title": "CFO"}) // also fires the trigger
	awaitRuns(t, manager, "lead", lead, asking, outdated, done)
}

func TestWorkflow_OutputRevealsNoHiddenField(t *testing.T) {
	w := newWebhookTest(t)
	_, service := w.userAtSite(t, "service", "hq")
	_, manager := w.userAtSite(t, "manager", "hq")
	const text, full, masked = `"{{ account }} {{ account.annual_revenue * 2 }}"`, "Borealis 1554.00 EUR", "Borealis [hidden]"
	w.applyWorkflow(t, strings.ReplaceAll(`{name: tell, entity: contact, trigger: {type: created}, steps: [
		{type: notify, to: ["role:manager"], subject: TEXT, body: TEXT}, {type: create, entity: activity, set: {subject: TEXT, body: TEXT}},
		{type: email, to: [email, "role:manager"], subject: TEXT, body: TEXT},
		{type: approval, to: ["role:service"], subject: TEXT, body: TEXT}, {type: update, set: {department: TEXT}}]}`, "TEXT", text))
	account := w.mustCreate(t, "account", api.Fields{"name": "Borealis", "annual_revenue": "777.00 EUR"})
	contact := w.mustCreate(t, "contact", api.Fields{"last_name": "Costa", "account": account, "email": "service@example.com"})
	for _, reader := range []struct {
		client *client.Client
		want   string
	}{{service, masked}, {manager, full}} {
		a := awaitRuns(t, reader.client, "contact", contact, "tell approval notify create email")[0].Approval
		if a.Subject != reader.want || a.Body != reader.want || strings.Contains(fmt.Sprint(a.Values), "777.00") != (reader.want == full) {
			t.Errorf("got the request %+v, want %q", a, reader.want)
		}
		if m := w.mail.Next(t); m.Subject != reader.want || strings.TrimSpace(m.Text) != reader.want {
			t.Errorf("got the email %+v, want %q", m, reader.want)
		}
	}
	w.wantColumn(t, "activity", "", "body", masked, masked, masked, masked)
	must(t, approveAsSeen(t, service, awaitRuns(t, service, "contact", contact, "tell approval notify create email")[0]))
	const failed = "tell failed notify create email approval:approved"
	wantRunError(t, awaitRuns(t, w.api, "contact", contact, failed)[0], "account.annual_revenue is hidden from users with the role service")
	wantRunError(t, awaitRuns(t, service, "contact", contact, failed)[0], "an administrator can see")
	w.wantColumn(t, "contact", "", "department", "")
	w.wantColumn(t, "activity", "", "subject", masked, masked, masked, masked, "Approved: "+masked)

	// The service role reads activities, but no opportunities.
	w.applyWorkflow(t, `{name: deal, entity: opportunity, trigger: {type: created}, steps: [{type: notify, to: ["role:manager"],
		subject: "{{ name }} {{ amount }} {{ account.exists(order, payment_terms != null) }} {{ account.exists(contact) }}"}]}`)
	deal := w.mustCreate(t, "opportunity", api.Fields{"name": "Ovens", "account": account, "amount": "5 EUR"})
	awaitRuns(t, w.api, "opportunity", deal, "deal done notify")
	w.wantColumn(t, "activity", "opportunity != null", "subject", "Ovens [hidden] [hidden] true")
}
