package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
	"github.com/tradepost-crm/tradepost/store"
)

// planTries bounds how often a design is planned anew because somebody else has
// taken a number meanwhile.
const planTries = 3

// design answers POST /api/v1/schema?dry_run=true {"entities":[…]}: it makes entities
// and fields what the body says, and leaves the others.
func (s *Server) design(w http.ResponseWriter, r *http.Request, caller Caller) error {
	q, err := readParams(r, "dry_run")
	if err != nil {
		return err
	}
	dry, err := strconv.ParseBool(q.text("dry_run"))
	if err != nil && q.text("dry_run") != "" {
		return app.Invalid("dry_run", "want true or false")
	}
	var entities json.RawMessage
	if err := readShape(w, r, shape{"entities": &entities}); err != nil {
		return err
	}
	var d schemadiff.Design
	if json.Unmarshal(entities, new([]json.RawMessage)) != nil {
		return app.Invalid("entities", `want a list, as [{"name": "machine"}]`)
	}
	if err := json.Unmarshal(entities, &d.Entities); err != nil {
		return err
	}
	for try := 1; ; try++ {
		out, err := s.makeTrue(r.Context(), caller, d, dry)
		if crm.CodeOf(err) == crm.CodeExists && try < planTries {
			continue
		}
		if err != nil {
			return err
		}
		return writeJSON(w, http.StatusOK, out)
	}
}

// makeTrue plans the design by what this node shows and has the plan decided.
func (s *Server) makeTrue(ctx context.Context, caller Caller, d schemadiff.Design, dry bool) (api.Designed, error) {
	out := api.Designed{DryRun: dry}
	var p *schemadiff.Plan
	_, err := s.readAs(ctx, caller.Actor, crm.Demand{Level: crm.Local}, func(rd *store.Reader) (err error) {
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
	for _, ops := range p.Steps {
		if _, err := s.cfg.App.Commit(ctx, caller.Caller, crm.Request{Intent: "schema.design", Ops: ops}); err != nil {
			return out, err
		}
		if _, err := s.readAs(ctx, caller.Actor, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error { out.Version = rd.Schema().Version; return nil }); err != nil {
			return out, err
		}
	}
	return out, nil
}

// vouch tells each op that changes a definition which one it was made for.
func vouch(rd *store.Reader, steps [][]crm.Op) error {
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
func meets(rd *store.Reader, d schemadiff.Demand) error {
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
