package importer

import (
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// An Env is what planning and running an import needs. Planning changes nothing.
type Env struct {
	App    *app.App
	Caller app.Caller
	Node   Node // reads as Caller; edits go through Run.Node
	Site   string
	Spec   api.ImportSpec
	// Resumed means that the job was started, so that some of its settings and records may exist. Spec.Answers then has
	// the answer to every question of the first plan.
	Resumed bool
	// Settings are those of the first plan, if the job is resumed.
	Settings []api.PlannedSetting
	// MediaType returns the type of a file, given its name and its first bytes.
	MediaType func(name string, head []byte) string
}

// An Import is the work of one job: a setup, and then steps. A job that resumes plans its upload again, and must get
// steps with the same files and entities.
type Import struct {
	Plan api.ImportPlan
	// SetUp creates what the rows need, and may be nil. It is called again if it was interrupted. Only the Node and Actor
	// of the run are set.
	SetUp func(ctx context.Context, run Run) error
	Steps []PlannedStep
}

// A PlannedStep is a step that is not opened yet, because its fields may not exist before the setup.
type PlannedStep struct {
	File, Entity string
	Rows         int
	// Open returns the step for the caller's current schema. It is called after the earlier steps have run.
	Open func(ctx context.Context, schema *crm.Schema) (Step, error)
}

// Import returns the import whose only step is p.
func (p *Plan) Import() *Import {
	open := func(context.Context, *crm.Schema) (Step, error) { return p, nil }
	return &Import{Steps: []PlannedStep{{File: p.file.Name, Entity: p.mapping.entity.Name, Rows: p.Rows, Open: open}}}
}
