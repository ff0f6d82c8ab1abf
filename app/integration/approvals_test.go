package integration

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
	"github.com/tradepost-crm/tradepost/server/servertest"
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
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		user, _ := master.AddUser(t, "manager", "lisbon")
		branch.CatchUp(t)
		token, err := branch.Client.Users().CreateToken(t.Context(), "user", user)
		must(t, err)
		manager := &client.Client{BaseURL: branch.Client.BaseURL, Token: token.Token}
		master.ApplyWorkflow(t, `{name: big, entity: opportunity, trigger: {type: matches, condition: amount > 50}, steps: [
			{type: approval, to: ["role:manager"], subject: Deal}, {type: update, set: {next_step: "{{ amount }}"}}]}`)
		account := branch.Create(t, "account", api.Fields{"name": "Borealis"})
		deal := branch.Create(t, "opportunity", api.Fields{"name": "Ovens", "account": account, "amount": "60.00 EUR"})
		run := servertest.AwaitRuns(t, manager, "opportunity", deal, "big approval")[0]

		master.Stop()
		must(t, approveAsSeen(t, manager, run))
		branch.Stop()
		master = servertest.Start(t, master.Settings)
		servertest.Eventually(t, master.App().Ready)
		master.Patch(t, "opportunity", deal, api.Fields{"amount": "900.00 EUR"})
		branch = servertest.Start(t, branch.Settings)
		run = servertest.AwaitRuns(t, manager, "opportunity", deal, "big approval approval:outdated")[0]
		wantApprovalChanges(t, run, "amount: 60.00 EUR > 900.00 EUR")
		servertest.PassTime(3 * time.Second)
		branch.WantColumn(t, "activity", "done != true", "subject", "Deal", "Changed, approve again: Deal")

		// An approver's own offline edit is covered, and one that follows the run is not.
		master.Stop()
		branch.Patch(t, "opportunity", deal, api.Fields{"amount": "800.00 EUR"})
		must(t, approveAsSeen(t, manager, servertest.AwaitRuns(t, manager, "opportunity", deal, "big approval approval:outdated")[0]))
		master = servertest.Start(t, master.Settings)
		const done = "big done approval:outdated approval:approved update"
		servertest.AwaitRuns(t, manager, "opportunity", deal, done)
		master.Stop()
		branch.Patch(t, "opportunity", deal, api.Fields{"amount": "999.00 EUR"})
		master = servertest.Start(t, master.Settings)
		wantApprovalChanges(t, servertest.AwaitRuns(t, manager, "opportunity", deal, "big approval", done)[0], "amount: 800.00 EUR > 999.00 EUR")
		master.WantColumn(t, "opportunity", "", "next_step", "")
	})
}

