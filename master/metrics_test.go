package master

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// The masters report an offline replica's lag and the time since its last contact.
func TestMetrics_CoverOfflineReplicas(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		reg := prometheus.NewRegistry()
		reg.MustRegister(m.cfg.Metrics.scrape)
		b := r.branch("warsaw", "Warsaw")
		b.connect(m)
		b.applyUntil(m.raftNode.Head())
		time.Sleep(2 * reportInterval)
		b.disconnect()
		at := m.raftNode.Head()
		for range 5 {
			r.commit(m, createAccount(newID(), "Fjord AS", "north"))
		}
		time.Sleep(10 * time.Minute)
		got := map[string]float64{}
		families, err := reg.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			for _, metric := range f.GetMetric() {
				for _, l := range metric.GetLabel() {
					if l.GetName() == "peer_site" && l.GetValue() == "warsaw" {
						got[f.GetName()] = metric.GetGauge().GetValue()
					}
				}
			}
		}
		if lag := got["tradepost_replication_peer_lag_entries"]; lag < 5 || lag > float64(m.raftNode.Head()-at)+5 {
			t.Errorf("lag = %v for a replica at revision %d of %d", lag, at, m.raftNode.Head())
		}
		if age := got["tradepost_replication_peer_age_seconds"]; age < 600 || age > 700 {
			t.Errorf("age = %v s, want about ten minutes", age)
		}
		if frozen, ok := got["tradepost_node_frozen"]; !ok || frozen != 0 {
			t.Errorf("tradepost_node_frozen = %v (present: %v), want 0", frozen, ok)
		}
	})
}
