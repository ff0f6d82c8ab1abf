package integration

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// A colleague is a user with a client of their node.
type colleague struct {
	*client.Client
	id string
}

func addColleague(t *testing.T, hq, node *servertest.Node, name, role string) colleague {
	t.Helper()
	id := hq.Create(t, "user", api.Fields{"name": name, "email": name + "@example.com", "roles": []string{role}, "site": node.Identity().Site})
	node.CatchUp(t)
	return colleague{node.ClientOf(t, id), id}
}

func (c colleague) patch(t *testing.T, entity, id string, fields api.Fields) error {
	_, err := c.Records().Patch(t.Context(), entity, id, "", fields, 0)
	return err
}

func (c colleague) claim(t *testing.T, entity, id string) error {
	return c.patch(t, entity, id, api.Fields{"owner": c.id})
}

// notifications returns the entity of each notification of a kind, sorted and separated by spaces.
func (c colleague) notifications(t *testing.T, kind string) string {
	t.Helper()
	var out api.Items[api.Notification]
	must(t, c.Do(t.Context(), "GET", "/api/v1/notifications", nil, &out))
	var entities []string
	for _, n := range out.Items {
		if n.Kind == kind {
			entities = append(entities, n.Record.Entity)
		}
	}
	slices.Sort(entities)
	return strings.Join(entities, " ")
}

func (c colleague) isNotified(t *testing.T, kind string) bool { return c.notifications(t, kind) != "" }

func TestClaim_OnlyUnassignedWork(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	ana, rui, leaver := addColleague(t, hq, branch, "ana", "sales"), addColleague(t, hq, branch, "rui", "sales"), addColleague(t, hq, branch, "leo", "sales")
	auditor := addColleague(t, hq, branch, "aud", "auditor")
	queue := hq.Create(t, "queue", api.Fields{"name": "Calls"})
	hq.Patch(t, "user", leaver.id, api.Fields{"active": false})
	branch.Sync(t, hq)
	branch.Disconnect(t)
	var schema api.Schema
	must(t, ana.Do(t.Context(), "GET", "/api/v1/schema", nil, &schema))
	for _, c := range []struct {
		entity string
		fields api.Fields
		want   bool
	}{
		{"lead", api.Fields{"last_name": "Free"}, true},
		{"lead", api.Fields{"last_name": "Recycled", "status": "recycled", "owner": leaver.id}, true},
		{"lead", api.Fields{"last_name": "Taken", "owner": rui.id}, false},
		{"lead", api.Fields{"last_name": "Dead", "status": "dead"}, false},
		{"case", api.Fields{"subject": "Free"}, true},
		{"case", api.Fields{"subject": "Closed", "status": "closed", "owner": leaver.id}, false},
		{"activity", api.Fields{"kind": "task", "at": time.Now(), "queue": queue}, true},
		{"activity", api.Fields{"kind": "note", "at": time.Now(), "owner": leaver.id}, false},
		{"opportunity", api.Fields{"name": "Open", "owner": leaver.id}, true},
		{"opportunity", api.Fields{"name": "Won", "stage": "Closed Won", "owner": leaver.id}, false},
		{"account", api.Fields{"name": "Left", "owner": leaver.id}, true},
		{"account", api.Fields{"name": "House"}, false},
	} {
		id := branch.Create(t, c.entity, c.fields)
		e := schema.Entities[slices.IndexFunc(schema.Entities, func(e api.EntitySchema) bool { return e.Name == c.entity })]
		listed, _, err := ana.Records().Page(t.Context(), c.entity, client.Query{Filter: e.Work.Unassigned})
		must(t, err)
		servertest.WantCode(t, ana.patch(t, c.entity, id, api.Fields{"external_id": id}), crm.CodeForbidden)
		servertest.WantCode(t, ana.patch(t, c.entity, id, api.Fields{"owner": auditor.id}), crm.CodeForbidden)
		servertest.WantCode(t, auditor.claim(t, c.entity, id), crm.CodeForbidden)
		if err := ana.claim(t, c.entity, id); (err == nil) != c.want || (len(listed.Items) == 1) != c.want {
			t.Errorf("%s %v: %d listed, and the claim returned %v; want unassigned: %t", c.entity, c.fields, len(listed.Items), err, c.want)
		}
		if err := rui.claim(t, c.entity, id); c.want && !strings.Contains(fmt.Sprint(err), "already assigned") {
			t.Errorf("%s %v: the second claim returned %v", c.entity, c.fields, err)
		}
	}
	branch.Reconnect(t)
	branch.Sync(t, hq)
	hq.WantColumn(t, "lead", `owner.name == "ana"`, "last_name", "Free", "Recycled")
	hq.WantCount(t, "review", `kind in ["parked", "rejected", "conflict"]`, 0)
}

