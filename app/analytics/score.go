package analytics

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics/scoring"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/report"
)

const (
	maxScoreReasons = 3
	minScoreEffect  = 0.005 // a smaller one rounds to 0 percentage points
)

// Scores ranks the open records that the caller may read. Without a saved model, it first fits one to the closed records
// that the caller may read.
func (s *Service) Scores(ctx context.Context, c *app.Call, in api.ScoreQuery) (out api.Scores, err error) {
	set, p, err := s.scoreModel(ctx, c, in)
	if err != nil {
		return out, err
	}
	frame, err := app.Query(ctx, c, func(rd *app.Reader) (Frame, error) { return s.Select(ctx, rd, p.openRecords(set, in.Filter)) })
	if err != nil {
		return out, err
	}
	table := p.table(frame.Columns)
	rows, scores := make([]int, frame.Len), make([]float64, frame.Len)
	for row := range rows {
		rows[row], scores[row] = row, table.Probability(row)
	}
	slices.SortFunc(rows, func(a, b int) int {
		return cmp.Or(cmp.Compare(scores[b], scores[a]), bytes.Compare(frame.IDs[a][:], frame.IDs[b][:]))
	})
	out = api.Scores{Entity: set["entity"], Outcome: set["outcome"], Evaluation: p.Evaluation, Total: frame.Len, Items: []api.ScoredRecord{}}
	out.Basis, out.MissingRates = frame.Basis, slices.Concat(frame.MissingRates, p.missingRates)
	err = c.ReadAt(ctx, app.Local, func(rd *app.Reader) error {
		e, err := app.EntityOf(rd.Schema(), out.Entity)
		if err != nil {
			return err
		}
		enc := app.Encoder{Reader: rd}
		for _, row := range rows[:min(len(rows), cmp.Or(in.Limit, 50))] {
			if rec, err := rd.Record(e.ID, frame.IDs[row]); err != nil {
				return err
			} else if rec != nil && !rec.Deleted {
				out.Items = append(out.Items, api.ScoredRecord{
					ID:      rd.Disclose(e.Name, rec.ID),
					Title:   e.TitleOf(rec),
					Score:   scores[row],
					Reasons: table.reasons(&enc, row),
				})
			}
		}
		return enc.Err
	})
	return out, err
}

// scoreModel loads the saved model of a query, or fits one.
func (s *Service) scoreModel(ctx context.Context, c *app.Call, in api.ScoreQuery) (Settings, *scoreParameters, error) {
	if in.Model != "" {
		if in != (api.ScoreQuery{Model: in.Model, Filter: in.Filter, Limit: in.Limit}) {
			return nil, nil, app.Invalid("model", "a saved model has its own entity and settings; combine it only with filter and limit")
		}
		m, err := app.Query(ctx, c, func(rd *app.Reader) (*Model, error) { return s.FittedByName(rd, scoreKindName, in.Model) })
		if err != nil {
			return nil, nil, err
		}
		p, err := Parameters[scoreParameters](m)
		return m.Settings, p, err
	}
	set, err := app.Query(ctx, c, func(rd *app.Reader) (Settings, error) {
		return s.scoreKind().complete(ctx, rd, Settings{"entity": in.Entity, "outcome": in.Outcome, "closed": in.Closed, "fields": in.Fields,
			"filter": in.Filter, "date": in.Date, "currency": in.Currency, "as_of": in.AsOf})
	})
	if err != nil {
		return nil, nil, err
	}
	p, err := s.fitScore(ctx, c, set)
	return set, &p, err
}

// openRecords selects the model's inputs for the open records that pass filter.
func (p *scoreParameters) openRecords(set Settings, filter string) Selection {
	sel := scoreSelection(set, report.AndFilters(set["filter"], openCondition(set)))
	sel.Filter, sel.Currency = filter, p.Currency
	for _, in := range p.Inputs {
		sel.Paths = append(sel.Paths, in.Name)
	}
	return sel
}

// A scoreTable scores the rows of a selection from openRecords.
type scoreTable struct {
	scoring.Scorer
	vectors  []report.Vector
	columns  []scoring.Column
	currency string
}

func (p *scoreParameters) table(vectors []report.Vector) scoreTable {
	columns := make([]scoring.Column, len(vectors))
	for i := range vectors {
		columns[i] = scoreColumn(&vectors[i])
	}
	return scoreTable{p.Scorer(columns), vectors, columns, p.Currency}
}

func (t scoreTable) reasons(enc *app.Encoder, row int) []api.ScoreReason {
	reasons := []api.ScoreReason{}
	for i, c := range t.columns {
		if effect := t.Effect(i, row); math.Abs(effect) >= minScoreEffect {
			reasons = append(reasons, api.ScoreReason{Path: c.Name, Value: t.format(enc, i, row), Effect: effect})
		}
	}
	slices.SortStableFunc(reasons, func(a, b api.ScoreReason) int { return cmp.Compare(math.Abs(b.Effect), math.Abs(a.Effect)) })
	return reasons[:min(len(reasons), maxScoreReasons)]
}

