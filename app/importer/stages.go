package importer

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A stageKey is what a row of another system says about the stage of a deal. Each part may be empty.
type stageKey struct{ pipeline, name, result string }

// A stageChoice is the pipeline and the stage that a row gets, each as a name or an ID.
type stageChoice struct {
	pipeline, stage string
	result          string // of that stage; "" if it does not exist
	isSubstitute    bool   // the caller could not create the row's own stage

	formerProbability string // one that the stage no longer has, as the file writes it; "" if there is none
}

func isClosed(result string) bool { return result == crm.ResultWon || result == crm.ResultLost }

// translateStage sets the pipeline and the stage of a row. The row fails if its deal would get another result.
func (m *mapping) translateStage(row *fileRow) {
	tr := m.preset
	if !m.setsStageByRule() {
		return
	}
	pipeline, stage := tr.value(row, field.Pipeline), tr.value(row, field.Stage)
	k := stageKey{pipeline.text, stage.text, strings.ToLower(tr.value(row, field.Result).text)}
	choice, ok := tr.stages[k]
	if !ok {
		choice = m.closestStage(k)
	}
	pipeline.text, stage.text = choice.pipeline, choice.stage
	if isClosed(choice.result) { // the stage determines them
		tr.value(row, field.Probability).text, tr.value(row, field.ForecastCategory).text = "", ""
	}
	probability := tr.value(row, field.Probability)
	if former := choice.formerProbability; former != "" && approximate(probability.text) == approximate(former) {
		probability.text = ""
	}
	column := tr.Rules[tr.Index("stage")].Columns[0]
	switch isUnknown := choice.result == "" && choice.stage != ""; { // parsing reports an unknown stage
	case k.result != "" && !isUnknown && k.result != cmp.Or(choice.result, crm.ResultOpen):
		row.err = m.rowError(*row, column, cellError(k.result, "is not the result of a matching stage; add one in Settings > Pipelines"))
	case choice.isSubstitute:
		row.dropped = m.rowError(*row, column, cellError(k.name, "does not exist; an administrator can add it in Settings"))
	}
}

func (m *mapping) setsStageByRule() bool {
	for i := range m.targets {
		if t := &m.targets[i]; t.rule > 0 && t.field.Within != "" {
			return true
		}
	}
	return false
}

// closestStage chooses among the existing stages. The other system's default pipeline and stages stand for ours, unless
// the company has ones with those names.
func (m *mapping) closestStage(k stageKey) stageChoice {
	p, pipelines, stages := m.preset.Preset, m.schema.Settings("pipeline"), m.schema.Settings("stage")
	choice, pipeline := stageChoice{pipeline: k.pipeline, stage: k.name}, pipelines.Named(k.pipeline)
	if pipeline == nil && k.pipeline != "" && strings.EqualFold(k.pipeline, p.Pipeline) {
		pipeline = cmp.Or(pipelines...)
	}
	if pipeline != nil {
		choice.pipeline, stages = pipeline.Name, stages.In(pipeline.Key)
	}
	stage := stages.Named(k.name)
	if i := p.StageIndex(k.name); stage == nil && i >= 0 {
		stage = stages.ByKey(p.Stages[i].Closest)
	}
	switch {
	case !isClosed(k.result):
	case stage != nil:
		stage = cmp.Or(stages.In(stage.GroupKey).Closest(stage.Name, k.result), stage)
	case p.OpenStages || k.name == "":
		stage = stages.Closest("", k.result)
	}
	if stage != nil {
		choice.stage, choice.result = stage.Name, stage.Result
	}
	return choice
}

// stageWarnings lists the names that closestStage replaces.
func (m *mapping) stageWarnings() (out []string) {
	for _, t := range m.targets {
		var replaced []string
		note := func(from, to string) {
			if !strings.EqualFold(from, to) {
				replaced = append(replaced, from+" → "+to)
			}
		}
		switch p := m.preset.Preset; {
		case t.rule == 0:
		case t.field.Source == "pipeline":
			note(p.Pipeline, m.closestStage(stageKey{pipeline: p.Pipeline}).pipeline)
		case t.field.Within != "":
			for _, s := range p.Stages {
				note(s.Name, m.closestStage(stageKey{name: s.Name}).stage)
			}
		}
		if replaced != nil {
			const format = "values in the column %s are imported as follows: %s; to keep a name, first add it in Settings > Pipelines"
			out = append(out, fmt.Sprintf(format, m.header[t.column], strings.Join(replaced, ", ")))
		}
	}
	return out
}

// resolveStages finds each row's stage in its pipeline, as the commit would. The import needs the stored form earlier,
// to recognize unchanged rows and to log values that an undo can compare.
func resolveStages(e *crm.Entity, items []*item) {
	for _, f := range e.Fields {
		within := e.Field(f.Within)
		if within == nil {
			continue
		}
		for _, it := range items {
			if !it.viable() || it.draft.values[f].IsNull() {
				continue
			}
			group := it.draft.values[within]
			if group.IsNull() {
				group = it.existing.value(within)
			}
			it.draft.values[f], _ = f.Resolve(it.draft.values[f], group) // the decision reports a stage of another pipeline
		}
	}
}
