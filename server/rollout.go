package server

import (
	"context"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/app/fleet/rollout"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/server/monitor"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// rolloutPollInterval is the polling interval during a rollout. rolloutIdleInterval applies while no
	// rollout is active and no node record changes.
	rolloutPollInterval = 500 * time.Millisecond
	rolloutIdleInterval = time.Minute
	// rolloutPollTimeout bounds the leader's work in one poll.
	rolloutPollTimeout = 30 * time.Second
	// rolloutReportInterval is how often a node that a rollout monitors reports its status. rolloutReportTTL
	// is how long such a report is valid. Both are longer on a slow link; see reportInterval.
	rolloutReportInterval = 2 * time.Second
	rolloutReportTTL      = 15 * time.Second
)

// A rolloutAgent does one node's part in executing placement plans. The leader advances the rollout, and
// the other nodes report their status to the leader.
type rolloutAgent struct {
	node    *Node
	runner  *rollout.Runner  // nil on a replica
	metrics *rollout.Metrics // nil on a replica

	// Owned by the goroutine that calls Run:
	reports          reportPacer
	metricsUpdatedAt time.Time
	progress         api.RolloutProgress // as of metricsUpdatedAt
}

// open initializes r and returns its HTTP API. It returns nil on a replica, which has no such API.
func (r *rolloutAgent) open(n *Node) *httpapi.Rollouts {
	if r.node = n; n.master == nil {
		return nil
	}
	r.metrics = rollout.NewMetrics(n.registry)
	r.runner = &rollout.Runner{Cluster: n.id.Cluster, Masters: n.master,
		Health: r.health, Matrix: n.Matrix, Now: n.env.Now, Rand: n.env.Rand, Logger: n.log()}
	return &httpapi.Rollouts{Runner: r.runner, Verify: r.verify}
}

func (r *rolloutAgent) verify(s *rollout.State) api.RolloutReport {
	return s.Verify(r.node.prober.Links(), func(f discovery.Fleet, site string) map[crm.NodeID]discovery.Hint {
		return r.node.discoveryHints(context.Background(), f, site) // a master does not wait
	})
}

// Run takes part in rollouts until ctx ends.
func (r *rolloutAgent) Run(ctx context.Context) error {
	changes := r.node.backend().Subscribe(ctx)
	for ctx.Err() == nil {
		pause, err := r.poll(ctx)
		if err != nil {
			pause = rolloutReportInterval
			r.node.log().Debug("rollout poll failed", "error", err)
		}
		if !awaitNodeChange(ctx, changes, pause) {
			awaitNodeChange(ctx, nil, rolloutPollInterval)
			changes = r.node.backend().Subscribe(ctx)
		}
	}
	return nil
}

// awaitNodeChange waits until a node record changes or pause elapses. It reports whether changes is still
// open.
func awaitNodeChange(ctx context.Context, changes <-chan crm.Change, pause time.Duration) bool {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return true
		case <-timer.C:
			return true
		case c, open := <-changes:
			if !open || c.Entity == crm.EntityNode {
				return open
			}
		}
	}
}

// poll does this node's rollout work once, and returns the delay until the next poll.
func (r *rolloutAgent) poll(ctx context.Context) (time.Duration, error) {
	n := r.node
	if n.backend().Ready() != nil {
		return rolloutReportInterval, nil
	}
	var s *rollout.State
	_, err := n.backend().Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) (err error) {
		s, err = rollout.Read(rd)
		return err
	})
	if err != nil || s.Plan == nil {
		return rolloutIdleInterval, err
	}
	r.updateMetrics(s)
	switch {
	case !s.State.Active():
		return rolloutIdleInterval, nil
	case n.master != nil && n.master.Leading():
		ctx, cancel := context.WithTimeout(ctx, rolloutPollTimeout)
		defer cancel()
		if advanceAgain, err := r.runner.Advance(ctx); advanceAgain || err != nil {
			return 0, err
		}
	case r.reports.due(n.env.Now()) && s.NeedsStatusFrom(n.id.Node, n.servesReplicas()):
		start := n.env.Now()
		err = r.reportToLeader(ctx)
		r.reports.record(err, start, n.env.Now())
	}
	return rolloutPollInterval, err
}

