package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// LeadMatches returns the accounts and contacts that may match a lead.
func (c *Client) LeadMatches(ctx context.Context, lead string) (api.LeadMatches, error) {
	var out api.LeadMatches
	_, err := c.do(ctx, request{method: "GET", path: path("lead", lead, "matches")}, &out)
	return out, err
}

// Convert atomically converts a lead. The result's items are the account, the contact, the opportunity if
// one was created, and the lead.
func (c *Client) Convert(ctx context.Context, lead string, req api.ConvertLeadRequest, w Wait) (MutationResult, error) {
	if err := req.Opportunity.Validate(); err != nil {
		return MutationResult{}, err
	}
	return c.sendMutation(ctx, request{method: "POST", path: path("lead", lead, "convert"), query: w.query(), body: req})
}
