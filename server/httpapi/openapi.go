package httpapi

import (
	"cmp"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// The OpenAPI 3.1 document is generated from the routes: huma derives the schemas from their Go types. A
// route with {entity} in its path appears once for each entity of the live schema.

var fixedTags = []*huma.Tag{
	{Name: "records", Description: "Operations across entities"},
	{Name: "sales", Description: "Customers, leads and sales documents"},
	{Name: "documents", Description: "PDFs of sales documents, letters, faxes and templates"},
	{Name: "reports", Description: "Reports and dashboards"},
	{Name: "analytics", Description: "Segments, suggestions, scores, forecasts and the models behind them"},
	{Name: "jobs", Description: "Imports and other long-running jobs"},
	{Name: "campaigns", Description: "Email to a segment of contacts or leads. Campaigns and their members are records."},
	{Name: "workflows", Description: "Steps that run when a record changes, a time comes or a user presses a button. Only masters manage them."},
	{Name: "plugins", Description: "WebAssembly plug-ins, with their record actions and panels. Only masters change them."},
	{Name: "email", Description: "Sent and received email, and the mailboxes that it comes from."},
	{Name: "company", Description: "The company's name, regional settings and mail server."},
	{Name: "inbound", Description: "Phone lines, calls, web forms, and the input that channels have refused."},
	{Name: "webhooks", Description: "Signed requests to other systems for committed changes. Only masters serve these routes."},
	{Name: "mirror", Description: "A copy of the records in PostgreSQL, for BI tools. Only masters serve these routes."},
	{Name: "access", Description: "Sessions, credentials and tokens"},
	{Name: "portal", Description: "The customer portal"},
	{Name: "privacy", Description: "Data protection and the audit log"},
	{Name: "nodes", Description: "This node and the others"},
	{Name: "masters", Description: "Raft, upgrades and backups"},
	{Name: "placement", Description: "Plans and rollouts"},
	{Name: "wan", Description: "Round-trip times between locations"},
}

// openAPI returns the OpenAPI document for a schema.
func (s *Server) openAPI(schema *crm.Schema) any {
	d := newOpenAPIBuilder()
	var perEntity []route
	for _, r := range slices.Concat(s.routes(), s.portalOnlyRoutes()) {
		switch {
		case strings.Contains(r.path, "{entity}"):
			perEntity = append(perEntity, r)
			d.operation(&r) // registers its types, even if there is no entity
		case r.id != "":
			d.add(r.method, r.prefix+r.path, d.operation(&r))
		}
	}
	d.finishTypes()
	doc := d.document()
	for _, e := range schema.Entities {
		if !e.Retired {
			doc.Tags = append(doc.Tags, &huma.Tag{Name: entityTag(e), Description: e.Plural})
			d.addEntity(e, perEntity)
		}
	}
	if schema.Version > 0 { // custom entities and fields change the document
		doc.Info.Version += "+schema." + strconv.FormatUint(uint64(schema.Version), 10)
	}
	return doc
}

type openAPIBuilder struct {
	types huma.Registry
	paths map[string]*huma.PathItem
}

func newOpenAPIBuilder() openAPIBuilder {
	return openAPIBuilder{newRegistry(), map[string]*huma.PathItem{}}
}

// document returns a document that shares the builder's paths and types.
func (d openAPIBuilder) document() *huma.OpenAPI {
	problem := &huma.Response{
		Description: "An error (RFC 9457)",
		Content:     content("application/problem+json", ref("Problem")),
	}
	return &huma.OpenAPI{
		OpenAPI: "3.1.0",
		Info: &huma.Info{Title: "Tradepost", Version: api.Version,
			Description: "The API of one node. Records replicate between nodes automatically, and every response reports how fresh its data is."},
		Servers:  []*huma.Server{{URL: "/"}},
		Security: []map[string][]string{{"bearer": {}}},
		Tags:     slices.Clone(fixedTags),
		Paths:    d.paths,
		Components: &huma.Components{Schemas: d.types, Parameters: sharedParams, Headers: freshnessHeaders,
			Responses:       map[string]*huma.Response{"Problem": problem},
			SecuritySchemes: map[string]*huma.SecurityScheme{"bearer": {Type: "http", Scheme: "bearer"}}},
	}
}

// add adds an operation unless its method and path are already in use. A fixed path therefore takes
// precedence over an entity's path.
func (d openAPIBuilder) add(method, path string, op *huma.Operation) {
	if d.paths[path] == nil {
		d.paths[path] = new(huma.PathItem)
	}
	item := d.paths[path]
	slot := map[string]**huma.Operation{"GET": &item.Get, "POST": &item.Post, "PUT": &item.Put, "PATCH": &item.Patch, "DELETE": &item.Delete}[method]
	*slot = cmp.Or(*slot, op)
}

func (d openAPIBuilder) operation(r *route) *huma.Operation {
	op := &huma.Operation{OperationID: r.id, Summary: r.summary, Tags: []string{r.tag},
		Responses: map[string]*huma.Response{"default": {Ref: "#/components/responses/Problem"}}}
	switch r.allow {
	case anyone:
		op.Security = []map[string][]string{{}}
	case userManagers:
		op.Description = "Requires all permissions, or a site manager."
	case admins:
		op.Description = "Requires all permissions."
	}
	for _, p := range r.input.params {
		if p.name != "entity" || p.in != "path" {
			schema := huma.SchemaFromField(d.types, p.field, "")
			op.Parameters = append(op.Parameters, &huma.Param{In: p.in, Name: p.name, Required: p.required, Description: schema.Description, Schema: schema})
			schema.Description = ""
		}
	}
	addSharedParams := func(names ...string) {
		for _, name := range names {
			op.Parameters = append(op.Parameters, &huma.Param{Ref: "#/components/parameters/" + name})
		}
	}
	if r.has(idempotent) && api.TakesIdempotencyKey(r.method) {
		addSharedParams("IdempotencyKey")
	}
	if r.has(supportsWait) {
		addSharedParams("Wait", "Timeout")
	}
	if r.has(supportsWait) || r.queryKind != "" {
		addSharedParams("Consistency", "Session", "TimeZone")
	}
	switch body := r.input.bodyType; body {
	case nil:
	case readerType:
		op.RequestBody = &huma.RequestBody{Required: true, Content: content(r.input.bodyField.Tag.Get("contentType"), binary)}
	default:
		op.RequestBody = &huma.RequestBody{Required: true, Content: content(mediaJSON, d.types.Schema(body, true, ""))}
	}
	if r.has(supportsRanges) {
		op.Responses["416"] = &huma.Response{Description: "The range is outside the file", Content: content("text/plain", text)}
	}
	for _, status := range r.successStatuses() {
		op.Responses[strconv.Itoa(status)] = d.response(r, status)
	}
	return op
}

// successStatuses returns the HTTP statuses that the route may return on success.
func (r *route) successStatuses() []int {
	switch r.outputType {
	case reflect.TypeFor[app.Written]():
		if r.has(created) {
			return []int{http.StatusCreated, http.StatusAccepted}
		}
		if r.has(mayCreate) {
			return []int{http.StatusOK, http.StatusCreated, http.StatusAccepted}
		}
		return []int{http.StatusOK, http.StatusAccepted}
	case reflect.TypeFor[records.Upload]():
		return []int{http.StatusOK, http.StatusCreated}
	}
	if r.has(supportsRanges) {
		return []int{http.StatusOK, http.StatusPartialContent}
	}
	return []int{r.defaultStatus()}
}

func (d openAPIBuilder) response(r *route, status int) *huma.Response {
	out := &huma.Response{Description: http.StatusText(status)}
	isEdit := r.outputType == reflect.TypeFor[app.Written]()
	if isEdit && status == http.StatusAccepted {
		out.Description = "Saved at this node; the masters did not commit the edit within the timeout"
	}
	if isEdit || r.queryKind != "" {
		out.Headers = map[string]*huma.Param{}
		for name := range freshnessHeaders {
			out.Headers[name] = &huma.Param{Ref: "#/components/headers/" + name}
		}
	}
	switch {
	case r.mediaTypes != nil:
		out.Content = map[string]*huma.MediaType{}
		for _, media := range r.mediaTypes {
			out.Content[media] = &huma.MediaType{Schema: binary}
		}
	case r.outputType != reflect.TypeFor[app.None]():
		out.Content = content(mediaJSON, d.types.Schema(r.resultType(), true, ""))
	}
	return out
}

// resultType returns the type of the route's JSON response.
func (r *route) resultType() reflect.Type {
	if encoded, ok := reflect.Zero(r.outputType).Interface().(interface{ Type() reflect.Type }); ok {
		return encoded.Type()
	}
	return r.outputType
}

const mediaJSON = "application/json"

func content(media string, schema *huma.Schema) map[string]*huma.MediaType {
	return map[string]*huma.MediaType{media: {Schema: schema}}
}

var sharedParams = map[string]*huma.Param{
	"Wait": {In: "query", Name: "wait",
		Description: "committed: respond when the masters have accepted or rejected the edit",
		Schema:      &huma.Schema{Type: "string", Enum: []any{"committed"}}},
	"Timeout": {In: "query", Name: "timeout",
		Description: "How long to wait; 5s by default, at most 30s", Schema: text},
	"Consistency": {In: "header", Name: api.HeaderConsistency,
		Description: "local, session, bounded;max=5s or leader", Schema: text},
	"IdempotencyKey": {In: "header", Name: api.HeaderIdempotencyKey,
		Description: "A random string of up to 255 characters. " +
			"For 24 hours, a retry with the same key returns the first outcome and changes nothing",
		Schema: text},
	"Session": {In: "header", Name: api.HeaderSession,
		Description: "A session token; the data read is at least as recent as the token", Schema: text},
	"TimeZone": {In: "header", Name: api.HeaderTimeZone,
		Description: "IANA name of the time zone for dates; by default the user's, else the site's, else UTC", Schema: text},
}

var freshnessHeaders = map[string]*huma.Header{
	api.HeaderSessionToken: {Description: "Session token (timeline.rev.node.seq): the position of the state that was read", Schema: text},
	api.HeaderAsOf:         {Description: "When the masters were at that position", Schema: stringSchema("date-time")},
	api.HeaderStaleness:    {Description: "Seconds since then", Schema: &huma.Schema{Type: "number"}},
	api.HeaderPending:      {Description: "Number of this node's edits that the masters have not committed yet", Schema: &huma.Schema{Type: "integer"}},
	api.HeaderConnected:    {Description: "Whether this node is connected to a master", Schema: &huma.Schema{Type: "boolean"}},
}
