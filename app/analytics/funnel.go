package analytics

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics"
	"github.com/tradepost-crm/tradepost/crm/analytics/funnel"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// Funnel follows the opportunities that were created in a period through the stages of their pipeline, up to now. The
// error has crm.CodeNotFound for an unknown pipeline, and analytics.CodeInsufficientData if it has no opportunities.
func (s *Service) Funnel(ctx context.Context, c *app.Call, q api.FunnelQuery) (api.Funnel, error) {
	q.Pipeline = cmp.Or(q.Pipeline, derive.SalesPipeline)
	in, err := app.Query(ctx, c, func(rd *app.Reader) (funnelInput, error) { return s.readFunnel(ctx, rd, q) })
	if err != nil {
		return api.Funnel{}, err
	}
	if in.opportunities.Len == 0 {
		return api.Funnel{}, analytics.InsufficientData("opportunity in the pipeline and period", 0, 1)
	}
	return in.describe(q.Pipeline, funnel.Count(len(in.open), in.deals())), nil
}

// A funnelInput is what a funnel reads.
type funnelInput struct {
	open, won, lost        []string // the stages of the pipeline
	filter                 string   // selects the opportunities
	opportunities, changes Frame
}

func (s *Service) readFunnel(ctx context.Context, rd *app.Reader, q api.FunnelQuery) (in funnelInput, err error) {
	where, err := funnelCohort(rd, q)
	if err != nil {
		return in, err
	}
	in.filter = report.AndFilters(q.Filter, where)
	if in.opportunities, err = s.Select(ctx, rd, Selection{Entity: "opportunity", Paths: []string{"stage", "created_at"}, Filter: q.Filter, Where: where, IDs: true}); err != nil {
		return in, err
	}
	if in.changes, err = s.Select(ctx, rd, Selection{Entity: "stage_change", Paths: []string{"opportunity", "from_stage", "created_at", "stayed_seconds"}}); err != nil {
		return in, err
	}
	stages, err := s.Select(ctx, rd, Selection{Entity: "stage", Paths: []string{"name", "position", "result"}, Where: "pipeline.name == " + query.Literal(crm.TextValue(q.Pipeline))})
	if err != nil {
		return in, err
	}
	if in.setStages(stages); len(in.open) == 0 {
		return in, &crm.Error{Code: crm.CodeNotFound, Item: "pipeline", Message: fmt.Sprintf("there is no pipeline %q with open stages; check its name and stages", app.Truncate(q.Pipeline))}
	}
	return in, nil
}

// funnelCohort returns the condition for the pipeline and the creation dates.
func funnelCohort(rd *app.Reader, q api.FunnelQuery) (string, error) {
	asOf, _, err := pastAsOf(rd, q.AsOf)
	if err != nil {
		return "", err
	}
	where := "pipeline == " + query.Literal(crm.TextValue(q.Pipeline))
	if crm.FoldText(q.Pipeline) == crm.FoldText(derive.SalesPipeline) {
		where = "(" + where + " || pipeline == null)"
	}
	if q.From != "" {
		if from, err := time.Parse(time.DateOnly, q.From); err != nil || from.After(asOf) {
			return "", app.Invalid("from", "%q is not a date on or before %s", app.Truncate(q.From), asOf.Format(time.DateOnly))
		}
		where += fmt.Sprintf(" && created_at >= date(%q)", q.From)
	}
	return where + " && created_at < " + query.Literal(crm.DateValue(asOf.AddDate(0, 0, 1))), nil
}

func (in *funnelInput) setStages(f Frame) {
	text := func(column, row int) string { return f.Columns[column].Values[f.Columns[column].Codes[row]].Str() }
	rows, positions := make([]int, f.Len), f.Columns[1].Numbers
	for i := range rows {
		rows[i] = i
	}
	slices.SortFunc(rows, func(a, b int) int {
		return cmp.Or(cmp.Compare(positions[a], positions[b]), cmp.Compare(text(0, a), text(0, b)))
	})
	byResult := map[string]*[]string{"won": &in.won, "lost": &in.lost}
	for _, row := range rows {
		if name := text(0, row); in.position(name) == funnel.Foreign {
			list := cmp.Or(byResult[text(2, row)], &in.open)
			*list = append(*list, name)
		}
	}
}

func (in *funnelInput) position(stage string) funnel.Position {
	same := func(name string) bool { return crm.FoldText(name) == crm.FoldText(stage) }
	switch i := slices.IndexFunc(in.open, same); {
	case i >= 0:
		return funnel.Position(i)
	case slices.ContainsFunc(in.won, same):
		return funnel.Won
	case slices.ContainsFunc(in.lost, same):
		return funnel.Lost
	}
	return funnel.Foreign
}

