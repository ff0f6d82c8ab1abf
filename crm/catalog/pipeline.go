package catalog

import "github.com/tradepost-crm/tradepost/crm"

// pipeline is a sequence of opportunity stages. An opportunity without a pipeline gets the oldest.
func pipeline() *crm.Entity {
	return asSetting(&crm.Entity{ID: Pipeline, Name: "pipeline", Label: "Pipeline", Plural: "Pipelines", Home: crm.HomeShared, Scope: crm.ScopeCompany,
		Title: []string{"name"},
		Fields: []*crm.Field{
			externalID("PipelineId", "Legacy ID"),
			owner("Pipeline owner"),
			text(18, "name", "Name", required, unique, ignoreCase, searchable, maxBytes(120), alias("Pipeline name", "Sales process")),
			text(19, "description", "Description", alias("Notes")),
		}})
}

// stage is a step in a pipeline. Its probability and forecast category are the defaults for the
// opportunities in it.
func stage() *crm.Entity {
	e := asSetting(&crm.Entity{ID: Stage, Name: "stage", Label: "Stage", Plural: "Stages", Home: crm.HomeShared, Scope: crm.ScopeCompany,
		Parent: "pipeline", Owned: true, Title: []string{"name"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"pipeline", "position"}}},
		Fields: []*crm.Field{
			externalID("StageId", "Legacy ID"),
			owner("Stage owner"),
			link(18, "pipeline", "Pipeline", "pipeline", required, immutable, alias("PipelineId", "Pipeline name")),
			text(19, "name", "Name", required, maxBytes(120), alias("Stage name", "MasterLabel")),
			integer(20, "position", "Position", alias("SortOrder", "Display order")),
			percent(21, "probability", "Probability (%)", alias("DefaultProbability", "Win probability")),
			choice(22, "forecast_category", "Forecast category", forecastCategories, alias("ForecastCategoryName")),
			choice(23, "result", "Result", required, defaultValue("open"), stageResults),
			link(24, "successor", "Successor", "stage"),
		}})
	return e.Declare(crm.SettingProperties{AllReachable: true, ReplacedBy: "successor"})
}

// stageChange is an entry in an opportunity's stage history. Package derive creates it in the same
// transaction as the stage change, so created_at and created_by record when and by whom the stage was
// changed, even offline. An import can add the history from another system.
func stageChange() *crm.Entity {
	return &crm.Entity{ID: StageChange, Name: "stage_change", Label: "Stage change", Plural: "Stage changes",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "opportunity", Owned: true,
		Title:   []string{"from_stage", "to_stage"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"opportunity", "created_at"}}},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			link(18, "opportunity", "Opportunity", "opportunity", historical),
			setting(19, "from_stage", "From stage", "stage", allowOther, historical),
			setting(20, "to_stage", "To stage", "stage", allowOther, historical),
			integer(21, "stayed_seconds", "Time in previous stage (s)", historical),
			money(22, "amount", "Amount", historical),
		}}
}

// derived marks a field as computed and read-only.
func derived(f *crm.Field) { f.ReadOnly = true }

func forecastCategories(f *crm.Field) {
	options("Pipeline", "BestCase", "MostLikely", "Forecast", "Closed", "Omitted")(f)
}

func stageResults(f *crm.Field) { options(crm.ResultOpen, crm.ResultWon, crm.ResultLost)(f) }

// The IDs of the pipeline and stages of a new cluster. An admin may have deleted any of them.
var (
	salesPipeline      = crm.RecordID{}.Derive("pipeline Sales")
	ProspectingStage   = salesPipeline.Derive("stage 1")
	QualificationStage = salesPipeline.Derive("stage 2")
	ProposalStage      = salesPipeline.Derive("stage 3")
	NegotiationStage   = salesPipeline.Derive("stage 4")
	WonStage           = salesPipeline.Derive("stage 5")
	LostStage          = salesPipeline.Derive("stage 6")
)

var salesStages = []struct {
	id                     crm.RecordID
	name, category, result string
	percent                int64
}{
	{ProspectingStage, "Prospecting", "Pipeline", crm.ResultOpen, 10},
	{QualificationStage, "Qualification", "Pipeline", crm.ResultOpen, 25},
	{ProposalStage, "Proposal", "BestCase", crm.ResultOpen, 50},
	{NegotiationStage, "Negotiation", "Forecast", crm.ResultOpen, 75},
	{WonStage, "Closed Won", "Closed", crm.ResultWon, 100},
	{LostStage, "Closed Lost", "Omitted", crm.ResultLost, 0},
}

// ForecastCategoryAt returns the forecast category of the last built-in open stage whose probability is at most percent,
// or "" if there is none.
func ForecastCategoryAt(percent float64) (category string) {
	for _, s := range salesStages {
		if s.result == crm.ResultOpen && float64(s.percent) <= percent {
			category = s.category
		}
	}
	return category
}

// PipelineRequest returns the request that creates the default sales pipeline, with deterministic IDs. The
// built-in entities must already exist; see [Requests].
func PipelineRequest(actor string) crm.Request {
	id := salesPipeline
	ops := []crm.Op{{Kind: crm.OpCreate, Entity: Pipeline, Record: id, Cells: []crm.Input{{Field: 18, Value: crm.TextValue("Sales")}}}}
	for i, s := range salesStages {
		ops = append(ops, crm.Op{Kind: crm.OpCreate, Entity: Stage, Record: s.id, Cells: []crm.Input{
			{Field: 18, Value: crm.LinkValue(id)},
			{Field: 19, Value: crm.TextValue(s.name)},
			{Field: 20, Value: crm.IntegerValue(int64(i + 1))},
			{Field: 21, Value: crm.DecimalValue(s.percent, 0, "")},
			{Field: 22, Value: crm.ChoiceValue(s.category)},
			{Field: 23, Value: crm.ChoiceValue(s.result)},
		}})
	}
	return crm.Request{Actor: actor, Intent: "catalog.records", Ops: ops}
}
