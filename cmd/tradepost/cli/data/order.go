package data

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func orderCommand(c *cli.Env) *cobra.Command {
	group := &cobra.Command{Use: "order", Short: "Manage order shipping, invoicing and approval",
		Example: `  tradepost record list order --filter 'approval == "waiting" && status != "cancelled"' --fields number,site,shortfall
  tradepost sales order check ORD-LISBON-000042
  tradepost sales order approve ORD-LISBON-000042`}
	return cli.CommandGroup(group, orderShip(c), orderInvoice(c), orderCheck(c),
		orderApprovalCommand(c, "approve", "approved", "Approve an order that exceeds a credit limit or an allocation",
			`Approve an order that exceeds its account's credit limit or its site's stock allocation. If
there is not enough stock, approving it leaves too little to fill another order. Run
"tradepost sales order check" first, and pass its digest with --digest.`),
		orderApprovalCommand(c, "reject", "refused", "Reject an order that exceeds a credit limit or an allocation",
			`Reject an order that exceeds its account's credit limit or its site's stock allocation. The
order returns to draft and releases its stock and credit, unless it is partly shipped or
invoiced. The salesperson sees the reason, and can change the order and confirm it again,
or cancel it.`))
}

func orderCheck(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "check ORDER", Short: "Show the credit and stock that an order needs approval for", Args: cli.WantArgs("ORDER"),
		Example: "  tradepost sales order check ORD-LISBON-000042",
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
			id, err := resolveID(ctx, cl, "order", "number", args[0])
			if err != nil {
				return err
			}
			s, err := cl.Sales().Shortfall(ctx, id.String())
			if err != nil {
				return err
			}
			return c.Print(cli.NewDetail(s), func(w io.Writer) {
				writeShortfall(w, s)
				if s.Digest != "" {
					fmt.Fprintln(w, "digest:", s.Digest)
				}
			})
		}),
	}
}

func writeShortfall(w io.Writer, s api.OrderShortfall) {
	for _, x := range s.Stock {
		fmt.Fprintf(w, "%s: %s needed, %s available\n", cli.Cell(x.Product), x.Needed, x.Available)
	}
	if s.Credit == nil {
		if len(s.Stock) == 0 {
			fmt.Fprintln(w, "no shortfall")
		}
		return
	}
	fmt.Fprintln(w, "credit limit:", s.Credit.Limit.Amount, s.Credit.Limit.Currency)
	if owed := s.Credit.Owed; owed != nil {
		fmt.Fprintln(w, "owed with this order:", owed.Amount, owed.Currency)
	} else {
		fmt.Fprintln(w, "owed with this order: unknown, because an exchange rate is missing")
	}
	if owed := s.Credit.OwedWithOthers; owed != nil {
		fmt.Fprintln(w, "owed with all waiting orders:", owed.Amount, owed.Currency)
	}
}

// orderApprovalCommand returns the approve or reject command. approval is the value that it stores in the
// order's approval field.
func orderApprovalCommand(c *cli.Env, verb, approval, short, long string) *cobra.Command {
	var reason, digest string
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:     verb + " ORDER",
		Short:   short,
		Long:    long,
		Args:    cli.WantArgs("ORDER"),
		Example: "  tradepost sales order " + verb + ` ORD-LISBON-000042 --reason "Next delivery arrives on Monday"`,
	}
	cmd.Flags().StringVar(&reason, "reason", "", "reason to show to the salesperson")
	cmd.Flags().StringVar(&digest, "digest", "", `digest from "sales order check"; fail if the figures have changed since`)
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
			return cl.Sales().SetApproval(ctx, id.String(), api.OrderApprovalRequest{Approval: approval, Reason: reason, Digest: digest}, w)
		})
	}
	return cmd
}
