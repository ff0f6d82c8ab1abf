package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestWorkflow_OfflineEditsFireOnceInTheirOwnState(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		const note = `steps: [{type: create, entity: activity, set: {subject: "%s {{ last_name }}"}}]`
		master.ApplyWorkflow(t, `{name: hot, entity: lead, trigger: {type: matches, condition: rating == "hot"}, `+fmt.Sprintf(note, "Hot")+"}")
		const cooledTrigger = `trigger: {type: changed, fields: [rating], condition: was.rating == "hot"}, `
		master.ApplyWorkflow(t, `{name: cooled, entity: lead, `+cooledTrigger+fmt.Sprintf(note, "Cooled")+"}")
		master.ApplyWorkflow(t, `{name: any, entity: lead, trigger: {type: created, imports: true}, steps: [{type: wait, duration: 1d}]}`)
		master.Stop()
		servertest.ImportCSV(t, branch.Jobs(), api.ImportSpec{Entity: "lead"}, "last_name,rating\nImported,hot\n")
		id := branch.Create(t, "lead", api.Fields{"last_name": "Costa", "rating": "hot"})
		for _, change := range []api.Fields{{"title": "CEO"}, {"rating": "cold"}, {"rating": "warm"}, {"rating": "hot"}, {"rating": nil}} {
			branch.Patch(t, "lead", id, change)
		}
		servertest.AwaitRuns(t, branch.Client, "lead", id, "any requested")
		master = servertest.Start(t, master.Settings)
		servertest.AwaitRuns(t, branch.Client, "lead", id, "any waiting wait", "cooled done create", "cooled done create", "hot stopped", "hot stopped")
		branch.WantColumn(t, "activity", "", "subject", "Cooled Costa", "Cooled Costa")
		if out, err := master.Client.Workflows().Stop(t.Context(), "any"); out.Stopped != 2 {
			t.Errorf("stopped %d runs, %v, want also that of the imported lead", out.Stopped, err)
		}
		must(t, master.Client.Workflows().Remove(t.Context(), "hot"))
		servertest.AwaitRuns(t, branch.Client, "lead", id, "any stopped wait", "cooled done create", "cooled done create")
	})
}

