package server

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel/email"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

// An invoice that a branch issued offline keeps the due date that the customer received.
func TestPaymentTerms_OfAnOfflineInvoiceHold(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		ctx := t.Context()
		account, err := master.api.Records().Create(ctx, "account", api.Fields{"name": "Bolt", "territory": "iberia", "payment_terms": "Net 60"}, waitCommitted)
		must(t, err)
		catchUp(t, branch)
		master.stop()
		waitConnected(t, branch, false)
		issued := api.Fields{"account": account.Item.ID, "invoice_date": "2026-01-01", "status": "issued", "total": "10 EUR"}
		_, err = branch.api.Records().Create(ctx, "invoice", issued, 0)
		must(t, err)
		branch.stop()

		master = startNode(t, master.settings)
		eventually(t, master.backend().Ready)
		_, err = master.api.Records().Patch(ctx, "account", account.Item.ID, "", api.Fields{"payment_terms": "Net 10"}, waitCommitted)
		must(t, err)
		branch = startNode(t, branch.settings)
		_, err = branch.api.Records().Create(ctx, "account", api.Fields{"name": "Later"}, waitCommitted)
		must(t, err)
		wantCount(t, master, "invoice", `due_date == date("2026-03-02")`, 1)
	})
}

// Head office changes everything that an offline branch's invoice printed, and numbers its own invoices in a new format.
func TestInvoice_IssuedOfflineKeepsItsDetailsAndNumber(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		ctx := t.Context()
		create := func(n *testNode, entity string, fields api.Fields) string {
			created, err := n.api.Records().Create(ctx, entity, fields, 0)
			must(t, err)
			return created.Item.ID
		}
		setFormat := func(format string) {
			var spec schemadiff.Spec
			text := `{"entities":[{"name":"invoice","fields":[{"name":"number","number_start":500,"number_format":"` + format + `"}]}]}`
			must(t, json.Unmarshal([]byte(text), &spec))
			_, err := master.api.Schema().Apply(ctx, spec, false)
			must(t, err)
		}
		setFormat("F{0000}")
		ids := map[string]string{
			"letterhead":   create(master, "letterhead", api.Fields{"name": "Seller"}),
			"account":      create(master, "account", api.Fields{"name": "Bolt", "territory": "iberia"}),
			"tax_rate":     create(master, "tax_rate", api.Fields{"name": "Standard", "rate": "20", "is_default": true}),
			"payment_term": create(master, "payment_term", api.Fields{"name": "Prompt", "days": 5, "is_default": true}),
		}
		contested := create(master, "invoice", api.Fields{"number": "X", "account": ids["account"], "invoice_date": "2026-01-01", "currency": "EUR"})
		catchUp(t, branch)
		master.stop()
		waitConnected(t, branch, false)
		draft := api.Fields{"account": ids["account"], "invoice_date": "2026-01-01", "currency": "EUR"}
		invoice := create(branch, "invoice", draft)
		create(branch, "invoice_line", api.Fields{"invoice": invoice, "quantity": "1", "unit_price": "100 EUR"})
		_, err := branch.api.Records().Patch(ctx, "invoice", invoice, "", api.Fields{"status": "issued"}, 0)
		must(t, err)
		_, err = branch.api.Records().Patch(ctx, "invoice", contested, "", api.Fields{"status": "issued"}, 0)
		must(t, err)
		branch.stop()

		master = startNode(t, master.settings)
		eventually(t, master.backend().Ready)
		for entity, fields := range map[string]api.Fields{"letterhead": {}, "account": {}, "tax_rate": {"rate": "25"}, "payment_term": {"days": 9}} {
			fields["name"] = "Renamed"
			_, err = master.api.Records().Patch(ctx, entity, ids[entity], "", fields, waitCommitted)
			must(t, err)
		}
		create(master, "invoice", draft)
		other := create(master, "account", api.Fields{"name": "Other", "territory": "iberia"})
		_, err = master.api.Records().Patch(ctx, "invoice", contested, "", api.Fields{"account": other}, waitCommitted)
		must(t, err)
		setFormat("{0}")
		create(master, "invoice", draft)
		branch = startNode(t, branch.settings)
		_, err = branch.api.Records().Create(ctx, "account", api.Fields{"name": "Later"}, waitCommitted)
		must(t, err)
		wantCount(t, master, "invoice", `number in ["F0500", "501"] && due_date == date("2026-01-10")`, 2)
		wantCount(t, master, "invoice", `number == "F-LISBON-0500" && due_date == date("2026-01-06") && total == 120`, 1)
		wantCount(t, master, "invoice", `number == "X" && snapshot.contains("Other")`, 1)
		wantCount(t, master, "invoice", `snapshot.contains("Seller") && !snapshot.contains("Renamed")`, 2)
	})
}

