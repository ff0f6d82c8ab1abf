// Package forecast predicts a time series by exponential smoothing.
//
// It implements the state space models with additive errors, with or without a damped trend and an additive season,
// of Hyndman, Koehler, Ord and Snyder, "Forecasting with Exponential Smoothing" (Springer, 2008). Multiplicative models
// are left out, because sales can be zero or negative.
package forecast

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"
	"gonum.org/v1/gonum/stat/distuv"

	"github.com/tradepost-crm/tradepost/crm/analytics"
)

// MinPeriods is the length of the shortest series that can be forecast.
const MinPeriods = 8

// A Model holds smoothing parameters. They do not depend on the scale of the series, so they reveal none of its values.
type Model struct {
	Alpha  float64 `json:"alpha"`  // of the level
	Beta   float64 `json:"beta"`   // of the trend
	Gamma  float64 `json:"gamma"`  // of the season
	Phi    float64 `json:"phi"`    // damping of the trend; 0 without a trend
	Season int     `json:"season"` // periods in a cycle; 0 without a season

	Baseline string `json:"baseline,omitempty"` // the name of a naive method, whose parameters are fixed; "" for a fitted model
}

// naive repeats the last value.
func naive() Model { return Model{Alpha: 1, Baseline: "last_period"} }

// seasonalNaive repeats the last cycle.
func seasonalNaive(season int) Model {
	return Model{Gamma: 1, Season: season, Baseline: "seasonal_naive"}
}

// cycle returns the number of seasonal states. They include the initial level, so a model without a season has one.
func (m Model) cycle() int { return max(m.Season, 1) }

// estimates returns the number of fitted smoothing parameters and initial states.
func (m Model) estimates() int {
	if m.Baseline != "" {
		return m.cycle()
	}
	if m.Phi > 0 {
		return m.dimensions() + m.cycle() + 1
	}
	return m.dimensions() + m.cycle()
}

// minPeriods allows for two cycles, and keeps the denominator of AICc positive. A baseline needs one cycle, and one
// error for its intervals.
func (m Model) minPeriods() int {
	if m.Baseline != "" {
		return max(MinPeriods, m.cycle()+1)
	}
	return max(MinPeriods, 2*m.Season, m.estimates()+3)
}

type state struct {
	level, trend float64
	season       []float64 // period t uses element t % cycle
}

func (m Model) zeroState() *state { return &state{season: make([]float64, m.cycle())} }

// smooth advances s through y and returns the one-step errors.
func (m Model) smooth(s *state, y []float64) []float64 {
	errs := make([]float64, len(y))
	for t, actual := range y {
		season := &s.season[t%len(s.season)]
		s.trend *= m.Phi
		e := actual - s.level - s.trend - *season
		s.level += s.trend + m.Alpha*e
		s.trend += m.Beta * e
		*season += m.Gamma * e
		errs[t] = e
	}
	return errs
}

// initialState returns the state that minimizes the squared errors, or nil if the model is unstable. The errors are
// linear in that state, so least squares finds it (De Livera, Hyndman and Snyder, JASA 106, 2011, section 3).
func (m Model) initialState(y []float64) *state {
	n, s := len(y), m.zeroState()
	zeros := make([]float64, n)
	s.season[0] = -1
	response := m.smooth(s, zeros)
	if floats.Norm(response[n/2:], math.Inf(1)) > 1 {
		return nil // the effect of old data grows with time
	}
	var effects [][]float64 // of each initial state on the predictions
	padded := slices.Concat(zeros, response)
	for delay := range m.cycle() {
		effects = append(effects, padded[n-delay:][:n])
	}
	if m.Phi > 0 {
		s = m.zeroState()
		s.trend = -1
		effects = append(effects, m.smooth(s, zeros))
	}
	x := leastSquares(effects, m.smooth(m.zeroState(), y))
	if x == nil {
		return nil
	}
	return &state{season: x[:m.cycle()], trend: floats.Sum(x[m.cycle():])}
}

// leastSquares returns nil if the columns are linearly dependent.
func leastSquares(columns [][]float64, y []float64) []float64 {
	gram, x := mat.NewSymDense(len(columns), nil), mat.NewVecDense(len(columns), nil)
	for i, a := range columns {
		x.SetVec(i, floats.Dot(a, y))
		for j, b := range columns[:i+1] {
			gram.SetSym(j, i, floats.Dot(a, b))
		}
	}
	var c mat.Cholesky
	if !c.Factorize(gram) || c.SolveVecTo(x, x) != nil {
		return nil
	}
	return x.RawVector().Data
}

// run returns the state after y and the sum of the squared one-step errors, or nil and +Inf if the model is unstable.
func (m Model) run(y []float64) (*state, float64) {
	s := m.initialState(y)
	if s == nil {
		return nil, math.Inf(1)
	}
	errs := m.smooth(s, y)
	return s, floats.Dot(errs, errs)
}

// A Prediction is the forecast for one period, with its 80% and 95% prediction intervals.
type Prediction struct{ Value, Low80, High80, Low95, High95 float64 }

// Predict forecasts the horizon periods after y, which need not be the series that m was fitted to. The variance is
// equation 6.1 of the book. If y has no negative value, neither has the result. The errors are those of [Fit].
func (m Model) Predict(y []float64, horizon int) ([]Prediction, error) {
	if len(y) < m.minPeriods() {
		return nil, analytics.InsufficientData("complete periods", len(y), m.minPeriods())
	}
	s, squares := m.run(y)
	if s == nil {
		return nil, notConverged()
	}
	floor := 0.0
	if slices.Min(y) < 0 {
		floor = math.Inf(-1)
	}
	t := distuv.StudentsT{Sigma: 1, Nu: float64(len(y) - m.estimates())} // not normal, because the series may be short
	q80, q95 := t.Quantile(0.9), t.Quantile(0.975)
	out := make([]Prediction, horizon)
	damping, growth := 0.0, 1.0
	for i := range out {
		damping = m.Phi * (1 + damping)
		mean, sd := s.level+damping*s.trend+s.season[(len(y)+i)%m.cycle()], math.Sqrt(growth*squares/t.Nu)
		at := func(q float64) float64 { return max(floor, mean+q*sd) }
		out[i] = Prediction{at(0), at(-q80), at(q80), at(-q95), at(q95)}
		c := m.Alpha + m.Beta*damping
		if (i+1)%m.cycle() == 0 {
			c += m.Gamma
		}
		growth += c * c
	}
	return out, nil
}

func notConverged() error {
	return analytics.NotConverged("exponential smoothing", "choose a different period or filter")
}
