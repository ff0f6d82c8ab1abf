package master

import (
	"context"
	"errors"
	"math"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Metrics are a master's collectors. The zero value is not usable; see
// [NewMetrics]. Counters and histograms count as things happen; gauges are set when
// they are asked for, but for those that take a question to the leader or a scan.
type Metrics struct {
	scrape *meter.Scrape
	raft   *raftMetrics

	isLeader, hasLeader, term            prometheus.Gauge
	leaderChanges                        prometheus.Counter
	decided, applied, appended           prometheus.Histogram
	commit, fsync, batch                 *prometheus.HistogramVec
	epoch, protocol, level               prometheus.Gauge
	lagSeconds, lagEntries, appliedIndex prometheus.Gauge
	connected                            prometheus.Gauge
	peerLag, peerAge, peerFrozen         *prometheus.GaugeVec
	bytes, items, refused                *prometheus.CounterVec
	ack, rtt                             *prometheus.HistogramVec
	handshakes, conflicts                *prometheus.CounterVec
	unresolved                           prometheus.Gauge
	mismatch, frozen, panicked           prometheus.Counter
	backup                               prometheus.Gauge
	joins                                *prometheus.CounterVec
	verified, distrusted, forged         prometheus.Counter
	repairs                              *prometheus.CounterVec
}

// NewMetrics makes the collectors and registers them with reg; nil registers
// them nowhere. It panics if reg has collectors of these names.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	attempts := meter.Counters("auth_attempts_total", "Attempts to join or to open a session, by how they ended.", "method", "result")
	m := &Metrics{
		raft:          newRaftMetrics(),
		isLeader:      meter.Gauge("raft_is_leader", "1 if this master leads."),
		hasLeader:     meter.Gauge("raft_has_leader", "1 if this master knows who leads."),
		term:          meter.Gauge("raft_term", "Raft's current term."),
		leaderChanges: meter.Counter("raft_leader_changes_total", "Leaders found or lost."),
		decided:       meter.Histogram("raft_commit_duration_seconds", "From proposing an entry to its outcome."),
		applied:       meter.Histogram("raft_fsm_apply_duration_seconds", "Evaluation of a batch of entries."),
		appended:      meter.Histogram("raft_log_append_duration_seconds", "An append to the Raft log, with its fsync."),
		commit:        meter.Histograms("store_commit_duration_seconds", "Of a bbolt transaction: writing and syncing.", "db"),
		fsync:         meter.Histograms("store_fsync_duration_seconds", "Of a bbolt transaction: the wait for the disk.", "db"),
		epoch:         meter.Gauge("replication_epoch", "The Timeline that this node is in; it changes when the masters are restored."),
		protocol:      meter.Gauge("protocol_version_active", "The newest version of the protocol that this node speaks."),
		level:         meter.Gauge("feature_level", "The level of decision logic that the masters have activated."),
		forged:        meter.Counter("audit_witness_failures_total", "Heads of a witness that contradict one which its node announced before."),
		batch:         meter.Histograms("store_write_batch_size", "Mutations evaluated in one batch.", "db"),
		lagSeconds:    meter.Gauge("replication_lag_seconds", "How long ago this node was known to be where the leader was; +Inf: not since this process started."),
		lagEntries:    meter.Gauge("replication_lag_entries", "Revs between the leader's head and this node's."),
		appliedIndex:  meter.Gauge("replication_applied_index", "The last Rev committed here."),
		connected:     meter.Gauge("replication_sessions", "Replicas connected to this master."),
		peerLag:       meter.Gauges("replication_peer_lag_entries", "Revs between this master's head and the Cursor that a site's replica told last, to whichever master or relay.", "peer_site"),
		peerAge:       meter.Gauges("replication_peer_age_seconds", "How long ago any master heard of a site's replica, itself or through a relay; +Inf: never.", "peer_site"),
		peerFrozen:    meter.Gauges("node_frozen", "1 while the edits of a site's replica are refused because its history forked.", "peer_site"),
		bytes:         meter.Counters("replication_bytes_total", "Compressed bytes of sessions, without TLS.", "peer_site", "dir"),
		items:         meter.Counters("replication_items_total", "Records sent to replicas.", "kind"),
		refused:       meter.Known(meter.Counters("replication_refused_total", "Replicas refused, and frames of theirs that were, by the code of the reason.", "reason"), refusals...),
		ack:           meter.Histograms("write_ack_duration_seconds", "From the request to the promise given to the user.", "level"),
		rtt:           meter.Histograms("wan_rtt_seconds", "Round trips to other sites.", "peer_site", "proto"),
		handshakes:    attempts.MustCurryWith(prometheus.Labels{"method": "sync"}),
		repairs:       meter.Counters("replication_repairs_total", "Repairs that replicas asked for, answered, and territories refused in them.", "result"),
		joins:         attempts.MustCurryWith(prometheus.Labels{"method": "join"}),
		conflicts:     meter.Counters("conflicts_total", "Edits that met another one, by what became of them.", "entity", "rule"),
		unresolved:    meter.Gauge("conflict_unresolved", "Entries of the attention list that wait for a person."),
		mismatch:      meter.Counter("state_hash_mismatch_total", "Comparisons in which states differed: among the masters, or a replica's from theirs."),
		frozen:        meter.Counter("nodes_frozen_total", "Nodes whose history was found to have forked."),
		panicked:      meter.Counter("decisions_panicked_total", "Edits rejected because judging them failed."),
		verified:      meter.Counter("raft_log_verified_total", "Ranges of the Raft log that were read back and are as the leader wrote them."),
		distrusted:    meter.Counter("files_distrusted_total", "Times this master found its files damaged or different from the others', and stopped."),
		backup:        meter.Gauge("backup_timestamp_seconds", "When the last announced backup was taken, in Unix seconds; 0: never."),
	}
	m.scrape = meter.NewScrape(attempts, m.raft.collector(), m.fsync, m.epoch, m.protocol, m.level, m.forged, m.isLeader, m.hasLeader, m.term, m.leaderChanges, m.decided, m.applied, m.appended, m.commit, m.batch,
		m.lagSeconds, m.lagEntries, m.appliedIndex, m.connected, m.peerLag, m.bytes, m.items, m.refused, m.ack, m.rtt,
		m.conflicts, m.unresolved, m.mismatch, m.frozen, m.panicked, m.backup, m.repairs, m.verified, m.distrusted, m.peerAge, m.peerFrozen)
	if reg != nil {
		reg.MustRegister(m.scrape)
	}
	return m
}

