package replica

import (
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/syncproto"
	serving "github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Metrics are the replica's collectors. The zero value is not usable; see
// [NewMetrics]. Counters and histograms count as things happen; gauges are set from
// the replica's Status when they are asked for.
type Metrics struct {
	scrape *meter.Scrape

	outboxDepth, outboxBytes, outboxAge  prometheus.Gauge
	shipped                              prometheus.Counter
	rejected                             *prometheus.CounterVec
	shipTime                             *prometheus.HistogramVec
	lagSeconds, lagEntries, appliedIndex prometheus.Gauge
	bytes, resync, refused               *prometheus.CounterVec
	ackTime                              *prometheus.HistogramVec
	visible                              prometheus.Histogram
	mismatch, lostEdits                  prometheus.Counter
	verified                             prometheus.Gauge
	commitTime, fsyncTime, batchSize     *prometheus.HistogramVec
	clockOffset, moving, epoch, protocol prometheus.Gauge
	blocked                              *prometheus.GaugeVec
	rtt                                  prometheus.Observer

	suspect, suspectAge                        prometheus.Gauge
	suspectSeconds                             prometheus.Counter
	repaired, repairedBuckets, repairedRecords prometheus.Counter
	incurable                                  prometheus.Counter
	damage                                     *prometheus.CounterVec
	failedSyncs                                *prometheus.CounterVec
	inDoubt                                    *prometheus.GaugeVec

	rtts                      prometheus.ObserverVec
	upstreamRTT, upstreamUsed *prometheus.GaugeVec
	upstreamChanges           *prometheus.CounterVec
	relaySessions             prometheus.Gauge
	relayTrouble              prometheus.Gauge
	relayBytes                *prometheus.CounterVec
	relayItems, relayGreeted  *prometheus.CounterVec
}

// NewMetrics makes the collectors and registers them with reg; nil registers
// them nowhere. It panics if reg has collectors of these names.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{
		outboxDepth:     meter.Gauge("outbox_depth", "Mutations that no master has decided."),
		outboxBytes:     meter.Gauge("outbox_bytes", "Bytes of the Mutations that no master has decided."),
		outboxAge:       meter.Gauge("outbox_oldest_age_seconds", "Age of the oldest Mutation that no master has decided."),
		shipped:         meter.Counter("outbox_shipped_total", "Mutations a master has taken into its log."),
		rejected:        meter.Counters("outbox_rejected_total", "Mutations a master rejected.", "reason"),
		shipTime:        meter.Histograms("outbox_ship_duration_seconds", "From the local acknowledgement to the master's log, by whether the line was up or down in between.", "line"),
		lagSeconds:      meter.Gauge("replication_lag_seconds", "How long ago the base was known to be the master's head; +Inf: not since this process started."),
		lagEntries:      meter.Gauge("replication_lag_entries", "Revs between the master's head and the Cursor."),
		appliedIndex:    meter.Gauge("replication_applied_index", "The Cursor: the last Rev applied."),
		bytes:           meter.Counters("replication_bytes_total", "Compressed bytes of sessions, without TLS.", "dir"),
		resync:          meter.Counters("replication_resync_total", "Times records were asked for again.", "reason"),
		refused:         meter.Counters("replication_refused_total", "Frames of masters that were refused, by the code of the reason.", "reason"),
		ackTime:         meter.Histograms("write_ack_duration_seconds", "From the request to the promise given to the user.", "level"),
		visible:         meter.Histogram("write_visible_seconds", "From the edit at another site to its being readable here."),
		mismatch:        meter.Counter("state_hash_mismatch_total", "Digests of territories that were not the master's."),
		lostEdits:       meter.Counter("restore_lost_edits_total", "Edits held here that the restored masters lack and no node will send again."),
		verified:        meter.Gauge("state_verified_index", "The last Rev at which all digests were the master's."),
		commitTime:      meter.Histograms("store_commit_duration_seconds", "Of a bbolt transaction: writing and syncing.", "db"),
		fsyncTime:       meter.Histograms("store_fsync_duration_seconds", "Of a bbolt transaction: the wait for the disk.", "db"),
		epoch:           meter.Gauge("replication_epoch", "The Timeline that this node is in; it changes when the masters are restored."),
		protocol:        meter.Gauge("protocol_version_active", "The newest version of the protocol that this node speaks."),
		batchSize:       meter.Histograms("store_write_batch_size", "Mutations or records written in one transaction.", "db"),
		suspect:         meter.Gauge("state_suspect_territories", "Territories that are not known to be the masters' and wait for a repair."),
		suspectAge:      meter.Gauge("state_suspect_age_seconds", "For how long the first of them has been suspect."),
		suspectSeconds:  meter.Counter("state_suspect_seconds_total", "Time from suspicion to cure, of all territories repaired."),
		repaired:        meter.Counter("state_repaired_total", "Territories repaired."),
		repairedBuckets: meter.Counter("state_repaired_buckets_total", "Buckets of territories that were fetched again in repairs."),
		repairedRecords: meter.Counter("state_repaired_records_total", "Records that repairs changed, added or removed."),
		incurable:       meter.Counter("state_incurable_total", "Times repairs did not make a territory the masters'."),
		damage:          meter.Known(meter.Counters("store_damage_total", "Findings of the scrub, of readers and of writers: stored bytes that cannot be right.", "db"), files...),
		failedSyncs:     meter.Known(meter.Counters("store_sync_failures_total", "Writes that can be seen in a file and that the disk did not confirm.", "db"), files...),
		inDoubt:         meter.Gauges("store_in_doubt", "1 while a file takes no writes because the disk has not confirmed an earlier one.", "db"),
		clockOffset:     meter.Gauge("clock_offset_seconds", "How far the master's clock is ahead of this node's, as measured last."),
		moving:          meter.Gauge("replication_moving", "1 while the base goes over to restored masters and readers are shown what was before."),
		blocked:         meter.Gauges("replication_blocked", "1 while the masters turn this node away until a person decides, by why.", "reason"),

		upstreamRTT:     meter.Gauges("upstream_rtt_seconds", "Smoothed round trip to each node that may serve this one; NaN: it did not answer when last asked.", "address"),
		upstreamUsed:    meter.Gauges("upstream_in_use", "1 for the node in session, 0 for the others that may serve this one.", "address"),
		upstreamChanges: meter.Known(meter.Counters("upstream_changes_total", "Sessions that ended, by why: another node was nearer, or the session was lost.", "reason"), "nearer", "lost"),
		relaySessions:   meter.Gauge("relay_sessions", "Nodes that this relay serves."),
		relayTrouble:    meter.Gauge("relay_trouble", "1 if this relay can serve nobody: it has no data, no way up, or a base that is being repaired."),
		relayBytes:      meter.Counters("relay_bytes_total", "Compressed bytes of the sessions that this relay serves, without TLS.", "peer_site", "dir"),
		relayItems:      meter.Counters("relay_items_total", "Records that this relay sent to the nodes it serves.", "kind"),
		relayGreeted:    meter.Counters("relay_handshakes_total", "Nodes that came to this relay, by what it answered.", "result"),
	}
	m.shipTime.WithLabelValues("up")
	meter.Known(m.rejected, string(crm.CodeForbidden), string(crm.CodeRule), string(crm.CodeTerritory))
	meter.Known(m.refused, string(syncproto.CodeFrame), string(syncproto.CodeVersion))
	meter.Known(m.resync, "bootstrap", "corrupt", "rollback", "timeline")
	for _, db := range files {
		m.inDoubt.WithLabelValues(db).Set(0)
	}
	rtt := meter.Histograms("wan_rtt_seconds", "Round trips to other sites.", "peer_site", "proto")
	m.rtts, m.rtt = rtt, rtt.WithLabelValues("masters", "sync")
	m.scrape = meter.NewScrape(rtt, m.outboxDepth, m.outboxBytes, m.outboxAge, m.shipped, m.rejected, m.shipTime, m.lagSeconds, m.lagEntries,
		m.appliedIndex, m.bytes, m.resync, m.refused, m.ackTime, m.visible, m.mismatch, m.lostEdits, m.verified, m.commitTime, m.batchSize, m.clockOffset,
		m.suspect, m.suspectAge, m.suspectSeconds, m.repaired, m.repairedBuckets, m.repairedRecords, m.incurable, m.damage, m.failedSyncs, m.inDoubt,
		m.upstreamRTT, m.upstreamUsed, m.upstreamChanges, m.relaySessions, m.relayTrouble, m.relayBytes, m.relayItems, m.relayGreeted, m.moving, m.blocked,
		m.fsyncTime, m.epoch, m.protocol)
	if reg != nil {
		reg.MustRegister(m.scrape)
	}
	return m
}

