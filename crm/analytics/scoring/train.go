package scoring

import (
	"context"
	"math"
	"slices"

	"github.com/tradepost-crm/tradepost/crm/analytics"
)

// MinPerOutcome is the number of records that training needs with the outcome, and also without it.
const MinPerOutcome = 20

// NoDay is the day of a record that has no date.
const NoDay = math.MinInt32

// Data holds records whose outcome is known.
type Data struct {
	Columns  []Column
	Outcomes []bool  // by row
	Days     []int32 // by row: days since 1970-01-01, or NoDay
	Rows     []int   // the rows to use, ordered by day
}

// A Status says whether a column is an input of the model, or why not.
type Status string

// The statuses. Only Used and PossibleLeak columns are inputs.
const (
	Used         Status = "used"
	PossibleLeak Status = "possible_leak" // a common value always has the same outcome
	Leak         Status = "leak"          // the column alone predicts the outcome almost perfectly
	NoVariation  Status = "no_variation"  // empty, constant, or different for nearly every customer
)

// A Result is a fitted model with its evaluation.
type Result struct {
	Model       Model
	Statuses    []Status // by column
	Positives   int      // number of records with the outcome
	AUC         float64  // cross-validated
	Calibration []Bin    // cross-validated
	Backtest    *Backtest
}

// Train fits and evaluates a model. Backtest is nil if the records cannot be split into enough earlier and later ones.
// The error is that of ctx, or has a code of package analytics.
func Train(ctx context.Context, d Data) (r Result, err error) {
	if r.Positives = d.positives(d.Rows); r.Positives < MinPerOutcome {
		return r, analytics.InsufficientData("records with the outcome", r.Positives, MinPerOutcome)
	}
	if n := len(d.Rows) - r.Positives; n < MinPerOutcome {
		return r, analytics.InsufficientData("closed records without the outcome", n, MinPerOutcome)
	}
	var inputs []Column
	for _, c := range d.Columns {
		status, err := d.screen(ctx, c)
		if err != nil {
			return r, err
		}
		if r.Statuses = append(r.Statuses, status); status == Used || status == PossibleLeak {
			inputs = append(inputs, c)
		}
	}
	if d.Columns = inputs; len(inputs) == 0 {
		return r, analytics.InsufficientData("field that varies between records and does not reveal the outcome", 0, 1)
	}
	if r.Model, err = fit(ctx, d.Columns, d.Outcomes, d.Rows); err != nil {
		return r, err
	}
	if r.AUC, r.Calibration, err = d.crossValidate(ctx); err == nil {
		r.Backtest, err = d.backtest(ctx)
	}
	return r, err
}

func (d Data) positives(rows []int) (n int) {
	for _, row := range rows {
		if d.Outcomes[row] {
			n++
		}
	}
	return n
}

const (
	leakAUC    = 0.95
	leakChance = 1e-6 // probability below which a group with a single outcome is no coincidence
)

// screen detects a column that is useless, or that was probably filled in after the outcome (Kaufman, Rosset and
// Perlich, "Leakage in Data Mining", KDD 2011).
func (d Data) screen(ctx context.Context, c Column) (Status, error) {
	encode := newInput(c, d.Rows).encoder(c)
	first := encode(d.Rows[0])
	if !c.hasEnoughCustomers(c.present(d.Rows)) || !slices.ContainsFunc(d.Rows, func(row int) bool { return encode(row) != first }) {
		return NoVariation, nil
	}
	d.Columns = []Column{c}
	alone, err := d.predict(ctx, d.Rows, d.Rows)
	if err != nil || auc(alone) >= leakAUC {
		return Leak, err
	}
	groups := map[term][]int{}
	for _, row := range d.Rows {
		t := encode(row)
		if c.Numbers != nil && c.Numbers[row] != 0 { // numbers form three groups: missing, zero and other
			t.value = math.Inf(1)
		}
		groups[t] = append(groups[t], row)
	}
	rate := float64(d.positives(d.Rows)) / float64(len(d.Rows))
	for _, rows := range groups {
		n, positives := float64(len(rows)), d.positives(rows)
		if positives == 0 && math.Pow(1-rate, n) < leakChance || positives == len(rows) && math.Pow(rate, n) < leakChance {
			return PossibleLeak, nil
		}
	}
	return Used, nil
}
