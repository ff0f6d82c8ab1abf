package master

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

const (
	// reportInterval is the minimum time between two entries with replica progress reports. Reports are hints,
	// so they may be lost.
	reportInterval = 30 * time.Second
	// maxReportAge is the age above which a report is discarded, because another master may have a newer one.
	// It is long enough for a report to pass through relays and a follower.
	maxReportAge = 2 * time.Minute
	// trimInterval is how often the leader checks for tombstones to trim.
	trimInterval = time.Hour
	// maxOfflineForTrim is how long a replica may be offline before trimming stops waiting for it. When it
	// reconnects it receives a full copy of its data, and its edits are accepted as usual.
	maxOfflineForTrim = auth.MaxOfflineDays * 24 * time.Hour
	// reportsPerEntry keeps a ReportsEntry well below MaxEntry.
	reportsPerEntry = 4096
)

// reports buffers replica progress reports until the leader logs them or a follower forwards them to the
// leader.
type reports struct {
	mu      sync.Mutex // protects pending
	pending map[crm.NodeID]fsm.NodeReport
}

func (r *reports) add(n crm.NodeID, cursor, minPendingSeenRev crm.Rev, now int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pending == nil {
		r.pending = map[crm.NodeID]fsm.NodeReport{}
	}
	if r.pending[n].SeenMillis > now {
		return // a newer report arrived first by a shorter route
	}
	r.pending[n] = fsm.NodeReport{Node: n, Cursor: cursor, MinPendingSeenRev: minPendingSeenRev, SeenMillis: now}
}

// take empties the buffer and returns up to reportsPerEntry reports. It discards those older than
// oldestMillis, in Unix milliseconds.
func (r *reports) take(oldestMillis int64) []fsm.NodeReport {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []fsm.NodeReport
	for _, id := range sortedKeys(r.pending) {
		if p := r.pending[id]; p.SeenMillis >= oldestMillis && len(out) < reportsPerEntry {
			out = append(out, p)
		}
		delete(r.pending, id)
	}
	return out
}

// receiveReport buffers a report from another node. Its time is capped at the current time. Otherwise a
// report from a node with a fast clock would look newer than all correct reports, which would be
// discarded.
func (m *Master) receiveReport(n crm.NodeID, cursor, minPendingSeenRev crm.Rev, seenMillis int64) {
	now := m.now()
	seenMillis = min(seenMillis, now.UnixMilli())
	m.reports.add(n, cursor, minPendingSeenRev, seenMillis)
	m.lastContacts.Record(n, now.Add(time.UnixMilli(seenMillis).Sub(now))) // keeps now's monotonic clock reading
}

// reportLoop periodically appends the buffered reports to the Raft log or forwards them to the leader.
func (m *Master) reportLoop(ctx context.Context) error {
	return runEvery(ctx, reportInterval, func() {
		if err := m.countOpenReviews(); err != nil {
			m.log.Warn("failed to count open review items", "error", err)
		}
		m.bufferSessionReports()
		list := m.reports.take(m.now().Add(-maxReportAge).UnixMilli())
		if err := m.submitReports(ctx, list); err != nil {
			m.log.Debug("failed to log replica reports", "error", err)
		}
	})
}

// submitReports appends reports to the Raft log. A follower forwards them to the leader.
func (m *Master) submitReports(ctx context.Context, list []fsm.NodeReport) error {
	leader, _, self := m.raftNode.Leader()
	switch {
	case len(list) == 0:
		return nil
	case !self && leader == "":
		return syncserver.NoLeaderError("report")
	case !self:
		return m.links.to(raftnode.NodeOf(leader)).Report(ctx, toProtocolReports(list))
	}
	list, err := m.newerReports(list)
	if err != nil || len(list) == 0 {
		return err
	}
	_, _, err = m.raftNode.Propose(ctx, fsm.ReportsEntry{Reports: list})
	return err
}

func toProtocolReports(list []fsm.NodeReport) []syncproto.Report {
	out := make([]syncproto.Report, 0, len(list))
	for _, r := range list {
		out = append(out, syncproto.Report(r))
	}
	return out
}

