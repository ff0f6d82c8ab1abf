package client

import (
	"context"
	"iter"
)

// Get returns one record, decoded into the struct type T by [api.Record.Decode].
func Get[T any](ctx context.Context, c *Client, entity, id string, opts ReadOptions) (T, error) {
	var out T
	rec, _, err := c.Records().Get(ctx, entity, id, opts)
	if err == nil {
		err = rec.Decode(&out)
	}
	return out, err
}

// List iterates over all pages of a list, and decodes each record into the struct type T by
// [api.Record.Decode]. It stops at the first error.
func List[T any](ctx context.Context, c *Client, entity string, q Query) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for rec, err := range c.Records().List(ctx, entity, q) {
			var out T
			if err == nil {
				err = rec.Decode(&out)
			}
			if !yield(out, err) || err != nil {
				return
			}
		}
	}
}
