package client

import (
	"context"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Duplicates finds and merges duplicate records.
type Duplicates struct{ c *Client }

// List returns pairs of possible duplicates of an entity, most likely first. A limit of 0 is the
// server's default.
func (d Duplicates) List(ctx context.Context, entity string, limit int) (api.DuplicateList, error) {
	q := url.Values{"entity": {entity}}
	setLimit(q, limit)
	return fetch[api.DuplicateList](ctx, d.c, request{method: "GET", anyNode: true, path: path("duplicates"), query: q})
}

// Find returns the records that a new record with these fields might duplicate. It creates
// nothing.
func (d Duplicates) Find(ctx context.Context, entity string, fields api.Fields) (api.DuplicateList, error) {
	var out api.DuplicateList
	if err := fields.Validate(); err != nil {
		return out, err
	}
	_, err := d.c.do(ctx, request{method: "POST", anyNode: true, path: path(entity, "duplicates"), body: fields}, &out)
	return out, err
}

// Merge merges the record with the given id into the record whose id is into. That record survives. It
// takes the merged record's values for the fields named in take, and for its own empty fields. Restoring
// the merged record undoes the merge.
func (d Duplicates) Merge(ctx context.Context, entity, id, into string, take []string, w Wait) (EditResult, error) {
	body := map[string]any{"into": into}
	if len(take) > 0 {
		body["take"] = take
	}
	return d.c.edit(ctx, request{method: "POST", path: path(entity, id, "merge"), query: w.query(), body: body})
}

// Dismiss marks two similar records as distinct, so that List no longer reports them.
func (d Duplicates) Dismiss(ctx context.Context, entity, id, from string, w Wait) (EditResult, error) {
	q := request{method: "POST", path: path(entity, id, "dismiss-duplicate"), query: w.query(), body: map[string]any{"from": from}}
	return d.c.edit(ctx, q)
}
