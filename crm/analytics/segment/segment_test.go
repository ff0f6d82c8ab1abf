package segment_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics"
	"github.com/tradepost-crm/tradepost/crm/analytics/purchase"
	"github.com/tradepost-crm/tradepost/crm/analytics/segment"
)

func TestRFMFollowsTheTieRule(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for n := segment.MinCustomers; n < 200; n += 7 {
		customers := make([]purchase.Customer, n)
		for i := range customers {
			customers[i] = purchase.Customer{Last: rng.Int32N(20), Orders: 1 + rng.Int32N(3), Revenue: float64(rng.IntN(500) - 20)}
		}
		m, err := segment.FitRFM(customers, 20)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range customers {
			var smaller [3]int
			for _, other := range customers {
				for j, less := range []bool{other.Last > c.Last, other.Orders < c.Orders, other.Revenue < c.Revenue} {
					if less {
						smaller[j]++
					}
				}
			}
			if r, f, v := m.Scores(c, 20); r != 5-5*smaller[0]/n || f != 1+5*smaller[1]/n || v != 1+5*smaller[2]/n {
				t.Fatalf("%+v with %v of %d smaller has scores %d%d%d", c, smaller, n, r, f, v)
			}
		}
	}
}

// threeTypes returns customers whose type is their index modulo 3.
func threeTypes(revenues [3]float64) segment.Population {
	p := segment.Population{AsOf: 400, Fields: []segment.Field{{Name: "industry"}, {Name: "constant"}, {Name: "missing"}, {Name: "name"}}}
	for i := range 90 {
		f, kind := p.Fields, i%3
		p.Customers = append(p.Customers, purchase.Customer{
			Account: uint32(i),
			Last:    []int32{395, 350, 10}[kind] - int32(i%4),
			Orders:  []int32{30, 5, 1}[kind],
			Revenue: revenues[kind] + float64(i),
		})
		f[0].Categories = append(f[0].Categories, []string{"Retail", "Energy", ""}[kind])
		f[1].Numbers, f[2].Numbers = append(f[1].Numbers, 0.1), append(f[2].Numbers, math.NaN())
		f[3].Categories = append(f[3].Categories, strings.Repeat("x", i))
	}
	return p
}

func TestClustersAreDescribedAndKeepTheirNames(t *testing.T) {
	fit := func(p segment.Population, previous *segment.Clusters, want ...int) *segment.Clusters {
		t.Helper()
		m, err := segment.FitClusters(t.Context(), p, 3, previous)
		if err != nil {
			t.Fatal(err)
		}
		if got := m.Assign(p); !slices.Equal(got, slices.Repeat(want, 30)) {
			t.Errorf("got clusters %v, want %v", got, want)
		}
		return m
	}
	m := fit(threeTypes([3]float64{9000, 8000, 100}), nil, 0, 1, 2)
	for _, want := range []string{"industry Retail", "many orders", "recently", "high revenue"} {
		if got := m.Groups()[0].Description; !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
	if !slices.Equal(m.Ignored, []string{"constant", "missing", "name"}) {
		t.Errorf("ignored %v", m.Ignored)
	}
	overtaken := threeTypes([3]float64{9000, 12000, 100})
	fit(overtaken, nil, 1, 0, 2)
	fit(overtaken, m, 0, 1, 2)
}

func TestClustersNeedDifferentCustomers(t *testing.T) {
	outlier := make([]purchase.Customer, 100)
	outlier[0].Revenue = 1
	for _, customers := range [][]purchase.Customer{nil, outlier[:1], outlier[1:], outlier} {
		if _, err := segment.FitClusters(t.Context(), segment.Population{Customers: customers}, 2, nil); crm.CodeOf(err) != analytics.CodeInsufficientData {
			t.Errorf("%d customers: %v", len(customers), err)
		}
	}
}

func TestBacktestUsesOnlyEarlierOrders(t *testing.T) {
	for _, swap := range []bool{false, true} { // even accounts keep buying, unless odd ones replace them after the cutoff
		log := purchase.Log{Accounts: 40}
		for i := range 40 * 40 {
			if day := int32(i / 40 * 10); day == 0 || (i%2 == 0) != (swap && day > 300) {
				log.Account, log.Day, log.Total = append(log.Account, uint32(i%40)), append(log.Day, day), append(log.Total, 10)
			}
		}
		b, err := segment.RunBacktest(log, nil, 300, 90, func(p segment.Population) (segment.Model, error) { return segment.FitRFM(p.Customers, p.AsOf) })
		if err != nil || b.Baseline != 0.25 || (b.Brier > b.Baseline) != swap {
			t.Errorf("swap %v: %+v, %v", swap, b, err)
		}
	}
}
