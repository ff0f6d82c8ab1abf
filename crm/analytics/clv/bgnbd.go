package clv

import (
	"context"
	"math"

	"github.com/tradepost-crm/tradepost/crm/analytics"
)

// BGNBD is the model of Fader, Hardie and Lee, "Counting Your Customers the Easy Way" (2005). An active customer
// buys at a weekly rate drawn from Gamma(R, Alpha), and becomes inactive after each repeat purchase with a
// probability drawn from Beta(A, B).
type BGNBD struct {
	R             float64 `json:"r"`
	Alpha         float64 `json:"alpha"`
	A             float64 `json:"a"`
	B             float64 `json:"b"`
	LogLikelihood float64 `json:"log_likelihood"`
}

// FitBGNBD estimates the parameters by maximum likelihood. The errors are those of [Fit].
func FitBGNBD(ctx context.Context, histories []History) (BGNBD, error) {
	moreThan := []float64{0} // by j: the customers with more than j repeat purchases
	scale := 0.0             // the average time between purchases, in weeks
	purchases := 0.0
	for _, h := range histories {
		for j := range h.Repeats {
			if j == len(moreThan) {
				moreThan = append(moreThan, 0)
			}
			moreThan[j]++
		}
		scale, purchases = scale+weeks(h.Last-h.First), purchases+float64(h.Repeats)
	}
	if n := int(moreThan[0]); n < MinRepeatCustomers {
		return BGNBD{}, analytics.InsufficientData("customers with a repeat purchase", n, MinRepeatCustomers)
	}
	scale /= purchases
	p, ll, err := maximize(ctx, "BG/NBD", 4, len(histories), func(p, grad []float64) float64 {
		ll := BGNBD{R: p[0], Alpha: p[1] * scale, A: p[2], B: p[3]}.logLikelihood(histories, moreThan, grad)
		grad[1] *= scale
		return ll
	})
	if err != nil {
		return BGNBD{}, err
	}
	return BGNBD{p[0], p[1] * scale, p[2], p[3], ll}, nil
}

// logLikelihood sums equation 6 of the paper, and adds the derivatives by R, Alpha, A and B to grad.
func (m BGNBD) logLikelihood(histories []History, moreThan, grad []float64) (sum float64) {
	for i, n := range moreThan { // the ratios of gamma functions, as products
		j := float64(i)
		sum += n * math.Log((m.R+j)*(m.B+j)/(m.A+m.B+j))
		grad[0] += n / (m.R + j)
		grad[2] -= n / (m.A + m.B + j)
		grad[3] += n/(m.B+j) - n/(m.A+m.B+j)
	}
	logAlpha := math.Log(m.Alpha)
	for _, h := range histories {
		x, end, last := float64(h.Repeats), m.Alpha+weeks(h.Age), m.Alpha+weeks(h.Last-h.First)
		logEnd := math.Log(end)
		sum += m.R*logAlpha - (m.R+x)*logEnd
		grad[0] += logAlpha - logEnd
		grad[1] += m.R/m.Alpha - (m.R+x)/end
		if h.Repeats == 0 {
			continue
		}
		logOdds, silence := m.inactiveLogOdds(h)
		inactive := 1.0
		if logOdds > 40 { // 1 + odds equals the odds, which may overflow
			sum += logOdds
		} else {
			odds := math.Exp(logOdds)
			sum, inactive = sum+math.Log(1+odds), odds/(1+odds)
		}
		grad[0] += inactive * silence
		grad[1] += inactive * (m.R + x) * (1/end - 1/last)
		grad[2] += inactive / m.A
		grad[3] -= inactive / (m.B + x - 1)
	}
	return sum
}

// inactiveLogOdds returns the log-odds that a repeat customer is inactive, and their derivative by R.
func (m BGNBD) inactiveLogOdds(h History) (logOdds, byR float64) {
	x := float64(h.Repeats)
	byR = math.Log((m.Alpha + weeks(h.Age)) / (m.Alpha + weeks(h.Last-h.First)))
	return math.Log(m.A/(m.B+x-1)) + (m.R+x)*byR, byR
}

// Predict returns the expected number of purchases in the following days, and the probability of none.
//
// The closed form, equation 10, divides by A-1 and overflows for frequent buyers. This equivalent series has only
// positive terms. A customer who never became inactive would make n purchases, with a negative binomial
// distribution, and each of them happens if the customer stays active after all earlier ones.
func (m BGNBD) Predict(h History, days int32) (purchases, none float64) {
	active := 1.0
	if h.Repeats > 0 {
		logOdds, _ := m.inactiveLogOdds(h)
		active = 1 / (1 + math.Exp(logOdds))
	}
	x := float64(h.Repeats)
	z := weeks(days) / (m.Alpha + weeks(h.Age+days))
	weight, total, sum := 1.0, 1.0, 0.0 // weight is proportional to the probability of n
	stays, made := 1.0, 0.0
	for n := 0.0; weight > 1e-12*total; n++ {
		weight *= z * (m.R + x + n) / (n + 1)
		made += stays
		stays *= (m.B + x + n) / (m.A + m.B + x + n)
		if total, sum = total+weight, sum+weight*made; total > 1e100 {
			weight, sum, total = weight/total, sum/total, 1
		}
	}
	return active * sum / total, 1 - active*(1-math.Pow(1-z, m.R+x))
}