func TestWorkflow_LaterChangeAsksAgain(t *testing.T) {
	w := servertest.NewStandalone(t)
	_, manager := w.AddUser(t, "manager", "hq")
	w.ApplyWorkflow(t, `{name: ask, entity: order, trigger: {type: matches, condition: total > 50}, steps: [
		{type: approval, to: ["role:manager"], subject: "{{ account.name }}"}, {type: wait, duration: 1h},
		{type: email, to: [ok@example.com], subject: "{{ total }}", body: Hi},
		{type: update, set: {discount: "10"}}, {type: update, set: {description: Approved}}]}`)
	account := w.Create(t, "account", api.Fields{"name": "Borealis"})
	order := w.Create(t, "order", api.Fields{"account": account, "order_date": "2026-01-01", "currency": "EUR"})
	gift := w.Create(t, "order_line", api.Fields{"order": order, "quantity": "1", "unit_price": "0.00 EUR"})
	line := w.Create(t, "order_line", api.Fields{"order": order, "quantity": "1", "unit_price": "60.00 EUR", "description": "Tin"})
	const asking, waiting = "ask approval", "ask waiting approval:approved wait"
	const outdated, done = "ask done approval:approved wait approval:outdated", "ask done approval:approved wait email update update"
	await := func(want ...string) api.WorkflowRun {
		t.Helper()
		return servertest.AwaitRuns(t, manager, "order", order, want...)[0]
	}

	stale := await(asking)
	w.Patch(t, "order_line", line, api.Fields{"quantity": "2"})
	servertest.WantCode(t, approveAsSeen(t, manager, stale), crm.CodeConflict)
	servertest.WantCode(t, manager.WorkflowRuns().Decide(t.Context(), stale.ID, api.WorkflowDecision{Decision: "approved"}), crm.CodeConflict)
	must(t, approveAsSeen(t, manager, await(asking)))

	// During the wait, a line changes without affecting the total, and then a linked record.
	await(waiting)
	w.Patch(t, "order_line", line, api.Fields{"description": "Gold"})
	run := await(asking, outdated)
	wantApprovalChanges(t, run, "description: Tin > Gold")
	must(t, approveAsSeen(t, manager, run))
	await(outdated, waiting)
	w.Patch(t, "account", account, api.Fields{"name": "Cirrus"})
	w.Advance(t, time.Hour)
	run = await(asking, outdated, outdated)
	if n := w.Mail.UnreadCount(); n > 0 {
		t.Errorf("%d emails were sent without a current approval", n)
	}

	// Neither unrelated edits nor the workflow's own discount ask again.
	w.Patch(t, "order", order, api.Fields{"region": "North"})
	must(t, approveAsSeen(t, manager, run))
	await(outdated, outdated, waiting)
	w.Patch(t, "order_line", line, api.Fields{"quantity": "2", "line_number": 7})
	w.Advance(t, time.Hour)
	await(outdated, outdated, done)
	w.Patch(t, "order", order, api.Fields{"status": "open"})

	// The approval outlives its run.
	w.Advance(t, 15*24*time.Hour)
	servertest.AwaitRuns(t, w.Client, "order", order)
	must(t, w.Client.Do(t.Context(), "DELETE", "/api/v1/order_line/"+gift, nil, nil))
	wantApprovalChanges(t, servertest.AwaitRuns(t, w.Client, "order", order, asking)[0], "quantity: 1 > ", "unit_price: 0.00 EUR > ")
	must(t, w.Client.Workflows().Remove(t.Context(), "ask"))
}

func TestWorkflow_ChangeReachesTheRightApproverOnce(t *testing.T) {
	w := servertest.NewStandalone(t)
	_, sales := w.AddUser(t, "sales", "hq")
	_, manager := w.AddUser(t, "manager", "hq")
	w.ApplyWorkflow(t, `{name: ask, entity: lead, trigger: {type: changed, fields: [title]}, steps: [{type: branch, condition: annual_revenue > 100,
		then: [{type: approval, to: ["role:manager"], subject: Large}], else: [{type: approval, to: ["role:sales"], subject: Small}]}]}`)
	lead := w.Create(t, "lead", api.Fields{"last_name": "Costa"})
	w.Patch(t, "lead", lead, api.Fields{"title": "CEO"})
	servertest.AwaitRuns(t, sales, "lead", lead, "ask approval branch:false")
	w.Patch(t, "lead", lead, api.Fields{"annual_revenue": "900 EUR"})
	must(t, approveAsSeen(t, sales, servertest.AwaitRuns(t, sales, "lead", lead, "ask approval branch:false")[0]))
	const asking, outdated, done = "ask approval branch:true", "ask done branch:false approval:outdated", "ask done branch:true approval:approved"
	must(t, approveAsSeen(t, manager, servertest.AwaitRuns(t, manager, "lead", lead, asking, outdated)[0]))
	servertest.AwaitRuns(t, manager, "lead", lead, outdated, done)
	w.Patch(t, "lead", lead, api.Fields{"title": "CFO"}) // also fires the trigger
	servertest.AwaitRuns(t, manager, "lead", lead, asking, outdated, done)
}

