package master

import (
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Metrics holds a master's Prometheus collectors. The zero value is not usable; see [NewMetrics]. Counters
// and histograms are updated as events occur. Gauges are set at scrape time, except those that need a
// request to the leader or a scan.
type Metrics struct {
	scrape *meter.Scrape
	raft   *raftnode.Metrics

	isLeader, hasLeader, term                            prometheus.Gauge
	leaderChanges                                        prometheus.Counter
	proposeDuration, applyDuration, appendDuration       prometheus.Histogram
	commitDuration, fsyncDuration, batchSize             *prometheus.HistogramVec
	timeline, protocol, clusterVersion                   prometheus.Gauge
	lagSeconds, lagEntries, appliedIndex                 prometheus.Gauge
	sessions                                             prometheus.Gauge
	peerLag, peerAge, peerFrozen                         *prometheus.GaugeVec
	leaseRemaining, leaseTerm                            *prometheus.GaugeVec
	syncBytes, itemsSent, refused                        *prometheus.CounterVec
	ackDuration, rtt                                     *prometheus.HistogramVec
	handshakes, conflicts                                *prometheus.CounterVec
	openReviews                                          prometheus.Gauge
	stateHashMismatches, frozen, panicked                prometheus.Counter
	backupTimestamp                                      prometheus.Gauge
	joins                                                *prometheus.CounterVec
	verifiedLogRanges, quarantines, auditInconsistencies prometheus.Counter
	repairs                                              *prometheus.CounterVec
}

// NewMetrics creates the collectors and registers them with reg, unless reg is nil. It panics if reg
// already has collectors with these names.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	attempts := meter.Counters("auth_attempts_total", "Attempts to join the cluster or open a session, by result.", "method", "result")
	m := &Metrics{
		raft:                 raftnode.NewMetrics(),
		isLeader:             meter.Gauge("raft_is_leader", "1 if this master is the leader."),
		hasLeader:            meter.Gauge("raft_has_leader", "1 if this master knows the current leader."),
		term:                 meter.Gauge("raft_term", "Raft's current term."),
		leaderChanges:        meter.Counter("raft_leader_changes_total", "Leader changes, including the loss of a leader."),
		proposeDuration:      meter.Histogram("raft_commit_duration_seconds", "Time from proposing an entry to its outcome."),
		applyDuration:        meter.Histogram("raft_fsm_apply_duration_seconds", "Time to apply a batch of entries."),
		appendDuration:       meter.Histogram("raft_log_append_duration_seconds", "Time to append to the Raft log, including fsync."),
		commitDuration:       meter.Histograms("store_commit_duration_seconds", "Time to write and sync a database transaction.", "db"),
		fsyncDuration:        meter.Histograms("store_fsync_duration_seconds", "Time that a database transaction waits for the disk.", "db"),
		timeline:             meter.Gauge("replication_epoch", "This node's timeline. It changes when the cluster is restored from a backup."),
		protocol:             meter.Gauge("protocol_version_active", "Highest protocol version that this node supports."),
		clusterVersion:       meter.Gauge("cluster_version", "Active cluster version."),
		auditInconsistencies: meter.Counter("audit_inconsistencies_total", "Audit log heads that are inconsistent with an earlier head from the same node."),
		batchSize:            meter.Histograms("store_write_batch_size", "Mutations evaluated in one batch.", "db"),
		lagSeconds: meter.Gauge("replication_lag_seconds",
			"Time since this node was last known to be caught up with the leader; +Inf if never since the process started."),
		lagEntries:   meter.Gauge("replication_lag_entries", "Revisions by which this node lags the leader."),
		appliedIndex: meter.Gauge("replication_applied_index", "Last revision committed on this node."),
		sessions:     meter.Gauge("replication_sessions", "Replicas connected to this master."),
		peerLag: meter.Gauges("replication_peer_lag_entries",
			"Revisions by which a site's replica lags this master, according to its last report to any master or relay.",
			"peer_site"),
		peerAge: meter.Gauges("replication_peer_age_seconds",
			"Time since any master last had contact with a site's replica, directly or through a relay; +Inf if never.",
			"peer_site"),
		peerFrozen: meter.Gauges("node_frozen", "1 while a site's replica is frozen because its history forked.", "peer_site"),
		leaseRemaining: meter.Gauges("site_lease_seconds",
			"Time until a site's replica becomes read-only, "+
				"estimated from its last contact and ignoring extension codes; negative afterward.",
			"peer_site"),
		leaseTerm: meter.Gauges("site_lease_term_seconds", "Length of the offline lease that a site's replica last received.", "peer_site"),
		syncBytes: meter.Counters("replication_bytes_total",
			"Compressed bytes transferred in sync sessions, excluding TLS overhead.", "peer_site", "dir"),
		itemsSent: meter.Counters("replication_items_total", "Records sent to replicas.", "kind"),
		refused: meter.InitSeries(
			meter.Counters("replication_refused_total", "Rejected replica connections and frames, by error code.", "reason"),
			refusalReasons...),
		ackDuration: meter.Histograms("write_ack_duration_seconds", "Time from a write request to its acknowledgment.", "level"),
		rtt:         meter.Histograms("wan_rtt_seconds", "Round-trip time to other sites.", "peer_site", "proto"),
		handshakes:  attempts.MustCurryWith(prometheus.Labels{"method": "sync"}),
		repairs: meter.Counters("replication_repairs_total",
			"Repair requests from replicas that were answered, and territories that were refused in them.", "result"),
		joins:       attempts.MustCurryWith(prometheus.Labels{"method": "join"}),
		conflicts:   meter.Counters("conflicts_total", "Conflicting edits, by entity and resolution.", "entity", "rule"),
		openReviews: meter.Gauge("review_items_open", "Open items in the review queue."),
		stateHashMismatches: meter.Counter("state_hash_mismatch_total",
			"State comparisons that found a mismatch, between masters or between a replica and the masters."),
		frozen:            meter.Counter("nodes_frozen_total", "Nodes frozen because their history forked."),
		panicked:          meter.Counter("decisions_panicked_total", "Edits rejected because evaluating them panicked or crashed a master."),
		verifiedLogRanges: meter.Counter("raft_log_verified_total", "Raft log ranges that were read back and matched the leader's checksum."),
		quarantines:       meter.Counter("quarantines_total", "Times this master quarantined itself because its files were corrupt or diverged."),
		backupTimestamp:   meter.Gauge("backup_timestamp_seconds", "Unix time of the last announced backup; 0 if there is none."),
	}
	m.scrape = meter.NewScrape(attempts, m.raft.Collector(), m.fsyncDuration, m.timeline, m.protocol, m.clusterVersion,
		m.auditInconsistencies, m.isLeader, m.hasLeader, m.term, m.leaderChanges,
		m.proposeDuration, m.applyDuration, m.appendDuration, m.commitDuration, m.batchSize,
		m.lagSeconds, m.lagEntries, m.appliedIndex, m.sessions, m.peerLag, m.syncBytes, m.itemsSent, m.refused, m.ackDuration, m.rtt,
		m.conflicts, m.openReviews, m.stateHashMismatches, m.frozen, m.panicked, m.backupTimestamp, m.repairs,
		m.verifiedLogRanges, m.quarantines, m.peerAge, m.peerFrozen, m.leaseRemaining, m.leaseTerm)
	if reg != nil {
		reg.MustRegister(m.scrape)
	}
	return m
}

