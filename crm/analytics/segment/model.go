package segment

import (
	"github.com/tradepost-crm/tradepost/crm/analytics"
	"github.com/tradepost-crm/tradepost/crm/analytics/purchase"
)

// A Population is a set of customers on one day.
type Population struct {
	AsOf      int32
	Customers []purchase.Customer
	Fields    []Field // used by clusters only
}

// A Field holds a property of accounts, indexed by Customer.Account. Either Numbers or Categories is set.
type Field struct {
	Name       string
	Numbers    []float64 // NaN if missing
	Categories []string  // "" if missing
}

// A Model assigns customers to groups.
type Model interface {
	Groups() []Group
	// Assign returns an index into Groups for each customer.
	Assign(Population) []int
}

// A Backtest shows whether a customer's group predicts that they buy again.
type Backtest struct {
	Customers int
	Brier     float64 // mean squared error of the group's earlier purchase rate as a prediction (Brier, 1950)
	Baseline  float64 // the same for the earlier purchase rate of all customers
	Groups    []Outcome
}

// An Outcome compares the predicted and the actual number of buyers in a group.
type Outcome struct {
	Group
	Customers, Buyers int
	Predicted         float64
}

// RunBacktest fits a model on the day cutoff, and predicts who buys in the following days from the share of each
// group that bought in as many days before it. The error comes from fit, or has [analytics.CodeInsufficientData].
func RunBacktest(log purchase.Log, fields []Field, cutoff, days int32, fit func(Population) (Model, error)) (Backtest, error) {
	earlier, later := Population{cutoff - days, log.Customers(cutoff - days), fields}, Population{cutoff, log.Customers(cutoff), fields}
	if n := len(earlier.Customers); n < MinCustomers {
		return Backtest{}, analytics.InsufficientData("customers who bought at least two test periods ago", n, MinCustomers)
	}
	m, err := fit(later)
	if err != nil {
		return Backtest{}, err
	}
	before, buyers := outcomes(m, log, earlier, days)
	after, laterBuyers := outcomes(m, log, later, days)
	if laterBuyers == 0 {
		return Backtest{}, analytics.InsufficientData("repeat purchase in the test period", 0, 1)
	}
	out, overall := Backtest{Customers: len(later.Customers), Groups: after}, float64(buyers)/float64(len(earlier.Customers))
	for i, o := range after {
		rate := (float64(before[i].Buyers) + overall) / float64(before[i].Customers+1) // an empty group gets the overall rate
		after[i].Predicted = rate * float64(o.Customers)
		out.Brier += o.squaredError(rate) / float64(out.Customers)
		out.Baseline += o.squaredError(overall) / float64(out.Customers)
	}
	return out, nil
}

func (o Outcome) squaredError(rate float64) float64 {
	return float64(o.Buyers)*(1-rate)*(1-rate) + float64(o.Customers-o.Buyers)*rate*rate
}

// outcomes counts the customers of each group who buy in the days after p.AsOf.
func outcomes(m Model, log purchase.Log, p Population, days int32) (out []Outcome, buyers int) {
	bought := make([]bool, log.Accounts)
	for _, c := range log.Between(p.AsOf, p.AsOf+days) {
		bought[c.Account] = true
	}
	for _, g := range m.Groups() {
		out = append(out, Outcome{Group: g})
	}
	for i, g := range m.Assign(p) {
		out[g].Customers++
		if bought[p.Customers[i].Account] {
			out[g].Buyers++
			buyers++
		}
	}
	return out, buyers
}