func TestWorkflow_ButtonAndApprovalAtAnOfflineBranch(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		master, branch := servertest.NewPair(t)
		atBranch := func(role string) (local, remote *client.Client) {
			id, remote := master.AddUser(t, role, "lisbon")
			servertest.Eventually(t, func() error {
				token, err := branch.Client.Users().CreateToken(ctx, "user", id)
				local = &client.Client{BaseURL: branch.Client.BaseURL, Token: token.Token}
				return err
			})
			return local, remote
		}
		w := master.ApplyWorkflow(t, `{name: ask, entity: lead, trigger: {type: button, condition: rating != "hot"}, steps: [
			{type: approval, to: ["role:manager"], subject: "Promote {{ last_name }}?", else: [{type: notify, to: [owner, "role:sales"], subject: Refused}]},
			{type: update, set: {rating: hot}}]}`)
		sales, _ := atBranch("sales")
		auditor, _ := atBranch("auditor")
		manager, managerAtMaster := atBranch("manager")
		newLead := func(name string) string {
			out, err := sales.Records().Create(ctx, "lead", api.Fields{"last_name": name}, 0)
			must(t, err)
			return out.Item.ID
		}
		a, b := newLead("Alves"), newLead("Braga")
		wantCode := func(err error, want crm.Code) {
			t.Helper()
			if crm.CodeOf(err) != want {
				t.Errorf("got %v, want %s", err, want)
			}
		}
		master.Stop()
		wantCode(auditor.WorkflowRuns().Start(ctx, "ask", a), crm.CodeForbidden)
		must(t, sales.WorkflowRuns().Start(ctx, "ask", a))
		must(t, sales.WorkflowRuns().Start(ctx, "ask", b))
		wantCode(sales.WorkflowRuns().Start(ctx, "ask", a), crm.CodeConflict)
		servertest.AwaitRuns(t, sales, "lead", a, "ask requested")
		master = servertest.Start(t, master.Settings)
		runA, runB := servertest.AwaitRuns(t, manager, "lead", a, "ask approval")[0], servertest.AwaitRuns(t, sales, "lead", b, "ask approval")[0]
		if !runA.Approval.CanDecide || runB.Approval.CanDecide || runA.Approval.Subject != "Promote Alves?" {
			t.Errorf("got %+v for the manager and %+v for sales", runA.Approval, runB.Approval)
		}
		wantCode(sales.WorkflowRuns().Decide(ctx, runA.ID, api.WorkflowDecision{Decision: "approved"}), crm.CodeForbidden)
		wantCode(sales.WorkflowRuns().Start(ctx, "ask", a), crm.CodeConflict)

		// Runs keep their version.
		w.Definition.Steps[1].Set["rating"] = "cold"
		_, err := master.Client.Workflows().Save(ctx, api.WorkflowSave{WorkflowSource: api.WorkflowSource{Definition: &w.Definition}, BaseVersion: new(0)})
		wantCode(err, crm.CodeConflict)
		_, err = master.Client.Workflows().Save(ctx, api.WorkflowSave{WorkflowSource: api.WorkflowSource{Definition: &w.Definition}, BaseVersion: new(1)})
		must(t, err)

		// Both are approved offline, but head office receives a rejection of the second first.
		master.Stop()
		must(t, manager.WorkflowRuns().Decide(ctx, runA.ID, api.WorkflowDecision{Decision: "approved"}))
		must(t, manager.WorkflowRuns().Decide(ctx, runB.ID, api.WorkflowDecision{Decision: "approved"}))
		branch.Stop()
		master = servertest.Start(t, master.Settings)
		servertest.Eventually(t, master.App().Ready)
		must(t, managerAtMaster.WorkflowRuns().Decide(ctx, runB.ID, api.WorkflowDecision{Decision: "rejected"}))
		servertest.AwaitRuns(t, master.Client, "lead", b, "ask done approval:rejected notify")
		branch = servertest.Start(t, branch.Settings)
		servertest.AwaitRuns(t, sales, "lead", a, "ask done approval:approved update")
		servertest.WantRunError(t, servertest.AwaitRuns(t, manager, "lead", b, "ask done approval:rejected notify", "ask stopped")[1], "had no effect")
		branch.WantColumn(t, "lead", `rating == "hot"`, "last_name", "Alves")
		branch.WantColumn(t, "activity", `done == true`, "subject", "Promote Alves?", "Promote Braga?")
		branch.WantColumn(t, "activity", `kind == "note"`, "subject", "Approved: Promote Alves?", "Rejected: Promote Braga?", "Refused")
		wantCode(sales.WorkflowRuns().Start(ctx, "ask", a), crm.CodeInvalid)
		isRefusal := func(n api.Notification) bool { return n.Record.Title == "Refused" }
		var notes api.Items[api.Notification]
		if must(t, sales.Do(ctx, "GET", "/api/v1/notifications", nil, &notes)); len(notes.Items) != 3 || !slices.ContainsFunc(notes.Items, isRefusal) {
			t.Errorf("got the notifications %+v, want both outcomes and the refusal", notes.Items)
		}

		// A branch that skips its own checks cannot start a run on a record of another territory.
		foreign := master.Create(t, "lead", api.Fields{"last_name": "Holm"})
		jobs, err := master.Client.Jobs().List(ctx, client.JobQuery{State: api.QueuedCanceled})
		must(t, err)
		forged := queue.Values{crm.RequestWorkflow: crm.TextValue(jobs.Items[0].Group), crm.RequestRecord: crm.TextValue(foreign)}
		forgedOp := forged.Op(crm.OpCreate, crm.EntityWorkflowRequest, branch.App().NewID())
		_, err = branch.App().Commit(ctx, app.Caller{Actor: "operator"}, crm.Request{Intent: "forged", Ops: []crm.Op{forgedOp}})
		must(t, err)
		servertest.Eventually(t, func() error {
			if page, err := master.Client.WorkflowRuns().List(ctx, "ask", "stopped", ""); len(page.Items) != 2 {
				return fmt.Errorf("got %+v, %v, want a second refusal", page, err)
			}
			return nil
		})
		servertest.AwaitRuns(t, master.Client, "lead", foreign)
		master.WantColumn(t, "review", "", "kind")
	})
}

