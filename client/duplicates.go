package client

import (
	"context"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Duplicates returns pairs of records of an entity that may stand for the same, the
// likeliest first; limit 0 is the server's default.
func (c *Client) Duplicates(ctx context.Context, entity string, limit int) (api.Duplicates, error) {
	q := url.Values{"entity": {entity}}
	setLimit(q, limit)
	var out api.Duplicates
	_, err := c.do(ctx, request{method: "GET", anywhere: true, path: path("duplicates"), query: q}, &out)
	return out, err
}

// FindDuplicates returns the records that a new one with these fields may repeat. It
// creates nothing.
func (c *Client) FindDuplicates(ctx context.Context, entity string, fields api.Fields) (api.Duplicates, error) {
	var out api.Duplicates
	if err := fields.Validate(); err != nil {
		return out, err
	}
	_, err := c.do(ctx, request{method: "POST", anywhere: true, path: path(entity, "duplicates"), body: fields}, &out)
	return out, err
}

// Merge merges a record into another, which takes the values of the named fields from it
// and, whatever is named, all that it lacks. Restore of the record undoes it.
func (c *Client) Merge(ctx context.Context, entity, id, into string, take []string, w Wait) (Edited, error) {
	body := map[string]any{"into": into}
	if len(take) > 0 {
		body["take"] = take
	}
	return c.edit(ctx, request{method: "POST", path: path(entity, id, "merge"), query: w.query(), body: body})
}

// Distinguish says that two records which look alike are not the same, so that Duplicates
// leaves them out.
func (c *Client) Distinguish(ctx context.Context, entity, id, from string, w Wait) (Edited, error) {
	return c.edit(ctx, request{method: "POST", path: path(entity, id, "distinguish"), query: w.query(), body: map[string]any{"from": from}})
}
