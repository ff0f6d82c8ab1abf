package clv

import (
	"context"
	"math"

	"github.com/tradepost-crm/tradepost/crm/analytics"
	"github.com/tradepost-crm/tradepost/crm/analytics/purchase"
)

// A Backtest compares predictions with what customers later did.
type Backtest struct {
	Customers int
	// Model holds the model's errors. Baseline holds those of assuming that each customer keeps buying at their
	// past rate and average value.
	Model, Baseline Errors
	ByRepeats       [8]Outcome // by earlier repeat purchases; the last is for 7 or more
}

// Errors are averages over customers.
type Errors struct {
	Purchases, Value float64 // absolute error
	Risk             float64 // squared error (Brier score)
}

// An Outcome holds the total purchases of a group of customers.
type Outcome struct {
	Customers, Actual int
	Predicted         float64
}

// RunBacktest fits a model on the day cutoff and tests it on the following days. The errors are those of [Fit].
func RunBacktest(ctx context.Context, log purchase.Log, cutoff, days int32) (Backtest, error) {
	before, after := Histories(log, cutoff), make([]History, log.Accounts)
	m, err := Fit(ctx, before)
	if err != nil {
		return Backtest{}, err
	}
	for _, h := range Histories(log, cutoff+days) {
		after[h.Account] = h
	}
	out, total, n := Backtest{Customers: len(before)}, 0, float64(len(before))
	for _, h := range before {
		purchases, revenue := after[h.Account].Repeats-h.Repeats, after[h.Account].Revenue-h.Revenue
		add := func(e *Errors, p Prediction) {
			miss := p.Risk - float64(1-min(purchases, 1))
			e.Purchases += math.Abs(p.Purchases-float64(purchases)) / n
			e.Value += math.Abs(p.Value-revenue) / n
			e.Risk += miss * miss / n
		}
		p, naive := m.Predict(h, days), float64(h.Repeats)*float64(days)/float64(max(h.Age, 1))
		add(&out.Model, p)
		add(&out.Baseline, Prediction{Purchases: naive, Value: naive * max(h.Revenue, 0) / float64(h.Repeats+1), Risk: math.Exp(-naive)})
		o := &out.ByRepeats[min(h.Repeats, len(out.ByRepeats)-1)]
		*o, total = Outcome{o.Customers + 1, o.Actual + purchases, o.Predicted + p.Purchases}, total+purchases
	}
	if total == 0 {
		return Backtest{}, analytics.InsufficientData("repeat purchase in the test period", 0, 1)
	}
	return out, ctx.Err()
}