// Agents may edit each other's cases, so only the record version tells a late claim from a reassignment.
func TestClaim_SecondAgentAtOneNodeIsRefused(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	for i, node := range []*servertest.Node{hq, branch} {
		first, second := addColleague(t, hq, node, fmt.Sprint("a", i), "service"), addColleague(t, hq, node, fmt.Sprint("b", i), "service")
		id := node.Create(t, "case", api.Fields{"subject": "Leak"})
		seen, _, err := second.Records().Get(t.Context(), "case", id, client.ReadOptions{})
		must(t, err)
		must(t, first.claim(t, "case", id))
		_, err = second.Records().Patch(t.Context(), "case", id, seen.ETag, api.Fields{"owner": second.id}, 0)
		servertest.WantCode(t, err, crm.CodeConflict)
		must(t, second.claim(t, "case", id))
	}
}

func TestClaim_TwoOfflineBranches(t *testing.T) {
	for _, bothConvert := range []bool{false, true} {
		t.Run(fmt.Sprint("both convert: ", bothConvert), func(t *testing.T) {
			t.Parallel()
			hq, lisbon := servertest.NewPair(t)
			porto := hq.AddBranch(t, "porto", "iberia")
			lead := hq.Create(t, "lead", api.Fields{"last_name": "Kittow", "company": "Kittow Farm", "territory": "iberia"})
			ana, rui := addColleague(t, hq, lisbon, "ana", "sales"), addColleague(t, hq, porto, "rui", "sales")
			lisbon.Disconnect(t)
			porto.Disconnect(t)
			convert := func(c colleague) string {
				result, err := c.Leads().Convert(t.Context(), lead, api.ConvertLeadRequest{}, 0)
				must(t, err)
				return result.Items[2].ID
			}
			if must(t, ana.claim(t, "lead", lead)); bothConvert {
				convert(ana)
			}
			must(t, rui.claim(t, "lead", lead))
			must(t, rui.patch(t, "lead", lead, api.Fields{"title": "Buyer"}))
			_, err := rui.Records().Create(t.Context(), "activity", api.Fields{"subject": "Called", "lead": lead, "at": time.Now()}, 0)
			must(t, err)
			must(t, rui.patch(t, "opportunity", convert(rui), api.Fields{"next_step": "Send samples"}))
			for _, branch := range []*servertest.Node{lisbon, porto} {
				branch.Reconnect(t)
				branch.Sync(t, hq)
			}
			for _, node := range []*servertest.Node{hq, lisbon, porto} {
				node.CatchUp(t)
				node.WantColumn(t, "lead", `title == "Buyer" && status == "converted"`, "owner", ana.id)
				node.WantColumn(t, "activity", "", "owner", rui.id)
				node.WantColumn(t, "contact", "", "title", "Buyer")
				node.WantColumn(t, "opportunity", "", "next_step", "Send samples")
				node.WantColumn(t, "review", `kind in ["parked", "rejected"]`, "message")
			}
			if rui.notifications(t, "claim_lost") != "lead" || ana.isNotified(t, "claim_lost") {
				t.Error("want one notification, for the second user only")
			}
			servertest.WantCode(t, rui.patch(t, "lead", lead, api.Fields{"title": "Late"}), crm.CodeForbidden)
		})
	}
}

func TestClaim_LoserCannotGiveAwayOrDeleteTheRecord(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	lead := hq.Create(t, "lead", api.Fields{"last_name": "Kittow", "territory": "iberia"})
	other := hq.Create(t, "lead", api.Fields{"last_name": "Orne", "territory": "iberia"})
	ana, rui := addColleague(t, hq, branch, "ana", "sales"), addColleague(t, hq, branch, "rui", "sales")
	branch.Disconnect(t)
	for _, id := range []string{lead, other} {
		hq.Patch(t, "lead", id, api.Fields{"owner": ana.id})
		must(t, rui.claim(t, "lead", id))
	}
	must(t, rui.patch(t, "lead", lead, api.Fields{"owner": nil}))
	must(t, rui.Do(t.Context(), "DELETE", "/api/v1/lead/"+other, nil, nil))
	branch.Reconnect(t)
	branch.Sync(t, hq)
	hq.WantColumn(t, "lead", "", "owner", ana.id, ana.id)
	hq.WantCount(t, "review", `kind == "parked"`, 2)
}

