package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A Drill is a disaster recovery test built on [CrashRun]. All masters are destroyed and then restored
// from a backup as docs/operations/backup.md describes, while the branches keep working.
type Drill struct {
	*CrashRun
	BackupPath string // path of the backup that SaveBackup writes
	keysDir    string // directory with a copy of a master's identity files
	steps      []step
}

// A step records the duration of one step of a Drill.
type step struct {
	name string
	took time.Duration
}

// NewDrill returns a Drill for a running cluster. It stores the backup and keys in dir.
func NewDrill(c *Cluster, dir string, logf func(string, ...any)) *Drill {
	return &Drill{CrashRun: NewCrashRun(c, logf), BackupPath: filepath.Join(dir, "backup.db"), keysDir: filepath.Join(dir, "keys")}
}

// Step runs do and records its duration under name.
func (d *Drill) Step(name string, do func() error) error {
	began := time.Now()
	err := do()
	d.steps = append(d.steps, step{name, time.Since(began)})
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// FormatSteps formats the duration of each step.
func (d *Drill) FormatSteps() string {
	var out []string
	for _, s := range d.steps {
		out = append(out, fmt.Sprintf("%s %.1f s", s.name, s.took.Seconds()))
	}
	return strings.Join(out, ", ")
}

// MakeEdits has the workers of the given targets make n edits in total, and waits for them to finish.
func (d *Drill) MakeEdits(ctx context.Context, n int, targets ...*Target) error {
	p := NewPacer(1, n)
	g, ctx := errgroup.WithContext(ctx)
	for _, c := range d.workers {
		for _, target := range targets {
			if c.target == target {
				g.Go(func() error { return c.work(ctx, p) })
			}
		}
	}
	return g.Wait()
}

// Acked returns the number of edits acknowledged so far. No worker may be running.
func (d *Drill) Acked() (n int) {
	for _, c := range d.workers {
		n += c.acked
	}
	return n
}

// An Outbox is the part of a replica's status that shows which of its edits are committed.
type Outbox struct {
	Node              crm.NodeID
	Timeline          uint64
	SwitchingTimeline bool    `json:"switching_timeline"`
	CommittedSeq      crm.Seq `json:"committed_seq"`
	Outbox            struct{ Entries int }
}

// OutboxStatusAt returns the outbox status of a replica.
func (d *Drill) OutboxStatusAt(ctx context.Context, target *Target) (o Outbox, err error) {
	c, err := target.Client()
	if err != nil {
		return o, err
	}
	return o, c.Diagnostics().Status(ctx, &o)
}

// AwaitCommitted waits until the outboxes of the given targets are empty.
func (d *Drill) AwaitCommitted(ctx context.Context, targets ...*Target) error {
	for _, target := range targets {
		err := Await(ctx, target.Name+" to have its edits committed", func() (bool, error) {
			o, err := d.OutboxStatusAt(ctx, target)
			return err == nil && o.Outbox.Entries == 0 && !o.SwitchingTimeline, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// identityFiles lists the files of a master that docs/operations/backup.md says to keep with the backups.
var identityFiles = []string{"node.json", "ca.crt", "ca.key", "node.crt", "node.key", "gossip.key", "tokens.json", "admin.token"}

// SaveBackup takes a backup at a running follower, copies the first master's identity files, and exports its keys.
func (d *Drill) SaveBackup(ctx context.Context) error {
	_, followers, err := d.leader(ctx)
	if err != nil {
		return err
	}
	followers = slices.DeleteFunc(followers, (*Target).hasExited)
	if _, err := followers[0].run(ctx, "backup", adminArgs(followers[0].Process, "run", d.BackupPath, "--announce")...); err != nil {
		return err
	}
	if _, err := followers[0].run(ctx, "backup verify", d.BackupPath); err != nil {
		return err
	}
	return copyFiles(d.Masters[0].Dir, d.keysDir, slices.Concat(identityFiles, keyFiles))
}

// keyFiles hold a master's field encryption keys, which a snapshot lacks.
var keyFiles = []string{"keyring", "seal.key"}

func copyFiles(from, to string, names []string) error {
	errs := []error{os.MkdirAll(to, 0o700)}
	for _, name := range names {
		b, err := os.ReadFile(filepath.Join(from, name))
		if errors.Is(err, os.ErrNotExist) && name == "gossip.key" {
			continue // only a cluster with discovery has one
		}
		errs = append(errs, err, os.WriteFile(filepath.Join(to, name), b, 0o600))
	}
	return errors.Join(errs...)
}

// DestroyMasters kills all masters and deletes their data directories.
func (d *Drill) DestroyMasters() error {
	var errs []error
	for _, m := range d.Masters {
		errs = append(errs, m.Kill(), os.RemoveAll(m.Dir))
	}
	return errors.Join(errs...)
}

// Restore restores the first master from the backup and its identity files, and starts it as the only
// master.
func (d *Drill) Restore(ctx context.Context) error {
	m := d.Masters[0]
	if err := copyFiles(d.keysDir, m.Dir, slices.Concat(identityFiles, keyFiles)); err != nil {
		return err
	}
	if _, err := m.run(ctx, "backup", slices.Concat([]string{"restore", d.BackupPath, "--yes"}, m.args)...); err != nil {
		return err
	}
	d.Masters, d.Cluster.Masters = d.Masters[:1], d.Cluster.Masters[:1]
	if err := m.Start(); err != nil {
		return err
	}
	_, err := m.AwaitReady(ctx)
	return err
}

// JoinMasters joins new masters with the given names and waits until they are voters.
func (d *Drill) JoinMasters(ctx context.Context, names ...string) error {
	for _, name := range names {
		if err := d.Cluster.join(ctx, name, "hq", "master", &d.Cluster.Masters); err != nil {
			return err
		}
		d.Masters = append(d.Masters, newTarget(d.Cluster.Masters[len(d.Cluster.Masters)-1], true))
	}
	return d.Cluster.AwaitVoters(ctx, len(d.Masters))
}

// LastSeqsInBackup returns, for each node, the sequence number of its last edit in the backup.
func (d *Drill) LastSeqsInBackup() (map[crm.NodeID]crm.Seq, error) {
	db, err := store.Open(d.BackupPath, store.Options{ReadOnly: true})
	if err != nil {
		return nil, err
	}
	out := map[crm.NodeID]crm.Seq{}
	err = db.View(func(tx *store.Tx) error {
		for n, err := range tx.Nodes() {
			if err != nil {
				return err
			}
			out[n.Node] = n.LastSeq
		}
		return nil
	})
	return out, errors.Join(err, db.Close())
}

// A ReadChecker reads continuously at every branch and checks that no read fails or returns older data.
type ReadChecker struct {
	mu         sync.Mutex // guards the fields below
	reads      int
	violations []string // reads that returned older data, or that failed although the node was not killed
}

// readInterval is the time between reads at a branch.
const readInterval = 5 * time.Millisecond

// ReadContinuously repeatedly reads the records of each branch's first worker at that branch. It returns
// the results when ctx is done.
func (d *Drill) ReadContinuously(ctx context.Context) *ReadChecker {
	r := &ReadChecker{}
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, target := range d.Replicas {
		for _, c := range d.workers {
			if c.target == target {
				wg.Go(func() { r.readAt(ctx, c) })
				break
			}
		}
	}
	return r
}

func (r *ReadChecker) readAt(ctx context.Context, c *Worker) {
	tick := time.NewTicker(readInterval)
	defer tick.Stop()
	previous := make([]ContactState, len(c.contacts))
	for {
		generation, err := c.target.AwaitServing(ctx)
		if err != nil {
			return
		}
		states, err := readContacts(ctx, c.client, c.account, c.contacts, client.ReadOptions{})
		if ctx.Err() != nil {
			return
		}
		if c.target.Generation() == generation {
			r.check(c.target.Name, previous, states, err)
		}
		if err == nil {
			copy(previous, states)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// check records a violation if the read failed or a contact has lost edits since the previous read.
func (r *ReadChecker) check(name string, previous, states []ContactState, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reads++
	if err != nil {
		r.violations = append(r.violations, fmt.Sprintf("%s: a read failed: %v", name, err))
		return
	}
	for i, m := range states {
		if m.Last < previous[i].Last || m.Sum < previous[i].Sum {
			r.violations = append(r.violations, fmt.Sprintf("%s: contact %d went back from edit %d to %d", name, i, previous[i].Last, m.Last))
		}
	}
}

// CountLostEdits returns the number of edits made on a master that the branch recorded as lost.
func CountLostEdits(p *Process) (n int, err error) {
	paths, err := filepath.Glob(filepath.Join(p.Dir, "lost-*.jsonl"))
	for _, path := range paths {
		b, err := os.ReadFile(path)
		if err != nil {
			return n, err
		}
		for line := range strings.Lines(string(b)) {
			if !json.Valid([]byte(line)) {
				return n, fmt.Errorf("%s: %q is not valid JSON", path, line)
			}
			n++
		}
	}
	return n, err
}
