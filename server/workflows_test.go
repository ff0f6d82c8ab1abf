package server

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
)

func (n *testNode) applyWorkflow(t *testing.T, text string) api.Workflow {
	t.Helper()
	w, err := n.api.Workflows().Save(t.Context(), api.WorkflowSave{WorkflowSource: api.WorkflowSource{YAML: text}})
	must(t, err)
	return w
}

// awaitRuns waits until a record's runs are exactly the wanted ones, each as "workflow state step:result…" and sorted.
func awaitRuns(t *testing.T, cl *client.Client, entity, id string, want ...string) (runs []api.WorkflowRun) {
	t.Helper()
	summary := func(r api.WorkflowRun) string {
		text := r.Workflow + " " + r.State
		for _, s := range r.Steps {
			text += " " + strings.TrimSuffix(s.Type+":"+s.Result, ":")
		}
		return text
	}
	eventually(t, func() error {
		out, err := cl.WorkflowRuns().ForRecord(t.Context(), entity, id)
		runs = slices.SortedFunc(slices.Values(out.Runs), func(a, b api.WorkflowRun) int { return strings.Compare(summary(a), summary(b)) })
		if err != nil || !slices.EqualFunc(runs, want, func(r api.WorkflowRun, w string) bool { return summary(r) == w }) {
			return fmt.Errorf("got runs %+v, %v, want %q", runs, err, want)
		}
		return nil
	})
	return runs
}

// wantColumn checks the sorted values of one field in the records that match a filter.
func (n *testNode) wantColumn(t *testing.T, entity, filter, field string, want ...string) {
	t.Helper()
	var got []string
	for r, err := range n.api.Records().List(t.Context(), entity, client.Query{Filter: filter}) {
		must(t, err)
		got = append(got, r.Text(field))
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("%s.%s where %s: got %q, want %q", entity, field, filter, got, want)
	}
}

func wantRunError(t *testing.T, r api.WorkflowRun, want string) {
	t.Helper()
	if !strings.Contains(r.Error, want) {
		t.Errorf("run of %s: got the error %q, want %q", r.Workflow, r.Error, want)
	}
}

func TestWorkflow_OfflineEditsFireOnceInTheirOwnState(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		const note = `steps: [{type: create, entity: activity, set: {subject: "%s {{ last_name }}"}}]`
		master.applyWorkflow(t, `{name: hot, entity: lead, trigger: {type: matches, condition: rating == "hot"}, `+fmt.Sprintf(note, "Hot")+"}")
		const cooledTrigger = `trigger: {type: changed, fields: [rating], condition: was.rating == "hot"}, `
		master.applyWorkflow(t, `{name: cooled, entity: lead, `+cooledTrigger+fmt.Sprintf(note, "Cooled")+"}")
		master.applyWorkflow(t, `{name: any, entity: lead, trigger: {type: created, imports: true}, steps: [{type: wait, duration: 1d}]}`)
		master.stop()
		importCSV(t, branch.jobs, api.ImportSpec{Entity: "lead"}, "last_name,rating\nImported,hot\n")
		id := branch.mustCreate(t, "lead", api.Fields{"last_name": "Costa", "rating": "hot"})
		for _, change := range []api.Fields{{"title": "CEO"}, {"rating": "cold"}, {"rating": "warm"}, {"rating": "hot"}, {"rating": nil}} {
			branch.mustPatch(t, "lead", id, change)
		}
		awaitRuns(t, branch.api, "lead", id)
		master = startNode(t, master.settings)
		awaitRuns(t, branch.api, "lead", id, "any waiting wait", "cooled done create", "cooled done create", "hot done create", "hot done create")
		branch.wantColumn(t, "activity", "", "subject", "Hot Costa", "Hot Costa", "Cooled Costa", "Cooled Costa")
		if out, err := master.api.Workflows().Stop(t.Context(), "any"); out.Stopped != 2 {
			t.Errorf("stopped %d runs, %v, want also that of the imported lead", out.Stopped, err)
		}
		must(t, master.api.Workflows().Remove(t.Context(), "hot"))
		awaitRuns(t, branch.api, "lead", id, "any stopped wait", "cooled done create", "cooled done create")
	})
}

