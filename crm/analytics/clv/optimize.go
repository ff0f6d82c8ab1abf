package clv

import (
	"context"
	"math"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/optimize"

	"github.com/tradepost-crm/tradepost/crm/analytics"
)

// The likelihood has no maximum if nobody churns or everybody pays the same price. A bound and a weak normal prior
// on the logarithm of each parameter give such data a finite estimate, and barely change any other.
const (
	maxLog        = 9
	priorVariance = 400
)

// A likelihood returns the log-likelihood of positive parameters, and adds its gradient to grad.
type likelihood func(params, grad []float64) float64

// maximize returns the most likely parameters for n customers, and their log-likelihood. The parameters should be
// scaled so that 1 is plausible.
func maximize(ctx context.Context, method string, size, n int, f likelihood) ([]float64, float64, error) {
	params, grad, at := make([]float64, size), make([]float64, size), []float64(nil)
	var logLikelihood, cost float64
	evaluate := func(x []float64) float64 {
		if floats.Equal(x, at) {
			return cost
		}
		at = append(at[:0], x...)
		for i, v := range x {
			params[i], grad[i] = math.Exp(maxLog*math.Tanh(v/maxLog)), 0
		}
		logLikelihood = f(params, grad)
		for i, v := range x {
			tanh := math.Tanh(v / maxLog)
			grad[i] = (v/priorVariance - grad[i]*params[i]*(1-tanh*tanh)) / float64(n)
		}
		cost = (floats.Dot(x, x)/(2*priorVariance) - logLikelihood) / float64(n)
		return cost
	}
	problem := optimize.Problem{
		Func:   evaluate,
		Grad:   func(out, x []float64) { evaluate(x); copy(out, grad) },
		Status: func() (optimize.Status, error) { return optimize.NotTerminated, ctx.Err() },
	}
	x := make([]float64, size)
	for range 3 {
		// A line search fails when rounding hides any further progress, so the gradient decides, not the error.
		result, _ := optimize.Minimize(problem, x, &optimize.Settings{GradientThreshold: 1e-7, FuncEvaluations: 500}, &optimize.BFGS{})
		if ctx.Err() != nil {
			return nil, 0, ctx.Err()
		}
		if result == nil {
			break
		}
		if x = result.X; evaluate(x) < math.Inf(1) && floats.Norm(grad, 2) < 1e-3 {
			return params, logLikelihood, nil
		}
	}
	return nil, 0, analytics.NotConverged(method, "use a longer history, or exclude unusual accounts with a filter")
}

func lgamma(x float64) float64 {
	v, _ := math.Lgamma(x)
	return v
}
