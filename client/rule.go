package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// ApplyRule recomputes a computed field for the next page of existing records. Pass "" as the first
// cursor, and then Next from the previous result.
func (c *Client) ApplyRule(ctx context.Context, name, cursor string) (api.ApplyRuleResult, error) {
	var out api.ApplyRuleResult
	_, err := c.do(ctx, request{method: "POST", idempotent: true, path: path("rules", "apply"), body: map[string]string{"name": name, "cursor": cursor}}, &out)
	return out, err
}

// TestRule reports how a rule would affect the node's records. It changes nothing.
func (c *Client) TestRule(ctx context.Context, req api.TestRuleRequest) (api.TestRuleResult, error) {
	var out api.TestRuleResult
	_, err := c.do(ctx, request{method: "POST", path: path("rules", "test"), body: req}, &out)
	return out, err
}
