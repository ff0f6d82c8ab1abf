package analytics

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics/scoring"
	"github.com/tradepost-crm/tradepost/crm/report"
)

const (
	scoreKindName = "score"
	// maxTrainingRecords limits a fit to the latest closed records.
	maxTrainingRecords = 100_000
)

// scoreParameters are the parameters of a model of the kind "score".
type scoreParameters struct {
	scoring.Model
	Currency   string              `json:"currency,omitempty"`
	Evaluation api.ScoreEvaluation `json:"evaluation"`

	missingRates []api.MissingRate // of the closed records; not saved
}

func (s *Service) scoreKind() Kind {
	return Kind{Name: scoreKindName, Settings: []string{"entity", "outcome", "closed", "fields", "filter", "date", "currency"},
		SetDefaults: setScoreDefaults, Inputs: scoreInputs,
		Fit: func(ctx context.Context, c *app.Call, set Settings) (Fit, error) {
			p, err := s.fitScore(ctx, c, set)
			return Fit{Parameters: p, Records: p.Evaluation.Records, Backtest: p.Evaluation.Backtest, Note: p.Evaluation.Note}, err
		}}
}

func (s *Service) fitScore(ctx context.Context, c *app.Call, set Settings) (scoreParameters, error) {
	closed, err := app.Query(ctx, c, func(rd *app.Reader) (closedRecords, error) { return s.selectClosed(ctx, rd, set) })
	if err != nil {
		return scoreParameters{}, err
	}
	data := closed.trainingData()
	result, err := scoring.Train(ctx, data)
	if err != nil {
		return scoreParameters{}, err
	}
	return scoreParameters{result.Model, closed.frame.Currency, toScoreEvaluation(data, result, closed.leaks, set["date"]), closed.frame.MissingRates}, nil
}

// closedRecords holds the records whose outcome is known.
type closedRecords struct {
	scorePlan
	paths     []string // the columns of frame; the first is the date
	frame     Frame
	positives []crm.RecordID
	lastDay   int32
}

func (s *Service) selectClosed(ctx context.Context, rd *app.Reader, set Settings) (r closedRecords, err error) {
	if r.scorePlan, err = planScore(rd, set); err != nil {
		return r, err
	}
	r.lastDay = math.MaxInt32 // a deal that was won early can still have a close date in the future
	if set["as_of"] != "" {
		asOf, err := AsOf(rd, set["as_of"])
		if err != nil {
			return r, err
		}
		r.lastDay = int32(crm.DateValue(asOf).Int())
	}
	links := slices.Concat(r.customers...)
	slices.Sort(links)
	r.paths = slices.Concat([]string{set["date"]}, r.fields, slices.Compact(links))
	sel := scoreSelection(set, closedCondition(set), r.paths...)
	sel.Currency = set["currency"]
	if r.frame, err = s.Select(ctx, rd, sel); err != nil {
		return r, err
	}
	positives, err := s.Select(ctx, rd, scoreSelection(set, set["outcome"]))
	if err == nil {
		r.positives = positives.IDs
	}
	return r, err
}

func (r closedRecords) trainingData() (d scoring.Data) {
	vector := func(path string) *report.Vector { return &r.frame.Columns[slices.Index(r.paths, path)] }
	for i, path := range r.fields {
		c := scoreColumn(vector(path))
		for _, link := range r.customers[i] {
			c.Customers = append(c.Customers, vector(link).Codes)
		}
		d.Columns = append(d.Columns, c)
	}
	positive := make(map[crm.RecordID]bool, len(r.positives))
	for _, id := range r.positives {
		positive[id] = true
	}
	ids, dates := r.frame.IDs, &r.frame.Columns[0]
	d.Days = dates.Days
	for row, id := range ids {
		if d.Outcomes = append(d.Outcomes, positive[id]); dates.IsNull(row) {
			d.Days[row] = scoring.NoDay
		}
		if d.Days[row] <= r.lastDay {
			d.Rows = append(d.Rows, row)
		}
	}
	slices.SortFunc(d.Rows, func(a, b int) int {
		return cmp.Or(cmp.Compare(d.Days[a], d.Days[b]), bytes.Compare(ids[a][:], ids[b][:]))
	})
	d.Rows = d.Rows[max(0, len(d.Rows)-maxTrainingRecords):]
	return d
}

// scoreColumn converts v, and may modify it.
func scoreColumn(v *report.Vector) scoring.Column {
	c := scoring.Column{Name: v.Path.String(), Codes: v.Codes}
	switch v.Path.Kind() {
	case crm.Integer, crm.Decimal:
		c.Numbers = v.Numbers
		for row := range c.Numbers {
			if v.IsNull(row) {
				c.Numbers[row] = math.NaN()
			}
		}
	case crm.Bool: // an empty checkbox is not checked
		c.Labels, c.Codes = []string{"false", "true"}, make([]uint32, len(v.Numbers))
		for row, n := range v.Numbers {
			c.Codes[row] = uint32(n)
		}
	case crm.Link:
		c.Labels = make([]string, len(v.Links))
		for code := 1; code < len(v.Links); code++ {
			c.Labels[code] = v.Links[code].String()
		}
	default:
		for _, value := range v.Values {
			c.Labels = append(c.Labels, value.Str())
		}
	}
	return c
}

func toScoreEvaluation(d scoring.Data, r scoring.Result, leaks []string, datePath string) api.ScoreEvaluation {
	out := api.ScoreEvaluation{Records: len(d.Rows), Rate: float64(r.Positives) / float64(len(d.Rows)), AUC: r.AUC}
	for _, bin := range r.Calibration {
		out.Calibration = append(out.Calibration, api.CalibrationBin(bin))
	}
	var notes []string
	if b := r.Backtest; b != nil {
		format := func(day int32) string { return crm.DateDays(int64(day)).String() }
		out.Backtest = &api.Backtest{
			Metric:       "brier_score",
			Model:        b.Brier,
			Baseline:     b.Baseline,
			BaselineName: "average_rate",
			From:         format(b.From),
			To:           format(b.To),
			Cases:        b.Records,
		}
	} else {
		notes = append(notes, fmt.Sprintf("No back-test: it needs %[1]d records with the outcome and %[1]d without, "+
			"and then %[1]d more whose %s is on a later day.",
			scoring.MinPerOutcome, datePath))
	}
	importance := map[string]float64{}
	for _, in := range r.Model.Inputs {
		importance[in.Name] = in.Importance
	}
	for i, c := range d.Columns {
		out.Fields = append(out.Fields, api.ScoreField{Path: c.Name, Status: string(r.Statuses[i]), Importance: importance[c.Name]})
		if r.Statuses[i] == scoring.PossibleLeak {
			notes = append(notes, "Check that "+c.Name+" is known before the outcome: one of its values always has the same outcome.")
		}
	}
	for _, path := range leaks {
		out.Fields = append(out.Fields, api.ScoreField{Path: path, Status: string(scoring.Leak)})
	}
	slices.SortStableFunc(out.Fields, func(a, b api.ScoreField) int { return cmp.Compare(b.Importance, a.Importance) })
	out.Note = strings.Join(notes, " ")
	return out
}
