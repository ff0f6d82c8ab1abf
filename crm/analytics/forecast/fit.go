package forecast

import (
	"context"
	"math"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/optimize"

	"github.com/tradepost-crm/tradepost/crm/analytics"
)

// The range of the damping parameter, as in Hyndman and Khandakar (Journal of Statistical Software 27, 2008).
const minPhi, maxPhi = 0.8, 0.98

// Fit estimates each model by maximum likelihood and returns the one with the lowest AICc. y holds finite values for
// consecutive periods. season is the number of periods in a cycle, at least 2; a seasonal model needs two cycles.
//
// The error is that of ctx, or has analytics.CodeInsufficientData or analytics.CodeNotConverged.
func Fit(ctx context.Context, y []float64, season int) (Model, error) {
	if len(y) < MinPeriods {
		return Model{}, analytics.InsufficientData("complete periods", len(y), MinPeriods)
	}
	best, lowest := Model{}, math.Inf(1)
	for _, form := range []Model{{}, {Phi: maxPhi}, {Season: season}, {Phi: maxPhi, Season: season}} {
		if len(y) < form.minPeriods() {
			continue
		}
		for _, start := range []float64{0.2, 0.8} { // the likelihood often has a second maximum
			if err := ctx.Err(); err != nil {
				return Model{}, err
			}
			if m, aicc := form.estimate(y, start); aicc < lowest {
				best, lowest = m, aicc
			}
		}
	}
	if math.IsInf(lowest, 1) {
		return Model{}, notConverged()
	}
	return best, nil
}

// estimate returns the best model of the same form as m, and its AICc, which is +Inf if the search fails.
func (m Model) estimate(y []float64, start float64) (Model, float64) {
	n, k := float64(len(y)), float64(m.estimates()+1)
	exact := max(1e-18*floats.Dot(y, y), 1e-300) // smaller errors come from rounding, and must not decide between models
	aicc := func(x []float64) float64 {
		_, squares := m.at(x).run(y)
		return n*math.Log(max(squares, exact)/n) + 2*k*n/(n-k-1)
	}
	result, err := optimize.Minimize(optimize.Problem{Func: aicc}, []float64{start, 0.2, 0.2, 0.2}[:m.dimensions()],
		&optimize.Settings{FuncEvaluations: 2000, Converger: &optimize.FunctionConverge{Absolute: 1e-3, Iterations: 8 * m.dimensions()}},
		&optimize.NelderMead{SimplexSize: 0.3})
	if err != nil || result.Status.Early() {
		return m, math.Inf(1)
	}
	return m.at(result.X), result.F
}

// dimensions returns the number of smoothing parameters.
func (m Model) dimensions() int {
	n := 1
	if m.Phi > 0 {
		n += 2
	}
	if m.Season > 0 {
		n++
	}
	return n
}

// at maps any point to a model of the same form as m with 0 ≤ β ≤ α ≤ 1 and 0 ≤ γ ≤ 1 − α.
func (m Model) at(x []float64) Model {
	fraction := func(i int) float64 { return math.Pow(math.Sin(x[i]), 2) }
	m.Alpha = fraction(0)
	if m.Phi > 0 {
		m.Beta, m.Phi = m.Alpha*fraction(1), maxPhi-(maxPhi-minPhi)*fraction(2)
	}
	if m.Season > 0 {
		m.Gamma = (1 - m.Alpha) * fraction(len(x)-1)
	}
	return m
}
