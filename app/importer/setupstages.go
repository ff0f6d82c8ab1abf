package importer

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/app/importer/preset"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	maxStages   = 2000 // combinations of pipeline, stage and result
	sampleDeals = 100
)

var (
	stageResults = []string{crm.ResultOpen, crm.ResultWon, crm.ResultLost}
	// fallbackStages names the stage that a pipeline gets for a result if the other system has none.
	fallbackStages = map[string]string{crm.ResultOpen: "Open", crm.ResultWon: "Closed Won", crm.ResultLost: "Closed Lost"}
	closedWord     = regexp.MustCompile(`(?i)^[\d\W_]*(?:closed|deal)?[\W_]*(won|lost)\W*$`)
)

// A sourceStage is a stageKey that occurs in an archive.
type sourceStage struct {
	stageKey
	position      float64        // +Inf if unknown
	probabilities map[string]int // rows by probability
	target        *plannedStage
	isOutdated    bool // the target had the most common probability, and was given another here
}

// A plannedStage is a stage that exists, or that the setup creates.
type plannedStage struct {
	id, pipeline crm.RecordID
	name, result string
	isNew        bool
	position     float64
	probability  string
}

// A stagePlan finds or creates a stage for each stageKey.
type stagePlan struct {
	stages []*sourceStage // in the order of their first rows
	byKey  map[stageKey]*sourceStage
	deals  []string // the first IDs
}

func newStagePlan() *stagePlan { return &stagePlan{byKey: map[stageKey]*sourceStage{}} }

func (p *stagePlan) addListed(get func(string) string) error {
	return p.add(get("name"), get, math.MaxInt32/2)
}

func (p *stagePlan) addDeal(get func(string) string) error {
	if len(p.deals) < sampleDeals && get("pipeline") == "" {
		p.deals = append(p.deals, retain(get("external_id")))
	}
	return p.add(get("stage"), get, 1)
}

// add notes a stage. weight is how much its probability counts.
func (p *stagePlan) add(name string, get func(string) string, weight int) error {
	k := stageKey{get("pipeline"), name, strings.ToLower(get("result"))}
	if k.result != "" && !slices.Contains(stageResults, k.result) || max(len(k.pipeline), len(k.name)) > maxSurveyText {
		return nil // the row fails
	}
	s := p.byKey[k]
	if s == nil {
		if len(p.stages) == maxStages {
			return &crm.Error{Code: crm.CodeTooLarge, Message: fmt.Sprintf("the archive has more than %d stages; import it in parts", maxStages)}
		}
		k = stageKey{retain(k.pipeline), retain(k.name), retain(k.result)}
		s = &sourceStage{stageKey: k, position: math.Inf(1), probabilities: map[string]int{}}
		number := name[:len(name)-len(strings.TrimLeft(name, decimalDigits))] // as in "2-Develop"
		if text := cmp.Or(get("position"), number); text != "" {
			s.position = approximate(text)
		}
		p.stages, p.byKey[k] = append(p.stages, s), s
	}
	if text := get("probability"); text != "" && len(s.probabilities) <= 100 {
		s.probabilities[retain(text)] += weight
	}
	return nil
}

// probability returns the most common probability in percent, or "".
func (s *sourceStage) probability(system *preset.Preset) string {
	text := mostCommon(s.probabilities)
	x := approximate(text)
	if system.Percentages == api.AsFraction && x <= 1 && !strings.Contains(text, "%") {
		x *= 100
	}
	if text == "" || x < 0 || x > 100 {
		return ""
	}
	return strconv.Itoa(int(math.Round(x)))
}

// plan sets the target of each stage, and adds the new pipelines and stages to the setup.
func (p *stagePlan) plan(rd *store.Reader, d *planDraft, system *preset.Preset) {
	var pipelines []*pipelinePlan
	unnamed := ""
	if slices.ContainsFunc(p.stages, func(s *sourceStage) bool { return s.pipeline == "" }) {
		unnamed = d.ask(api.ImportQuestion{Kind: "pipeline", Answer: p.proposePipeline(rd, d, system),
			Text: "Which new or existing pipeline gets the opportunities that name none?"})
	}
	// Open deals come first, so that they get a name that closed deals also have.
	rank := func(s *sourceStage) int { return slices.Index(stageResults, s.result) }
	slices.SortStableFunc(p.stages, func(a, b *sourceStage) int { return rank(a) - rank(b) })
	for _, s := range p.stages {
		name := cmp.Or(s.pipeline, unnamed)
		if existing := rd.FullSchema().Settings("pipeline").Named(name); existing != nil {
			name = existing.Name
		}
		i := slices.IndexFunc(pipelines, func(o *pipelinePlan) bool { return crm.FoldText(o.name) == crm.FoldText(name) })
		if i < 0 {
			i, pipelines = len(pipelines), append(pipelines, newPipelinePlan(rd, d, system, name))
		}
		pipelines[i].sources = append(pipelines[i].sources, s)
	}
	for _, pipeline := range pipelines {
		for _, s := range pipeline.sources {
			pipeline.add(s)
		}
		pipeline.finish()
	}
}

