package basket_test

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm/analytics/basket"
)

func productsOf(mask uint) (out []int32) {
	for ; mask != 0; mask &= mask - 1 {
		out = append(out, int32(bits.TrailingZeros(mask)))
	}
	return out
}

// With 100 baskets and whole percentages, many rules are exactly at a threshold.
func TestMine_MatchesExhaustiveSearch(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for support := 1; support <= 30; support++ {
		var baskets [][]int32
		var counts [128]int
		for range 100 {
			mask := r.UintN(128)
			baskets = append(baskets, productsOf(mask))
			for set := range uint(128) {
				if set&mask == set {
					counts[set]++
				}
			}
		}
		confidence, items, lift := 35+5*r.IntN(5), 2+r.IntN(6), r.IntN(2)
		want := map[string]bool{}
		for set, n := range counts {
			for _, then := range productsOf(uint(set)) {
				rest := uint(set) &^ (1 << then)
				if rest != 0 && bits.OnesCount(rest) < items && n >= support && 100*n >= confidence*counts[rest] && 100*n >= lift*counts[rest]*counts[1<<then] {
					want[fmt.Sprint(basket.Rule{productsOf(rest), then, n, counts[rest], counts[1<<then], 100})] = true
				}
			}
		}
		got, err := basket.Mine(t.Context(), baskets, basket.Thresholds{
			Support:    float64(support) / 100,
			Confidence: float64(confidence) / 100,
			Lift:       float64(lift),
			Items:      items,
		})
		if err != nil || len(got) != len(want) {
			t.Fatalf("support %d%%: %d rules, want %d; error %v", support, len(got), len(want), err)
		}
		for i, rule := range got {
			if !want[fmt.Sprint(rule)] || i > 0 && rule.Lift() > got[i-1].Lift() {
				t.Fatalf("support %d%%: rule %d is %v", support, i, rule)
			}
		}
	}
}

func TestMine_Stops(t *testing.T) {
	baskets, all := [][]int32{productsOf(1<<31 - 1)}, basket.Thresholds{Items: basket.MaxItems}
	if rules, err := basket.Mine(t.Context(), baskets, all); rules != nil || !errors.Is(err, basket.ErrTooManyPatterns) {
		t.Errorf("%d rules, error %v", len(rules), err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := basket.Mine(ctx, baskets, all); !errors.Is(err, context.Canceled) {
		t.Errorf("after cancellation: %v", err)
	}
	if rules, err := basket.Mine(t.Context(), nil, all); rules != nil || err != nil {
		t.Errorf("without baskets: %v, %v", rules, err)
	}
}

// ordersOn returns an order by each of the first n customers.
func ordersOn(day, n int32, products ...int32) (out []basket.Order) {
	for customer := range n {
		out = append(out, basket.Order{customer, day, products})
	}
	return out
}

func TestSuggest(t *testing.T) {
	const basic, pro, paper, toner, pens = 0, 1, 2, 3, 4
	products := []basket.Product{basic: {"plans", 10}, pro: {"plans", 20}, pens: {}}
	together := slices.Concat(ordersOn(1, 8, paper, toner), ordersOn(2, 2, paper), ordersOn(3, 30, pens))
	switched := slices.Concat(ordersOn(1, 10, basic), ordersOn(2, 6, pro))
	for name, tt := range map[string]struct {
		orders []basket.Order
		have   []int32
		want   []basket.Suggestion
	}{
		"bought together":  {together, []int32{paper}, []basket.Suggestion{{Product: toner, Because: paper, Count: 8, Of: 10, Lift: 4}}},
		"already there":    {together, []int32{paper, toner}, nil},
		"too few orders":   {together[4:], []int32{paper}, nil},
		"merely popular":   {slices.Concat(together, ordersOn(4, 90, toner)), []int32{paper}, nil},
		"switched up":      {switched, []int32{basic}, []basket.Suggestion{{Product: pro, Because: basic, UpSell: true, Count: 6, Of: 10}}},
		"switched back":    {slices.Concat(switched, ordersOn(3, 3, basic)), []int32{basic}, nil},
		"switched down":    {slices.Concat(ordersOn(1, 10, pro), ordersOn(2, 6, basic)), []int32{pro}, nil},
		"different family": {slices.Concat(ordersOn(1, 10, pens), ordersOn(2, 6, pro)), []int32{pens}, nil},
		"no downgrade":     {slices.Concat(ordersOn(1, 10, basic, paper), ordersOn(2, 10, pro)), []int32{pro, paper}, nil},
		"no orders":        {nil, []int32{paper}, nil},
	} {
		m, err := basket.Fit(t.Context(), tt.orders, products, 100)
		if err != nil {
			t.Fatal(err)
		}
		if got := m.Suggest(tt.have); !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}

func TestBackTest_LearnsOnlyFromEarlierOrders(t *testing.T) {
	earlier := append(ordersOn(1, 6, 10, 11), basket.Order{50, 1, []int32{10}})
	for p := range int32(basket.Shown) {
		earlier = append(earlier, ordersOn(2, 20, p)...)
	}
	later := slices.Concat(ordersOn(3, 3, 10, 11), ordersOn(3, 2, 0, 1), ordersOn(3, 6, 12, 13), []basket.Order{{50, 3, []int32{11}}})
	byOrder, byCustomer, err := basket.BackTest(t.Context(), earlier, later, make([]basket.Product, 14), 100)
	if err != nil || byOrder != (basket.Hits{Trials: 11, Model: 3, Popular: 2}) || byCustomer != (basket.Hits{Trials: 7, Model: 1}) {
		t.Errorf("by order %+v, by customer %+v, error %v", byOrder, byCustomer, err)
	}
}
