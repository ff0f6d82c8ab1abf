package server

import (
	"context"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/rollout"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/httpapi"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// rolloutEvery is the time between two looks at a rollout that is under way, and rolloutIdle while none is and no
	// node's record changes.
	rolloutEvery = 500 * time.Millisecond
	rolloutIdle  = time.Minute
	// stepTime bounds one look.
	stepTime = 30 * time.Second
	// newsEvery is how often a node that a rollout watches tells how it is, and newsLife how long that is believed.
	newsEvery = 2 * time.Second
	newsLife  = 15 * time.Second
)

// rollouts is a node's part in applying plans: the leader advances them, and the others tell it how they are.
type rollouts struct {
	node    *Node
	runner  *rollout.Runner  // nil at a replica
	metrics *rollout.Metrics // too

	// Of the goroutine that runs it:
	told, measured time.Time
	progress       api.Progress // when it was measured
}

// open returns what the HTTP server offers of it, nil at a replica.
func (r *rollouts) open(n *Node) *httpapi.Rollouts {
	if r.node = n; n.master == nil {
		return nil
	}
	r.metrics = rollout.NewMetrics(n.registry)
	r.runner = &rollout.Runner{Cluster: n.id.Cluster, Masters: n.master,
		Health: r.health, Matrix: n.Matrix, Now: n.env.Now, Rand: n.env.Rand, Logger: n.log()}
	return &httpapi.Rollouts{Runner: r.runner, Verify: r.verify}
}

func (r *rollouts) verify(s *rollout.State) api.RolloutReport {
	return s.Verify(r.node.prober.Links(), r.node.hints)
}

// Run returns when ctx ends.
func (r *rollouts) Run(ctx context.Context) error {
	changes := r.node.bare().Subscribe(ctx)
	for ctx.Err() == nil {
		pause, err := r.look(ctx)
		if err != nil {
			pause = newsEvery
			r.node.log().Debug("no rollout was looked after", "error", err)
		}
		if !awaitNodes(ctx, changes, pause) {
			awaitNodes(ctx, nil, rolloutEvery)
			changes = r.node.bare().Subscribe(ctx)
		}
	}
	return nil
}

// awaitNodes waits until a node's record changes, at most for the pause. It reports whether changes is still open.
func awaitNodes(ctx context.Context, changes <-chan crm.Change, pause time.Duration) bool {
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

// look does this node's part once, and returns when to do it again.
func (r *rollouts) look(ctx context.Context) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTime)
	defer cancel()
	n := r.node
	if n.bare().Ready() != nil {
		return newsEvery, nil
	}
	var s *rollout.State
	_, err := n.bare().Read(ctx, crm.Demand{Level: crm.Local}, func(rd *store.Reader) (err error) {
		s, err = rollout.Read(rd)
		return err
	})
	if err != nil || s.Plan == nil {
		return rolloutIdle, err
	}
	r.measure(s)
	switch {
	case !s.State.Active():
		return rolloutIdle, nil
	case n.master != nil && n.master.Leading():
		if again, err := r.runner.Advance(ctx); again || err != nil {
			return 0, err
		}
	case n.env.Now().Sub(r.told).Abs() >= newsEvery && s.Watches(n.id.Node, n.serves()):
		r.told = n.env.Now()
		err = r.tellLeader(ctx)
	}
	return rolloutEvery, err
}

// measure brings the metrics up to date, but not at each step: that takes a look at every line.
func (r *rollouts) measure(s *rollout.State) {
	now := r.node.env.Now()
	if r.metrics != nil && (s.Serial != r.progress.Serial || s.State != r.progress.State || now.Sub(r.measured).Abs() >= newsLife) {
		r.progress, r.measured = s.Progress, now
		r.metrics.Set(r.verify(s), s.Plan.Gap)
	}
}

// tellLeader tells the next node on the way to the leader how this one is, and those that it serves.
func (r *rollouts) tellLeader(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, newsLife/2)
	defer cancel()
	n := r.node
	addr := n.above()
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
	return n.fleetSync.tell(ctx, addr, auth.ClientTLS(n.cert, n.ca, n.env.Now, nil, auth.ALPNFleet))
}

func (r *rollouts) health(ctx context.Context) (rollout.Health, error) {
	n := r.node
	raft, err := n.master.Health(ctx)
	if err != nil {
		return rollout.Health{}, err
	}
	h := rollout.Health{Leader: raft.Leader, Masters: map[crm.NodeID]rollout.Seat{}, News: map[crm.NodeID]rollout.News{}}
	for _, s := range raft.Servers {
		h.Masters[s.Node] = rollout.Seat{Votes: s.Voter, Healthy: s.Healthy}
	}
	own, err := n.vitals(ctx)
	marks := n.master.Marks()
	for _, p := range append(n.fleet.known(n.env.Now(), false), pulse{Node: n.id.Node, Vitals: own, heard: own.Clock}) {
		if p.Age <= newsLife.Milliseconds() {
			h.News[p.Node] = newsOf(p.Vitals, p.heard, marks)
		}
	}
	return h, err
}

// newsOf reads vitals. A replica compares its digests itself; a master's are compared here, with this one's marks.
func newsOf(v api.Vitals, heard time.Time, marks []master.Mark) rollout.News {
	news := rollout.News{Ready: v.NotReady == "", DiskFree: v.DiskFree, Verified: v.Verified, Differs: v.Differs, Unsent: v.Unsent,
		CertificateEnds: v.CertificateEnds, Clock: v.Clock, Heard: heard}
	if i := slices.IndexFunc(marks, func(m master.Mark) bool { return m.RaftIndex == v.MarkIndex }); i >= 0 {
		news.Verified, news.Differs = marks[i].Rev, marks[i].Sum != v.MarkSum
	}
	return news
}