// proposePipeline returns the pipeline that an earlier import used, or one that has all the stages, or a new one.
func (p *stagePlan) proposePipeline(rd *store.Reader, d *planDraft, system *preset.Preset) string {
	schema := rd.FullSchema()
	e, used := schema.EntityByID(catalog.Opportunity), map[string]int{}
	for _, key := range p.deals {
		rec, err := rd.RecordByKey(e, e.Field(field.ExternalID), crm.TextValue(key))
		if d.fail(err); rec != nil {
			f := e.Field(field.Pipeline)
			used[f.Display(rec.Value(f.ID)).Str()]++
		}
	}
	name := cmp.Or(system.Pipeline, system.Name)
	if complete := schema.Settings("pipeline").Find(func(pipeline *crm.Setting) bool {
		stages := schema.Settings("stage").In(pipeline.Key)
		return !slices.ContainsFunc(p.stages, func(s *sourceStage) bool {
			return s.pipeline == "" && s.name != "" && stages.Named(s.name) == nil
		})
	}); complete != nil {
		name = complete.Name
	}
	return cmp.Or(mostCommon(used), name)
}

// A pipelinePlan holds the stages of one pipeline.
type pipelinePlan struct {
	*planDraft
	rd       *store.Reader
	system   *preset.Preset
	id       crm.RecordID
	name     string
	existing crm.Settings
	stages   []*plannedStage
	sources  []*sourceStage
}

func newPipelinePlan(rd *store.Reader, d *planDraft, system *preset.Preset, name string) *pipelinePlan {
	p, schema := &pipelinePlan{planDraft: d, rd: rd, system: system, name: name}, rd.FullSchema()
	p.id, _ = d.findSetting(rd, catalog.Pipeline, crm.ImportedID("pipeline", crm.FoldText(name)))
	existing := cmp.Or(schema.Settings("pipeline").Named(name), schema.Settings("pipeline").Named(p.id.String()))
	if existing == nil {
		d.addRecord(api.PlannedSetting{Kind: "pipeline", Name: name}, schema.EntityByID(catalog.Pipeline), p.id, map[string]string{"name": name})
		return p
	}
	p.id, p.existing = existing.Record.ID, schema.Settings("stage").In(existing.Key)
	position := schema.EntityByID(catalog.Stage).Field(field.Position)
	for _, s := range p.existing {
		d.settle("stage_probability", s.Name, cmp.Or(rd.Row(s.Record).Value(field.Probability).String(), "0"))
		p.stages = append(p.stages, &plannedStage{id: s.Record.ID, pipeline: p.id, name: s.Name, result: s.Result,
			position: float64(s.Record.Value(position.ID).Int())})
	}
	return p
}

func (p *pipelinePlan) find(match func(*plannedStage) bool) *plannedStage {
	if i := slices.IndexFunc(p.stages, match); i >= 0 {
		return p.stages[i]
	}
	return nil
}

func (p *pipelinePlan) named(name string) *plannedStage {
	if renamed := p.existing.Named(name); renamed != nil {
		name = renamed.Name
	}
	name = crm.FoldText(name)
	if s := p.find(func(s *plannedStage) bool { return crm.FoldText(s.name) == name }); s != nil {
		return s
	}
	return p.successorOf(p.stageID(name))
}

// stageID returns the ID of the first stage that an import creates for a folded name.
func (p *pipelinePlan) stageID(folded string) crm.RecordID {
	return p.id.Derive("imported stage " + folded)
}

