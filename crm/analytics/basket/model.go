package basket

import (
	"cmp"
	"context"
	"encoding/json"
	"math"
	"slices"
)

// An Order is what a customer bought at one time.
type Order struct {
	Customer int32
	Day      int32   // days since any fixed date
	Products []int32 // not empty, and without repeats
}

// Baskets returns the products of each order.
func Baskets(orders []Order) [][]int32 {
	out := make([][]int32, len(orders))
	for i, o := range orders {
		out[i] = o.Products
	}
	return out
}

// A Product has what is needed to recognize an upgrade.
type Product struct {
	Family string // "": none. Prices within a family must be in one currency.
	Price  float64
}

const (
	// MinEvidence is the number of orders that a cross-sell needs, and the number of customers that an up-sell needs.
	MinEvidence = 5
	// The links that a Model keeps for each product.
	maxCrossSells, maxUpSells = 6, 2
)

// A Model holds the counts from which suggestions are made. It has nothing about any one order or customer.
type Model struct {
	Orders  int     `json:"orders"`
	Entries []Entry `json:"entries"` // by product
}

// An Entry is what a Model knows about one product.
type Entry struct {
	Orders     int    `json:"orders"`
	Customers  int    `json:"customers,omitempty"`   // set only with UpSells
	CrossSells []Link `json:"cross_sells,omitempty"` // Count is the number of orders with both products
	UpSells    []Link `json:"up_sells,omitempty"`    // Count is the number of customers who switched to the other product
}

// A Link leads from one product to another.
type Link struct {
	Product int32
	Count   int
}

// MarshalJSON encodes l as [product, count], because links are most of a model's size.
func (l Link) MarshalJSON() ([]byte, error) { return json.Marshal([]any{l.Product, l.Count}) }

// UnmarshalJSON is the inverse of MarshalJSON.
func (l *Link) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &[]any{&l.Product, &l.Count}) }

// Compact removes the products that the model is not about, and renumbers the others in order. It returns their
// previous numbers.
func (m *Model) Compact() (kept []int32) {
	renumbered := make([]int32, len(m.Entries))
	for p, e := range m.Entries {
		if e.Orders > 0 {
			renumbered[p], kept = int32(len(kept)), append(kept, int32(p))
		}
	}
	m.Entries = slices.DeleteFunc(m.Entries, func(e Entry) bool { return e.Orders == 0 })
	for _, e := range m.Entries {
		for _, links := range [][]Link{e.CrossSells, e.UpSells} {
			for i, l := range links {
				links[i].Product = renumbered[l.Product]
			}
		}
	}
	return kept
}

// keepBest adds l to links, which are ordered by descending count, and keeps at most limit.
func keepBest(links []Link, l Link, limit int) []Link {
	i, _ := slices.BinarySearchFunc(links, l, func(a, b Link) int { return cmp.Or(b.Count-a.Count, int(a.Product-b.Product)) })
	if i == limit {
		return links
	}
	return slices.Insert(links[:min(len(links), limit-1)], i, l)
}

// aboveChance reports whether successes in trials is at least two standard deviations above what the probability p
// would give.
func aboveChance(successes, trials int, p float64) bool {
	expected := float64(trials) * p
	return p < 1 && float64(successes) >= expected+2*math.Sqrt(expected*(1-p))
}

