package client

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// A Campaign sends the campaign record with an ID, and reports on it.
type Campaign struct {
	c  *Client
	id string
}

// Campaign returns the operations on a campaign. Create and edit it like any other record.
func (c *Client) Campaign(id string) Campaign { return Campaign{c, id} }

// Audience counts who would get the campaign if the caller sent it now.
func (c Campaign) Audience(ctx context.Context) (api.CampaignAudience, error) {
	return fetch[api.CampaignAudience](ctx, c.c, request{method: "GET", path: path("campaign", c.id, "audience")})
}

// Results returns the campaign's deliveries, responses, leads and revenue.
func (c Campaign) Results(ctx context.Context) (api.CampaignResults, error) {
	return fetch[api.CampaignResults](ctx, c.c, request{method: "GET", path: path("campaign", c.id, "results")})
}

// Test queues one email to an address for each language of the template.
func (c Campaign) Test(ctx context.Context, to string, w Wait) (EditResult, error) {
	return c.post(ctx, "test", api.CampaignTest{To: to}, w)
}

// Send schedules the campaign. With the zero time, it starts or resumes it now.
func (c Campaign) Send(ctx context.Context, at time.Time, w Wait) (EditResult, error) {
	return c.post(ctx, "send", api.CampaignSchedule{At: at}, w)
}

// Pause stops the campaign until Send is called again.
func (c Campaign) Pause(ctx context.Context, w Wait) (EditResult, error) {
	return c.post(ctx, "pause", nil, w)
}

// Cancel ends the campaign and skips its pending members.
func (c Campaign) Cancel(ctx context.Context, w Wait) (EditResult, error) {
	return c.post(ctx, "cancel", nil, w)
}

func (c Campaign) post(ctx context.Context, action string, body any, w Wait) (EditResult, error) {
	return c.c.edit(ctx, request{method: "POST", path: path("campaign", c.id, action), query: w.query(), body: body})
}
