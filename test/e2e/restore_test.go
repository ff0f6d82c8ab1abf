package e2e

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

var (
	restoreEdits = flag.Int("restore-edits", 5_600, "how many edits must be acknowledged in the restore drill; five in eight are before the backup")
	backupAge    = flag.Duration("backup-age", 0, "minimum age of the backup when the masters are lost; the edits after it are spread over that time")
	restoreDir   = flag.String("restore-dir", "", "empty directory for the nodes, kept after the test (default: a temporary directory)")
)

// TestRestoreDrill destroys all masters and their disks, and restores them from a backup as described in
// docs/operations/backup.md, while four branches serve writes and reads. One branch is killed with a full outbox and
// returns after the restore. The other outboxes are partly shipped when the masters die. In the end, every
// edit acknowledged at a branch must be applied exactly once on every node. For the long run, use:
//
//	go test ./test/e2e -run TestRestoreDrill -v -timeout 0 -args -restore-edits 200000 -backup-age 1h
func TestRestoreDrill(t *testing.T) {
	ctx := t.Context()
	if deadline, ok := t.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-10*time.Second))
		defer cancel()
	}
	dir := cmp.Or(*restoreDir, t.TempDir())
	c := startCluster(ctx, t, dir, 3, branches)
	d := NewDrill(c, dir, t.Logf)
	for _, target := range d.Replicas {
		must(t, d.AddWorkers(ctx, target, 8, branches[strings.TrimPrefix(target.Name, "r-")][0]))
	}
	readCtx, stop := context.WithCancel(ctx)
	defer stop()
	readers := make(chan *ReadChecker, 1)
	go func() { readers <- d.ReadContinuously(readCtx) }()

	s := runDisaster(ctx, t, d, *restoreEdits)
	stop()
	s.reader = <-readers
	v, err := d.Verify(ctx)
	must(t, err)
	must(t, c.Stop())
	compareDigests(t, c)
	compareNodeStates(t, c)
	for _, text := range append(v.Violations, s.reader.violations...) {
		t.Error(text)
	}
	s.check(t, v)
	s.print(t, d, v)
}

// A drillSummary counts the edits in each phase of a drill.
type drillSummary struct {
	edits                 int // number of edits requested for the drill
	ackedBeforeBackup     int // acknowledged before the backup
	resent                int // committed after the backup, so lost by the masters and resent by the branches
	queued                int // uncommitted when the masters died
	queuedAtStoppedBranch int // in the outbox of the branch that was down
	ackedWithoutMasters   int // acknowledged while no master was running
	lostEdits             int // edits made on a master that branches reported as lost
	reader                *ReadChecker
}

