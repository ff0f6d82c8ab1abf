package server

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/internal/platform"
	"github.com/tradepost-crm/tradepost/store"
)

// nodeMetrics provides the metrics that are read from the node's components on each scrape.
type nodeMetrics struct{ n *Node }

func (m nodeMetrics) register() {
	n := m.n
	n.registry.MustRegister(
		meter.NewFuncCollector("node_info", "Node identity, for joining with other metrics by instance; always 1.", func(report meter.ReportFunc) {
			report(1, fmt.Sprint(n.id.Node), n.id.Site, string(n.id.Role))
		}, "node", "site", "role"),
		m.health(),
		m.storeGauge("store_size_bytes", "Size of the database file.", func(s store.Stats) float64 { return float64(s.Bytes) }),
		m.storeGauge("store_free_pages", "Pages that can be reused.", func(s store.Stats) float64 { return float64(s.FreePages) }),
		m.storeGauge("store_freelist_bytes", "Size of the freelist.", func(s store.Stats) float64 { return float64(s.Freelist) }),
		m.storeGauge("store_open_read_tx", "Open read transactions.", func(s store.Stats) float64 { return float64(s.OpenReads) }),
		m.storeGauge("store_oldest_read_tx_seconds",
			"Lower bound on the age of the oldest open read transaction, which prevents freed pages from being reused.",
			func(s store.Stats) float64 { return s.OldestRead.Seconds() }),
		meter.NewFuncCollector("cert_expiry_timestamp_seconds",
			"Expiry of the node and web certificates, as Unix time.",
			m.reportCertificateExpiry, "kind"),
		meter.NewFuncCollector("field_key_age_seconds",
			"Time since the current field encryption key became active. Absent if the node has no key.",
			m.reportFieldKeyAge),
		m.recordGauge("break_glass_active", "Break-glass access grants that are currently active.", m.countBreakGlassGrants),
		m.recordGauge("service_accounts",
			"Service accounts by the state of their API key: active, stopped (disabled) or ended (expired).",
			m.countServiceAccounts, "state"),
		m.recordGauge("metrics_key_expiry_timestamp_seconds",
			"Expiry of each enabled service account that can only read metrics, as Unix time.", metricsKeyExpiries, "account"),
		m.recordGauge("records", "Live records of the main built-in entities on this node.", countRecords, "entity"),
	)
	m.registerSync()
	if n.replica != nil {
		n.registry.MustRegister(m.recordGauge("outbox_parked", "Open review items with parked edits from this node.", m.countParkedEdits))
	}
	g := n.gossip
	if n.master != nil {
		g = n.master.Gossip()
	}
	if g != nil {
		n.registry.MustRegister(g.Metrics())
	}
	if !n.env.NoHTTP {
		countSessions := func() float64 { return float64(len(n.authenticator.Sessions(crm.RecordID{}))) }
		n.registry.MustRegister(n.jobs.Metrics(),
			meter.GaugeFunc("sessions_active", "Active user sessions on this node.", countSessions))
	}
}

func (m nodeMetrics) storeGauge(name, help string, value func(store.Stats) float64) prometheus.Collector {
	return meter.NewFuncCollector(name, help, func(report meter.ReportFunc) {
		if m.n.master != nil {
			report(value(m.n.master.FileStats()), "master")
			return
		}
		journal, base := m.n.replica.FileStats()
		report(value(journal), "journal")
		report(value(base), "base")
	}, "db")
}

// metricReadTimeout bounds a store read for a metric, so that a blocked store does not hold up the other
// metrics, which may explain the problem.
const metricReadTimeout = time.Second

// recordGauge returns a metric that is computed from records. It is absent while the store cannot be read.
// count returns the values, keyed by label value, or by "" if the metric has no label.
func (m nodeMetrics) recordGauge(name, help string, count func(*store.Reader) (map[string]int, error), labelNames ...string) prometheus.Collector {
	return meter.NewFuncCollector(name, help, func(report meter.ReportFunc) {
		ctx, cancel := context.WithTimeout(context.Background(), metricReadTimeout)
		defer cancel()
		var counts map[string]int
		_, err := m.n.backend().Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) (err error) {
			counts, err = count(rd)
			return err
		})
		if err != nil {
			m.n.log().Debug("failed to collect a metric", "metric", name, "error", err)
			return
		}
		for value, n := range counts {
			report(float64(n), []string{value}[:len(labelNames)]...)
		}
	}, labelNames...)
}

// ProcessMetrics returns the metrics of the process and of the file system that holds dir. A host reports them once,
// because they describe all of its organizations.
func ProcessMetrics(dir string) []prometheus.Collector {
	return []prometheus.Collector{collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		meter.NewFuncCollector("disk_free_bytes", "Free space on the file system of the data directory.", func(report meter.ReportFunc) {
			if free, err := platform.FreeBytes(dir); err == nil {
				report(float64(free))
			}
		})}
}

