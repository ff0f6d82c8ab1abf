package segment

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics"
)

const (
	minClusterSize      = 5 // the center of a smaller cluster could identify a customer
	customersPerCluster = 15
	maxTraits           = 4
)

// Clusters is a k-means model over recency, frequency, monetary value and fields of the account.
type Clusters struct {
	Features []Feature   `json:"features"`
	Centers  [][]float64 `json:"centers"`           // by cluster and feature
	Ignored  []string    `json:"ignored,omitempty"` // fields that are constant, mostly missing, or have only rare values
}

// FitClusters finds k clusters, numbered from the highest average revenue. If previous is not nil, each cluster
// instead takes the number of the previous one with which it shares the most customers. The result depends on the
// order of the customers. The error comes from ctx, or has [analytics.CodeInsufficientData].
func FitClusters(ctx context.Context, p Population, k int, previous *Clusters) (_ *Clusters, err error) {
	if need := max(MinCustomers, k*customersPerCluster); len(p.Customers) < need {
		return nil, analytics.InsufficientOrders(customersWithPurchase, len(p.Customers), need)
	}
	var before, start []int
	if previous != nil {
		if before = previous.Assign(p); len(previous.Centers) == k {
			start = before
		}
	}
	m := new(Clusters)
	if m.Features, m.Ignored = fitFeatures(p); len(m.Features) > 0 {
		if m.Centers, err = kMeans(ctx, coordinates(m.Features, p), k, start); err != nil {
			return nil, err
		}
	}
	if m.Centers == nil {
		return nil, &crm.Error{Code: analytics.CodeInsufficientData, Message: fmt.Sprintf(
			"not enough data: the customers do not form %d clusters of at least %d; use fewer clusters or more fields", k, minClusterSize)}
	}
	m.renumber(p, before)
	return m, nil
}

// renumber orders the centers as FitClusters describes. before holds the previous cluster of each customer, or
// is nil.
func (m *Clusters) renumber(p Population, before []int) {
	k := len(m.Centers)
	shared, revenue, sizes := matrix(k, k), make([]float64, k), make([]float64, k)
	for i, g := range m.Assign(p) {
		revenue[g] += p.Customers[i].Revenue
		sizes[g]++
		if before != nil && before[i] < k {
			shared[g][before[i]]++
		}
	}
	type match struct{ cluster, number int }
	matches := make([]match, k*k)
	for i := range matches {
		matches[i] = match{i / k, i % k}
	}
	slices.SortStableFunc(matches, func(a, b match) int {
		return cmp.Or(cmp.Compare(shared[b.cluster][b.number], shared[a.cluster][a.number]),
			cmp.Compare(revenue[b.cluster]/sizes[b.cluster], revenue[a.cluster]/sizes[a.cluster]))
	})
	centers := make([][]float64, k)
	for _, x := range matches {
		if centers[x.number] == nil {
			centers[x.number], m.Centers[x.cluster] = m.Centers[x.cluster], nil
		}
	}
	m.Centers = centers
}

// Assign implements [Model].
func (m *Clusters) Assign(p Population) []int {
	groups := make([]int, len(p.Customers))
	for i, point := range coordinates(m.Features, p) {
		groups[i], _ = nearest(m.Centers, point)
	}
	return groups
}

// Groups implements [Model].
func (m *Clusters) Groups() []Group {
	groups := make([]Group, len(m.Centers))
	for g, center := range m.Centers {
		traits := m.traits(center)
		words := make([]string, len(traits))
		for i, t := range traits {
			words[i] = t.String()
		}
		text := cmp.Or(strings.Join(words, ", "), "close to the average")
		groups[g] = Group{fmt.Sprintf("Cluster %d", g+1), strings.ToUpper(text[:1]) + text[1:], traits}
	}
	return groups
}

// A Trait is a way in which a cluster differs from all customers.
type Trait struct {
	Input    string // as in Feature
	Category string // the value that most of the cluster has; "" for a number
	Level    int    // for a number: -2 very low, -1 low, 1 high, 2 very high
}

// traits returns the largest deviations of a center from the mean, largest first.
func (m *Clusters) traits(center []float64) (out []Trait) {
	deviations := map[Trait]float64{}
	for j, f := range m.Features {
		t, z := Trait{Input: f.Input, Category: f.Category}, center[j]
		switch {
		case f.Category != "" && z >= 0.15 && z+f.Mean > 0.5:
			z /= math.Sqrt(f.Mean * (1 - f.Mean))
		case f.Category == "" && math.Abs(z) >= 1.2:
			t.Level = int(math.Copysign(2, z))
		case f.Category == "" && math.Abs(z) >= 0.35:
			t.Level = int(math.Copysign(1, z))
		default:
			continue
		}
		out, deviations[t] = append(out, t), math.Abs(z)
	}
	slices.SortStableFunc(out, func(a, b Trait) int { return cmp.Compare(deviations[b], deviations[a]) })
	return out[:min(len(out), maxTraits)]
}

// String describes the trait in English.
func (t Trait) String() string {
	if t.Category != "" {
		return "mostly " + t.Input + " " + t.Category
	}
	low, high := "%slow "+t.Input, "%shigh "+t.Input
	switch t.Input {
	case "@recency":
		low, high = "bought %srecently", "last bought %slong ago"
	case "@frequency":
		low, high = "%sfew orders", "%smany orders"
	case "@monetary":
		low, high = "%slow revenue", "%shigh revenue"
	}
	very := ""
	if t.Level == 2 || t.Level == -2 {
		very = "very "
	}
	if t.Level < 0 {
		return fmt.Sprintf(low, very)
	}
	return fmt.Sprintf(high, very)
}
