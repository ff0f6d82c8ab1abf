package server

import (
	"cmp"
	"context"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/meter"
)

// A healthSummary is the source of one node's health metrics.
type healthSummary struct {
	labels     []string // peer, peer_site and peer_role
	health     api.Health
	lagSeconds *float64 // nil if unknown
	rttMillis  float64  // 0 if unknown
	latency    api.Latency
}

// healthSummaries returns this node and, at a master, all others, because Prometheus often cannot reach a branch.
func (m nodeMetrics) healthSummaries() []healthSummary {
	n := m.n
	own := healthSummary{labels: []string{fmt.Sprint(n.id.Node), n.id.Site, string(n.id.Role)},
		health: n.health.own(), latency: n.health.latency.Latency()}
	if n.replica != nil {
		s := n.replica.Status()
		if !s.AsOf.IsZero() {
			own.lagSeconds = &s.LagSeconds
		}
		if s.Connected {
			own.rttMillis = milliseconds(s.RTT)
		}
		return []healthSummary{own}
	}
	ctx, cancel := context.WithTimeout(context.Background(), metricReadTimeout)
	defer cancel()
	fleet, err := readFleet(ctx, n.master)
	if err != nil {
		n.log().Debug("failed to collect the health of other nodes", "error", err)
	}
	out, observed := []healthSummary{own}, n.siteMonitor.Observed()
	for id, p := range n.health.peers(fleet, n.master.Liveness()) {
		node, _ := fleet.Node(id)
		role := auth.RoleReplica
		if node.Master {
			role = auth.RoleMaster
		}
		s := healthSummary{labels: []string{fmt.Sprint(id), node.Site, string(role)}, health: health.OfPeer(p), lagSeconds: p.LagSeconds()}
		if p.Report != nil && p.Reachability == api.Reachable {
			s.rttMillis, s.latency = cmp.Or(milliseconds(observed[id].RTT), p.Report.UpstreamRTTMillis), p.Report.Latency
		}
		out = append(out, s)
	}
	return out
}

func (m nodeMetrics) health() prometheus.Collector {
	gauges := func(name, help string, labels ...string) *prometheus.GaugeVec {
		return meter.Gauges(name, help, append([]string{"peer", "peer_site", "peer_role"}, labels...)...)
	}
	state := gauges("node_health",
		"0 if a node is healthy, 1 if degraded, 2 if unavailable; absent if unknown. A replica reports itself, and a master all nodes.")
	problem := gauges("node_problem", "A current problem of a node: 1 if it makes the node degraded, 2 if unavailable.", "code")
	lag := gauges("node_lag_seconds", "Estimated age of a node's data.")
	rtt := gauges("node_rtt_seconds", "Round-trip time between a connected replica and its upstream.")
	latency := gauges("node_request_latency_seconds",
		"Time that a node took to serve its last 200 record requests and searches. Absent after 30 minutes without any.", "percentile")
	scrape := meter.NewScrape(state, problem, lag, rtt, latency)
	scrape.SetCallback(func() {
		for _, g := range []*prometheus.GaugeVec{state, problem, lag, rtt, latency} {
			g.Reset()
		}
		for _, s := range m.healthSummaries() {
			set := func(g *prometheus.GaugeVec, value float64, labels ...string) {
				g.WithLabelValues(append(s.labels, labels...)...).Set(value)
			}
			if s.health.State != api.HealthUnknown {
				set(state, float64(health.Level(s.health.State)))
			}
			for _, code := range s.health.Codes() {
				set(problem, float64(health.Level(health.StateOf(code))), string(code))
			}
			if s.lagSeconds != nil {
				set(lag, *s.lagSeconds)
			}
			if s.rttMillis > 0 {
				set(rtt, s.rttMillis/1000)
			}
			if s.latency != (api.Latency{}) {
				set(latency, s.latency.MedianMillis/1000, "50")
				set(latency, s.latency.P95Millis/1000, "95")
			}
		}
	})
	return scrape
}
