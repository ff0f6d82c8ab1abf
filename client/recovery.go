package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Recovery recovers data from branches after the masters were restored from a backup.
type Recovery struct{ c *Client }

// List returns the data that a restore lost and that branches offer. It requires a master.
func (r Recovery) List(ctx context.Context) (api.RecoveryList, error) {
	return fetch[api.RecoveryList](ctx, r.c, request{method: "GET", path: path("recovery")})
}

// Confirm recovers the requested items of an [api.RecoveryList]. Repeating a request changes nothing.
func (r Recovery) Confirm(ctx context.Context, req api.RecoveryRequest) (api.RecoveryResult, error) {
	return fetch[api.RecoveryResult](ctx, r.c, request{method: "POST", path: path("recovery", "confirm"), body: req})
}

// Finish ends the recovery without the items that are still listed. Repeating a request changes nothing.
func (r Recovery) Finish(ctx context.Context, req api.RecoveryFinishRequest) (api.RecoveryFinishResult, error) {
	return fetch[api.RecoveryFinishResult](ctx, r.c, request{method: "POST", path: path("recovery", "finish"), body: req})
}