// below returns what a relay measures of the nodes it serves.
func (m *Metrics) below() serving.Observer {
	return serving.Observer{
		Handshake: func(answer syncproto.Kind) { m.relayGreeted.WithLabelValues(answer.String()).Inc() },
		Batch: func(b *syncproto.Batch) {
			for i := range b.Items {
				m.relayItems.WithLabelValues(b.Items[i].Kind.String()).Inc()
			}
		},
		Bytes: func(site string, in, out int64) {
			m.relayBytes.WithLabelValues(site, "in").Add(float64(in))
			m.relayBytes.WithLabelValues(site, "out").Add(float64(out))
		},
	}
}

// files are the values of the label db.
var files = []string{"journal", "base"}

// show sets the gauges to how the replica is at now.
func (m *Metrics) show(s Status, now time.Time) {
	since := func(t time.Time) float64 {
		if t.IsZero() {
			return 0
		}
		return max(0, now.Sub(t).Seconds())
	}
	m.outboxDepth.Set(float64(s.Outbox.Entries))
	m.outboxBytes.Set(float64(s.Outbox.Bytes))
	m.outboxAge.Set(since(s.Outbox.Oldest))
	m.lagEntries.Set(float64(s.Head - s.Cursor))
	m.lagSeconds.Set(since(s.AsOf))
	if s.AsOf.IsZero() {
		m.lagSeconds.Set(math.Inf(1))
	}
	m.appliedIndex.Set(float64(s.Cursor))
	m.epoch.Set(float64(s.Timeline))
	m.verified.Set(float64(s.Verified))
	m.suspect.Set(float64(len(s.Suspect)))
	m.suspectAge.Set(since(s.SuspectSince))
	m.clockOffset.Set(s.Offset.Seconds())
	m.moving.Set(meter.Flag(s.Moving))
	for _, code := range []crm.Code{crm.CodeFenced, crm.CodeFrozen, crm.CodeRemoved} {
		m.blocked.WithLabelValues(string(code)).Set(meter.Flag(!s.Connected && s.Code == code))
	}
	m.showCandidates(s.Candidates)
	if s.Relay != nil {
		m.relaySessions.Set(float64(s.Relay.Nodes))
		m.relayTrouble.Set(meter.Flag(s.Relay.Trouble != ""))
	}
}

// showCandidates shows who may serve this node, and nobody else.
func (m *Metrics) showCandidates(list []Candidate) {
	m.upstreamRTT.Reset()
	m.upstreamUsed.Reset()
	for _, c := range list {
		rtt := c.RTT.Seconds()
		if c.Down {
			rtt = math.NaN()
		}
		if c.Down || c.RTT > 0 {
			m.upstreamRTT.WithLabelValues(c.Address).Set(rtt)
		}
		m.upstreamUsed.WithLabelValues(c.Address).Set(meter.Flag(c.InUse))
	}
}

// doubted counts a sync that failed, or with nil notes that what it was for is
// durable after all.
func (m *Metrics) doubted(db string, err error) {
	if err == nil {
		m.inDoubt.WithLabelValues(db).Set(0)
		return
	}
	m.failedSyncs.WithLabelValues(db).Inc()
	m.inDoubt.WithLabelValues(db).Set(1)
}

// RoundTrips returns the histograms wan_rtt_seconds, by peer_site and proto.
func (r *Replica) RoundTrips() prometheus.ObserverVec { return r.cfg.Metrics.rtts }
