package client

import (
	"context"
	"fmt"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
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

// Readmit makes an [api.UnknownNode] a member of the cluster again. Repeating a request changes nothing.
func (r Recovery) Readmit(ctx context.Context, n crm.NodeID) error {
	return r.c.Do(ctx, "POST", path("recovery", "nodes", fmt.Sprint(n), "readmit"), nil, nil)
}

// Reject permanently removes an [api.UnknownNode]. Repeating a request changes nothing.
func (r Recovery) Reject(ctx context.Context, n crm.NodeID) error {
	return r.c.Do(ctx, "POST", path("recovery", "nodes", fmt.Sprint(n), "reject"), nil, nil)
}
