package probe

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/meter"
)

// metrics cover only this node's own links, because Prometheus scrapes every node.
type metrics struct {
	jitter, loss, age, throughput *prometheus.GaugeVec
	application, platform         prometheus.Counter
}

func (p *Prober) registerMetrics() error {
	requests := meter.Counters("wan_demand_requests_total", "Client requests that count as demand for placement plans.", "role")
	m := &metrics{
		jitter: meter.Gauges("wan_jitter_seconds", "Mean difference between consecutive round trips of the last answered probe.", "peer_site", "proto"),
		loss:   meter.Gauges("wan_loss_ratio", "Fraction of echoes lost in the last probe.", "peer_site", "proto"),
		age:    meter.Gauges("wan_probe_age_seconds", "Time since a probe was last answered.", "peer_site", "proto"),
		throughput: meter.Gauges("wan_throughput_bytes_per_second",
			"Download rate of the last sample from the peer. Absent until an admin requests one.", "peer_site"),
		application: requests.WithLabelValues(roleApplication), platform: requests.WithLabelValues(rolePlatform),
	}
	p.metrics = m
	scrape := meter.NewScrape(m.jitter, m.loss, m.age, m.throughput, requests)
	scrape.SetCallback(p.updateGauges)
	return p.cfg.Registry.Register(scrape)
}

func (p *Prober) observeRTTs(location string, source wan.Source, rtts []time.Duration) {
	for _, d := range rtts {
		p.cfg.RTTHistogram.WithLabelValues(location, string(source)).Observe(d.Seconds())
	}
}

// updateGauges sets the gauges. If a location has several nodes, it uses the worst value.
func (p *Prober) updateGauges() {
	m := p.metrics
	for _, g := range []*prometheus.GaugeVec{m.jitter, m.loss, m.age, m.throughput} {
		g.Reset()
	}
	type labels struct{ peer, proto string }
	byLabels := map[labels][]wan.Link{}
	for _, l := range p.ownLinks() {
		if l.From == "" {
			key := labels{p.peer(l.ToNode).Location, string(l.Source)}
			byLabels[key] = append(byLabels[key], l)
		}
	}
	for key, links := range byLabels {
		l := worst(links)
		m.loss.WithLabelValues(key.peer, key.proto).Set(l.Loss)
		if l.Samples > 0 {
			m.jitter.WithLabelValues(key.peer, key.proto).Set(l.Jitter / 1000)
			m.age.WithLabelValues(key.peer, key.proto).Set(max(0, p.cfg.Now().Sub(l.Measured).Seconds()))
		}
		if l.Throughput > 0 {
			m.throughput.WithLabelValues(key.peer).Set(l.Throughput)
		}
	}
}

// worst returns the worst value of each measurement among links. The loss is 1 only if no node answers:
// alerts treat a loss of 1 as a peer that is down, which would hide packet loss to the other nodes at that
// location.
func worst(links []wan.Link) wan.Link {
	w := links[0]
	for _, l := range links[1:] {
		if w.Loss == 1 || l.Loss < 1 && l.Loss > w.Loss {
			w.Loss = l.Loss
		}
		if l.Samples > 0 && (w.Samples == 0 || l.Measured.Before(w.Measured)) {
			w.Samples, w.Measured = l.Samples, l.Measured
		}
		if l.Throughput > 0 && (w.Throughput == 0 || l.Throughput < w.Throughput) {
			w.Throughput = l.Throughput
		}
		w.Jitter = max(w.Jitter, l.Jitter)
	}
	return w
}
