package forecast

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// simulate draws a series from m. It uses the weighted-average form of the equations, unlike smooth.
func simulate(m Model, n int, seed uint64) []float64 {
	random, level, trend := rand.New(rand.NewPCG(seed, 1)), 5000.0, 20.0
	y, season := make([]float64, n), make([]float64, n+m.cycle())
	for i := range m.Season {
		season[i] = 80 * math.Sin(2*math.Pi*float64(i)/float64(m.Season))
	}
	for t := range y {
		base := level + m.Phi*trend
		y[t] = base + season[t] + 10*random.NormFloat64()
		next := m.Alpha*(y[t]-season[t]) + (1-m.Alpha)*base
		level, trend = next, m.Beta/m.Alpha*(next-level)+(1-m.Beta/m.Alpha)*m.Phi*trend
		season[t+m.cycle()] = m.Gamma*(y[t]-base) + (1-m.Gamma)*season[t]
	}
	return y
}

var forms = []Model{
	{Alpha: 0.3},
	{Alpha: 0.5, Beta: 0.2, Phi: 0.9},
	{Alpha: 0.2, Gamma: 0.6, Season: 7},
	{Alpha: 0.4, Beta: 0.1, Gamma: 0.2, Phi: 0.9, Season: 7},
}

func TestFit_RecoversTheModel(t *testing.T) {
	for _, want := range forms {
		got, err := Fit(t.Context(), simulate(want, 700, 1), 7)
		must(t, err)
		maxError := max(math.Abs(got.Alpha-want.Alpha), math.Abs(got.Beta-want.Beta),
			math.Abs(got.Gamma-want.Gamma), math.Abs(got.Phi-want.Phi))
		if got.Season != want.Season || maxError > 0.1 {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestPredict_IntervalsHaveTheirCoverage(t *testing.T) {
	const runs, n, horizon = 1000, 100, 15
	for _, m := range forms {
		var in80, in95 float64
		for seed := range uint64(runs) {
			y := simulate(m, n+horizon, seed)
			all, err := m.Predict(y[:n], horizon)
			must(t, err)
			p, actual := all[horizon-1], y[n+horizon-1]
			if p.Low80 < actual && actual < p.High80 {
				in80 += 1.0 / runs
			}
			if p.Low95 < actual && actual < p.High95 {
				in95 += 1.0 / runs
			}
		}
		if math.Abs(in80-0.8) > 0.04 || math.Abs(in95-0.95) > 0.025 {
			t.Errorf("%+v: coverage is %.3f and %.3f", m, in80, in95)
		}
	}
}

func TestPredict_ContinuesExactPatterns(t *testing.T) {
	for _, cycle := range [][]float64{{0, 0, 0, 0}, {7, 7, 7, 7}, {1e15, 0, 0, 0}, {3, -2, 9, 0}} {
		y := slices.Repeat(cycle, 6)
		m, err := Fit(t.Context(), y[:19], 4)
		must(t, err)
		got, err := m.Predict(y[:19], 5)
		must(t, err)
		for i, p := range got {
			if !(math.Abs(p.Value-y[19+i])+p.High95-p.Low95 <= 1e-9*cycle[0]) || m.Phi != 0 {
				t.Errorf("%v: %+v predicts %+v, want %v", cycle, m, p, y[19+i])
			}
		}
	}
}

func TestBacktest_UsesOnlyEarlierValues(t *testing.T) {
	y := append(slices.Repeat([]float64{10, 20, 30, 40}, 7), 20, 40, 60, 80)
	got, err := Backtest(t.Context(), y, 4, 4)
	must(t, err)
	if got.Fallback != seasonalNaive(4) || !slices.Equal(got.Baseline.Forecasts, y[:16]) ||
		got.Model.Error != 0.2 || got.Baseline.Error != 0.2 || got.Model.Coverage != 0.75 {
		t.Errorf("got %+v", got)
	}
	got, err = Backtest(t.Context(), y[:11], 12, 6)
	must(t, err)
	if got.Fallback != naive() || !slices.Equal(got.Baseline.Forecasts, []float64{40, 40, 40}) {
		t.Errorf("with less than a cycle: %+v", got)
	}
}

func TestBacktest_ChoosesTheBestMethod(t *testing.T) {
	for _, c := range []struct {
		name           string
		y              []float64
		baseline, used string
	}{
		{"growth that stops", append([]float64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}, slices.Repeat([]float64{12}, 13)...), "last_period", "last_period"},
		{"an exact cycle, which ties", slices.Repeat([]float64{10, 20, 30, 40}, 6), "seasonal_naive", "seasonal_naive"},
		{"a noisy cycle with a trend", simulate(Model{Alpha: 0.1, Phi: 1, Season: 4}, 60, 1), "seasonal_naive", ""},
	} {
		test, err := Backtest(t.Context(), c.y, 4, 4)
		must(t, err)
		m, trial := test.Choose(Model{})
		if test.Fallback.Baseline != c.baseline || m.Baseline != c.used || trial.Error != min(test.Model.Error, test.Baseline.Error) {
			t.Errorf("%s: chose %+v after %+v", c.name, m, test)
		}
	}
}

// The standard deviations are those of Hyndman and Athanasopoulos, "Forecasting: Principles and Practice", section 5.5.
func TestPredict_BaselinesHaveTheirOwnIntervals(t *testing.T) {
	y := []float64{110, 125, 131, 108, 112, 129, 128, 111, 118, 124, 137}
	for m, t975 := range map[Model]float64{naive(): 2.228139, seasonalNaive(4): 2.364624} {
		lag, variance := m.cycle(), 0.0
		for i := lag; i < len(y); i++ {
			variance += (y[i] - y[i-lag]) * (y[i] - y[i-lag]) / float64(len(y)-lag)
		}
		got, err := m.Predict(y, 9)
		must(t, err)
		for i, p := range got {
			value, margin := y[len(y)-lag+i%lag], t975*math.Sqrt(variance*float64(1+i/lag))
			if math.Abs(p.Value-value) > 1e-9 || math.Abs(p.High95-value-margin) > 1e-3 {
				t.Errorf("%s, period %d: got %+v, want %v ± %v", m.Baseline, i, p, value, margin)
			}
		}
	}
}

func TestErrors(t *testing.T) {
	y := make([]float64, 20)
	_, short := Fit(t.Context(), y[:7], 12)
	_, oneCycle := Model{Season: 12}.Predict(y, 1)
	_, zeros := Backtest(t.Context(), y, 12, 1)
	for i, err := range []error{short, oneCycle, zeros} {
		if crm.CodeOf(err) != analytics.CodeInsufficientData {
			t.Errorf("case %d: %v", i, err)
		}
	}
	if _, err := (Model{Alpha: 2.5}).Predict(y, 1); crm.CodeOf(err) != analytics.CodeNotConverged {
		t.Errorf("unstable model: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Fit(ctx, y, 12); !errors.Is(err, context.Canceled) {
		t.Errorf("canceled: %v", err)
	}
}

// Five years of weeks are the slowest case.
func BenchmarkBacktest(b *testing.B) {
	y := simulate(Model{Alpha: 0.2, Gamma: 0.1, Season: 52}, 260, 1)
	for b.Loop() {
		_, err := Backtest(b.Context(), y, 52, 13)
		must(b, err)
	}
}
