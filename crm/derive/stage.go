package derive

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// IntentUpdateStageDefaults is the intent of an edit that gives the opportunities that it patches the current probability
// and forecast category of their stages, where they have none of their own. The patches need no values.
const IntentUpdateStageDefaults = "opportunity.update_stage_defaults"

// stageDefaultFields are the fields that an opportunity copies from its stage.
var stageDefaultFields = []string{field.Probability, field.ForecastCategory}

// applyStageChanges keeps opportunities, their stage history and the stages consistent with each other.
func applyStageChanges(d *decide.Draft) (err error) {
	for was, now := range d.Changes() {
		switch step := (stageStep{entityOf(d, now), d}); {
		case now.Deleted:
		case step.name() == "opportunity":
			err = step.applyStage(was, now)
		case step.name() == "stage" && step.OptionSource && was != nil:
			err = step.checkResultChange(was, now)
		case step.name() == "stage_change" && step.isChildOf("opportunity") && was == nil:
			err = step.resolveImportedStages(now)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// A stageStep applies the rules of pipelines to the records of one entity in a draft.
type stageStep struct {
	entity
	d *decide.Draft
}

func (step stageStep) applyStage(was, now *crm.Record) error {
	changed := step.fieldsChanged(was, now, []string{field.Stage, field.Pipeline}, stageDefaultFields)
	if !changed && step.d.Mutation().Intent != IntentUpdateStageDefaults {
		return nil
	}
	if err := AssignStage(step.d, was, now); err != nil {
		return err
	}
	stage := step.compatibleField(field.Stage).Setting(step.value(now, field.Stage))
	if stage == nil {
		return nil
	}
	step.applyStageDefaults(now, stage)
	hasMoved := was != nil && !step.value(was, field.Stage).IsNull() && !step.value(was, field.Stage).Equal(stage.Value())
	step.replaceImportedDefaults(now, stage, hasMoved)
	if !hasMoved {
		return nil
	}
	return step.recordStageChange(was, now)
}

// replaceImportedDefaults makes an imported opportunity follow its stage. Other systems export the stage's values with
// each opportunity, so one that equals the stage's does not count as entered. Any other probability from another
// system lasts until a user changes the stage.
func (step stageStep) replaceImportedDefaults(r *crm.Record, stage *crm.Setting, hasMoved bool) {
	isImport := crm.IsImportIntent(step.d.Mutation().Intent)
	for _, name := range stageDefaultFields {
		v := stageDefault(step.d.Schema(), stage, name)
		if v.IsNull() || !step.hasEnteredValue(r, name) {
			continue
		}
		cell := step.Row(r).Cell(name)
		isOutdated := hasMoved && name == field.Probability && r.IsMigrated(cell.Stamp)
		if isImport && isSameValue(cell.Value, v) || !isImport && isOutdated {
			step.setIfValid(step.d, r, name, v)
		}
	}
}

// AssignStage gives an opportunity a pipeline and one of its stages. It does nothing to other records, or when called
// again. was and now come from [decide.Draft.Changes].
//
// Without a pipeline, it gets that of its stage, or the oldest. A new one starts in the first open stage. One that
// changes its pipeline, or is restored after its stage was deleted, keeps its result and, if possible, its stage's name.
func AssignStage(d *decide.Draft, was, now *crm.Record) error {
	e, pipelines := entityOf(d, now), d.Schema().Settings("pipeline")
	f := e.compatibleField(field.Stage)
	if e.name() != "opportunity" || f == nil || f.Source == "" {
		return nil
	}
	if len(pipelines) == 0 {
		e.setIfValid(d, now, field.Result, crm.ChoiceValue(cmp.Or(e.value(now, field.Result).Str(), crm.ResultOpen)))
		return nil
	}
	value := now.Value(f.ID)
	if value.IsNull() && was != nil && !was.Value(f.ID).IsNull() {
		return d.Refuse(e.checkRequired(now, field.Stage))
	}
	stage, pipeline := f.Setting(value), pipelines.ByKey(e.value(now, field.Pipeline).Str())
	if pipeline == nil {
		if pipeline = pipelines[0]; stage != nil {
			pipeline = pipelines.ByKey(stage.GroupKey)
		}
		e.setIfValid(d, now, field.Pipeline, pipeline.Value())
	}
	if stage != nil && stage.GroupKey == pipeline.Key {
		return nil
	}
	if resolved, err := f.Resolve(value, pipeline.Value()); err == nil && f.Setting(resolved) != nil { // a name from a rule or default
		d.Set(now, f.ID, resolved)
		return nil
	}
	stages, result := f.Settings.In(pipeline.Key), cmp.Or(e.value(now, field.Result).Str(), crm.ResultOpen)
	if stage != nil {
		result = stage.Result
	}
	if stage = stages.Closest(f.Display(value).Str(), result); stage == nil {
		const format = "the pipeline %q has no stage with the result %s; choose a stage, or ask an administrator to add one"
		return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: f.Name, Message: fmt.Sprintf(format, pipeline.Name, result)})
	}
	d.Set(now, f.ID, stage.Value())
	return nil
}

// checkResultChange refuses to change the result of a stage that has opportunities, because they store a copy of it.
func (step stageStep) checkResultChange(was, now *crm.Record) error {
	if was.Deleted || step.value(was, field.Result).Equal(step.value(now, field.Result)) {
		return nil
	}
	stage := crm.SettingOf(step.Entity, was)
	for _, c := range step.d.Schema().SettingFields(step.Entity) {
		used, err := step.d.Uses(c, stage)
		if err != nil {
			return err
		}
		if used {
			const format = "the result of the stage %q cannot change while it has opportunities; move them to another stage first"
			return step.d.Refuse(&crm.Error{Code: crm.CodeInvariant, Item: "result", Message: fmt.Sprintf(format, stage.Name)})
		}
	}
	return nil
}

// resolveImportedStages makes an imported stage change refer to the stages of its opportunity's pipeline, if that has
// stages with those names.
func (step stageStep) resolveImportedStages(r *crm.Record) error {
	opportunity := step.entityNamed(step.d, "opportunity")
	deal, err := step.d.Record(opportunity.ID, step.parent(r))
	if deal == nil || err != nil {
		return err
	}
	stages := step.d.Schema().Settings("stage").In(opportunity.value(deal, field.Pipeline).Str())
	for _, name := range []string{field.FromStage, field.ToStage} {
		f, v := step.compatibleField(name), step.value(r, name)
		if stage := stages.Named(f.Display(v).Str()); stage != nil && stage.Key != v.Str() {
			step.d.Set(r, f.ID, stage.Value())
		}
	}
	return nil
}

// recordStageChange creates a stage history record. The time in the previous stage is based on when users
// made the changes, not on when the masters decided them.
func (step stageStep) recordStageChange(was, now *crm.Record) error {
	change := step.entityNamed(step.d, "stage_change")
	created := now.Cell(crm.FieldCreatedAt)
	hasOtherHistory := step.d.Migrates(now) && created != nil && now.IsMigrated(created.Stamp) // which has the real times
	if !change.isChildOf("opportunity") || hasOtherHistory {
		return nil
	}
	cells := []crm.Input{change.Input(change.Parent, crm.LinkValue(now.ID))}
	addCell := func(name string, v crm.Value) {
		if f := change.compatibleField(name); f != nil && f.Check(v) == nil {
			cells = append(cells, crm.Input{Field: f.ID, Value: v})
		}
	}
	since := step.Row(was).Cell(field.Stage).Stamp.HLC
	addCell(field.FromStage, step.value(was, field.Stage))
	addCell(field.StayedSeconds, crm.IntegerValue(max(0, step.d.Now().Millis()-since.Millis())/1000))
	addCell(field.ToStage, step.value(now, field.Stage))
	addCell(field.Amount, step.value(now, field.Amount))
	return step.d.Create(change.Entity, step.d.NewID(now.ID, "stage"), cells...)
}

// abandon makes an open opportunity lost. It keeps its stage only if its pipeline has none for a loss.
func (step stageStep) abandon(r *crm.Record) {
	if step.value(r, field.Result).Str() != crm.ResultOpen {
		return
	}
	stages := step.d.Schema().Settings("stage").In(step.value(r, field.Pipeline).Str())
	if lost := stages.Closest("", crm.ResultLost); lost != nil {
		step.setIfValid(step.d, r, field.Stage, lost.Value())
		step.applyStageDefaults(r, lost)
		return
	}
	step.setIfValid(step.d, r, field.Result, crm.ChoiceValue(crm.ResultLost))
	step.setIfValid(step.d, r, field.ForecastCategory, crm.ChoiceValue(defaultCategories[crm.ResultLost]))
}

// defaultCategories holds the forecast category of a stage that specifies none, by the stage's result.
var defaultCategories = map[string]string{crm.ResultOpen: "Pipeline", crm.ResultWon: "Closed", crm.ResultLost: "Omitted"}

// applyStageDefaults copies the result, probability and forecast category from the stage. Entered values are kept
// while the opportunity is open.
func (step stageStep) applyStageDefaults(r *crm.Record, stage *crm.Setting) {
	step.setIfValid(step.d, r, field.Result, crm.ChoiceValue(stage.Result))
	for _, name := range stageDefaultFields {
		v := stageDefault(step.d.Schema(), stage, name)
		if !step.hasEnteredValue(r, name) || stage.Result != crm.ResultOpen && !v.IsNull() {
			step.setIfValid(step.d, r, name, v)
		}
	}
}

// stageDefault returns the stage's value for one of stageDefaultFields.
func stageDefault(s *crm.Schema, stage *crm.Setting, name string) crm.Value {
	v := entity{s.EntityByID(stage.Record.Entity)}.value(stage.Record, name)
	if v.IsNull() && name == field.ForecastCategory {
		return crm.ChoiceValue(defaultCategories[stage.Result])
	}
	return v
}

// HasOutdatedStageDefaults reports whether the opportunity r, which is in stage, has a probability or forecast category
// that is neither entered nor the stage's.
func HasOutdatedStageDefaults(s *crm.Schema, r *crm.Record, stage *crm.Setting) bool {
	e := entity{s.EntityByID(r.Entity)}
	return slices.ContainsFunc(stageDefaultFields, func(name string) bool {
		return !e.hasEnteredValue(r, name) && !e.value(r, name).Equal(stageDefault(s, stage, name))
	})
}
