package server_test

import (
	"errors"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// Only a branch can use the numbers in its own series, but its rejected document can be applied from the
// review queue on any node.
func TestNumber_SeriesOfABranchIsReserved(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		ctx := t.Context()
		account, err := master.Client.Records().Create(ctx, "account", api.Fields{"name": "Acme", "territory": "iberia"}, servertest.WaitCommitted)
		must(t, err)
		branch.CatchUp(t)
		createOrder := func(node *servertest.Node, field, value string) error {
			_, err := node.Client.Records().Create(ctx, "order", api.Fields{"account": account.Item.ID, "order_date": "2026-01-01", field: value}, 0)
			return err
		}
		servertest.WantCode(t, createOrder(master, "number", "ORD-LISBON-000001"), crm.CodeInvalid)
		servertest.WantCode(t, createOrder(master, "number", "ord-lisbon-000001"), crm.CodeInvalid)
		rows := "number,account,order_date\nORD-LISBON-000001," + account.Item.ID + ",2026-01-01\n"
		servertest.WantJob(t, master.Jobs(), servertest.ImportCSV(t, master.Jobs(), api.ImportSpec{Entity: "order"}, rows),
			api.JobDone, api.JobCounts{Failed: 1}, "2 invalid")
		for _, number := range []string{"ORD-2019-000001", "ORD-HQ-000001", "ORD-LISBON-A", "ORD-000007"} {
			must(t, createOrder(master, "number", number))
		}

		master.Stop()
		branch.AwaitConnected(t, false)
		must(t, createOrder(branch, "description", "refused"))
		must(t, createOrder(branch, "number", "ORD-LISBON-000005"))
		branch.Stop()
		master = servertest.Start(t, master.Settings)
		servertest.Eventually(t, master.Backend().Ready)
		rule, err := master.Client.Records().Create(ctx, "rule", api.Fields{"name": "refuse", "entity": "order", "kind": "validation",
			"expression": `description != "refused"`, "message": "Not now"}, servertest.WaitCommitted)
		must(t, err)
		servertest.Start(t, branch.Settings)
		var queue api.ReviewItemList
		servertest.Eventually(t, func() (err error) {
			if queue, err = master.Client.Reviews().Page(ctx, client.ReviewQuery{}); err == nil && len(queue.Items) == 0 {
				err = errors.New("the review queue is empty")
			}
			return err
		})
		master.WantAuditEvent(t, "reviews", queue.Items[0].Ops[0].Record)
		_, err = master.Client.Records().Patch(ctx, "rule", rule.Item.ID, "", api.Fields{"expression": "true"}, servertest.WaitCommitted)
		must(t, err)
		_, err = master.Client.Reviews().Resolve(ctx, queue.Items[0].ID, "apply", servertest.WaitCommitted)
		must(t, err)
		master.WantCount(t, "order", `number == "ORD-LISBON-000001"`, 1)
		servertest.WantCode(t, createOrder(master, "number", "ORD-LISBON-000001"), crm.CodeDuplicateKey)
	})
}

// The replacement of a lost disk cannot know the numbers that never synced, so it starts its own series. A
// document that is recovered from the old disk can be entered again under its number.
func TestNumber_ReplacedDiskStartsNewSeries(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		ctx := t.Context()
		account, err := master.Client.Records().Create(ctx, "account", api.Fields{"name": "Bolt", "territory": "iberia"}, servertest.WaitCommitted)
		must(t, err)
		branch.CatchUp(t)
		issue := func(node *servertest.Node, number any) (string, error) {
			fields := api.Fields{"account": account.Item.ID, "invoice_date": "2026-01-01", "number": number}
			created, err := node.Client.Records().Create(ctx, "invoice", fields, 0)
			if err != nil {
				return "", err
			}
			return created.Item.Text("number"), nil
		}
		master.Stop()
		branch.AwaitConnected(t, false)
		unsynced, err := issue(branch, nil)
		must(t, err)
		branch.Stop()

		master = servertest.Start(t, master.Settings)
		servertest.Eventually(t, master.Backend().Ready)
		must(t, master.Master().RemoveNode(ctx, "admin", 2))
		token, err := master.Client.Nodes().Add(ctx, api.NewNode{Site: "lisbon"})
		must(t, err)
		settings := servertest.Settings(t)
		_, err = server.Join(ctx, settings, token.Token, servertest.Env())
		must(t, err)
		branch = servertest.Start(t, settings)
		servertest.Eventually(t, branch.Backend().Ready)
		next, err := issue(branch, nil)
		if unsynced != "INV-LISBON-000001" || next != "INV-LISBON.3-000001" || err != nil {
			t.Errorf("the old disk issued %s and the new one %s, %v; want INV-LISBON-000001 and INV-LISBON.3-000001", unsynced, next, err)
		}
		_, err = issue(branch, unsynced)
		must(t, err)
		for _, reserved := range []string{"INV-LISBON.3-000002", "INV-LISBON.3.2-000001"} {
			_, err = issue(master, reserved)
			servertest.WantCode(t, err, crm.CodeInvalid)
		}
		for _, free := range []string{"INV-LISBON-000002", "INV-LISBON.2.3-000001"} {
			_, err = issue(master, free)
			must(t, err)
		}
	})
}
