package analytics

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm/analytics/clv"
	"github.com/tradepost-crm/tradepost/crm/analytics/purchase"
	"github.com/tradepost-crm/tradepost/crm/analytics/segment"
)

func TestRoundRevenueLimits(t *testing.T) {
	var customers []purchase.Customer
	for _, revenue := range []float64{-123.45, 0, 50100, 50868.03, 50900, 81137.16} {
		customers = append(customers, purchase.Customer{Revenue: revenue})
	}
	p := customerParams{RFM: &segment.RFM{Monetary: [4]float64{-123.45, 0, 50868.03, 81137.16}}, Value: &clv.Model{Valuable: 50868.03}}
	p.roundRevenueLimits(customers)
	if want := [4]float64{-120, 0, 50870, 82000}; p.RFM.Monetary != want || p.Value.Valuable != 50800 {
		t.Errorf("got %v and %v, want %v and 50800", p.RFM.Monetary, p.Value.Valuable, want)
	}
}
