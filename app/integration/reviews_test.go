package integration

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// A reviewTest has a manager who reviews conflicts at the branch.
type reviewTest struct {
	*pairTest
	manager colleague
	reviews client.Reviews
}

var useBranch, useHeadOffice = client.ReviewChoice{Use: "Lisbon"}, client.ReviewChoice{Use: api.HeadOffice}

func runReviewTest(t *testing.T, test func(*reviewTest)) {
	runPairTest(t, func(c *pairTest) {
		manager := addColleague(c.T, c.hq, c.branch, "mia", "manager")
		test(&reviewTest{c, manager, manager.Reviews()})
	})
}

func (c *reviewTest) account(name string) string {
	return c.branch.Create(c.T, "account", api.Fields{"name": name})
}

func (c *reviewTest) offline(work func()) {
	c.branch.Sync(c.T, c.hq)
	c.branch.Disconnect(c.T)
	work()
	c.branch.Reconnect(c.T)
	c.branch.Sync(c.T, c.hq)
}

// set edits an account, later than all edits so far.
func (c *reviewTest) set(n *servertest.Node, id, field string, value any) {
	servertest.PassTime(10 * time.Millisecond)
	n.Patch(c.T, "account", id, api.Fields{field: value})
}

// conflicts creates accounts whose description is "hq", which overwrote "branch".
func (c *reviewTest) conflicts(names ...string) (ids []string) {
	for _, name := range names {
		ids = append(ids, c.account(name))
	}
	c.offline(func() {
		for _, id := range ids {
			c.set(c.branch, id, "description", "branch")
			c.set(c.hq, id, "description", "hq")
		}
	})
	return ids
}

func (c *reviewTest) page(q client.ReviewQuery) api.ReviewItemList {
	c.Helper()
	page, err := c.reviews.Page(c.Context(), q)
	must(c, err)
	return page
}

// preview checks the numbers of changed, irreversible, kept and skipped items.
func (c *reviewTest) preview(choice client.ReviewChoice, want string) api.ReviewPreview {
	c.Helper()
	p, err := c.reviews.Preview(c.Context(), client.ReviewQuery{}, choice)
	must(c, err)
	if got := fmt.Sprint(p.Changed.Total, p.Irreversible.Total, p.Kept.Total, p.Skipped.Total); got != want {
		details, _ := json.Marshal(p)
		c.Fatalf("got %s, want %s: %.3000s", got, want, details)
	}
	return p
}

// outcome returns the number of items that were done, and the titles of the skipped ones.
func (c *reviewTest) outcome(r api.ReviewDecisionResult, err error) string {
	c.Helper()
	must(c, err)
	out := fmt.Sprint(r.Done)
	for _, e := range r.Skipped {
		c.Log(e.Title, e.Reason)
		out += " " + e.Title
	}
	return out
}

// wantState checks the descriptions at the master, and the number of open items.
func (c *reviewTest) wantState(want string) {
	c.Helper()
	c.branch.Sync(c.T, c.hq)
	var state []string
	for _, r := range c.list(c.hq, "account", `name != "Acme"`) {
		state = append(state, r.Text("name")+"="+r.Text("description"))
	}
	slices.Sort(state)
	c.want(fmt.Sprintf("%s; %d open", strings.Join(state, " "), c.page(client.ReviewQuery{}).Total), want)
}

