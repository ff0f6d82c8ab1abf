package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Order creates an order from all or some lines of a quote. The result's items are the order and the
// quote.
func (c *Client) Order(ctx context.Context, quote string, req api.ConvertDocumentRequest, w Wait) (MutationResult, error) {
	return c.convertDocument(ctx, path("quote", quote, "order"), req, w)
}

// Ship creates a shipment for all or part of an order's remaining quantities. The result's items are the
// shipment and the order.
func (c *Client) Ship(ctx context.Context, order string, req api.ConvertDocumentRequest, w Wait) (MutationResult, error) {
	return c.convertDocument(ctx, path("order", order, "ship"), req, w)
}

// Invoice creates an invoice for all or part of an order's remaining quantities. The result's items are
// the invoice and the order.
func (c *Client) Invoice(ctx context.Context, order string, req api.ConvertDocumentRequest, w Wait) (MutationResult, error) {
	return c.convertDocument(ctx, path("order", order, "invoice"), req, w)
}

// Credit creates a credit note for all or part of an invoice. The result's items are the credit note and
// the invoice.
func (c *Client) Credit(ctx context.Context, invoice string, req api.ConvertDocumentRequest, w Wait) (MutationResult, error) {
	return c.convertDocument(ctx, path("invoice", invoice, "credit"), req, w)
}

func (c *Client) convertDocument(ctx context.Context, apiPath string, req api.ConvertDocumentRequest, w Wait) (MutationResult, error) {
	if err := req.Fields.Validate(); err != nil {
		return MutationResult{}, err
	}
	return c.sendMutation(ctx, request{method: "POST", path: apiPath, query: w.query(), body: req})
}
