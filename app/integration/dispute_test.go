package integration

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// openDisputes returns the open review items other than notices and alerts, and checks their number.
func openDisputes(t *testing.T, c *client.Client, want int) (items []api.ReviewItem) {
	t.Helper()
	page, err := c.Reviews().Page(t.Context(), client.ReviewQuery{})
	must(t, err)
	for _, item := range page.Items {
		if item.Kind != crm.KindNotice && item.Kind != crm.KindAlert {
			items = append(items, item)
		}
	}
	if len(items) != want {
		t.Fatalf("got %d review items, want %d: %+v", len(items), want, items)
	}
	return items
}

func decideDispute(t *testing.T, c *client.Client, item api.ReviewItem, action string) error {
	_, err := c.Reviews().Resolve(t.Context(), item.ID, action, 0)
	return err
}

func (c colleague) add(t *testing.T, entity string, fields api.Fields) string {
	t.Helper()
	result, err := c.Records().Create(t.Context(), entity, fields, 0)
	must(t, err)
	return writtenID(t, result.Record)
}

// addThenSet creates a record and patches it in one edit. Unlike a new record's own key, a patch to a taken one is rejected.
func (c colleague) addThenSet(t *testing.T, entity string, fields, patch api.Fields) string {
	t.Helper()
	id := crm.NewRecordID(time.Now(), rand.Reader).String()
	_, err := c.Records().Mutate(t.Context(), api.MutationRequest{Ops: []crm.OpJSON{
		{Op: "create", Entity: entity, Record: id, Fields: maps.Collect(fields.JSON())},
		{Op: "patch", Entity: entity, Record: id, Fields: maps.Collect(patch.JSON())},
	}}, 0)
	must(t, err)
	return id
}

func writtenID(t *testing.T, encoded json.RawMessage) string {
	var record struct{ ID string }
	must(t, json.Unmarshal(encoded, &record))
	return record.ID
}

// sellRope makes two edits as the clerk, an order and its line, and two as the cashier, an invoice and its payment.
func sellRope(t *testing.T, clerk, cashier colleague, account string) {
	t.Helper()
	order := clerk.add(t, "order", api.Fields{"account": account, "order_date": "2026-12-01", "status": "confirmed", "currency": "EUR"})
	clerk.add(t, "order_line", api.Fields{"order": order, "description": "Rope", "quantity": "2", "unit_price": "10 EUR"})
	invoice, err := cashier.Sales().Invoice(t.Context(), order, api.ConvertDocumentRequest{}, 0)
	must(t, err)
	cashier.add(t, "payment", api.Fields{"invoice": writtenID(t, invoice.Records[0]), "amount": "20 EUR", "payment_date": "2026-12-01"})
}

func TestDispute_RepeatedSavesAreOneItem(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	_, err := hq.Client.Territories().Add(t.Context(), "north", "North", 0)
	must(t, err)
	ids := map[string]string{}
	for _, name := range []string{"Edited", "Deleted", "Moved"} {
		ids[name] = hq.Create(t, "account", api.Fields{"name": name, "territory": "iberia"})
	}
	branch.Sync(t, hq)
	branch.Disconnect(t)
	for i := range 5 {
		if i == 3 { // three saves lose, and the fourth wins
			hq.Patch(t, "account", ids["Edited"], api.Fields{"description": "Head office"})
		}
		for _, id := range ids {
			branch.Patch(t, "account", id, api.Fields{"description": fmt.Sprint("Draft ", i)})
		}
	}
	must(t, hq.Client.Do(t.Context(), "DELETE", "/api/v1/account/"+ids["Deleted"], nil, nil))
	hq.Patch(t, "account", ids["Moved"], api.Fields{"territory": "north"})
	branch.Reconnect(t)
	branch.Sync(t, hq)
	hq.WantCount(t, "review", `kind == "notice"`, 1)
	for _, item := range openDisputes(t, hq.Client, 3) {
		if item.Record != ids["Edited"] {
			must(t, decideDispute(t, hq.Client, item, "apply"))
		}
	}
	openDisputes(t, hq.Client, 1)
	hq.WantColumn(t, "account", `name != "Edited"`, "description", "Draft 4", "Draft 4")
	hq.WantCount(t, "review", `kind == "notice" && status == "open"`, 0)
}

func TestTransfer_EarlierWorkStands(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	hq.AddBranch(t, "oslo", "iberia")
	hq.Create(t, "team", api.Fields{"name": "east"})
	hq.Create(t, "team", api.Fields{"name": "west"})
	cashier, other := addColleague(t, hq, branch, "cashier", "billing"), addColleague(t, hq, branch, "other", "sales")
	type transfer struct {
		entity         string // clerk, owner or account
		change         api.Fields
		clerk          colleague
		owner, account string
	}
	transfers := []*transfer{
		{entity: "clerk", change: api.Fields{"site": "oslo", "team": nil}},
		{entity: "clerk", change: api.Fields{"roles": []string{"shipping"}}},
		{entity: "clerk", change: api.Fields{"team": "west"}},
		{entity: "clerk", change: api.Fields{"email": "renamed@example.com"}},
		{entity: "owner", change: api.Fields{"team": "west"}},
		{entity: "account", change: api.Fields{"owner": other.id}},
	}
	for i, x := range transfers {
		x.clerk = addColleague(t, hq, branch, fmt.Sprint("clerk", i), "sales")
		hq.Patch(t, "user", x.clerk.id, api.Fields{"team": "east"})
		x.owner = hq.Create(t, "user", api.Fields{"name": "Owner", "email": fmt.Sprint("owner", i, "@example.com"), "team": "east"})
		x.account = hq.Create(t, "account", api.Fields{"name": strings.Repeat(string(rune('A'+i)), 5), "territory": "iberia", "owner": x.owner})
	}
	branch.Sync(t, hq)
	branch.Disconnect(t)
	for _, x := range transfers {
		sellRope(t, x.clerk, cashier, x.account)
		must(t, x.clerk.patch(t, "account", x.account, api.Fields{"description": "Visited"}))
		target := map[string][2]string{"clerk": {"user", x.clerk.id}, "owner": {"user", x.owner}, "account": {"account", x.account}}[x.entity]
		hq.Patch(t, target[0], target[1], x.change)
	}
	branch.Reconnect(t)
	branch.Sync(t, hq)
	openDisputes(t, hq.Client, 0)
	hq.WantCount(t, "invoice", `payment_status == "paid"`, len(transfers))
	hq.WantCount(t, "account", `description == "Visited"`, len(transfers))
	for _, x := range transfers {
		if x.clerk.patch(t, "account", x.account, api.Fields{"description": "Late"}) == nil && x.change["email"] == nil {
			t.Errorf("the branch has received %v, and still accepts the edit", x.change)
		}
	}
}