func TestReviews_OrderAndFilters(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		id := c.account("A")
		c.offline(func() {
			for _, name := range []string{"credit_limit", "legal_name", "description"} {
				c.set(c.hq, id, name, "1 EUR")
				c.set(c.branch, id, name, "2 EUR")
			}
			c.set(c.hq, id, "rating", "hot")
			must(c, c.manager.patch(c.T, "account", id, api.Fields{"rating": "cold"}))
		})
		last := c.page(client.ReviewQuery{Field: "rating"}).Items[0].CreatedAt
		for q, want := range map[client.ReviewQuery]string{
			{}:                     "[credit_limit legal_name rating description]",
			{Site: api.HeadOffice}: "[credit_limit legal_name rating description]",
			{Money: true}:          "[credit_limit]",
			{Kind: "parked"}:       "[legal_name]",
			{User: "me"}:           "[rating]",
			{Since: last}:          "[rating]",
			{Until: last}:          "[credit_limit legal_name description]",
			{Entity: "contact"}:    "[]",
		} {
			var fields []string
			for q.Limit = 1; ; {
				page := c.page(q)
				for _, item := range page.Items {
					fields = append(fields, item.Field)
				}
				if q.Cursor = page.Next; page.Next == "" {
					c.want(page.Total, fmt.Sprint(len(fields)))
					break
				}
			}
			c.want(fields, want)
		}
		s, err := c.reviews.Summary(c.Context(), client.ReviewQuery{})
		c.want(fmt.Sprint(s.Total, s.Money, s.Kinds, s.Sites, err), "4 1 map[conflict:3 parked:1] map[headoffice:4 lisbon:4] <nil>")
		for _, q := range []client.ReviewQuery{{Site: "lisbom"}, {Cursor: "00"}} {
			_, err = c.reviews.Page(c.Context(), q)
			servertest.WantCode(c, err, crm.CodeInvalid)
		}
	})
}

func TestReviews_AnyLosingValue(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		id := c.account("A")
		c.offline(func() {
			for i := range 260 { // more than one edit closes
				c.set(c.branch, id, "description", fmt.Sprint("draft", i))
			}
			c.set(c.hq, id, "description", "hq")
		})
		p := c.preview(useBranch, "1 0 0 0")
		c.want(c.outcome(c.reviews.Decide(c.Context(), p)), "1")
		c.wantState("A=draft259; 0 open")
		c.want(c.outcome(c.reviews.Undo(c.Context(), p.Decision)), "1")
		c.wantState("A=hq; 1 open")

		item := c.page(client.ReviewQuery{}).Items[0]
		values, err := c.reviews.Values(c.Context(), item.ID)
		c.want([]any{item.Current.Site, item.Edited, item.OtherCount, len(values), err}, "[headoffice false 260 260 <nil>]")
		c.set(c.branch, id, "description", "later")
		stale := api.ResolveRequest{Action: "use_other", Current: item.Current.ID}
		servertest.WantCode(c, c.manager.Do(c.Context(), "POST", "/api/v1/reviews/"+item.ID+"/resolve", stale, nil), crm.CodeConflict)
		c.ok(c.reviews.UseValue(c.Context(), item.ID, values[257].ID, 0))
		c.wantState("A=draft2; 0 open")
	})
}

func TestReviewDecision_KeepsLaterEdits(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		ids := c.conflicts("A", "B", "C", "D")
		c.set(c.hq, ids[0], "description", "before")
		c.branch.Sync(c.T, c.hq)
		p := c.preview(useBranch, "3 0 0 1")
		c.set(c.hq, ids[1], "description", "during")
		c.conflicts("E")
		for range 2 {
			c.want(c.outcome(c.reviews.Decide(c.Context(), p)), "2 B")
		}
		c.set(c.branch, ids[2], "description", "after")
		c.wantState("A=before B=during C=after D=branch E=hq; 3 open")
		c.want(c.outcome(c.reviews.Undo(c.Context(), p.Decision)), "1 C")
		c.wantState("A=before B=during C=after D=hq E=hq; 4 open")

		c.offline(func() {
			p = c.preview(client.ReviewChoice{Use: "lisbon", Overwrite: true}, "4 0 0 0")
			c.want(c.outcome(c.reviews.Decide(c.Context(), p)), "4")
			decisions, err := c.reviews.Decisions(c.Context())
			must(c, err)
			c.want([]any{len(decisions), decisions[0].Use, decisions[0].By, decisions[0].Items}, "[2 lisbon mia@example.com 4]")
			c.want(c.outcome(c.reviews.Undo(c.Context(), decisions[0].ID)), "4")
			c.branch.WantColumn(c.T, "account", `name == "A"`, "description", "before")
			c.preview(useHeadOffice, "0 0 4 0") // the undo did not make the values the branch's
		})
		c.wantState("A=before B=during C=after D=hq E=hq; 4 open")
	})
}

