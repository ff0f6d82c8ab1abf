package probe

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/meter"
)

// metrics are about a node's own lines only: Prometheus asks each node.
type metrics struct {
	jitter, loss, age, throughput *prometheus.GaugeVec
	application, platform         prometheus.Counter
}

func (p *Prober) register() error {
	requests := meter.Counters("wan_demand_requests_total", "Requests of clients that count as demand in plans.", "role")
	m := &metrics{
		jitter:      meter.Gauges("wan_jitter_seconds", "Mean difference between consecutive round trips of the last answered probe.", "peer_site", "proto"),
		loss:        meter.Gauges("wan_loss_ratio", "Share of the last probe's echoes that did not come back.", "peer_site", "proto"),
		age:         meter.Gauges("wan_probe_age_seconds", "Time since a probe was last answered.", "peer_site", "proto"),
		throughput:  meter.Gauges("wan_throughput_bytes_per_second", "Rate at which the last sample of 256 KiB came from the peer.", "peer_site"),
		application: requests.WithLabelValues(application), platform: requests.WithLabelValues(platform),
	}
	p.metrics = m
	scrape := meter.NewScrape(m.jitter, m.loss, m.age, m.throughput, requests)
	scrape.Measure(p.gauge)
	return p.cfg.Registry.Register(scrape)
}

func (p *Prober) observe(location string, by wan.Source, rtts []time.Duration) {
	for _, d := range rtts {
		p.cfg.RTT.WithLabelValues(location, string(by)).Observe(d.Seconds())
	}
}

// gauge sets the gauges. Of several nodes at one location, the worst figure counts.
func (p *Prober) gauge() {
	m := p.metrics
	for _, g := range []*prometheus.GaugeVec{m.jitter, m.loss, m.age, m.throughput} {
		g.Reset()
	}
	type labels struct{ peer, proto string }
	lines := map[labels][]wan.Link{}
	for _, l := range p.own() {
		if l.From == "" {
			at := labels{p.peer(l.ToNode).Location, string(l.Source)}
			lines[at] = append(lines[at], l)
		}
	}
	for at, links := range lines {
		l := worst(links)
		m.loss.WithLabelValues(at.peer, at.proto).Set(l.Loss)
		if l.Samples > 0 {
			m.jitter.WithLabelValues(at.peer, at.proto).Set(l.Jitter / 1000)
			m.age.WithLabelValues(at.peer, at.proto).Set(max(0, p.cfg.Now().Sub(l.Measured).Seconds()))
		}
		if l.Throughput > 0 {
			m.throughput.WithLabelValues(at.peer).Set(l.Throughput)
		}
	}
}

// worst returns the worst figures of some links. The loss is 1 only if no node answers: alerts take that for a peer that
// is down, so it would hide what the line to its neighbours loses.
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