func TestDismissal_WorkIsOneItem(t *testing.T) {
	for _, where := range []string{"branch", "hq", "discard"} {
		t.Run(where, func(t *testing.T) {
			t.Parallel()
			hq, branch := servertest.NewPair(t)
			ivo, cashier := addColleague(t, hq, branch, "ivo", "sales"), addColleague(t, hq, branch, "cashier", "billing")
			manager := addColleague(t, hq, branch, "mia", "manager")
			old := ivo.add(t, "account", api.Fields{"name": "Marram"})
			branch.Sync(t, hq)
			branch.Disconnect(t)
			sellRope(t, ivo, cashier, old)
			sellRope(t, ivo, cashier, ivo.add(t, "account", api.Fields{"name": "Bilge"}))
			must(t, ivo.patch(t, "account", old, api.Fields{"description": "Wrong", "rating": "cold"}))
			must(t, ivo.patch(t, "account", old, api.Fields{"rating": "hot"}))
			must(t, manager.patch(t, "account", old, api.Fields{"description": "Corrected"}))
			ivo.add(t, "favorite", api.Fields{"entity": "account", "record": old, "user": "ivo@example.com"})
			hq.Patch(t, "user", ivo.id, api.Fields{"active": false})
			branch.Reconnect(t)
			branch.Sync(t, hq)

			item := openDisputes(t, manager.Client, 1)[0]
			for _, want := range []string{"ivo was deactivated on", "At lisbon, ivo made 7 changes", "4 related changes", "2 invoices"} {
				if !strings.Contains(item.Message, want) {
					t.Errorf("%q lacks %q", item.Message, want)
				}
			}
			reviewer, action := manager.Client, "apply"
			switch where {
			case "hq":
				reviewer = hq.Client
			case "discard":
				action = "dismiss"
			}
			must(t, decideDispute(t, reviewer, item, action))
			branch.Sync(t, hq)
			openDisputes(t, hq.Client, 0)
			if action == "dismiss" {
				hq.WantCount(t, "order", "", 0)
				return
			}
			branch.WantColumn(t, "invoice", `payment_status == "paid"`, "number", "INV-LISBON-000001", "INV-LISBON-000002")
			branch.WantColumn(t, "account", `rating == "hot"`, "description", "Corrected")
		})
	}
}

func TestDismissal_IsNotDiscardedInPart(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	ivo, cashier := addColleague(t, hq, branch, "ivo", "sales"), addColleague(t, hq, branch, "eva", "billing")
	account := ivo.add(t, "account", api.Fields{"name": "Marram"})
	branch.Sync(t, hq)
	branch.Disconnect(t)
	sellRope(t, ivo, cashier, account)
	hq.Patch(t, "user", ivo.id, api.Fields{"active": false})
	branch.Reconnect(t)
	branch.Sync(t, hq)
	_, reviewer := hq.AddUser(t, "billing", "hq")
	item := openDisputes(t, reviewer, 1)[0]
	if len(item.Actions) > 0 {
		t.Errorf("billing is offered %q for work that includes an order", item.Actions)
	}
	servertest.WantCode(t, decideDispute(t, reviewer, item, "dismiss"), crm.CodeForbidden)
	must(t, decideDispute(t, hq.Client, openDisputes(t, hq.Client, 1)[0], "apply"))
	hq.WantCount(t, "payment", "", 1)
}

func TestDismissal_RefusedEditDoesNotBlockTheRest(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	ivo := addColleague(t, hq, branch, "ivo", "sales")
	branch.Disconnect(t)
	taken := ivo.add(t, "account", api.Fields{"name": "Marram", "external_id": "A1"})
	ivo.add(t, "contact", api.Fields{"last_name": "Reis", "account": taken})
	ivo.add(t, "activity", api.Fields{"kind": "email", "at": "2026-12-01T09:00:00Z",
		"subject": "Goodbye", "recipients": "reis@example.com", "delivery": "queued"})
	rival := hq.Create(t, "account", api.Fields{"name": "Bilge", "external_id": "A1"})
	hq.Patch(t, "user", ivo.id, api.Fields{"active": false})
	branch.Reconnect(t)
	branch.Sync(t, hq)
	item := openDisputes(t, hq.Client, 1)[0]
	servertest.WantCode(t, decideDispute(t, hq.Client, item, "apply"), crm.CodeDuplicateKey)
	hq.WantColumn(t, "activity", "", "delivery", "draft")
	hq.Patch(t, "account", rival, api.Fields{"external_id": "A2"})
	must(t, decideDispute(t, hq.Client, openDisputes(t, hq.Client, 1)[0], "apply"))
	hq.WantCount(t, "contact", "", 1)
}

