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
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/report"
)

// Funnel follows the opportunities that were created in a period through the stages of their pipeline, up to now. The
// error has crm.CodeNotFound for an unknown pipeline, and analytics.CodeInsufficientData if it has no opportunities.
func (s *Service) Funnel(ctx context.Context, c *app.Call, q api.FunnelQuery) (api.Funnel, error) {
	in, err := app.Query(ctx, c, func(rd *app.Reader) (funnelInput, error) { return s.readFunnel(ctx, rd, q) })
	if err != nil {
		return api.Funnel{}, err
	}
	if in.opportunities.Len == 0 {
		return api.Funnel{}, analytics.InsufficientData("opportunity in the pipeline and period", 0, 1)
	}
	return in.describe(funnel.Count(len(in.open), in.deals())), nil
}

// A funnelInput is what a funnel reads.
type funnelInput struct {
	pipeline               string
	open, won, lost        []string // the stages of the pipeline
	filter                 string   // selects the opportunities
	opportunities, changes Frame
}

// readFunnel reads the named pipeline, or else the oldest one in which the query finds opportunities.
func (s *Service) readFunnel(ctx context.Context, rd *app.Reader, q api.FunnelQuery) (funnelInput, error) {
	first, err := s.readPipeline(ctx, rd, q)
	if err != nil || q.Pipeline != "" || first.opportunities.Len > 0 {
		return first, err
	}
	for _, pipeline := range rd.Schema().Settings("pipeline")[1:] {
		q.Pipeline = pipeline.Name
		in, err := s.readPipeline(ctx, rd, q)
		if in.opportunities.Len > 0 || err != nil && crm.CodeOf(err) != crm.CodeNotFound {
			return in, err
		}
	}
	return first, nil
}

func (s *Service) readPipeline(ctx context.Context, rd *app.Reader, q api.FunnelQuery) (in funnelInput, err error) {
	if err := in.setPipeline(rd.Schema(), q.Pipeline); err != nil {
		return in, err
	}
	q.Pipeline = in.pipeline
	where, err := funnelCohort(rd, q)
	if err != nil {
		return in, err
	}
	in.filter = report.AndFilters(q.Filter, where)
	in.opportunities, err = s.Select(ctx, rd, Selection{
		Entity: "opportunity",
		Paths:  []string{field.Stage, field.CreatedAt},
		Filter: q.Filter,
		Where:  where,
		IDs:    true,
	})
	if err != nil {
		return in, err
	}
	in.changes, err = s.Select(ctx, rd, Selection{
		Entity: "stage_change",
		Paths:  []string{field.Opportunity, field.FromStage, field.CreatedAt, field.StayedSeconds},
	})
	if err != nil {
		return in, err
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
	if q.From != "" {
		if from, err := time.Parse(time.DateOnly, q.From); err != nil || from.After(asOf) {
			return "", app.Invalid("from", "%q is not a date on or before %s", app.Truncate(q.From), asOf.Format(time.DateOnly))
		}
		where += fmt.Sprintf(" && created_at >= date(%q)", q.From)
	}
	return where + " && created_at < " + query.Literal(crm.DateValue(asOf.AddDate(0, 0, 1))), nil
}

// setPipeline reads the stages of the named pipeline, or of the oldest if name is empty.
func (in *funnelInput) setPipeline(schema *crm.Schema, name string) error {
	pipelines := schema.Settings("pipeline")
	if name != "" {
		pipelines = pipelines.Matching(name)
	}
	if len(pipelines) > 0 {
		in.pipeline = pipelines[0].Name
		byResult := map[string]*[]string{crm.ResultWon: &in.won, crm.ResultLost: &in.lost}
		for _, stage := range schema.Settings("stage").In(pipelines[0].Key) {
			list := cmp.Or(byResult[stage.Result], &in.open)
			*list = append(*list, stage.Name)
		}
	}
	if len(in.open) == 0 {
		message := fmt.Sprintf("there is no pipeline %q with open stages; check its name and stages", app.Truncate(cmp.Or(in.pipeline, name)))
		return &crm.Error{Code: crm.CodeNotFound, Item: "pipeline", Message: message}
	}
	return nil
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
		stays[id] = append(stays[id], funnel.Stay{
			Stage:    positions[c[1].Codes[row]],
			End:      c[2].Numbers[row] / 1000,
			Duration: c[3].Numbers[row],
			Untimed:  c[3].IsNull(row),
		})
	}
	deals, positions := make([]funnel.Deal, in.opportunities.Len), in.positions(o[0])
	for row, id := range in.opportunities.IDs {
		deals[row] = funnel.Deal{Created: o[1].Numbers[row] / 1000, Stage: positions[o[0].Codes[row]], Stays: stays[id]}
	}
	return deals
}

// isIn returns the condition that an opportunity is in one of the stages.
func (in *funnelInput) isIn(stages ...string) string { return stageList(field.Stage, stages) }

// wasIn returns the condition that an opportunity is or ever was in one of the stages.
func (in *funnelInput) wasIn(stages ...string) string {
	return fmt.Sprintf("(%s || exists(stage_change, %s))", in.isIn(stages...), stageList(field.FromStage, stages))
}

func stageList(field string, stages []string) string {
	literals := make([]string, len(stages))
	for i, name := range stages {
		literals[i] = query.Literal(crm.TextValue(name))
	}
	return field + " in [" + strings.Join(literals, ", ") + "]"
}

// describe pairs each count of f with the filter that selects the same opportunities.
func (in *funnelInput) describe(f funnel.Funnel) api.Funnel {
	count := func(n int, conditions ...string) api.DealCount {
		return api.DealCount{Count: n, Filter: strings.Join(append([]string{in.filter}, conditions...), " && ")}
	}
	won, lost := in.isIn(in.won...), in.isIn(in.lost...)
	hasHistory := in.wasIn(in.open...)
	out := api.Funnel{Basis: cmp.Or(in.opportunities.Basis, in.changes.Basis), Pipeline: in.pipeline,
		Total: count(in.opportunities.Len), Won: count(f.Won, won), Lost: count(f.Lost, lost),
		WinRate: optionalRatio(f.Won, f.Won+f.Lost), WonWithHistory: count(f.Stages[len(f.Stages)-1].Advanced, won, hasHistory),
		NoHistory: count(f.NoHistory, "!"+hasHistory)}
	for i, s := range f.Stages {
		visited := in.wasIn(in.open[i])
		reached, furthest := fmt.Sprintf("(%s || %s && %s)", in.wasIn(in.open[i:]...), won, hasHistory), visited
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
