package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Rules tests rules and applies them to existing records.
type Rules struct{ c *Client }

// Apply recomputes a computed field for the next page of existing records. Pass "" as the first
// cursor, and then Next from the previous result.
func (r Rules) Apply(ctx context.Context, name, cursor string) (api.ApplyRuleResult, error) {
	q := request{method: "POST", idempotent: true, path: path("rules", "apply"), body: map[string]string{"name": name, "cursor": cursor}}
	return fetch[api.ApplyRuleResult](ctx, r.c, q)
}

// Test reports how a rule would affect the node's records. It changes nothing.
func (r Rules) Test(ctx context.Context, req api.TestRuleRequest) (api.TestRuleResult, error) {
	return fetch[api.TestRuleResult](ctx, r.c, request{method: "POST", path: path("rules", "test"), body: req})
}