func TestOffline_TakenKeyStrandsNoLaterWork(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	known := branch.Create(t, "account", api.Fields{"name": "Bilge"})
	branch.Sync(t, hq)
	branch.Disconnect(t)
	product := branch.Create(t, "product", api.Fields{"name": "Rope", "code": "R-1"})
	account := branch.Create(t, "account", api.Fields{"name": "Marram", "external_id": "A1"})
	order := branch.Create(t, "order", api.Fields{"account": account, "order_date": "2026-12-01", "external_id": "O1"})
	branch.Create(t, "order_line", api.Fields{"order": order, "product": product, "quantity": 1, "unit_price": "5 EUR"})
	first := hq.Create(t, "product", api.Fields{"name": "Hemp rope", "code": "R-1"})
	hq.Create(t, "account", api.Fields{"name": "Marram Ltd", "external_id": "A1"}) // in another territory
	hq.Create(t, "order", api.Fields{"account": known, "order_date": "2026-12-01", "external_id": "O1"})
	branch.Reconnect(t)
	branch.Sync(t, hq)

	branch.WantColumn(t, "product", "", "name", "Hemp rope")
	branch.WantCount(t, "order_line", `product == "`+first+`" && order == "`+order+`"`, 1)
	hq.WantCount(t, "account", "", 3)
	hq.WantCount(t, "order", "", 2)
	for _, item := range openDisputes(t, hq.Client, 3) {
		if item.Kind != "duplicate" {
			t.Errorf("got %+v, want a duplicate", item)
		}
		if item.Entity == "product" { // they were different products after all
			must(t, decideDispute(t, hq.Client, item, "apply"))
		}
	}
	hq.WantCount(t, "order_line", `product == "`+product+`"`, 1)
}

func TestOffline_NewUniqueFieldMergesNoCustomers(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	define := func(field string) {
		var spec schemadiff.Spec
		must(t, json.Unmarshal([]byte(`{"entities": [{"name": "account", "fields": [`+field+`]}]}`), &spec))
		_, err := hq.Client.Schema().Apply(t.Context(), spec, false)
		must(t, err)
	}
	define(`{"name": "berth", "label": "Berth", "kind": "text"}`)
	branch.Sync(t, hq)
	branch.Disconnect(t)
	branch.Create(t, "account", api.Fields{"name": "Marram", "berth": "B1"})
	branch.Create(t, "account", api.Fields{"name": "Bilge", "berth": "B1"})
	define(`{"name": "berth", "unique": true}`)
	branch.Reconnect(t)
	branch.Sync(t, hq)

	hq.WantCount(t, "account", "", 2)
	hq.WantColumn(t, "account", `berth == "B1"`, "name", "Marram")
	if item := openDisputes(t, hq.Client, 1)[0]; item.Kind != "parked" || item.Code != crm.CodeDuplicateKey {
		t.Errorf("got %+v, want the parked value", item)
	}
}

func TestOffline_DocumentKeepsItsTaxBasis(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	account := branch.Create(t, "account", api.Fields{"name": "Marram"})
	branch.Sync(t, hq)
	branch.Disconnect(t)
	order := branch.Create(t, "order", api.Fields{"account": account, "order_date": "2026-12-01"})
	branch.Create(t, "order_line", api.Fields{"order": order, "quantity": 1, "unit_price": "100 EUR", "tax_rate": "20"})
	var spec schemadiff.Spec
	must(t, json.Unmarshal([]byte(`{"entities": [{"name": "order", "fields": [{"name": "tax_included", "default": "true"}]}]}`), &spec))
	_, err := hq.Client.Schema().Apply(t.Context(), spec, false)
	must(t, err)
	branch.Reconnect(t)
	branch.Sync(t, hq)
	hq.WantCount(t, "order", "", 1)
	hq.WantCount(t, "order", "tax_included == true", 0)
}

func TestOffline_OpportunityFollowsARemovedStage(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	negotiation, proposal := catalog.NegotiationStage.String(), catalog.ProposalStage.String()
	qualification := catalog.QualificationStage.String()
	hq.Patch(t, "stage", qualification, api.Fields{"name": "Assessment"})
	branch.Sync(t, hq)
	branch.Disconnect(t)
	branch.Create(t, "opportunity", api.Fields{"name": "Tents", "stage": "Negotiation"})
	branch.Patch(t, "opportunity", branch.Create(t, "opportunity", api.Fields{"name": "Boots"}), api.Fields{"stage": "Negotiation"})
	branch.Create(t, "opportunity", api.Fields{"name": "Ropes", "stage": "Assessment"})
	hq.Patch(t, "stage", negotiation, api.Fields{"successor": proposal})
	for _, id := range []string{negotiation, qualification} {
		_, err := hq.Client.Records().Delete(t.Context(), "stage", id, "", 0)
		must(t, err)
	}
	branch.Reconnect(t)
	branch.Sync(t, hq)

	branch.WantColumn(t, "opportunity", `stage == "Proposal"`, "name", "Boots", "Tents")
	item := openDisputes(t, hq.Client, 1)[0]
	if !strings.Contains(item.Message, `"Assessment" was deleted`) || string(item.Ops[0].Fields["stage"]) != `"Assessment"` {
		t.Errorf("got %q with %s, want the stage's last name", item.Message, item.Ops[0].Fields)
	}
}