// positions returns the position of each code of a column of stage names.
func (in *funnelInput) positions(stages report.Vector) (out []funnel.Position) {
	for _, v := range stages.Values {
		out = append(out, in.position(v.Str()))
	}
	return out
}

func (in *funnelInput) deals() []funnel.Deal {
	c, o := in.changes.Columns, in.opportunities.Columns
	stays, positions := make(map[crm.RecordID][]funnel.Stay, len(c[0].Links)), in.positions(c[1])
	for row, code := range c[0].Codes {
		id := c[0].Links[code]
		stays[id] = append(stays[id], funnel.Stay{Stage: positions[c[1].Codes[row]], End: c[2].Numbers[row] / 1000, Duration: c[3].Numbers[row], Untimed: c[3].IsNull(row)})
	}
	deals, positions := make([]funnel.Deal, in.opportunities.Len), in.positions(o[0])
	for row, id := range in.opportunities.IDs {
		deals[row] = funnel.Deal{Created: o[1].Numbers[row] / 1000, Stage: positions[o[0].Codes[row]], Stays: stays[id]}
	}
	return deals
}

// isIn returns the condition that an opportunity is in one of the stages. It lists only the values in use, because
// a stage need not be an option of the field.
func (in *funnelInput) isIn(stages ...string) string {
	var used []string
	for _, v := range in.opportunities.Columns[0].Values {
		if slices.ContainsFunc(stages, func(name string) bool { return crm.FoldText(name) == crm.FoldText(v.Str()) }) {
			used = append(used, v.Str())
		}
	}
	slices.Sort(used)
	return stageList("stage", used)
}

// wasIn returns the condition that an opportunity is or ever was in one of the stages.
func (in *funnelInput) wasIn(stages ...string) string {
	return fmt.Sprintf("(%s || exists(stage_change, %s))", in.isIn(stages...), stageList("from_stage", stages))
}

func stageList(field string, stages []string) string {
	literals := make([]string, len(stages))
	for i, name := range stages {
		literals[i] = query.Literal(crm.TextValue(name))
	}
	return field + " in [" + strings.Join(literals, ", ") + "]"
}

// describe pairs each count of f with the filter that selects the same opportunities.
func (in *funnelInput) describe(pipeline string, f funnel.Funnel) api.Funnel {
	count := func(n int, conditions ...string) api.DealCount {
		return api.DealCount{Count: n, Filter: strings.Join(append([]string{in.filter}, conditions...), " && ")}
	}
	known, won, lost := in.isIn(slices.Concat(in.open, in.won, in.lost)...), in.isIn(in.won...), in.isIn(in.lost...)
	hasHistory := in.wasIn(in.open...)
	out := api.Funnel{Pipeline: pipeline, Total: count(in.opportunities.Len), Won: count(f.Won, won), Lost: count(f.Lost, lost),
		WinRate: optionalRatio(f.Won, f.Won+f.Lost), WonWithHistory: count(f.Stages[len(f.Stages)-1].Advanced, won, hasHistory),
		NoHistory: count(f.NoHistory, known, "!"+hasHistory), UnknownStage: count(f.Foreign, "!("+known+")")}
	for i, s := range f.Stages {
		visited := in.wasIn(in.open[i])
		reached, furthest := fmt.Sprintf("%s && (%s || %s && %s)", known, in.wasIn(in.open[i:]...), won, hasHistory), visited
		if later := in.open[i+1:]; len(later) > 0 {
			furthest += " && !" + in.wasIn(later...)
		}
		stage := api.FunnelStage{Name: in.open[i], Reached: count(s.Reached, reached), Skipped: count(s.Skipped, reached, "!"+visited),
			Open: count(s.Open, in.isIn(in.open...), furthest), Lost: count(s.Lost, lost, furthest),
			Conversion: optionalRatio(s.Advanced, s.Reached), Timed: len(s.Durations)}
		if stage.Timed > 0 {
			stage.MedianDays = new(round3(s.Median() / (24 * time.Hour).Seconds()))
		}
		out.Stages = append(out.Stages, stage)
	}
	return out
}

// optionalRatio returns nil unless whole is positive.
func optionalRatio[T int | float64](part, whole T) *float64 {
	if whole <= 0 {
		return nil
	}
	return new(float64(part) / float64(whole))
}
