// Package segment divides customers into groups, by RFM scores or by k-means clustering.
package segment

import (
	"github.com/tradepost-crm/tradepost/crm/analytics"
	"github.com/tradepost-crm/tradepost/crm/analytics/purchase"
)

// MinCustomers is the number of customers that a segmentation needs.
const MinCustomers = 25

const customersWithPurchase = "customers with a purchase"

// RFM scores customers from 1 to 5 on recency, frequency and monetary value (Hughes, "Strategic Database
// Marketing", 1994). Each field holds the [purchase.Quintiles] of one value.
//
// Equal values get equal scores. If m of n customers have a strictly smaller value, the customer is in quintile
// 1 + floor(5m/n). That is the score, except that the recency score is 6 minus the quintile.
type RFM struct {
	Recency   [4]float64 `json:"recency"`   // days since the last purchase
	Frequency [4]float64 `json:"frequency"` // purchases
	Monetary  [4]float64 `json:"monetary"`  // revenue, net of returns
}

// FitRFM computes the quintiles on the day asOf. The error has [analytics.CodeInsufficientData].
func FitRFM(customers []purchase.Customer, asOf int32) (*RFM, error) {
	if len(customers) < MinCustomers {
		return nil, analytics.InsufficientOrders(customersWithPurchase, len(customers), MinCustomers)
	}
	m, values := new(RFM), make([]float64, len(customers))
	for j, limits := range []*[4]float64{&m.Recency, &m.Frequency, &m.Monetary} {
		for i, c := range customers {
			values[i] = rfmValues(c, asOf)[j]
		}
		*limits = purchase.Quintiles(values)
	}
	return m, nil
}

func rfmValues(c purchase.Customer, asOf int32) [3]float64 {
	return [3]float64{float64(asOf - c.Last), float64(c.Orders), c.Revenue}
}

// Scores returns the customer's scores on the day asOf. 5 is best.
func (m *RFM) Scores(c purchase.Customer, asOf int32) (recency, frequency, monetary int) {
	v := rfmValues(c, asOf)
	return 6 - quintile(&m.Recency, v[0]), quintile(&m.Frequency, v[1]), quintile(&m.Monetary, v[2])
}

func quintile(limits *[4]float64, v float64) int {
	q := 1
	for _, limit := range limits {
		if v > limit {
			q++
		}
	}
	return q
}

// A Group names and describes a segment.
type Group struct {
	Name        string
	Description string
	Traits      []Trait // for a cluster: the parts of Description
}

const (
	champions = iota
	loyal
	promising
	recent
	needsAttention
	lapsing
	dormant
	lost
)

// RFMGroups lists the groups of every RFM segmentation.
var RFMGroups = []Group{
	champions:      {Name: "Champions", Description: "Bought recently, buy often and spend the most"},
	loyal:          {Name: "Loyal", Description: "Buy often and spend a lot, but less recently"},
	promising:      {Name: "Promising", Description: "Bought recently, with average orders and revenue"},
	recent:         {Name: "Recent", Description: "Bought recently, but little so far"},
	needsAttention: {Name: "Needs attention", Description: "Average or small customers who have not bought for a while"},
	lapsing:        {Name: "Lapsing", Description: "Used to buy often and spend a lot, but not for a long time"},
	dormant:        {Name: "Dormant", Description: "Average or small customers who have not bought for a long time"},
	lost:           {Name: "Lost", Description: "Bought little, and longest ago"},
}

// rfmGrid has a row for each recency score, and a column for the mean of the other two, rounded down.
var rfmGrid = [5][5]int{
	{lost, lost, dormant, lapsing, lapsing},
	{dormant, dormant, dormant, lapsing, lapsing},
	{needsAttention, needsAttention, needsAttention, loyal, loyal},
	{recent, promising, promising, champions, champions},
	{recent, promising, promising, champions, champions},
}

// Groups implements [Model].
func (*RFM) Groups() []Group { return RFMGroups }

// Assign implements [Model].
func (m *RFM) Assign(p Population) []int {
	groups := make([]int, len(p.Customers))
	for i, c := range p.Customers {
		r, f, v := m.Scores(c, p.AsOf)
		groups[i] = rfmGrid[r-1][(f+v)/2-1]
	}
	return groups
}
