package mcpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"reflect"
	"strings"

	"github.com/google/jsonschema-go/jsonschema"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/app/sales"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// tools returns all tools. They take the entity as an argument, so custom entities need no tools of their own.
func tools(r *reports.Service) []*tool {
	return []*tool{
		newTool("list_entities", Point, read(listEntities), "List the entities (record types) that you may read, including custom ones."),
		newTool("describe_entity", Point, read(describeEntity), "List the fields of an entity, with their types, allowed values and link targets."),
		newTool("search", Query, read(search), "Find records by words or by phone number. Returns IDs and titles, best match first."),
		newTool("list_records", Query, read(listRecords), "List one page of the records of an entity. To count or sum records, use run_report."),
		newTool("get_record", Point, read(getRecord), "Get one record, with the titles of the records that it links to."),
		newTool("get_history", Query, read(getHistory), "List the latest changes of one record, newest first, with their authors."),
		newTool("get_overview", Query, read(getOverview), "Get an account or a contact with its related records, such as opportunities, orders and cases."),
		newTool("run_report", Report, runReport(r), "Group, count and sum the records of an entity. "+
			"Rows beyond the limit are left out, so sort by the measure that matters. "+
			"A result with coverage includes only some territories or owners: say which when you quote it. "+
			"If a column is overlapping, use the totals instead of adding up rows."),
		newTool("preview_change", Point, previewChange, "Check a new or changed record without saving it. "+
			"Returns the resulting records, or the error that saving would cause."),
		newTool("create_record", Point, createRecord, "Create one record and return its ID. Search first, to avoid a duplicate.").writes(false),
		newTool("update_record", Point, updateRecord, "Set fields of one record. Other fields keep their values.").writes(true),
	}
}

// read adapts a tool that runs in a single read transaction.
func read[In any](fn func(*app.Reader, In) (any, error)) func(context.Context, *app.Call, In) (any, error) {
	return func(ctx context.Context, c *app.Call, in In) (any, error) {
		return app.Query(ctx, c, func(rd *app.Reader) (any, error) { return fn(rd, in) })
	}
}

type entityArgs struct {
	Entity string `json:"entity" jsonschema:"Name of the entity, such as account"`
}

// entity returns the named entity. It refuses system entities, such as permissions, whatever the caller's roles.
func (a entityArgs) entity(rd *app.Reader) (*crm.Entity, error) {
	e, err := app.EntityOf(rd.Schema(), a.Entity)
	if err == nil && e.System {
		return nil, &crm.Error{Code: crm.CodeForbidden, Item: e.Name,
			Message: "system entities are not available through MCP; use an entity from list_entities"}
	}
	return e, err
}

type recordArgs struct {
	entityArgs
	ID string `json:"id" jsonschema:"ID of the record"`
}

func (a recordArgs) ref(rd *app.Reader) (app.Ref, error) {
	if _, err := a.entity(rd); err != nil {
		return app.Ref{}, err
	}
	id, err := app.ParseID("id", a.ID)
	return app.Ref{Entity: a.Entity, ID: id}, err
}

type limitArgs struct {
	Limit int `json:"limit,omitempty" jsonschema:"Maximum number of items in a list"`
}

func (a limitArgs) limit() int { return cmp.Or(a.Limit, defaultLimit) }

type projectionArgs struct {
	Fields []string `json:"fields,omitempty" jsonschema:"Fields to return; by default all that have a value"`
}

func (a projectionArgs) projection() records.Projection {
	if len(a.Fields) == 0 {
		return records.Projection{Expand: "*", Truncate: app.PreviewBytes}
	}
	return records.Projection{Fields: strings.Join(a.Fields, ","), Expand: "*"}
}

type selectionArgs struct {
	Filter string `json:"filter,omitempty" jsonschema:"Condition on the records, such as stage == \"won\" && amount >= 1000"`
	Sort   string `json:"sort,omitempty" jsonschema:"Fields or report columns to sort by, with a minus for descending order: -close_date,name"`
}

type entityDescription struct {
	Name   string            `json:"name"`
	Label  string            `json:"label"`
	Fields []api.FieldSchema `json:"fields,omitempty"`
}

