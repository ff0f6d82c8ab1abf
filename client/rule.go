package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// ApplyRule brings the next records that are there already to what a computed field of
// theirs should be; cursor is "" first, and then the Next of the call before.
func (c *Client) ApplyRule(ctx context.Context, name, cursor string) (api.RuleApplied, error) {
	var out api.RuleApplied
	_, err := c.do(ctx, request{method: "POST", idempotent: true, path: path("rules", "apply"), body: map[string]string{"name": name, "cursor": cursor}}, &out)
	return out, err
}

// TestRule says what a rule would mean for the records of the node. Nothing is changed.
func (c *Client) TestRule(ctx context.Context, t api.RuleText) (api.RuleTrial, error) {
	var out api.RuleTrial
	_, err := c.do(ctx, request{method: "POST", path: path("rules", "test"), body: t}, &out)
	return out, err
}
