package backup

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/backupset"
)

const (
	lookEvery   = 10 * time.Minute // at the target, where other masters and drills write too
	lookTimeout = time.Minute
	retryAfter  = time.Minute // doubles up to maxRetry, as each attempt reads the whole database
	maxRetry    = 30 * time.Minute
	runTimeout  = 6 * time.Hour
)

// A Snapshot is what a master has written for a backup.
type Snapshot struct {
	backupset.Position
	Announce func(context.Context) error // tells the cluster that it is safe
}

// Config is what a [Scheduler] needs. Only Allowed may be left out.
type Config struct {
	Settings Settings // valid, and with a target
	Allowed  []netip.Prefix
	Cluster  string
	Node     crm.NodeID
	Work     string // a directory that is made for each backup and removed after it; it takes up to twice the database
	Ready    func() error
	Timeline func() uint64                                           // that the master is in
	Take     func(ctx context.Context, dir string) (Snapshot, error) // writes the files of a backup to dir
	Now      func() time.Time
	Logger   *slog.Logger
	Metrics  *Metrics
}

// A Scheduler makes a master's backups. Several goroutines may use it.
type Scheduler struct {
	cfg     Config
	target  *Target
	running chan struct{} // capacity 1: full while a backup is made

	mu      sync.Mutex // protects failure
	failure *backupset.Failure
}

// NewScheduler does not touch the target: a master starts without it. Errors are those of [Open].
func NewScheduler(cfg Config) (*Scheduler, error) {
	t, err := Open(cfg.Settings, cfg.Allowed)
	if err != nil {
		return nil, err
	}
	cfg.Metrics.begin(t.name, cfg.Settings.Every)
	return &Scheduler{cfg: cfg, target: t, running: make(chan struct{}, 1)}, nil
}

// Run makes backups when they are due, until ctx ends. Failures are logged, counted and tried again;
// none ends it.
func (s *Scheduler) Run(ctx context.Context) error {
	for retry := retryAfter; ; {
		wait, err := s.step(ctx)
		if err != nil {
			wait, retry = retry, min(2*retry, maxRetry)
		} else {
			retry = retryAfter
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(wait):
		}
	}
}

// step makes a backup if one is due, and returns when to look again.
func (s *Scheduler) step(ctx context.Context) (time.Duration, error) {
	plan, err := s.Schedule(ctx)
	if err != nil {
		s.report(ctx, err)
		return 0, err
	}
	if wait := plan.Next.Sub(s.cfg.Now()); wait > 0 {
		return min(wait, lookEvery), nil
	}
	if s.cfg.Ready() == nil { // else its data may be old, and would pass for this period's backup
		_, err = s.Backup(ctx)
	}
	return retryAfter, err
}

// due returns when a master follows up a backup that was taken at last. Masters come a little after
// each other, so that of those that share a target the first does it, and the others find it done.
func due(last time.Time, every time.Duration, node crm.NodeID) time.Time {
	const turns = 7
	return last.Truncate(every).Add(every + time.Duration(node%turns)*min(every/(2*turns), 2*time.Minute))
}

// Schedule looks at the target, and brings the metrics up to date.
func (s *Scheduler) Schedule(ctx context.Context) (backupset.Schedule, error) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	inv, err := s.target.Inventory(ctx)
	if err != nil {
		return backupset.Schedule{}, err
	}
	set, now, timeline := s.cfg.Settings, s.cfg.Now(), s.cfg.Timeline()
	out := backupset.Schedule{Target: s.target.name, EverySeconds: set.Every.Seconds(), Keep: set.Keep, Recipients: set.Recipients, Next: now, Drill: inv.Drills[s.cfg.Cluster]}
	if own := inv.of(s.cfg.Cluster, timeline, now); len(own) > 0 {
		out.Backups, out.Last, out.Oldest = len(own), own[0], own[len(own)-1].Taken
		if out.Last.Timeline == timeline { // after a restore one is due at once
			out.Next = due(out.Last.Taken, set.Every, s.cfg.Node)
		}
	}
	s.cfg.Metrics.observe(out)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failure != nil && !out.Last.Taken.After(s.failure.At) {
		out.Failure = s.failure
	}
	return out, nil
}

// Backup makes a backup now, or after the one that is being made. Only when that is safe in the
// target is it announced, and are expired ones removed. Errors are those of Config.Take and [Target].
func (s *Scheduler) Backup(ctx context.Context) (backupset.Result, error) {
	select {
	case s.running <- struct{}{}:
		defer func() { <-s.running }()
	case <-ctx.Done():
		return backupset.Result{}, ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	snap, m, err := s.save(ctx)
	if err != nil {
		s.report(ctx, err)
		return backupset.Result{}, err
	}
	s.cfg.Logger.Info("a backup is in its target", "target", s.target.name, "backup", m.Name, "rev", m.Rev, "bytes", m.Size)
	out := backupset.Result{Manifest: m, Target: s.target.name}
	if err = snap.Announce(ctx); err == nil { // a master that the cluster has left behind removes nothing
		out.Removed, err = s.target.prune(ctx, s.cfg.Cluster, m.Timeline, s.cfg.Settings.Keep, s.cfg.Now())
	}
	if err == nil {
		_, err = s.Schedule(ctx)
	}
	if s.report(ctx, err); err != nil {
		out.Warning = err.Error()
	}
	return out, nil
}

func (s *Scheduler) save(ctx context.Context) (snap Snapshot, m backupset.Manifest, err error) {
	to, err := s.cfg.Settings.recipients()
	if err != nil {
		return snap, m, err
	}
	dir := filepath.Join(s.cfg.Work, "files")
	if err := errors.Join(os.RemoveAll(s.cfg.Work), os.MkdirAll(dir, 0o700)); err != nil {
		return snap, m, err
	}
	defer os.RemoveAll(s.cfg.Work)
	if snap, err = s.cfg.Take(ctx, dir); err != nil {
		return snap, m, err
	}
	m = backupset.Manifest{Name: nameOf(s.cfg.Cluster, s.cfg.Now(), s.cfg.Node), Position: snap.Position, Node: s.cfg.Node, Recipients: s.cfg.Settings.Recipients}
	m, err = s.target.save(ctx, m, dir, to)
	return snap, m, err
}

// report notes how an attempt has ended. One that was called off has not failed.
func (s *Scheduler) report(ctx context.Context, err error) {
	if errors.Is(ctx.Err(), context.Canceled) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failure = nil
	if err != nil {
		s.failure = &backupset.Failure{At: s.cfg.Now().UTC(), Error: err.Error()}
		s.cfg.Metrics.failures.WithLabelValues(s.target.name).Inc()
		s.cfg.Logger.Error("a backup has failed", "target", s.target.name, "error", err)
	}
}
