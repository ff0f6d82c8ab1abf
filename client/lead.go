package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Likenesses returns the accounts and contacts that a lead may be.
func (c *Client) Likenesses(ctx context.Context, lead string) (api.Likenesses, error) {
	var out api.Likenesses
	_, err := c.do(ctx, request{method: "GET", path: path("lead", lead, "likenesses")}, &out)
	return out, err
}

// Convert makes a customer of a lead, all or nothing. The items of the answer are the
// account, the contact, the opportunity unless there is none, and the lead.
func (c *Client) Convert(ctx context.Context, lead string, to api.ConversionText, w Wait) (Mutated, error) {
	if err := to.Opportunity.Validate(); err != nil {
		return Mutated{}, err
	}
	return c.mutated(ctx, request{method: "POST", path: path("lead", lead, "convert"), query: w.query(), body: to})
}
