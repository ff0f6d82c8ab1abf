// Package purchase summarizes orders by customer, as the input of segments and customer value.
//
// Days are counted from 1970-01-01. No result depends on the order of the input.
package purchase

import (
	"math"
	"slices"
)

// A Log holds orders in one currency. An order with a negative total is a return; any other is a purchase.
type Log struct {
	Accounts int       // greater than every element of Account
	Account  []uint32  // by order
	Day      []int32   // by order
	Total    []float64 // by order
}

// A Customer summarizes the orders of an account that has made a purchase.
type Customer struct {
	Account     uint32
	Orders      int32   // number of purchases; at least 1
	First, Last int32   // days of the first and the last purchase
	Revenue     float64 // net of returns; may be negative
}

// Unit is the number of parts into which an amount is divided for addition. Sums of whole parts are exact up to
// 900 billion, so customers with the same revenue tie.
const Unit = 10_000

// Parts returns an amount as a whole number of parts.
func Parts(amount float64) float64 { return math.RoundToEven(amount * Unit) }

// Customers summarizes the orders up to and including the day asOf, in ascending order of account.
func (l Log) Customers(asOf int32) []Customer { return l.Between(math.MinInt32, asOf) }

// Between is like Customers for the orders after one day and up to and including another.
func (l Log) Between(after, through int32) []Customer {
	all := make([]Customer, l.Accounts)
	for i := range all {
		all[i] = Customer{Account: uint32(i), First: math.MaxInt32, Last: math.MinInt32}
	}
	for i, day := range l.Day {
		if day <= after || day > through {
			continue
		}
		c := &all[l.Account[i]]
		c.Revenue += Parts(l.Total[i])
		if l.Total[i] >= 0 {
			c.Orders, c.First, c.Last = c.Orders+1, min(c.First, day), max(c.Last, day)
		}
	}
	for i := range all {
		all[i].Revenue /= Unit
	}
	return slices.DeleteFunc(all, func(c Customer) bool { return c.Orders == 0 })
}

// Holdout returns the default length of a back-test that ends on the day asOf: a quarter of the history, at least
// a day and at most a year.
func (l Log) Holdout(asOf int32) int32 {
	if len(l.Day) == 0 {
		return 1
	}
	return min(max((asOf-slices.Min(l.Day))/4, 1), 365)
}

// Quintiles returns the upper limits of the lower four fifths of the values: limit k is the smallest value that
// is at least as large as k fifths of them. It reorders values, which must not be empty.
func Quintiles(values []float64) (limits [4]float64) {
	from := 0
	for k := range limits {
		i := ((k+1)*len(values)+4)/5 - 1
		selectNth(values[from:], i-from)
		limits[k], from = values[i], i
	}
	return limits
}

// selectNth moves the nth smallest value to s[n], and the smaller ones before it (Hoare, "Algorithm 65: Find",
// 1961). It is several times faster than sorting, to which it falls back if the pivots are poor.
func selectNth(s []float64, n int) {
	for round := 0; len(s) > 16 && round < 64; round++ {
		pivot := s[len(s)/2]
		less := moveToFront(s, pivot)
		if n < less {
			s = s[:less]
			continue
		}
		end := less + moveToFront(s[less:], math.Nextafter(pivot, math.Inf(1)))
		if n < end {
			return
		}
		s, n = s[end:], n-end
	}
	slices.Sort(s)
}

// moveToFront moves the values below limit to the front of s, and returns their number.
func moveToFront(s []float64, limit float64) (n int) {
	for i, v := range s {
		s[i], s[n] = s[n], v
		step := 0
		if v < limit { // compiles to no branch
			step = 1
		}
		n += step
	}
	return n
}