func TestWorkflow_OutputRevealsNoHiddenField(t *testing.T) {
	w := servertest.NewStandalone(t)
	_, service := w.AddUser(t, "service", "hq")
	_, manager := w.AddUser(t, "manager", "hq")
	const text, full, masked = `"{{ account }} {{ account.annual_revenue * 2 }}"`, "Borealis €1,554.00", "Borealis [hidden]"
	w.ApplyWorkflow(t, strings.ReplaceAll(`{name: tell, entity: contact, trigger: {type: created}, steps: [
		{type: notify, to: ["role:manager"], subject: TEXT, body: TEXT}, {type: create, entity: activity, set: {subject: TEXT, body: TEXT}},
		{type: email, to: [email, "role:manager"], subject: TEXT, body: TEXT},
		{type: approval, to: ["role:service"], subject: TEXT, body: TEXT}, {type: update, set: {department: TEXT}}]}`, "TEXT", text))
	account := w.Create(t, "account", api.Fields{"name": "Borealis", "annual_revenue": "777.00 EUR"})
	contact := w.Create(t, "contact", api.Fields{"last_name": "Costa", "account": account, "email": "service@example.com"})
	emails := w.Mail.NextByRecipient(t, 2)
	for _, reader := range []struct {
		client        *client.Client
		address, want string
	}{{service, "service@example.com", masked}, {manager, "manager@example.com", full}} {
		a := servertest.AwaitRuns(t, reader.client, "contact", contact, "tell approval notify create email")[0].Approval
		if a.Subject != reader.want || a.Body != reader.want || strings.Contains(fmt.Sprint(a.Values), "777.00") != (reader.want == full) {
			t.Errorf("got the request %+v, want %q", a, reader.want)
		}
		if m := emails[reader.address]; m.Subject != reader.want || strings.TrimSpace(m.Text) != reader.want {
			t.Errorf("got the email %+v, want %q", m, reader.want)
		}
	}
	w.WantColumn(t, "activity", "", "body", masked, masked, masked, masked, masked)
	must(t, approveAsSeen(t, service, servertest.AwaitRuns(t, service, "contact", contact, "tell approval notify create email")[0]))
	const failed = "tell failed notify create email approval:approved"
	failedRun := servertest.AwaitRuns(t, w.Client, "contact", contact, failed)[0]
	servertest.WantRunError(t, failedRun, "account.annual_revenue is hidden from users with the role service")
	servertest.WantRunError(t, servertest.AwaitRuns(t, service, "contact", contact, failed)[0], "an administrator can see")
	w.WantColumn(t, "contact", "", "department", "")
	w.WantColumn(t, "activity", "", "subject", masked, masked, masked, masked, masked, "Approved: "+masked)

	// The service role reads activities, but no opportunities.
	w.ApplyWorkflow(t, `{name: deal, entity: opportunity, trigger: {type: created}, steps: [{type: notify, to: ["role:manager"],
		subject: "{{ name }} {{ amount }} {{ account.exists(order, payment_terms != null) }} {{ account.exists(contact) }}"}]}`)
	deal := w.Create(t, "opportunity", api.Fields{"name": "Ovens", "account": account, "amount": "5 EUR"})
	servertest.AwaitRuns(t, w.Client, "opportunity", deal, "deal done notify")
	w.WantColumn(t, "activity", "opportunity != null", "subject", "Ovens [hidden] [hidden] Yes")
}