// successorOf returns the stage that got the opportunities of a deleted one and has the same result, or nil.
func (p *pipelinePlan) successorOf(id crm.RecordID) *plannedStage {
	for seen := map[crm.RecordID]bool{}; !id.IsZero() && !seen[id]; {
		seen[id] = true
		rec, err := p.rd.Record(catalog.Stage, id)
		if p.fail(err); rec == nil || !rec.Deleted {
			return nil
		}
		deleted := p.rd.FullSchema().EntityByID(catalog.Stage).Row(rec)
		id = deleted.Link(field.Successor)
		if s := p.find(func(s *plannedStage) bool { return s.id == id && s.result == deleted.Text(field.Result) }); s != nil {
			return s
		}
	}
	return nil
}

// ensure returns the stage with a name and a result. If the name has another result, it is extended.
func (p *pipelinePlan) ensure(name, result string) *plannedStage {
	for s := p.named(name); s != nil; s = p.named(name) {
		if s.result == result {
			return s
		}
		name += " (" + result + ")"
	}
	s := &plannedStage{pipeline: p.id, name: name, result: result, isNew: true, position: math.Inf(1),
		probability: map[string]string{crm.ResultWon: "100", crm.ResultLost: "0"}[result]}
	s.id, _ = p.findSetting(p.rd, catalog.Stage, p.stageID(crm.FoldText(name)))
	p.stages = append(p.stages, s)
	return s
}

// add sets the target of a stage, unless only its result counts.
func (p *pipelinePlan) add(s *sourceStage) {
	if s.name == "" {
		return
	}
	result := p.resultOf(s)
	p.settle("stage_result", s.name, result)
	stage := p.ensure(s.name, result)
	if stage.isNew {
		stage.position = min(stage.position, s.position)
	}
	if s.result == "" || s.result == result {
		s.target, stage.probability = stage, cmp.Or(stage.probability, s.probability(p.system))
		s.isOutdated = p.hadProbability(stage, s.probability(p.system))
	}
}

// hadProbability reports whether an edit has replaced a stage's probability of that many percent.
func (p *pipelinePlan) hadProbability(stage *plannedStage, percent string) bool {
	if stage.isNew || percent == "" {
		return false
	}
	rec, err := p.rd.Record(catalog.Stage, stage.id)
	if p.fail(err); rec == nil {
		return false
	}
	past, err := p.rd.History(rec)
	p.fail(err)
	return slices.ContainsFunc(past, func(r *crm.Record) bool {
		v := p.rd.FullSchema().EntityByID(catalog.Stage).Row(r).Value(field.Probability)
		return !v.IsNull() && approximate(v.String()) == approximate(percent)
	})
}

// namedResult returns won or lost if that is all that a stage's name says, and otherwise "".
func namedResult(name string) string {
	if word := closedWord.FindStringSubmatch(name); word != nil {
		return strings.ToLower(word[1])
	}
	return ""
}

// resultOf returns the result of the stage that s names, and asks if nothing shows it.
func (p *pipelinePlan) resultOf(s *sourceStage) string {
	known, proposed := p.named(s.name), namedResult(s.name)
	hasOther := func(result string) bool {
		return slices.ContainsFunc(p.sources, func(o *sourceStage) bool { return cmp.Or(o.result, namedResult(o.name)) == result })
	}
	switch i, probability := p.system.StageIndex(s.name), s.probability(p.system); {
	case s.result != "" && (!p.system.OpenStages || s.result == proposed || known != nil && known.result == s.result):
		return s.result
	case s.result == "" && known != nil:
		return known.result
	case p.system.OpenStages:
		return crm.ResultOpen
	case i >= 0:
		return cmp.Or(namedResult(p.system.Stages[i].Closest), crm.ResultOpen)
	case proposed != "":
	case probability == "100":
		proposed = crm.ResultWon
	case probability != "0" && (probability != "" || hasOther(crm.ResultWon) && hasOther(crm.ResultLost)):
		proposed = crm.ResultOpen
	}
	answer := p.ask(api.ImportQuestion{Kind: "stage_result", Subject: s.name, Choices: stageResults, Answer: proposed,
		Text: "Is an opportunity in the stage " + s.name + " open, won or lost?"})
	return cmp.Or(answer, crm.ResultOpen) // the import cannot start without an answer
}

