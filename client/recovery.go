package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// RecoveryList returns the data that a restore lost and that branches offer. It requires a master.
func (c *Client) RecoveryList(ctx context.Context) (out api.RecoveryList, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("recovery")}, &out)
	return out, err
}

// ConfirmRecovery recovers the requested items of a RecoveryList. Repeating a request changes nothing.
func (c *Client) ConfirmRecovery(ctx context.Context, req api.RecoveryRequest) (out api.RecoveryResult, err error) {
	_, err = c.do(ctx, request{method: "POST", path: path("recovery", "confirm"), body: req}, &out)
	return out, err
}