func TestWorkflow_RevokedApprovalResetsMarksAndKeepsAsking(t *testing.T) {
	w := servertest.NewStandalone(t)
	_, manager := w.AddUser(t, "manager", "hq")
	w.ApplyWorkflow(t, `{name: big, entity: opportunity, trigger: {type: matches, condition: amount > 50}, steps: [
		{type: approval, to: ["role:manager"], subject: Deal, duration: 1h},
		{type: update, set: {next_step: almost}}, {type: update, set: {next_step: approved, description: approved}}]}`)
	account := w.Create(t, "account", api.Fields{"name": "Borealis"})
	deal := w.Create(t, "opportunity", api.Fields{"name": "Ovens", "account": account, "amount": "60 EUR", "next_step": "Call"})
	await := func(want ...string) api.WorkflowRun {
		t.Helper()
		return servertest.AwaitRuns(t, manager, "opportunity", deal, want...)[0]
	}
	const asking, done = "big approval", "big done approval:approved update update"
	const expired, rejected = "big done approval:expired", "big done approval:rejected"
	must(t, approveAsSeen(t, manager, await(asking)))
	await(done)
	w.Patch(t, "opportunity", deal, api.Fields{"amount": "61 EUR", "description": "Mine"})
	run := await(asking, done)
	w.WantColumn(t, "opportunity", `description == "Mine"`, "next_step", "Call")

	must(t, manager.WorkflowRuns().Decide(t.Context(), run.ID, api.WorkflowDecision{Decision: "rejected"}))
	await(done, rejected)
	w.Patch(t, "opportunity", deal, api.Fields{"amount": "62 EUR"})
	await(asking, done, rejected)
	w.Advance(t, time.Hour)
	await(done, expired, rejected)
	w.Patch(t, "opportunity", deal, api.Fields{"amount": "900 EUR"})
	must(t, approveAsSeen(t, manager, await(asking, done, expired, rejected)))
	await(done, done, expired, rejected)
	w.WantColumn(t, "opportunity", "", "next_step", "approved")

	// Another run is already asking when the approval is revoked.
	w.ApplyWorkflow(t, `{name: big, entity: opportunity, trigger: {type: changed, fields: [name]}, steps: [
		{type: approval, to: ["role:manager"], subject: Deal}]}`)
	w.Patch(t, "opportunity", deal, api.Fields{"name": "Stoves"})
	await(asking, done, done, expired, rejected)
	w.Patch(t, "opportunity", deal, api.Fields{"amount": "901 EUR"})
	await(asking, done, done, expired, "big done approval:outdated", rejected)
	w.WantColumn(t, "opportunity", "", "next_step", "Call")
}

func TestWorkflow_ApprovalCoversTermsAndRecipients(t *testing.T) {
	w := servertest.NewStandalone(t)
	_, manager := w.AddUser(t, "manager", "hq")
	w.ApplyWorkflow(t, `{name: ask, entity: order, trigger: {type: created}, steps: [
		{type: approval, to: ["role:manager"], subject: Offer}, {type: update, set: {status: confirmed, description: Approved}},
		{type: branch, condition: region == "North"}, {type: wait, duration: 1h}, {type: email, to: [contact], subject: Offer, body: Hi}]}`)
	account := w.Create(t, "account", api.Fields{"name": "Borealis"})
	contact := w.Create(t, "contact", api.Fields{"account": account, "email": "costa@example.com"})
	order := w.Create(t, "order", api.Fields{"account": account, "contact": contact, "order_date": "2026-01-01", "currency": "EUR"})
	w.Create(t, "order_line", api.Fields{"order": order, "quantity": "1", "unit_price": "60.00 EUR"})
	const asking, steps = "ask approval", " approval:approved update branch:false wait"
	for field, value := range (api.Fields{"region": "South", "payment_terms": "Net 90", "shipping_address": api.Fields{"city": "Faro"}}) {
		stale := servertest.AwaitRuns(t, manager, "order", order, asking)[0]
		w.Patch(t, "order", order, api.Fields{field: value})
		servertest.WantCode(t, approveAsSeen(t, manager, stale), crm.CodeConflict)
	}
	must(t, approveAsSeen(t, manager, servertest.AwaitRuns(t, manager, "order", order, asking)[0]))
	servertest.AwaitRuns(t, manager, "order", order, "ask waiting"+steps)
	setEmailAs(t, w.Client, contact, "other@example.com")
	w.Advance(t, time.Hour)
	run := servertest.AwaitRuns(t, manager, "order", order, asking, "ask done"+steps+" approval:outdated")[0]
	wantApprovalChanges(t, run, "email: costa@example.com > other@example.com")

	// A confirmed order cannot become a draft again.
	w.WantColumn(t, "order", "description == null", "status", "confirmed")
	w.WantCount(t, "activity", `subject == "No longer approved, but could not be reset: Status"`, 1)
}