func TestReviewDecision_AtTwoSites(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		ids := c.conflicts("Same", "Other", "Edited", "Alone")
		c.offline(func() {
			c.want(c.outcome(c.reviews.Decide(c.Context(), c.preview(useBranch, "4 0 0 0"))), "4")
			for i, choice := range []client.ReviewChoice{useBranch, useHeadOffice} {
				p, err := c.hq.Client.Reviews().Preview(c.Context(), client.ReviewQuery{Record: ids[i]}, choice)
				must(c, err)
				c.want(c.outcome(c.hq.Client.Reviews().Decide(c.Context(), p)), "1")
			}
			c.set(c.hq, ids[2], "description", "later")
		})
		c.wantState("Alone=branch Edited=later Other=hq Same=branch; 2 open")
		c.want(c.page(client.ReviewQuery{Kind: "rejected"}).Items[0].Message, "someone else had already decided this item differently")
		p := c.preview(client.ReviewChoice{Dismiss: true}, "0 0 1 0")
		c.want(fmt.Sprint(p.Discarded.Total), "1")
		c.want(c.outcome(c.reviews.Decide(c.Context(), p)), "2")
		c.wantState("Alone=branch Edited=later Other=hq Same=branch; 0 open")
	})
}

func TestReviewDecision_Deletions(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		a, b := c.account("A"), c.account("B")
		c.offline(func() {
			c.set(c.branch, a, "description", "draft")
			c.set(c.branch, a, "description", "branch")
			c.set(c.hq, b, "description", "hq")
			must(c, c.hq.Client.Do(c.Context(), "DELETE", "/api/v1/account/"+a, nil, nil))
			must(c, c.branch.Client.Do(c.Context(), "DELETE", "/api/v1/account/"+b, nil, nil))
		})
		for i, choice := range []client.ReviewChoice{useBranch, useHeadOffice, useBranch} {
			p := c.preview(choice, "1 0 1 0")
			c.want(c.outcome(c.reviews.Decide(c.Context(), p)), "2")
			c.wantState([]string{"A=branch", "B=hq"}[i%2] + "; 0 open")
			c.want(c.outcome(c.reviews.Undo(c.Context(), p.Decision)), "2")
			c.wantState("; 2 open")
		}
	})
}

func TestReviewDecision_PermissionsAndPolicies(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		account := c.conflicts("A")[0]
		contact := c.branch.Create(c.T, "contact", api.Fields{"last_name": "Reis", "account": account})
		deal := c.branch.Create(c.T, "opportunity", api.Fields{"name": "Roof", "account": account})
		c.offline(func() {
			c.hq.Patch(c.T, "contact", contact, api.Fields{"do_not_call": true})
			c.branch.Patch(c.T, "contact", contact, api.Fields{"do_not_call": false})
			c.hq.Patch(c.T, "opportunity", deal, api.Fields{"stage": "Closed Lost"})
			c.branch.Patch(c.T, "opportunity", deal, api.Fields{"stage": "Closed Won"})
		})
		p := c.preview(useBranch, "1 0 0 2")
		reader := addColleague(c.T, c.hq, c.branch, "rui", "service").Reviews()
		c.want(c.outcome(reader.Decide(c.Context(), p)), "0 A")
		c.want(c.outcome(c.reviews.Decide(c.Context(), p)), "1")
		c.want(c.outcome(reader.Undo(c.Context(), p.Decision)), "0 A")
		c.wantState("A=branch; 2 open")
	})
}

