// Package clv predicts the purchases, revenue and churn of customers who have no contract.
//
// [BGNBD] predicts the number of purchases, and [GammaGamma] their value. As in the papers, all orders of a
// customer on one day are one purchase, and the parameters measure time in weeks.
package clv

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/crm/analytics"
	"github.com/tradepost-crm/tradepost/crm/analytics/purchase"
)

// The data that a fit needs.
const (
	MinCustomers       = 50
	MinRepeatCustomers = 25
)

// A History summarizes the purchases of a customer up to some day.
type History struct {
	purchase.Customer
	Repeats     int     // days with a purchase after the first
	Age         int32   // days since the first purchase
	RepeatSpend float64 // average value of a repeat purchase, less the customer's share of returns; at least 0
}

// Histories summarizes the orders up to and including the day asOf, in ascending order of account.
func Histories(log purchase.Log, asOf int32) []History {
	customers := log.Customers(asOf)
	type totals struct {
		first       int32
		repeatDays  []int32
		all, repeat float64
	}
	byAccount, free := make([]totals, log.Accounts), make([]int32, len(log.Day))
	for _, c := range customers {
		byAccount[c.Account], free = totals{first: c.First, repeatDays: free[:0]}, free[c.Orders:]
	}
	for i, day := range log.Day {
		if day > asOf || log.Total[i] < 0 {
			continue
		}
		t, amount := &byAccount[log.Account[i]], purchase.Parts(log.Total[i])
		if t.all += amount; day > t.first {
			t.repeat, t.repeatDays = t.repeat+amount, append(t.repeatDays, day)
		}
	}
	out := make([]History, len(customers))
	for i, c := range customers {
		t := byAccount[c.Account]
		slices.Sort(t.repeatDays)
		out[i] = History{Customer: c, Repeats: len(slices.Compact(t.repeatDays)), Age: asOf - c.First}
		if t.repeat > 0 {
			out[i].RepeatSpend = max(c.Revenue, 0) * t.repeat / t.all / float64(out[i].Repeats)
		}
	}
	return out
}

func weeks(days int32) float64 { return float64(days) / 7 }

// A Model predicts purchases and their value.
type Model struct {
	Purchases BGNBD      `json:"purchases"`
	Spend     GammaGamma `json:"spend"`
	Valuable  float64    `json:"valuable"` // the revenue from which a customer is in the top two fifths
}

// Fit estimates a model. The error comes from ctx, or has [analytics.CodeInsufficientData] or
// [analytics.CodeNotConverged].
func Fit(ctx context.Context, histories []History) (m Model, err error) {
	if len(histories) < MinCustomers {
		return m, analytics.InsufficientOrders("customers with a purchase", len(histories), MinCustomers)
	}
	if m.Purchases, err = FitBGNBD(ctx, histories); err != nil {
		return m, err
	}
	revenues := make([]float64, len(histories))
	for i, h := range histories {
		revenues[i] = h.Revenue
	}
	m.Valuable = purchase.Quintiles(revenues)[2]
	m.Spend, err = FitGammaGamma(ctx, histories)
	return m, err
}

// A Prediction is what a model expects of a customer in a period.
type Prediction struct {
	Purchases float64
	Value     float64 // revenue, not discounted; at least 0
	// Risk is the probability of no purchase in the period. The probability of being inactive is not a usable
	// measure of churn, because BG/NBD makes it 0 for everyone who has bought only once.
	Risk   float64
	AtRisk bool // the customer is valuable, and Risk is at least a half
}

// Predict returns the prediction for the given number of days after the end of the history.
func (m Model) Predict(h History, days int32) Prediction {
	purchases, risk := m.Purchases.Predict(h, days)
	return Prediction{purchases, purchases * m.Spend.Predict(h), risk, risk >= 0.5 && h.Revenue >= m.Valuable && h.Revenue > 0}
}
