package client

import (
	"context"
	"iter"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// RecycleBin lists deleted records. [Records.Restore] restores them.
type RecycleBin struct{ c *Client }

// A RecycleBinQuery selects deleted records.
type RecycleBinQuery struct {
	Entity    string
	Filter    string // requires Entity; in the filter, updated_at is the time of deletion
	DeletedBy string // the user who deleted them
	Limit     int
	Cursor    string // Next of the previous page
}

// Page returns a page of the recycle bin.
func (r RecycleBin) Page(ctx context.Context, query RecycleBinQuery) (api.DeletedRecordList, error) {
	q := url.Values{}
	for name, value := range map[string]string{"entity": query.Entity, "filter": query.Filter, "deleted_by": query.DeletedBy, "cursor": query.Cursor} {
		setParam(q, name, value)
	}
	setLimit(q, query.Limit)
	return fetch[api.DeletedRecordList](ctx, r.c, request{method: "GET", path: path("recycle-bin"), query: q})
}

// List iterates over the records on all pages of the recycle bin. It stops at the first error.
func (r RecycleBin) List(ctx context.Context, query RecycleBinQuery) iter.Seq2[api.DeletedRecord, error] {
	return func(yield func(api.DeletedRecord, error) bool) {
		for {
			bin, err := r.Page(ctx, query)
			if err != nil {
				yield(api.DeletedRecord{}, err)
				return
			}
			for _, d := range bin.Items {
				if !yield(d, nil) {
					return
				}
			}
			if query.Cursor = bin.Next; query.Cursor == "" {
				return
			}
		}
	}
}
