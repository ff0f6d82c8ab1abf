package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Order makes an order of a quote, or of some of its lines. The items of the answer are the
// order and the quote.
func (c *Client) Order(ctx context.Context, quote string, f api.FollowUpText, w Wait) (Mutated, error) {
	return c.follow(ctx, path("quote", quote, "order"), f, w)
}

// Ship sends what is left of an order, or some of it. The items of the answer are the
// shipment and the order.
func (c *Client) Ship(ctx context.Context, order string, f api.FollowUpText, w Wait) (Mutated, error) {
	return c.follow(ctx, path("order", order, "ship"), f, w)
}

// Invoice invoices what is left of an order, or some of it. The items of the answer are the
// invoice and the order.
func (c *Client) Invoice(ctx context.Context, order string, f api.FollowUpText, w Wait) (Mutated, error) {
	return c.follow(ctx, path("order", order, "invoice"), f, w)
}

// Credit takes an invoice back, or some of it. The items of the answer are the credit note
// and the invoice.
func (c *Client) Credit(ctx context.Context, invoice string, f api.FollowUpText, w Wait) (Mutated, error) {
	return c.follow(ctx, path("invoice", invoice, "credit"), f, w)
}

func (c *Client) follow(ctx context.Context, to string, f api.FollowUpText, w Wait) (Mutated, error) {
	if err := f.Fields.Validate(); err != nil {
		return Mutated{}, err
	}
	return c.mutated(ctx, request{method: "POST", path: to, query: w.query(), body: f})
}
