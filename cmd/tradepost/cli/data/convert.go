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
	return cli.CommandGroup(&cobra.Command{Use: "quote", Short: "Manage quotes"}, conversionCommand(c, conversion{
		verb: "convert", sourceEntity: "quote", targetEntity: "order", short: "Convert an accepted quote to an order",
		long: `Convert an accepted quote to an order. The customer, addresses, lines, prices, discounts
and taxes are copied, and the quote is closed as accepted. FIELD=VALUE arguments set
fields of the order. If two branches convert the same quote, only one order is created.`,
		example: `  tradepost sales quote convert QUO-LISBON-000042
  tradepost sales quote convert QUO-LISBON-000042 required_date=2026-12-01 purchase_order=4711`,
		convert: client.Sales.Order,
	}), quoteWin(c))
}

func invoiceCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "invoice", Short: "Manage invoices"}, conversionCommand(c, conversion{
		verb: "credit", sourceEntity: "invoice", targetEntity: "credit_note", short: "Create a credit note for all or part of an invoice",
		long: `Create a credit note for everything on an invoice that has not been credited yet, or for
the lines given with --line. FIELD=VALUE arguments set fields of the credit note.`,
		example: `  tradepost sales invoice credit INV-LISBON-000042
  tradepost sales invoice credit INV-LISBON-000042 --line 2 --line 1=3 description="Damaged"`,
		convert: client.Sales.Credit,
	}))
}

func orderShip(c *cli.Env) *cobra.Command {
	return conversionCommand(c, conversion{
		verb: "ship", sourceEntity: "order", targetEntity: "shipment", short: "Ship all or part of an order",
		long: `Create a shipment for the unshipped part of an order, or for the lines given with --line.
You cannot ship more than was ordered. The order is marked as shipped when all of it has
shipped.

FIELD=VALUE arguments set fields of the shipment. Pass status=ready to prepare the
shipment without sending it.`,
		example: `  tradepost sales order ship ORD-LISBON-000042 carrier=CTT tracking_number=RR123456785PT
  tradepost sales order ship ORD-LISBON-000042 --line 1=3 --line 2`,
		convert: client.Sales.Ship,
	})
}

func orderInvoice(c *cli.Env) *cobra.Command {
	return conversionCommand(c, conversion{
		verb: "invoice", sourceEntity: "order", targetEntity: "invoice", short: "Invoice all or part of an order",
		long: `Create an invoice for the part of an order that has not been invoiced yet. With --shipped,
include only shipped goods. The invoice includes any freight that is not billed yet.

FIELD=VALUE arguments set fields of the invoice. Pass status=draft to create it without
issuing it.`,
		example: `  tradepost sales order invoice ORD-LISBON-000042 due_date=2026-12-31
  tradepost sales order invoice ORD-LISBON-000042 --shipped`,
		convert: client.Sales.Invoice,
	})
}

// A conversion describes a command that creates one sales document from another.
type conversion struct {
	verb, sourceEntity, targetEntity string
	short, long, example             string
	convert                          func(client.Sales, context.Context, string, api.ConvertDocumentRequest, client.Wait) (client.MutationResult, error)
}

func conversionCommand(c *cli.Env, conv conversion) *cobra.Command {
	var lines []string
	var req api.ConvertDocumentRequest
	var wait cli.WaitFlag
	source := strings.ToUpper(conv.sourceEntity)
	cmd := &cobra.Command{
		Use:     conv.verb + " " + source + " [FIELD=VALUE...]",
		Short:   conv.short,
		Long:    conv.long,
		Example: conv.example,
		Args:    cli.WantArgs(source, "[FIELD=VALUE...]"),
	}
	cmd.Flags().StringArrayVar(&lines, "line", nil, "include only this line (2, or a line ID), quantity (2=5) or range of lines (2-40) (repeatable)")
	if conv.targetEntity == "invoice" {
		cmd.Flags().BoolVar(&req.Shipped, "shipped", false, "invoice only shipped goods")
	}
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var err error
		if req.Lines, err = parseLines(lines); err != nil {
			return err
		}
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.EditResult, error) {
			id, err := resolveID(ctx, cl, conv.sourceEntity, "number", args[0])
			if err != nil {
				return client.EditResult{}, err
			}
			if len(args) > 1 {
				if req.Fields, err = parseFields(ctx, c, cl, &jsonFieldsFlag{}, conv.targetEntity, args[1:], nil); err != nil {
					return client.EditResult{}, err
				}
			}
			if conv.targetEntity == "invoice" && !setsStatus(req.Fields, "draft") {
				if err := confirmIssue(ctx, c, cl, conv.sourceEntity, id.String(), req.Fields); err != nil {
					return client.EditResult{}, err
				}
			}
			result, err := conv.convert(cl.Sales(), ctx, id.String(), req, w)
			if err != nil {
				return client.EditResult{}, err
			}
			if conv.targetEntity == "credit_note" {
				warnIfIssued(ctx, c, cl, result.Items[0])
			}
			return client.EditResult{WriteResult: result.WriteResult, Item: result.Items[0], SessionToken: result.SessionToken}, nil
		})
	}
	return cmd
}

// parseLines parses --line values, such as 2, 2=5 and 2-40, into quantities by line. A nil quantity
// selects the whole line.
func parseLines(lines []string) (api.Fields, error) {
	var out api.Fields
	add := func(line string, quantity any) error {
		if _, exists := out[line]; exists {
			return cli.UsageError("--line", "line %s is specified twice", line)
		}
		if out == nil {
			out = api.Fields{}
		}
		out[line] = quantity
		return nil
	}
	for _, l := range lines {
		line, quantity, hasQuantity := strings.Cut(l, "=")
		from, to, _ := strings.Cut(line, "-")
		first, err := strconv.Atoi(from)
		last, err2 := strconv.Atoi(to)
		switch {
		case line == "":
			return nil, cli.UsageError("--line", "specify a line, such as 2 or 2=5")
		case hasQuantity:
			err = add(line, quantity)
		case err != nil || err2 != nil:
			err = add(line, nil)
		case last < first || last-first >= crm.MaxOps:
			return nil, cli.UsageError("--line", "invalid range %s; use FIRST-LAST with at most %d lines", line, crm.MaxOps)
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