func TestClaim_SurvivesAConcurrentRelease(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	leaver := hq.Create(t, "user", api.Fields{"name": "Leo", "email": "leo@example.com", "active": false})
	lead := hq.Create(t, "lead", api.Fields{"last_name": "Kittow", "territory": "iberia", "owner": leaver})
	ana := addColleague(t, hq, branch, "ana", "sales")
	branch.Disconnect(t)
	must(t, ana.claim(t, "lead", lead))
	hq.Patch(t, "lead", lead, api.Fields{"owner": nil})
	branch.Reconnect(t)
	branch.Sync(t, hq)
	hq.WantColumn(t, "lead", "", "owner", ana.id)
}

func TestReassign_MovesOnlyOpenWork(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	leaver, ana := addColleague(t, hq, branch, "leo", "sales"), addColleague(t, hq, branch, "ana", "sales")
	_, err := hq.Client.Territories().Add(t.Context(), "nordics", "Nordics", 0)
	must(t, err)
	remote := addColleague(t, hq, hq.AddBranch(t, "oslo", "nordics"), "ola", "sales")
	account := hq.Create(t, "account", api.Fields{"name": "Borealis", "territory": "iberia", "owner": leaver.id})
	past, future := time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	records := []struct {
		entity string
		fields api.Fields
		want   colleague
	}{
		{"contact", api.Fields{"last_name": "Costa"}, ana},
		{"opportunity", api.Fields{"name": "Open"}, ana},
		{"opportunity", api.Fields{"name": "Won", "stage": "Closed Won"}, leaver},
		{"case", api.Fields{"subject": "Waiting", "status": "pending"}, ana},
		{"case", api.Fields{"subject": "Closed", "status": "closed"}, leaver},
		{"order", api.Fields{"order_date": "2026-01-01"}, ana},
		{"order", api.Fields{"order_date": "2026-01-01", "status": "confirmed"}, leaver},
		{"activity", api.Fields{"kind": "task", "at": past}, ana},
		{"activity", api.Fields{"kind": "task", "at": past, "done": true}, leaver},
		{"activity", api.Fields{"kind": "meeting", "at": future}, ana},
		{"activity", api.Fields{"kind": "meeting", "at": past}, leaver},
		{"activity", api.Fields{"kind": "note", "at": past}, leaver},
		{"activity", api.Fields{"kind": "note", "at": past, "remind_at": future}, ana},
		{"activity", api.Fields{"kind": "call", "at": past, "due_date": "2020-01-01"}, ana},
		{"activity", api.Fields{"kind": "call", "at": past, "due_date": "2020-01-01", "done": true}, leaver},
		{"activity", api.Fields{"kind": "meeting", "at": past, "repeat": "weekly"}, ana},
		{"activity", api.Fields{"kind": "meeting", "at": past, "repeat": "weekly", "repeat_until": "2020-01-01"}, leaver},
		{"activity", api.Fields{"kind": "email", "at": past}, leaver},
	}
	for i, r := range records {
		r.fields["account"], r.fields["owner"], r.fields["external_id"] = account, leaver.id, fmt.Sprint(i)
		hq.Create(t, r.entity, r.fields)
	}
	hq.Create(t, "web_form", api.Fields{"name": "ask", "title": "Ask", "form_fields": "last_name", "assignee": leaver.id})
	hq.Create(t, "queue", api.Fields{"name": "Calls", "owner": leaver.id})
	for _, report := range []colleague{ana, remote} {
		hq.Patch(t, "user", report.id, api.Fields{"owner": leaver.id})
	}
	_, err = hq.Client.Users().Work(t.Context(), leaver.id, leaver.id)
	servertest.WantCode(t, err, crm.CodeInvalid)
	_, err = ana.Users().Work(t.Context(), leaver.id, ana.id)
	servertest.WantCode(t, err, crm.CodeForbidden)
	hq.Create(t, "account", api.Fields{"name": "Fjord", "territory": "nordics", "owner": leaver.id})
	held, err := hq.Client.Users().Work(t.Context(), leaver.id, remote.id)
	must(t, err)
	accounts := held[slices.IndexFunc(held, func(h api.HeldWork) bool { return h.Entity == "account" })]
	if job := servertest.RunMassUpdate(t, hq.Client, accounts.Updates[0]); accounts.Excluded != 1 || job.Counts.Updated != 1 {
		t.Errorf("got %+v and %+v, want only the account that the user's branch holds", accounts, job)
	}
	held, err = hq.Client.Users().Work(t.Context(), leaver.id, ana.id)
	must(t, err)
	for _, h := range held {
		if job := servertest.RunMassUpdate(t, hq.Client, h.Updates[0]); job.Counts.Updated != h.Count {
			t.Errorf("%+v: got %+v", h, job)
		}
	}
	for i, r := range records {
		hq.WantColumn(t, r.entity, fmt.Sprintf(`external_id == "%d"`, i), "owner", r.want.id)
	}
	hq.WantColumn(t, "account", `owner.name == "ana"`, "name", "Borealis")
	hq.WantColumn(t, "web_form", "", "assignee", ana.id)
	hq.WantColumn(t, "queue", `name == "Calls"`, "owner", ana.id)
	hq.WantColumn(t, "user", `owner.name == "ana"`, "name", "ola")
}

