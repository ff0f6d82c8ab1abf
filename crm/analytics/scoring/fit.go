package scoring

import (
	"context"
	"math"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"

	"github.com/tradepost-crm/tradepost/crm/analytics"
)

const (
	// penalty corresponds to a normal prior with a standard deviation of 0.5 on each weight except the intercept. It is
	// fixed, so that cross-validation does not evaluate a choice that it has made itself.
	penalty       = 4
	maxIterations = 100
	tolerance     = 1e-10 // of the Newton decrement, per record
)

// fit fits a model to the given rows, which must have both outcomes.
func fit(ctx context.Context, columns []Column, outcomes []bool, rows []int) (Model, error) {
	var m Model
	d := design{width: 1 + len(columns), weights: 1}
	d.terms = make([]term, d.width*len(rows))
	for i, row := range rows {
		d.row(i)[0], d.outcomes = term{0, 1}, append(d.outcomes, indicator(outcomes[row]))
	}
	for j, c := range columns {
		in := newInput(c, rows)
		encode := in.encoder(c)
		for i, row := range rows {
			t := encode(row)
			d.row(i)[1+j] = term{d.weights + t.index, t.value}
		}
		m.Inputs, d.weights = append(m.Inputs, in), d.weights+len(in.Weights)
	}
	w, err := d.minimize(ctx)
	if err != nil {
		return Model{}, err
	}
	m.Intercept = w[0]
	rest, contributions := w[1:], make([]float64, len(rows))
	for j := range m.Inputs {
		in := &m.Inputs[j]
		rest = rest[copy(in.Weights, rest):]
		for i := range rows {
			t := d.row(i)[1+j]
			contributions[i] = w[t.index] * t.value
		}
		in.Offset = -floats.Sum(contributions) / float64(len(rows))
		floats.AddConst(in.Offset, contributions)
		in.Importance = floats.Norm(contributions, 1) / float64(len(rows))
		m.Intercept -= in.Offset
	}
	return m, nil
}

func indicator(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// A design is a sparse design matrix. Each row has the intercept and one term for each input, ordered by index.
type design struct {
	terms          []term
	outcomes       []float64
	width, weights int
}

func (d design) row(i int) []term { return d.terms[i*d.width:][:d.width] }

func (d design) logOdds(w []float64, i int) (z float64) {
	for _, t := range d.row(i) {
		z += w[t.index] * t.value
	}
	return z
}

// loss returns the penalized negative log-likelihood.
func (d design) loss(w []float64) float64 {
	sum := penalty * floats.Dot(w[1:], w[1:]) / 2
	for i, y := range d.outcomes {
		z := d.logOdds(w, i)
		sum += max(z, 0) + math.Log1p(math.Exp(-math.Abs(z))) - y*z
	}
	return sum
}

func (d design) derivatives(w []float64) (gradient *mat.VecDense, hessian *mat.SymDense) {
	n := d.weights
	g, h := make([]float64, n), make([]float64, n*n)
	for j := 1; j < n; j++ {
		g[j], h[j*n+j] = penalty*w[j], penalty
	}
	for i, y := range d.outcomes {
		p, row := logistic(d.logOdds(w, i)), d.row(i)
		for j, a := range row {
			g[a.index] += (p - y) * a.value
			upper, curvature := h[a.index*n:], p*(1-p)*a.value
			for _, b := range row[j:] {
				upper[b.index] += curvature * b.value
			}
		}
	}
	return mat.NewVecDense(n, g), mat.NewSymDense(n, h)
}

// minimize uses Newton's method with backtracking (Boyd and Vandenberghe, Convex Optimization, algorithm 9.5).
func (d design) minimize(ctx context.Context) ([]float64, error) {
	w, next := make([]float64, d.weights), make([]float64, d.weights)
	loss := d.loss(w)
	for range maxIterations {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		var factors mat.Cholesky
		var step mat.VecDense
		gradient, hessian := d.derivatives(w)
		if !factors.Factorize(hessian) || factors.SolveVecTo(&step, gradient) != nil {
			break
		}
		decrement := mat.Dot(gradient, &step)
		if decrement < tolerance*float64(len(d.outcomes)) {
			return w, nil
		}
		for size := 1.0; size > 1e-6; size /= 2 {
			if l := d.loss(floats.AddScaledTo(next, w, -size, step.RawVector().Data)); l <= loss-size*decrement/4 {
				w, next, loss = next, w, l
				break
			}
		}
	}
	return nil, analytics.NotConverged("logistic regression", "use fewer fields")
}
