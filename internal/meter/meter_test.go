package meter

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// A gauge is refreshed on every scrape and keeps its last value once the callback is removed. A counter
// initialized with InitSeries is exported before its first increment.
func TestScrape(t *testing.T) {
	age := Gauge("age_seconds", "Of something.")
	s := NewScrape(age, InitSeries(Counters("found_total", "Findings.", "db"), "base"))
	reg := prometheus.NewRegistry()
	reg.MustRegister(s)
	now := 0.0
	s.SetCallback(func() { now++; age.Set(now) })
	for _, want := range []float64{1, 2, 2} {
		if want == now {
			s.SetCallback(nil)
		}
		families, err := reg.Gather()
		if err != nil || len(families) != 2 {
			t.Fatalf("Gather = %v, %v; want 2 metric families", families, err)
		}
		if got := families[0].GetMetric()[0].GetGauge().GetValue(); got != want {
			t.Errorf("age %v, want %v", got, want)
		}
		if c := families[1].GetMetric()[0]; c.GetCounter().GetValue() != 0 || c.GetLabel()[0].GetValue() != "base" {
			t.Errorf("counter = %v, want 0 with label base", c)
		}
	}
}