func TestDispute_MovedAccountOffersOnlyPermittedActions(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	ivo, cashier := addColleague(t, hq, branch, "ivo", "sales"), addColleague(t, hq, branch, "eva", "billing")
	account := ivo.add(t, "account", api.Fields{"name": "Marram"})
	branch.Sync(t, hq)
	branch.Disconnect(t)
	sellRope(t, ivo, cashier, account)
	hq.Patch(t, "account", account, api.Fields{"territory": "headoffice"})
	branch.Reconnect(t)
	branch.Sync(t, hq)
	for role, want := range map[string]bool{"billing": false, "manager": true} {
		_, reviewer := hq.AddUser(t, role, "hq")
		if item := openDisputes(t, reviewer, 1)[0]; slices.Contains(item.Actions, "apply") != want || item.Entity != "order" {
			t.Errorf("%s is offered %q on an item about %s", role, item.Actions, item.Entity)
		}
	}
}

func TestDispute_AppliedWorkKeepsItsAuthor(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	ivo, eva := addColleague(t, hq, branch, "ivo", "sales"), addColleague(t, hq, branch, "eva", "sales")
	account := ivo.add(t, "account", api.Fields{"name": "Marram"})
	branch.Sync(t, hq)
	branch.Disconnect(t)
	order := ivo.add(t, "order", api.Fields{"account": account, "order_date": "2026-12-01", "currency": "EUR"})
	ivo.add(t, "order_line", api.Fields{"order": order, "description": "Rope", "quantity": "2", "unit_price": "10 EUR"})
	ivo.add(t, "activity", api.Fields{"kind": "task", "subject": "Call", "at": "2026-12-01T09:00:00Z", "account": account})
	eva.add(t, "contact", api.Fields{"account": account, "last_name": "Osprey"})
	hq.Patch(t, "account", account, api.Fields{"territory": "headoffice"})
	branch.Reconnect(t)
	branch.Sync(t, hq)
	hq.Patch(t, "user", eva.id, api.Fields{"site": "hq"}) // the branch can no longer write in this name
	must(t, decideDispute(t, hq.Client, openDisputes(t, hq.Client, 1)[0], "apply"))
	for entity, isKept := range map[string]bool{"order": true, "order_line": true, "activity": false, "contact": false} {
		hq.WantCount(t, entity, `updated_by != "ivo@example.com" && updated_by != "eva@example.com"`, 1)
		if isKept {
			hq.WantColumn(t, entity, "", "created_by", "ivo@example.com")
		} else {
			hq.WantCount(t, entity, `created_by == "ivo@example.com" || created_by == "eva@example.com"`, 0)
		}
	}
}

func TestDispute_IsNotAppliedInPartForLackOfPermission(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	ivo, cashier := addColleague(t, hq, branch, "ivo", "sales"), addColleague(t, hq, branch, "eva", "billing")
	account := ivo.add(t, "account", api.Fields{"name": "Marram"})
	branch.Sync(t, hq)
	branch.Disconnect(t)
	cashier.add(t, "payment", api.Fields{"account": account, "amount": "20 EUR", "payment_date": "2026-12-01"})
	ivo.add(t, "order", api.Fields{"account": account, "order_date": "2026-12-01"})
	hq.Patch(t, "account", account, api.Fields{"territory": "headoffice"})
	branch.Reconnect(t)
	branch.Sync(t, hq)
	_, reviewer := hq.AddUser(t, "billing", "hq")
	item := openDisputes(t, reviewer, 1)[0]
	if slices.Contains(item.Actions, "apply") {
		t.Errorf("billing is offered %q for work that includes an order", item.Actions)
	}
	servertest.WantCode(t, decideDispute(t, reviewer, item, "apply"), crm.CodeForbidden)
	hq.WantCount(t, "payment", "", 0)
}

// A reviewer applies an item without reading each edit, so it must not hide one that reaches further than the rest.
func TestDispute_MovedAccountHidesNoWiderEdit(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	_, err := hq.Client.Territories().Add(t.Context(), "north", "North", 0)
	must(t, err)
	ids := map[string]string{}
	for _, name := range []string{"Moved", "Held", "Foreign"} {
		ids[name] = hq.Create(t, "account", api.Fields{"name": name, "territory": "iberia"})
	}
	branch.Sync(t, hq)
	branch.Disconnect(t)
	for i, other := range []string{"Held", "Foreign", "Held"} {
		var ops []api.Fields
		for _, name := range []string{"Moved", other} {
			ops = append(ops, api.Fields{"op": "patch", "entity": "account", "record": ids[name], "fields": api.Fields{"description": fmt.Sprint(i)}})
		}
		must(t, branch.Client.Do(t.Context(), "POST", "/api/v1/mutations", api.Fields{"intent": "edit", "ops": ops}, nil))
	}
	hq.Patch(t, "account", ids["Moved"], api.Fields{"territory": "north"})
	hq.Patch(t, "account", ids["Foreign"], api.Fields{"territory": "north"})
	branch.Reconnect(t)
	branch.Sync(t, hq)
	openDisputes(t, hq.Client, 2)
}