func setEmailAs(t *testing.T, cl *client.Client, contact, address string) {
	t.Helper()
	_, err := cl.Records().Patch(t.Context(), "contact", contact, "", api.Fields{"email": address}, 0)
	must(t, err)
}

func TestWorkflow_HiddenValuesStayInTheCompany(t *testing.T) {
	w := servertest.NewStandalone(t)
	_, agent := w.AddUser(t, "service", "hq")
	owner, manager := w.AddUser(t, "manager", "hq")
	account := w.Create(t, "account", api.Fields{"name": "Borealis", "annual_revenue": "777.00 EUR"})
	contact := w.Create(t, "contact", api.Fields{"last_name": "Costa", "account": account})
	start := func(entity, step string, fields api.Fields, want string) api.WorkflowRun {
		t.Helper()
		w.ApplyWorkflow(t, fmt.Sprintf(`{name: %s, entity: %[1]s, trigger: {type: created}, steps: [%s]}`, entity, step))
		return servertest.AwaitRuns(t, w.Client, entity, w.Create(t, entity, fields), entity+" "+want)[0]
	}
	const email = `{type: email, to: [contact], subject: "{{ payment_terms }}", body: "{{ %s }}"}`
	order := api.Fields{"account": account, "contact": contact, "order_date": "2026-01-01", "currency": "EUR", "payment_terms": "Net 90"}
	setEmailAs(t, agent, contact, "service+x@example.com")
	run := start("order", fmt.Sprintf(email, "account.annual_revenue"), order, "failed")
	servertest.WantRunError(t, run, "account.annual_revenue is hidden from the user who set contact.email")
	start("order", fmt.Sprintf(email, "total"), order, "done email")
	if m := w.Mail.Next(t); !strings.Contains(m.Subject, "90") || strings.Contains(m.Text, "777") {
		t.Errorf("got %+v, want only the terms, which customers may see", m)
	}
	setEmailAs(t, manager, contact, "costa@example.com")
	w.Patch(t, "user", owner, api.Fields{"active": false})
	start("order", fmt.Sprintf(email, "account.annual_revenue"), order, "done email")
	if m := w.Mail.Next(t); !strings.Contains(m.Text, "777") {
		t.Errorf("got %+v, want the value", m)
	}
	const queued = `{type: create, entity: activity, set: {kind: email, delivery: queued, body: "{{ account.annual_revenue }}"}}`
	servertest.WantRunError(t, start("order", queued, order, "failed"), "account.annual_revenue is hidden")

	const toCase = `{type: create, entity: case, set: {account: "{{ account }}", subject: "{{ subject }}", description: "{{ %s }}"}}`
	note := api.Fields{"account": account, "subject": "Visit", "body": "Internal", "at": time.Now()}
	servertest.WantRunError(t, start("activity", fmt.Sprintf(toCase, "body"), note, "failed"), "activity.body is hidden from customers")
	start("activity", fmt.Sprintf(toCase, "account.name"), note, "done create")
}

func TestWorkflow_DocumentedExample(t *testing.T) {
	w := servertest.NewStandalone(t)
	owner, manager := w.AddUser(t, "manager", "hq")
	for _, role := range strings.Fields("sales service billing shipping auditor data_protection") {
		w.AddUser(t, role, "hq")
	}
	page, err := os.ReadFile("../../docs/administration/workflows.md")
	must(t, err)
	_, example, _ := strings.Cut(string(page), "```yaml")
	example, _, _ = strings.Cut(example, "```")
	w.ApplyWorkflow(t, example)
	account := w.Create(t, "account", api.Fields{"name": "Borealis"})
	deal := w.Create(t, "opportunity", api.Fields{"name": "Ovens", "account": account, "amount": "60000 EUR", "owner": owner})
	must(t, approveAsSeen(t, manager, servertest.AwaitRuns(t, manager, "opportunity", deal, "large-deal approval")[0]))
	servertest.AwaitRuns(t, manager, "opportunity", deal, "large-deal done approval:approved create")
	w.WantColumn(t, "activity", `kind == "task"`, "subject", "Approve Ovens for Borealis", "Send the contract for Ovens")
}

