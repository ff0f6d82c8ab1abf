// Package basket finds products that are bought together, and suggests products from them.
//
// [Mine] finds association rules. [Fit] keeps the few rules per product that [Model.Suggest] needs, and [BackTest]
// compares those suggestions with the most popular products on later orders.
//
// Products and customers are small non-negative integers that the caller assigns. Results are deterministic.
package basket

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sort"
)

// MaxItems is the largest number of products in a rule, counting both sides.
const MaxItems = 10

// Limits on one search, which keep it to a few seconds and about 100 MB beyond the size of its input.
const (
	maxItemsets = 300_000
	maxRules    = 300_000
	maxSteps    = 1_000_000_000 // products of baskets visited
)

// ErrTooManyPatterns means that a search reached its time or memory limit. It succeeds with higher thresholds.
var ErrTooManyPatterns = errors.New("too many product combinations")

// A Rule says that baskets with all the products of If tend to contain Then.
type Rule struct {
	If   []int32 // ascending; not empty
	Then int32
	// The numbers of baskets with both sides, with If, with Then, and in all. Each is positive.
	Count, IfCount, ThenCount, Total int
}

// Support returns the share of all baskets that contain both sides.
func (r Rule) Support() float64 { return ratio(r.Count, r.Total) }

// Confidence returns the share of the baskets with If that contain Then.
func (r Rule) Confidence() float64 { return ratio(r.Count, r.IfCount) }

// Lift returns how many times more likely Then is in a basket with If than in any basket.
func (r Rule) Lift() float64 { return ratio(r.Count*r.Total, r.IfCount*r.ThenCount) }

// ratio rounds once, as parsing a decimal does, so a ratio that equals a threshold compares as equal to it.
// Multiplying the threshold instead would lose rules: 0.07*100 is above 7.
func ratio(a, b int) float64 { return float64(a) / float64(b) }

// Thresholds select rules. A rule that is exactly at a threshold is included.
type Thresholds struct {
	Support, Confidence float64 // from 0 to 1
	Lift                float64
	Count               int // minimum number of baskets with both sides
	Items               int // maximum number of products, from 2 to MaxItems
}

// minCount returns how many of total baskets must contain a rule.
func (t Thresholds) minCount(total int) int {
	return max(1, t.Count, sort.Search(total+1, func(n int) bool { return ratio(n, total) >= t.Support }))
}

// Mine returns every rule with one product on the right that meets the thresholds, by descending lift. A basket
// must not repeat a product. The error is [ErrTooManyPatterns] or comes from ctx; the result is never partial.
//
// Rules are those of Agrawal, Imieliński and Swami, "Mining association rules between sets of items in large
// databases" (SIGMOD 1993). The search is depth-first with occurrence deliver, from Uno, Kiyomi and Arimura,
// "LCM ver. 2" (FIMI 2004).
func Mine(ctx context.Context, baskets [][]int32, t Thresholds) ([]Rule, error) {
	counts := map[itemset]int{}
	err := frequentItemsets(ctx, baskets, t.minCount(len(baskets)), t.Items, func(items []int32, count int) error {
		if len(counts) == maxItemsets {
			return ErrTooManyPatterns
		}
		counts[newItemset(items...)] = count
		return nil
	})
	if err != nil {
		return nil, err
	}
	var rules []Rule
	for set, count := range counts {
		if set.size == 1 {
			continue
		}
		for i, then := range set.items[:set.size] {
			rest := set.without(i)
			r := Rule{Then: then, Count: count, IfCount: counts[rest], ThenCount: counts[newItemset(then)], Total: len(baskets)}
			if r.Confidence() < t.Confidence || r.Lift() < t.Lift {
				continue
			}
			if len(rules) == maxRules {
				return nil, ErrTooManyPatterns
			}
			r.If = append(r.If, rest.items[:rest.size]...)
			rules = append(rules, r)
		}
	}
	slices.SortFunc(rules, func(a, b Rule) int {
		return cmp.Or(cmp.Compare(b.Lift(), a.Lift()), cmp.Compare(b.Confidence(), a.Confidence()), slices.Compare(a.If, b.If), cmp.Compare(a.Then, b.Then))
	})
	return rules, ctx.Err()
}

