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
	return cli.Grouped(&cobra.Command{Use: "quote", Short: "Manage quotes"}, createFollowUp(c, followUp{
		verb: "order", from: "quote", made: "order", short: "Convert an accepted quote to an order",
		long: `Convert an accepted quote to an order. The customer, addresses, lines, prices, discounts
and taxes are copied, and the quote is closed as accepted. FIELD=VALUE arguments set
fields of the order. If two branches convert the same quote, only one order is created.`,
		example: `  tradepost sales quote order QUO-LISBON-000042
  tradepost sales quote order QUO-LISBON-000042 required_date=2026-12-01 purchase_order=4711`,
		do: (*client.Client).Order,
	}))
}

func invoiceCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "invoice", Short: "Manage invoices"}, createFollowUp(c, followUp{
		verb: "credit", from: "invoice", made: "credit_note", short: "Create a credit note for all or part of an invoice",
		long: `Create a credit note for everything on an invoice that has not been credited yet, or for
the lines given with --line. FIELD=VALUE arguments set fields of the credit note.`,
		example: `  tradepost sales invoice credit INV-LISBON-000042
  tradepost sales invoice credit INV-LISBON-000042 --line 2 --line 1=3 description="Damaged"`,
		do: (*client.Client).Credit,
	}))
}

func orderShip(c *cli.Env) *cobra.Command {
	return createFollowUp(c, followUp{
		verb: "ship", from: "order", made: "shipment", short: "Ship all or part of an order",
		long: `Create a shipment for the unshipped part of an order, or for the lines given with --line.
You cannot ship more than was ordered. The order is marked as shipped when all of it has
shipped.

FIELD=VALUE arguments set fields of the shipment. Pass status=ready to prepare the
shipment without sending it.`,
		example: `  tradepost sales order ship ORD-LISBON-000042 carrier=CTT tracking_number=RR123456785PT
  tradepost sales order ship ORD-LISBON-000042 --line 1=3 --line 2`,
		do: (*client.Client).Ship,
	})
}

func orderInvoice(c *cli.Env) *cobra.Command {
	return createFollowUp(c, followUp{
		verb: "invoice", from: "order", made: "invoice", short: "Invoice all or part of an order",
		long: `Create an invoice for the part of an order that has not been invoiced yet. With --shipped,
include only shipped goods. Freight is charged on the first invoice.

FIELD=VALUE arguments set fields of the invoice. Pass status=draft to create it without
issuing it.`,
		example: `  tradepost sales order invoice ORD-LISBON-000042 due_date=2026-12-31
  tradepost sales order invoice ORD-LISBON-000042 --shipped`,
		do: (*client.Client).Invoice,
	})
}

// A conversion describes a command that creates one sales document from another.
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
	cmd.Flags().StringArrayVar(&lines, "line", nil, "include only this line (2, or a line ID), quantity (2=5) or range of lines (2-40) (repeatable)")
	if f.made == "invoice" {
		cmd.Flags().BoolVar(&what.Shipped, "shipped", false, "invoice only shipped goods")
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

// parseLines parses --line values, such as 2, 2=5 and 2-40, into quantities by line. A nil quantity
// selects the whole line.
func portions(lines []string) (api.Fields, error) {
	var out api.Fields
	add := func(line string, quantity any) error {
		if _, twice := out[line]; twice {
			return cli.Usage("--line", "line %s is specified twice", line)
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
			return nil, cli.Usage("--line", "specify a line, such as 2 or 2=5")
		case exact:
			err = add(line, quantity)
		case err != nil || err2 != nil:
			err = add(line, nil)
		case last < first || last-first >= crm.MaxOps:
			return nil, cli.Usage("--line", "invalid range %s; use FIRST-LAST with at most %d lines", line, crm.MaxOps)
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