func TestReviews_TenThousandItems(t *testing.T) {
	if testing.Short() {
		t.Skip("measures time")
	}
	hq, branch := servertest.NewPair(t)
	manager := addColleague(t, hq, branch, "mia", "manager")
	c := &reviewTest{&pairTest{T: t, hq: hq, branch: branch}, manager, manager.Reviews()}
	stale, err := hq.Client.Records().Patch(t.Context(), "account", hq.Create(t, "account", api.Fields{"name": "A"}), "", api.Fields{"name": "B"}, 0)
	must(t, err)
	editAll := func(n *servertest.Node, kind, etag string) {
		var ops []api.Fields
		for i := range 10_000 {
			id := crm.RecordID{}.Derive(fmt.Sprint(i)).String()
			ops = append(ops, api.Fields{"op": kind, "entity": "account", "record": id, "etag": etag, "fields": api.Fields{"name": kind + id}})
		}
		for chunk := range slices.Chunk(ops, 250) {
			must(t, n.Client.Do(t.Context(), "POST", "/api/v1/mutations", api.Fields{"ops": chunk}, nil))
			branch.Sync(t, hq)
		}
	}
	editAll(branch, "create", "")
	editAll(hq, "patch", stale.Item.ETag)
	within := func(limit time.Duration, name string, step func()) {
		start := time.Now()
		step()
		if t.Log(name, time.Since(start)); time.Since(start) > limit {
			t.Errorf("%s took longer than %s", name, limit)
		}
	}
	var p api.ReviewPreview
	within(time.Second, "page", func() { c.want(c.page(client.ReviewQuery{Site: "lisbon"}).Total, "10000") })
	within(time.Second, "summary", func() { c.ok(c.reviews.Summary(t.Context(), client.ReviewQuery{})) })
	within(20*time.Second, "preview", func() { p = c.preview(useBranch, "10000 0 0 0") })
	within(3*time.Minute, "decision", func() { c.want(c.outcome(c.reviews.Decide(t.Context(), p)), "10000") })
	within(time.Second, "decisions", func() { c.ok(c.reviews.Decisions(t.Context())) })
	within(3*time.Minute, "undo", func() { c.want(c.outcome(c.reviews.Undo(t.Context(), p.Decision)), "10000") })
}

func TestReviews_AcceptedWorkConflictsAsItsAuthors(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		ivo, ben := addColleague(c.T, c.hq, c.branch, "ivo", "manager"), addColleague(c.T, c.hq, c.hq, "ben", "admin")
		a, b := c.account("A"), c.account("B")
		c.offline(func() {
			for _, id := range []string{a, b} {
				must(c, ivo.patch(c.T, "account", id, api.Fields{"description": "ivo"}))
			}
			c.set(c.hq, a, "description", "hq")
			must(c, ben.patch(c.T, "account", b, api.Fields{"description": "mistake"}))
			servertest.RunMassUpdate(c.T, c.hq.Client, api.MassUpdate{Verb: api.MassUndo, By: "ben@example.com", Since: time.Now().Add(-time.Hour)})
			c.hq.Patch(c.T, "user", ivo.id, api.Fields{"active": false})
		})
		must(c, decideDispute(c.T, c.hq.Client, openDisputes(c.T, c.hq.Client, 1)[0], "apply"))
		c.wantState("A=ivo B=ivo; 1 open")
		current := c.page(client.ReviewQuery{}).Items[0].Current
		c.want(current.Actor+" "+current.Site, "ivo@example.com lisbon")
	})
}

func TestReviewDecision_RestoreWithCollision(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		billed, visited := c.account("Billed"), c.account("Visited")
		c.offline(func() {
			sellRope(c.T, c.manager, c.manager, billed)
			c.branch.Create(c.T, "contact", api.Fields{"last_name": "Reis", "account": visited})
			for _, id := range []string{billed, visited} {
				c.set(c.branch, id, "description", "branch")
				must(c, c.hq.Client.Do(c.Context(), "DELETE", "/api/v1/account/"+id, nil, nil))
			}
		})
		c.want(fmt.Sprint(c.page(client.ReviewQuery{Money: true}).Total), "1")
		p := c.preview(useBranch, "1 1 0 2")
		c.want(p.Irreversible.Items[0].Title, "Billed")
		c.ok(c.reviews.Decide(c.Context(), p))
		c.wantState("Billed=branch Visited=branch; 0 open")
		c.want(c.outcome(c.reviews.Undo(c.Context(), p.Decision)), "1 Billed")
		c.wantState("Billed=branch; 2 open")
	})
}