// Fit learns from orders, which must be sorted by day. products must cover every product of the orders. The model
// is about the most often ordered products, at most limit of them.
//
// A cross-sell is a rule of two products whose lift is above 1 by more than chance. An up-sell leads to a more
// expensive product of the same family, if clearly most customers of both switched: they did not buy the cheaper
// product on or after the day on which they first bought the other.
//
// The error is [ErrTooManyPatterns] or comes from ctx.
func Fit(ctx context.Context, orders []Order, products []Product, limit int) (*Model, error) {
	baskets := Baskets(orders)
	counts := countProducts(baskets)
	m := &Model{Orders: len(orders), Entries: make([]Entry, len(products))}
	for _, p := range first(byPopularity(counts, MinEvidence), limit) {
		m.Entries[p].Orders = counts[p]
	}
	for i, b := range baskets {
		baskets[i] = slices.DeleteFunc(slices.Clone(b), func(p int32) bool { return m.Entries[p].Orders == 0 })
	}
	link := func(from, to int32, count int) {
		if e := &m.Entries[from]; aboveChance(count, e.Orders, ratio(counts[to], m.Orders)) {
			e.CrossSells = keepBest(e.CrossSells, Link{to, count}, maxCrossSells)
		}
	}
	err := frequentItemsets(ctx, baskets, MinEvidence, 2, func(items []int32, count int) error {
		if len(items) == 2 {
			link(items[0], items[1], count)
			link(items[1], items[0], count)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return m, m.fitUpSells(ctx, orders, products)
}

// A span is the first and last day on which a customer bought a product.
type span struct{ customer, product, first, last int32 }

func (m *Model) fitUpSells(ctx context.Context, orders []Order, products []Product) error {
	spans, byCustomer, byProduct := map[[2]int32]*span{}, map[int32][]*span{}, make([][]*span, len(products))
	for _, o := range orders {
		for _, p := range o.Products {
			if products[p].Family == "" || m.Entries[p].Orders == 0 {
				continue
			}
			key := [2]int32{o.Customer, p}
			s := spans[key]
			if s == nil {
				s = &span{customer: o.Customer, product: p, first: o.Day}
				spans[key], byCustomer[o.Customer], byProduct[p] = s, append(byCustomer[o.Customer], s), append(byProduct[p], s)
			}
			s.last = o.Day
		}
	}
	both, switched := make([]int, len(products)), make([]int, len(products))
	for p, buyers := range byProduct {
		if len(buyers) < MinEvidence {
			continue
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		clear(both)
		clear(switched)
		for _, from := range buyers {
			for _, to := range byCustomer[from.customer] {
				if other := products[to.product]; other.Price > products[p].Price && other.Family == products[p].Family {
					if both[to.product]++; from.last < to.first {
						switched[to.product]++
					}
				}
			}
		}
		e := &m.Entries[p]
		for to, n := range switched {
			if n >= MinEvidence && aboveChance(n, both[to], 0.5) {
				e.Customers, e.UpSells = len(buyers), keepBest(e.UpSells, Link{int32(to), n}, maxUpSells)
			}
		}
	}
	return nil
}

// A Suggestion is a product to offer, with the evidence for it.
type Suggestion struct {
	Product, Because int32
	UpSell           bool
	// Count of the Of orders with Because also had Product. For an up-sell, Count of the Of customers of Because
	// switched to Product.
	Count, Of int
	Lift      float64 // 0 for an up-sell
}

// Confidence returns Count as a share of Of.
func (s Suggestion) Confidence() float64 { return ratio(s.Count, s.Of) }

// Suggest returns the products to offer with those in have, without any of these. Each is ranked by its most
// confident rule, as in Sarwar et al., "Analysis of recommendation algorithms for e-commerce" (EC 2000).
func (m *Model) Suggest(have []int32) (out []Suggestion) {
	const excluded = -1
	position := make(map[int32]int, 4*len(have))
	for _, p := range have {
		position[p] = excluded
	}
	better := func(a, b Suggestion) int {
		return cmp.Or(b.Count*a.Of-a.Count*b.Of, b.Count-a.Count, int(a.Product-b.Product), int(a.Because-b.Because))
	}
	offer := func(s Suggestion) {
		if slices.ContainsFunc(m.Entries[s.Product].UpSells, func(l Link) bool { return position[l.Product] == excluded }) {
			return // it would be a downgrade
		}
		if i, ok := position[s.Product]; !ok {
			position[s.Product], out = len(out), append(out, s)
		} else if i != excluded && better(s, out[i]) < 0 {
			out[i] = s
		}
	}
	for _, p := range have {
		e := m.Entries[p]
		for _, l := range e.UpSells {
			offer(Suggestion{Product: l.Product, Because: p, UpSell: true, Count: l.Count, Of: e.Customers})
		}
		for _, l := range e.CrossSells {
			r := Rule{Count: l.Count, IfCount: e.Orders, ThenCount: m.Entries[l.Product].Orders, Total: m.Orders}
			offer(Suggestion{Product: l.Product, Because: p, Count: l.Count, Of: e.Orders, Lift: r.Lift()})
		}
	}
	slices.SortFunc(out, better)
	return out
}
