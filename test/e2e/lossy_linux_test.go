package e2e

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/lossyfs"
)

var powerCuts = flag.Int("power-cuts", 3, "how often to cut the power to a replica's disk, and to a master's")

// mountLossy mounts a lossy file system, or skips the test if mounting is unavailable.
func mountLossy(t *testing.T) (*lossyfs.FS, string) {
	t.Helper()
	dir := t.TempDir()
	f, err := lossyfs.Mount(context.WithoutCancel(t.Context()), dir, lossyfs.Config{}) // the mount must outlive the nodes
	if errors.Is(err, lossyfs.ErrUnavailable) {
		t.Skip(err)
	}
	must(t, err)
	t.Cleanup(func() { must(t, f.Close()) })
	return f, dir
}

// TestPowerCut_Replica simulates power cuts on a branch's disk at random moments, alternating between
// plain and torn cuts. No acknowledged edit may be lost or applied twice.
func TestPowerCut_Replica(t *testing.T) {
	t.Parallel()
	runPowerCuts(t, 0, func(c *Cluster) *Process { return c.Replicas[0] })
}

// TestPowerCut_Master does the same on the only master's disk, while writers wait for their edits to be
// committed. No confirmed edit may be lost.
func TestPowerCut_Master(t *testing.T) {
	t.Parallel()
	runPowerCuts(t, client.Wait(20*time.Second), func(c *Cluster) *Process { return c.Masters[0] })
}

func runPowerCuts(t *testing.T, wait client.Wait, victim func(*Cluster) *Process) {
	l := newLossyCluster(t, wait, victim)
	l.startWriters(4)
	for n := range *powerCuts {
		l.awaitEdits(t, 10+rand.IntN(60))
		if n%2 == 0 {
			l.disk.PowerCut()
		} else {
			l.disk.TornPowerCut(rand.Uint64())
		}
		l.restart(t)
	}
	l.stop()
	verifyWithCopy(l.ctx, t, l.cluster, l.writer, l.victim)
	t.Logf("%d power cuts: %d edits acknowledged of %d tried; %+v", *powerCuts, l.count(), l.attempts, l.disk.Counts())
}

// TestPowerCut_AtTheAcknowledgement cuts the power to a branch's disk as soon as an edit is acknowledged.
// The only master is down, so there is no other copy, and no later write can sync the edit. It survives
// only if the response waited for the fsync.
func TestPowerCut_AtTheAcknowledgement(t *testing.T) {
	t.Parallel()
	l := newLossyCluster(t, 0, func(c *Cluster) *Process { return c.Replicas[0] })
	must(t, l.cluster.Masters[0].Kill())
	for n := range *powerCuts {
		must(t, l.makeEdits(l.ctx, 1+n%2, "cut"))
		l.cutPowerAndCheckEdits(t, l.count())
	}
	must(t, l.cluster.Masters[0].Start())
	must(t, l.cluster.Masters[0].AwaitReady(l.ctx))
	verifyWithCopy(l.ctx, t, l.cluster, l.writer, l.victim)
}

// countOutboxEdits counts the writer's edits in the outbox of a stopped branch.
func countOutboxEdits(t *testing.T, dir string) (n int) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "journal.db") // this process must not memory-map a file on the mount
	copyDatabase(t, "journal.db", dir, filepath.Dir(path))
	j, err := store.OpenJournal(path, store.Options{})
	must(t, err)
	defer j.Close()
	must(t, j.View(func(tx *store.JournalTx) error {
		for e, err := range tx.Outbox(0) {
			if err != nil {
				return err
			}
			m, err := crm.DecodeMutation(e.Bytes)
			if err != nil {
				return err
			}
			if m.Intent == noteIntent {
				n++
			}
		}
		return nil
	}))
	return n
}

// countAuditedEdits counts the writer's edits in the audit log of a stopped branch.
func countAuditedEdits(t *testing.T, dir string) (n int) {
	t.Helper()
	for _, err := range audit.Read(filepath.Join(dir, "audit"), audit.Query{Action: noteIntent}) {
		must(t, err)
		n++
	}
	return n
}

