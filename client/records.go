package client

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Records reads and edits the records of any entity.
type Records struct{ c *Client }

// ErrReload ends a change stream that has missed changes. The caller must reload its data.
var ErrReload = errors.New("changes were missed; reload the data")

// ReadOptions sets the consistency and the fields of a read.
type ReadOptions struct {
	Consistency crm.Consistency // the zero value is a local read
	Fields      []string        // empty selects all fields that have a value
	Expand      []string        // link fields to return with the title of the linked record; "*" is all
}

func (opts ReadOptions) query() url.Values {
	q := url.Values{}
	setParam(q, "fields", strings.Join(opts.Fields, ","))
	setParam(q, "expand", strings.Join(opts.Expand, ","))
	return q
}

func (opts ReadOptions) header() http.Header {
	h := http.Header{}
	api.SetConsistency(h, opts.Consistency)
	return h
}

// A Query selects the records of a list.
type Query struct {
	ReadOptions
	View   string // name or id of a saved view, which the other fields narrow or override; optional
	Filter string
	Sort   string
	Limit  int    // records per page; 0 is the server's default
	Cursor string // Next of the previous page
}

// Get returns one record and the freshness of the read.
func (r Records) Get(ctx context.Context, entity, id string, opts ReadOptions) (api.Record, crm.Freshness, error) {
	var rec api.Record
	q := request{method: "GET", anyNode: true, path: path(entity, id), query: opts.query(), header: opts.header()}
	h, err := r.c.do(ctx, q, &rec)
	return rec, parseFreshness(h), err
}

// Lookup returns the one record whose field has the value. The unique value of a merged record finds the
// survivor. The error has crm.CodeNotFound if no record matches, and crm.CodeInvalid if several do.
func (r Records) Lookup(ctx context.Context, entity, field, value string) (api.Record, error) {
	params := url.Values{"entity": {entity}, "field": {field}, "value": {value}}
	return fetch[api.Record](ctx, r.c, request{method: "GET", anyNode: true, path: path("lookup"), query: params})
}

// Page returns one page of a list and the freshness of the read.
func (r Records) Page(ctx context.Context, entity string, q Query) (api.RecordList, crm.Freshness, error) {
	values := q.query()
	setParam(values, "view", q.View)
	setParam(values, "filter", q.Filter)
	setParam(values, "sort", q.Sort)
	setParam(values, "cursor", q.Cursor)
	setLimit(values, q.Limit)
	var out api.RecordList
	h, err := r.c.do(ctx, request{method: "GET", anyNode: true, path: path(entity), query: values, header: q.header()}, &out)
	return out, parseFreshness(h), err
}

// List iterates over all pages of a list. It stops at the first error.
func (r Records) List(ctx context.Context, entity string, q Query) iter.Seq2[api.Record, error] {
	return func(yield func(api.Record, error) bool) {
		for {
			p, _, err := r.Page(ctx, entity, q)
			if err != nil {
				yield(api.Record{}, err)
				return
			}
			for _, rec := range p.Items {
				if !yield(rec, nil) {
					return
				}
			}
			if q.Cursor = p.Next; q.Cursor == "" {
				return
			}
		}
	}
}

// Create creates a record. fields may include its "id".
func (r Records) Create(ctx context.Context, entity string, fields api.Fields, w Wait) (EditResult, error) {
	if err := fields.Validate(); err != nil {
		return EditResult{}, err
	}
	return r.c.edit(ctx, request{method: "POST", path: path(entity), query: w.query(), body: fields})
}

// Patch updates fields of a record. etag is the record version that the author saw, at this node or
// another. "" means the current version at this node.
func (r Records) Patch(ctx context.Context, entity, id, etag string, fields api.Fields, w Wait) (EditResult, error) {
	if err := fields.Validate(); err != nil {
		return EditResult{}, err
	}
	q := request{method: "PATCH", path: path(entity, id), query: w.query(), header: ifMatch(etag), body: fields}
	return r.c.edit(ctx, q)
}

// Delete deletes a record; see Patch for etag.
func (r Records) Delete(ctx context.Context, entity, id, etag string, w Wait) (EditResult, error) {
	return r.c.edit(ctx, request{method: "DELETE", path: path(entity, id), query: w.query(), header: ifMatch(etag)})
}

// Restore restores a deleted record.
func (r Records) Restore(ctx context.Context, entity, id string, w Wait) (EditResult, error) {
	return r.c.edit(ctx, request{method: "POST", path: path(entity, id, "restore"), query: w.query()})
}

// Reveal returns the plaintext of an encrypted field, or "" if it has no value. The caller and the reason
// are recorded in the audit log.
func (r Records) Reveal(ctx context.Context, entity, id, field, reason string) (string, error) {
	var out api.RevealResponse
	q := request{method: "POST", path: path(entity, id, "reveal"), body: map[string]string{"field": field, "reason": reason}}
	_, err := r.c.do(ctx, q, &out)
	return out.Value, err
}