func TestWorkflow_ButtonAndApprovalAtAnOfflineBranch(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		master, branch := newPair(t)
		atBranch := func(role string) (local, remote *client.Client) {
			id, remote := master.userWithRole(t, role)
			eventually(t, func() error {
				token, err := branch.api.Users().CreateToken(ctx, "user", id)
				local = &client.Client{BaseURL: branch.api.BaseURL, Token: token.Token}
				return err
			})
			return local, remote
		}
		w := master.applyWorkflow(t, `{name: ask, entity: lead, trigger: {type: button, condition: rating != "hot"}, steps: [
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
		master.stop()
		wantCode(auditor.WorkflowRuns().Start(ctx, "ask", a), crm.CodeForbidden)
		must(t, sales.WorkflowRuns().Start(ctx, "ask", a))
		must(t, sales.WorkflowRuns().Start(ctx, "ask", b))
		wantCode(sales.WorkflowRuns().Start(ctx, "ask", a), crm.CodeConflict)
		awaitRuns(t, sales, "lead", a, "ask requested")
		master = startNode(t, master.settings)
		runA, runB := awaitRuns(t, manager, "lead", a, "ask approval")[0], awaitRuns(t, sales, "lead", b, "ask approval")[0]
		if !runA.Approval.CanDecide || runB.Approval.CanDecide || runA.Approval.Subject != "Promote Alves?" {
			t.Errorf("got %+v for the manager and %+v for sales", runA.Approval, runB.Approval)
		}
		wantCode(sales.WorkflowRuns().Decide(ctx, runA.ID, api.WorkflowDecision{Decision: "approved"}), crm.CodeForbidden)
		wantCode(sales.WorkflowRuns().Start(ctx, "ask", a), crm.CodeConflict)

		// Runs keep their version.
		w.Definition.Steps[1].Set["rating"] = "cold"
		_, err := master.api.Workflows().Save(ctx, api.WorkflowSave{WorkflowSource: api.WorkflowSource{Definition: &w.Definition}, BaseVersion: new(0)})
		wantCode(err, crm.CodeConflict)
		_, err = master.api.Workflows().Save(ctx, api.WorkflowSave{WorkflowSource: api.WorkflowSource{Definition: &w.Definition}, BaseVersion: new(1)})
		must(t, err)

		// Both are approved offline, but head office receives a rejection of the second first.
		master.stop()
		must(t, manager.WorkflowRuns().Decide(ctx, runA.ID, api.WorkflowDecision{Decision: "approved"}))
		must(t, manager.WorkflowRuns().Decide(ctx, runB.ID, api.WorkflowDecision{Decision: "approved"}))
		branch.stop()
		master = startNode(t, master.settings)
		eventually(t, master.app.Ready)
		must(t, managerAtMaster.WorkflowRuns().Decide(ctx, runB.ID, api.WorkflowDecision{Decision: "rejected"}))
		awaitRuns(t, master.api, "lead", b, "ask done approval:rejected notify")
		branch = startNode(t, branch.settings)
		awaitRuns(t, sales, "lead", a, "ask done approval:approved update")
		wantRunError(t, awaitRuns(t, manager, "lead", b, "ask done approval:rejected notify", "ask stopped")[1], "had no effect")
		branch.wantColumn(t, "lead", `rating == "hot"`, "last_name", "Alves")
		branch.wantColumn(t, "activity", `done == true`, "subject", "Promote Alves?", "Promote Braga?")
		branch.wantColumn(t, "activity", `kind == "note"`, "subject", "Approved: Promote Alves?", "Rejected: Promote Braga?", "Refused")
		wantCode(sales.WorkflowRuns().Start(ctx, "ask", a), crm.CodeInvalid)
		isRefusal := func(n api.Notification) bool { return n.Record.Title == "Refused" }
		var notes api.Items[api.Notification]
		if must(t, sales.Do(ctx, "GET", "/api/v1/notifications", nil, &notes)); len(notes.Items) != 3 || !slices.ContainsFunc(notes.Items, isRefusal) {
			t.Errorf("got the notifications %+v, want both outcomes and the refusal", notes.Items)
		}

		// A branch that skips its own checks cannot start a run on a record of another territory.
		foreign := master.mustCreate(t, "lead", api.Fields{"last_name": "Holm"})
		jobs, err := master.api.JobQueue().List(ctx, client.JobQuery{State: api.QueuedCanceled})
		must(t, err)
		forged := queue.Values{crm.RequestWorkflow: crm.TextValue(jobs.Items[0].Group), crm.RequestRecord: crm.TextValue(foreign)}
		forgedOp := forged.Op(crm.OpCreate, crm.EntityWorkflowRequest, branch.app.NewID())
		_, err = branch.app.Commit(ctx, app.Caller{Actor: "operator"}, crm.Request{Intent: "forged", Ops: []crm.Op{forgedOp}})
		must(t, err)
		eventually(t, func() error {
			if page, err := master.api.WorkflowRuns().List(ctx, "ask", "stopped", ""); len(page.Items) != 2 {
				return fmt.Errorf("got %+v, %v, want a second refusal", page, err)
			}
			return nil
		})
		awaitRuns(t, master.api, "lead", foreign)
		master.wantColumn(t, "review", "", "kind")
	})
}

func TestWorkflow_LoopsAreStopped(t *testing.T) {
	w := newWebhookTest(t)
	const count = `{name: %s, entity: lead, trigger: {type: changed, fields: [%s], condition: last_name == "%s"}, steps: [{type: update, set: {%s: "{{ %[4]s }}x"}}]}`
	w.applyWorkflow(t, fmt.Sprintf(count, "self", "title", "Self", "title"))
	w.applyWorkflow(t, fmt.Sprintf(count, "ping", "title", "Pair", "company"))
	w.applyWorkflow(t, fmt.Sprintf(count, "pong", "company", "Pair", "title"))
	self, pair := w.mustCreate(t, "lead", api.Fields{"last_name": "Self"}), w.mustCreate(t, "lead", api.Fields{"last_name": "Pair"})
	w.mustPatch(t, "lead", self, api.Fields{"title": "a"})
	w.mustPatch(t, "lead", pair, api.Fields{"title": "b"})
	wantRunError(t, awaitRuns(t, w.api, "lead", self, "self done update", "self stopped")[1], "triggered itself")
	runs := awaitRuns(t, w.api, "lead", pair, "ping done update", "ping done update", "ping done update", "pong done update", "pong done update", "pong failed")
	wantRunError(t, runs[5], "triggered each other")
	w.wantColumn(t, "lead", "", "title", "ax", "bxx")

	w.applyWorkflow(t, `{name: timer, entity: contact, trigger: {type: date, field: updated_at, offset: -1h}, steps: [{type: update, set: {title: "{{ title }}x"}}]}`)
	_, err := w.api.JobQueue().Pause(t.Context())
	must(t, err)
	contact := w.mustCreate(t, "contact", api.Fields{"last_name": "Timer"})
	w.advance(time.Second)
	_, err = w.api.JobQueue().Resume(t.Context())
	must(t, err)
	awaitRuns(t, w.api, "contact", contact, "timer done update", "timer stopped")
}

func TestWorkflow_FailedStepChangesNothingAndCanBeRetried(t *testing.T) {
	w := newWebhookTest(t)
	const text = `{name: copy, entity: contact, trigger: {type: created}, steps: [{type: wait, duration: 1h},
		{type: update, set: {department: Copied, email: "{{ title }}"}}, ` +
		`{type: branch, condition: department == "Copied", then: [{type: webhook, webhook: sync}]}]}`
	w.applyWorkflow(t, text)
	deleted := w.mustCreate(t, "contact", api.Fields{"last_name": "Gone"})
	invalid := w.mustCreate(t, "contact", api.Fields{"last_name": "Bad", "title": "Private"})
	dry, err := w.api.Workflows().DryRun(t.Context(), api.WorkflowDryRun{WorkflowSource: api.WorkflowSource{YAML: text}, Record: deleted})
	if must(t, err); len(dry.Steps) != 4 || dry.Steps[3].Path != "3.then.1" || dry.Steps[3].Error != "" {
		t.Errorf("got the dry run %+v, want a branch that sees the update", dry)
	}
	awaitRuns(t, w.api, "contact", deleted, "copy waiting wait")
	awaitRuns(t, w.api, "contact", invalid, "copy waiting wait")
	must(t, w.api.Do(t.Context(), "DELETE", "/api/v1/contact/"+deleted, nil, nil))
	w.advance(time.Hour)
	wantRunError(t, awaitRuns(t, w.api, "contact", deleted, "copy failed wait")[0], "step 2: the record was deleted")
	run := awaitRuns(t, w.api, "contact", invalid, "copy failed wait")[0]
	if wantRunError(t, run, "email"); strings.Contains(run.Error, "Private") {
		t.Errorf("the error %q stores a field value", run.Error)
	}
	w.wantColumn(t, "contact", "", "department", "")
	w.mustPatch(t, "contact", invalid, api.Fields{"title": "a@example.com"})
	must(t, w.api.JobQueue().Retry(t.Context(), run.ID))
	awaitRuns(t, w.api, "contact", invalid, "copy done wait update branch:true webhook")
	if r := w.next(); r.Type != "workflow.copy" || r.Data.Record != invalid || !r.signedWith(w.secret) {
		t.Errorf("got %s, want a signed call for the contact", r.body)
	}

	// The masters refuse this step, rather than the engine.
	const refused = `{name: refused, entity: case, trigger: {type: created}, steps: [{type: update, set: {subject: "{{ resolution }}", priority: high}}]}`
	w.applyWorkflow(t, refused)
	id := w.mustCreate(t, "case", api.Fields{"subject": "Broken"})
	wantRunError(t, awaitRuns(t, w.api, "case", id, "refused failed")[0], "must not be empty")
	dry, err = w.api.Workflows().DryRun(t.Context(), api.WorkflowDryRun{WorkflowSource: api.WorkflowSource{YAML: refused}, Record: id})
	if must(t, err); !strings.Contains(dry.Steps[0].Error, "must not be empty") {
		t.Errorf("got the dry run %+v, want the same error", dry)
	}
	w.wantColumn(t, "case", "", "priority", "normal")
	w.wantColumn(t, "review", "", "kind")
}

func TestWorkflow_EmailIsSentAtMostOnce(t *testing.T) {
	w := newWebhookTest(t)
	w.applyWorkflow(t, `{name: hello, entity: contact, trigger: {type: created}, steps: [{type: email, to: [email, silent@example.com, ok@example.com], subject: "{{ description }}", body: Hi}]}`)
	id := w.mustCreate(t, "contact", api.Fields{"last_name": "Costa", "email": "later@example.com", "description": "a\nBcc: x@example.com"})
	wantRunError(t, awaitRuns(t, w.api, "contact", id, "hello waiting")[0], "try again")
	w.wantColumn(t, "activity", "", "recipients", "ok@example.com")
	w.mustPatch(t, "contact", id, api.Fields{"email": "costa@example.com"})
	w.advance(time.Minute)
	awaitRuns(t, w.api, "contact", id, "hello done email:unknown")
	id = w.mustCreate(t, "contact", api.Fields{"last_name": "Out", "email": "out@example.com", "has_opted_out_of_email": true})
	awaitRuns(t, w.api, "contact", id, "hello done email:unknown")
	for _, want := range strings.Fields("silent ok costa silent ok") {
		if m := w.mail.Next(t); m.To != want+"@example.com" || m.Header.Get("Bcc") != "" {
			t.Errorf("got %+v, want an email to %s", m, want)
		}
	}
	if n := w.mail.UnreadCount(); n > 0 {
		t.Errorf("%d more emails were sent", n)
	}
}

// awaitJobs waits until the queue has that many jobs of a kind in a state.
func (w *webhookTest) awaitJobs(kind string, state api.QueuedJobState, want int) {
	w.t.Helper()
	eventually(w.t, func() error {
		var page api.QueuedJobList
		err := w.api.Do(w.t.Context(), "GET", "/api/v1/job-queue/jobs?limit=1000&state="+string(state), nil, &page)
		if got := len(slices.DeleteFunc(page.Items, func(j api.QueuedJob) bool { return j.Kind != kind })); got != want || err != nil {
			return fmt.Errorf("got %d %s jobs of the kind %s, %v, want %d", got, state, kind, err, want)
		}
		return nil
	})
}

func TestWorkflow_ScheduleRunsOncePerRecord(t *testing.T) {
	w := newWebhookTest(t)
	rows := "last_name,title\n"
	for i := range 260 {
		rows += fmt.Sprintf("N%d,%d\n", i, i%2)
	}
	importCSV(t, w.jobs, api.ImportSpec{Entity: "contact"}, rows)
	w.applyWorkflow(t, `{name: daily, entity: contact, trigger: {type: schedule, cron: "0 9 * * *", condition: title == "1"}, steps: [{type: update, set: {department: "{{ department }}x"}}]}`)
	w.advance(72 * time.Hour) // the missed times run once
	w.awaitJobs("workflow", api.QueuedDone, 130)
	w.advance(24 * time.Hour)
	w.awaitJobs("workflow", api.QueuedDone, 260)
	w.wantColumn(t, "contact", "department != null", "department", slices.Repeat([]string{"xx"}, 130)...)

	next, err := w.api.JobQueue().List(t.Context(), client.JobQuery{State: api.QueuedWaiting, Kind: "workflow_scan"})
	must(t, err)
	must(t, w.api.JobQueue().Cancel(t.Context(), next.Items[0].ID))
	w.awaitJobs("workflow", api.QueuedFailed, 1) // reports that the workflow is disabled
	_, err = w.api.Workflows().Enable(t.Context(), "daily")
	must(t, err)
	w.awaitJobs("workflow_scan", api.QueuedWaiting, 1)
}

func TestWorkflow_Templates(t *testing.T) {
	const day = 24 * time.Hour
	w := newWebhookTest(t)
	user := func(name, role string) string {
		return w.mustCreate(t, "user", api.Fields{"name": name, "email": name + "@example.com", "roles": []string{role}})
	}
	ana, rui := user("ana", "sales"), user("rui", "sales")
	user("max", "manager")
	user("bea", "billing")
	_, agent := w.userAtSite(t, "service", "hq")
	account := w.mustCreate(t, "account", api.Fields{"name": "Borealis"})
	contact := w.mustCreate(t, "contact", api.Fields{"last_name": "Costa", "account": account, "email": "old@example.com"})
	setEmailAs(t, agent, contact, "costa@example.com")
	quiet := w.mustCreate(t, "opportunity", api.Fields{"name": "Quiet", "account": account, "owner": ana}) // older than the workflow
	templates, err := w.api.Workflows().Templates(t.Context())
	must(t, err)
	for _, d := range templates {
		_, err := w.api.Workflows().Save(t.Context(), api.WorkflowSave{WorkflowSource: api.WorkflowSource{Definition: &d}})
		must(t, err)
		exported, err := w.api.Workflows().Export(t.Context(), d.Name, 0)
		if must(t, err); w.applyWorkflow(t, exported.YAML).Version != 1 {
			t.Errorf("applying the export of %s made a new version", d.Name)
		}
	}
	for _, id := range []string{w.newLead(), w.newLead(), w.newLead(), w.newLead()} {
		awaitRuns(t, w.api, "lead", id, "assign-new-leads done branch:true assign update")
	}
	w.wantColumn(t, "lead", `status == "assigned"`, "owner", ana, ana, rui, rui)

	busy := w.mustCreate(t, "opportunity", api.Fields{"name": "Busy", "account": account})
	w.mustCreate(t, "opportunity", api.Fields{"name": "Lost", "account": account, "stage": "Closed Lost"})
	w.mustCreate(t, "service_level", api.Fields{"code": "standard", "resolve_minutes": 30})
	late := w.mustCreate(t, "case", api.Fields{"subject": "Late", "contact": contact})
	awaitRuns(t, w.api, "case", late, "escalate-case done update notify")
	w.mustPatch(t, "case", late, api.Fields{"status": "closed"})
	today := w.app.Now().UTC().Format(time.DateOnly)
	invoice := w.mustCreate(t, "invoice", api.Fields{"account": account, "contact": contact, "invoice_date": today, "due_date": today, "currency": "EUR"})
	w.mustCreate(t, "invoice_line", api.Fields{"invoice": invoice, "quantity": "2", "unit_price": "50.00 EUR"})
	w.mustPatch(t, "invoice", invoice, api.Fields{"status": "issued"})
	w.advance(day + time.Minute)
	if m := w.mail.Next(t); m.To != "costa@example.com" || !strings.Contains(m.Subject, "How did we do") {
		t.Errorf("got %+v, want the request for feedback", m)
	}
	w.advance(2 * day)
	if m := w.mail.Next(t); !strings.Contains(m.Text, today+", and 100.00 EUR is still unpaid") {
		t.Errorf("got %+v, want the reminder", m)
	}
	awaitRuns(t, w.api, "invoice", invoice, "remind-overdue-invoice waiting email wait")
	w.mustPatch(t, "opportunity", busy, api.Fields{"next_step": "Call"})
	w.advance(11 * day)
	awaitRuns(t, w.api, "invoice", invoice, "remind-overdue-invoice done email wait branch:true notify")
	awaitRuns(t, w.api, "opportunity", quiet, "follow-up-quiet-deal done create")
	w.awaitJobs("workflow_timer", api.QueuedWaiting, 1)
	w.awaitJobs("workflow", api.QueuedWaiting, 0)
	w.wantColumn(t, "activity", `kind == "task"`, "subject", "Follow up on Quiet")

	// A timer that has been pruned can be set again.
	w.advance(15 * day)
	awaitRuns(t, w.api, "opportunity", quiet)
	w.mustPatch(t, "opportunity", quiet, api.Fields{"next_step": "Call"})
	w.advance(15 * day)
	awaitRuns(t, w.api, "opportunity", quiet, "follow-up-quiet-deal done create")
}

func TestWorkflow_FiresOnDerivedChangesAndExpiresApprovals(t *testing.T) {
	w := newWebhookTest(t)
	w.mustCreate(t, "user", api.Fields{"name": "Max", "email": "max@example.com", "roles": []string{"manager"}})
	w.applyWorkflow(t, `{name: large, entity: order, trigger: {type: matches, condition: total > 100}, steps: [{type: approval, to: [max@example.com], subject: "{{ account }}", duration: 2h}, {type: wait, duration: 1s}]}`)
	account := w.mustCreate(t, "account", api.Fields{"name": "Borealis"})
	order := w.mustCreate(t, "order", api.Fields{"account": account, "order_date": "2026-01-01", "currency": "EUR"})
	for range 3 {
		w.mustCreate(t, "order_line", api.Fields{"order": order, "quantity": "1", "unit_price": "60 EUR"})
	}
	awaitRuns(t, w.api, "order", order, "large approval")
	w.advance(2 * time.Hour)
	awaitRuns(t, w.api, "order", order, "large done approval:expired")
	w.wantColumn(t, "activity", "done == true", "subject", "Borealis")
}

func TestWorkflow_ApprovalFollowsTheRecordAndTheRoles(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		user, manager := master.userWithRole(t, "manager")
		master.mustCreate(t, "user", api.Fields{"name": "Hanna", "email": "hanna@example.com", "roles": []string{"manager"}})
		master.applyWorkflow(t, `{name: ask, entity: contact, trigger: {type: created, condition: last_name == "Old"}, steps: [{type: approval, to: ["role:manager"], subject: "{{ last_name }}"}]}`)
		account := master.mustCreate(t, "account", api.Fields{"name": "Borealis"})
		old := master.mustCreate(t, "contact", api.Fields{"last_name": "Old", "account": account})
		survivor := master.mustCreate(t, "contact", api.Fields{"last_name": "New", "account": account})
		awaitRuns(t, master.api, "contact", old, "ask approval")
		master.mustPatch(t, "account", account, api.Fields{"territory": "iberia"})
		awaitRuns(t, branch.api, "contact", old, "ask approval")
		eventually(t, func() error {
			openTasks := client.Query{Filter: fmt.Sprintf("owner == %q && done != true", user)}
			if page, _, err := branch.api.Records().Page(t.Context(), "activity", openTasks); len(page.Items) != 1 {
				return fmt.Errorf("the new approver has %d tasks, %v", len(page.Items), err)
			}
			return nil
		})
		_, err := master.api.Duplicates().Merge(t.Context(), "contact", old, survivor, nil, 0)
		must(t, err)
		run := awaitRuns(t, manager, "contact", survivor, "ask approval")[0]
		if !run.Approval.CanDecide || run.Approval.Subject != "New" {
			t.Errorf("got %+v, want the current values for the new approver", run.Approval)
		}
		master.mustCreate(t, "user", api.Fields{"name": "Ada", "email": "ada@example.com", "roles": []string{"admin"}})
		master.mustPatch(t, "user", user, api.Fields{"roles": []string{"auditor"}})
		if err := manager.WorkflowRuns().Decide(t.Context(), run.ID, api.WorkflowDecision{Decision: "approved"}); crm.CodeOf(err) != crm.CodeForbidden {
			t.Errorf("approval by a former manager: got %v, want forbidden", err)
		}
		must(t, master.api.Do(t.Context(), "DELETE", "/api/v1/contact/"+survivor, nil, nil))
		awaitRuns(t, master.api, "contact", survivor, "ask failed")
	})
}

func TestWorkflow_PastDateFiresWhenTheConditionIsMet(t *testing.T) {
	w := newWebhookTest(t)
	w.mustPatch(t, "permission", catalog.PermissionID("service", "account").String(), api.Fields{"read": "none"})
	w.applyWorkflow(t, `{name: copy, entity: account, trigger: {type: date, field: created_at, offset: -1d, condition: annual_revenue > 0},
		steps: [{type: update, set: {shipping_address: "{{ billing_address }}", description: "{{ annual_revenue / 3 }}"}}]}`)
	id := w.mustCreate(t, "account", api.Fields{"name": "Borealis", "billing_address": map[string]string{"city": "Oslo", "country": "Norway"}})
	w.awaitJobs("workflow_timer", api.QueuedDone, 1)
	w.mustPatch(t, "account", id, api.Fields{"annual_revenue": "200 EUR"})
	awaitRuns(t, w.api, "account", id, "copy done update")
	w.wantColumn(t, "account", `shipping_address.city == "Oslo"`, "description", "66.67 EUR")
}

func TestWorkflow_InvalidDefinitions(t *testing.T) {
	w := newWebhookTest(t)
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
		{"user", created, "type: update, set: {roles: admin}", "steps.1.set.roles"},
		{"contact", created, "type: update, set: {national_id: x}", "steps.1.set.national_id"},
		{"contact", created, `type: notify, to: [owner], subject: "{{ national_id }}"`, "steps.1.subject"},
	} {
		text := fmt.Sprintf("{name: bad, entity: %s, trigger: {%s}, steps: [{%s}]}", c.entity, c.trigger, c.step)
		_, err := w.api.Workflows().Save(t.Context(), api.WorkflowSave{WorkflowSource: api.WorkflowSource{YAML: text}})
		if e := app.ErrorOf(err); e.Code != crm.CodeInvalid || e.Item != c.item {
			t.Errorf("%s: got %v, want an error about %s", text, err, c.item)
		}
	}
}
