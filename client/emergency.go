package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// AskEmergency asks for a role for a while.
func (c *Client) AskEmergency(ctx context.Context, t api.EmergencyText, w Wait) (Edited, error) {
	return c.edit(ctx, request{method: "POST", path: path("emergencies"), query: w.query(), body: t})
}

// TurnEmergency approves an emergency of somebody else, or ends one: verb is approve or end.
func (c *Client) TurnEmergency(ctx context.Context, id, verb string, w Wait) (Edited, error) {
	return c.edit(ctx, request{method: "POST", path: path("emergencies", id, verb), query: w.query()})
}
