package meter

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// A gauge is measured at each scrape, and keeps its last value when there is nobody
// any more who could measure; a counter that is known is there before it counts.
func TestScrape(t *testing.T) {
	age := Gauge("age_seconds", "Of something.")
	s := NewScrape(age, Known(Counters("found_total", "Findings.", "db"), "base"))
	reg := prometheus.NewRegistry()
	reg.MustRegister(s)
	now := 0.0
	s.Measure(func() { now++; age.Set(now) })
	for _, want := range []float64{1, 2, 2} {
		if want == now {
			s.Measure(nil)
		}
		families, err := reg.Gather()
		if err != nil || len(families) != 2 {
			t.Fatalf("%v %v", families, err)
		}
		if got := families[0].GetMetric()[0].GetGauge().GetValue(); got != want {
			t.Errorf("age %v, want %v", got, want)
		}
		if c := families[1].GetMetric()[0]; c.GetCounter().GetValue() != 0 || c.GetLabel()[0].GetValue() != "base" {
			t.Errorf("counter %v", c)
		}
	}
}