func TestReassign_DealWonOfflineKeepsItsOwner(t *testing.T) {
	for _, c := range []struct {
		name, role, review string
		byOwner, active    bool
	}{
		{"may still edit", "manager", "conflict", true, true},
		{"for a colleague", "manager", "conflict", false, true},
		{"lost the permission", "sales", "conflict", true, true},
		{"may not assign", "closer", "conflict", true, true},
		{"deactivated", "sales", "parked", true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			hq, branch := servertest.NewPair(t)
			hq.Create(t, "permission", api.Fields{"role": "closer", "entity": "opportunity", "read": "all", "edit": "all", "fixed": []string{"owner"}})
			author, ana := addColleague(t, hq, branch, "rui", c.role), addColleague(t, hq, branch, "ana", "sales")
			manager, owner := addColleague(t, hq, branch, "mia", "manager"), author
			if !c.byOwner {
				owner = addColleague(t, hq, branch, "leo", "sales")
			}
			deal := branch.Create(t, "opportunity", api.Fields{"name": "Roof", "owner": owner.id})
			open := branch.Create(t, "opportunity", api.Fields{"name": "Wall", "owner": owner.id})
			branch.Sync(t, hq)
			branch.Disconnect(t)
			must(t, author.patch(t, "opportunity", deal, api.Fields{"stage": "Closed Won"}))
			must(t, manager.patch(t, "opportunity", open, api.Fields{"stage": "Qualification"}))
			hq.Patch(t, "user", author.id, api.Fields{"active": c.active})
			hq.Patch(t, "opportunity", deal, api.Fields{"owner": ana.id})
			hq.Patch(t, "opportunity", open, api.Fields{"owner": ana.id})
			branch.Reconnect(t)
			branch.Sync(t, hq)
			var reviews api.ReviewItemList
			must(t, manager.Do(t.Context(), "GET", "/api/v1/reviews?entity=opportunity", nil, &reviews))
			if len(reviews.Items) != 1 || reviews.Items[0].Kind != c.review {
				t.Fatalf("got %+v, want one %s item", reviews.Items, c.review)
			}
			if c.review == "parked" {
				must(t, manager.Do(t.Context(), "POST", "/api/v1/reviews/"+reviews.Items[0].ID+"/resolve", api.ResolveRequest{Action: "apply"}, nil))
				branch.Sync(t, hq)
			}
			hq.WantColumn(t, "opportunity", `result == "won"`, "owner", owner.id)
			hq.WantColumn(t, "opportunity", `result == "open"`, "owner", ana.id)
		})
	}
}

