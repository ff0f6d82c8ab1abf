package master

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/internal/meter"
)

// raftMetrics are about the log, and about the followers as a leader sees them. Raft's own telemetry
// goes to one sink for the whole process, which cannot tell several masters apart.
type raftMetrics struct {
	rpc, snapshot                 *prometheus.HistogramVec
	peerLag                       *prometheus.GaugeVec
	contact, snapshotAge, entries prometheus.Gauge

	mu          sync.Mutex // protects the rest
	snapshotted time.Time
}

func newRaftMetrics() *raftMetrics {
	r := &raftMetrics{
		rpc:         meter.Histograms("raft_append_rpc_duration_seconds", "From sending entries to a follower to its answer: a round trip and its fsync.", "peer"),
		snapshot:    meter.Histograms("raft_snapshot_duration_seconds", "A snapshot taken, sent or received.", "op"),
		peerLag:     meter.Gauges("raft_peer_lag_entries", "Entries of the leader's log that a follower has not confirmed; at the leader only.", "peer"),
		contact:     meter.Gauge("raft_leader_last_contact_seconds", "How long ago this master heard from a leader; 0 at the leader, +Inf: not since this process started."),
		snapshotAge: meter.Gauge("raft_snapshot_age_seconds", "How long ago a snapshot was taken or received, or this process started."),
		entries:     meter.Gauge("raft_log_entries", "Entries that the Raft log holds."),
		snapshotted: time.Now(),
	}
	r.snapshot.WithLabelValues("take")
	return r
}

func (r *raftMetrics) collector() prometheus.Collector {
	return meter.NewScrape(r.rpc, r.snapshot, r.peerLag, r.contact, r.snapshotAge, r.entries)
}

func (r *raftMetrics) answered(id raft.ServerID, took time.Duration) {
	r.rpc.WithLabelValues(string(id)).Observe(took.Seconds())
}

func (r *raftMetrics) snapshotTook(op string, took time.Duration) {
	r.snapshot.WithLabelValues(op).Observe(took.Seconds())
	if op != "send" {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.snapshotted = time.Now()
	}
}

// measure sets the gauges to how the ledger is now.
func (r *raftMetrics) measure(l *ledger) error {
	first, err := l.files.FirstIndex()
	if err != nil {
		return err
	}
	servers, _, err := l.servers()
	last, leads := l.raft.LastIndex(), l.trans.leads()
	r.entries.Set(0)
	if 0 < first && first <= last {
		r.entries.Set(float64(last - first + 1))
	}
	r.contact.Set(0)
	if !leads {
		r.contact.Set(secondsSince(l.raft.LastContact(), time.Now()))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.snapshotAge.Set(time.Since(r.snapshotted).Seconds())
	r.peerLag.Reset()
	for _, s := range servers {
		if leads && s.ID != l.cfg.ID {
			confirmed := l.trans.followers.contact(s.ID, l.raft.CurrentTerm()).Index
			r.peerLag.WithLabelValues(string(s.ID)).Set(float64(last - min(last, confirmed)))
		}
	}
	return err
}
