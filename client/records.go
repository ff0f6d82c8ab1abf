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

// setParam sets a query parameter unless value is empty.
func setParam(q url.Values, name, value string) {
	if value != "" {
		q.Set(name, value)
	}
}

func setLimit(q url.Values, limit int) {
	if limit > 0 {
		q.Set("limit", strconv.Itoa(limit))
	}
}

// Get returns one record and the freshness of the read.
func (c *Client) Get(ctx context.Context, entity, id string, opts ReadOptions) (api.Record, crm.Freshness, error) {
	var rec api.Record
	h, err := c.do(ctx, request{method: "GET", anyNode: true, path: path(entity, id), query: opts.query(), header: opts.header()}, &rec)
	return rec, parseFreshness(h), err
}

// Lookup returns the one record whose field has the value. The unique value of a merged record finds the
// survivor. The error has crm.CodeNotFound if no record matches, and crm.CodeInvalid if several do.
func (c *Client) Lookup(ctx context.Context, entity, field, value string) (api.Record, error) {
	var rec api.Record
	params := url.Values{"entity": {entity}, "field": {field}, "value": {value}}
	_, err := c.do(ctx, request{method: "GET", anyNode: true, path: path("lookup"), query: params}, &rec)
	return rec, err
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

// Page returns one page of a list and the freshness of the read.
func (c *Client) Page(ctx context.Context, entity string, q Query) (api.RecordList, crm.Freshness, error) {
	values := q.query()
	setParam(values, "view", q.View)
	setParam(values, "filter", q.Filter)
	setParam(values, "sort", q.Sort)
	setParam(values, "cursor", q.Cursor)
	setLimit(values, q.Limit)
	var out api.RecordList
	h, err := c.do(ctx, request{method: "GET", anyNode: true, path: path(entity), query: values, header: q.header()}, &out)
	return out, parseFreshness(h), err
}

// List iterates over all pages of a list. It stops at the first error.
func (c *Client) List(ctx context.Context, entity string, q Query) iter.Seq2[api.Record, error] {
	return func(yield func(api.Record, error) bool) {
		for {
			p, _, err := c.Page(ctx, entity, q)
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

// Wait is how long an edit waits for the masters' decision. 0 does not wait.
type Wait time.Duration

func (w Wait) query() url.Values {
	if w == 0 {
		return nil
	}
	return url.Values{"wait": {"committed"}, "timeout": {time.Duration(w).String()}}
}

// An EditResult is the response to an edit of one record.
type EditResult struct {
	api.WriteResult
	Item         *api.Record      // nil if the record is deleted or not held by the node
	SessionToken crm.SessionToken // a session read with this token sees the edit
}

// Create creates a record. fields may include its "id".
func (c *Client) Create(ctx context.Context, entity string, fields api.Fields, w Wait) (EditResult, error) {
	if err := fields.Validate(); err != nil {
		return EditResult{}, err
	}
	return c.edit(ctx, request{method: "POST", path: path(entity), query: w.query(), body: fields})
}

// Patch updates fields of a record. etag is the record version that the author saw, at this node or
// another. "" means the current version at this node.
func (c *Client) Patch(ctx context.Context, entity, id, etag string, fields api.Fields, w Wait) (EditResult, error) {
	if err := fields.Validate(); err != nil {
		return EditResult{}, err
	}
	return c.edit(ctx, request{method: "PATCH", path: path(entity, id), query: w.query(), header: ifMatch(etag), body: fields})
}

// Delete deletes a record; see Patch for etag.
func (c *Client) Delete(ctx context.Context, entity, id, etag string, w Wait) (EditResult, error) {
	return c.edit(ctx, request{method: "DELETE", path: path(entity, id), query: w.query(), header: ifMatch(etag)})
}

// Restore restores a deleted record.
func (c *Client) Restore(ctx context.Context, entity, id string, w Wait) (EditResult, error) {
	return c.edit(ctx, request{method: "POST", path: path(entity, id, "restore"), query: w.query()})
}

// Reveal returns the plaintext of an encrypted field, or "" if it has no value. The caller and the reason
// are recorded in the audit log.
func (c *Client) Reveal(ctx context.Context, entity, id, field, reason string) (string, error) {
	var out api.RevealResponse
	_, err := c.do(ctx, request{method: "POST", path: path(entity, id, "reveal"), body: map[string]string{"field": field, "reason": reason}}, &out)
	return out.Value, err
}

func ifMatch(etag string) http.Header {
	if etag == "" {
		return nil
	}
	return http.Header{"If-Match": {`"` + etag + `"`}}
}

func (c *Client) edit(ctx context.Context, q request) (EditResult, error) {
	var out EditResult
	q.anyNode, q.idempotent = true, true
	h, err := c.do(ctx, q, &out.WriteResult)
	if err != nil {
		return out, err
	}
	out.SessionToken = parseFreshness(h).SessionToken
	if len(out.Record) > 0 && string(out.Record) != "null" {
		out.Item = &api.Record{}
		err = json.Unmarshal(out.Record, out.Item)
	}
	return out, err
}

// A MutationResult is the response to an edit of several records.
type MutationResult struct {
	api.WriteResult
	Items        []*api.Record    // the mutation's records in order; nil for those that are deleted or not held by the node
	SessionToken crm.SessionToken // a session read with this token sees the edit
}

// Mutate edits any number of records atomically.
func (c *Client) Mutate(ctx context.Context, m api.MutationRequest, w Wait) (MutationResult, error) {
	return c.sendMutation(ctx, request{method: "POST", path: path("mutations"), query: w.query(), body: mutationBody(m)})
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

func (c *Client) sendMutation(ctx context.Context, q request) (MutationResult, error) {
	var out MutationResult
	q.anyNode, q.idempotent = true, true
	h, err := c.do(ctx, q, &out.WriteResult)
	if err != nil {
		return out, err
	}
	out.SessionToken = parseFreshness(h).SessionToken
	for _, raw := range out.Records {
		var rec *api.Record
		if err := json.Unmarshal(raw, &rec); err != nil {
			return out, err
		}
		out.Items = append(out.Items, rec)
	}
	return out, nil
}

// Search returns the records that match text. Each word of text is matched as a prefix.
func (c *Client) Search(ctx context.Context, text string, entities []string, limit int) ([]api.SearchHit, error) {
	q := url.Values{"q": {text}}
	setParam(q, "entity", strings.Join(entities, ","))
	setLimit(q, limit)
	return getItems[api.SearchHit](ctx, c, request{method: "GET", anyNode: true, path: path("search"), query: q})
}

// Agenda returns the items due for a user or queue within a number of days. Empty strings select everyone,
// and 0 days means a week.
func (c *Client) Agenda(ctx context.Context, user, queue string, days int) ([]api.AgendaItem, error) {
	q := url.Values{}
	setParam(q, "user", user)
	setParam(q, "queue", queue)
	if days > 0 {
		q.Set("days", strconv.Itoa(days))
	}
	return getItems[api.AgendaItem](ctx, c, request{method: "GET", anyNode: true, path: path("agenda"), query: q})
}

// getItems sends a request whose response is a list without pagination.
func getItems[T any](ctx context.Context, c *Client, q request) ([]T, error) {
	var out api.Items[T]
	_, err := c.do(ctx, q, &out)
	return out.Items, err
}

// Report runs a report and returns its result and the freshness of the read.
func (c *Client) Report(ctx context.Context, query api.ReportQuery) (api.ReportResult, crm.Freshness, error) {
	var out api.ReportResult
	params, header := reportParams(query), ReadOptions{Consistency: query.Consistency}.header()
	h, err := c.do(ctx, request{method: "GET", anyNode: true, path: path("reports"), query: params, header: header}, &out)
	return out, parseFreshness(h), err
}

// An Export specifies the records and the format of an export.
type Export struct {
	Query
	Format string // csv, xlsx, parquet, jsonl, vcard, vcard3 or ical; "" is csv
	Raw    bool   // CSV only: do not escape text that a spreadsheet would treat as a formula
	Reason string // the reason for including encrypted fields; "" omits them
}

// Export streams records of an entity to w.
func (c *Client) Export(ctx context.Context, entity string, x Export, w io.Writer) error {
	if entity == "" {
		return &crm.Error{Code: crm.CodeInvalid, Op: "export", Message: "name the entity to export"}
	}
	q := x.query()
	setParam(q, "entity", entity)
	setParam(q, "filter", x.Filter)
	setParam(q, "sort", x.Sort)
	setParam(q, "format", x.Format)
	if x.Raw {
		q.Set("raw", "true")
	}
	trailer, err := c.export(ctx, request{anyNode: true, query: q, header: x.header()}, x.Reason, w)
	if n := trailer.Get(api.HeaderUnreadable); n != "" {
		message := "the file is complete, but " + n + " encrypted values could not be decrypted " +
			"and appear as " + api.UnreadableCell + "; enter them again"
		return &crm.Error{Code: api.CodeUnreadable, Op: "export", Item: entity, Message: message}
	}
	return err
}

// ArchiveOptions select the content of a complete archive.
type ArchiveOptions struct {
	Territory string // a code; "" for all
	Reason    string // the reason for including encrypted fields; "" omits them
}

// ExportAll streams the complete archive, a ZIP file, to w. It needs an administrator and a master. It returns sentences
// that say what the archive lacks.
func (c *Client) ExportAll(ctx context.Context, o ArchiveOptions, w io.Writer) (leftOut []string, err error) {
	q := url.Values{}
	setParam(q, "territory", o.Territory)
	trailer, err := c.export(ctx, request{query: q}, o.Reason, w)
	return trailer.Values(api.HeaderLeftOut), err
}

func (c *Client) export(ctx context.Context, q request, reason string, w io.Writer) (trailer http.Header, err error) {
	if q.method, q.path = "GET", path("export"); reason != "" {
		q.query.Set("reveal", "true")
		if q.header = q.header.Clone(); q.header == nil {
			q.header = http.Header{}
		}
		q.header.Set(api.HeaderReason, reason)
	}
	resp, err := c.withoutTimeout().open(ctx, q)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if _, err := io.Copy(w, resp.Body); err != nil {
		code := crm.CodeUnavailable
		if _, schemaErr := c.Schema(ctx); crm.CodeOf(schemaErr) == crm.CodeUnauthorized || crm.CodeOf(schemaErr) == crm.CodeForbidden {
			code, err = crm.CodeOf(schemaErr), schemaErr // a second request shows that the caller lost access during the export
		}
		return nil, &crm.Error{Code: code, Op: "export", Item: c.BaseURL, Message: "the download was interrupted, so the file is incomplete", Err: err}
	}
	return resp.Trailer, nil
}
