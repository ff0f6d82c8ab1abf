package bulk

import (
	"cmp"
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

// A planner reads uploads to find the work of imports, and limits the memory that this takes.
type planner struct {
	*env
	table     *table
	files     *fileStore
	workbooks importer.Limiter
	planning  chan struct{} // has an element while an archive is planned, because its list of files can take 80 MiB
}

func newPlanner(e *env, t *table, files *fileStore) *planner {
	return &planner{env: e, table: t, files: files, workbooks: importer.NewLimiter(), planning: make(chan struct{}, 1)}
}

// An importPlan is the work of an import job.
type importPlan struct {
	*importer.Import
	file    *importer.Plan // nil for an archive
	release func()         // closes the upload until it is read again
}

// Plan returns what importing a job's archive as the actor would do.
func (p *planner) Plan(ctx context.Context, id int, actor string, spec api.ImportSpec) (api.ImportPlan, error) {
	if spec.Entity != "" {
		return api.ImportPlan{}, app.Invalid("entity", "only an archive has a plan, and it takes no entity")
	}
	plan, err := p.plan(ctx, id, actor, spec, nil)
	if err != nil {
		return api.ImportPlan{}, err
	}
	return plan.Plan, nil
}

// plan reads a job's upload, and checks that the actor may import it. started is the plan with which the
// import was started, if it was; that of a single file is empty.
func (p *planner) plan(ctx context.Context, id int, actor string, spec api.ImportSpec, started *api.ImportPlan) (*importPlan, error) {
	node := p.nodeFor(actor).inZone(spec.DefaultZone)
	if spec.Entity != "" {
		file, _, err := p.analyze(ctx, id, spec, 0)
		if err != nil {
			return nil, err
		}
		if started == nil { // a run checks each batch, and gives unconfirmed rows their outcome even without permission
			_, err = node.Read(ctx, app.Local, file.CheckPermission)
		}
		return &importPlan{file.Import(), file, func() {}}, err
	}
	upload, err := p.findUpload(id)
	if err != nil {
		return nil, err
	}
	if !upload.Archive {
		return nil, app.Invalid("entity", "%s is not a ZIP archive; name the entity of its rows", upload.Name)
	}
	if err := checkArchiveSpec(spec); err != nil {
		return nil, err
	}
	env := importer.Env{App: p.cfg.App, Caller: node.caller(), Node: node, Site: p.cfg.Site, Spec: spec,
		Resumed: started != nil, MediaType: p.cfg.MediaType}
	if env.Resumed {
		env.Spec.Answers, env.Settings = nil, started.Settings
		for _, q := range started.Questions {
			env.Spec.Answers = append(env.Spec.Answers, q.ID+"="+q.Answer)
		}
	} else if err := p.checkOnline(ctx); err != nil {
		return nil, err
	}
	select {
	case p.planning <- struct{}{}:
		defer func() { <-p.planning }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	content := &uploadReaderAt{files: p.files, id: upload.content}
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
func (p *planner) checkOnline(ctx context.Context) error {
	f, err := p.trustedNode.Read(ctx, app.Local, func(*store.Reader) error { return nil })
	if err != nil || f.Connected || p.cfg.App.Env().Master {
		return err
	}
	return &crm.Error{Code: crm.CodeUnavailable, Op: "import",
		Message: "this branch is offline; import the archive when it is online, or import its files one at a time"}
}

// checkStart returns an error if an import cannot start with its plan.
func (p *planner) checkStart(plan *importPlan, dryRun bool) error {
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
		return p.checkEncryptionKeys(plan.file)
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

var errArchive = &crm.Error{Code: importer.CodeFileType, Op: "import",
	Message: "this is a ZIP archive; import it without naming an entity, or extract the file that you need"}

// analyze analyzes up to maxRows rows of the file, or all rows if maxRows is 0. It also returns the node
// scoped to the job's actor.
func (p *planner) analyze(ctx context.Context, id int, spec api.ImportSpec, maxRows int) (*importer.Plan, actorNode, error) {
	upload, err := p.findUpload(id)
	node, file := p.nodeFor(upload.actor), upload.file
	if err != nil {
		return nil, node, err
	}
	if upload.Archive {
		return nil, node, errArchive
	}
	file.MaxRows, file.Open = maxRows, func() (io.ReadCloser, error) { return p.files.openUpload(upload.content) }
	if file.Fixes, err = p.files.loadFixes(id); err != nil {
		return nil, node, err
	}
	schema, err := node.schema(ctx)
	if err != nil {
		return nil, node, err
	}
	plan, err := importer.Analyze(ctx, file, spec, schema, p.cfg.Site)
	return plan, node, err
}

// planOf returns the plan of a started import, which it makes again if it is not in memory.
func (p *planner) planOf(ctx context.Context, entry *jobEntry) (*importPlan, error) {
	if entry.plan != nil {
		return entry.plan, nil
	}
	plan, err := p.plan(ctx, entry.ID, entry.Actor, entry.Spec, cmp.Or(entry.Plan, &api.ImportPlan{}))
	if err != nil {
		return nil, err
	}
	isSame := func(s importer.PlannedStep, r api.Reconciliation) bool {
		return s.File == r.File && s.Entity == r.Entity
	}
	if !slices.EqualFunc(plan.Steps, entry.Reconciliation, isSame) {
		return nil, stateError(entry, "the plan has changed since the import started; import the archive again, which creates no duplicates")
	}
	p.table.mu.Lock()
	defer p.table.mu.Unlock()
	entry.plan = plan
	return plan, nil
}

func (p *planner) findUpload(id int) (jobUpload, error) {
	p.table.mu.Lock()
	defer p.table.mu.Unlock()
	entry, err := p.table.find(id)
	switch {
	case err != nil:
		return jobUpload{}, err
	case entry.Mass != nil:
		return jobUpload{}, stateError(entry, "this job is a mass update and has no file")
	case !entry.isOpen() || !entry.hasUpload():
		return jobUpload{}, stateError(entry, "the import has finished, so its file was deleted; upload the file again")
	}
	file := importer.File{Name: entry.File.Name, UploadedAt: entry.CreatedAt, Limiter: p.workbooks}
	return jobUpload{entry.File, file, entry.upload, entry.Actor}, nil
}

// checkEncryptionKeys rejects an import that sets an encrypted field while the node has no keys, because
// every row would fail.
func (p *planner) checkEncryptionKeys(plan *importer.Plan) error {
	field := plan.EncryptedField()
	if field == "" || p.cfg.CheckEncryption == nil {
		return nil
	}
	err := p.cfg.CheckEncryption()
	if err == nil {
		return nil
	}
	const message = "the field is encrypted, and this node has no keys until it is unlocked or online; " +
		"import the file then, or ignore the column"
	return &crm.Error{Code: crm.CodeOf(err), Op: "import", Item: field, Message: message, Err: err}
}