func TestReviewDecision_RetriesBlockedEdits(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		a, b := c.account("A"), c.account("B")
		var rule string
		c.offline(func() {
			c.set(c.branch, a, "description", "bad")
			c.set(c.branch, b, "description", "bad")
			c.set(c.branch, b, "description", "later")
			sellRope(c.T, c.manager, c.manager, c.manager.add(c.T, "account", api.Fields{"name": "C", "description": "bad"}))
			rule = c.hq.Create(c.T, "rule", api.Fields{"name": "r", "entity": "account", "kind": "validation",
				"expression": `description != "bad"`, "message": "no"})
		})
		c.want(fmt.Sprint(c.preview(client.ReviewChoice{Dismiss: true}, "0 0 0 0").Discarded.Total), "3")
		c.preview(useBranch, "0 0 0 3")
		c.hq.Patch(c.T, "rule", rule, api.Fields{"active": false})
		c.branch.Sync(c.T, c.hq)
		c.want(c.preview(useHeadOffice, "0 0 0 3").Skipped.Items[0].Reason, "this edit was made at another site; choose that site to retry it")
		c.want(c.outcome(c.reviews.Decide(c.Context(), c.preview(useBranch, "0 3 0 0"))), "3")
		c.wantState("A=bad B=later C=bad; 0 open")
		c.hq.WantCount(c.T, "payment", "", 1)
	})
}

func TestReviewDecision_RetriesBlockedImport(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		var rule string
		c.offline(func() {
			rows := "external_id,name,description\n1,A,bad\n2,B,bad\n3,C,bad\n"
			servertest.ImportAs(c.T, c.branch.Jobs(), "mia@example.com", api.ImportSpec{Entity: "account"}, rows)
			c.set(c.branch, c.list(c.branch, "account", `name == "C"`)[0].ID, "description", "later")
			rule = c.forbid("r", `description == "bad"`)
		})
		batch := openDisputes(c.T, c.manager.Client, 2)[0]
		for _, reviews := range []client.Reviews{c.reviews, c.hq.Client.Reviews()} {
			_, err := reviews.Apply(c.Context(), batch.ID, api.Fields{"description": "good"}, 0)
			if !strings.Contains(fmt.Sprint(err), `"B": account: no`) {
				c.Errorf("got %v, want the name of the second row", err)
			}
		}
		c.preview(useBranch, "0 0 0 2")
		c.hq.Patch(c.T, "rule", rule, api.Fields{"active": false})
		c.branch.Sync(c.T, c.hq)
		c.want(c.outcome(c.reviews.Decide(c.Context(), c.preview(useBranch, "0 1 0 0"))), "1")
		c.wantState("A=bad B=bad C=later; 0 open")
	})
}

func TestReviews_DismissalCanBeUndone(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		c.offline(func() {
			sellRope(c.T, c.manager, c.manager, c.manager.add(c.T, "account", api.Fields{"name": "Quay", "description": "bad"}))
			c.forbid("r", `description == "bad"`)
		})
		item := openDisputes(c.T, c.manager.Client, 1)[0]
		result, err := c.reviews.Resolve(c.Context(), item.ID, "dismiss", 0)
		must(c, err)
		c.wantState("; 0 open")
		c.want(c.outcome(c.reviews.Undo(c.Context(), result.Items[0].Text("decision"))), "1")
		c.ok(c.reviews.Apply(c.Context(), item.ID, api.Fields{"description": "good"}, 0))
		c.wantState("Quay=good; 0 open")
		c.hq.WantCount(c.T, "payment", "", 1)
	})
}

func TestReviews_CausePrecedesItsDependents(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		c.offline(func() {
			c.hq.Create(c.T, "product", api.Fields{"name": "Rope", "code": "R"})
			product := c.manager.addThenSet(c.T, "product", api.Fields{"name": "Rudder"}, api.Fields{"code": "R"})
			servertest.PassTime(time.Second)
			c.branch.Patch(c.T, "product", product, api.Fields{"name": "Oak rudder"})
		})
		c.want(string(openDisputes(c.T, c.hq.Client, 2)[1].Code), string(crm.CodeDependsOn))
	})
}

