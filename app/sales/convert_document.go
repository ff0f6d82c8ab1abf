package sales

import (
	"context"
	"fmt"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/sales"
)

// ConvertDocumentInput is the input of a ConvertDocument use case.
type ConvertDocumentInput struct {
	app.ByID
	Body api.ConvertDocumentRequest
}

// ConvertDocument returns the use case that creates a sales document from another one, such as an invoice
// from an order. from and to are entity names. The use case returns the new document, followed by its
// source. A long document takes several edits.
func ConvertDocument(from, to string) func(context.Context, *app.Call, ConvertDocumentInput) (app.Written, error) {
	return func(ctx context.Context, c *app.Call, in ConvertDocumentInput) (out app.Written, err error) {
		if in.Body.Shipped && to != "invoice" {
			return out, &crm.Error{Code: crm.CodeUnknownField, Item: "shipped", Message: "only an invoice can be limited to the shipped quantities"}
		}
		conv := sales.DocumentConversion{Target: to, ShippedOnly: in.Body.Shipped, Requester: requester(c)}
		return c.WriteMany(ctx, func(rd *app.Reader, ed *app.Edit) (err error) {
			if conv.From == nil { // load the source only for the first of the edits
				if err := loadSource(rd, &conv, from, in); err != nil {
					return err
				}
			}
			next, err := conv.Edit(rd.Reader)
			if err != nil {
				return err
			}
			if to == "order" && !next.More {
				win, err := sales.WinOpportunity(rd.Reader, conv.From, conv.Today)
				if err != nil {
					return err
				}
				if rd.PrecheckOps(win) == nil { // ordering needs no permission for the opportunity
					next.Ops = append(next.Ops, win...)
				}
			}
			ed.Result.HasMoreEdits = next.More
			ed.AddToResult(next.Created.Entity, next.Created.ID)
			ed.AddToResult(rd.Schema().EntityByID(conv.From.Entity), conv.From.ID)
			return ed.SetOps(rd, conv.Verb(), next.Ops)
		})
	}
}

// requester identifies the requests of which an identical one is a retry. The web app keeps its idempotency key when
// the user tries again, so a new key there means another document, such as the second half of a backorder. A command
// that is run again has a new key too, so its key does not count.
func requester(c *app.Call) string {
	who := fmt.Sprintf("%s at %d", c.Actor, c.App.Env().Self)
	if key := c.RequestKey(); key != nil && c.Session != "" {
		return fmt.Sprintf("%s with %x", who, key.ID[:])
	}
	return who
}

// loadSource reads the caller's date and the source document, and parses the request into conv.
func loadSource(rd *app.Reader, conv *sales.DocumentConversion, from string, in ConvertDocumentInput) error {
	now, err := rd.LocalNow()
	if err != nil {
		return err
	}
	conv.Today = crm.DateValue(now)
	if _, conv.From, err = app.LiveRecord(rd.Reader, from, in.ID); err != nil {
		return err
	}
	for line, raw := range in.Body.Lines.JSON() {
		e, err := app.EntityOf(rd.Schema(), from+"_line")
		if err != nil {
			return err
		}
		v, err := e.Field(field.Quantity).ParseJSON(raw)
		if err != nil {
			return app.WithParam("line "+app.Truncate(line), err)
		}
		conv.Portions = append(conv.Portions, sales.Portion{Line: line, Quantity: v})
	}
	conv.Overrides, err = parseNewFields(rd.Schema(), "fields", conv.Target, in.Body.Fields)
	return err
}
