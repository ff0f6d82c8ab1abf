// Package scoring estimates the probability of an outcome, such as winning a deal, by logistic regression with an L2
// penalty (le Cessie and van Houwelingen, "Ridge Estimators in Logistic Regression", Applied Statistics 41, 1992).
//
// [Train] screens the inputs, fits a [Model], and evaluates it on records that the fit has not seen. A Model holds only
// statistics of at least [MinGroup] customers.
package scoring

import (
	"math"

	"github.com/tradepost-crm/tradepost/crm"
)

// maxDeviations limits a standardized number, so that a mistyped amount cannot decide a score.
const maxDeviations = 4

// A Column holds one input for all records: either Numbers, or Codes and Labels.
type Column struct {
	Name    string
	Numbers []float64 // by row; NaN if missing
	Codes   []uint32  // by row: index into Labels
	Labels  []string  // distinct after crm.FoldText; "" if missing
	// Customers tells training which rows are about the same customer. In each slice, these rows have the same number
	// other than 0.
	Customers [][]uint32
}

// A Model gives the log-odds of the outcome as Intercept plus one contribution for each input. Each input's
// contributions average 0 over the training records.
type Model struct {
	Intercept float64 `json:"intercept"`
	Inputs    []Input `json:"inputs"`
}

// An Input converts the values of a column to contributions.
type Input struct {
	Name       string   `json:"name"`
	Scale      *Scale   `json:"scale,omitempty"` // nil for categories
	Categories []string `json:"categories,omitempty"`
	// Weights[0] is for a missing number or any other category. The slope, or the weight of each category, follows.
	Weights    []float64 `json:"weights"`
	Offset     float64   `json:"offset"`     // added to every contribution
	Importance float64   `json:"importance"` // mean absolute contribution
}

// A Scale standardizes numbers.
type Scale struct {
	Log    bool    `json:"log,omitempty"` // apply asinh first: it is like a logarithm, but accepts 0 and negative amounts
	Mean   float64 `json:"mean"`
	StdDev float64 `json:"std_dev"`
}

// A term is the only nonzero feature that an input has for a record.
type term struct {
	index int // of the weight
	value float64
}

// encoder returns a function that encodes a row of c.
func (in Input) encoder(c Column) func(row int) term {
	if s := in.Scale; s != nil {
		return func(row int) term {
			x := c.Numbers[row]
			if math.IsNaN(x) {
				return term{0, 1}
			}
			if s.Log {
				x = math.Asinh(x)
			}
			return term{1, max(-maxDeviations, min(maxDeviations, (x-s.Mean)/s.StdDev))}
		}
	}
	byLabel, byCode := map[string]int{}, make([]int, len(c.Labels))
	for i, label := range in.Categories {
		byLabel[crm.FoldText(label)] = i + 1
	}
	for code, label := range c.Labels {
		byCode[code] = byLabel[crm.FoldText(label)]
	}
	return func(row int) term { return term{byCode[c.Codes[row]], 1} }
}

// A Scorer applies a Model to records.
type Scorer struct {
	model    Model
	encoders []func(row int) term
}

// Scorer returns a Scorer for the rows of columns, which has one column of the same type for each input, in order.
func (m Model) Scorer(columns []Column) Scorer {
	s := Scorer{model: m}
	for i, in := range m.Inputs {
		s.encoders = append(s.encoders, in.encoder(columns[i]))
	}
	return s
}

func (s Scorer) contribution(input, row int) float64 {
	in, t := &s.model.Inputs[input], s.encoders[input](row)
	return in.Weights[t.index]*t.value + in.Offset
}

func (s Scorer) logOdds(row int) float64 {
	sum := s.model.Intercept
	for i := range s.encoders {
		sum += s.contribution(i, row)
	}
	return sum
}

// Probability returns the probability of the outcome for a row.
func (s Scorer) Probability(row int) float64 { return logistic(s.logOdds(row)) }

// Effect returns how much higher a row's probability is than it would be with an average value of one input.
func (s Scorer) Effect(input, row int) float64 {
	z := s.logOdds(row)
	return logistic(z) - logistic(z-s.contribution(input, row))
}

func logistic(z float64) float64 { return 1 / (1 + math.Exp(-z)) }
