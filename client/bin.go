package client

import (
	"context"
	"iter"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// A BinQuery says which deleted records are listed.
type BinQuery struct {
	Entity string
	Filter string // needs an Entity; updated_at is when a record was deleted
	By     string // who has deleted them
	Limit  int
	Cursor string // Next of the page before
}

// Bin returns a page of the recycle bin.
func (c *Client) Bin(ctx context.Context, b BinQuery) (api.Bin, error) {
	q := url.Values{}
	for name, value := range map[string]string{"entity": b.Entity, "filter": b.Filter, "by": b.By, "cursor": b.Cursor} {
		set(q, name, value)
	}
	setLimit(q, b.Limit)
	var out api.Bin
	_, err := c.do(ctx, request{method: "GET", path: path("bin"), query: q}, &out)
	return out, err
}

// Deleted yields what is in the recycle bin, page after page, until an error.
func (c *Client) Deleted(ctx context.Context, b BinQuery) iter.Seq2[api.Deleted, error] {
	return func(yield func(api.Deleted, error) bool) {
		for {
			bin, err := c.Bin(ctx, b)
			if err != nil {
				yield(api.Deleted{}, err)
				return
			}
			for _, d := range bin.Items {
				if !yield(d, nil) {
					return
				}
			}
			if b.Cursor = bin.Next; b.Cursor == "" {
				return
			}
		}
	}
}
