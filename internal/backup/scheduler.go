package backup

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/blob"
)

const (
	pollInterval  = 10 * time.Minute // the target is polled because other masters and drills also write to it
	pollTimeout   = time.Minute
	minRetryDelay = time.Minute // doubles up to maxRetryDelay, because each attempt reads the whole database
	maxRetryDelay = 30 * time.Minute
	backupTimeout = 6 * time.Hour
)

// A Snapshot describes the files that a master wrote for a backup.
type Snapshot struct {
	backupset.Position
	Forks    []crm.Fork                  // where the earlier timelines ended
	Files    []blob.ID                   // the content that the records need
	Announce func(context.Context) error // notifies the cluster that the backup is stored
}

// Config configures a [Scheduler]. Only AllowedNetworks and CreateTarget are optional.
type Config struct {
	Settings        Settings // must be valid and have a target
	AllowedNetworks []netip.Prefix
	CreateTarget    bool // each attempt creates the target directory if its parent exists
	Cluster         string
	Node            crm.NodeID
	WorkDir         string // scratch directory, created and removed for each backup; needs up to twice the database size
	CheckReady      func() error
	Timeline        func() uint64                                           // the master's current timeline
	RequiredRev     func() crm.Rev                                          // a backup is due at once unless the last one has this revision; does no I/O
	TakeSnapshot    func(ctx context.Context, dir string) (Snapshot, error) // writes the archive's files to dir; ctx ends with the backup
	Keys            KeySource
	OpenFile        OpenFunc
	Now             func() time.Time
	Logger          *slog.Logger
	Metrics         *Metrics
}

// A Scheduler runs a master's backups. It is safe for concurrent use.
type Scheduler struct {
	cfg     Config
	target  *Target
	running chan struct{} // semaphore, held while a backup runs

	lacksFiles  atomic.Bool
	storingKeys chan struct{} // semaphore
	storedKeys  atomic.Uint64 // their version
	keysOverdue atomic.Bool
	wasReady    atomic.Bool // at the last check for changed keys; a master that stops may forget its leader

	mu          sync.Mutex // protects lastFailure
	lastFailure *backupset.Failure
}

// NewScheduler returns a Scheduler. It does not access the target, so a master can start while the target
// is down. It returns the same errors as [Open].
func NewScheduler(cfg Config) (*Scheduler, error) {
	t, err := Open(cfg.Settings, cfg.AllowedNetworks)
	if err != nil {
		return nil, err
	}
	if d, ok := t.objects.(directory); ok {
		d.create = cfg.CreateTarget
		t.objects = d
	}
	cfg.Metrics.initSeries(t.name, cfg.Settings.Every)
	return &Scheduler{cfg: cfg, target: t, running: make(chan struct{}, 1), storingKeys: make(chan struct{}, 1)}, nil
}

// Run takes backups when they are due, until ctx ends. Failures are logged, counted and retried, and never
// stop it.
func (s *Scheduler) Run(ctx context.Context) error {
	keysChanged := make(chan struct{}, 1)
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	wg.Go(func() { s.watchKeys(ctx, keysChanged) })
	for retry := minRetryDelay; ; {
		wait, err := s.backupIfDue(ctx)
		if err != nil {
			wait, retry = retry, min(2*retry, maxRetryDelay)
		} else {
			retry = minRetryDelay
		}
		select {
		case <-ctx.Done():
			return nil
		case <-keysChanged:
		case <-time.After(wait):
		}
	}
}

// backupIfDue takes a backup if one is due and returns the delay until the next poll.
func (s *Scheduler) backupIfDue(ctx context.Context) (time.Duration, error) {
	schedule, err := s.Schedule(ctx)
	if err != nil {
		s.recordAttempt(ctx, err)
		return 0, err
	}
	if wait := schedule.Next.Sub(s.cfg.Now()); wait > 0 {
		return min(wait, pollInterval), nil
	}
	if s.cfg.CheckReady() == nil { // a master that is not ready may have stale data, which must not count as this period's backup
		_, err = s.Backup(ctx)
	}
	return minRetryDelay, err
}

// nextDue returns when the next backup is due after the one taken at last. Masters are staggered, so that
// when they share a target, the first takes the backup and the others skip it.
func nextDue(last time.Time, every time.Duration, node crm.NodeID) time.Time {
	const staggerSlots = 7
	return last.Truncate(every).Add(every + time.Duration(node%staggerSlots)*min(every/(2*staggerSlots), 2*time.Minute))
}

