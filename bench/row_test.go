package main

import (
	"strings"
	"testing"
)

func TestRatioBudget(t *testing.T) {
	for want, ratios := range map[string]map[string]float64{
		"| 1.20 | met: ≥ 0.7 × PostgreSQL | met: ≥ 1.2 × PostgreSQL |":                           {postgres: 1.2},
		"| 0.80 | met: ≥ 0.7 × PostgreSQL | NOT MET: ≥ 1.2 × PostgreSQL |":                       {postgres: 0.8, bestPeer: 0.5},
		"| PostgreSQL did not run | NOT MET: ≥ 0.7 × PostgreSQL | NOT MET: ≥ 1.2 × PostgreSQL |": {bestPeer: 5},
	} {
		if got := ratioBudget(postgres, 0.7, 1.2)(row{}, result{ratios: ratios}).String(); !strings.HasSuffix(got, want) {
			t.Errorf("row = %s, want it to end with %s", got, want)
		}
	}
}