// While a branch issues two invoices offline, head office deletes the tax rate of one and moves the customer of the other away.
func TestInvoice_KeepsItsDetailsThroughReview(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		ctx := t.Context()
		create := func(n *testNode, entity string, fields api.Fields) string {
			created, err := n.api.Records().Create(ctx, entity, fields, 0)
			must(t, err)
			return created.Item.ID
		}
		rate := create(master, "tax_rate", api.Fields{"name": "Hotel", "rate": "4"}) // the first, and so the default
		staying := create(master, "account", api.Fields{"name": "Acme", "territory": "iberia"})
		moving := create(master, "account", api.Fields{"name": "Bolt", "territory": "iberia"})
		create(master, "contact", api.Fields{"email": "ap@acme.example", "account": staying})
		catchUp(t, branch)
		master.stop()
		waitConnected(t, branch, false)
		invoice := create(branch, "invoice", api.Fields{"account": staying, "invoice_date": "2026-01-01", "currency": "EUR"})
		line := create(branch, "invoice_line", api.Fields{"invoice": invoice, "quantity": "1", "unit_price": "100 EUR"})
		_, err := branch.api.Records().Patch(ctx, "invoice", invoice, "", api.Fields{"status": "issued"}, 0)
		must(t, err)
		create(branch, "invoice", api.Fields{"account": moving, "invoice_date": "2026-01-01", "total": "10 EUR", "status": "issued"})
		branch.stop()

		master = startNode(t, master.settings)
		eventually(t, master.backend().Ready)
		_, err = master.api.Records().Delete(ctx, "tax_rate", rate, "", waitCommitted)
		must(t, err)
		_, err = master.api.Records().Patch(ctx, "account", moving, "", api.Fields{"name": "Renamed", "territory": "headoffice"}, waitCommitted)
		must(t, err)
		branch = startNode(t, branch.settings)
		_, err = branch.api.Records().Create(ctx, "account", api.Fields{"name": "Later"}, waitCommitted)
		must(t, err)
		if got, _, err := master.api.Records().Get(ctx, "invoice_line", line, client.ReadOptions{}); err != nil || got.Text("tax_code") != "Hotel" {
			t.Errorf("the line has the tax %q, %v", got.Text("tax_code"), err)
		}
		page, _, err := master.api.Records().Page(ctx, "review", client.Query{Filter: `kind in ["rejected", "parked"]`})
		if err != nil || len(page.Items) != 1 {
			t.Fatalf("got %d refused edits and error %v, want only the invoice of the moved customer", len(page.Items), err)
		}
		_, err = master.api.Reviews().Resolve(ctx, page.Items[0].ID, "apply", waitCommitted)
		must(t, err)
		wantCount(t, master, "invoice", `snapshot.contains("Bolt")`, 1)

		call := &app.Call{App: app.New(master.appConfig()), Caller: app.Caller{Actor: "operator", Channel: app.API}, Consistency: app.Local}
		draft, err := email.Compose(ctx, call, email.ComposeInput{Entity: "invoice", Record: invoice})
		if err != nil || strings.Join(draft.To, ",") != "ap@acme.example" || !strings.Contains(draft.HTML, "€104.00. Payment is due by") {
			t.Errorf("got the email %+v, %v", draft, err)
		}
	})
}
