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
	return cli.Grouped(&cobra.Command{Use: "order", Short: "Orders: what leaves, what is invoiced, and what waits for head office"}, orderShip(c), orderInvoice(c), orderWaiting(c),
		orderAnswer(c, "approve", "approved", "Let an order have what it lacks",
			`Let an order have what it lacks, though its site was not given as much. Goods that
are not there will be missing at somebody else's order: see tradepost allowance list.`),
		orderAnswer(c, "refuse", "refused", "Say no to what an order lacks",
			`Say no to what an order lacks. It stays as it is, and keeps what it got. Its clerk
sees the reason, and orders less or something else, or cancels it.`))
}

func orderWaiting(c *cli.Env) *cobra.Command {
	var site string
	var detailed bool
	cmd := &cobra.Command{
		Use: "waiting", Short: "List the orders that wait for head office, and those it has refused", Args: cli.Want(),
		Example: `  tradepost order waiting
  tradepost order waiting --site lisbon`,
	}
	cmd.Flags().StringVar(&site, "site", "", "of one site only")
	cmd.Flags().BoolVar(&detailed, "detailed-exitcode", false, "exit 2 if there are any")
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

// orderAnswer is what head office says to an order as it stands: one that lacks something
// else by now waits on.
func orderAnswer(c *cli.Env, verb, answer, short, long string) *cobra.Command {
	var reason string
	var wait cli.WaitFlag
	cmd := &cobra.Command{Use: verb + " ORDER", Short: short, Long: long, Args: cli.Want("ORDER"), Example: "  tradepost order " + verb + ` ORD-LISBON-000042 --reason "The next ship comes on Monday"`}
	cmd.Flags().StringVar(&reason, "reason", "", "what the clerk is told")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if reason == "" && answer == "refused" {
			return cli.Usage("--reason", "say why, for the clerk who has to tell the customer")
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
				return client.Edited{}, &crm.Error{Code: crm.CodeGuard, Item: args[0], Message: "the order lacks nothing"}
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