// A hostile branch can predict the ID of a record that another site is about to import.
func TestReviews_UnreadEditStaysInItsTerritories(t *testing.T) {
	for _, dismissed := range []bool{true, false} { // the edit is in a dispute, or depends on a rejected edit
		servertest.InVirtualTime(t, func(t *testing.T) {
			hq, _ := servertest.NewPair(t)
			site := api.NewSite{Name: "porto", Territories: []string{"iberia"}, SiteSettings: api.SiteSettings{HomeTerritory: new("iberia")}}
			_, err := hq.Client.Sites().Add(t.Context(), site, 0)
			must(t, err)
			pusher := hq.AddPusher(t, "porto")
			_, err = hq.Client.Territories().Add(t.Context(), "north", "North", 0)
			must(t, err)
			hq.Create(t, "user", api.Fields{"name": "Ivo", "email": "ivo@example.com", "roles": []string{"admin"}, "active": !dismissed})
			own, foreign := crm.HashID([32]byte{1}), crm.HashID([32]byte{2})
			schema, err := hq.Client.Schema().Get(t.Context())
			must(t, err)
			accounts := schema.Entity("account")
			op := func(kind crm.OpKind, id crm.RecordID, name string) crm.Op {
				return crm.Op{Kind: kind, Entity: accounts.ID, Record: id, Cells: []crm.Input{accounts.Input("name", crm.TextValue(name))}}
			}
			failing := []crm.Guard{{Kind: crm.GuardExists, Entity: accounts.ID, Record: foreign}}
			pusher.Push(t,
				crm.Request{Actor: "ivo@example.com", Ops: []crm.Op{op(crm.OpCreate, own, "Own")}, Guards: failing},
				crm.Request{Actor: "ivo@example.com", Ops: []crm.Op{op(crm.OpPatch, own, "Own"), op(crm.OpPatch, foreign, "Forged")}})
			hq.Create(t, "account", api.Fields{"id": foreign.String(), "name": "Foreign", "territory": "north"})
			page, err := hq.Client.Reviews().Page(t.Context(), client.ReviewQuery{})
			must(t, err)
			item := page.Items[slices.IndexFunc(page.Items, func(item api.ReviewItem) bool { return item.Dependents == 1 })]
			servertest.WantCode(t, decideDispute(t, hq.Client, item, "apply"), crm.CodeForbidden)
			hq.WantCount(t, "account", `name in ["Own", "Foreign"]`, 2)
		})
	}
}

func TestReviews_UnreadEditChoosesNoOtherTerritory(t *testing.T) {
	for _, cause := range []string{"blocked", "work", "rejected", "deleted"} {
		for _, territory := range []string{"north", "shared", "later", "iberia"} {
			t.Run(cause+"/"+territory, func(t *testing.T) {
				servertest.InVirtualTime(t, func(t *testing.T) { testUnreadMove(t, cause, territory) })
			})
		}
	}
}

// testUnreadMove hides the move of an account between two harmless edits that are held for the cause.
func testUnreadMove(t *testing.T, cause, territory string) {
	hq, _ := servertest.NewPair(t)
	site := api.NewSite{Name: "porto", Territories: []string{"iberia"}, SiteSettings: api.SiteSettings{HomeTerritory: new("iberia")}}
	_, err := hq.Client.Sites().Add(t.Context(), site, 0)
	must(t, err)
	pusher := hq.AddPusher(t, "porto")
	_, err = hq.Client.Territories().Add(t.Context(), "north", "North", 0)
	must(t, err)
	hq.Create(t, "user", api.Fields{"name": "Ivo", "email": "ivo@example.com", "roles": []string{"admin"}, "active": cause != "work"})
	schema, err := hq.Client.Schema().Get(t.Context())
	must(t, err)
	pusher.Schema = schema.Version
	accounts, id := schema.Entity("account"), crm.HashID([32]byte{1})
	edit := func(kind crm.OpKind, name, value string) crm.Request {
		op := crm.Op{Kind: kind, Entity: accounts.ID, Record: id, Cells: []crm.Input{accounts.Input(name, crm.TextValue(value))}}
		return crm.Request{Actor: "ivo@example.com", Ops: []crm.Op{op}}
	}
	rule := hq.Create(t, "rule", api.Fields{"name": "r", "entity": "account", "kind": "validation",
		"expression": `name != "blocked"`, "message": "no"})
	first := edit(crm.OpCreate, "name", cause)
	switch cause {
	case "rejected":
		first.Guards = []crm.Guard{{Kind: crm.GuardExists, Entity: accounts.ID, Record: id}}
	case "deleted":
		hq.Create(t, "account", api.Fields{"id": id.String(), "name": "Old", "territory": "iberia"})
		must(t, hq.Client.Do(t.Context(), "DELETE", "/api/v1/account/"+id.String(), nil, nil))
		first.Ops[0].Kind = crm.OpPatch
	}
	pusher.Push(t, first, edit(crm.OpPatch, "territory", territory), edit(crm.OpPatch, "description", "Last"))
	_, err = hq.Client.Territories().Add(t.Context(), "later", "Later", 0)
	must(t, err)
	hq.Patch(t, "rule", rule, api.Fields{"active": false})
	applyItemThatSets := func(name string) error {
		page, err := hq.Client.Reviews().Page(t.Context(), client.ReviewQuery{})
		must(t, err)
		for _, item := range page.Items {
			if slices.ContainsFunc(item.Ops, func(op crm.OpJSON) bool { return op.Fields[name] != nil }) {
				return decideDispute(t, hq.Client, item, "apply")
			}
		}
		return fmt.Errorf("no item sets %s: %+v", name, page.Items)
	}
	if err := applyItemThatSets("name"); cause == "rejected" && territory != "iberia" {
		servertest.WantCode(t, err, crm.CodeForbidden)
	} else {
		must(t, err)
	}
	hq.WantColumn(t, "account", "", "territory", "iberia")
	if territory != "iberia" {
		must(t, applyItemThatSets("territory"))
	}
	hq.WantColumn(t, "account", `description == "Last"`, "territory", territory)
	openDisputes(t, hq.Client, 0)
}

