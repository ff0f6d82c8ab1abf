package records

import (
	"context"
	"strconv"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

// Describe returns a schema as the API shows it.
func Describe(schema *crm.Schema) api.SchemaText {
	out := api.SchemaText{Version: schema.Version, Entities: []api.EntityText{}}
	for _, e := range schema.Entities {
		t := api.EntityText{ID: e.ID, Name: e.Name, Entity: *e, Shown: crm.LayoutOf(e), Fields: []api.FieldText{}}
		for _, f := range e.Fields {
			ft := api.FieldText{ID: f.ID, Name: f.Name, Field: *f}
			ft.KindName = f.Kind.String()
			t.Fields = append(t.Fields, ft)
		}
		out.Entities = append(out.Entities, t)
	}
	return out
}

// planTries bounds how often a design is planned anew because somebody else has
// taken a number meanwhile.
const planTries = 3

// DesignInput is the input of Design.
type DesignInput struct {
	DryRun bool `query:"dry_run" doc:"Only report what would change"`
	Body   schemadiff.Design
}

// Design changes entities and fields to what the design says. What it does not name stays.
func Design(ctx context.Context, c *app.Call, in DesignInput) (api.Designed, error) {
	if in.Body.Entities == nil {
		return api.Designed{}, app.Invalid("entities", `want a list, as [{"name": "machine"}]`)
	}
	if _, err := c.Replay(ctx); err != nil {
		return api.Designed{}, err
	}
	if c.Replayed {
		in.Body = schemadiff.Design{} // nothing is left to change
	}
	for try := 1; ; try++ {
		out, err := makeTrue(ctx, c, in.Body, in.DryRun)
		if crm.CodeOf(err) != crm.CodeExists || try == planTries {
			return out, err
		}
	}
}

// makeTrue plans the design by what this node shows and has the plan decided.
func makeTrue(ctx context.Context, c *app.Call, d schemadiff.Design, dry bool) (api.Designed, error) {
	out := api.Designed{DryRun: dry}
	var p *schemadiff.Plan
	err := c.ReadAt(ctx, app.Local, func(rd *app.Reader) (err error) {
		out.Version = rd.Schema().Version
		if p, err = schemadiff.New(rd.Schema(), d); err != nil {
			return err
		}
		for _, demand := range p.Demands {
			if err := meets(rd, demand); err != nil {
				return err
			}
		}
		for i, c := range p.Changes {
			if e := rd.Schema().Entity(c.Entity); c.Lists && e != nil {
				if p.Changes[i].Records, err = rd.Count(e.ID); err != nil {
					return err
				}
			}
		}
		return vouch(rd, p.Steps)
	})
	if err != nil {
		return out, err
	}
	if out.Changes = p.Changes; out.Changes == nil {
		out.Changes = []schemadiff.Change{}
	}
	if dry {
		return out, nil
	}
	for i, ops := range p.Steps {
		if _, err := c.Commit(ctx, crm.Request{Intent: "schema.design", Ops: ops, Result: crm.Result{More: i+1 < len(p.Steps)}}); err != nil {
			return out, err
		}
		if err := c.ReadAt(ctx, app.Local, func(rd *app.Reader) error { out.Version = rd.Schema().Version; return nil }); err != nil {
			return out, err
		}
	}
	return out, nil
}

// vouch tells each op that changes a definition which one it was made for.
func vouch(rd *app.Reader, steps [][]crm.Op) error {
	for _, ops := range steps {
		for i := range ops {
			if ops[i].Kind == crm.OpCreate {
				continue
			}
			rec, err := rd.Record(ops[i].Entity, ops[i].Record)
			if err != nil {
				return err
			}
			if rec == nil {
				return &crm.Error{Code: crm.CodeNotFound, Item: ops[i].Record.String(), Message: "the definition was made by other means, and no record holds it"}
			}
			ops[i].Seen = rd.Token(rec)
		}
	}
	return nil
}

// meets judges what a plan demands of the records.
func meets(rd *app.Reader, d schemadiff.Demand) error {
	if d.Field == nil {
		n, err := rd.Count(d.Entity.ID)
		if err == nil && n > 0 {
			err = app.Invalid(d.Entity.Name, "%s, and there are %d", d.Why, n)
		}
		return err
	}
	seen := map[string]bool{}
	for rec, err := range rd.Scan(d.Entity) {
		if err != nil {
			return err
		}
		v := rec.Value(d.Field.ID)
		if v.IsNull() {
			continue
		}
		key := string(crm.AppendKey(nil, v))
		if seen[key] {
			return &crm.Error{Code: crm.CodeDuplicateKey, Item: d.Entity.Name + "." + d.Field.Name, Message: d.Why + ": more than one record has " + strconv.Quote(app.Truncate(v.String())) + "; mend them first"}
		}
		seen[key] = true
	}
	return nil
}
