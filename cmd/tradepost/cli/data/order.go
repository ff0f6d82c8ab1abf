package data

import (
	"context"
	"encoding/json"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func orderCommand(c *cli.Env) *cobra.Command {
	group := &cobra.Command{Use: "order", Short: "Manage order shipping, invoicing and approval"}
	return cli.CommandGroup(group, orderShip(c), orderInvoice(c), orderListPending(c),
		orderApprovalCommand(c, "approve", "approved", "Approve an order that exceeds its site's allocation",
			`Approve an order that exceeds its site's stock allocation or credit limit. If there is not
enough stock, approving it leaves too little to fill another order. Check "tradepost sales
allocation list" first.`),
		orderApprovalCommand(c, "reject", "refused", "Reject an order that exceeds its site's allocation",
			`Reject the part of an order that exceeds its site's allocation. The order is unchanged and
keeps what is already reserved for it. The salesperson sees the reason and can reduce,
change or cancel the order.`))
}

func orderListPending(c *cli.Env) *cobra.Command {
	var site string
	var detailed bool
	cmd := &cobra.Command{
		Use: "list-pending", Short: "List orders that are pending approval or were rejected", Args: cli.WantArgs(),
		Example: `  tradepost sales order list-pending
  tradepost sales order list-pending --site lisbon`,
	}
	cmd.Flags().StringVar(&site, "site", "", "filter by site")
	cmd.Flags().BoolVar(&detailed, "detailed-exitcode", false, "exit with 2 if any orders are listed")
	c.CompleteFlagFromNode(cmd, "site", cli.CompleteFieldValues("site", "name"))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		q := client.Query{Filter: `approval in ["waiting", "refused"] && status != "cancelled"`, Sort: "order_date"}
		if site != "" {
			q.Filter += " && site == " + query.Literal(crm.TextValue(site))
		}
		if c.Format == cli.FormatTable {
			q.Expand = []string{"*"}
		}
		var items []api.Record
		for record, err := range cl.Records().List(cmd.Context(), "order", q) {
			if err != nil {
				return err
			}
			items = append(items, record)
		}
		columns := []string{"number", "site", "account", "approval", "shortfall", "approval_reason", "id"}
		if err := c.Print(cli.NewListing(items), cli.RecordGrid(items, columns).Render); err != nil {
			return err
		}
		return cli.NeedsReviewIf(detailed && len(items) > 0)
	}
	return cmd
}

// orderApprovalCommand returns the approve or reject command. approval is the value that it stores in the
// order's approval field. The edit applies only if the order's shortfall (the part that exceeds the site's
// allocation) has not changed in the meantime; otherwise the order stays pending.
func orderApprovalCommand(c *cli.Env, verb, approval, short, long string) *cobra.Command {
	var reason string
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:     verb + " ORDER",
		Short:   short,
		Long:    long,
		Args:    cli.WantArgs("ORDER"),
		Example: "  tradepost sales order " + verb + ` ORD-LISBON-000042 --reason "Next delivery arrives on Monday"`,
	}
	cmd.Flags().StringVar(&reason, "reason", "", "reason to show to the salesperson")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if reason == "" && approval == "refused" {
			return cli.UsageError("--reason", "a reason is required to reject an order")
		}
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.EditResult, error) {
			id, err := resolveID(ctx, cl, "order", "number", args[0])
			if err != nil {
				return client.EditResult{}, err
			}
			record, _, err := cl.Records().Get(ctx, "order", id.String(), client.ReadOptions{})
			if err != nil {
				return client.EditResult{}, err
			}
			if record.Text(field.Shortfall) == "" {
				return client.EditResult{}, &crm.Error{Code: crm.CodeGuard, Item: args[0], Message: "the order has no shortfall and needs no approval"}
			}
			fields := map[string]json.RawMessage{"approval": jsonString(approval), "approval_reason": jsonString(reason)}
			result, err := cl.Records().Mutate(ctx, api.MutationRequest{Intent: "order." + verb,
				Ops: []crm.OpJSON{{Op: "patch", Entity: "order", Record: record.ID, ETag: record.ETag, Fields: fields}},
				Guards: []api.Guard{{
					Kind:   "equals",
					Entity: "order",
					Record: record.ID,
					Field:  "shortfall",
					Value:  jsonString(record.Text(field.Shortfall)),
				}}}, w)
			if err != nil {
				return client.EditResult{}, err
			}
			return client.EditResult{WriteResult: result.WriteResult, Item: result.Items[0], SessionToken: result.SessionToken}, nil
		})
	}
	return cmd
}
