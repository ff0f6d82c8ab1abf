package records

import (
	"context"
	"strconv"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/dependency"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
	"github.com/tradepost-crm/tradepost/crm/work"
)

// ToAPISchema converts a schema to its API form.
func ToAPISchema(schema *crm.Schema) api.Schema {
	out := api.Schema{Version: schema.Version, Entities: []api.EntitySchema{}}
	for _, e := range schema.Entities {
		layout := crm.LayoutOf(e, catalog.DefaultLayout(e.ID))
		entity := api.EntitySchema{ID: e.ID, Name: e.Name, Entity: *e, EffectiveLayout: layout, Fields: []api.FieldSchema{}}
		if work.Of(e) != nil {
			entity.Work = &api.WorkFilters{Open: work.Open(e), Unassigned: work.Unassigned(e)}
		}
		for _, f := range e.Fields {
			field := api.FieldSchema{ID: f.ID, Name: f.Name, Field: *f}
			field.KindName = f.Kind.String()
			entity.Fields = append(entity.Fields, field)
		}
		out.Entities = append(out.Entities, entity)
	}
	return out
}

// maxPlanAttempts is the maximum number of times that a schema change is planned. It is planned again if a
// concurrent change has taken an ID that the plan assigned.
const maxPlanAttempts = 3

// ApplySchemaInput is the input of ApplySchema.
type ApplySchemaInput struct {
	DryRun bool `query:"dry_run" doc:"Only report what would change"`
	Body   schemadiff.Spec
}

// ApplySchema changes entities and fields to match a schema spec. Anything that the spec does not mention
// stays unchanged.
func ApplySchema(ctx context.Context, c *app.Call, in ApplySchemaInput) (api.SchemaChangeResult, error) {
	return SchemaEditor{}.Apply(ctx, c, in)
}

// A SchemaEditor changes the schema for an administrator.
type SchemaEditor struct {
	Sources dependency.Sources
	Grant   bool // give the built-in roles access to new entities; see [catalog.GrantNewEntities]
}

// Apply is like [ApplySchema], and also lists the dependents of what the spec retires.
func (s SchemaEditor) Apply(ctx context.Context, c *app.Call, in ApplySchemaInput) (api.SchemaChangeResult, error) {
	if in.Body.Entities == nil {
		return api.SchemaChangeResult{}, app.Invalid("entities", `must be a list, such as [{"name": "machine"}]`)
	}
	if _, err := c.Replay(ctx); err != nil {
		return api.SchemaChangeResult{}, err
	}
	if c.Replayed {
		in.Body = schemadiff.Spec{} // an earlier attempt applied the whole spec
	}
	for attempt := 1; ; attempt++ {
		out, err := s.planAndCommit(ctx, c, in.Body, in.DryRun)
		if crm.CodeOf(err) != crm.CodeExists || attempt == maxPlanAttempts {
			return out, err
		}
	}
}

// planAndCommit plans a schema change against this node's current schema and, unless dryRun is set,
// commits it.
func (s SchemaEditor) planAndCommit(ctx context.Context, c *app.Call, spec schemadiff.Spec, dryRun bool) (api.SchemaChangeResult, error) {
	out := api.SchemaChangeResult{DryRun: dryRun}
	var p *schemadiff.Plan
	var retired []api.DependencyTarget
	changesPrivileges := false
	err := c.ReadAt(ctx, app.Local, func(rd *app.Reader) (err error) {
		out.Version = rd.Schema().Version
		if p, err = schemadiff.New(rd.Schema(), spec); err != nil {
			return err
		}
		retired = dependency.Retired(rd.Schema(), p.Schema)
		for _, precondition := range p.Preconditions {
			if err := checkPrecondition(rd, precondition); err != nil {
				return err
			}
		}
		for i, c := range p.Changes {
			if e := rd.Schema().Entity(c.Entity); c.NeedsReindex && e != nil {
				if p.Changes[i].Records, err = rd.Count(e.ID); err != nil {
					return err
				}
			}
		}
		if grants := catalog.GrantNewEntities(rd.Schema(), p.Schema); s.Grant && !rd.Restricted() && len(grants) > 0 {
			p.Steps, changesPrivileges = append(p.Steps, grants), true
		}
		return app.SetDefinitionVersions(rd.Reader, p.Steps)
	})
	if err != nil {
		return out, err
	}
	if out.Changes = p.Changes; out.Changes == nil {
		out.Changes = []schemadiff.Change{}
	}
	if out.Dependents, err = s.Sources.Find(ctx, c, retired...); dryRun || err != nil {
		return out, err
	}
	if changesPrivileges { // before the first step, because a repeated request would find no new entity to grant
		if err := c.RequireRecentSession(c.App.Now()); err != nil {
			return out, err
		}
	}
	for i, ops := range p.Steps {
		if _, err := c.Commit(ctx, crm.Request{Intent: "schema.apply", Ops: ops, Result: crm.Result{HasMoreEdits: i+1 < len(p.Steps)}}); err != nil {
			return out, err
		}
		if err := c.ReadAt(ctx, app.Local, func(rd *app.Reader) error { out.Version = rd.Schema().Version; return nil }); err != nil {
			return out, err
		}
	}
	return out, nil
}

// checkPrecondition checks that the existing records meet a precondition of the plan.
func checkPrecondition(rd *app.Reader, precondition schemadiff.Precondition) error {
	if precondition.Field == nil {
		n, err := rd.Count(precondition.Entity.ID)
		if err == nil && n > 0 {
			err = app.Invalid(precondition.Entity.Name, "%s, but the entity has %d records", precondition.Reason, n)
		}
		return err
	}
	seen := map[string]bool{}
	for rec, err := range rd.Scan(precondition.Entity) {
		if err != nil {
			return err
		}
		v := rec.Value(precondition.Field.ID)
		if v.IsNull() {
			continue
		}
		key := precondition.Field.EqualityKey(v)
		if seen[key] {
			quoted := strconv.Quote(app.Truncate(v.String()))
			return &crm.Error{
				Code:    crm.CodeDuplicateKey,
				Item:    precondition.Entity.Name + "." + precondition.Field.Name,
				Message: precondition.Reason + ": more than one record has " + quoted + "; fix the duplicates first",
			}
		}
		seen[key] = true
	}
	return nil
}
