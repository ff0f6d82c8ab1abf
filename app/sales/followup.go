package sales

import (
	"context"
	"fmt"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/sales"
)

// FollowUpInput is the input of a FollowUp.
type FollowUpInput struct {
	app.ByID
	Body api.FollowUpText
}

// FollowUp returns the use case that creates a document of the entity to from one of the entity
// from, such as an invoice from an order. It returns the new document, and then its source. A long
// document takes several edits.
func FollowUp(from, to string) func(context.Context, *app.Call, FollowUpInput) (app.Written, error) {
	return func(ctx context.Context, c *app.Call, in FollowUpInput) (out app.Written, err error) {
		if in.Body.Shipped && to != "invoice" {
			return out, &crm.Error{Code: crm.CodeUnknownField, Item: "shipped", Message: "no such member: only an invoice can be limited to what has shipped"}
		}
		f := sales.FollowUp{Make: to, Shipped: in.Body.Shipped, By: fmt.Sprintf("%s at %d", c.Actor, c.App.Env().Self), Today: crm.DateValue(c.App.Now())}
		return c.WriteMany(ctx, func(rd *app.Reader, ed *app.Edit) (err error) {
			if f.From == nil { // the first edit
				if err := start(rd, &f, from, in); err != nil {
					return err
				}
			}
			next, err := f.Edit(rd.Reader)
			if err != nil {
				return err
			}
			ed.Result.More = next.More
			ed.Show(next.Made.Entity, next.Made.ID)
			ed.Show(rd.Schema().EntityByID(f.From.Entity), f.From.ID)
			return ed.Set(rd, f.Verb(), next.Ops)
		})
	}
}

// start reads the source document and parses the request into f.
func start(rd *app.Reader, f *sales.FollowUp, from string, in FollowUpInput) (err error) {
	if _, f.From, err = app.LiveRecord(rd.Reader, from, in.ID); err != nil {
		return err
	}
	for line, raw := range in.Body.Lines.JSON() {
		e, err := app.EntityOf(rd.Schema(), from+"_line")
		if err != nil {
			return err
		}
		v, err := e.Field("quantity").ParseJSON(raw)
		if err != nil {
			return app.InParam("line "+app.Truncate(line), err)
		}
		f.Portions = append(f.Portions, sales.Portion{Line: line, Quantity: v})
	}
	f.With, err = fieldsOfNew(rd.Schema(), "fields", f.Make, in.Body.Fields)
	return err
}
