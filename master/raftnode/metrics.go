package raftnode

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/internal/meter"
)

// Metrics covers the Raft log and the leader's view of its followers. Raft's own telemetry uses one
// sink per process, so it cannot distinguish several masters.
type Metrics struct {
	rpcDuration, snapshotDuration             *prometheus.HistogramVec
	peerLag                                   *prometheus.GaugeVec
	leaderContactAge, snapshotAge, logEntries prometheus.Gauge

	mu           sync.Mutex // protects the rest
	lastSnapshot time.Time
}

// NewMetrics creates the collectors without registering them.
func NewMetrics() *Metrics {
	r := &Metrics{
		rpcDuration: meter.Histograms("raft_append_rpc_duration_seconds",
			"Time from sending entries to a follower to its response, including the round trip and its fsync.", "peer"),
		snapshotDuration: meter.Histograms("raft_snapshot_duration_seconds", "Time to take, send or receive a snapshot.", "op"),
		peerLag:          meter.Gauges("raft_peer_lag_entries", "Log entries that a follower has not acknowledged. Reported by the leader only.", "peer"),
		leaderContactAge: meter.Gauge("raft_leader_last_contact_seconds",
			"Time since this master's last contact with a leader; 0 on the leader, +Inf if never since the process started."),
		snapshotAge:  meter.Gauge("raft_snapshot_age_seconds", "Time since the last snapshot was taken or received, or since the process started."),
		logEntries:   meter.Gauge("raft_log_entries", "Number of entries in the Raft log."),
		lastSnapshot: time.Now(),
	}
	r.snapshotDuration.WithLabelValues("take")
	return r
}

// Collector returns all of the collectors.
func (m *Metrics) Collector() prometheus.Collector {
	return meter.NewScrape(m.rpcDuration, m.snapshotDuration, m.peerLag, m.leaderContactAge, m.snapshotAge, m.logEntries)
}

// ObserveRPC implements Observer.AppendResponse.
func (m *Metrics) ObserveRPC(id raft.ServerID, took time.Duration) {
	m.rpcDuration.WithLabelValues(string(id)).Observe(took.Seconds())
}

// ObserveSnapshot implements Observer.Snapshot.
func (m *Metrics) ObserveSnapshot(op string, took time.Duration) {
	m.snapshotDuration.WithLabelValues(op).Observe(took.Seconds())
	if op != "send" {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.lastSnapshot = time.Now()
	}
}

// UpdateGauges sets the gauges from the Raft node's current state.
func (m *Metrics) UpdateGauges(rn *Node) error {
	first, err := rn.rawLog.FirstIndex()
	if err != nil {
		return err
	}
	servers, _, err := rn.Servers()
	last, isLeader := rn.LastIndex(), rn.transport.isLeader()
	m.logEntries.Set(0)
	if 0 < first && first <= last {
		m.logEntries.Set(float64(last - first + 1))
	}
	m.leaderContactAge.Set(0)
	if !isLeader {
		m.leaderContactAge.Set(meter.SecondsSince(rn.raft.LastContact(), time.Now()))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.snapshotAge.Set(time.Since(m.lastSnapshot).Seconds())
	m.peerLag.Reset()
	for _, s := range servers {
		if isLeader && s.ID != rn.cfg.ID {
			confirmed := rn.transport.followers.contact(s.ID, rn.raft.CurrentTerm()).Index
			m.peerLag.WithLabelValues(string(s.ID)).Set(float64(last - min(last, confirmed)))
		}
	}
	return err
}
