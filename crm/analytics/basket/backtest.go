package basket

import (
	"context"
	"math/rand/v2"
	"slices"
)

const (
	// Shown is the number of suggestions that a back-test counts.
	Shown = 5
	// RecentOrders and RecentLines limit the history from which a customer's suggestions are made. Orders are taken
	// whole, latest first, until either is reached.
	RecentOrders, RecentLines = 10, 100
)

// Hits counts the trials in which one of the first [Shown] suggestions was right.
type Hits struct {
	Trials  int
	Model   int
	Popular int // for suggesting the most often ordered products instead
}

// BackTest fits a model to the earlier orders and tries it on the later ones. A trial without any suggestion is a
// miss. The arguments and errors are those of [Fit].
//
// byOrder has a trial for each later order with several products: one is hidden, and must be suggested from the
// others. This is the "all but one" protocol of Breese, Heckerman and Kadie, "Empirical analysis of predictive
// algorithms for collaborative filtering" (UAI 1998).
//
// byCustomer has a trial for each returning customer who bought something that is not in their recent orders. Any such
// product must be suggested from those orders.
func BackTest(ctx context.Context, earlier, later []Order, products []Product, limit int) (byOrder, byCustomer Hits, err error) {
	m, err := Fit(ctx, earlier, products, limit)
	if err != nil {
		return Hits{}, Hits{}, err
	}
	popular := byPopularity(countProducts(Baskets(earlier)), 1)
	try := func(h *Hits, have, wanted []int32) {
		if len(have) == 0 || len(wanted) == 0 || ctx.Err() != nil {
			return
		}
		h.Trials++
		if slices.ContainsFunc(first(m.Suggest(have), Shown), func(s Suggestion) bool { return slices.Contains(wanted, s.Product) }) {
			h.Model++
		}
		if slices.ContainsFunc(first(except(first(popular, len(have)+Shown), have), Shown), func(p int32) bool { return slices.Contains(wanted, p) }) {
			h.Popular++
		}
	}
	random, bought := rand.New(rand.NewPCG(1, 1)), map[int32][]int32{}
	for _, o := range later {
		hidden := o.Products[random.IntN(len(o.Products)):][:1]
		try(&byOrder, except(o.Products, hidden), hidden)
		bought[o.Customer] = append(bought[o.Customer], o.Products...)
	}
	for customer, have := range recentProducts(earlier) {
		try(&byCustomer, have, except(bought[customer], have))
	}
	return byOrder, byCustomer, ctx.Err()
}

// recentProducts returns the products in the recent orders of each customer.
func recentProducts(orders []Order) map[int32][]int32 {
	out, taken := map[int32][]int32{}, map[int32]int{}
	for _, o := range slices.Backward(orders) {
		if taken[o.Customer] < RecentOrders && len(out[o.Customer]) < RecentLines {
			taken[o.Customer]++
			out[o.Customer] = append(out[o.Customer], o.Products...)
		}
	}
	return out
}

func first[T any](list []T, n int) []T { return list[:min(n, len(list))] }

func except(list, others []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(list), func(p int32) bool { return slices.Contains(others, p) })
}