// newerReports drops reports that are older than the logged one. The node may have reported more recently
// through another master. Logging the old report could let the leader trim tombstones that the node still
// needs. A logged report with a future time, from a leader with a fast clock, is always replaced.
func (m *Master) newerReports(list []fsm.NodeReport) (out []fsm.NodeReport, err error) {
	now := m.nowMillis()
	err = m.raftNode.DB().View(func(tx *store.Tx) error {
		for _, r := range list {
			st, _, err := tx.Node(r.Node)
			if err != nil {
				return err
			}
			if r.SeenMillis >= st.LastContactMillis || st.LastContactMillis > now {
				out = append(out, r)
			}
		}
		return nil
	})
	return out, err
}

// bufferSessionReports buffers a report for every connected replica, so that idle replicas still count as
// alive.
func (m *Master) bufferSessionReports() {
	for _, s := range m.server.Sessions() {
		m.reports.add(s.Node, s.Applied, s.MinPendingSeenRev, s.LastSeen.UnixMilli())
	}
}

// runEvery calls fn at interval d until ctx ends.
func runEvery(ctx context.Context, d time.Duration, fn func()) error {
	tick := time.NewTicker(d)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			fn()
		}
	}
}

// trimLoop periodically drops the tombstones and move-out markers that every replica has already applied
// and that the recycle bin no longer needs.
func (m *Master) trimLoop(ctx context.Context) error {
	return runEvery(ctx, trimInterval, func() {
		if err := m.trim(ctx); err != nil {
			m.log.Debug("failed to trim tombstones", "error", err)
		}
	})
}

func (m *Master) trim(ctx context.Context) error {
	if _, _, self := m.raftNode.Leader(); !self {
		return nil
	}
	var trimRev, trimmed crm.Rev
	err := m.raftNode.DB().View(func(tx *store.Tx) (err error) {
		if trimmed, err = tx.TrimmedRev(); err != nil {
			return err
		}
		membership, err := m.server.MembershipCache().At(tx)
		if err != nil {
			return err
		}
		if trimRev, err = Watermark(tx, membership, m.now()); err != nil {
			return err
		}
		firstDeleted, err := tx.FirstRevDeletedAfter(m.now().Add(-m.cfg.KeepDeleted))
		if firstDeleted > 0 {
			trimRev = min(trimRev, firstDeleted-1)
		}
		return err
	})
	if err != nil || trimRev <= trimmed {
		return err
	}
	m.log.Info("trimming tombstones and move-out markers", "up_to", trimRev)
	_, _, err = m.raftNode.Propose(ctx, fsm.TrimEntry{Rev: trimRev})
	return err
}

// Watermark returns the highest revision up to which no replica needs tombstones or move-out markers. That is
// the lowest revision that any active, admitted replica has applied or may still refer to. The result is 0
// while a replica is bootstrapping, because records that the replica has received but not yet applied may be
// deleted in the meantime. Replicas that have been offline for longer than maxOfflineForTrim are ignored.
func Watermark(tx *store.Tx, membership *syncserver.Membership, now time.Time) (crm.Rev, error) {
	trimRev, err := tx.Rev()
	if err != nil {
		return 0, err
	}
	for st, err := range recentReplicas(tx, membership, now) {
		if err != nil {
			return 0, err
		}
		trimRev = min(trimRev, st.Cursor)
		if st.MinPendingSeenRev != 0 {
			trimRev = min(trimRev, st.MinPendingSeenRev)
		}
	}
	return trimRev, nil
}

// recentReplicas yields, in no particular order, the active replicas that have been admitted and have not
// been offline for longer than maxOfflineForTrim.
func recentReplicas(tx *store.Tx, membership *syncserver.Membership, now time.Time) iter.Seq2[store.NodeState, error] {
	cutoff := now.Add(-maxOfflineForTrim).UnixMilli()
	return func(yield func(store.NodeState, error) bool) {
		for _, n := range membership.Nodes {
			if !n.Active || n.Role != auth.RoleReplica {
				continue
			}
			st, admitted, err := tx.Node(n.Node)
			if err == nil && (!admitted || st.LastContactMillis != 0 && st.LastContactMillis < cutoff) {
				continue
			}
			if !yield(st, err) || err != nil {
				return
			}
		}
	}
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