func (m nodeMetrics) reportCertificateExpiry(report meter.ReportFunc) {
	report(float64(m.n.cert.ExpiresAt().Unix()), "node")
	if web := m.n.listener.FirstToExpire(); web != nil {
		report(float64(web.NotAfter.Unix()), "web")
	}
}

func (m nodeMetrics) reportFieldKeyAge(report meter.ReportFunc) {
	now := m.n.env.Now()
	if root := m.n.keys.Ring().ActiveRoot(now); root != nil {
		report(now.Sub(time.UnixMilli(root.ActiveFrom)).Seconds())
	}
}

// eachRecord calls fn for each live record of an entity. It does nothing if the schema is too old to have
// the entity.
func eachRecord(rd *store.Reader, id crm.EntityID, fn func(*crm.Record)) error {
	e := rd.Schema().EntityByID(id)
	if e == nil {
		return nil
	}
	for rec, err := range rd.Scan(e) {
		if err != nil {
			return err
		}
		fn(rec)
	}
	return nil
}

func (m nodeMetrics) countBreakGlassGrants(rd *store.Reader) (map[string]int, error) {
	counts := map[string]int{"": 0}
	return counts, eachRecord(rd, crm.EntityBreakGlass, func(rec *crm.Record) {
		if crm.BreakGlassActive(rec, m.n.env.Now()) {
			counts[""]++
		}
	})
}

func (m nodeMetrics) countServiceAccounts(rd *store.Reader) (map[string]int, error) {
	counts, now := map[string]int{"active": 0, string(access.RefusalDisabled): 0, string(access.RefusalExpired): 0}, m.n.env.Now()
	return counts, eachRecord(rd, crm.EntityServiceAccount, func(rec *crm.Record) {
		switch reason := (access.ServiceAccount{Record: rec}).RefusalReason(now, "", netip.Addr{}, now); reason {
		case access.RefusalDisabled, access.RefusalExpired:
			counts[string(reason)]++
		default: // the other refusal reasons depend on the request, not on the account
			counts["active"]++
		}
	})
}

func metricsKeyExpiries(rd *store.Reader) (map[string]int, error) {
	times := map[string]int{}
	return times, eachRecord(rd, crm.EntityServiceAccount, func(rec *crm.Record) {
		if a := (access.ServiceAccount{Record: rec}); a.Active() && a.MetricsOnly() {
			times[rec.Value(crm.ServiceAccountName).Str()] = int(rec.Value(crm.ServiceAccountUntil).Time().Unix())
		}
	})
}

func countRecords(rd *store.Reader) (counts map[string]int, err error) {
	counts = map[string]int{}
	for _, name := range []string{"account", "contact", "lead", "opportunity", "quote", "order", "invoice", "case", "activity"} {
		if e := rd.Schema().Entity(name); e != nil {
			if counts[name], err = rd.Count(e.ID); err != nil {
				return nil, err
			}
		}
	}
	return counts, nil
}

func (m nodeMetrics) countParkedEdits(rd *store.Reader) (map[string]int, error) {
	e, items := rd.Schema().EntityByID(crm.EntityReview), map[string]bool{}
	for rec, err := range rd.Having(e, e.FieldByID(crm.ReviewNode), crm.IntegerValue(int64(m.n.id.Node))) {
		if err != nil {
			return nil, err
		}
		if rec.Value(crm.ReviewKind).Str() == "parked" && rec.Value(crm.ReviewStatus).Str() == "open" {
			items[crm.DisputeOf(rec)] = true
		}
	}
	return map[string]int{"": len(items)}, nil
}

// registerAutopilot exports the health of the masters. Only the leader knows it, so followers omit
// the metrics instead of reporting 0.
func (m nodeMetrics) registerAutopilot() {
	healthy := meter.Gauges("autopilot_healthy", "1 if every master keeps up with the leader. Reported by the leader only.")
	tolerance := meter.Gauges("autopilot_failure_tolerance", "Number of voters that can fail without loss of quorum. Reported by the leader only.")
	scrape := meter.NewScrape(healthy, tolerance)
	scrape.SetCallback(func() {
		s, err := m.n.master.LocalHealth(context.Background())
		if err != nil {
			healthy.Reset()
			tolerance.Reset()
			return
		}
		healthy.WithLabelValues().Set(meter.BoolValue(s.Healthy))
		tolerance.WithLabelValues().Set(float64(s.FailureTolerance))
	})
	m.n.registry.MustRegister(scrape)
}