// A reportPacer spaces a node's reports during a rollout. The zero value allows a report.
type reportPacer struct {
	endedAt time.Time
	pause   time.Duration
}

func (p *reportPacer) due(now time.Time) bool { return now.Sub(p.endedAt).Abs() >= p.pause }

// record records an attempt. One that failed has used the link too, and doubles the pause up to rolloutReportTTL.
func (p *reportPacer) record(err error, start, end time.Time) {
	took := min(end.Sub(start).Abs(), time.Minute)
	pause := reportInterval(took.Milliseconds()) - took
	if err != nil {
		pause = max(pause, min(2*p.pause, rolloutReportTTL))
	}
	p.endedAt, p.pause = end, pause
}

// reportInterval returns the time between the reports of a node whose exchange takes the given time. They use at
// most a third of a slow link, which the rollout needs for records.
func reportInterval(exchangeMillis int64) time.Duration {
	return max(rolloutReportInterval, 3*min(time.Duration(exchangeMillis)*time.Millisecond, time.Minute))
}

// updateMetrics updates the rollout metrics if the rollout or its state has changed, or rolloutReportTTL has
// passed. It does not update them on every poll, because an update has to evaluate every link.
func (r *rolloutAgent) updateMetrics(s *rollout.State) {
	now := r.node.env.Now()
	if r.metrics != nil && (s.Serial != r.progress.Serial || s.State != r.progress.State || now.Sub(r.metricsUpdatedAt).Abs() >= rolloutReportTTL) {
		r.progress, r.metricsUpdatedAt = s.RolloutProgress, now
		r.metrics.Set(r.verify(s), s.Plan.Gap)
	}
}

// reportToLeader sends the status of this node and its downstream nodes to the next hop toward the leader.
func (r *rolloutAgent) reportToLeader(ctx context.Context) error {
	n := r.node
	addr := n.upstreamAddr()
	if n.master != nil {
		members, err := n.master.Members(ctx)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(members, func(m master.Member) bool { return m.Leader }); i >= 0 {
			addr = members[i].Sync
		}
	}
	if addr == "" {
		return nil
	}
	return n.fleetSync.exchange(ctx, addr, n.fleetSync.periodicReply())
}

func (r *rolloutAgent) health(ctx context.Context) (rollout.Health, error) {
	n := r.node
	raft, err := n.master.Health(ctx)
	if err != nil {
		return rollout.Health{}, err
	}
	h := rollout.Health{Leader: raft.Leader, Masters: map[crm.NodeID]rollout.RaftPeer{}, NodeStatus: map[crm.NodeID]rollout.NodeStatus{}}
	for _, s := range raft.Servers {
		h.Masters[s.Node] = rollout.RaftPeer{IsVoter: s.Voter, Healthy: s.Healthy}
	}
	ownReport, err := n.report(ctx)
	hashes := n.master.Checkpoints()
	own := monitor.Report{Node: n.id.Node, Health: ownReport, ReportedAt: ownReport.Clock}
	for _, report := range append(n.nodeReports.List(n.env.Now(), false), own) {
		if report.AgeMillis <= max(rolloutReportTTL, 3*reportInterval(report.ExchangeMillis)).Milliseconds() {
			h.NodeStatus[report.Node] = rolloutStatusOf(report.Health, report.ReportedAt, hashes)
		}
	}
	return h, err
}

// rolloutStatusOf converts a health report for the rollout runner. A replica verifies its own digests. A
// master's state hash is compared here with this master's hashes.
func rolloutStatusOf(report api.NodeReport, reportedAt time.Time, hashes []master.Checkpoint) rollout.NodeStatus {
	status := rollout.NodeStatus{Health: health.Of(report.Problems...), VerifiedRev: report.Verified, DigestMismatch: report.Diverged,
		UnsentEdits: report.Pending + report.Sync.Uploads.Files,
		Clock:       report.Clock, ReceivedAt: reportedAt}
	if i := slices.IndexFunc(hashes, func(m master.Checkpoint) bool { return m.RaftIndex == report.StateHashIndex }); i >= 0 {
		status.VerifiedRev, status.DigestMismatch = hashes[i].Rev, hashes[i].Sum != report.StateHash
	}
	return status
}
