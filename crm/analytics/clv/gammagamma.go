package clv

import (
	"context"
	"math"
	"slices"

	"gonum.org/v1/gonum/mathext"

	"github.com/tradepost-crm/tradepost/crm/analytics"
)

// GammaGamma is the model of Fader, Hardie and Lee, "RFM and CLV: Using Iso-Value Curves for Customer Base
// Analysis" (2005). The value of a purchase is drawn from Gamma(P, v), and a customer's v from Gamma(Q, Gamma).
type GammaGamma struct {
	P             float64 `json:"p"`
	Q             float64 `json:"q"` // above 1; otherwise expected values could be negative
	Gamma         float64 `json:"gamma"`
	LogLikelihood float64 `json:"log_likelihood"`
}

// FitGammaGamma estimates the parameters from repeat purchases, by maximum likelihood. The errors are those of [Fit].
func FitGammaGamma(ctx context.Context, histories []History) (GammaGamma, error) {
	histories = slices.DeleteFunc(slices.Clone(histories), func(h History) bool { return h.RepeatSpend <= 0 })
	if len(histories) < MinRepeatCustomers {
		return GammaGamma{}, analytics.InsufficientData("customers with revenue from a repeat purchase", len(histories), MinRepeatCustomers)
	}
	var counts []float64 // customers by number of repeat purchases
	sumLogSpend, sumLogTotal := 0.0, 0.0
	for _, h := range histories {
		for len(counts) <= h.Repeats {
			counts = append(counts, 0)
		}
		x := float64(h.Repeats)
		counts[h.Repeats]++
		sumLogSpend, sumLogTotal = sumLogSpend+math.Log(h.RepeatSpend), sumLogTotal+x*math.Log(x*h.RepeatSpend)
	}
	scale := math.Exp(sumLogSpend / float64(len(histories))) // makes the fit independent of the currency
	v, ll, err := maximize(ctx, "Gamma-Gamma", 3, len(histories), func(v, grad []float64) float64 {
		p, q, gamma := v[0], 1+v[1], v[2]*scale
		sum := p*sumLogTotal - sumLogSpend
		grad[0] += sumLogTotal
		for i, n := range counts[1:] {
			x := float64(i + 1)
			sum += n * (lgamma(p*x+q) - lgamma(p*x) - lgamma(q) + q*math.Log(gamma))
			grad[0] += n * x * (mathext.Digamma(p*x+q) - mathext.Digamma(p*x))
			grad[1] += n * (mathext.Digamma(p*x+q) - mathext.Digamma(q) + math.Log(gamma))
		}
		for _, h := range histories {
			x := float64(h.Repeats)
			rate := gamma + x*h.RepeatSpend
			logRate := math.Log(rate)
			sum -= (p*x + q) * logRate
			grad[0] -= x * logRate
			grad[1] -= logRate
			grad[2] += scale * (q/gamma - (p*x+q)/rate)
		}
		return sum
	})
	if err != nil {
		return GammaGamma{}, err
	}
	return GammaGamma{v[0], 1 + v[1], v[2] * scale, ll}, nil
}

// Predict returns the expected value of a customer's next purchase. Unlike the fit, it also uses the first
// purchase. One-time buyers would otherwise all get the population mean, which is unbounded as Q approaches 1.
func (m GammaGamma) Predict(h History) float64 {
	return m.P * (m.Gamma + max(h.Revenue, 0)) / (m.P*float64(h.Repeats+1) + m.Q - 1)
}
