package client

import (
	"context"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Reviews reads and resolves the items of the review queue.
type Reviews struct{ c *Client }

// A ReviewQuery selects items of the review queue.
type ReviewQuery struct {
	Status string // open, resolved, dismissed or all; "" is open
	Kind   string // such as conflict, collision, parked or rejected; "" is any
	Entity string // entity of Record or, without Record, of the affected record; "" is any
	Record string // id of the affected or a related record; "" is any
	Limit  int
	Cursor string
}

// Page returns a page of the review queue, newest first.
func (r Reviews) Page(ctx context.Context, filter ReviewQuery) (api.ReviewItemList, error) {
	q := url.Values{}
	setParam(q, "status", filter.Status)
	setParam(q, "kind", filter.Kind)
	setParam(q, "entity", filter.Entity)
	setParam(q, "record", filter.Record)
	setParam(q, "cursor", filter.Cursor)
	setLimit(q, filter.Limit)
	return fetch[api.ReviewItemList](ctx, r.c, request{method: "GET", anyNode: true, path: path("reviews"), query: q})
}

// Get returns one review item.
func (r Reviews) Get(ctx context.Context, id string) (api.ReviewItem, error) {
	return fetch[api.ReviewItem](ctx, r.c, request{method: "GET", anyNode: true, path: path("reviews", id)})
}

// Resolve closes a review item with one of its Actions.
func (r Reviews) Resolve(ctx context.Context, id, action string, w Wait) (MutationResult, error) {
	q := request{method: "POST", path: path("reviews", id, "resolve"), query: w.query(), body: map[string]string{"action": action}}
	return r.c.sendMutation(ctx, q)
}

// ApplyRemedy resolves a collision with one of its Remedies. record may be empty if only one remedy has the
// action.
func (r Reviews) ApplyRemedy(ctx context.Context, id, action, record string, w Wait) (MutationResult, error) {
	body := api.ResolveRequest{Action: action, Record: record}
	return r.c.sendMutation(ctx, request{method: "POST", path: path("reviews", id, "resolve"), query: w.query(), body: body})
}

// Apply closes a review item by applying its parked or rejected edit again. The values in fields override
// those of the edit for the affected record.
func (r Reviews) Apply(ctx context.Context, id string, fields api.Fields, w Wait) (MutationResult, error) {
	body := map[string]any{"action": "apply", "fields": fields}
	return r.c.sendMutation(ctx, request{method: "POST", path: path("reviews", id, "resolve"), query: w.query(), body: body})
}