// TestPowerCut_CatchesALyingDisk checks that the test setup detects data loss: if fsync does nothing, a
// branch loses acknowledged edits and the writer reports them as missing.
func TestPowerCut_CatchesALyingDisk(t *testing.T) {
	t.Parallel()
	l := newLossyCluster(t, 0, func(c *Cluster) *Process { return c.Replicas[0] })
	must(t, l.cluster.Masters[0].Kill()) // so that there is no other copy of the edits
	must(t, l.makeEdits(l.ctx, 10, "true"))
	must(t, l.disk.SetFaults(lossyfs.Faults{Files: []lossyfs.FileFault{{Match: "journal.db*", IgnoreSync: true}}}))
	must(t, l.makeEdits(l.ctx, 10, "false"))
	l.disk.PowerCut()
	l.restart(t)
	missingEdits, err := l.missingEdits(l.ctx)
	must(t, err)
	if len(missingEdits) != 10 {
		t.Errorf("%d of 20 edits are missing, want the 10 that were not synced: %v", len(missingEdits), missingEdits)
	}
	must(t, l.cluster.Masters[0].Start())
	must(t, l.cluster.Masters[0].AwaitReady(l.ctx))
}

// TestStalledSync_Replica checks that while a journal fsync stalls, no edit is acknowledged and reads keep
// working. The edit completes when the stall ends.
func TestStalledSync_Replica(t *testing.T) {
	t.Parallel()
	l := newLossyCluster(t, 0, func(c *Cluster) *Process { return c.Replicas[0] })
	must(t, l.disk.SetFaults(lossyfs.Faults{Files: []lossyfs.FileFault{{Match: journalLog, Stall: time.Hour}}}))
	done := make(chan error, 1)
	go func() { done <- l.makeEdits(l.ctx, 1, "stalled") }()
	for range 50 {
		_, _, err := l.client.Records().Get(l.ctx, "contact", l.contact, client.ReadOptions{})
		must(t, err)
		select {
		case err := <-done:
			t.Fatalf("an edit returned %v while the disk stalled", err)
		case <-time.After(10 * time.Millisecond):
		}
	}
	must(t, l.disk.SetFaults(lossyfs.Faults{}))
	must(t, <-done)
	l.disk.PowerCut()
	l.restart(t)
	verifyWithCopy(l.ctx, t, l.cluster, l.writer, l.victim)
}

// missingEdits lists the acknowledged edits that the node does not return.
func (w *writer) missingEdits(ctx context.Context) (keys []string, err error) {
	visible := map[string]bool{}
	for item, err := range w.client.Records().List(ctx, "activity", client.Query{Filter: fmt.Sprintf("account == %q", w.account), Limit: 1000}) {
		if err != nil {
			return nil, err
		}
		visible[item.Text("external_id")] = true
	}
	for key := range w.acked {
		if !visible[key] {
			keys = append(keys, key)
		}
	}
	return keys, nil
}

// A lossyCluster has one master, one branch and a writer on the branch. One of the two nodes has its
// directory on a lossy disk.
type lossyCluster struct {
	*writer
	ctx     context.Context
	cluster *Cluster
	victim  *Process
	disk    *lossyfs.FS
	stop    func() // stops the write loops and waits for them
}

func newLossyCluster(t *testing.T, wait client.Wait, victim func(*Cluster) *Process) *lossyCluster {
	t.Helper()
	l := &lossyCluster{stop: func() {}}
	var dir string
	l.disk, dir = mountLossy(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute+time.Duration(*powerCuts)*15*time.Second)
	t.Cleanup(cancel)
	name := victim(&Cluster{Masters: []*Process{{Name: "m1"}}, Replicas: []*Process{{Name: "r-lisbon"}}}).Name
	l.ctx = ctx
	l.cluster = startAt(ctx, t, 1, func(p string) (Location, error) {
		if p == name {
			return Location{ParentDir: dir}, nil
		}
		return Location{}, nil
	})
	l.victim = victim(l.cluster)
	l.writer = newWriter(ctx, t, l.cluster.Replicas[0], "worker", wait)
	return l
}