func TestWorkflow_LoopsAreStopped(t *testing.T) {
	w := servertest.NewStandalone(t)
	const count = `{name: %s, entity: lead, trigger: {type: changed, fields: [%s], condition: last_name == "%s"}, steps: [{type: update, set: {%s: "{{ %[4]s }}x"}}]}`
	w.ApplyWorkflow(t, fmt.Sprintf(count, "self", "title", "Self", "title"))
	w.ApplyWorkflow(t, fmt.Sprintf(count, "ping", "title", "Pair", "company"))
	w.ApplyWorkflow(t, fmt.Sprintf(count, "pong", "company", "Pair", "title"))
	self, pair := w.Create(t, "lead", api.Fields{"last_name": "Self"}), w.Create(t, "lead", api.Fields{"last_name": "Pair"})
	w.Patch(t, "lead", self, api.Fields{"title": "a"})
	w.Patch(t, "lead", pair, api.Fields{"title": "b"})
	servertest.WantRunError(t, servertest.AwaitRuns(t, w.Client, "lead", self, "self done update", "self stopped")[1], "triggered itself")
	runs := servertest.AwaitRuns(t, w.Client, "lead", pair,
		"ping done update", "ping done update", "ping done update", "pong done update", "pong done update", "pong failed")
	servertest.WantRunError(t, runs[5], "triggered each other")
	w.WantColumn(t, "lead", "", "title", "ax", "bxx")

	w.ApplyWorkflow(t, `{name: timer, entity: contact, trigger: {type: date, field: updated_at, offset: -1h}, steps: [{type: update, set: {title: "{{ title }}x"}}]}`)
	_, err := w.Client.Jobs().PauseQueue(t.Context())
	must(t, err)
	contact := w.Create(t, "contact", api.Fields{"last_name": "Timer"})
	w.Advance(t, time.Second)
	_, err = w.Client.Jobs().ResumeQueue(t.Context())
	must(t, err)
	servertest.AwaitRuns(t, w.Client, "contact", contact, "timer done update", "timer stopped")
}

func TestWorkflow_ScheduleRunsOncePerRecord(t *testing.T) {
	w := servertest.NewStandalone(t)
	rows := "last_name,title\n"
	for i := range 260 {
		rows += fmt.Sprintf("N%d,%d\n", i, i%2)
	}
	servertest.ImportCSV(t, w.Jobs(), api.ImportSpec{Entity: "contact"}, rows)
	w.ApplyWorkflow(t, `{name: daily, entity: contact, trigger: {type: schedule, cron: "0 9 * * *", condition: title == "1"}, steps: [{type: update, set: {department: "{{ department }}x"}}]}`)
	w.Advance(t, 72*time.Hour) // the missed times run once
	w.AwaitQueuedJobs(t, "workflow", api.QueuedDone, 130)
	w.Advance(t, 24*time.Hour)
	w.AwaitQueuedJobs(t, "workflow", api.QueuedDone, 260)
	w.WantColumn(t, "contact", "department != null", "department", slices.Repeat([]string{"xx"}, 130)...)

	next, err := w.Client.Jobs().List(t.Context(), client.JobQuery{State: api.QueuedWaiting, Kind: "workflow_scan"})
	must(t, err)
	must(t, w.Client.Jobs().Cancel(t.Context(), next.Items[0].ID))
	w.AwaitQueuedJobs(t, "workflow", api.QueuedFailed, 1) // reports that the workflow is disabled
	_, err = w.Client.Workflows().Enable(t.Context(), "daily")
	must(t, err)
	w.AwaitQueuedJobs(t, "workflow_scan", api.QueuedWaiting, 1)
}

