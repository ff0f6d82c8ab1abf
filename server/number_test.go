package server

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// Only a branch can use the numbers in its own series, but its rejected document can be applied from the
// review queue on any node.
func TestNumber_SeriesOfABranchIsReserved(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		ctx := t.Context()
		account, err := master.api.Records().Create(ctx, "account", api.Fields{"name": "Acme", "territory": "iberia"}, waitCommitted)
		must(t, err)
		catchUp(t, branch)
		createOrder := func(node *testNode, field, value string) error {
			_, err := node.api.Records().Create(ctx, "order", api.Fields{"account": account.Item.ID, "order_date": "2026-01-01", field: value}, 0)
			return err
		}
		wantCode(t, createOrder(master, "number", "ORD-LISBON-000001"), crm.CodeInvalid)
		wantCode(t, createOrder(master, "number", "ord-lisbon-000001"), crm.CodeInvalid)
		rows := "number,account,order_date\nORD-LISBON-000001," + account.Item.ID + ",2026-01-01\n"
		wantJob(t, master.jobs, importCSV(t, master.jobs, api.ImportSpec{Entity: "order"}, rows), api.JobDone, api.JobCounts{Failed: 1}, "2 invalid")
		for _, number := range []string{"ORD-2019-000001", "ORD-HQ-000001", "ORD-LISBON-A", "ORD-000007"} {
			must(t, createOrder(master, "number", number))
		}

		master.stop()
		waitConnected(t, branch, false)
		must(t, createOrder(branch, "description", "refused"))
		must(t, createOrder(branch, "number", "ORD-LISBON-000005"))
		branch.stop()
		master = startNode(t, master.settings)
		eventually(t, master.backend().Ready)
		rule, err := master.api.Records().Create(ctx, "rule", api.Fields{"name": "refuse", "entity": "order", "kind": "validation",
			"expression": `description != "refused"`, "message": "Not now"}, waitCommitted)
		must(t, err)
		startNode(t, branch.settings)
		var queue api.ReviewItemList
		eventually(t, func() (err error) {
			if queue, err = master.api.Reviews().Page(ctx, client.ReviewQuery{}); err == nil && len(queue.Items) == 0 {
				err = errors.New("the review queue is empty")
			}
			return err
		})
		wantAuditEvent(t, master, "reviews", queue.Items[0].Ops[0].Record)
		_, err = master.api.Records().Patch(ctx, "rule", rule.Item.ID, "", api.Fields{"expression": "true"}, waitCommitted)
		must(t, err)
		_, err = master.api.Reviews().Resolve(ctx, queue.Items[0].ID, "apply", waitCommitted)
		must(t, err)
		wantCount(t, master, "order", `number == "ORD-LISBON-000001"`, 1)
		wantCode(t, createOrder(master, "number", "ORD-LISBON-000001"), crm.CodeDuplicateKey)
	})
}

// The replacement of a lost disk cannot know the numbers that never synced, so it starts its own series. A
// document that is recovered from the old disk can be entered again under its number.
func TestNumber_ReplacedDiskStartsNewSeries(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		ctx := t.Context()
		account, err := master.api.Records().Create(ctx, "account", api.Fields{"name": "Bolt", "territory": "iberia"}, waitCommitted)
		must(t, err)
		catchUp(t, branch)
		issue := func(node *testNode, number any) (string, error) {
			created, err := node.api.Records().Create(ctx, "invoice", api.Fields{"account": account.Item.ID, "invoice_date": "2026-01-01", "number": number}, 0)
			if err != nil {
				return "", err
			}
			return created.Item.Text("number"), nil
		}
		master.stop()
		waitConnected(t, branch, false)
		unsynced, err := issue(branch, nil)
		must(t, err)
		branch.stop()

		master = startNode(t, master.settings)
		eventually(t, master.backend().Ready)
		must(t, master.master.RemoveNode(ctx, "admin", 2))
		token, err := master.api.JoinTokens().Create(ctx, "lisbon", "replica", time.Hour)
		must(t, err)
		settings := newTestSettings(t, filepath.Join(t.TempDir(), "lisbon"))
		_, err = Join(ctx, settings, auth.RoleReplica, token.Token, testEnv)
		must(t, err)
		branch = startNode(t, settings)
		eventually(t, branch.backend().Ready)
		next, err := issue(branch, nil)
		if unsynced != "INV-LISBON-000001" || next != "INV-LISBON.3-000001" || err != nil {
			t.Errorf("the old disk issued %s and the new one %s, %v; want INV-LISBON-000001 and INV-LISBON.3-000001", unsynced, next, err)
		}
		_, err = issue(branch, unsynced)
		must(t, err)
		_, err = issue(master, "INV-LISBON.3-000002")
		wantCode(t, err, crm.CodeInvalid)
	})
}
