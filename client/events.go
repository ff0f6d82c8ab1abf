package client

import (
	"cmp"
	"context"
	"iter"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Events reads the masters' change feed.
type Events struct{ c *Client }

// defaultEventWait is how long each request of [Events.Follow] waits for an event.
const defaultEventWait = 20 * time.Second

// An EventQuery selects a part of the change feed.
type EventQuery struct {
	After    string        // a cursor, an event's ID or [api.CursorNow]; "": start at the oldest event
	Entities []string      // nil: all that the caller may read
	Limit    int           // events per page, up to 1,000; 0 means 100
	Wait     time.Duration // how long to wait if there is no event, up to [api.MaxWait]
}

// Page returns one page of the change feed. BaseURL must be a master. With a [Failover], another master answers while
// that one is unavailable. The error has [api.CodeCursorExpired] if events after the cursor are gone.
func (e Events) Page(ctx context.Context, q EventQuery) (api.EventPage, error) {
	query := url.Values{"after": {q.After}, "entity": {strings.Join(q.Entities, ",")}, "wait": {q.Wait.String()}}
	if q.Limit != 0 {
		query.Set("limit", strconv.Itoa(q.Limit))
	}
	return fetch[api.EventPage](ctx, e.c, request{method: "GET", path: path("events"), query: query, anyMaster: true})
}

// Follow yields the pages of the change feed, including empty ones, and waits for new events at its end. Save
// the Next cursor of each page after processing it. While no master is available, it retries with
// backoff. It ends with an error when ctx ends or a request fails for another reason.
func (e Events) Follow(ctx context.Context, q EventQuery) iter.Seq2[api.EventPage, error] {
	wait := cmp.Or(q.Wait, defaultEventWait)
	return func(yield func(api.EventPage, error) bool) {
		q.Wait = 0 // the first request resolves CursorNow at once, so that a retry cannot skip events
		for pause := minRetryDelay; ; {
			page, err := e.Page(ctx, q)
			if isTransient(err) && ctx.Err() == nil {
				select {
				case <-ctx.Done():
				case <-time.After(pause):
				}
				pause = min(2*pause, maxRetryDelay)
				continue
			}
			if !yield(page, err) || err != nil {
				return
			}
			q.After, q.Wait, pause = page.Next, wait, minRetryDelay
		}
	}
}