func TestWorkflow_Templates(t *testing.T) {
	const day = 24 * time.Hour
	w := servertest.NewStandalone(t)
	user := func(name, role string) string {
		return w.Create(t, "user", api.Fields{"name": name, "email": name + "@example.com", "roles": []string{role}})
	}
	ana, rui := user("ana", "sales"), user("rui", "sales")
	user("max", "manager")
	user("bea", "billing")
	_, agent := w.AddUser(t, "service", "hq")
	account := w.Create(t, "account", api.Fields{"name": "Borealis"})
	contact := w.Create(t, "contact", api.Fields{"last_name": "Costa", "account": account, "email": "old@example.com"})
	setEmailAs(t, agent, contact, "costa@example.com")
	quiet := w.Create(t, "opportunity", api.Fields{"name": "Quiet", "account": account, "owner": ana}) // older than the workflow
	templates, err := w.Client.Workflows().Templates(t.Context())
	must(t, err)
	for _, d := range templates {
		_, err := w.Client.Workflows().Save(t.Context(), api.WorkflowSave{WorkflowSource: api.WorkflowSource{Definition: &d}})
		must(t, err)
		exported, err := w.Client.Workflows().Export(t.Context(), d.Name, 0)
		if must(t, err); w.ApplyWorkflow(t, exported.YAML).Version != 1 {
			t.Errorf("applying the export of %s made a new version", d.Name)
		}
	}
	lead := func() string { return w.Create(t, "lead", api.Fields{"last_name": "Costa"}) }
	for _, id := range []string{lead(), lead(), lead(), lead()} {
		servertest.AwaitRuns(t, w.Client, "lead", id, "assign-new-leads done branch:true assign update")
	}
	w.WantColumn(t, "lead", `status == "assigned"`, "owner", ana, ana, rui, rui)

	busy := w.Create(t, "opportunity", api.Fields{"name": "Busy", "account": account})
	w.Create(t, "opportunity", api.Fields{"name": "Lost", "account": account, "stage": "Closed Lost"})
	w.Create(t, "service_level", api.Fields{"code": "standard", "resolve_minutes": 30})
	late := w.Create(t, "case", api.Fields{"subject": "Late", "contact": contact})
	servertest.AwaitRuns(t, w.Client, "case", late, "escalate-case done update notify")
	w.Patch(t, "case", late, api.Fields{"status": "closed"})
	now := w.App().Now().UTC()
	today, dueDate := now.Format(time.DateOnly), now.Format("January 2, 2006")
	invoice := w.Create(t, "invoice", api.Fields{"account": account, "contact": contact, "invoice_date": today, "due_date": today, "currency": "EUR"})
	w.Create(t, "invoice_line", api.Fields{"invoice": invoice, "quantity": "2", "unit_price": "50.00 EUR"})
	w.Patch(t, "invoice", invoice, api.Fields{"status": "issued"})
	w.Advance(t, day+time.Minute)
	if m := w.Mail.Next(t); m.To != "costa@example.com" || !strings.Contains(m.Subject, "How did we do") {
		t.Errorf("got %+v, want the request for feedback", m)
	}
	w.Advance(t, 2*day)
	if m := w.Mail.Next(t); !strings.Contains(m.Text, dueDate+", and €100.00 is still unpaid") {
		t.Errorf("got %+v, want the reminder", m)
	}
	servertest.AwaitRuns(t, w.Client, "invoice", invoice, "remind-overdue-invoice waiting branch:false email wait")
	w.Patch(t, "opportunity", busy, api.Fields{"next_step": "Call"})
	w.Advance(t, 11*day)
	servertest.AwaitRuns(t, w.Client, "invoice", invoice, "remind-overdue-invoice done branch:false email wait branch:true notify")
	servertest.AwaitRuns(t, w.Client, "opportunity", quiet, "follow-up-quiet-deal done create")
	w.AwaitQueuedJobs(t, "workflow_timer", api.QueuedWaiting, 1)
	w.AwaitQueuedJobs(t, "workflow", api.QueuedWaiting, 0)
	w.WantColumn(t, "activity", `kind == "task"`, "subject", "Follow up on Quiet")

	// A timer that has been pruned can be set again.
	w.Advance(t, 15*day)
	servertest.AwaitRuns(t, w.Client, "opportunity", quiet)
	w.Patch(t, "opportunity", quiet, api.Fields{"next_step": "Call"})
	w.Advance(t, 15*day)
	servertest.AwaitRuns(t, w.Client, "opportunity", quiet, "follow-up-quiet-deal done create")
}

