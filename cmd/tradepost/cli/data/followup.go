package data

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

func quoteCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "quote", Short: "Quotes, and what becomes of them"}, createFollowUp(c, followUp{
		verb: "order", from: "quote", made: "order", short: "Make an order of a quote that the customer has accepted",
		long: `Make an order of a quote that the customer has accepted: with customer, addresses,
lines, prices, discounts and taxes. The quote is closed as accepted. The fields are
the order's. If another branch does the same meanwhile there is one order still.`,
		example: `  tradepost quote order QUO-LISBON-000042
  tradepost quote order QUO-LISBON-000042 required_date=2026-12-01 purchase_order=4711`,
		do: (*client.Client).Order,
	}))
}

func invoiceCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "invoice", Short: "Invoices, and what is taken back"}, createFollowUp(c, followUp{
		verb: "credit", from: "invoice", made: "credit_note", short: "Take an invoice back, or some of it",
		long: `Take an invoice back, or some of it, by a credit note over all that was not taken
back yet. The fields are the credit note's.`,
		example: `  tradepost invoice credit INV-LISBON-000042
  tradepost invoice credit INV-LISBON-000042 --line 2 --line 1=3 description="Torn"`,
		do: (*client.Client).Credit,
	}))
}

func orderShip(c *cli.Env) *cobra.Command {
	return createFollowUp(c, followUp{
		verb: "ship", from: "order", made: "shipment", short: "Ship what is left of an order, or some of it",
		long: `Ship what is left of an order, or some of it: never more than was ordered. The
fields are the shipment's; with status=ready the goods do not leave yet. The order
is shipped once all of it has left.`,
		example: `  tradepost order ship ORD-LISBON-000042 carrier=CTT tracking_number=RR123456785PT
  tradepost order ship ORD-LISBON-000042 --line 1=3 --line 2`,
		do: (*client.Client).Ship,
	})
}

func orderInvoice(c *cli.Env) *cobra.Command {
	return createFollowUp(c, followUp{
		verb: "invoice", from: "order", made: "invoice", short: "Invoice what is left of an order, or some of it",
		long: `Invoice what is not invoiced yet of an order, with --shipped only what has gone out.
The fields are the invoice's; with status=draft it is not issued yet. Freight stands
in the first invoice.`,
		example: `  tradepost order invoice ORD-LISBON-000042 due_date=2026-12-31
  tradepost order invoice ORD-LISBON-000042 --shipped`,
		do: (*client.Client).Invoice,
	})
}

// A followUp is a command that makes one document of another.
type followUp struct {
	verb, from, made     string
	short, long, example string
	do                   func(*client.Client, context.Context, string, api.FollowUpText, client.Wait) (client.Mutated, error)
}

func createFollowUp(c *cli.Env, f followUp) *cobra.Command {
	var lines []string
	var what api.FollowUpText
	var wait cli.WaitFlag
	source := strings.ToUpper(f.from)
	cmd := &cobra.Command{Use: f.verb + " " + source + " [FIELD=VALUE...]", Short: f.short, Long: f.long, Example: f.example, Args: cli.Want(source, "[FIELD=VALUE...]")}
	cmd.Flags().StringArrayVar(&lines, "line", nil, "only this line, by its number or id, or so much of it, or some lines: 2, 2=5 or 2-40; may be repeated")
	if f.made == "invoice" {
		cmd.Flags().BoolVar(&what.Shipped, "shipped", false, "only what has gone out")
	}
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var err error
		if what.Lines, err = portions(lines); err != nil {
			return err
		}
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.Edited, error) {
			id, err := keyed(ctx, cl, f.from, "number", args[0])
			if err != nil {
				return client.Edited{}, err
			}
			if len(args) > 1 {
				if what.Fields, err = fields(ctx, c, cl, &fieldsFlag{}, f.made, args[1:], nil); err != nil {
					return client.Edited{}, err
				}
			}
			got, err := f.do(cl, ctx, id.String(), what, w)
			if err != nil {
				return client.Edited{}, err
			}
			return client.Edited{Written: got.Written, Item: got.Items[0], Mark: got.Mark}, nil
		})
	}
	return cmd
}

// portions reads 2, 2=5 and 2-40.
func portions(lines []string) (api.Fields, error) {
	var out api.Fields
	add := func(line string, quantity any) error {
		if _, twice := out[line]; twice {
			return cli.Usage("--line", "line %s is named twice", line)
		}
		if out == nil {
			out = api.Fields{}
		}
		out[line] = quantity
		return nil
	}
	for _, l := range lines {
		line, quantity, exact := strings.Cut(l, "=")
		from, to, _ := strings.Cut(line, "-")
		first, err := strconv.Atoi(from)
		last, err2 := strconv.Atoi(to)
		switch {
		case line == "":
			return nil, cli.Usage("--line", "name a line, such as 2 or 2=5")
		case exact:
			err = add(line, quantity)
		case err != nil || err2 != nil:
			err = add(line, nil)
		case last < first || last-first >= crm.MaxOps:
			return nil, cli.Usage("--line", "%s: want the first line and then the last, of at most %d", line, crm.MaxOps)
		default:
			for err = nil; first <= last && err == nil; first++ {
				err = add(strconv.Itoa(first), nil)
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}