func TestReviews_UnreadEmailBecomesADraft(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		var rule, rival string
		moved := c.account("Moved")
		c.ok(c.hq.Client.Territories().Add(c.Context(), "east", "East", 0))
		c.offline(func() {
			blocked := c.manager.add(c.T, "account", api.Fields{"name": "Blocked"})
			rejected := c.manager.addThenSet(c.T, "account", api.Fields{"name": "Rejected"}, api.Fields{"external_id": "A1"})
			for _, id := range []string{moved, blocked, rejected} {
				c.manager.add(c.T, "activity", api.Fields{"kind": "email", "at": "2026-12-01T09:00:00Z", "account": id,
					"subject": "Offer", "recipients": "reis@example.com", "delivery": "queued"})
			}
			c.hq.Patch(c.T, "account", moved, api.Fields{"territory": "east"})
			rival = c.hq.Create(c.T, "account", api.Fields{"name": "Bilge", "external_id": "A1"})
			rule = c.hq.Create(c.T, "rule", api.Fields{"name": "r", "entity": "account", "kind": "validation",
				"expression": `name != "Blocked"`, "message": "no"})
		})
		c.hq.Patch(c.T, "rule", rule, api.Fields{"active": false})
		c.hq.Patch(c.T, "account", rival, api.Fields{"external_id": "A2"})
		for _, item := range openDisputes(c.T, c.hq.Client, 4) {
			if item.DependsOn == "" {
				must(c, decideDispute(c.T, c.hq.Client, item, "apply"))
			}
		}
		c.hq.WantColumn(c.T, "activity", "", "delivery", "draft", "draft", "draft")
	})
}

func TestReviews_HeldMigrationNeedsApproval(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		ivo := addColleague(c.T, c.hq, c.branch, "ivo", "manager")
		c.hq.ApplyWorkflow(c.T, `{name: greet, entity: lead, trigger: {type: created, imports: true}, steps: [{type: wait, duration: 1d}]}`)
		c.hq.ApplyWorkflow(c.T, `{name: ask, entity: lead, trigger: {type: created, imports: true},
			steps: [{type: wait, duration: 1d}, {type: approval, to: ["role:manager"], subject: Accept}]}`)
		c.offline(func() {
			const rows = "Id,LastName,SystemModstamp\nL1,Lund,1990-01-01\n"
			servertest.ImportAs(c.T, c.branch.Jobs(), "ivo@example.com", api.ImportSpec{Entity: "lead"}, rows)
			c.hq.Patch(c.T, "user", ivo.id, api.Fields{"active": false})
		})
		item := openDisputes(c.T, c.hq.Client, 1)[0]
		must(c, decideDispute(c.T, c.hq.Client, item, "apply"))
		servertest.AwaitRuns(c.T, c.hq.Client, "lead", item.Record, "ask waiting wait")
	})
}

func TestReviews_HeldImportIsApplied(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		var job api.Job
		var rule string
		c.offline(func() {
			rows := "external_id,name,description\nA,A,good\nB,B,bad\nC,C,good\n"
			job = servertest.ImportCSV(c.T, c.branch.Jobs(), api.ImportSpec{Entity: "account"}, rows)
			rule = c.hq.Create(c.T, "rule", api.Fields{"name": "r", "entity": "account", "kind": "validation",
				"expression": `description != "bad"`, "message": "no"})
		})
		servertest.AwaitJob(c.T, c.branch.Jobs(), job.ID)
		c.wantState("A=good C=good; 1 open")
		c.hq.Patch(c.T, "rule", rule, api.Fields{"active": false})
		must(c, decideDispute(c.T, c.hq.Client, openDisputes(c.T, c.hq.Client, 1)[0], "apply"))
		c.wantState("A=good B=bad C=good; 0 open")
		c.branch.WantCount(c.T, "account", `name == "B"`, 1)
	})
}

func TestDismissal_ImportRemainsAnImport(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		ivo := addColleague(c.T, c.hq, c.branch, "ivo", "manager")
		c.offline(func() {
			rows := "external_id,account,invoice_date,status,currency,total\nI1," + c.account("A") + ",1999-03-02,issued,EUR,20 EUR\n"
			servertest.ImportAs(c.T, c.branch.Jobs(), "ivo@example.com", api.ImportSpec{Entity: "invoice"}, rows)
			c.branch.WantCount(c.T, "invoice", "imported == true", 1)
			c.hq.Patch(c.T, "user", ivo.id, api.Fields{"active": false})
		})
		must(c, decideDispute(c.T, c.manager.Client, openDisputes(c.T, c.manager.Client, 1)[0], "apply"))
		c.wantState("A=; 0 open")
		c.hq.WantCount(c.T, "invoice", "imported == true", 1)
	})
}