// Schedule polls the target, updates the metrics and returns the current schedule.
func (s *Scheduler) Schedule(ctx context.Context) (backupset.Schedule, error) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	inv, err := s.target.Inventory(ctx)
	if err != nil {
		return backupset.Schedule{}, err
	}
	settings, now, timeline := s.cfg.Settings, s.cfg.Now(), s.cfg.Timeline()
	out := backupset.Schedule{
		Target:       s.target.name,
		EverySeconds: settings.Every.Seconds(),
		Keep:         settings.Keep,
		Recipients:   s.recipients(),
		Next:         now,
		Drill:        inv.Drills[s.cfg.Cluster],
	}
	if backups := inv.forCluster(s.cfg.Cluster, timeline, now); len(backups) > 0 {
		out.Backups, out.Last, out.Oldest = len(backups), backups[0], backups[len(backups)-1].CreatedAt
		out.Items = backups
		// After a restore, or with a new recovery key, a backup is due immediately.
		isCurrent := out.Last.Timeline == timeline && out.Last.Rev >= s.cfg.RequiredRev()
		if key := s.cfg.Keys.RecoveryKey(); isCurrent && (key == "" || slices.Contains(out.Last.Recipients, key)) {
			out.Next = nextDue(out.Last.CreatedAt, settings.Every, s.cfg.Node)
		}
	}
	s.cfg.Metrics.observe(out)
	s.lacksFiles.Store(out.Last.MissingFiles > 0)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lastFailure != nil && !out.Last.CreatedAt.After(s.lastFailure.At) {
		out.Failure = s.lastFailure
	}
	return out, nil
}

// LacksFiles reports whether the last backup had missing files when the target was last polled. Another backup is then
// needed even if no record changes.
func (s *Scheduler) LacksFiles() bool { return s.lacksFiles.Load() }

// Backup takes a backup now, after waiting for any in progress. It announces the backup and prunes expired
// ones only after the backup is stored in the target. Errors come from Config.TakeSnapshot and [Target].
func (s *Scheduler) Backup(ctx context.Context) (backupset.Result, error) {
	select {
	case s.running <- struct{}{}:
		defer func() { <-s.running }()
	case <-ctx.Done():
		return backupset.Result{}, ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, backupTimeout)
	defer cancel()
	snap, m, err := s.snapshotAndUpload(ctx)
	if err != nil {
		s.recordAttempt(ctx, err)
		return backupset.Result{}, err
	}
	s.cfg.Logger.Info("backup completed", "target", s.target.name, "backup", m.Name, "rev", m.Rev, "bytes", m.Size,
		"files", m.Files, "missing_files", m.MissingFiles, "stale", m.Stale)
	out := backupset.Result{Manifest: m, Target: s.target.name}
	if err = errors.Join(s.storeKeys(ctx, m), snap.Announce(ctx)); err == nil { // a master that is no longer part of the cluster must not prune
		lineage := crm.Lineage{Timeline: m.Timeline, Forks: snap.Forks}
		out.Removed, err = s.target.prune(ctx, s.cfg.Cluster, lineage, s.cfg.Settings, s.cfg.Now())
	}
	if err == nil {
		_, err = s.Schedule(ctx)
	}
	if s.recordAttempt(ctx, err); err != nil {
		out.Warning = err.Error()
	}
	return out, nil
}

func (s *Scheduler) snapshotAndUpload(ctx context.Context) (snap Snapshot, m backupset.Manifest, err error) {
	publicKeys := s.recipients()
	if len(publicKeys) == 0 {
		return snap, m, &crm.Error{Code: crm.CodeInvalid, Op: "back up",
			Message: "the cluster has no recovery key; create one with `tradepost operator key rotate --recovery-key`"}
	}
	recipients, err := parseRecipients(publicKeys)
	if err != nil {
		return snap, m, err
	}
	dir := filepath.Join(s.cfg.WorkDir, "files")
	if err := errors.Join(os.RemoveAll(s.cfg.WorkDir), os.MkdirAll(dir, 0o700)); err != nil {
		return snap, m, err
	}
	defer os.RemoveAll(s.cfg.WorkDir)
	if snap, err = s.cfg.TakeSnapshot(ctx, dir); err != nil {
		return snap, m, err
	}
	keys, err := s.encryptKeys(publicKeys) // after the snapshot, so that they cover all of its values
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, keysFile), keys, 0o600)
	}
	if err != nil {
		return snap, m, err
	}
	m = backupset.Manifest{
		Name:       backupName(s.cfg.Cluster, s.cfg.Now(), s.cfg.Node),
		Position:   snap.Position,
		Node:       s.cfg.Node,
		Recipients: publicKeys,
	}
	period := s.cfg.Now().UnixNano() / int64(s.cfg.Settings.Every)
	files := fileWriter{open: s.cfg.OpenFile, recipients: recipients, workDir: s.cfg.WorkDir, period: period}
	if err := files.save(ctx, s.target, &m, snap.Files); err != nil {
		return snap, m, err
	}
	m, err = s.target.save(ctx, m, dir, recipients)
	return snap, m, err
}

// Failing reports whether the last attempt to back up, or to store changed keys, has failed. It does no I/O.
func (s *Scheduler) Failing() bool {
	s.mu.Lock()
	failed := s.lastFailure != nil
	s.mu.Unlock()
	return failed || s.KeysOverdue()
}

// recordAttempt records the result of an attempt, and logs and counts a failure. Cancellation does not
// count as a failure.
func (s *Scheduler) recordAttempt(ctx context.Context, err error) {
	if errors.Is(ctx.Err(), context.Canceled) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastFailure = nil
	if err != nil {
		s.lastFailure = &backupset.Failure{At: s.cfg.Now().UTC(), Error: err.Error()}
		s.cfg.Metrics.failures.WithLabelValues(s.target.name).Inc()
		s.cfg.Logger.Error("backup failed", "target", s.target.name, "error", err)
	}
}
