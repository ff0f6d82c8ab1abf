package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/crm"
)

// A CrashRun kills the processes of a cluster while workers make edits on every node.
type CrashRun struct {
	Cluster  *Cluster
	Masters  []*Target
	Replicas []*Target
	Stats    *Stats
	Logf     func(format string, args ...any)

	pacer      *Pacer
	workers    []*Worker
	initialSeq map[*Target]crm.Seq // each node's latest sequence number before the workers started
}

// NewCrashRun returns a run on a running cluster. It has no workers yet.
func NewCrashRun(c *Cluster, logf func(string, ...any)) *CrashRun {
	r := &CrashRun{Cluster: c, Stats: NewStats(), Logf: logf, initialSeq: map[*Target]crm.Seq{}}
	for _, p := range c.Masters {
		r.Masters = append(r.Masters, newTarget(p, true))
	}
	for _, p := range c.Replicas {
		r.Replicas = append(r.Replicas, newTarget(p, false))
	}
	return r
}

// AddWorkers adds n workers to a target. Their accounts are in the given territory. Call it once per
// target.
func (r *CrashRun) AddWorkers(ctx context.Context, target *Target, n int, territory string) error {
	client, err := target.pooledClient(n)
	if err != nil {
		return err
	}
	for i := range n {
		c, err := newWorker(ctx, target, client, fmt.Sprintf("%s-%d", target.Name, i), territory)
		if err != nil {
			return fmt.Errorf("add a worker on %s: %w", target.Name, err)
		}
		r.workers = append(r.workers, c)
	}
	var s struct{ Seq crm.Seq }
	err = client.Diagnostics().Status(ctx, &s)
	r.initialSeq[target] = s.Seq
	return err
}

// targets returns the masters and the replicas.
func (r *CrashRun) targets() []*Target {
	return append(append([]*Target{}, r.Masters...), r.Replicas...)
}

// Run performs the edits and kills that p schedules. It returns when all nodes are ready again and all
// workers have finished.
func (r *CrashRun) Run(ctx context.Context, p *Pacer) error {
	r.pacer = p
	g, ctx := errgroup.WithContext(ctx)
	for _, c := range r.workers {
		g.Go(func() error { return c.work(ctx, p) })
	}
	for _, target := range r.Replicas {
		g.Go(func() error { return r.killReplicaRepeatedly(ctx, target) })
	}
	g.Go(func() error { return r.killMastersRepeatedly(ctx) })
	return g.Wait()
}

// killReplicaRepeatedly kills and restarts the replica whenever a kill is due.
func (r *CrashRun) killReplicaRepeatedly(ctx context.Context, target *Target) error {
	for r.pacer.TakeKill(ctx) {
		sleepRandomly(ctx, 600*time.Millisecond)
		if err := r.killAndRestart(ctx, "replica", target); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// killAndRestart kills a node and restarts it. Sometimes it kills the node again during startup.
func (r *CrashRun) killAndRestart(ctx context.Context, kind string, target *Target) error {
	killDuringStartup := rand.IntN(8) == 0 && r.pacer.TakeKill(ctx)
	if err := errors.Join(r.kill(kind, target), target.Start()); err != nil {
		return err
	}
	if killDuringStartup {
		sleepRandomly(ctx, 200*time.Millisecond)
		if err := errors.Join(r.kill("starting", target), target.Start()); err != nil {
			return err
		}
		defer r.countKill()
	}
	return r.awaitRestart(ctx, kind, target)
}

func (r *CrashRun) kill(kind string, target *Target) error {
	r.Stats.RecordKill(kind)
	if err := target.Kill(); err != nil {
		return fmt.Errorf("kill %s: %w; its log is %s", target.Name, err, target.log.Name())
	}
	return nil
}

// countKill counts a completed kill and logs progress after every 50th.
func (r *CrashRun) countKill() {
	n := r.pacer.RecordKill()
	if n%50 != 0 {
		return
	}
	for _, p := range r.targets() {
		r.Stats.Sample(p)
	}
	_, kinds := r.Stats.Kills()
	r.Logf("%v: %d kills (%s), %d edits acknowledged, %d committed; startup time p50/p99: %s; largest: %s",
		r.Stats.Elapsed(), n, kinds, r.pacer.AckedEdits(), r.committedEdits(), r.Stats.FormatStartupTimes(), r.Stats.FormatSizes())
}

// committedEdits returns how many of the replicas' edits are committed. It skips replicas that do not
// respond.
func (r *CrashRun) committedEdits() (n crm.Seq) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for _, p := range r.Replicas {
		var s struct {
			CommittedSeq crm.Seq `json:"committed_seq"`
		}
		if c, err := p.Client(); err == nil && c.Diagnostics().Status(ctx, &s) == nil {
			n += s.CommittedSeq - min(s.CommittedSeq, r.initialSeq[p])
		}
	}
	return n
}

// killMastersRepeatedly kills a master whenever a kill is due: a follower, the leader or, occasionally,
// both, so that quorum is lost.
func (r *CrashRun) killMastersRepeatedly(ctx context.Context) error {
	for r.pacer.TakeKill(ctx) {
		leader, followers, err := r.leader(ctx)
		if err != nil {
			return err
		}
		sleepRandomly(ctx, time.Second)
		switch n := rand.IntN(10); {
		case n < 2 && len(followers) > 1 && r.pacer.TakeKill(ctx):
			r.Stats.RecordMajorityKill()
			err = r.killMajority(ctx, leader, followers[0])
		case n < 6 || len(followers) == 0:
			err = r.killAndRestart(ctx, "leader", leader)
		default:
			err = r.killAndRestart(ctx, "follower", followers[rand.IntN(len(followers))])
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// killMajority kills the leader and a follower before restarting either.
func (r *CrashRun) killMajority(ctx context.Context, leader, follower *Target) error {
	if err := errors.Join(r.kill("leader", leader), r.kill("follower", follower)); err != nil {
		return err
	}
	sleepRandomly(ctx, time.Second)
	if err := errors.Join(leader.Start(), follower.Start()); err != nil {
		return err
	}
	return errors.Join(r.awaitRestart(ctx, "leader", leader), r.awaitRestart(ctx, "follower", follower))
}

// awaitRestart waits until a restarted node is ready, and records its startup time.
func (r *CrashRun) awaitRestart(ctx context.Context, kind string, target *Target) error {
	took, err := target.AwaitReady(ctx)
	if err != nil {
		return err
	}
	r.Stats.RecordStart(kind, took)
	r.countKill()
	return nil
}

// leader returns the leader and the other masters.
func (r *CrashRun) leader(ctx context.Context) (leader *Target, followers []*Target, err error) {
	p, err := r.Cluster.Leader(ctx)
	for _, m := range r.Masters {
		if m.Process == p {
			leader = m
		} else {
			followers = append(followers, m)
		}
	}
	return leader, followers, err
}

// sleepRandomly waits for a random duration below limit, so that kills happen at arbitrary points.
func sleepRandomly(ctx context.Context, limit time.Duration) {
	t := time.NewTimer(rand.N(limit))
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
}