func listEntities(rd *app.Reader, _ app.None) (any, error) {
	out := api.Items[entityDescription]{Items: []entityDescription{}}
	for _, name := range rd.Schema().EntityNames() {
		out.Items = append(out.Items, entityDescription{Name: name, Label: rd.Schema().Entity(name).Label})
	}
	return out, nil
}

func describeEntity(rd *app.Reader, in entityArgs) (any, error) {
	e, err := in.entity(rd)
	if err != nil {
		return nil, err
	}
	out := entityDescription{Name: e.Name, Label: e.Label}
	for _, f := range e.ActiveFields() {
		field := api.FieldSchema{ID: f.ID, Name: f.Name, Field: *f}
		field.KindName, field.Aliases = f.Kind.String(), nil // only imports accept aliases
		out.Fields = append(out.Fields, field)
	}
	return out, nil
}

type searchArgs struct {
	Query  string `json:"query" jsonschema:"Words or a phone number; at most 200 bytes"`
	Entity string `json:"entity,omitempty" jsonschema:"Entity to search; by default all"`
	limitArgs
}

func search(rd *app.Reader, in searchArgs) (any, error) {
	if in.Entity != "" {
		if _, err := (entityArgs{in.Entity}).entity(rd); err != nil {
			return nil, err
		}
	}
	return records.Search(rd, records.SearchInput{Text: in.Query, Entity: in.Entity, Limit: in.limit()})
}

type listArgs struct {
	entityArgs
	selectionArgs
	projectionArgs
	limitArgs
	Cursor string `json:"cursor,omitempty" jsonschema:"The next value of the previous page"`
}

func listRecords(rd *app.Reader, in listArgs) (any, error) {
	e, err := in.entity(rd)
	if err != nil {
		return nil, err
	}
	var refusal error
	_, err = rd.ParseFilter(e, in.Filter, func(f *crm.Field, _ *crm.Entity, _ string) func(crm.Value) bool {
		refusal = &crm.Error{Code: crm.CodeForbidden, Item: f.Name,
			Message: "encrypted fields cannot be searched through MCP, because a match discloses the value; " +
				"filter by another field"}
		return nil
	})
	if err = cmp.Or(refusal, err); err != nil {
		return nil, err
	}
	return records.List(rd, records.ListInput{Entity: in.Entity, Selection: records.Selection(in.selectionArgs),
		Paging: records.Paging{Limit: in.limit(), Cursor: in.Cursor}, Projection: in.projection()})
}

type getArgs struct {
	recordArgs
	projectionArgs
}

func getRecord(rd *app.Reader, in getArgs) (any, error) {
	ref, err := in.ref(rd)
	if err != nil {
		return nil, err
	}
	return records.Get(rd, records.GetInput{Ref: ref, Projection: in.projection()})
}

type relatedArgs struct {
	recordArgs
	limitArgs
}

func getHistory(rd *app.Reader, in relatedArgs) (any, error) {
	ref, err := in.ref(rd)
	if err != nil {
		return nil, err
	}
	history, err := records.History(rd, ref)
	total := len(history.Items)
	history.Items = history.Items[:min(total, in.limit())]
	return struct {
		api.RecordHistory
		Omitted int `json:"omitted,omitempty"`
	}{history, total - len(history.Items)}, err
}

func getOverview(rd *app.Reader, in relatedArgs) (any, error) {
	ref, err := in.ref(rd)
	if err != nil {
		return nil, err
	}
	if ref.Entity != "account" && ref.Entity != "contact" {
		return nil, app.Invalid("entity", "only an account or a contact has an overview; use get_record")
	}
	return sales.Overview(ref.Entity)(rd, sales.OverviewInput{ByID: app.ByID{ID: ref.ID}, Limit: in.limit()})
}

type reportArgs struct {
	entityArgs
	Group    string `json:"group,omitempty" jsonschema:"Paths to group by, such as account.name,order_date:month"`
	Measure  string `json:"measure,omitempty" jsonschema:"Aggregates, such as count,sum(amount) as total"`
	Period   string `json:"period,omitempty" jsonschema:"A date field and a period, such as close_date:this_month"`
	Currency string `json:"currency,omitempty" jsonschema:"Currency to convert amounts to, such as EUR, or own for the organization's currency"`
	selectionArgs
	limitArgs
}

