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

var forms = []Model{{Alpha: 0.3}, {Alpha: 0.5, Beta: 0.2, Phi: 0.9}, {Alpha: 0.2, Gamma: 0.6, Season: 7}, {Alpha: 0.4, Beta: 0.1, Gamma: 0.2, Phi: 0.9, Season: 7}}

func TestFit_RecoversTheModel(t *testing.T) {
	for _, want := range forms {
		got, err := Fit(t.Context(), simulate(want, 700, 1), 7)
		must(t, err)
		if got.Season != want.Season || max(math.Abs(got.Alpha-want.Alpha), math.Abs(got.Beta-want.Beta), math.Abs(got.Gamma-want.Gamma), math.Abs(got.Phi-want.Phi)) > 0.1 {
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
	if !got.Seasonal || !slices.Equal(got.Baseline, y[:16]) || math.Abs(got.ModelError-0.2) > 1e-9 || got.BaselineError != 0.2 || got.Coverage != 0.75 {
		t.Errorf("got %+v", got)
	}
	got, err = Backtest(t.Context(), y[:11], 12, 6)
	must(t, err)
	if got.Seasonal || !slices.Equal(got.Baseline, []float64{40, 40, 40}) {
		t.Errorf("with less than a cycle: %+v", got)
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
