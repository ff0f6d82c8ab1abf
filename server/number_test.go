package server

import (
	"errors"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Only a branch enters numbers of its own series, but its rejected document can be applied anywhere.
func TestNumber_SeriesOfABranchIsReserved(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		ctx := t.Context()
		account, err := master.api.Create(ctx, "account", api.Fields{"name": "Acme", "territory": "iberia"}, decided)
		must(t, err)
		catchUp(t, branch)
		order := func(at *running, field, value string) error {
			_, err := at.api.Create(ctx, "order", api.Fields{"account": account.Item.ID, "order_date": "2026-01-01", field: value}, 0)
			return err
		}
		endsWith(t, order(master, "number", "ORD-LISBON-000001"), crm.CodeInvalid)
		endsWith(t, order(master, "number", "ord-lisbon-000001"), crm.CodeInvalid)
		rows := "number,account,order_date\nORD-LISBON-000001," + account.Item.ID + ",2026-01-01\n"
		wantJob(t, master.jobs, importCSV(t, master.jobs, api.ImportSpec{Entity: "order"}, rows), api.JobDone, api.Counts{Failed: 1}, "2 invalid")
		for _, number := range []string{"ORD-2019-000001", "ORD-HQ-000001", "ORD-LISBON-A", "ORD-000007"} {
			must(t, order(master, "number", number))
		}

		master.stop()
		waitConnected(t, branch, false)
		must(t, order(branch, "description", "refused"))
		must(t, order(branch, "number", "ORD-LISBON-000005"))
		branch.stop()
		master = run(t, master.set)
		eventually(t, master.bare().Ready)
		rule, err := master.api.Create(ctx, "rule", api.Fields{"name": "refuse", "entity": "order", "kind": "validation",
			"expression": `description != "refused"`, "message": "Not now"}, decided)
		must(t, err)
		run(t, branch.set)
		var queue api.Attentions
		eventually(t, func() (err error) {
			if queue, err = master.api.Attention(ctx, client.Watch{}); err == nil && len(queue.Items) == 0 {
				err = errors.New("the review queue is empty")
			}
			return err
		})
		wantDisclosed(t, master, "attention", queue.Items[0].Ops[0].Record)
		_, err = master.api.Patch(ctx, "rule", rule.Item.ID, "", api.Fields{"expression": "true"}, decided)
		must(t, err)
		_, err = master.api.Resolve(ctx, queue.Items[0].ID, "apply", decided)
		must(t, err)
		wantCount(t, master, "order", `number == "ORD-LISBON-000001"`, 1)
		endsWith(t, order(master, "number", "ORD-LISBON-000001"), crm.CodeDuplicateKey)
	})
}
