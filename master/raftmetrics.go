package master

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/internal/meter"
)

// raftMetrics covers the Raft log and the leader's view of its followers. Raft's own telemetry uses one
// sink per process, so it cannot distinguish several masters.
type raftMetrics struct {
	rpcDuration, snapshotDuration             *prometheus.HistogramVec
	peerLag                                   *prometheus.GaugeVec
	leaderContactAge, snapshotAge, logEntries prometheus.Gauge

	mu           sync.Mutex // protects the rest
	lastSnapshot time.Time
}

func newRaftMetrics() *raftMetrics {
	r := &raftMetrics{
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

func (r *raftMetrics) collector() prometheus.Collector {
	return meter.NewScrape(r.rpcDuration, r.snapshotDuration, r.peerLag, r.leaderContactAge, r.snapshotAge, r.logEntries)
}

func (r *raftMetrics) observeRPC(id raft.ServerID, took time.Duration) {
	r.rpcDuration.WithLabelValues(string(id)).Observe(took.Seconds())
}

func (r *raftMetrics) observeSnapshot(op string, took time.Duration) {
	r.snapshotDuration.WithLabelValues(op).Observe(took.Seconds())
	if op != "send" {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.lastSnapshot = time.Now()
	}
}

// updateGauges sets the gauges from the Raft node's current state.
func (r *raftMetrics) updateGauges(l *raftNode) error {
	first, err := l.rawLog.FirstIndex()
	if err != nil {
		return err
	}
	servers, _, err := l.servers()
	last, isLeader := l.raft.LastIndex(), l.transport.isLeader()
	r.logEntries.Set(0)
	if 0 < first && first <= last {
		r.logEntries.Set(float64(last - first + 1))
	}
	r.leaderContactAge.Set(0)
	if !isLeader {
		r.leaderContactAge.Set(secondsSince(l.raft.LastContact(), time.Now()))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.snapshotAge.Set(time.Since(r.lastSnapshot).Seconds())
	r.peerLag.Reset()
	for _, s := range servers {
		if isLeader && s.ID != l.cfg.ID {
			confirmed := l.transport.followers.contact(s.ID, l.raft.CurrentTerm()).Index
			r.peerLag.WithLabelValues(string(s.ID)).Set(float64(last - min(last, confirmed)))
		}
	}
	return err
}