// refusalReasons are the error codes whose counters are initialized to zero, so that alerts catch the
// first occurrence.
var refusalReasons = []string{
	string(crm.CodeForbidden), string(crm.CodeRemoved), string(crm.CodeNodeUnknown), string(crm.CodeFenced), string(crm.CodeFrozen),
	string(syncserver.CodeClonedNode), string(crm.CodeTimeout), string(crm.CodeUnavailable),
	string(syncproto.CodeFrame), string(syncproto.CodeVersion),
}

// observer returns the hooks for the Raft node.
func (m *Metrics) observer() raftnode.Observer {
	seconds := func(o prometheus.Observer) func(time.Duration) {
		return func(d time.Duration) { o.Observe(d.Seconds()) }
	}
	return raftnode.Observer{
		Commit: seconds(m.commitDuration.WithLabelValues("master")), Append: seconds(m.appendDuration), Apply: seconds(m.applyDuration),
		Batch:       func(_, mutations int) { m.batchSize.WithLabelValues("master").Observe(float64(mutations)) },
		StoreCommit: func(c store.CommitStats) { m.fsyncDuration.WithLabelValues("master").Observe(c.Write.Seconds()) },
		Snapshot:    m.raft.ObserveSnapshot, AppendResponse: m.raft.ObserveRPC, Decided: seconds(m.proposeDuration),
		Leader:   func(raft.ServerID) { m.leaderChanges.Inc() },
		Frozen:   func(crm.NodeID, string) { m.frozen.Inc() },
		Panicked: func(crm.NodeID, crm.Seq, any) { m.panicked.Inc() },
		Diverged: func(uint64, []fsm.StateVote) { m.stateHashMismatches.Inc() },
		Verified: m.verifiedLogRanges.Inc, Quarantined: func(error) { m.quarantines.Inc() },
	}
}

// sessionObserver returns the hooks for the sync server.
func (m *Metrics) sessionObserver() syncserver.Observer {
	return syncserver.Observer{
		Handshake: func(answer syncproto.Kind) { m.handshakes.WithLabelValues(answer.String()).Inc() },
		Batch:     m.countSent,
		Refused:   func(reason crm.Code) { m.refused.WithLabelValues(string(reason)).Inc() },
		RTT: func(site string, rtt time.Duration) {
			m.rtt.WithLabelValues(site, "sync").Observe(rtt.Seconds())
		},
		Repair: func(result string) { m.repairs.WithLabelValues(result).Inc() },
		Bytes: func(site string, in, out int64) {
			m.syncBytes.WithLabelValues(site, "in").Add(float64(in))
			m.syncBytes.WithLabelValues(site, "out").Add(float64(out))
		},
	}
}

// countSent counts the items of a batch sent to a replica.
func (m *Metrics) countSent(b *syncproto.Batch) {
	for i := range b.Items {
		m.itemsSent.WithLabelValues(b.Items[i].Kind.String()).Inc()
	}
}

// countReview updates the conflict and audit counters if the review item is new.
func (m *Metrics) countReview(r *crm.Record) {
	if r.Stamp.Rev == r.Entered && r.Value(crm.ReviewKind).Str() != "rejected" {
		m.conflicts.WithLabelValues(r.Value(crm.ReviewEntity).Str(), r.Value(crm.ReviewKind).Str()).Inc()
	}
	if r.Stamp.Rev == r.Entered && r.Value(crm.ReviewCode).Str() == string(crm.CodeTampered) {
		m.auditInconsistencies.Inc()
	}
}

// countOpenReviews counts the open items in the review queue.
func (m *Metrics) countOpenReviews(db *store.DB) error {
	open := map[string]bool{}
	err := db.View(func(tx *store.Tx) error {
		for r, err := range tx.Scan(crm.EntityReview) {
			if err != nil {
				return err
			}
			if r.Value(crm.ReviewStatus).Str() == "open" {
				open[crm.DisputeOf(r)] = true
			}
		}
		return nil
	})
	m.openReviews.Set(float64(len(open)))
	return err
}
