package gossip

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/internal/meter"
)

// Metrics returns the collector of the gossip metrics.
func (g *Gossip) Metrics() prometheus.Collector {
	healthScore := func() float64 { return float64(g.HealthScore()) }
	decryptFailures := func(report meter.ReportFunc) { report(float64(g.stats.decryptFailures.Load())) }
	return meter.NewScrape(
		meter.NewFuncCollector("gossip_members", "Number of gossip members, by state.", g.countMembers, "state"),
		meter.GaugeFunc("gossip_health_score",
			"Gossip health score of this node; 0 is healthy and higher is worse.", healthScore),
		meter.NewFuncCollector("gossip_decrypt_failures_total",
			"Packets and streams that were not encrypted with the cluster's key.", decryptFailures),
		meter.NewFuncCollector("gossip_msgs_total", "Gossip events, by kind: alive, suspect, dead or probe ack.", func(report meter.ReportFunc) {
			report(float64(g.stats.alive.Load()), "alive")
			report(float64(g.stats.suspect.Load()), "suspect")
			report(float64(g.stats.dead.Load()), "dead")
			report(float64(g.stats.acks.Load()), "ack")
		}, "kind"))
}

func (g *Gossip) countMembers(report meter.ReportFunc) {
	n := map[State]int{}
	for _, m := range g.Members() {
		n[m.State]++
	}
	for _, s := range []State{Alive, Suspect, Dead, Left} {
		report(float64(n[s]), s.String())
	}
}