// runDisaster runs the scenario: most of the edits, a backup, more edits, loss of the masters under load,
// edits without masters, the restore, and the remaining edits.
func runDisaster(ctx context.Context, t *testing.T, d *Drill, edits int) *drillSummary {
	t.Helper()
	s := &drillSummary{edits: edits}
	stoppedBranch, runningBranches := d.split(t, "r-oslo")
	work := func(parts int, targets ...*Target) func() error {
		return func() error { return d.MakeEdits(ctx, edits*parts/64, targets...) }
	}
	must(t, d.Step("edits before the backup", work(40, d.Replicas...)))
	must(t, d.AwaitCommitted(ctx, d.Replicas...))
	must(t, d.Step("backup", func() error { return d.SaveBackup(ctx) }))
	s.ackedBeforeBackup = d.Acked()
	masterAccountID := createOnMaster(ctx, t, d.Masters[0])
	must(t, d.Step("edits after the backup", func() error { return d.spreadEdits(ctx, edits/8, *backupAge) }))
	must(t, d.AwaitCommitted(ctx, d.Replicas...))

	backupSeqs, err := d.LastSeqsInBackup()
	must(t, err)
	initialOutbox, err := d.OutboxStatusAt(ctx, runningBranches[0])
	must(t, err)
	workDone := inBackground(work(8, runningBranches...))
	must(t, Await(ctx, "a partly shipped outbox", func() (bool, error) {
		o, err := d.OutboxStatusAt(ctx, runningBranches[0])
		return o.Outbox.Entries > 0 && o.CommittedSeq > initialOutbox.CommittedSeq, err
	}))
	must(t, d.Step("loss", d.DestroyMasters))
	for _, target := range d.Replicas {
		o, err := d.OutboxStatusAt(ctx, target)
		must(t, err)
		s.resent += int(o.CommittedSeq - backupSeqs[o.Node])
		s.queued += o.Outbox.Entries
	}
	must(t, <-workDone)
	before := d.Acked()
	must(t, d.Step("edits without masters", work(4, d.Replicas...)))
	s.ackedWithoutMasters = d.Acked() - before
	o, err := d.OutboxStatusAt(ctx, stoppedBranch)
	must(t, err)
	s.queuedAtStoppedBranch = o.Outbox.Entries
	must(t, stoppedBranch.Kill())

	workDone = inBackground(work(2, runningBranches...))
	must(t, d.Step("restore until ready", func() error { return d.Restore(ctx) }))
	must(t, d.Step("two masters join", func() error { return d.JoinMasters(ctx, "m4", "m5") }))
	must(t, <-workDone)
	must(t, d.Step("branches catch up", func() error { return d.AwaitCommitted(ctx, runningBranches...) }))
	must(t, stoppedBranch.Start())
	must(t, d.Step("stopped branch catches up", func() error {
		_, err := stoppedBranch.AwaitReady(ctx)
		return errors.Join(err, d.AwaitCommitted(ctx, stoppedBranch))
	}))
	must(t, work(2, d.Replicas...)())
	must(t, d.AwaitCommitted(ctx, d.Replicas...))
	s.lostEdits = checkLosses(ctx, t, d, masterAccountID)
	recoverFromBranches(ctx, t, d, masterAccountID)
	return s
}

