package server

import (
	"fmt"
	"os"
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
		token, err := branch.api.Users().CreateToken(t.Context(), "user", user)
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
		master.wantColumn(t, "opportunity", "", "next_step", "")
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

func TestWorkflow_RevokedApprovalResetsMarksAndKeepsAsking(t *testing.T) {
	w := newWebhookTest(t)
	_, manager := w.userAtSite(t, "manager", "hq")
	w.applyWorkflow(t, `{name: big, entity: opportunity, trigger: {type: matches, condition: amount > 50}, steps: [
		{type: approval, to: ["role:manager"], subject: Deal, duration: 1h},
		{type: update, set: {next_step: almost}}, {type: update, set: {next_step: approved, description: approved}}]}`)
	account := w.mustCreate(t, "account", api.Fields{"name": "Borealis"})
	deal := w.mustCreate(t, "opportunity", api.Fields{"name": "Ovens", "account": account, "amount": "60 EUR", "next_step": "Call"})
	await := func(want ...string) api.WorkflowRun {
		t.Helper()
		return awaitRuns(t, manager, "opportunity", deal, want...)[0]
	}
	const asking, done = "big approval", "big done approval:approved update update"
	const expired, rejected = "big done approval:expired", "big done approval:rejected"
	must(t, approveAsSeen(t, manager, await(asking)))
	await(done)
	w.mustPatch(t, "opportunity", deal, api.Fields{"amount": "61 EUR", "description": "Mine"})
	run := await(asking, done)
	w.wantColumn(t, "opportunity", `description == "Mine"`, "next_step", "Call")

	must(t, manager.WorkflowRuns().Decide(t.Context(), run.ID, api.WorkflowDecision{Decision: "rejected"}))
	await(done, rejected)
	w.mustPatch(t, "opportunity", deal, api.Fields{"amount": "62 EUR"})
	await(asking, done, rejected)
	w.advance(time.Hour)
	await(done, expired, rejected)
	w.mustPatch(t, "opportunity", deal, api.Fields{"amount": "900 EUR"})
	must(t, approveAsSeen(t, manager, await(asking, done, expired, rejected)))
	await(done, done, expired, rejected)
	w.wantColumn(t, "opportunity", "", "next_step", "approved")

	// Another run is already asking when the approval is revoked.
	w.applyWorkflow(t, `{name: big, entity: opportunity, trigger: {type: changed, fields: [name]}, steps: [
		{type: approval, to: ["role:manager"], subject: Deal}]}`)
	w.mustPatch(t, "opportunity", deal, api.Fields{"name": "Stoves"})
	await(asking, done, done, expired, rejected)
	w.mustPatch(t, "opportunity", deal, api.Fields{"amount": "901 EUR"})
	await(asking, done, done, expired, "big done approval:outdated", rejected)
	w.wantColumn(t, "opportunity", "", "next_step", "Call")
}

func TestWorkflow_ApprovalCoversTermsAndRecipients(t *testing.T) {
	w := newWebhookTest(t)
	_, manager := w.userAtSite(t, "manager", "hq")
	w.applyWorkflow(t, `{name: ask, entity: order, trigger: {type: created}, steps: [
		{type: approval, to: ["role:manager"], subject: Offer}, {type: update, set: {status: confirmed, description: Approved}},
		{type: branch, condition: region == "North"}, {type: wait, duration: 1h}, {type: email, to: [contact], subject: Offer, body: Hi}]}`)
	account := w.mustCreate(t, "account", api.Fields{"name": "Borealis"})
	contact := w.mustCreate(t, "contact", api.Fields{"account": account, "email": "costa@example.com"})
	order := w.mustCreate(t, "order", api.Fields{"account": account, "contact": contact, "order_date": "2026-01-01", "currency": "EUR"})
	w.mustCreate(t, "order_line", api.Fields{"order": order, "quantity": "1", "unit_price": "60.00 EUR"})
	const asking, steps = "ask approval", " approval:approved update branch:false wait"
	for field, value := range (api.Fields{"region": "South", "payment_terms": "Net 90", "shipping_address": api.Fields{"city": "Faro"}}) {
		stale := awaitRuns(t, manager, "order", order, asking)[0]
		w.mustPatch(t, "order", order, api.Fields{field: value})
		wantCode(t, approveAsSeen(t, manager, stale), crm.CodeConflict)
	}
	must(t, approveAsSeen(t, manager, awaitRuns(t, manager, "order", order, asking)[0]))
	awaitRuns(t, manager, "order", order, "ask waiting"+steps)
	setEmailAs(t, w.api, contact, "other@example.com")
	w.advance(time.Hour)
	run := awaitRuns(t, manager, "order", order, asking, "ask done"+steps+" approval:outdated")[0]
	wantApprovalChanges(t, run, "email: costa@example.com > other@example.com")

	// A confirmed order cannot become a draft again.
	w.wantColumn(t, "order", "description == null", "status", "confirmed")
	wantCount(t, w.testNode, "activity", `subject == "No longer approved, but could not be reset: Status"`, 1)
}

func setEmailAs(t *testing.T, cl *client.Client, contact, address string) {
	t.Helper()
	_, err := cl.Records().Patch(t.Context(), "contact", contact, "", api.Fields{"email": address}, 0)
	must(t, err)
}

func TestWorkflow_HiddenValuesStayInTheCompany(t *testing.T) {
	w := newWebhookTest(t)
	_, agent := w.userAtSite(t, "service", "hq")
	owner, manager := w.userAtSite(t, "manager", "hq")
	account := w.mustCreate(t, "account", api.Fields{"name": "Borealis", "annual_revenue": "777.00 EUR"})
	contact := w.mustCreate(t, "contact", api.Fields{"last_name": "Costa", "account": account})
	start := func(entity, step string, fields api.Fields, want string) api.WorkflowRun {
		t.Helper()
		w.applyWorkflow(t, fmt.Sprintf(`{name: %s, entity: %[1]s, trigger: {type: created}, steps: [%s]}`, entity, step))
		return awaitRuns(t, w.api, entity, w.mustCreate(t, entity, fields), entity+" "+want)[0]
	}
	const email = `{type: email, to: [contact], subject: "{{ payment_terms }}", body: "{{ %s }}"}`
	order := api.Fields{"account": account, "contact": contact, "order_date": "2026-01-01", "currency": "EUR", "payment_terms": "Net 90"}
	setEmailAs(t, agent, contact, "service+x@example.com")
	run := start("order", fmt.Sprintf(email, "account.annual_revenue"), order, "failed")
	wantRunError(t, run, "account.annual_revenue is hidden from the user who set contact.email")
	start("order", fmt.Sprintf(email, "total"), order, "done email")
	if m := w.mail.Next(t); !strings.Contains(m.Subject, "90") || strings.Contains(m.Text, "777") {
		t.Errorf("got %+v, want only the terms, which customers may see", m)
	}
	setEmailAs(t, manager, contact, "costa@example.com")
	w.mustPatch(t, "user", owner, api.Fields{"active": false})
	start("order", fmt.Sprintf(email, "account.annual_revenue"), order, "done email")
	if m := w.mail.Next(t); !strings.Contains(m.Text, "777") {
		t.Errorf("got %+v, want the value", m)
	}
	const queued = `{type: create, entity: activity, set: {kind: email, delivery: queued, body: "{{ account.annual_revenue }}"}}`
	wantRunError(t, start("order", queued, order, "failed"), "account.annual_revenue is hidden")

	const toCase = `{type: create, entity: case, set: {account: "{{ account }}", subject: "{{ subject }}", description: "{{ %s }}"}}`
	note := api.Fields{"account": account, "subject": "Visit", "body": "Internal", "at": time.Now()}
	wantRunError(t, start("activity", fmt.Sprintf(toCase, "body"), note, "failed"), "activity.body is hidden from customers")
	start("activity", fmt.Sprintf(toCase, "account.name"), note, "done create")
}

func TestWorkflow_DocumentedExample(t *testing.T) {
	w := newWebhookTest(t)
	owner, manager := w.userAtSite(t, "manager", "hq")
	for _, role := range strings.Fields("sales service billing shipping auditor data_protection") {
		w.userAtSite(t, role, "hq")
	}
	page, err := os.ReadFile("../docs/administration/workflows.md")
	must(t, err)
	_, example, _ := strings.Cut(string(page), "```yaml")
	example, _, _ = strings.Cut(example, "```")
	w.applyWorkflow(t, example)
	account := w.mustCreate(t, "account", api.Fields{"name": "Borealis"})
	deal := w.mustCreate(t, "opportunity", api.Fields{"name": "Ovens", "account": account, "amount": "60000 EUR", "owner": owner})
	must(t, approveAsSeen(t, manager, awaitRuns(t, manager, "opportunity", deal, "large-deal approval")[0]))
	awaitRuns(t, manager, "opportunity", deal, "large-deal done approval:approved create")
	w.wantColumn(t, "activity", `kind == "task"`, "subject", "Approve Ovens for Borealis", "Send the contract for Ovens")
}

func TestWorkflow_FirstDerivedValueMatches(t *testing.T) {
	w := newWebhookTest(t)
	w.applyWorkflow(t, `{name: big, entity: quote, trigger: {type: matches, condition: total > 50}, steps: [{type: wait, duration: 1d}]}`)
	account := w.mustCreate(t, "account", api.Fields{"name": "Borealis"})
	quote := w.mustCreate(t, "quote", api.Fields{"account": account, "quote_date": "2026-01-01", "currency": "EUR"})
	w.mustCreate(t, "quote_line", api.Fields{"quote": quote, "quantity": "1", "unit_price": "90 EUR"})
	awaitRuns(t, w.api, "quote", quote, "big waiting wait")
}

func TestWorkflow_MissingRateAsksOrAlerts(t *testing.T) {
	w := newWebhookTest(t)
	_, err := w.api.Company().Change(t.Context(), api.CompanyChange{Letterhead: api.Fields{"name": "Harbor"}, Currency: "EUR"})
	must(t, err)
	_, manager := w.userAtSite(t, "manager", "hq")
	const ask = `{type: approval, to: ["role:manager"], subject: Deal}`
	const large = `entity: opportunity, trigger: {type: matches, condition: amount > 50}`
	w.applyWorkflow(t, `{name: ask, `+large+`, steps: [`+ask+`]}`)
	w.applyWorkflow(t, `{name: later, `+large+`, steps: [{type: wait, duration: 1d}, `+ask+`]}`)
	w.applyWorkflow(t, `{name: route, entity: opportunity, trigger: {type: created}, steps: [
		{type: branch, condition: amount > 50, then: [`+ask+`]}]}`)
	deal := w.mustCreate(t, "opportunity", api.Fields{"name": "Ovens", "amount": "900 USD"})
	must(t, approveAsSeen(t, manager, awaitRuns(t, manager, "opportunity", deal, "ask approval", "later failed", "route failed")[0]))
	awaitRuns(t, manager, "opportunity", deal, "ask done approval:approved", "later failed", "route failed")
	w.awaitStoppedAlert(t, "later could not evaluate")
	w.awaitStoppedAlert(t, "route has failed")
}

func TestWorkflow_AdminsDecideWithoutAnApprover(t *testing.T) {
	for _, change := range []api.Fields{{"active": false}, {"roles": []string{"sales"}}} {
		t.Run(fmt.Sprint(change), func(t *testing.T) {
			w := newWebhookTest(t)
			manager, _ := w.userAtSite(t, "manager", "hq")
			adminID, admin := w.userAtSite(t, "admin", "hq")
			w.applyWorkflow(t, `{name: ask, entity: account, trigger: {type: created}, steps: [{type: approval, to: ["role:manager"], subject: New}]}`)
			account := w.mustCreate(t, "account", api.Fields{"name": "Borealis"})
			run := awaitRuns(t, admin, "account", account, "ask approval")[0]
			wantCode(t, approveAsSeen(t, admin, run), crm.CodeForbidden)

			w.mustPatch(t, "user", manager, change)
			w.awaitStoppedAlert(t, "without an active approver")
			eventually(t, func() error {
				page, _, err := admin.Records().Page(t.Context(), "activity", client.Query{Filter: "done != true"})
				if err != nil || len(page.Items) != 1 || page.Items[0].Text("owner") != adminID {
					return fmt.Errorf("got the open tasks %+v, %v, want one of the admin", page, err)
				}
				return nil
			})
			must(t, approveAsSeen(t, admin, run))
			awaitRuns(t, admin, "account", account, "ask done approval:approved")
		})
	}
}