// An itemset is a set of products in a form that can be a map key.
type itemset struct {
	size  int32
	items [MaxItems]int32 // ascending, then zeros
}

func newItemset(items ...int32) (s itemset) {
	s.size = int32(copy(s.items[:], items))
	slices.Sort(s.items[:s.size])
	return s
}

func (s itemset) without(i int) itemset {
	s.size = int32(len(slices.Delete(s.items[:s.size], i, i+1)))
	return s
}

// countProducts returns the number of baskets that contain each product.
func countProducts(baskets [][]int32) (counts []int) {
	for _, b := range baskets {
		for _, p := range b {
			for int(p) >= len(counts) {
				counts = append(counts, 0)
			}
			counts[p]++
		}
	}
	return counts
}

// byPopularity returns the products with a count of at least minCount, the most frequent first.
func byPopularity(counts []int, minCount int) (products []int32) {
	for p, n := range counts {
		if n >= minCount {
			products = append(products, int32(p))
		}
	}
	slices.SortStableFunc(products, func(a, b int32) int { return counts[b] - counts[a] })
	return products
}

// frequentItemsets calls found with each set of up to maxItems products that at least minCount baskets contain.
// found must not keep items.
func frequentItemsets(ctx context.Context, baskets [][]int32, minCount, maxItems int, found func(items []int32, count int) error) error {
	counts := countProducts(baskets)
	s := search{products: byPopularity(counts, minCount), minCount: minCount, found: found}
	slices.Reverse(s.products) // with rare products first, the frequent ones have the shortest remainders
	rank := make([]int32, len(counts))
	for i, p := range s.products {
		rank[p] = int32(i)
	}
	starts := make([]int32, len(baskets))
	for i, b := range baskets {
		starts[i] = int32(len(s.ranks))
		for _, p := range b {
			if counts[p] >= minCount {
				s.ranks = append(s.ranks, rank[p])
			}
		}
		slices.Sort(s.ranks[starts[i]:])
		s.ranks = append(s.ranks, endOfBasket)
	}
	for range maxItems {
		s.buckets = append(s.buckets, make([][]int32, len(s.products)))
	}
	return s.extend(ctx, make([]int32, 0, maxItems), starts)
}

const endOfBasket = -1

type search struct {
	products []int32     // the frequent products, by rank
	ranks    []int32     // each basket as ascending ranks, followed by endOfBasket
	buckets  [][][]int32 // by depth and rank: the positions in ranks that follow the product
	minCount int
	steps    int
	found    func(items []int32, count int) error
}

// extend finds the frequent itemsets that begin with prefix. starts has, for each basket that contains prefix, the
// position of the basket's remainder.
func (s *search) extend(ctx context.Context, prefix, starts []int32) error {
	if len(prefix) == len(s.buckets) {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	buckets := s.buckets[len(prefix)]
	var seen []int32
	for _, start := range starts {
		i := start
		for ; s.ranks[i] != endOfBasket; i++ {
			rank := s.ranks[i]
			if len(buckets[rank]) == 0 {
				seen = append(seen, rank)
			}
			buckets[rank] = append(buckets[rank], i+1)
		}
		s.steps += int(i-start) + 1
	}
	if s.steps > maxSteps {
		return ErrTooManyPatterns
	}
	for _, rank := range seen {
		if bucket := buckets[rank]; len(bucket) >= s.minCount {
			items := append(prefix, s.products[rank])
			if err := s.found(items, len(bucket)); err != nil {
				return err
			}
			if err := s.extend(ctx, items, bucket); err != nil {
				return err
			}
		}
		buckets[rank] = buckets[rank][:0]
	}
	return nil
}