func TestWorkflow_FirstDerivedValueMatches(t *testing.T) {
	w := servertest.NewStandalone(t)
	w.ApplyWorkflow(t, `{name: big, entity: quote, trigger: {type: matches, condition: total > 50}, steps: [{type: wait, duration: 1d}]}`)
	account := w.Create(t, "account", api.Fields{"name": "Borealis"})
	quote := w.Create(t, "quote", api.Fields{"account": account, "quote_date": "2026-01-01", "currency": "EUR"})
	w.Create(t, "quote_line", api.Fields{"quote": quote, "quantity": "1", "unit_price": "90 EUR"})
	servertest.AwaitRuns(t, w.Client, "quote", quote, "big waiting wait")
}

func TestWorkflow_MissingRateAsksOrAlerts(t *testing.T) {
	w := servertest.NewStandalone(t)
	_, err := w.Client.Company().Change(t.Context(), api.CompanyChange{Letterhead: api.Fields{"name": "Harbor"}, Currency: "EUR"})
	must(t, err)
	_, manager := w.AddUser(t, "manager", "hq")
	const ask = `{type: approval, to: ["role:manager"], subject: Deal}`
	const large = `entity: opportunity, trigger: {type: matches, condition: amount > 50}`
	w.ApplyWorkflow(t, `{name: ask, `+large+`, steps: [`+ask+`]}`)
	w.ApplyWorkflow(t, `{name: later, `+large+`, steps: [{type: wait, duration: 1d}, `+ask+`]}`)
	w.ApplyWorkflow(t, `{name: route, entity: opportunity, trigger: {type: created}, steps: [
		{type: branch, condition: amount > 50, then: [`+ask+`]}]}`)
	deal := w.Create(t, "opportunity", api.Fields{"name": "Ovens", "amount": "900 USD"})
	must(t, approveAsSeen(t, manager, servertest.AwaitRuns(t, manager, "opportunity", deal, "ask approval", "later failed", "route failed")[0]))
	servertest.AwaitRuns(t, manager, "opportunity", deal, "ask done approval:approved", "later failed", "route failed")
	w.AwaitStoppedAlert(t, "later could not evaluate")
	w.AwaitStoppedAlert(t, "route has failed")
}

func TestWorkflow_AdminsDecideWithoutAnApprover(t *testing.T) {
	for _, change := range []api.Fields{{"active": false}, {"roles": []string{"sales"}}} {
		t.Run(fmt.Sprint(change), func(t *testing.T) {
			w := servertest.NewStandalone(t)
			manager, _ := w.AddUser(t, "manager", "hq")
			adminID, admin := w.AddUser(t, "admin", "hq")
			w.ApplyWorkflow(t, `{name: ask, entity: account, trigger: {type: created}, steps: [{type: approval, to: ["role:manager"], subject: New}]}`)
			account := w.Create(t, "account", api.Fields{"name": "Borealis"})
			run := servertest.AwaitRuns(t, admin, "account", account, "ask approval")[0]
			servertest.WantCode(t, approveAsSeen(t, admin, run), crm.CodeForbidden)

			w.Patch(t, "user", manager, change)
			w.AwaitStoppedAlert(t, "without an active approver")
			servertest.Eventually(t, func() error {
				page, _, err := admin.Records().Page(t.Context(), "activity", client.Query{Filter: "done != true"})
				if err != nil || len(page.Items) != 1 || page.Items[0].Text("owner") != adminID {
					return fmt.Errorf("got the open tasks %+v, %v, want one of the admin", page, err)
				}
				return nil
			})
			must(t, approveAsSeen(t, admin, run))
			servertest.AwaitRuns(t, admin, "account", account, "ask done approval:approved")
		})
	}
}
