package gossip

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/internal/meter"
)

// Metrics returns the collector of how gossip goes.
func (g *Gossip) Metrics() prometheus.Collector {
	return meter.NewScrape(
		meter.Reading("gossip_members", "Nodes that gossip knows.", g.countMembers, "state"),
		meter.GaugeFunc("gossip_health_score", "How badly this node keeps up with gossip; 0 is well.", func() float64 { return float64(g.HealthScore()) }),
		meter.Reading("gossip_decrypt_failures_total", "Packets and streams that were not encrypted with the cluster's key.", func(report meter.Report) {
			report(float64(g.stats.decryptFailures.Load()))
		}),
		meter.Reading("gossip_msgs_total", "What gossip has learnt: that a node is alive, suspect or dead, or the ack of a probe.", func(report meter.Report) {
			report(float64(g.stats.alive.Load()), "alive")
			report(float64(g.stats.suspect.Load()), "suspect")
			report(float64(g.stats.dead.Load()), "dead")
			report(float64(g.stats.acks.Load()), "ack")
		}, "kind"))
}

func (g *Gossip) countMembers(report meter.Report) {
	n := map[State]int{}
	for _, m := range g.Members() {
		n[m.State]++
	}
	for _, s := range []State{Alive, Suspect, Dead, Left} {
		report(float64(n[s]), s.String())
	}
}
