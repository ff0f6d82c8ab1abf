package scoring

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/gonum/stat"
)

// MinGroup is the number of customers who must share a category for it to appear in a Model.
const MinGroup = 10

const (
	maxCategories = 20
	maxLabelBytes = 100
	maxSkewness   = 1.5 // above this, numbers are put on a logarithmic scale
)

// newInput chooses the encoding of a column from the given rows. Its weights are 0.
func newInput(c Column, rows []int) Input {
	if c.Numbers != nil {
		return Input{Name: c.Name, Scale: newScale(c, rows), Weights: make([]float64, 2)}
	}
	byCode := make([][]int, len(c.Labels))
	for _, row := range rows {
		byCode[c.Codes[row]] = append(byCode[c.Codes[row]], row)
	}
	var common []int
	for code, group := range byCode {
		if len(c.Labels[code]) <= maxLabelBytes && c.hasEnoughCustomers(group) {
			common = append(common, code)
		}
	}
	slices.SortFunc(common, func(a, b int) int {
		return cmp.Or(len(byCode[b])-len(byCode[a]), cmp.Compare(c.Labels[a], c.Labels[b]))
	})
	in := Input{Name: c.Name}
	for _, code := range common[:min(len(common), maxCategories)] {
		in.Categories = append(in.Categories, c.Labels[code])
	}
	in.Weights = make([]float64, 1+len(in.Categories))
	return in
}

func newScale(c Column, rows []int) *Scale {
	var x []float64
	for _, row := range c.present(rows) {
		x = append(x, c.Numbers[row])
	}
	if len(x) == 0 || slices.Min(x) == slices.Max(x) {
		return &Scale{Mean: cmp.Or(x...), StdDev: 1}
	}
	s := &Scale{Log: math.Abs(stat.Skew(x, nil)) > maxSkewness}
	if s.Log {
		for i := range x {
			x[i] = math.Asinh(x[i])
		}
	}
	if s.Mean, s.StdDev = stat.MeanStdDev(x, nil); !(s.StdDev > 0) { // rounding can make large numbers equal
		s.StdDev = 1
	}
	return s
}

// present returns the rows that have a value.
func (c Column) present(rows []int) []int {
	return slices.DeleteFunc(slices.Clone(rows), func(row int) bool {
		if c.Numbers != nil {
			return math.IsNaN(c.Numbers[row])
		}
		return c.Labels[c.Codes[row]] == ""
	})
}

// hasEnoughCustomers reports whether the rows are about at least MinGroup customers.
func (c Column) hasEnoughCustomers(rows []int) bool {
	return len(rows) >= MinGroup && !slices.ContainsFunc(c.Customers, func(customers []uint32) bool {
		var seen []uint32
		for _, row := range rows {
			if n := customers[row]; n == 0 || !slices.Contains(seen, n) {
				if seen = append(seen, n); len(seen) == MinGroup {
					return false
				}
			}
		}
		return true
	})
}