// Mutate edits any number of records atomically.
func (r Records) Mutate(ctx context.Context, m api.MutationRequest, w Wait) (MutationResult, error) {
	return r.c.sendMutation(ctx, request{method: "POST", path: path("mutations"), query: w.query(), body: mutationBody(m)})
}

// Undo reverts an edit. The result lists the values that it skipped because they have changed since.
func (r Records) Undo(ctx context.Context, req api.UndoRequest, w Wait) (api.UndoResult, error) {
	q := request{method: "POST", idempotent: true, path: path("undo"), query: w.query(), body: req}
	return fetch[api.UndoResult](ctx, r.c, q)
}

// History returns the part of a record's change history that the node has.
func (r Records) History(ctx context.Context, entity, id string) (api.RecordHistory, error) {
	return fetch[api.RecordHistory](ctx, r.c, request{method: "GET", path: path(entity, id, "history")})
}

// Search returns the records that match text. Each word of text is matched as a prefix.
func (r Records) Search(ctx context.Context, text string, entities []string, limit int) ([]api.SearchHit, error) {
	q := url.Values{"q": {text}}
	setParam(q, "entity", strings.Join(entities, ","))
	setLimit(q, limit)
	return getItems[api.SearchHit](ctx, r.c, request{method: "GET", anyNode: true, path: path("search"), query: q})
}

// Agenda returns the items due for a user or queue within a number of days. Empty strings select everyone,
// and 0 days means a week.
func (r Records) Agenda(ctx context.Context, user, queue string, days int) ([]api.AgendaItem, error) {
	q := url.Values{}
	setParam(q, "user", user)
	setParam(q, "queue", queue)
	if days > 0 {
		q.Set("days", strconv.Itoa(days))
	}
	return getItems[api.AgendaItem](ctx, r.c, request{method: "GET", anyNode: true, path: path("agenda"), query: q})
}

// Tags returns the values used in a multi-value field of an entity, with their counts. field defaults to "tags".
func (r Records) Tags(ctx context.Context, entity, field string) (api.TagCounts, error) {
	q := url.Values{"entity": {entity}}
	setParam(q, "field", field)
	return fetch[api.TagCounts](ctx, r.c, request{method: "GET", path: path("tags"), query: q})
}

// Watch streams future changes to the given entities, or to all entities if none is given. It ends when
// ctx is done, when the connection is lost, or with [ErrReload].
func (r Records) Watch(ctx context.Context, entities ...string) iter.Seq2[api.ChangeEvent, error] {
	return func(yield func(api.ChangeEvent, error) bool) {
		q := url.Values{}
		setParam(q, "entity", strings.Join(entities, ","))
		resp, err := r.c.open(ctx, request{method: "GET", path: path("changes"), query: q})
		if err != nil {
			yield(api.ChangeEvent{}, err)
			return
		}
		defer resp.Body.Close()
		lines := bufio.NewScanner(resp.Body)
		for name := ""; lines.Scan(); {
			if event, ok := strings.CutPrefix(lines.Text(), "event: "); ok {
				name = event
			}
			data, ok := strings.CutPrefix(lines.Text(), "data: ")
			if !ok || name != "change" && name != "reload" {
				continue
			}
			ev, err := parseChangeEvent(name, data)
			if !yield(ev, err) || err != nil {
				return
			}
		}
		if ctx.Err() == nil {
			yield(api.ChangeEvent{}, &crm.Error{
				Code:    crm.CodeUnavailable,
				Op:      "watch changes",
				Item:    r.c.BaseURL,
				Message: "the node ended the stream",
				Err:     lines.Err(),
			})
		}
	}
}

func parseChangeEvent(event, data string) (api.ChangeEvent, error) {
	var ev api.ChangeEvent
	if event == "reload" {
		return ev, ErrReload
	}
	return ev, json.Unmarshal([]byte(data), &ev)
}

func ifMatch(etag string) http.Header {
	if etag == "" {
		return nil
	}
	return http.Header{"If-Match": {`"` + etag + `"`}}
}

// mutationBody returns m as a JSON request body without empty members, which the server would reject.
func mutationBody(m api.MutationRequest) any {
	ops := []map[string]any{}
	for _, op := range m.Ops {
		body := map[string]any{"op": op.Op, "entity": op.Entity}
		for name, value := range map[string]string{"record": op.Record, "etag": op.ETag, "into": op.Into} {
			if value != "" {
				body[name] = value
			}
		}
		if op.Fields != nil {
			body["fields"] = op.Fields
		}
		if op.From != nil {
			body["from"] = op.From
		}
		ops = append(ops, body)
	}
	body := map[string]any{"intent": m.Intent, "ops": ops}
	if len(m.Guards) > 0 {
		body["guards"] = m.Guards
	}
	return body
}
