package client

import (
	"context"
	"maps"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

// Schema reads and changes entities and fields.
type Schema struct{ c *Client }

// Get returns the live schema.
func (s Schema) Get(ctx context.Context) (*crm.Schema, error) {
	var schema api.Schema
	if _, err := s.c.do(ctx, request{method: "GET", anyNode: true, path: path("schema")}, &schema); err != nil {
		return nil, err
	}
	return schema.Schema()
}

// Apply changes entities and fields to match spec. Call it on a master. With dryRun it only returns
// what would change.
func (s Schema) Apply(ctx context.Context, spec schemadiff.Spec, dryRun bool) (api.SchemaChangeResult, error) {
	q := url.Values{}
	if dryRun {
		q.Set("dry_run", "true")
	}
	call := request{method: "POST", idempotent: true, path: path("schema"), query: q, body: spec}
	return fetch[api.SchemaChangeResult](ctx, s.c, call)
}

// Dependents lists what uses an entity, field, option or record. It is for administrators.
func (s Schema) Dependents(ctx context.Context, t api.DependencyTarget) ([]api.Dependent, error) {
	q := url.Values{"entity": {t.Entity}, "field": {t.Field}, "option": {t.Option}, "record": {t.Record}}
	maps.DeleteFunc(q, func(_ string, v []string) bool { return v[0] == "" })
	return getItems[api.Dependent](ctx, s.c, request{method: "GET", path: path("schema", "dependents"), query: q})
}