// startWriters starts n write loops, which run until stop is called.
func (l *lossyCluster) startWriters(n int) {
	loopCtx, cancel := context.WithCancel(l.ctx)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { l.run(loopCtx, fmt.Sprintf("worker%d", i)) })
	}
	l.stop = func() { cancel(); wg.Wait() }
}

func (l *lossyCluster) awaitEdits(t *testing.T, n int) {
	t.Helper()
	want := l.count() + n
	must(t, Await(l.ctx, "acknowledged edits", func() (bool, error) { return l.count() >= want, nil }))
}

// restart kills the victim and restarts it from the disk's current contents.
func (l *lossyCluster) restart(t *testing.T) {
	t.Helper()
	must(t, l.victim.Kill())
	must(t, l.victim.Start())
	must(t, l.victim.AwaitReady(l.ctx))
}

// TestFailedSync_Replica fails single fsyncs of a branch's journal under load, and later cuts the power.
// The branch must recover on its own, and edits acknowledged after the failure must not depend on the lost
// writes.
func TestFailedSync_Replica(t *testing.T) {
	t.Parallel()
	l := newLossyCluster(t, 0, func(c *Cluster) *Process { return c.Replicas[0] })
	l.startWriters(4)
	for n := range *powerCuts {
		l.awaitEdits(t, 20)
		must(t, l.disk.SetFaults(failSync()))
		must(t, Await(l.ctx, "an fsync to fail", func() (bool, error) { return l.disk.Counts().Failed > n, nil }))
		l.awaitEdits(t, 20)
		l.disk.PowerCut()
		l.restart(t)
	}
	l.stop()
	verifyWithCopy(l.ctx, t, l.cluster, l.writer, l.victim)
	t.Logf("%d failed fsyncs: %d edits acknowledged of %d tried", *powerCuts, l.count(), l.attempts)
}

// journalLog matches the segments of a journal's write-ahead log.
const journalLog = "journal.db.wal?"

// failSync fails the fsync of one journal commit.
func failSync() lossyfs.Faults {
	return lossyfs.Faults{Files: []lossyfs.FileFault{{Match: journalLog, Sync: true, Times: 1}}}
}

// disableIdempotencyKeys makes the client send edits without an idempotency key, and returns its previous
// HTTP client.
func (l *lossyCluster) disableIdempotencyKeys() *http.Client {
	original := cmp.Or(l.client.HTTP, http.DefaultClient)
	l.client.HTTP = &http.Client{Transport: &keylessTransport{RoundTripper: cmp.Or(original.Transport, http.DefaultTransport)}}
	return original
}

// A keylessTransport removes idempotency keys. It also blocks retries, which are safe only with a key.
type keylessTransport struct {
	http.RoundTripper
	sent sync.Map // keys already sent
}

func (u *keylessTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	name := strings.ToLower(api.HeaderIdempotencyKey)
	for _, key := range r.Header[name] {
		if _, retry := u.sent.LoadOrStore(key, true); retry {
			return nil, errors.New("a request without a key is not retried")
		}
	}
	r = r.Clone(r.Context())
	delete(r.Header, name)
	return u.RoundTripper.RoundTrip(r)
}