func (t scoreTable) format(enc *app.Encoder, input, row int) string {
	switch v, c := &t.vectors[input], t.columns[input]; {
	case v.Links != nil && !v.IsNull(row):
		return enc.Title(v.Path.Field, v.Links[v.Codes[row]])
	case c.Numbers == nil:
		return c.Labels[c.Codes[row]]
	case math.IsNaN(c.Numbers[row]):
		return ""
	case v.Path.IsAmount():
		return strings.TrimSpace(fmt.Sprintf("%.2f %s", c.Numbers[row], t.currency))
	default:
		return strconv.FormatFloat(c.Numbers[row], 'f', -1, 64)
	}
}

// RecordScoresInput is the input of [Service.RecordScores].
type RecordScoresInput struct {
	Entity string       `query:"entity" required:"true" doc:"Entity of the record"`
	ID     crm.RecordID `query:"id" required:"true" doc:"ID of the record"`
}

// RecordScores scores the current values of a record with each model that the caller may use and for which it is open.
func (s *Service) RecordScores(ctx context.Context, c *app.Call, in RecordScoresInput) (api.Items[api.ModelScore], error) {
	out := api.Items[api.ModelScore]{Items: []api.ModelScore{}}
	err := c.Read(ctx, func(rd *app.Reader) error {
		e, rec, err := app.LiveRecord(rd.Reader, in.Entity, in.ID)
		if err != nil {
			return err
		}
		models, err := s.Fitted(rd, scoreKindName)
		for _, m := range models {
			if m.Settings["entity"] != e.Name {
				continue
			}
			if score, err := s.scoreRecord(ctx, rd, m, rec); err != nil {
				return err
			} else if score != nil {
				rd.Disclose(e.Name, rec.ID)
				out.Items = append(out.Items, *score)
			}
		}
		return err
	})
	return out, err
}

// scoreRecord returns nil if the model does not apply to rec.
func (s *Service) scoreRecord(ctx context.Context, rd *app.Reader, m *Model, rec *crm.Record) (*api.ModelScore, error) {
	p, err := Parameters[scoreParameters](m)
	if err != nil {
		return nil, err
	}
	out := &api.ModelScore{Model: m.Name, FittedAt: m.Fit.At, Backtest: m.Fit.Backtest, Rate: p.Evaluation.Rate}
	vectors, err := s.selectRecord(ctx, rd, p.openRecords(m.Settings, ""), rec)
	if crm.CodeOf(err) == crm.CodeInvalid {
		out.Error = app.ErrorOf(err).Message
		return out, nil
	}
	if vectors == nil || err != nil {
		return nil, err
	}
	table, enc := p.table(vectors), app.Encoder{Reader: rd}
	out.Score, out.Reasons = new(table.Probability(0)), table.reasons(&enc, 0)
	return out, enc.Err
}

// selectRecord is like Select for one record, but needs the column cache only to convert an amount. A missing number is
// NaN. It returns nil if rec does not pass the conditions.
func (s *Service) selectRecord(ctx context.Context, rd *app.Reader, sel Selection, rec *crm.Record) (vectors []report.Vector, err error) {
	def, err := sel.parse(rd)
	ev := query.Evaluator{View: rd.Reader}
	if err != nil || !ev.Match(def.Where, rec.ID, rec.Value) {
		return nil, cmp.Or(err, ev.Err)
	}
	for _, p := range def.Selection.Paths {
		value := p.Field.Display(ev.Value(p, rec.ID, rec.Value))
		if p.IsAmount() && !value.IsNull() && value.Currency() != sel.Currency {
			sel.Filter = fmt.Sprintf("id == %q", rec.ID)
			frame, err := s.Select(ctx, rd, sel)
			if err != nil || frame.Len == 0 {
				return nil, err
			}
			return frame.Columns, nil
		}
		vectors = append(vectors, singleValueVector(p, value))
	}
	return vectors, ev.Err
}

func singleValueVector(p *query.Path, value crm.Value) report.Vector {
	v, code := report.Vector{Path: p}, uint32(1)
	if value.IsNull() {
		code = 0
	}
	switch p.Kind() {
	case crm.Bool:
		v.Numbers = []float64{float64(value.Int())}
	case crm.Integer, crm.Decimal:
		if v.Numbers = []float64{math.NaN()}; !value.IsNull() {
			v.Numbers[0] = float64(value.Int()) / math.Pow10(int(value.Scale()))
		}
	case crm.Link:
		v.Codes, v.Links = []uint32{code}, []crm.RecordID{{}, value.Link()}
	default:
		v.Codes, v.Values = []uint32{code}, []crm.Value{{}, value}
	}
	return v
}
