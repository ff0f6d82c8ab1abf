package master

import (
	"context"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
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
	// reportsPerEntry keeps a ReportsEntry well below MaxEntry.
	reportsPerEntry = 4096
)

// A progress logs how far each replica has synced, and trims the tombstones that none of them needs.
type progress struct {
	*base
	links    *links
	liveness *liveness

	reports reports
}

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
func (p *progress) receiveReport(n crm.NodeID, cursor, minPendingSeenRev crm.Rev, seenMillis int64) {
	now := p.now()
	seenMillis = min(seenMillis, now.UnixMilli())
	p.reports.add(n, cursor, minPendingSeenRev, seenMillis)
	p.liveness.lastContacts.Record(n, now.Add(time.UnixMilli(seenMillis).Sub(now))) // keeps now's monotonic clock reading
}

// reportLoop periodically appends the buffered reports to the Raft log or forwards them to the leader.
func (p *progress) reportLoop(ctx context.Context) error {
	return runEvery(ctx, reportInterval, func() {
		if err := p.cfg.Metrics.countOpenReviews(p.raftNode.DB()); err != nil {
			p.log.Warn("failed to count open review items", "error", err)
		}
		p.bufferSessionReports()
		list := p.reports.take(p.now().Add(-maxReportAge).UnixMilli())
		if err := p.submitReports(ctx, list); err != nil {
			p.log.Debug("failed to log replica reports", "error", err)
		}
	})
}

// submitReports appends reports to the Raft log. A follower forwards them to the leader.
func (p *progress) submitReports(ctx context.Context, list []fsm.NodeReport) error {
	leader, _, self := p.raftNode.Leader()
	switch {
	case len(list) == 0:
		return nil
	case !self && leader == "":
		return syncserver.NoLeaderError("report")
	case !self:
		return p.links.to(raftnode.NodeOf(leader)).Report(ctx, toProtocolReports(list))
	}
	list, err := p.newerReports(list)
	if err != nil || len(list) == 0 {
		return err
	}
	_, _, err = p.raftNode.Propose(ctx, fsm.ReportsEntry{Reports: list})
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
func (p *progress) newerReports(list []fsm.NodeReport) (out []fsm.NodeReport, err error) {
	now := p.nowMillis()
	err = p.raftNode.DB().View(func(tx *store.Tx) error {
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
func (p *progress) bufferSessionReports() {
	for _, s := range p.server.Sessions() {
		p.reports.add(s.Node, s.Applied, s.MinPendingSeenRev, s.LastSeen.UnixMilli())
	}
}
