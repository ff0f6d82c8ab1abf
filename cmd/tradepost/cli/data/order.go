package data

import (
	"context"
	"encoding/json"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func orderCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "order", Short: "Manage order shipping, invoicing and approval"}, orderShip(c), orderInvoice(c), orderWaiting(c),
		orderAnswer(c, "approve", "approved", "Approve an order that exceeds its site's allocation",
			`Approve an order that exceeds its site's stock allocation or credit limit. If the goods
are not in stock, another order will be short. Check "tradepost sales allocation list"
first.`),
		orderAnswer(c, "reject", "refused", "Reject an order that exceeds its site's allocation",
			`Reject the part of an order that exceeds its site's allocation. The order is unchanged and
keeps what is already reserved for it. The salesperson sees the reason and can reduce,
change or cancel the order.`))
}

func orderWaiting(c *cli.Env) *cobra.Command {
	var site string
	var detailed bool
	cmd := &cobra.Command{
		Use: "list-pending", Short: "List orders that are pending approval or were rejected", Args: cli.Want(),
		Example: `  tradepost sales order list-pending
  tradepost sales order list-pending --site lisbon`,
	}
	cmd.Flags().StringVar(&site, "site", "", "filter by site")
	cmd.Flags().BoolVar(&detailed, "detailed-exitcode", false, "exit with 2 if any orders are listed")
	c.CompleteFlag(cmd, "site", cli.Named("site", "name"))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		q := client.Query{Filter: `approval in ["waiting", "refused"] && status != "cancelled"`, Sort: "order_date"}
		if site != "" {
			q.Filter += " && site == " + query.Literal(crm.TextValue(site))
		}
		if c.Form == cli.FormTable {
			q.Expand = []string{"*"}
		}
		var items []api.Item
		for it, err := range cl.List(cmd.Context(), "order", q) {
			if err != nil {
				return err
			}
			items = append(items, it)
		}
		if err := c.Print(cli.List(items), cli.ItemGrid(items, []string{"number", "site", "account", "approval", "lacking", "approval_reason", "id"}).Render); err != nil {
			return err
		}
		return cli.Attention(detailed && len(items) > 0)
	}
	return cmd
}

// orderApprovalCommand returns the approve or reject command. The decision is guarded by the order's
// current shortfall: if that changes in the meantime, the order stays pending.
func orderAnswer(c *cli.Env, verb, answer, short, long string) *cobra.Command {
	var reason string
	var wait cli.WaitFlag
	cmd := &cobra.Command{Use: verb + " ORDER", Short: short, Long: long, Args: cli.Want("ORDER"), Example: "  tradepost sales order " + verb + ` ORD-LISBON-000042 --reason "Next delivery arrives on Monday"`}
	cmd.Flags().StringVar(&reason, "reason", "", "reason to show to the salesperson")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if reason == "" && answer == "refused" {
			return cli.Usage("--reason", "a reason is required to reject an order")
		}
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.Edited, error) {
			id, err := keyed(ctx, cl, "order", "number", args[0])
			if err != nil {
				return client.Edited{}, err
			}
			it, _, err := cl.Get(ctx, "order", id.String(), client.Asked{})
			if err != nil {
				return client.Edited{}, err
			}
			if it.Text("lacking") == "" {
				return client.Edited{}, &crm.Error{Code: crm.CodeGuard, Item: args[0], Message: "the order has no shortfall and needs no approval"}
			}
			fields := map[string]json.RawMessage{"approval": rawText(answer), "approval_reason": rawText(reason)}
			got, err := cl.Mutate(ctx, api.MutationText{Intent: "order." + verb,
				Ops:    []crm.OpText{{Op: "patch", Entity: "order", Record: it.ID, Seen: it.Token, Fields: fields}},
				Guards: []api.GuardText{{Kind: "equals", Entity: "order", Record: it.ID, Field: "lacking", Value: rawText(it.Text("lacking"))}}}, w)
			if err != nil {
				return client.Edited{}, err
			}
			return client.Edited{Written: got.Written, Item: got.Items[0], Mark: got.Mark}, nil
		})
	}
	return cmd
}