func TestWebForm_NotifiesWhoCanAnswer(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	hq.Create(t, "web_form", api.Fields{"name": "all", "title": "Ask", "form_fields": "last_name,email"})
	leaver, ana := addColleague(t, hq, branch, "leo", "sales"), addColleague(t, hq, branch, "ana", "sales")
	hq.Create(t, "web_form", api.Fields{"name": "leo", "title": "Ask", "form_fields": "last_name,email", "assignee": leaver.id})
	manager, auditor := addColleague(t, hq, branch, "mia", "manager"), addColleague(t, hq, branch, "aud", "auditor")
	submit := func(form, name string) {
		response, err := http.PostForm(branch.Client.BaseURL+"/forms/"+form, url.Values{"last_name": {name}, "email": {name + "@b.test"}})
		must(t, err)
		must(t, response.Body.Close())
	}
	wantRequests := func(c colleague, want string) {
		t.Helper()
		if got := c.notifications(t, "request"); got != want || c.isNotified(t, "mention") || c.isNotified(t, "assignment") {
			t.Errorf("got requests for %q, want %q and no mention or assignment", got, want)
		}
	}
	branch.Disconnect(t)
	submit("all", "free")
	wantRequests(ana, "lead")
	wantRequests(auditor, "")
	leads, _, err := manager.Records().Page(t.Context(), "lead", client.Query{})
	must(t, err)
	must(t, manager.claim(t, "lead", leads.Items[0].ID))
	wantRequests(ana, "")

	for _, name := range []string{"early", "late"} {
		branch.Create(t, "lead", api.Fields{"last_name": name, "email": name + "@b.test", "status": "dead", "owner": leaver.id})
	}
	hq.Patch(t, "user", leaver.id, api.Fields{"active": false, "successor": ana.id})
	submit("leo", "new")
	submit("all", "early")
	branch.Reconnect(t)
	branch.Sync(t, hq)
	submit("all", "late")
	branch.WantColumn(t, "lead", `last_name == "new"`, "owner", ana.id)
	wantRequests(ana, "activity activity lead")
	wantRequests(manager, "")
}

func TestSuccessor_ReadsHistoryUntilReactivation(t *testing.T) {
	t.Parallel()
	hq := servertest.NewMaster(t)
	hq.Create(t, "permission", api.Fields{"role": "private", "entity": "*", "read": "own", "edit": "own"})
	leaver, ana := addColleague(t, hq, hq, "leo", "private"), addColleague(t, hq, hq, "ana", "private")
	note := hq.Create(t, "activity", api.Fields{"subject": "Visit", "at": time.Now(), "owner": leaver.id})
	read := func() error { return ana.Do(t.Context(), "GET", "/api/v1/activity/"+note, nil, nil) }
	hq.Patch(t, "user", leaver.id, api.Fields{"successor": ana.id})
	servertest.WantCode(t, read(), crm.CodeNotFound)
	hq.Patch(t, "user", leaver.id, api.Fields{"active": false})
	must(t, read())
	servertest.WantCode(t, ana.patch(t, "activity", note, api.Fields{"subject": "Mine"}), crm.CodeForbidden)
	hq.Patch(t, "user", leaver.id, api.Fields{"active": true})
	hq.Patch(t, "user", leaver.id, api.Fields{"active": false})
	servertest.WantCode(t, read(), crm.CodeNotFound)
}

func TestSuccessor_InWorkflowsAndPhoneLines(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq := servertest.NewMaster(t)
		leaver, ana, manager := addColleague(t, hq, hq, "leo", "sales"), addColleague(t, hq, hq, "ana", "sales"), addColleague(t, hq, hq, "mia", "manager")
		addColleague(t, hq, hq, "ada", "admin")
		_, err := hq.Client.Phone().SaveLine(t.Context(), api.PhoneLine{
			Name: "desk", Agents: []string{"leo@example.com"}, PhoneSettings: api.PhoneSettings{Provider: "generic"},
		})
		must(t, err)
		hq.Patch(t, "user", leaver.id, api.Fields{"active": false})
		hq.ApplyWorkflow(t, `{name: ask, entity: account, trigger: {type: created}, steps: [
			{type: notify, to: [owner], subject: New},
			{type: approval, to: [leo@example.com], subject: Approve,
				then: [{type: create, entity: activity, set: {kind: task, subject: Call, owner: "{{ owner }}"}}]}]}`)
		account := hq.Create(t, "account", api.Fields{"name": "Borealis", "owner": leaver.id})
		servertest.PassTime(time.Minute)
		if !manager.isNotified(t, "mention") {
			t.Error("nobody was notified in place of the deactivated owner")
		}
		hq.Patch(t, "user", leaver.id, api.Fields{"successor": ana.id})
		servertest.PassTime(time.Minute)
		hq.WantColumn(t, "activity", `kind == "task" && done != true`, "owner", ana.id)
		must(t, approveAsSeen(t, ana.Client, servertest.AwaitRuns(t, ana.Client, "account", account, "ask approval notify")[0]))
		servertest.PassTime(time.Minute)
		hq.WantColumn(t, "activity", `subject == "Call"`, "owner", ana.id)
		lines, err := hq.Client.Phone().Lines(t.Context())
		if must(t, err); !slices.Equal(lines[0].Agents, []string{"ana@example.com"}) {
			t.Errorf("got the agents %q, want the successor", lines[0].Agents)
		}
	})
}