// TestFailedSync_OfALogRecord fails the fsync of a commit. The edit is applied, and the client gets an error
// that the outcome is unknown. The next edit must be acknowledged and durable.
func TestFailedSync_OfALogRecord(t *testing.T) {
	t.Parallel()
	l := newLossyCluster(t, 0, func(c *Cluster) *Process { return c.Replicas[0] })
	must(t, l.cluster.Masters[0].Kill()) // so that there is no other copy of the edits
	must(t, l.makeEdits(l.ctx, 20, "before"))
	originalClient := l.disableIdempotencyKeys()
	must(t, l.disk.SetFaults(failSync()))
	if err := l.makeEdits(l.ctx, 1, "failed"); crm.CodeOf(err) != crm.CodeUnsynced {
		t.Errorf("got %v, want an unsynced error", err)
	}
	_, _, err := l.client.Records().Get(l.ctx, "contact", l.contact, client.ReadOptions{})
	must(t, err)
	must(t, l.makeEdits(l.ctx, 1, "after"))
	l.cutPowerAndCheckEdits(t, l.count()+1)
	// With an idempotency key the node finds the edit, repeats the fsync, and acknowledges it.
	l.client.HTTP = originalClient
	must(t, l.disk.SetFaults(failSync()))
	must(t, l.makeEdits(l.ctx, 1, "keyed"))
	l.cutPowerAndCheckEdits(t, l.count()+1)
	must(t, l.cluster.Masters[0].Start())
	must(t, l.cluster.Masters[0].AwaitReady(l.ctx))
}

// TestFailedSync_ThenACut loses the meta page of one checkpoint, and cuts the power during the next checkpoint.
// By then, that one has overwritten pages that only the previous meta page refers to. The fsync between
// the two succeeded, so the journal must not fall back to that older meta page.
func TestFailedSync_ThenACut(t *testing.T) {
	t.Parallel()
	l := newLossyCluster(t, 0, func(c *Cluster) *Process { return c.Replicas[0] })
	must(t, l.cluster.Masters[0].Kill())
	must(t, l.makeEdits(l.ctx, 20, "before"))
	l.disableIdempotencyKeys()
	faults := failSync() // the recovery from this syncs the file, a checkpoint's data pages, and its meta page
	faults.Files = append(faults.Files, lossyfs.FileFault{Match: "journal.db", Sync: true, Skip: 2, Times: 1})
	must(t, l.disk.SetFaults(faults))
	for _, want := range []crm.Code{crm.CodeUnsynced, crm.CodeUnavailable} {
		if err := l.makeEdits(l.ctx, 1, "failed"); crm.CodeOf(err) != want {
			t.Fatalf("got %v, want %s", err, want)
		}
	}
	syncs := l.disk.Counts().FileSyncs
	must(t, l.disk.SetFaults(lossyfs.Faults{Files: []lossyfs.FileFault{{Match: "journal.db", Stall: time.Hour, Skip: 2}}}))
	acked, done := l.count(), make(chan error, 1)
	go func() { done <- l.makeEdits(l.ctx, 1, "cut") }()
	must(t, Await(l.ctx, "the recovery fsync and the next checkpoint's data pages", func() (bool, error) { return l.disk.Counts().FileSyncs >= syncs+2, nil }))
	l.cutPowerAndCheckEdits(t, acked+1)
	if err := <-done; err == nil {
		t.Error("an edit was acknowledged although its meta page was not synced")
	}
	must(t, l.cluster.Masters[0].Start())
	must(t, l.cluster.Masters[0].AwaitReady(l.ctx))
}

// cutPowerAndCheckEdits cuts the power, checks how many of the writer's edits remain in the journal and
// the audit log, and restarts the victim.
func (l *lossyCluster) cutPowerAndCheckEdits(t *testing.T, want int) {
	t.Helper()
	l.disk.PowerCut()
	must(t, l.victim.Kill())
	if journaled := countOutboxEdits(t, l.victim.Dir); journaled != want {
		t.Fatalf("the cut left %d edits in the journal, want %d", journaled, want)
	}
	if audited := countAuditedEdits(t, l.victim.Dir); audited < want {
		t.Errorf("the cut left %d edits in the audit log, want %d", audited, want)
	}
	must(t, l.disk.SetFaults(lossyfs.Faults{}))
	must(t, l.victim.Start())
	must(t, l.victim.AwaitReady(l.ctx))
}