// spreadEdits makes edits on every branch, in batches a few seconds apart that span the given duration.
func (d *Drill) spreadEdits(ctx context.Context, edits int, duration time.Duration) error {
	const interval = 5 * time.Second
	batches := 1 + int(duration/interval)
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for i := range batches {
		if err := d.MakeEdits(ctx, edits*(i+1)/batches-edits*i/batches, d.Replicas...); err != nil {
			return err
		}
		if i+1 == batches {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
	return nil
}

// inBackground runs do in a goroutine and returns a channel for its result.
func inBackground(do func() error) <-chan error {
	done := make(chan error, 1)
	go func() { done <- do() }()
	return done
}

// split returns the named branch and the other branches.
func (d *Drill) split(t *testing.T, name string) (match *Target, others []*Target) {
	t.Helper()
	for _, p := range d.Replicas {
		if p.Name == name {
			match = p
		} else {
			others = append(others, p)
		}
	}
	if match == nil {
		t.Fatalf("no replica is named %s", name)
	}
	return match, others
}

// createOnMaster creates an account directly on a master, so no branch can resend it after a restore.
func createOnMaster(ctx context.Context, t *testing.T, target *Target) (id string) {
	t.Helper()
	c, err := target.Client()
	must(t, err)
	a, err := c.Records().Create(ctx, "account", api.Fields{"name": "Nova", "territory": "iberia"}, client.Wait(20*time.Second))
	must(t, err)
	return a.Item.ID
}

// checkLosses returns how many edits the branches report as lost. It checks that the account
// created on the master is gone from every node, and is reported by the branches that had received it.
func checkLosses(ctx context.Context, t *testing.T, d *Drill, id string) (n int) {
	t.Helper()
	for _, p := range d.targets() {
		c, err := p.Client()
		must(t, err)
		if _, _, err := c.Records().Get(ctx, "account", id, client.ReadOptions{}); crm.CodeOf(err) != crm.CodeNotFound {
			t.Errorf("%s: account created on the master after the backup: got %v, want not found", p.Name, err)
		}
		lostCount, err := CountLostEdits(p.Process)
		must(t, err)
		if want := strings.Contains("r-lisbon r-porto", p.Name); want != (lostCount == 1) {
			t.Errorf("%s: got %d lost edits, want 1 only at r-lisbon and r-porto", p.Name, lostCount)
		}
		n += lostCount
	}
	return n
}

// recoverFromBranches recovers the account that was created on the master with the CLI, and waits until the
// masters and the branches that hold it have it again.
func recoverFromBranches(ctx context.Context, t *testing.T, d *Drill, id string) {
	t.Helper()
	m := d.Masters[0]
	var list api.RecoveryList
	must(t, Await(ctx, "an offer from a branch", func() (bool, error) {
		out, err := m.run(ctx, "operator recovery list", adminArgs(m.Process, "--output", "json")...)
		if err == nil {
			err = json.Unmarshal([]byte(out), &list)
		}
		return len(list.Items) > 0, err
	}))
	table, err := m.run(ctx, "operator recovery list", adminArgs(m.Process)...)
	if err != nil || len(list.Items) != 1 || !strings.Contains(table, "account Nova") || !strings.Contains(table, list.ID) {
		t.Fatalf("want only the account in the list, got %v:\n%s", err, table)
	}
	out, err := m.run(ctx, "operator recovery confirm", adminArgs(m.Process, "--list", list.ID)...)
	if err != nil || !strings.Contains(out, "Recovered 1 record") {
		t.Fatalf("confirm: %s, %v", out, err)
	}
	t.Logf("%s\n%s", table, out)
	for _, p := range d.targets() {
		if strings.HasPrefix(p.Name, "r-") && !strings.Contains("r-lisbon r-porto", p.Name) {
			continue
		}
		c, err := p.Client()
		must(t, err)
		must(t, Await(ctx, "the recovered account at "+p.Name, func() (bool, error) {
			_, _, err := c.Records().Get(ctx, "account", id, client.ReadOptions{})
			return err == nil, err
		}))
	}
}

// check verifies that the drill exercised every case that it is meant to cover.
func (s *drillSummary) check(t *testing.T, v Result) {
	t.Helper()
	for name, n := range map[string]int{
		"edits resent from tails":     s.resent,
		"partly shipped edits":        s.queued,
		"edits at the stopped branch": s.queuedAtStoppedBranch,
		"edits without masters":       s.ackedWithoutMasters,
		"reads":                       s.reader.reads,
	} {
		if n == 0 {
			t.Errorf("the drill had no %s", name)
		}
	}
	if v.Acked < s.edits*63/64 || v.Retried+v.AppliedWithoutAck > 0 {
		t.Errorf("%d edits acknowledged, %d requested; %d applied without a response, %d retried", v.Acked, s.edits, v.AppliedWithoutAck, v.Retried)
	}
}

func (s *drillSummary) print(t *testing.T, d *Drill, v Result) {
	t.Helper()
	result := "0 lost, 0 duplicated, 0 uncommitted; every node shows each edit once, digests and outcomes are equal"
	if t.Failed() {
		result = "FAILED, see above"
	}
	t.Logf(`
restore drill  %d masters lost with their disks, restored from a backup of %d edits, %d branches
edits          %d acknowledged: %d before the backup, %d after it
masters lost   %d committed edits, resent from tails; %d more were pending in outboxes
offline        %d edits were made while no master was running, %d of them at a branch that was down until after the restore
lost edits     1 made on a master after the backup, reported %d times and recovered
reads          %d at branches, %d failed or went back in time
steps          %s
result         %s`,
		3, s.ackedBeforeBackup, len(d.Replicas), v.Acked, s.ackedBeforeBackup, v.Acked-s.ackedBeforeBackup,
		s.resent, s.queued, s.ackedWithoutMasters, s.queuedAtStoppedBranch, s.lostEdits,
		s.reader.reads, len(s.reader.violations), d.FormatSteps(), result)
}
