package client

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Campaigns sends campaigns and reports on them. Create and edit them with [Records].
type Campaigns struct{ c *Client }

// Audience counts who would get the campaign if the caller sent it now.
func (ca Campaigns) Audience(ctx context.Context, id string) (api.CampaignAudience, error) {
	return fetch[api.CampaignAudience](ctx, ca.c, request{method: "GET", path: path("campaign", id, "audience")})
}

// Results returns the campaign's deliveries, responses, leads and revenue.
func (ca Campaigns) Results(ctx context.Context, id string) (api.CampaignResults, error) {
	return fetch[api.CampaignResults](ctx, ca.c, request{method: "GET", path: path("campaign", id, "results")})
}

// Test queues one email to an address for each language of the template.
func (ca Campaigns) Test(ctx context.Context, id, to string, w Wait) (EditResult, error) {
	return ca.post(ctx, id, "test", api.CampaignTest{To: to}, w)
}

// Send schedules the campaign. With the zero time, it starts or resumes it now.
func (ca Campaigns) Send(ctx context.Context, id string, at time.Time, w Wait) (EditResult, error) {
	return ca.post(ctx, id, "send", api.CampaignSchedule{At: at}, w)
}

// Pause stops the campaign until Send is called again.
func (ca Campaigns) Pause(ctx context.Context, id string, w Wait) (EditResult, error) {
	return ca.post(ctx, id, "pause", nil, w)
}

// Cancel ends the campaign and skips its pending members.
func (ca Campaigns) Cancel(ctx context.Context, id string, w Wait) (EditResult, error) {
	return ca.post(ctx, id, "cancel", nil, w)
}

func (ca Campaigns) post(ctx context.Context, id, action string, body any, w Wait) (EditResult, error) {
	return ca.c.edit(ctx, request{method: "POST", path: path("campaign", id, action), query: w.query(), body: body})
}