func TestDispute_NewRuleIsOneItemPerRecord(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		old := c.account("Old")
		c.offline(func() {
			added := c.branch.Create(c.T, "account", api.Fields{"name": "New", "description": "draft"})
			for i := range 3 {
				c.set(c.branch, old, "description", fmt.Sprint("draft ", i))
				c.set(c.branch, added, "description", fmt.Sprint("draft ", i))
			}
			sellRope(c.T, c.manager, c.manager, added)
			c.hq.Create(c.T, "rule", api.Fields{"name": "r", "entity": "account", "kind": "validation",
				"expression": `description == "final"`, "message": "no"})
		})
		for _, item := range openDisputes(c.T, c.manager.Client, 2) {
			c.want(fmt.Sprintf("%s %s %s", item.Code, item.Entity, item.Ops[0].Fields["description"]), `rule account "draft 2"`)
			servertest.WantCode(c.T, decideDispute(c.T, c.hq.Client, item, "apply"), crm.CodeRule)
			c.ok(c.hq.Client.Reviews().Apply(c.Context(), item.ID, api.Fields{"description": "final"}, 0))
		}
		c.wantState("New=final Old=final; 0 open")
		c.branch.WantColumn(c.T, "invoice", `payment_status == "paid"`, "number", "INV-LISBON-000001")
	})
}

func (c *reviewTest) forbid(name, condition string) string {
	return c.hq.Create(c.T, "rule", api.Fields{"name": name, "entity": "account", "kind": "validation",
		"expression": "!(" + condition + ")", "message": "no"})
}

func TestDispute_RetryKeepsLaterValues(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		local, remote, corrected, twice := c.account("Local"), c.account("Remote"), c.account("Corrected"), c.account("Twice")
		var rules []string
		c.offline(func() {
			for _, id := range []string{local, remote, corrected, twice} {
				c.branch.Patch(c.T, "account", id, api.Fields{"rating": "hot", "description": "first"})
			}
			c.set(c.branch, local, "description", "later")
			c.set(c.branch, corrected, "description", "later")
			c.set(c.branch, twice, "description", "second")
			c.set(c.hq, remote, "description", "hq")
			rules = []string{c.forbid("a", `rating == "hot"`), c.forbid("b", `description == "second"`)}
		})
		for _, rule := range rules {
			c.hq.Patch(c.T, "rule", rule, api.Fields{"active": false})
		}
		c.branch.Sync(c.T, c.hq)
		servertest.PassTime(time.Second)
		for _, item := range slices.Backward(openDisputes(c.T, c.manager.Client, 5)) {
			fields := map[string]api.Fields{corrected: {"description": "typed"}}[item.Record]
			c.ok(c.reviews.Apply(c.Context(), item.ID, fields, 0))
		}
		c.wantState("Corrected=typed Local=later Remote=first Twice=second; 1 open")
		c.want(string(openDisputes(c.T, c.hq.Client, 1)[0].Lost.Value), `"hq"`)
		c.hq.WantCount(c.T, "account", `rating == "hot"`, 4)
	})
}

func TestDispute_ChangedFieldIsOneItem(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		setOptions := func(options string) {
			var spec schemadiff.Spec
			const text = `{"entities": [{"name": "account", "fields": [{"name": "band", "kind": "choice", "options": [%s]}]}]}`
			must(c, json.Unmarshal(fmt.Appendf(nil, text, options), &spec))
			c.ok(c.hq.Client.Schema().Apply(c.Context(), spec, false))
		}
		setOptions(`{"value": "a"}, {"value": "b"}, {"value": "c"}`)
		id := c.account("A")
		c.offline(func() {
			for _, band := range []string{"a", "b", "a"} {
				c.set(c.branch, id, "band", band)
			}
			setOptions(`{"value": "c"}`)
		})
		c.ok(c.reviews.Apply(c.Context(), openDisputes(c.T, c.manager.Client, 1)[0].ID, api.Fields{"band": "c"}, 0))
		c.wantState("A=; 0 open")
		c.hq.WantCount(c.T, "account", `band == "c"`, 1)
	})
}

func TestDispute_IssuedDocumentIsOneItem(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		invoice := c.manager.add(c.T, "invoice", api.Fields{"account": c.account("A"), "invoice_date": "2026-03-02", "currency": "EUR"})
		rope := api.Fields{"invoice": invoice, "description": "Rope", "quantity": "1", "unit_price": "10 EUR"}
		line := c.manager.add(c.T, "invoice_line", rope)
		c.offline(func() {
			for _, id := range []string{line, line, c.manager.add(c.T, "invoice_line", rope)} {
				c.branch.Patch(c.T, "invoice_line", id, api.Fields{"quantity": "5"})
			}
			c.hq.Patch(c.T, "invoice", invoice, api.Fields{"status": "issued"})
		})
		item := openDisputes(c.T, c.manager.Client, 1)[0]
		c.want(fmt.Sprint(len(item.Ops), item.Actions), "2 [void dismiss]")
		must(c, decideDispute(c.T, c.manager.Client, item, "void"))
		c.wantState("A=; 0 open")
		c.hq.WantColumn(c.T, "invoice", "", "status", "void")
	})
}

func TestDispute_AmongSeveralBranches(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		id, porto := c.account("A"), c.hq.AddBranch(c.T, "porto", "iberia")
		c.offline(func() {
			porto.Sync(c.T, c.hq)
			porto.Disconnect(c.T)
			for i := range 3 {
				c.set(porto, id, "description", fmt.Sprint("porto", i))
				c.set(c.branch, id, "description", fmt.Sprint("lisbon", i))
			}
			c.set(c.hq, id, "description", "hq")
		})
		porto.Reconnect(c.T)
		porto.Sync(c.T, c.hq)
		c.wantState("A=hq; 1 open")
		c.want(fmt.Sprint(c.page(client.ReviewQuery{}).Items[0].OtherCount), "6")
		for _, site := range []string{"porto", "lisbon"} {
			p := c.preview(client.ReviewChoice{Use: site}, "1 0 0 0")
			c.ok(c.reviews.Decide(c.Context(), p))
			c.wantState("A=" + site + "2; 0 open")
			c.ok(c.reviews.Undo(c.Context(), p.Decision))
			c.wantState("A=hq; 1 open")
		}
	})
}