// refusals are the reasons for which a replica is refused that somebody should know
// of the first time.
var refusals = []string{string(crm.CodeForbidden), string(crm.CodeRemoved), string(crm.CodeFenced), string(crm.CodeFrozen), string(syncserver.CodeCopied), string(crm.CodeTimeout),
	string(crm.CodeUnavailable), string(syncproto.CodeFrame), string(syncproto.CodeVersion)}

// observer returns the ledger's hooks.
func (m *Metrics) observer() observer {
	seconds := func(o prometheus.Observer) func(time.Duration) {
		return func(d time.Duration) { o.Observe(d.Seconds()) }
	}
	return observer{
		Commit: seconds(m.commit.WithLabelValues("master")), Append: seconds(m.appended), Apply: seconds(m.applied),
		Batch:    func(_, mutations int) { m.batch.WithLabelValues("master").Observe(float64(mutations)) },
		Stored:   func(c store.CommitStats) { m.fsync.WithLabelValues("master").Observe(c.Write.Seconds()) },
		Snapshot: m.raft.snapshotTook, Answered: m.raft.answered, Decided: seconds(m.decided),
		Leader:   func(raft.ServerID) { m.leaderChanges.Inc() },
		Frozen:   func(crm.NodeID, string) { m.frozen.Inc() },
		Panicked: func(crm.NodeID, crm.Seq, any) { m.panicked.Inc() },
		Diverged: func(uint64, []StateVote) { m.mismatch.Inc() },
		Verified: m.verified.Inc, Distrusted: func(error) { m.distrusted.Inc() },
	}
}

// sessions returns the hooks of who serves replicas.
func (m *Metrics) sessions() syncserver.Observer {
	return syncserver.Observer{
		Handshake: func(answer syncproto.Kind) { m.handshakes.WithLabelValues(answer.String()).Inc() },
		Batch:     m.sent,
		Refused:   func(reason crm.Code) { m.refused.WithLabelValues(string(reason)).Inc() },
		RTT: func(site string, rtt time.Duration) {
			m.rtt.WithLabelValues(site, "sync").Observe(rtt.Seconds())
		},
		Repair: func(what string) { m.repairs.WithLabelValues(what).Inc() },
		Bytes: func(site string, in, out int64) {
			m.bytes.WithLabelValues(site, "in").Add(float64(in))
			m.bytes.WithLabelValues(site, "out").Add(float64(out))
		},
	}
}