// finish orders the new stages, sets the remaining targets, and adds the new stages to the setup.
func (p *pipelinePlan) finish() {
	p.askProbabilities()
	p.sortNew()
	for _, result := range stageResults {
		waiting := slices.DeleteFunc(slices.Clone(p.sources), func(s *sourceStage) bool {
			return s.target != nil || cmp.Or(s.result, crm.ResultOpen) != result
		})
		first := p.find(func(s *plannedStage) bool { return s.result == result })
		if first == nil && (len(waiting) > 0 || len(p.existing) == 0) {
			first = p.ensure(fallbackStages[result], result)
		}
		for _, s := range waiting {
			s.target = first
		}
	}
	p.sortNew()
	last := map[string]float64{} // by result, the position of the last existing stage; a new stage with it sorts after that
	for i, s := range p.stages {
		if !s.isNew {
			last[s.result] = s.position
			continue
		}
		position := strconv.Itoa(int(cmp.Or(last[s.result], float64(i+1))))
		texts := map[string]string{"pipeline": p.id.String(), "name": s.name, "result": s.result, "position": position, "probability": s.probability}
		if percent, err := strconv.ParseFloat(s.probability, 64); err == nil && !isClosed(s.result) {
			texts[field.ForecastCategory] = catalog.ForecastCategoryAt(percent)
		}
		setting := api.PlannedSetting{Kind: "stage", Name: s.name, Parent: p.name, Detail: s.result}
		p.addRecord(setting, p.rd.FullSchema().EntityByID(catalog.Stage), s.id, texts)
	}
}

// hasOwnStages reports whether a new open stage is not one of the system's defaults, whose order is known.
func (p *pipelinePlan) hasOwnStages() bool {
	isOwn := func(s *plannedStage) bool { return s.isNew && !isClosed(s.result) && p.system.StageIndex(s.name) < 0 }
	return slices.ContainsFunc(p.stages, isOwn)
}

// askProbabilities asks for those that the files do not show, because they also order the stages.
func (p *pipelinePlan) askProbabilities() {
	if !p.hasOwnStages() {
		p.borrowProbabilities()
		return
	}
	for _, s := range p.stages[len(p.existing):] {
		if s.probability != "" {
			continue
		}
		q := api.ImportQuestion{Kind: "stage_probability", Subject: s.name, Answer: "0",
			Text: "What is the probability of the stage " + s.name + " in percent? It also orders the stages."}
		answer := p.ask(q)
		if percent, err := strconv.Atoi(strings.TrimRight(answer, " %")); err != nil || percent < 0 || percent > 100 {
			p.fail(usageError(questionID(q.Kind, s.name), "%q is not a whole number from 0 to 100", crm.Clip(answer)))
		} else if percent > 0 {
			s.probability = strconv.Itoa(percent)
		}
	}
}

// borrowProbabilities gives the system's default stages the probabilities of the closest built-in ones, if the files show
// none. Otherwise their opportunities would add nothing to a forecast.
func (p *pipelinePlan) borrowProbabilities() {
	schema := p.rd.FullSchema()
	for _, s := range p.stages[len(p.existing):] {
		i := p.system.StageIndex(s.name)
		if i < 0 || s.probability != "" {
			continue
		}
		if closest := schema.Settings("stage").ByKey(p.system.Stages[i].Closest); closest != nil {
			s.probability = schema.EntityByID(catalog.Stage).Row(closest.Record).Value(field.Probability).String()
		}
	}
}

func (p *pipelinePlan) sortNew() {
	stages, hasOwn := p.stages[len(p.existing):], p.hasOwnStages()
	slices.SortStableFunc(stages, func(a, b *plannedStage) int {
		byProbability := 0
		if hasOwn {
			byProbability = cmp.Compare(approximate(a.probability), approximate(b.probability))
		}
		return cmp.Or(slices.Index(stageResults, a.result)-slices.Index(stageResults, b.result), cmp.Compare(a.position, b.position),
			byProbability, p.system.StageIndex(a.name)-p.system.StageIndex(b.name))
	})
}

// choices returns the stage for each key, after the setup.
func (p *stagePlan) choices(schema *crm.Schema) map[stageKey]stageChoice {
	pipelines, all := schema.Settings("pipeline"), schema.Settings("stage")
	out := map[stageKey]stageChoice{}
	for k, s := range p.byKey {
		pipeline := cmp.Or(pipelines.Named(s.target.pipeline.String()), cmp.Or(pipelines...))
		if pipeline == nil {
			continue
		}
		stages := all.In(pipeline.Key)
		own := stages.Named(s.target.id.String())
		if stage := cmp.Or(own, stages.Closest(s.target.name, s.target.result)); stage != nil {
			choice := stageChoice{pipeline: pipeline.Name, stage: stage.Name, result: stage.Result, isSubstitute: own == nil}
			if s.isOutdated {
				choice.formerProbability = mostCommon(s.probabilities)
			}
			out[k] = choice
		}
	}
	return out
}