func TestDispute_ErasureReachesEveryEntry(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		lead := c.branch.Create(c.T, "lead", api.Fields{"first_name": "Ysolde", "last_name": "Quennell"})
		c.offline(func() {
			for i := range crm.MaxOps + 1 {
				c.branch.Patch(c.T, "lead", lead, api.Fields{"description": fmt.Sprint("Xylophonist ", i)})
			}
			servertest.PassTime(time.Second)
			c.hq.Patch(c.T, "lead", lead, api.Fields{"description": "Reviewed"})
		})
		const hasValue = `lost.contains("Xylophonist")`
		c.branch.WantCount(c.T, "review", hasValue, crm.MaxOps+1)
		c.ok(c.hq.Client.Privacy().Erase(c.Context(), api.ErasureRequest{Records: []string{"lead:" + lead}, Reason: "request"}))
		c.wantState("; 0 open")
		c.hq.WantCount(c.T, "review", hasValue, 0)
		c.branch.WantCount(c.T, "review", hasValue, 0)
	})
}

func TestReviews_RestoredValueKeepsItsAuthor(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		hans, id := addColleague(c.T, c.hq, c.branch, "hans", "manager"), c.account("A")
		must(c, hans.patch(c.T, "account", id, api.Fields{"description": "Hans"}))
		c.offline(func() {
			c.set(c.hq, id, "description", "mistake")
			c.ok(c.hq.Client.Records().Undo(c.Context(), api.UndoRequest{}, 0))
			c.set(c.branch, id, "description", "branch")
		})
		other := openDisputes(c.T, c.hq.Client, 1)[0].Others[0]
		c.want(fmt.Sprintf("%s %s", other.Value, other.Actor), `"Hans" hans@example.com`)
	})
}

func TestReviews_UndoIsNotALaterEdit(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		disputed, blocked := c.account("A"), c.account("B")
		var mistakes []api.UndoRequest
		var rule string
		c.offline(func() {
			c.branch.Patch(c.T, "account", blocked, api.Fields{"rating": "hot", "description": "first"})
			c.set(c.branch, blocked, "description", "later")
			c.set(c.branch, disputed, "description", "branch")
			c.set(c.hq, disputed, "description", "hq")
			for _, id := range []string{disputed, blocked} {
				out, err := c.hq.Client.Records().Patch(c.Context(), "account", id, "", api.Fields{"description": "mistake"}, 0)
				must(c, err)
				mistakes = append(mistakes, api.UndoRequest{Node: out.Node, Seq: out.Seq})
			}
			rule = c.forbid("r", `rating == "hot"`)
		})
		for _, mistake := range mistakes {
			c.ok(c.hq.Client.Records().Undo(c.Context(), mistake, 0))
		}
		c.hq.Patch(c.T, "rule", rule, api.Fields{"active": false})
		c.wantState("A=hq B=later; 3 open")
		c.reviews = c.hq.Client.Reviews() // the branch's history lacks the values that were replaced while it was offline
		c.ok(c.reviews.Decide(c.Context(), c.preview(useBranch, "1 1 1 0")))
		c.wantState("A=branch B=later; 0 open")
	})
}

func TestOffline_RecordKeepsItsDefaultsAndCurrency(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	setDefault := func(discount string) {
		var spec schemadiff.Spec
		must(t, json.Unmarshal([]byte(`{"entities": [{"name": "order", "fields": [{"name": "discount", "default": "`+discount+`"}]}]}`), &spec))
		_, err := hq.Client.Schema().Apply(t.Context(), spec, false)
		must(t, err)
	}
	setDefault("10")
	account := branch.Create(t, "account", api.Fields{"name": "Marram", "currency": "GBP"})
	branch.Sync(t, hq)
	branch.Disconnect(t)
	order := branch.Create(t, "order", api.Fields{"account": account, "order_date": "2026-12-01"})
	branch.Create(t, "order_line", api.Fields{"order": order, "quantity": 1, "unit_price": "100"})
	setDefault("20")
	setDefault("30")
	hq.Patch(t, "account", account, api.Fields{"currency": "USD"})
	branch.Reconnect(t)
	branch.Sync(t, hq)
	hq.WantCount(t, "order", `discount == 10 && currency == "GBP"`, 1)
	branch.Create(t, "order", api.Fields{"account": account, "order_date": "2026-12-02"})
	branch.Sync(t, hq)
	hq.WantCount(t, "order", `discount == 30 && currency == "USD"`, 1)
}

func TestOffline_DocumentKeepsTheResultsOfDefaultRules(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	addRule := func(field, expression string) string {
		return hq.Create(t, "rule", api.Fields{"name": field, "entity": "order", "kind": "default", "field": field, "expression": expression})
	}
	rule := addRule("discount", "10")
	account := branch.Create(t, "account", api.Fields{"name": "Marram"})
	branch.Sync(t, hq)
	branch.Disconnect(t)
	branch.Create(t, "order", api.Fields{"account": account, "order_date": "2026-12-01"})
	hq.Patch(t, "rule", rule, api.Fields{"expression": "20"})
	addRule("description", `"Final sale"`)
	branch.Reconnect(t)
	branch.Sync(t, hq)
	hq.WantCount(t, "order", "discount == 10 && description == null", 1)
}
