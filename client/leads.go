package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Leads converts leads. Create and edit them with [Records].
type Leads struct{ c *Client }

// Matches returns the accounts and contacts that may match a lead.
func (l Leads) Matches(ctx context.Context, lead string) (api.LeadMatches, error) {
	return fetch[api.LeadMatches](ctx, l.c, request{method: "GET", path: path("lead", lead, "matches")})
}

// Convert atomically converts a lead. The result's items are the account, the contact, the opportunity if
// one was created, and the lead.
func (l Leads) Convert(ctx context.Context, lead string, req api.ConvertLeadRequest, w Wait) (MutationResult, error) {
	if err := req.Opportunity.Validate(); err != nil {
		return MutationResult{}, err
	}
	return l.c.sendMutation(ctx, request{method: "POST", path: path("lead", lead, "convert"), query: w.query(), body: req})
}
