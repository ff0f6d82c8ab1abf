package derive

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// SalesPipeline is the pipeline of an opportunity that does not specify one.
const SalesPipeline = "Sales"

// applyStageChanges records each opportunity's stage changes and applies the stage's probability and
// forecast category.
func applyStageChanges(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != "opportunity" || now.Deleted || e.value(now, "stage").IsNull() {
			continue
		}
		stageChanged := was == nil || !e.value(was, "stage").Equal(e.value(now, "stage"))
		if stageChanged && was != nil && !e.value(was, "stage").IsNull() {
			if err := e.recordStageChange(d, was, now); err != nil {
				return err
			}
		}
		if stageChanged || e.fieldsChanged(was, now, []string{"pipeline", "probability", "forecast_category"}) {
			if err := e.applyStageDefaults(d, now); err != nil {
				return err
			}
		}
	}
	return nil
}

// recordStageChange creates a stage history record. The time in the previous stage is based on when users
// made the changes, not on when the masters decided them.
func (e entity) recordStageChange(d *decide.Draft, was, now *crm.Record) error {
	change := e.entityNamed(d, "stage_change")
	if !change.isChildOf("opportunity") {
		return nil
	}
	cells := []crm.Input{{Field: change.Field(change.Parent).ID, Value: crm.LinkValue(now.ID)}}
	addCell := func(name string, v crm.Value) {
		if f := change.compatibleField(name); f != nil && f.Check(v) == nil {
			cells = append(cells, crm.Input{Field: f.ID, Value: v})
		}
	}
	since := was.Cell(e.Field("stage").ID).Stamp.HLC
	addCell("from_stage", crm.TextValue(e.value(was, "stage").Str()))
	addCell("stayed_seconds", crm.IntegerValue(max(0, d.Now().Millis()-since.Millis())/1000))
	addCell("to_stage", crm.TextValue(e.value(now, "stage").Str()))
	addCell("amount", e.value(now, "amount"))
	return d.Create(change.Entity, d.NewID(now.ID, "stage"), cells...)
}

// closedCategories holds the forecast category of a closed stage that specifies none, by the stage's result. Reports
// recognize the closed opportunities of a custom pipeline by it.
var closedCategories = map[string]string{"won": "Closed", "lost": "Omitted"}

// applyStageDefaults copies the probability and forecast category from the stage. Entered values are kept
// while the opportunity is open.
func (e entity) applyStageDefaults(d *decide.Draft, r *crm.Record) error {
	stage := e.entityNamed(d, "stage")
	stageRecord, err := e.stageOf(d, r)
	if stageRecord == nil || err != nil {
		return err
	}
	result := stage.value(stageRecord, "result").Str()
	closed := result != "open"
	if category := closedCategories[result]; category != "" && stage.value(stageRecord, "forecast_category").IsNull() {
		e.setIfValid(d, r, "forecast_category", crm.ChoiceValue(category))
	}
	for _, name := range []string{"probability", "forecast_category"} {
		if v := stage.value(stageRecord, name); !v.IsNull() && (closed || !e.hasEnteredValue(r, name)) {
			e.setIfValid(d, r, name, v)
		}
	}
	return nil
}

// stageOf returns the opportunity's stage record, or nil if its pipeline has no stage with that name.
func (e entity) stageOf(d *decide.Draft, r *crm.Record) (*crm.Record, error) {
	pipeline, stage := e.entityNamed(d, "pipeline"), e.entityNamed(d, "stage")
	name := pipeline.compatibleField("name")
	if name == nil || !name.Unique || !stage.isChildOf("pipeline") {
		return nil, nil
	}
	pipelineName := e.value(r, "pipeline")
	if pipelineName.IsNull() {
		pipelineName = crm.TextValue(SalesPipeline)
	}
	p, err := d.Lookup(pipeline.Entity, name, pipelineName)
	if p == nil || err != nil {
		return nil, err
	}
	for s, err := range pipeline.children(d, p.ID, "stage") {
		if err != nil || crm.FoldText(stage.value(s, "name").Str()) == crm.FoldText(e.value(r, "stage").Str()) {
			return s, err
		}
	}
	return nil, nil
}
