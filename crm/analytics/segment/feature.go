package segment

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"gonum.org/v1/gonum/stat"

	"github.com/tradepost-crm/tradepost/crm"
)

// rfmInputs names the elements of rfmValues. The prefix keeps them apart from field names.
var rfmInputs = []string{"@recency", "@frequency", "@monetary"}

const (
	maxCategories   = 12 // per field
	minCategorySize = 10 // customers; a rarer value could identify one
	maxDeviation    = 3  // standard deviations, so that an outlier does not get its own cluster
)

// A Feature is one coordinate of a customer: a standardized number, or an indicator of a category minus the
// share of that category. A missing number is 0, the mean.
type Feature struct {
	Input    string  `json:"input"`              // a field, or @recency, @frequency or @monetary
	Category string  `json:"category,omitempty"` // "" for a number
	Log      bool    `json:"log,omitempty"`      // the number is skewed, so its inverse hyperbolic sine is used
	Mean     float64 `json:"mean"`
	Scale    float64 `json:"scale"`
}

// values returns the feature of each customer before standardization, or NaN if it is missing.
func (f Feature) values(p Population) []float64 {
	var field Field
	if i := slices.IndexFunc(p.Fields, func(x Field) bool { return x.Name == f.Input }); i >= 0 {
		field = p.Fields[i]
	}
	out, rfm, indicators := make([]float64, len(p.Customers)), slices.Index(rfmInputs, f.Input), map[string]float64{}
	for i, c := range p.Customers {
		switch {
		case rfm >= 0:
			out[i] = rfmValues(c, p.AsOf)[rfm]
		case f.Category == "" && field.Numbers != nil:
			out[i] = field.Numbers[c.Account]
		case f.Category != "" && field.Categories != nil:
			text := field.Categories[c.Account]
			if _, known := indicators[text]; !known {
				indicators[text] = 0
				if crm.FoldText(text) == crm.FoldText(f.Category) { // the most common spelling differs between nodes
					indicators[text] = 1
				}
			}
			out[i] = indicators[text]
		default:
			out[i] = math.NaN()
		}
		if f.Log {
			out[i] = math.Asinh(out[i])
		}
	}
	return out
}

// fitFeatures returns the features, and the inputs that have none because they do not tell customers apart.
func fitFeatures(p Population) (features []Feature, ignored []string) {
	for _, name := range rfmInputs {
		features = append(features, numberFeature(p, name)...)
	}
	for _, field := range p.Fields {
		added := append(numberFeature(p, field.Name), categoryFeatures(p, field)...)
		if features = append(features, added...); len(added) == 0 {
			ignored = append(ignored, field.Name)
		}
	}
	return features, ignored
}

func numberFeature(p Population, name string) []Feature {
	f := Feature{Input: name}
	values := slices.DeleteFunc(f.values(p), math.IsNaN)
	if len(values) < minCategorySize || slices.Min(values) == slices.Max(values) {
		return nil
	}
	f.Log = slices.Contains(rfmInputs, name) || stat.Skew(values, nil) > 1
	if f.Mean, f.Scale = stat.MeanStdDev(slices.DeleteFunc(f.values(p), math.IsNaN), nil); f.Scale > 0 {
		return []Feature{f}
	}
	return nil
}

func categoryFeatures(p Population, field Field) (out []Feature) {
	if field.Categories == nil {
		return nil
	}
	counts := map[string]int{}
	for _, c := range p.Customers {
		counts[field.Categories[c.Account]]++
	}
	byCount := func(a, b string) int { return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b)) }
	for _, name := range slices.SortedFunc(maps.Keys(counts), byCount) {
		if n := counts[name]; name != "" && n >= minCategorySize && n < len(p.Customers) && len(out) < maxCategories {
			// With a scale of 1, two categories are as far apart as two random values of a number.
			out = append(out, Feature{Input: field.Name, Category: name, Mean: float64(n) / float64(len(p.Customers)), Scale: 1})
		}
	}
	return out
}

// coordinates returns a point for each customer. features must not be empty.
func coordinates(features []Feature, p Population) [][]float64 {
	points := matrix(len(p.Customers), len(features))
	for j, f := range features {
		for i, v := range f.values(p) {
			if !math.IsNaN(v) {
				points[i][j] = min(max((v-f.Mean)/f.Scale, -maxDeviation), maxDeviation)
			}
		}
	}
	return points
}
