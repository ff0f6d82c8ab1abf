package bulk

import (
	"context"
	"io"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/archive"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// An importPlan is the work of an import job.
type importPlan struct {
	*importer.Import
	file    *importer.Plan // nil for an archive
	release func()         // closes the upload until it is read again
}

// Plan returns what importing a job's archive as the actor would do.
func (j *Jobs) Plan(ctx context.Context, id int, actor string, spec api.ImportSpec) (api.ImportPlan, error) {
	if spec.Entity != "" {
		return api.ImportPlan{}, app.Invalid("entity", "only an archive has a plan, and it takes no entity")
	}
	plan, err := j.plan(ctx, id, actor, spec, nil)
	if err != nil {
		return api.ImportPlan{}, err
	}
	return plan.Plan, nil
}

// plan reads a job's upload, and checks that the actor may import it. started is the plan with which the
// import was started, if it was; that of a single file is empty.
func (j *Jobs) plan(ctx context.Context, id int, actor string, spec api.ImportSpec, started *api.ImportPlan) (*importPlan, error) {
	node := j.nodeFor(actor).inZone(spec.DefaultZone)
	if spec.Entity != "" {
		file, err := j.Analyze(ctx, id, spec)
		if err != nil {
			return nil, err
		}
		if started == nil { // a run checks each batch, and gives unconfirmed rows their outcome even without permission
			_, err = node.Read(ctx, app.Local, file.CheckPermission)
		}
		return &importPlan{file.Import(), file, func() {}}, err
	}
	upload, err := j.findUpload(id)
	if err != nil {
		return nil, err
	}
	if !upload.Archive {
		return nil, app.Invalid("entity", "%s is not a ZIP archive; name the entity of its rows", upload.Name)
	}
	if err := checkArchiveSpec(spec); err != nil {
		return nil, err
	}
	env := importer.Env{App: j.cfg.App, Caller: node.caller(), Node: node, Site: j.cfg.Site, Spec: spec,
		Resumed: started != nil, MediaType: j.cfg.MediaType}
	if env.Resumed {
		env.Spec.Answers, env.Settings = nil, started.Settings
		for _, q := range started.Questions {
			env.Spec.Answers = append(env.Spec.Answers, q.ID+"="+q.Answer)
		}
	} else if err := j.checkOnline(ctx); err != nil {
		return nil, err
	}
	select {
	case j.planning <- struct{}{}:
		defer func() { <-j.planning }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	content := &uploadReaderAt{jobs: j, id: upload.content}
	defer content.release()
	opened, err := importer.OpenArchive(upload.file, content, upload.Bytes)
	if err != nil {
		return nil, err
	}
	planned, err := planArchive(ctx, opened, env)
	return &importPlan{Import: planned, release: content.release}, err
}

// planArchive calls the planner for the system that wrote the archive.
func planArchive(ctx context.Context, a *importer.Archive, env importer.Env) (*importer.Import, error) {
	if archive.Detect(a) {
		return archive.Plan(ctx, a, env)
	}
	return importer.PlanArchive(ctx, a, env)
}

// checkArchiveSpec refuses the settings that refer to the columns of one file.
func checkArchiveSpec(s api.ImportSpec) error {
	columns := slices.Concat(s.Map, s.MapValue, s.Set, s.KeyFrom, s.Skip, s.SkipEmpty, s.CreateLinks)
	if len(columns) > 0 || s.Key != "" || s.SkipDuplicates || s.Mode != "" && s.Mode != api.ImportUpsert {
		return app.Invalid("", "an archive takes no mappings, keys, skip conditions or mode; use them to import a single file")
	}
	return s.Validate()
}

// checkOnline refuses an archive at an offline branch, where its import would pause after the first step.
func (j *Jobs) checkOnline(ctx context.Context) error {
	f, err := j.trustedNode.Read(ctx, app.Local, func(*store.Reader) error { return nil })
	if err != nil || f.Connected || j.cfg.App.Env().Master {
		return err
	}
	return &crm.Error{Code: crm.CodeUnavailable, Op: "import",
		Message: "this branch is offline; import the archive when it is online, or import its files one at a time"}
}

// checkStart returns an error if an import cannot start with its plan.
func (j *Jobs) checkStart(plan *importPlan, dryRun bool) error {
	var unanswered []string
	for _, q := range plan.Plan.Questions {
		if q.Answer == "" {
			unanswered = append(unanswered, q.ID)
		}
	}
	switch {
	case dryRun && plan.file == nil:
		return app.Invalid("dry_run", "an archive has no dry run; get its plan instead")
	case unanswered != nil:
		return app.Invalid("answers", "answer these questions of the plan: %s", strings.Join(unanswered, ", "))
	case !dryRun && plan.file != nil:
		return j.checkEncryptionKeys(plan.file)
	}
	return nil
}

// setPlan makes plan the work of a job. The job keeps no sample cells, because an erasure would not reach them, and
// none of an archive's columns, because every checkpoint would store thousands.
func (e *jobEntry) setPlan(plan *importPlan) {
	e.plan, e.Reconciliation = plan, nil
	for _, s := range plan.Steps {
		e.Reconciliation = append(e.Reconciliation, api.Reconciliation{File: s.File, Entity: s.Entity, Read: s.Rows})
	}
	if plan.file != nil {
		e.Profile = withoutSamples(plan.file.FileProfile)
		return
	}
	e.Plan = new(plan.Plan)
	e.Plan.Files = slices.Clone(e.Plan.Files)
	for i := range e.Plan.Files {
		e.Plan.Files[i].Columns = nil
	}
}

// Analyze reads a job's file and returns the plan for importing it with the given spec.
func (j *Jobs) Analyze(ctx context.Context, id int, spec api.ImportSpec) (*importer.Plan, error) {
	plan, _, err := j.analyze(ctx, id, spec, 0)
	return plan, err
}

var errArchive = &crm.Error{Code: importer.CodeFileType, Op: "import",
	Message: "this is a ZIP archive; import it without naming an entity, or extract the file that you need"}

// analyze analyzes up to maxRows rows of the file, or all rows if maxRows is 0. It also returns the node
// scoped to the job's actor.
func (j *Jobs) analyze(ctx context.Context, id int, spec api.ImportSpec, maxRows int) (*importer.Plan, actorNode, error) {
	upload, err := j.findUpload(id)
	node, file := j.nodeFor(upload.actor), upload.file
	if err != nil {
		return nil, node, err
	}
	if upload.Archive {
		return nil, node, errArchive
	}
	file.MaxRows, file.Open = maxRows, func() (io.ReadCloser, error) { return j.openUpload(upload.content) }
	if file.Fixes, err = j.loadFixes(id); err != nil {
		return nil, node, err
	}
	schema, err := node.schema(ctx)
	if err != nil {
		return nil, node, err
	}
	plan, err := importer.Analyze(ctx, file, spec, schema, j.cfg.Site)
	return plan, node, err
}
