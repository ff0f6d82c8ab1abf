package forecast

import (
	"context"
	"math"

	"github.com/tradepost-crm/tradepost/crm/analytics"
)

const minTestPeriods, maxOrigins = 3, 6

// A Test compares forecasts for the last periods of a series with the actual values.
type Test struct {
	Model, Baseline []float64 // the forecasts
	Horizon         int       // periods forecast from each origin
	Seasonal        bool      // the baseline repeats the last cycle; otherwise it repeats the last value

	// The weighted absolute percentage errors: the sum of the absolute errors, divided by that of the absolute values.
	ModelError, BaselineError float64
	Coverage                  float64 // fraction of the values within their 80% interval
}

// Backtest evaluates [Fit] from up to six origins in the second half of y (Tashman, International Journal of
// Forecasting 16, 2000). At each origin, it chooses and fits a model using only earlier values. It shortens horizon,
// which must be positive, if y is too short. The errors are those of Fit.
func Backtest(ctx context.Context, y []float64, season, horizon int) (Test, error) {
	n := len(y)
	if n < MinPeriods+minTestPeriods {
		return Test{}, analytics.InsufficientData("complete periods for a back-test", n, MinPeriods+minTestPeriods)
	}
	// Train on two cycles if possible, so that a seasonal model can be tested. The baseline needs one.
	cycles := min(2, (n-minTestPeriods)/season)
	available := n - max(MinPeriods, n/2, cycles*season)
	test, lag := Test{Horizon: min(horizon, available), Seasonal: cycles > 0}, 1
	if test.Seasonal {
		lag = season
	}
	total := 0.0
	for origin := n - min(maxOrigins, available/test.Horizon)*test.Horizon; origin < n; origin += test.Horizon {
		m, err := Fit(ctx, y[:origin], season)
		if err != nil {
			return Test{}, err
		}
		predictions, err := m.Predict(y[:origin], test.Horizon)
		if err != nil {
			return Test{}, err
		}
		for i, p := range predictions {
			actual, naive := y[origin+i], y[origin-lag+i%lag]
			test.Model, test.Baseline = append(test.Model, p.Value), append(test.Baseline, naive)
			test.ModelError += math.Abs(actual - p.Value)
			test.BaselineError += math.Abs(actual - naive)
			total += math.Abs(actual)
			if rounding := 1e-9 * math.Abs(actual); p.Low80-rounding <= actual && actual <= p.High80+rounding {
				test.Coverage++
			}
		}
	}
	if total == 0 {
		return Test{}, analytics.InsufficientData("recent period with sales for a back-test", 0, 1)
	}
	test.ModelError /= total
	test.BaselineError /= total
	test.Coverage /= float64(len(test.Model))
	return test, nil
}