func TestWebForm_OutlivesItsAssigneeAndEditor(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	leaver, ana, editor := addColleague(t, hq, branch, "leo", "sales"), addColleague(t, hq, branch, "ana", "sales"), addColleague(t, hq, hq, "ada", "admin")
	form := api.Fields{"name": "ask", "title": "Ask", "form_fields": "last_name", "assignee": leaver.id}
	_, err := editor.Records().Create(t.Context(), "web_form", form, 0)
	must(t, err)
	wantOwner := func(name, owner string) {
		t.Helper()
		response, err := http.PostForm(hq.Client.BaseURL+"/forms/ask", url.Values{"last_name": {name}})
		must(t, err)
		must(t, response.Body.Close())
		branch.Sync(t, hq)
		branch.WantColumn(t, "lead", fmt.Sprintf("last_name == %q", name), "owner", owner)
	}
	hq.Patch(t, "user", leaver.id, api.Fields{"active": false})
	wantOwner("Lind", "")
	hq.Patch(t, "user", leaver.id, api.Fields{"successor": ana.id})
	hq.Patch(t, "user", editor.id, api.Fields{"active": false})
	wantOwner("Moss", ana.id)
}

func TestQuote_OffersToWinItsOpportunity(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	pipeline := hq.Create(t, "pipeline", api.Fields{"name": "Tenders"})
	hq.Create(t, "stage", api.Fields{"name": "Bid", "pipeline": pipeline})
	hq.Create(t, "stage", api.Fields{"name": "Awarded", "pipeline": pipeline, "result": "won"})
	ana, rui := addColleague(t, hq, branch, "ana", "sales"), addColleague(t, hq, branch, "rui", "sales")
	branch.Disconnect(t)
	account := branch.Create(t, "account", api.Fields{"name": "Borealis"})
	deal := branch.Create(t, "opportunity", api.Fields{"name": "Roof", "account": account, "pipeline": "Tenders", "stage": "Bid", "owner": ana.id})
	quote := branch.Create(t, "quote", api.Fields{"account": account, "opportunity": deal, "quote_date": "2026-01-01", "currency": "EUR"})
	branch.Create(t, "quote_line", api.Fields{"quote": quote, "quantity": "2", "unit_price": "60 EUR", "tax_rate": "20"})
	wantRefused := func(c colleague, code crm.Code) {
		t.Helper()
		if offer, err := c.Sales().WinOffer(t.Context(), quote); err != nil || offer != (api.WinOffer{}) {
			t.Errorf("got %+v, %v, want no offer", offer, err)
		}
		_, err := c.Sales().Win(t.Context(), quote, 0)
		servertest.WantCode(t, err, code)
	}
	wantRefused(ana, crm.CodeInvalid)
	branch.Patch(t, "quote", quote, api.Fields{"status": "closed_accepted"})
	wantRefused(rui, crm.CodeForbidden)
	offer, err := ana.Sales().WinOffer(t.Context(), quote)
	if must(t, err); offer.Stage != "Awarded" || offer.Amount.Amount != "120.00" {
		t.Errorf("got %+v with %+v, want Awarded with 120.00", offer, offer.Amount)
	}
	_, err = ana.Sales().Win(t.Context(), quote, 0)
	must(t, err)
	branch.WantColumn(t, "opportunity", `stage == "Awarded"`, "amount", "120.00 EUR")
	wantRefused(ana, crm.CodeInvalid)
}