// sent counts a batch.
func (m *Metrics) sent(b *syncproto.Batch) {
	for i := range b.Items {
		m.items.WithLabelValues(b.Items[i].Kind.String()).Inc()
	}
}

// attention counts a conflict when its record is new.
func (m *Metrics) attention(r *crm.Record) {
	if r.Stamp.Rev == r.Entered && r.Value(crm.AttentionKind).Str() != "rejected" {
		m.conflicts.WithLabelValues(r.Value(crm.AttentionEntity).Str(), r.Value(crm.AttentionKind).Str()).Inc()
	}
	if r.Stamp.Rev == r.Entered && r.Value(crm.AttentionCode).Str() == string(crm.CodeTampered) {
		m.forged.Inc()
	}
}

// measure sets the gauges to how this master is now.
func (m *Master) measure() {
	x := m.cfg.Metrics
	leader, _, self := m.ledger.leader()
	x.isLeader.Set(meter.Flag(self))
	x.hasLeader.Set(meter.Flag(leader != ""))
	if term, err := strconv.ParseFloat(m.ledger.stats()["term"], 64); err == nil {
		x.term.Set(term)
	}
	x.protocol.Set(float64(m.cfg.Protocol))
	x.appliedIndex.Set(float64(m.ledger.head()))
	x.lagSeconds.Set(secondsSince(m.asOf(), m.now()))
	x.connected.Set(float64(len(m.server.Sessions())))
	if err := errors.Join(m.measureReplicas(), m.measureState(), x.raft.measure(m.ledger)); err != nil {
		m.log.Warn("not everything could be measured", "error", err)
	}
}

// secondsSince returns +Inf for a time that is unknown.
func secondsSince(t, now time.Time) float64 {
	if t.IsZero() {
		return math.Inf(1)
	}
	return max(0, now.Sub(t).Seconds())
}

// measureReplicas says how each active replica is, also those that are away or in
// session with others.
func (m *Master) measureReplicas() error {
	list, err := m.Members(context.Background())
	x := m.cfg.Metrics
	for _, v := range []*prometheus.GaugeVec{x.peerLag, x.peerAge, x.peerFrozen} {
		v.Reset() // a site whose replica was removed has none
	}
	for _, r := range list {
		if r.Role != auth.RoleReplica || !r.Active {
			continue
		}
		x.peerLag.WithLabelValues(r.Site).Set(float64(r.LagRevs))
		x.peerAge.WithLabelValues(r.Site).Set(secondsSince(r.Seen, m.now()))
		x.peerFrozen.WithLabelValues(r.Site).Set(meter.Flag(r.Frozen != ""))
	}
	return err
}

// measureState says what the decided state holds of the cluster itself.
func (m *Master) measureState() error {
	return m.ledger.db().View(func(tx *store.Tx) error {
		b, err1 := syncserver.BackupIn(tx)
		level, err2 := syncserver.LevelIn(tx)
		lineage, err3 := tx.Lineage()
		m.cfg.Metrics.backup.Set(float64(b.Millis) / 1000)
		m.cfg.Metrics.level.Set(float64(level))
		m.cfg.Metrics.epoch.Set(float64(lineage.Timeline))
		return errors.Join(err1, err2, err3)
	})
}

// countOpen counts the attention list.
func (m *Master) countOpen() error {
	open := 0
	err := m.ledger.db().View(func(tx *store.Tx) error {
		for r, err := range tx.Scan(crm.EntityAttention) {
			if err != nil {
				return err
			}
			if r.Value(crm.AttentionStatus).Str() == "open" {
				open++
			}
		}
		return nil
	})
	m.cfg.Metrics.unresolved.Set(float64(open))
	return err
}

// RoundTrips returns the histograms wan_rtt_seconds, by peer_site and proto.
func (m *Master) RoundTrips() prometheus.ObserverVec { return m.cfg.Metrics.rtt }
