package importer

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
	"github.com/tradepost-crm/tradepost/store"
)

// PlanArchive plans the import of another system's export. The setup omits what the caller may not create. The error
// has code forbidden if the caller may not import one of the files, or if the setup needs a master.
func PlanArchive(ctx context.Context, a *Archive, env Env) (*Import, error) {
	imp, s, err := planVendorExport(ctx, a, env)
	if err != nil {
		return nil, err
	}
	if _, err := env.Node.Read(ctx, app.Local, func(rd *store.Reader) error {
		s.refuseForbidden(rd)
		imp.omitRefusedEntities(s)
		return imp.checkPermission(rd)
	}); err != nil {
		return nil, err
	}
	isAllowed := func(s api.PlannedSetting) bool { return s.Refusal == "" }
	if !env.App.Env().Master && !env.Resumed && slices.ContainsFunc(s.settings(), isAllowed) {
		return nil, &crm.Error{Code: crm.CodeForbidden, Op: "import", Item: a.Name(),
			Message: "the archive needs new users, stages or fields, which a branch cannot add; import it at head office"}
	}
	if !env.App.Env().Master {
		s.userKeys = nil
	}
	if err := s.refuseInvalid(ctx, env.Node); err != nil {
		return nil, err
	}
	imp.Plan.Settings, imp.SetUp = s.settings(), s.apply
	return imp, nil
}

// checkPermission names all the files that the caller may not import. An attachment needs the permission to edit its
// record instead.
func (imp *Import) checkPermission(rd *store.Reader) error {
	var refused []string
	for _, step := range imp.Steps {
		if step.Entity == "user" { // the setup creates them, if the caller may
			continue
		}
		if err := CheckPermission(rd, step.Entity); err != nil && crm.CodeOf(err) != crm.CodeForbidden {
			return err
		} else if err != nil && step.Entity != fileEntity || rd.Restricted() && rd.Schema().Entity(step.Entity) == nil {
			refused = append(refused, step.File+" ("+step.Entity+")")
		}
	}
	if refused == nil {
		return nil
	}
	const format = "you do not have permission to import %s; ask an administrator to import the archive, or remove these files"
	return &crm.Error{Code: crm.CodeForbidden, Op: "import", Message: fmt.Sprintf(format, strings.Join(refused, ", "))}
}

func (imp *Import) omitRefusedEntities(s *setup) {
	var omitted []api.PlannedFile
	for _, entity := range s.schemaSettings {
		if entity.Kind != "entity" || entity.Refusal == "" {
			continue
		}
		imp.Steps = slices.DeleteFunc(imp.Steps, func(step PlannedStep) bool { return step.Entity == entity.Name })
		imp.Plan.Files = slices.DeleteFunc(imp.Plan.Files, func(f api.PlannedFile) bool {
			if f.Entity == entity.Name {
				omitted = append(omitted, api.PlannedFile{Name: f.Name, Rows: f.Rows, Reason: entity.Refusal})
			}
			return f.Entity == entity.Name
		})
	}
	imp.Plan.Files = append(imp.Plan.Files, omitted...)
}

func (s *setup) settings() (out []api.PlannedSetting) {
	for _, r := range s.records {
		out = append(out, r.PlannedSetting)
	}
	return append(out, s.schemaSettings...)
}

// refusalEffects says what happens to the rows that need a setting, by its kind.
var refusalEffects = map[string]string{
	"user":     "you will own their records",
	"pipeline": "its opportunities get the first stage with the same result",
	"stage":    "its opportunities get the first stage with the same result",
	"option":   "the value is left out",
	"field":    "the column is not kept",
	"entity":   "the file is not imported",
}

func refuseSetting(s *api.PlannedSetting, reason string) {
	s.Refusal = reason + "; " + refusalEffects[s.Kind]
}

func (s *setup) refuseForbidden(rd *store.Reader) {
	const reason = "you do not have permission to create it"
	if !rd.Restricted() {
		return
	}
	s.schema = schemadiff.Spec{}
	for i := range s.schemaSettings {
		refuseSetting(&s.schemaSettings[i], reason)
	}
	for i, r := range s.records {
		if app.Authorize(rd, crm.Request{Ops: s.withLinked(i)}) != nil || rd.Schema().EntityByID(r.op.Entity) == nil {
			refuseSetting(&s.records[i].PlannedSetting, reason)
		}
	}
}

// refuseInvalid finds the records that the node would reject, so that the plan shows them and the job does not stop.
func (s *setup) refuseInvalid(ctx context.Context, node Node) error {
	for i, r := range s.records {
		if r.Refusal != "" {
			continue
		}
		decision, err := node.Try(ctx, crm.Request{Intent: setupIntent, Ops: s.withLinked(i)})
		if err == nil {
			err = outcomeError(decision.Outcome)
		}
		if err != nil && !isRowError(crm.CodeOf(err)) {
			return err
		}
		if err != nil {
			refuseSetting(&s.records[i].PlannedSetting, app.ErrorOf(err).Message)
		}
	}
	return nil
}

// withLinked returns the op of record i, after those of the earlier records that it links to.
func (s *setup) withLinked(i int) (ops []crm.Op) {
	for _, cell := range s.records[i].op.Cells {
		if cell.Value.Kind() != crm.Link {
			continue
		}
		isTarget := func(r setupRecord) bool { return r.op.Record == cell.Value.Link() }
		if target := slices.IndexFunc(s.records[:i], isTarget); target >= 0 {
			ops = append(ops, s.withLinked(target)...)
		}
	}
	return append(ops, s.records[i].op)
}

var setupIntent = crm.MigrationIntent("setting")

// apply creates the settings that were not refused. After an interruption, the next plan has only the remaining ones.
func (s *setup) apply(ctx context.Context, run Run) error {
	schemaEdits, err := s.schemaEdits(ctx, run.Node)
	if err != nil {
		return err
	}
	var requests []crm.Request
	for _, ops := range schemaEdits {
		requests = append(requests, crm.Request{Actor: run.Actor, Intent: "schema.apply", Ops: ops})
	}
	var creates []crm.Op
	for _, r := range s.records {
		if r.Refusal == "" {
			creates = append(creates, r.op)
		}
	}
	for ops := range slices.Chunk(creates, mutationRows) {
		requests = append(requests, crm.Request{Actor: run.Actor, Intent: setupIntent, Ops: ops})
	}
	for _, req := range requests {
		if err := commitAndAwait(ctx, run.Node, req); err != nil {
			return err
		}
	}
	for _, op := range s.userKeys { // this import does not need them, so a rule that refuses one does not stop it
		err := commitAndAwait(ctx, run.Node, crm.Request{Actor: run.Actor, Intent: setupIntent, Ops: []crm.Op{op}})
		if err != nil && !isRowError(crm.CodeOf(err)) {
			return err
		}
	}
	return nil
}

func (s *setup) schemaEdits(ctx context.Context, node Node) (edits [][]crm.Op, err error) {
	if len(s.schema.Entities) == 0 {
		return nil, nil
	}
	_, err = node.Read(ctx, app.Local, func(rd *store.Reader) error {
		plan, err := schemadiff.New(rd.Schema(), s.schema)
		if err != nil {
			return err
		}
		edits = plan.Steps
		if grants := catalog.GrantNewEntities(rd.Schema(), plan.Schema); len(grants) > 0 {
			edits = append(edits, grants)
		}
		return app.SetDefinitionVersions(rd, edits)
	})
	return edits, err
}