func TestWorkflow_FiresOnDerivedChangesAndExpiresApprovals(t *testing.T) {
	w := servertest.NewStandalone(t)
	w.Create(t, "user", api.Fields{"name": "Max", "email": "max@example.com", "roles": []string{"manager"}})
	w.ApplyWorkflow(t, `{name: large, entity: order, trigger: {type: matches, condition: total > 100}, steps: [{type: approval, to: [max@example.com], subject: "{{ account }}", duration: 2h}, {type: wait, duration: 1s}]}`)
	account := w.Create(t, "account", api.Fields{"name": "Borealis"})
	order := w.Create(t, "order", api.Fields{"account": account, "order_date": "2026-01-01", "currency": "EUR"})
	for range 3 {
		w.Create(t, "order_line", api.Fields{"order": order, "quantity": "1", "unit_price": "60 EUR"})
	}
	servertest.AwaitRuns(t, w.Client, "order", order, "large approval")
	w.Advance(t, 2*time.Hour)
	servertest.AwaitRuns(t, w.Client, "order", order, "large done approval:expired")
	w.WantColumn(t, "activity", "done == true", "subject", "Borealis")
}

func TestWorkflow_ApprovalFollowsTheRecordAndTheRoles(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		user, manager := master.AddUser(t, "manager", "lisbon")
		master.Create(t, "user", api.Fields{"name": "Hanna", "email": "hanna@example.com", "roles": []string{"manager"}})
		master.ApplyWorkflow(t, `{name: ask, entity: contact, trigger: {type: created, condition: last_name == "Old"}, steps: [{type: approval, to: ["role:manager"], subject: "{{ last_name }}"}]}`)
		account := master.Create(t, "account", api.Fields{"name": "Borealis"})
		old := master.Create(t, "contact", api.Fields{"last_name": "Old", "account": account})
		survivor := master.Create(t, "contact", api.Fields{"last_name": "New", "account": account})
		servertest.AwaitRuns(t, master.Client, "contact", old, "ask approval")
		master.Patch(t, "account", account, api.Fields{"territory": "iberia"})
		servertest.AwaitRuns(t, branch.Client, "contact", old, "ask approval")
		servertest.Eventually(t, func() error {
			openTasks := client.Query{Filter: fmt.Sprintf("owner == %q && done != true", user)}
			if page, _, err := branch.Client.Records().Page(t.Context(), "activity", openTasks); len(page.Items) != 1 {
				return fmt.Errorf("the new approver has %d tasks, %v", len(page.Items), err)
			}
			return nil
		})
		_, err := master.Client.Duplicates().Merge(t.Context(), "contact", old, survivor, nil, 0)
		must(t, err)
		run := servertest.AwaitRuns(t, manager, "contact", survivor, "ask approval")[0]
		if !run.Approval.CanDecide || run.Approval.Subject != "New" {
			t.Errorf("got %+v, want the current values for the new approver", run.Approval)
		}
		master.Create(t, "user", api.Fields{"name": "Ada", "email": "ada@example.com", "roles": []string{"admin"}})
		master.Patch(t, "user", user, api.Fields{"roles": []string{"auditor"}})
		if err := manager.WorkflowRuns().Decide(t.Context(), run.ID, api.WorkflowDecision{Decision: "approved"}); crm.CodeOf(err) != crm.CodeForbidden {
			t.Errorf("approval by a former manager: got %v, want forbidden", err)
		}
		must(t, master.Client.Do(t.Context(), "DELETE", "/api/v1/contact/"+survivor, nil, nil))
		servertest.AwaitRuns(t, master.Client, "contact", survivor, "ask failed")
	})
}