func runReport(service *reports.Service) func(context.Context, *app.Call, reportArgs) (any, error) {
	return func(ctx context.Context, c *app.Call, in reportArgs) (any, error) {
		if _, err := app.Query(ctx, c, in.entity); err != nil {
			return nil, err
		}
		return service.Report(ctx, c, reports.Input{Entity: in.Entity, Group: in.Group, Measure: in.Measure, Filter: in.Filter,
			Period: in.Period, Sort: in.Sort, Limit: in.limit(), Expand: "*", Currency: in.Currency})
	}
}

// fieldValues holds values by field name. They stay encoded, so that no number is rounded.
type fieldValues map[string]json.RawMessage

// typeSchemas overrides the input schemas that would be derived from these types.
var typeSchemas = map[reflect.Type]*jsonschema.Schema{
	reflect.TypeFor[fieldValues](): {Type: "object", MinProperties: new(1)},
}

type changeArgs struct {
	entityArgs
	Values fieldValues `json:"values" jsonschema:"Values by field name. A link is a record ID, a date is 2026-03-02, money is {\"amount\":\"12.50\",\"currency\":\"EUR\"}, and null clears a field."`
}

// mutation returns the request for the change. Previews and writes share it, so that they cannot disagree.
func (a changeArgs) mutation(ctx context.Context, c *app.Call, kind crm.OpKind, id, etag string) (api.MutationRequest, error) {
	e, err := app.Query(ctx, c, a.entity)
	if err == nil && (e.Scope != crm.ScopeTerritory || e.Name == "share" || e.Name == "report_schedule") {
		err = &crm.Error{Code: crm.CodeForbidden, Item: e.Name,
			Message: "settings, and records that grant access or send data, cannot be changed through MCP; use the web app"}
	}
	return api.MutationRequest{Ops: []crm.OpJSON{{Op: kind.String(), Entity: a.Entity, Record: id, ETag: etag, Fields: a.Values}}}, err
}

// save commits the change. The result omits the record's values, so that neither the size limit nor the read
// quota needs to withhold the result of a saved edit.
func (a changeArgs) save(ctx context.Context, c *app.Call, kind crm.OpKind, id, etag string) (any, error) {
	m, err := a.mutation(ctx, c, kind, id, etag)
	if err != nil {
		return nil, err
	}
	written, err := records.Mutate(ctx, c, m)
	if err != nil {
		return nil, err
	}
	var record struct{ ID string } // empty if the caller may not read the saved record
	err = json.Unmarshal(written.Records[0], &record)
	written.Records = nil
	return struct {
		ID string `json:"id,omitempty"`
		api.WriteResult
	}{record.ID, written.WriteResult}, err
}

type previewArgs struct {
	changeArgs
	ID string `json:"id,omitempty" jsonschema:"ID of the record to change; omit it for a new record"`
}

func previewChange(ctx context.Context, c *app.Call, in previewArgs) (any, error) {
	kind := crm.OpPatch
	if in.ID == "" {
		kind = crm.OpCreate
	}
	m, err := in.mutation(ctx, c, kind, in.ID, "")
	if err != nil {
		return nil, err
	}
	return sales.Preview(ctx, c, m)
}

type createArgs struct {
	changeArgs
	ID string `json:"id,omitempty" jsonschema:"ID for the new record, from preview_change. With an ID, a retry cannot create a second record."`
}

func createRecord(ctx context.Context, c *app.Call, in createArgs) (any, error) {
	return in.save(ctx, c, crm.OpCreate, in.ID, "")
}

type updateArgs struct {
	changeArgs
	ID   string `json:"id" jsonschema:"ID of the record"`
	ETag string `json:"etag,omitempty" jsonschema:"The etag of the record as you read it, so that a concurrent change of the same field is kept for review"`
}

func updateRecord(ctx context.Context, c *app.Call, in updateArgs) (any, error) {
	return in.save(ctx, c, crm.OpPatch, in.ID, in.ETag)
}
