package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A Drill is a disaster recovery test built on [Crash]. All masters are destroyed and then restored from a
// backup as docs/restore.md describes, while the branches keep working.
type Drill struct {
	*Crash
	Backup string // path of the backup that Save writes
	keys   string // directory with a copy of a master's identity files
	steps  []step
}

// A step records the duration of one step of a Drill.
type step struct {
	name string
	took time.Duration
}

// NewDrill returns a Drill for a running cluster. It stores the backup and keys in dir.
func NewDrill(c *Cluster, dir string, logf func(string, ...any)) *Drill {
	return &Drill{Crash: NewCrash(c, logf), Backup: filepath.Join(dir, "backup.db"), keys: filepath.Join(dir, "keys")}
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

// Steps formats the duration of each step.
func (d *Drill) Steps() string {
	var out []string
	for _, s := range d.steps {
		out = append(out, fmt.Sprintf("%s %.1f s", s.name, s.took.Seconds()))
	}
	return strings.Join(out, ", ")
}

// Work has the workers of the given targets make n edits, and waits for them to finish.
func (d *Drill) Work(ctx context.Context, n int, posts ...*Post) error {
	p := NewPace(1, n)
	g, ctx := errgroup.WithContext(ctx)
	for _, c := range d.clerks {
		for _, at := range posts {
			if c.post == at {
				g.Go(func() error { return c.work(ctx, p) })
			}
		}
	}
	return g.Wait()
}

// Acked returns the number of edits acknowledged so far. No worker may be running.
func (d *Drill) Acked() (n int) {
	for _, c := range d.clerks {
		n += c.acked
	}
	return n
}

// An Outbox is the part of a replica's status that shows which of its edits are committed.
type Outbox struct {
	Node     crm.NodeID
	Timeline uint64
	Moving   bool
	Decided  crm.Seq
	Outbox   struct{ Entries int }
}

// OutboxAt returns the outbox status of a replica.
func (d *Drill) OutboxAt(ctx context.Context, at *Post) (o Outbox, err error) {
	c, err := at.Client()
	if err != nil {
		return o, err
	}
	return o, c.Status(ctx, &o)
}

// AwaitCommitted waits until the outboxes of the given targets are empty.
func (d *Drill) AwaitDecided(ctx context.Context, posts ...*Post) error {
	for _, at := range posts {
		err := Await(ctx, at.Name+" to have its edits committed", func() (bool, error) {
			o, err := d.OutboxAt(ctx, at)
			return err == nil && o.Outbox.Entries == 0 && !o.Moving, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// identity lists the files of a master that docs/restore.md says to keep with the backups.
var identity = []string{"node.json", "ca.crt", "ca.key", "node.crt", "node.key", "gossip.key", "tokens.json", "admin.token"}

// Save takes a backup at a follower and copies the first master's identity files.
func (d *Drill) Save(ctx context.Context) error {
	_, rest, err := d.leader(ctx)
	if err != nil {
		return err
	}
	if _, err := rest[0].run(ctx, "operator snapshot", at(rest[0].Process, "save", d.Backup, "--announce")...); err != nil {
		return err
	}
	if _, err := rest[0].run(ctx, "operator snapshot inspect", d.Backup); err != nil {
		return err
	}
	return copyIdentity(d.Masters[0].Dir, d.keys)
}

func copyIdentity(from, to string) error {
	errs := []error{os.MkdirAll(to, 0o700)}
	for _, name := range identity {
		b, err := os.ReadFile(filepath.Join(from, name))
		if errors.Is(err, os.ErrNotExist) && name == "gossip.key" {
			continue // only a cluster with discovery has one
		}
		errs = append(errs, err, os.WriteFile(filepath.Join(to, name), b, 0o600))
	}
	return errors.Join(errs...)
}

// DestroyMasters kills all masters and deletes their data directories.
func (d *Drill) Lose() error {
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
	if err := copyIdentity(d.keys, m.Dir); err != nil {
		return err
	}
	if _, err := m.run(ctx, "operator snapshot", append([]string{"restore", d.Backup, "--yes"}, m.args...)...); err != nil {
		return err
	}
	d.Masters, d.Cluster.Masters = d.Masters[:1], d.Cluster.Masters[:1]
	if err := m.Start(); err != nil {
		return err
	}
	_, err := m.AwaitReady(ctx)
	return err
}

// Rejoin joins new masters with the given names and waits until they are voters.
func (d *Drill) Rejoin(ctx context.Context, names ...string) error {
	for _, name := range names {
		if err := d.Cluster.join(ctx, name, "hq", "master", &d.Cluster.Masters); err != nil {
			return err
		}
		d.Masters = append(d.Masters, newPost(d.Cluster.Masters[len(d.Cluster.Masters)-1], true))
	}
	return d.Cluster.AwaitVoters(ctx, len(d.Masters))
}

// Covered returns, for each node, the sequence number of its last edit in the backup.
func (d *Drill) Covered() (map[crm.NodeID]crm.Seq, error) {
	db, err := store.Open(d.Backup, store.Options{ReadOnly: true})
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

// A Reader reads continuously at every branch and checks the results.
type Reader struct {
	mu    sync.Mutex // guards the fields below
	reads int
	wrong []string // reads that returned older data, or that failed although the node was not killed
}

// readEvery is the interval between reads at a branch.
const readEvery = 5 * time.Millisecond

// Read repeatedly reads the records of each branch's first worker at that branch, until ctx is done.
func (d *Drill) Read(ctx context.Context) *Reader {
	r := &Reader{}
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, at := range d.Replicas {
		for _, c := range d.clerks {
			if c.post == at {
				wg.Go(func() { r.readAt(ctx, c) })
				break
			}
		}
	}
	return r
}

func (r *Reader) readAt(ctx context.Context, c *Clerk) {
	tick := time.NewTicker(readEvery)
	defer tick.Stop()
	seen := make([]Mark, len(c.contacts))
	for {
		life, err := c.post.Await(ctx)
		if err != nil {
			return
		}
		marks, err := marksAt(ctx, c.client, c.account, c.contacts, client.Asked{})
		if ctx.Err() != nil {
			return
		}
		if c.post.Life() == life {
			r.judge(c.post.Name, seen, marks, err)
		}
		if err == nil {
			copy(seen, marks)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// check records a violation if the read failed or a contact has lost edits since the previous read.
func (r *Reader) judge(name string, seen, marks []Mark, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reads++
	if err != nil {
		r.wrong = append(r.wrong, fmt.Sprintf("%s: a read failed: %v", name, err))
		return
	}
	for i, m := range marks {
		if m.Last < seen[i].Last || m.Sum < seen[i].Sum {
			r.wrong = append(r.wrong, fmt.Sprintf("%s: contact %d went back from edit %d to %d", name, i, seen[i].Last, m.Last))
		}
	}
}

// CountLostEdits returns the number of head office edits that the branch recorded as lost.
func Losses(p *Process) (n int, err error) {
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
