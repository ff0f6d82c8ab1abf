package client

import (
	"context"
	"encoding/json"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// An Asked says how a read is to be answered.
type Asked struct {
	Demand crm.Demand // zero: local
	Fields []string   // none: all that have a value
	Expand []string   // links shown with a title; "*" is all
}

func (a Asked) query() url.Values {
	q := url.Values{}
	set(q, "fields", strings.Join(a.Fields, ","))
	set(q, "expand", strings.Join(a.Expand, ","))
	return q
}

func (a Asked) header() http.Header {
	h := http.Header{}
	api.SetDemand(h, a.Demand)
	return h
}

// set leaves out what is empty.
func set(q url.Values, name, value string) {
	if value != "" {
		q.Set(name, value)
	}
}

func setLimit(q url.Values, limit int) {
	if limit > 0 {
		q.Set("limit", strconv.Itoa(limit))
	}
}

// Get returns one record and what it was read from.
func (c *Client) Get(ctx context.Context, entity, id string, a Asked) (api.Item, crm.Freshness, error) {
	var it api.Item
	h, err := c.do(ctx, request{method: "GET", anywhere: true, path: path(entity, id), query: a.query(), header: a.header()}, &it)
	return it, parseFreshness(h), err
}

// A Query says which records a list holds.
type Query struct {
	Asked
	View   string // name or id of a saved view, which the rest narrows or overrules; "": none
	Filter string
	Sort   string
	Limit  int    // records a page; 0: the server's default
	Cursor string // Next of the page before
}

// Page returns one page of a list and what it was read from.
func (c *Client) Page(ctx context.Context, entity string, q Query) (api.Page, crm.Freshness, error) {
	values := q.query()
	set(values, "view", q.View)
	set(values, "filter", q.Filter)
	set(values, "sort", q.Sort)
	set(values, "cursor", q.Cursor)
	setLimit(values, q.Limit)
	var out api.Page
	h, err := c.do(ctx, request{method: "GET", anywhere: true, path: path(entity), query: values, header: q.header()}, &out)
	return out, parseFreshness(h), err
}

// List yields all records of a list, page after page, until an error.
func (c *Client) List(ctx context.Context, entity string, q Query) iter.Seq2[api.Item, error] {
	return func(yield func(api.Item, error) bool) {
		for {
			p, _, err := c.Page(ctx, entity, q)
			if err != nil {
				yield(api.Item{}, err)
				return
			}
			for _, it := range p.Items {
				if !yield(it, nil) {
					return
				}
			}
			if q.Cursor = p.Next; q.Cursor == "" {
				return
			}
		}
	}
}

// Wait is how long an edit waits for the master's decision; 0 is not at all.
type Wait time.Duration

func (w Wait) query() url.Values {
	if w == 0 {
		return nil
	}
	return url.Values{"wait": {"decided"}, "timeout": {time.Duration(w).String()}}
}

// Edited is the answer to an edit of one record.
type Edited struct {
	api.Written
	Item *api.Item // nil if the record is deleted or not held by the node
	Mark crm.Mark  // a session read with it sees the edit
}

// Create makes a record; fields may hold its "id".
func (c *Client) Create(ctx context.Context, entity string, fields api.Fields, w Wait) (Edited, error) {
	if err := fields.Validate(); err != nil {
		return Edited{}, err
	}
	return c.edit(ctx, request{method: "POST", path: path(entity), query: w.query(), body: fields})
}

// Patch changes fields of a record. Token is what its author had seen, at this
// node or another; "" is what this node shows now.
func (c *Client) Patch(ctx context.Context, entity, id, token string, fields api.Fields, w Wait) (Edited, error) {
	if err := fields.Validate(); err != nil {
		return Edited{}, err
	}
	return c.edit(ctx, request{method: "PATCH", path: path(entity, id), query: w.query(), header: seen(token), body: fields})
}

// Delete deletes a record; see Patch for token.
func (c *Client) Delete(ctx context.Context, entity, id, token string, w Wait) (Edited, error) {
	return c.edit(ctx, request{method: "DELETE", path: path(entity, id), query: w.query(), header: seen(token)})
}

// Restore brings a deleted record back.
func (c *Client) Restore(ctx context.Context, entity, id string, w Wait) (Edited, error) {
	return c.edit(ctx, request{method: "POST", path: path(entity, id, "restore"), query: w.query()})
}

// Reveal returns what is sealed in a field of a record, "" if that has no value. It is on record who
// has seen it, and why.
func (c *Client) Reveal(ctx context.Context, entity, id, field, reason string) (string, error) {
	var out api.Revealed
	_, err := c.do(ctx, request{method: "POST", path: path(entity, id, "reveal"), body: map[string]string{"field": field, "reason": reason}}, &out)
	return out.Value, err
}

func seen(token string) http.Header {
	if token == "" {
		return nil
	}
	return http.Header{"If-Match": {`"` + token + `"`}}
}

func (c *Client) edit(ctx context.Context, q request) (Edited, error) {
	var out Edited
	q.anywhere, q.idempotent = true, true
	h, err := c.do(ctx, q, &out.Written)
	if err != nil {
		return out, err
	}
	out.Mark = parseFreshness(h).Mark
	if len(out.Record) > 0 && string(out.Record) != "null" {
		out.Item = &api.Item{}
		err = json.Unmarshal(out.Record, out.Item)
	}
	return out, err
}

// Mutated is the answer to an edit of many records.
type Mutated struct {
	api.Written
	Items []*api.Item // of the records of the mutation in its order; nil where deleted or not held
	Mark  crm.Mark    // a session read with it sees the edit
}

// Mutate makes an edit of any number of records, all or nothing.
func (c *Client) Mutate(ctx context.Context, m api.MutationText, w Wait) (Mutated, error) {
	return c.mutated(ctx, request{method: "POST", path: path("mutations"), query: w.query(), body: mutationBody(m)})
}

// mutationBody leaves out what is empty, which the server would refuse to read.
func mutationBody(m api.MutationText) any {
	ops := []map[string]any{}
	for _, op := range m.Ops {
		body := map[string]any{"op": op.Op, "entity": op.Entity}
		for name, value := range map[string]string{"record": op.Record, "seen": op.Seen, "into": op.Into} {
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

func (c *Client) mutated(ctx context.Context, q request) (Mutated, error) {
	var out Mutated
	q.anywhere, q.idempotent = true, true
	h, err := c.do(ctx, q, &out.Written)
	if err != nil {
		return out, err
	}
	out.Mark = parseFreshness(h).Mark
	for _, raw := range out.Records {
		var it *api.Item
		if err := json.Unmarshal(raw, &it); err != nil {
			return out, err
		}
		out.Items = append(out.Items, it)
	}
	return out, nil
}

// Search returns the records that have words beginning like those of text.
func (c *Client) Search(ctx context.Context, text string, entities []string, limit int) ([]api.Hit, error) {
	q := url.Values{"q": {text}}
	set(q, "entity", strings.Join(entities, ","))
	setLimit(q, limit)
	return items[api.Hit](ctx, c, request{method: "GET", anywhere: true, path: path("search"), query: q})
}

// Agenda returns what is to be done by a user or a queue within so many days; empty
// texts stand for everybody and 0 for a week.
func (c *Client) Agenda(ctx context.Context, user, queue string, days int) ([]api.Duty, error) {
	q := url.Values{}
	set(q, "user", user)
	set(q, "queue", queue)
	if days > 0 {
		q.Set("days", strconv.Itoa(days))
	}
	return items[api.Duty](ctx, c, request{method: "GET", anywhere: true, path: path("agenda"), query: q})
}

// items calls for an answer that is a list without pages.
func items[T any](ctx context.Context, c *Client, q request) ([]T, error) {
	var out api.Items[T]
	_, err := c.do(ctx, q, &out)
	return out.Items, err
}

// Report runs a report and says what it was read from.
func (c *Client) Report(ctx context.Context, s api.Summary) (api.ReportText, crm.Freshness, error) {
	var out api.ReportText
	h, err := c.do(ctx, request{method: "GET", anywhere: true, path: path("reports"), query: summaryQuery(s), header: Asked{Demand: s.Demand}.header()}, &out)
	return out, parseFreshness(h), err
}

// An Export says what is to be written into a file.
type Export struct {
	Query
	Format string // csv, xlsx, jsonl, vcard, vcard3 or ical; "" is csv
	Raw    bool   // of CSV: texts that a spreadsheet would take for formulas go as they are
	Zone   string // of a calendar
	Reason string // why what is sealed has to be in it; "": it is left out
}

// Export writes records of an entity into w as they come.
func (c *Client) Export(ctx context.Context, entity string, x Export, w io.Writer) error {
	q := x.query()
	set(q, "entity", entity)
	set(q, "filter", x.Filter)
	set(q, "sort", x.Sort)
	set(q, "format", x.Format)
	set(q, "zone", x.Zone)
	if x.Raw {
		q.Set("raw", "true")
	}
	header := x.header()
	if x.Reason != "" {
		q.Set("reveal", "true")
		header = header.Clone()
		if header == nil {
			header = http.Header{}
		}
		header.Set(api.HeaderReason, x.Reason)
	}
	resp, err := c.patient().open(ctx, request{method: "GET", anywhere: true, path: path("export"), query: q, header: header})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if _, err := io.Copy(w, resp.Body); err != nil {
		code := crm.CodeUnavailable
		if _, why := c.Schema(ctx); crm.CodeOf(why) == crm.CodeUnauthorized || crm.CodeOf(why) == crm.CodeForbidden {
			code, err = crm.CodeOf(why), why // the right was taken away meanwhile
		}
		return &crm.Error{Code: code, Op: "export", Item: c.BaseURL, Message: "the file broke off, and is not whole", Err: err}
	}
	if n := resp.Trailer.Get(api.HeaderUnreadable); n != "" {
		return &crm.Error{Code: api.CodeUnreadable, Op: "export", Item: entity, Message: "the file is whole but for " + n + " sealed values that cannot be read: their cells say " + api.UnreadableCell + ". Enter them again"}
	}
	return nil
}
