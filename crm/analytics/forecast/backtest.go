package forecast

import (
	"context"
	"math"

	"gonum.org/v1/gonum/floats"

	"github.com/tradepost-crm/tradepost/crm/analytics"
)

const minTestPeriods, maxOrigins = 3, 6

// A Test compares forecasts for the last periods of a series with the actual values.
type Test struct {
	Model, Baseline Trial
	Fallback        Model // the baseline: the better of the naive and the seasonal naive method
	Horizon         int   // periods forecast from each origin
}

// A Trial is the result of one method in a Test.
type Trial struct {
	Forecasts []float64
	// Error is the weighted absolute percentage error: the sum of the absolute errors, divided by that of the absolute
	// values. It is rounded to three decimals, so that methods that are shown as equal compare as equal.
	Error    float64
	Coverage float64 // fraction of the values within their 80% interval
}

// Choose returns fitted if smoothing was better than the baseline, and otherwise the baseline, each with its Trial.
func (t Test) Choose(fitted Model) (Model, Trial) {
	if t.Model.Error < t.Baseline.Error {
		return fitted, t.Model
	}
	return t.Fallback, t.Baseline
}

// Backtest evaluates [Fit] and the baselines from up to six origins in the second half of y (Tashman, International
// Journal of Forecasting 16, 2000). At each origin, it chooses and fits a model using only earlier values. It shortens
// horizon, which must be positive, if y is too short. The errors are those of Fit.
func Backtest(ctx context.Context, y []float64, season, horizon int) (test Test, err error) {
	n := len(y)
	if n < MinPeriods+minTestPeriods {
		return Test{}, analytics.InsufficientData("complete periods for a back-test", n, MinPeriods+minTestPeriods)
	}
	// If possible, train on enough periods to test the seasonal baseline and a seasonal model.
	training := max(MinPeriods, n/2)
	for _, needed := range []int{seasonalNaive(season).minPeriods(), 2 * season} {
		if needed+minTestPeriods <= n {
			training = max(training, needed)
		}
	}
	test.Horizon = min(horizon, n-training)
	first := n - min(maxOrigins, (n-training)/test.Horizon)*test.Horizon
	test.Model, err = runTrial(y, first, test.Horizon, func(past []float64) (Model, error) { return Fit(ctx, past, season) })
	if err != nil {
		return Test{}, err
	}
	test.Baseline.Error = math.Inf(1)
	for _, m := range []Model{naive(), seasonalNaive(season)} {
		if first < m.minPeriods() {
			continue
		}
		trial, err := runTrial(y, first, test.Horizon, func([]float64) (Model, error) { return m, nil })
		if err != nil {
			return Test{}, err
		}
		if trial.Error < test.Baseline.Error {
			test.Fallback, test.Baseline = m, trial
		}
	}
	return test, nil
}

// runTrial forecasts y[first:], horizon periods at a time.
func runTrial(y []float64, first, horizon int, fit func(past []float64) (Model, error)) (t Trial, _ error) {
	total := floats.Norm(y[first:], 1)
	if total == 0 {
		return t, analytics.InsufficientData("recent period with sales for a back-test", 0, 1)
	}
	for origin := first; origin < len(y); origin += horizon {
		m, err := fit(y[:origin])
		if err != nil {
			return t, err
		}
		predictions, err := m.Predict(y[:origin], horizon)
		if err != nil {
			return t, err
		}
		for i, p := range predictions {
			actual := y[origin+i]
			t.Forecasts = append(t.Forecasts, p.Value)
			if rounding := 1e-9 * math.Abs(actual); p.Low80-rounding <= actual && actual <= p.High80+rounding {
				t.Coverage++
			}
		}
	}
	t.Error = math.Round(floats.Distance(y[first:], t.Forecasts, 1)/total*1e3) / 1e3
	t.Coverage /= float64(len(t.Forecasts))
	return t, nil
}