func TestWorkflow_PastDateFiresWhenTheConditionIsMet(t *testing.T) {
	w := servertest.NewStandalone(t)
	w.Patch(t, "permission", catalog.PermissionID("service", "account").String(), api.Fields{"read": "none"})
	w.ApplyWorkflow(t, `{name: copy, entity: account, trigger: {type: date, field: created_at, offset: -1d, condition: annual_revenue > 0},
		steps: [{type: update, set: {shipping_address: "{{ billing_address }}", description: "{{ annual_revenue / 3 }}"}}]}`)
	id := w.Create(t, "account", api.Fields{"name": "Borealis", "billing_address": map[string]string{"city": "Oslo", "country": "Norway"}})
	w.AwaitQueuedJobs(t, "workflow_timer", api.QueuedDone, 1)
	w.Patch(t, "account", id, api.Fields{"annual_revenue": "200 EUR"})
	servertest.AwaitRuns(t, w.Client, "account", id, "copy done update")
	w.WantColumn(t, "account", `shipping_address.city == "Oslo"`, "description", "66.67 EUR")
}

func TestWorkflow_InvalidDefinitions(t *testing.T) {
	w := servertest.NewStandalone(t)
	const created, wait = "type: created", "type: wait, duration: 1h"
	for _, c := range []struct{ entity, trigger, step, item string }{
		{"permission", created, wait, "entity"},
		{"webhook", created, wait, "entity"},
		{"lead", "type: sometimes", wait, "trigger.type"},
		{"lead", "type: matches", wait, "trigger.condition"},
		{"lead", "type: created, cron: x", wait, "trigger.cron"},
		{"lead", "type: created, when: x", wait, "yaml"},
		{"lead", "type: created, time_zone: Mars", wait, "trigger.time_zone"},
		{"lead", `type: schedule, cron: "0 0 30 2 *"`, wait, "trigger.cron"},
		{"lead", `type: schedule, cron: "@every 1s"`, wait, "trigger.cron"},
		{"lead", "type: date, field: title", wait, "trigger.field"},
		{"lead", "type: changed, fields: [titel]", wait, "trigger.fields"},
		{"lead", created, "type: wait, duration: -1h", "steps.1.duration"},
		{"lead", created, "type: branch, condition: was.title == title", "steps.1.condition"},
		{"lead", created, "type: branch, condition: title == null, else: [{type: update, set: {rating: tepid}}]", "steps.1.else.1.set.rating"},
		{"lead", created, `type: update, set: {title: "{{ title"}`, "steps.1.set.title"},
		{"lead", created, `type: update, set: {owner: nobody@example.com}`, "steps.1.set.owner"},
		{"lead", created, `type: assign, to: ["role:none"]`, "steps.1.to"},
		{"lead", created, `type: assign, to: [email]`, "steps.1.to"},
		{"lead", created, `type: webhook, webhook: none`, "steps.1.webhook"},
		{"lead", created, "type: create, entity: share, set: {entity: lead}", "steps.1.set.entity"},
		{"contact", created, "type: update, link: title, set: {title: x}", "steps.1.link"},
		{"contact", created, "type: update, link: acount, set: {name: x}", "steps.1.link"},
		{"contact", created, "type: update, link: account, set: {last_name: x}", "steps.1.set.last_name"},
		{"contact", created, "type: update, link: owner, set: {roles: admin}", "steps.1.set.roles"},
		{"user", created, "type: update, set: {roles: admin}", "steps.1.set.roles"},
		{"contact", created, "type: update, set: {national_id: x}", "steps.1.set.national_id"},
		{"contact", created, `type: notify, to: [owner], subject: "{{ national_id }}"`, "steps.1.subject"},
	} {
		text := fmt.Sprintf("{name: bad, entity: %s, trigger: {%s}, steps: [{%s}]}", c.entity, c.trigger, c.step)
		_, err := w.Client.Workflows().Save(t.Context(), api.WorkflowSave{WorkflowSource: api.WorkflowSource{YAML: text}})
		if e := app.ErrorOf(err); e.Code != crm.CodeInvalid || e.Item != c.item {
			t.Errorf("%s: got %v, want an error about %s", text, err, c.item)
		}
	}
}
