package client

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Reviews reads and resolves the items of the review queue.
type Reviews struct{ c *Client }

// A ReviewQuery selects items of the review queue.
type ReviewQuery struct {
	Status string    // open, resolved, dismissed or all; "" is open
	Kind   string    // such as conflict, collision, parked or rejected; "" is any
	Entity string    // entity of Record or, without Record, of the affected record; "" is any
	Record string    // id of the affected or a related record; "" is any
	Field  string    // name of the disputed field; "" is any
	Site   string    // where one of the edits was made, or [api.HeadOffice]; "" is any
	User   string    // email address of the author of one of the edits, or "me"; "" is any
	Money  bool      // only items about money
	Since  time.Time // inclusive; zero is no bound
	Until  time.Time // exclusive; zero is no bound
	Limit  int
	Cursor string
}

func (f ReviewQuery) values() url.Values {
	q := url.Values{}
	setParam(q, "status", f.Status)
	setParam(q, "kind", f.Kind)
	setParam(q, "entity", f.Entity)
	setParam(q, "record", f.Record)
	setParam(q, "field", f.Field)
	setParam(q, "site", f.Site)
	setParam(q, "user", f.User)
	setParam(q, "cursor", f.Cursor)
	setLimit(q, f.Limit)
	if f.Money {
		q.Set("money", "true")
	}
	for name, t := range map[string]time.Time{"since": f.Since, "until": f.Until} {
		if !t.IsZero() {
			q.Set(name, t.Format(time.RFC3339Nano))
		}
	}
	return q
}

// Page returns a page of the review queue, with money and held edits first.
func (r Reviews) Page(ctx context.Context, filter ReviewQuery) (api.ReviewItemList, error) {
	return fetch[api.ReviewItemList](ctx, r.c, request{method: "GET", anyNode: true, path: path("reviews"), query: filter.values()})
}

// Summary counts the open items that match a filter, which must have no Status, Limit or Cursor.
func (r Reviews) Summary(ctx context.Context, filter ReviewQuery) (api.ReviewSummary, error) {
	q := request{method: "GET", anyNode: true, path: path("reviews", "summary"), query: filter.values()}
	return fetch[api.ReviewSummary](ctx, r.c, q)
}

// Values returns all values of an item but the current one, latest first.
func (r Reviews) Values(ctx context.Context, id string) (values []api.ReviewValue, err error) {
	for q := (url.Values{"limit": {"1000"}}); ; {
		page, err := fetch[api.ReviewValueList](ctx, r.c, request{method: "GET", path: path("reviews", id, "values"), query: q})
		if values = append(values, page.Items...); page.Next == "" || err != nil {
			return values, err
		}
		q.Set("cursor", page.Next)
	}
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
	body := api.ResolveRequest{Action: "apply", Fields: fields}
	return r.c.sendMutation(ctx, request{method: "POST", path: path("reviews", id, "resolve"), query: w.query(), body: body})
}

// UseValue closes a review item by restoring one of its [Reviews.Values], given by ID.
func (r Reviews) UseValue(ctx context.Context, id, value string, w Wait) (MutationResult, error) {
	body := api.ResolveRequest{Action: "use_other", Value: value}
	return r.c.sendMutation(ctx, request{method: "POST", path: path("reviews", id, "resolve"), query: w.query(), body: body})
}

// A ReviewChoice says how a bulk decision closes items. Set either Use or Dismiss.
type ReviewChoice struct {
	Use       string // the site whose values win, or [api.HeadOffice]
	Dismiss   bool   // change no record
	Overwrite bool   // also replace values that were edited again after their conflict
}

// Preview shows what a bulk decision would do to all open items that match a filter, which must have no Status, Limit
// or Cursor.
func (r Reviews) Preview(ctx context.Context, filter ReviewQuery, choice ReviewChoice) (api.ReviewPreview, error) {
	q := filter.values()
	setParam(q, "use", choice.Use)
	q.Set("dismiss", strconv.FormatBool(choice.Dismiss))
	q.Set("overwrite", strconv.FormatBool(choice.Overwrite))
	return fetch[api.ReviewPreview](ctx, r.c, request{method: "GET", path: path("reviews", "preview"), query: q})
}

// Decide applies a preview, except to items that have changed since. After an error, call it again to continue.
func (r Reviews) Decide(ctx context.Context, preview api.ReviewPreview) (api.ReviewDecisionResult, error) {
	out := api.ReviewDecisionResult{Skipped: []api.ReviewEffect{}}
	for tokens := range slices.Chunk(preview.Tokens, api.MaxDecisionItems) {
		body := api.ReviewDecisionRequest{Decision: preview.Decision, Tokens: tokens}
		part, err := fetch[api.ReviewDecisionResult](ctx, r.c, request{method: "POST", path: path("reviews", "decisions"), body: body})
		if err != nil {
			return out, err
		}
		out.Done, out.Skipped = out.Done+part.Done, append(out.Skipped, part.Skipped...)
	}
	return out, nil
}

// Decisions returns the latest 20 bulk decisions, newest first.
func (r Reviews) Decisions(ctx context.Context) ([]api.ReviewDecision, error) {
	list, err := fetch[api.Items[api.ReviewDecision]](ctx, r.c, request{method: "GET", path: path("reviews", "decisions")})
	return list.Items, err
}

// Undo reverts a bulk decision and reopens its items, except where a record has changed since. After an error, call it
// again to continue.
func (r Reviews) Undo(ctx context.Context, decision string) (api.ReviewDecisionResult, error) {
	out := api.ReviewDecisionResult{Skipped: []api.ReviewEffect{}}
	q := request{method: "POST", path: path("reviews", "decisions", decision, "undo"), query: url.Values{}}
	for {
		part, err := fetch[api.ReviewDecisionResult](ctx, r.c, q)
		out.Done, out.Skipped = out.Done+part.Done, append(out.Skipped, part.Skipped...)
		if part.Next == "" || err != nil {
			return out, err
		}
		q.query.Set("cursor", part.Next)
	}
}