func TestReviews_TakenKeyIsSavedWithAnotherValue(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		c.offline(func() {
			product := c.branch.Create(c.T, "product", api.Fields{"name": "Rudder", "code": "A"})
			c.branch.Patch(c.T, "product", product, api.Fields{"name": "Oak rudder", "code": "R"})
			c.hq.Create(c.T, "product", api.Fields{"name": "Rope", "code": "R"})
		})
		item := openDisputes(c.T, c.branch.Client, 1)[0]
		c.want(string(item.Code), string(crm.CodeDuplicateKey))
		c.ok(c.hq.Client.Reviews().Apply(c.Context(), item.ID, api.Fields{"code": "R2"}, 0))
		c.hq.WantColumn(c.T, "product", `code == "R2"`, "name", "Oak rudder")
	})
}

func TestReviews_RetriedRecordStaysAtItsBranch(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		c.ok(c.hq.Client.Territories().Add(c.Context(), "north", "North", 0))
		visitor := addColleague(c.T, c.hq, c.hq.AddBranch(c.T, "oslo", "north"), "ola", "admin")
		c.offline(func() {
			c.account("A")
			c.account("B")
			c.hq.Create(c.T, "rule", api.Fields{"name": "r", "entity": "account", "kind": "validation",
				"expression": "has(description)", "message": "no"})
		})
		reviewers := []*client.Client{c.hq.Client, c.hq.ClientOf(c.T, visitor.id)}
		for i, item := range openDisputes(c.T, c.hq.Client, 2) {
			c.ok(reviewers[i].Reviews().Apply(c.Context(), item.ID, api.Fields{"description": "added"}, 0))
		}
		c.wantState("A=added B=added; 0 open")
		c.branch.WantCount(c.T, "account", `description == "added"`, 2)
	})
}

// heldDocuments returns a line for each document, in alphabetical order.
func heldDocuments(t *testing.T, records []api.HeldRecords) string {
	var lines []string
	for _, held := range records {
		for _, doc := range held.Documents {
			var money struct{ Amount string }
			must(t, json.Unmarshal(append(doc.Fields["total"], doc.Fields["amount"]...), &money))
			lines = append(lines, fmt.Sprintf("%s %s %s%s %s", doc.Title, doc.Account, doc.Fields["status"], doc.Fields["stage"], money.Amount))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

const ropeDocuments = `INV-LISBON-000001 Quay "issued" 20.00
ORD-LISBON-000001 Quay "confirmed" 20.00
PAY-LISBON-000001 Quay  20`

func TestReviewDecision_DismissalListsUnsavedDocuments(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		deal := c.hq.Create(c.T, "opportunity", api.Fields{"name": "Refit", "account": c.account("A"), "amount": "7.50 EUR", "close_date": "2026-12-01"})
		c.offline(func() {
			sellRope(c.T, c.manager, c.manager, c.manager.add(c.T, "account", api.Fields{"name": "Quay", "description": "bad"}))
			c.branch.Patch(c.T, "opportunity", deal, api.Fields{"stage": "Closed Won", "description": "bad"})
			for _, entity := range []string{"account", "opportunity"} {
				c.hq.Create(c.T, "rule", api.Fields{"name": entity, "entity": entity, "kind": "validation",
					"expression": `description != "bad"`, "message": "no"})
			}
		})
		p := c.preview(client.ReviewChoice{Dismiss: true}, "0 0 0 0")
		c.want(heldDocuments(c.T, p.Unsaved), ropeDocuments+"\n"+`Refit A "Closed Won" 7.50`)
		if !slices.ContainsFunc(p.Discarded.Items, func(e api.ReviewEffect) bool { return e.Title == "Quay" }) {
			c.Errorf("no item has the name of the unsaved account: %+v", p.Discarded.Items)
		}
	})
}

func TestReviews_WorkListsItsDocuments(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		ivo := addColleague(c.T, c.hq, c.branch, "ivo", "manager")
		c.offline(func() {
			sellRope(c.T, ivo, ivo, ivo.add(c.T, "account", api.Fields{"name": "Quay"}))
			c.hq.Patch(c.T, "user", ivo.id, api.Fields{"active": false})
		})
		c.want(heldDocuments(c.T, openDisputes(c.T, c.manager.Client, 1)[0].Work.Records), ropeDocuments)
	})
}
