package replica

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A branch is a replica under test. Inside a synctest bubble, synctest.Wait runs it until it is idle.
type branch struct {
	*Replica
	t    *testing.T
	dir  string
	stop func()
}

// seededReader is a repeatable source of jitter that is safe for concurrent use.
// Tests count retries, and with real randomness any limit on that count fails now and then.
type seededReader struct {
	mu     sync.Mutex
	source *rand.ChaCha8
}

func (r *seededReader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.source.Read(p)
}

// open opens a branch without running it.
func open(t *testing.T, m *scriptedMaster, dir string, edits ...func(*Config)) *branch {
	t.Helper()
	c := Config{Business: rule.Business{},
		Dir: dir, ID: ID{Cluster: "acme", Site: lisbon, Node: replicaNode}, Dial: m.dial, Masters: func() []string { return []string{"master:1"} },
		Rand: &seededReader{source: rand.NewChaCha8([32]byte{})}, Store: store.Options{GrowBytes: growBytes}}
	for _, edit := range edits {
		edit(&c)
	}
	r, err := Open(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	return &branch{Replica: r, t: t, dir: dir, stop: func() {}}
}

// start opens and runs a branch, and waits until it is idle.
func start(t *testing.T, m *scriptedMaster, dir string, edits ...func(*Config)) *branch {
	t.Helper()
	b := open(t, m, dir, edits...)
	b.run(m)
	return b
}

func (b *branch) run(m *scriptedMaster) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- b.Run(ctx) }()
	stopped := false
	b.stop = func() {
		if stopped {
			return
		}
		stopped = true
		cancel()
		if err := <-done; err != nil {
			b.t.Errorf("run: %v", err)
		}
		m.mu.Lock()
		for _, c := range m.conns {
			_ = c.Close()
		}
		m.conns = nil
		m.mu.Unlock()
		synctest.Wait()
	}
	b.t.Cleanup(b.stop)
	synctest.Wait()
}

func (b *branch) commit(ops ...crm.Op) crm.Seq {
	b.t.Helper()
	r, err := b.Commit(b.t.Context(), crm.Request{Actor: "bea", Intent: "test", Ops: ops})
	if err != nil {
		b.t.Fatal(err)
	}
	return r.Seq
}

// wantRefused asserts that an edit is refused with the given code.
func (b *branch) wantRefused(want crm.Code, ops ...crm.Op) {
	b.t.Helper()
	_, err := b.Commit(b.t.Context(), crm.Request{Actor: "bea", Intent: "test", Ops: ops})
	if got := crm.CodeOf(err); got != want {
		b.t.Fatalf("commit: %v, want %s", err, want)
	}
}

func (b *branch) read(fn func(*store.Reader)) crm.Freshness {
	b.t.Helper()
	f, err := b.Read(b.t.Context(), crm.Consistency{}, func(r *store.Reader) error { fn(r); return nil })
	if err != nil {
		b.t.Fatal(err)
	}
	return f
}

func (b *branch) record(e crm.EntityID, name string) (rec *crm.Record) {
	b.t.Helper()
	b.read(func(r *store.Reader) { rec, _ = r.Record(e, id(name)) })
	return rec
}

// field returns a field of the named account as readers see it, or "-" if the account is missing or
// deleted.
func (b *branch) field(name string, f crm.FieldID) string {
	b.t.Helper()
	rec := b.record(catalog.Account, name)
	if rec == nil || rec.Deleted {
		return "-"
	}
	return rec.Value(f).String()
}

func (b *branch) version(name string) (t crm.Version) {
	b.t.Helper()
	rec := b.record(catalog.Account, name)
	b.read(func(r *store.Reader) { t = r.Version(rec) })
	return t
}

func (b *branch) outcome(seq crm.Seq) string {
	b.t.Helper()
	o, ok, err := b.Outcome(seq)
	switch {
	case err != nil:
		b.t.Fatal(err)
	case !ok:
		return "pending"
	case o.Code != "":
		return o.Kind.String() + " " + string(o.Code)
	}
	return o.Kind.String()
}

// wantConsistent asserts that Check has no findings.
func (b *branch) wantConsistent() {
	b.t.Helper()
	findings, err := b.Check(b.t.Context())
	if err != nil {
		b.t.Fatal(err)
	}
	for _, f := range findings {
		b.t.Errorf("check: %s: %s", f.File, f.Finding)
	}
}

func (b *branch) want(got, want any) {
	b.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		b.t.Errorf("(-want +got):\n%s", diff)
	}
}

// wantSameAs asserts that the base and the master hold the same live records.
func (b *branch) wantSameAs(m *scriptedMaster) {
	b.t.Helper()
	m.view(func(want *store.Tx) {
		err := b.files.base.View(func(got *store.Tx) error {
			a, _ := grantsOf(want, lisbon)
			for _, t := range a.territories {
				w, _ := want.Digest(t)
				if g, _ := got.Digest(t); g != w {
					b.t.Errorf("territory %d differs from the master's", t)
				}
			}
			return nil
		})
		if err != nil {
			b.t.Error(err)
		}
	})
}

// copyFiles copies a node's directory as a crash would leave it.
func copyFiles(t *testing.T, from string) string {
	t.Helper()
	to := t.TempDir()
	for _, path := range storeFiles(t, from, "*.db") {
		copyFile(t, path, filepath.Join(to, filepath.Base(path)))
	}
	return to
}

// storeFiles returns the paths of the files in dir that match pattern, and of their write-ahead logs.
func storeFiles(t *testing.T, dir, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, pattern))
	logs, _ := filepath.Glob(filepath.Join(dir, pattern+".wal?"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no %s in %s: %v", pattern, dir, err)
	}
	return append(files, logs...)
}

func bubble(t *testing.T, fn func(*testing.T)) {
	t.Helper()
	synctest.Test(t, fn)
}

func TestReplica_EditRoundTrip(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("acme", text(accTerritory, "north")))
		b := start(t, m, t.TempDir())
		b.want(b.field("acme", accName), "acme")
		b.want(b.Status().Cursor, m.head())

		seen := b.version("acme")
		m.set(func() { m.holdFeed = true })
		seq := b.commit(patch(catalog.Account, "acme", seen, text(accDescription, "from lisbon")))
		b.want(b.field("acme", accDescription), "from lisbon")
		synctest.Wait()
		b.want(b.outcome(seq), "pending")
		b.want(b.Status().Outbox.Entries, 1)
		b.want(b.version("acme"), crm.Version{Timeline: 1, Node: replicaNode, Incarnation: 1, Rev: seen.Rev, Seq: seq, Shown: "-33.1"})
		b.wantConsistent()

		m.set(func() { m.holdFeed = false })
		o, err := b.Await(t.Context(), seq)
		b.want(err, nil)
		b.want(o.Kind, crm.Accepted)
		synctest.Wait()
		b.want(b.Status().Outbox.Entries, 0)
		b.want(b.field("acme", accDescription), "from lisbon")
		b.want(b.record(catalog.Account, "acme").Stamp.Rev, m.head())
		b.want(m.appliedCursors[len(m.appliedCursors)-1], m.head())
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

func TestReplica_OfflineEditsSurviveACrash(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("acme", text(accTerritory, "north")))
		b := start(t, m, t.TempDir())
		m.disconnect()
		for i := range 20 {
			b.commit(patch(catalog.Account, "acme", b.version("acme"), text(accDescription, strings.Repeat("x", i+1))))
		}
		b.commit(account("globex", text(accTerritory, "south")))
		dir := copyFiles(t, b.dir)
		b.stop()

		c := open(t, m, dir)
		c.want(c.field("acme", accDescription), strings.Repeat("x", 20))
		c.want(c.field("globex", accName), "globex")
		c.want(c.Status().Outbox.Entries, 21)
		c.wantConsistent()
		m.heal()
		c.run(m)
		c.want(c.Status().Outbox.Entries, 0)
		c.want(c.outcome(21), "accepted")
		c.wantSameAs(m)
		c.wantConsistent()
		m.view(func(tx *store.Tx) {
			rec, _ := tx.Record(catalog.Account, id("globex"))
			c.want(rec.Stamp.Node, replicaNode)
		})
	})
}

func TestReplica_CrashBetweenBaseAndJournal(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("acme", text(accTerritory, "north")))
		b := start(t, m, t.TempDir())
		m.set(func() { m.holdFeed = true })
		b.commit(patch(catalog.Account, "acme", b.version("acme"), text(accDescription, "mine")))
		journal := copyFiles(t, b.dir)
		m.set(func() { m.holdFeed = false })
		synctest.Wait()
		crashedDir := copyFiles(t, b.dir)
		b.stop()
		crashedDir = withJournal(t, crashedDir, journal)

		c := open(t, m, crashedDir)
		c.want(c.Status().Outbox.Entries, 0)
		c.want(c.field("acme", accDescription), "mine")
		c.want(c.record(catalog.Account, "acme").Stamp.Rev, m.head())
		c.wantConsistent()
	})
}

func TestCommit_RefusesWhatTheMasterWould(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newCatalogMaster(t)
		m.edit(account("acme", text(accTerritory, "north")))
		fresh := open(t, m, t.TempDir())
		fresh.wantRefused(crm.CodeUnavailable, account("too soon"))
		b := start(t, m, t.TempDir())
		before := b.Status().Seq
		b.wantRefused(crm.CodeExists, account("acme"))
		b.wantRefused(crm.CodeNotFound, patch(catalog.Account, "nobody", crm.Version{}, text(accDescription, "x")))
		b.wantRefused(crm.CodeRequired, patch(catalog.Account, "acme", b.version("acme"), crm.Input{Field: accName}))
		b.wantRefused(crm.CodeForbidden, create(crm.EntityTerritory, "t", text(crm.TerritoryCode, "x"), text(crm.TerritoryName, "x")))
		b.wantRefused(crm.CodeInvalid)
		large := text(accDescription, strings.Repeat("x", crm.MaxText))
		b.wantRefused(crm.CodeTooLarge, account("big 1", large), account("big 2", large))
		b.wantRefused(crm.CodeTooLarge, slices.Repeat([]crm.Op{patch(catalog.Account, "acme", b.version("acme"), text(accDescription, "x"))}, crm.MaxOps+1)...)
		b.want(b.Status().Seq, before)

		// Ops on records without document numbers reserve no space for them.
		b.commit(slices.Repeat([]crm.Op{patch(catalog.Account, "acme", b.version("acme"), text(accDescription, "x"))}, 600)...)
		before++

		order := create(catalog.Order, "order", crm.Input{Field: 19, Value: crm.LinkValue(id("acme"))},
			crm.Input{Field: 21, Value: crm.ChoiceValue("shipped")}, crm.Input{Field: 22, Value: crm.DateDays(20_000)})
		b.commit(order)
		orderVersion := crm.Version{Timeline: 1, Node: replicaNode, Seq: before + 1}
		move := crm.Op{Kind: crm.OpTransition, Entity: catalog.Order, Record: id("order"), BaseVersion: orderVersion,
			Cells: []crm.Input{{Field: 21, Value: crm.ChoiceValue("shipped")}, {Field: 21, Value: crm.ChoiceValue("draft")}}}
		b.wantRefused(crm.CodeTransition, move)
		b.wantConsistent()
	})
}

func TestSeries_GaplessAfterRefusals(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newCatalogMaster(t)
		m.edit(account("acme", text(accTerritory, "north")))
		m.edit(orderOp("old", "acme", text(18, "ORD-LISBON-000041")))
		addEarlierNodes(m, "porto", "faro", "braga", "evora", "beja", "lisbon-2")
		b := start(t, m, t.TempDir())
		m.disconnect()
		b.commit(orderOp("o1", "acme"))
		b.wantRefused(crm.CodeRequired, create(catalog.Order, "bad"))
		b.wantRefused(crm.CodeExists, orderOp("o1", "acme"))
		b.commit(orderOp("typed", "acme", text(18, "ORD-LISBON-000043")))
		b.commit(orderOp("o2", "acme"), orderOp("o3", "acme"))
		b.wantRefused(crm.CodeDuplicateKey, orderOp("twice", "acme", text(18, "ORD-LISBON-000044")))
		var got []string
		for _, name := range []string{"o1", "typed", "o2", "o3"} {
			got = append(got, b.record(catalog.Order, name).Value(18).Str())
		}
		b.want(got, []string{"ORD-LISBON-000042", "ORD-LISBON-000043", "ORD-LISBON-000044", "ORD-LISBON-000045"})
		b.wantConsistent()
	})
}

func orderOp(name, account string, cells ...crm.Input) crm.Op {
	accountAndDate := []crm.Input{{Field: 19, Value: crm.LinkValue(id(account))}, {Field: 22, Value: crm.DateDays(20_000)}}
	return create(catalog.Order, name, append(accountAndDate, cells...)...)
}

func TestCommit_GroupsShareOneTransaction(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		m.disconnect()
		synctest.Wait()
		before := b.files.journal.Stats().Commits
		const n = 40
		<-b.committer.queue.writerToken // take the writer token, so that the commits queue up
		errs := make(chan error, n)
		for i := range n {
			go func() {
				op := account(string(rune('a'+i%26))+strings.Repeat("a", i), text(accTerritory, "north"))
				if i%10 == 9 {
					op.Cells = nil
				}
				_, err := b.Commit(t.Context(), crm.Request{Actor: "bea", Ops: []crm.Op{op}})
				errs <- err
			}()
		}
		synctest.Wait()
		b.want(len(errs), 0)
		b.committer.queue.writerToken <- struct{}{}
		failed := 0
		for range n {
			if err := <-errs; err != nil {
				b.want(crm.CodeOf(err), crm.CodeRequired)
				failed++
			}
		}
		b.want(failed, n/10)
		b.want(b.files.journal.Stats().Commits-before, uint64(1))
		b.want(b.Status().Outbox.Entries, n-n/10)
		b.wantConsistent()
	})
}

// A request joins the group that is being validated, unless its author may have read a newer base.
func TestCommit_LateRequestJoinsGroup(t *testing.T) {
	for baseChanges, wantTransactions := range map[bool]uint64{false: 1, true: 2} {
		bubble(t, func(t *testing.T) {
			m := newScriptedMaster(t)
			b := start(t, m, t.TempDir())
			m.disconnect()
			synctest.Wait()
			before := b.files.journal.Stats().Commits
			request := func(name string) crm.Request {
				return crm.Request{Actor: "bea", Ops: []crm.Op{account(name, text(accTerritory, "north"))}}
			}
			late := make(chan error)
			sendLate := func(*store.JournalTx) (err error) {
				if baseChanges {
					err = b.files.base.Update(func(tx *store.Tx) error { return tx.SetMeta("test", []byte{1}) })
				}
				go func() {
					_, err := b.Commit(t.Context(), request("late"))
					late <- err
				}()
				synctest.Wait()
				return err
			}
			_, err := b.committer.commit(t.Context(), request("first"), sendLate)
			b.want(errors.Join(err, <-late), nil)
			b.want(b.files.journal.Stats().Commits-before, wantTransactions)
			b.wantConsistent()
		})
	}
}

func TestCommit_DiskFullAcknowledgesNothing(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		b.stop()
		if err := b.files.journal.Close(); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(b.dir, "journal.db")
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		if b.files.journal, err = store.OpenJournal(path, store.Options{MaxSize: int(info.Size())}); err != nil {
			t.Fatal(err)
		}
		last := b.Status().Seq
		for i := range 2000 {
			longDescription := text(accDescription, strings.Repeat("x", 30_000))
			op := account("full "+strconv.Itoa(i), text(accTerritory, "north"), longDescription)
			_, err = b.Commit(t.Context(), crm.Request{Actor: "bea", Ops: []crm.Op{op}})
			if err != nil {
				break
			}
			last++
		}
		b.want(crm.CodeOf(err), crm.CodeDiskFull)
		b.want(b.Status().Seq, last)
		b.want(b.read(func(*store.Reader) {}).Seq, last)
		b.wantConsistent()
	})
}

func TestCommit_WithdrawnBeforeItsTurn(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		<-b.committer.queue.writerToken
		ctx, cancel := context.WithCancel(t.Context())
		got := make(chan error)
		go func() {
			_, err := b.Commit(ctx, crm.Request{Actor: "bea", Ops: []crm.Op{account("gone", text(accTerritory, "north"))}})
			got <- err
		}()
		synctest.Wait()
		cancel()
		if err := <-got; crm.CodeOf(err) != crm.CodeUnavailable || !errors.Is(err, context.Canceled) {
			t.Errorf("error %v, want unavailable because the context was canceled", err)
		}
		b.committer.queue.writerToken <- struct{}{}
		b.commit(account("here", text(accTerritory, "north")))
		b.want(b.field("gone", accName), "-")
	})
}

func TestRebase_MastersChangeUnderPendingEdits(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		rev := m.edit(account("acme", text(accTerritory, "north"), text(accDescription, "old"), crm.Input{Field: accEmployees, Value: crm.IntegerValue(1)}))
		b := start(t, m, t.TempDir())
		m.set(func() { m.holdFeed = true })
		m.disconnect()
		b.commit(patch(catalog.Account, "acme", b.version("acme"), text(accDescription, "mine")))
		b.commit(create(catalog.Contact, "carl", contactCells("acme")...))
		m.edit(patch(catalog.Account, "acme", crm.Version{Rev: rev}, crm.Input{Field: accEmployees, Value: crm.IntegerValue(9)}, text(accTerritory, "south")))

		// Hold back the edits until the master's change has arrived.
		m.set(func() { m.down, m.busyReplies = false, 1<<20 })
		m.set(func() { m.holdFeed = false })
		time.Sleep(5 * time.Second)
		synctest.Wait()
		rec := b.record(catalog.Account, "acme")
		b.want(rec.Value(accDescription).Str(), "mine")
		b.want(rec.Value(accEmployees).Int(), int64(9))
		b.want(b.record(catalog.Contact, "carl").Territory, rec.Territory)
		b.want(rec.Territory, b.territory("south"))
		b.want(b.Status().Outbox.Entries, 2)
		b.wantConsistent()

		m.set(func() { m.busyReplies = 0 })
		time.Sleep(time.Minute)
		synctest.Wait()
		b.want(b.Status().Outbox.Entries, 0)
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

func (b *branch) territory(code string) (t crm.TerritoryID) {
	b.read(func(r *store.Reader) { t, _, _ = r.TerritoryByCode(code) })
	return t
}

func contactCells(account string) []crm.Input {
	return []crm.Input{{Field: contactLast, Value: crm.TextValue("Carlson")}, {Field: contactAccount, Value: crm.LinkValue(id(account))}}
}

var contactLast, contactAccount = contactFields()

func contactFields() (last, account crm.FieldID) {
	for _, e := range catalog.Entities() {
		if e.ID != catalog.Contact {
			continue
		}
		for _, f := range e.Fields {
			switch f.Name {
			case "last_name":
				last = f.ID
			case "account":
				account = f.ID
			}
		}
	}
	return last, account
}

func TestRebase_MergedParkedAndRejectedOutcomes(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		startMillis := m.now().UnixMilli()
		rev := m.edit(account("acme", text(accTerritory, "north"), text(accDescription, "old"), text(accLegal, "Acme Ltd")))
		m.edit(account("doomed", text(accTerritory, "north")))
		b := start(t, m, t.TempDir())
		m.disconnect()
		time.Sleep(time.Minute)
		merged := b.commit(patch(catalog.Account, "acme", b.version("acme"), text(accDescription, "mine")))
		parked := b.commit(patch(catalog.Account, "acme", b.version("acme"), text(accLegal, "Acme plc")))
		rejected := b.commit(account("twin", text(accTerritory, "north"), text(16, "KEY-1")))
		depends := b.commit(patch(catalog.Account, "twin", b.version("twin"), text(accDescription, "more")))
		editOfDeleted := b.commit(patch(catalog.Account, "doomed", b.version("doomed"), text(accDescription, "late")))

		m.editAt(startMillis+1000, patch(catalog.Account, "acme", crm.Version{Rev: rev}, text(accDescription, "theirs"), text(accLegal, "Acme Inc")))
		m.edit(account("other", text(accTerritory, "south"), text(16, "KEY-1")))
		m.edit(crm.Op{Kind: crm.OpDelete, Entity: catalog.Account, Record: id("doomed"), BaseVersion: crm.Version{Rev: m.head()}})
		m.heal()
		time.Sleep(2 * time.Minute)
		synctest.Wait()

		for seq, want := range map[crm.Seq]string{merged: "merged", parked: "parked conflict", rejected: "rejected duplicate_key",
			depends: "rejected depends_on", editOfDeleted: "parked deleted"} {
			b.want(b.outcome(seq), want)
		}
		b.want(b.field("acme", accDescription), "mine")
		b.want(b.field("acme", accLegal), "Acme Inc")
		b.want(b.field("twin", accName), "-")
		b.want(b.field("doomed", accName), "-")
		kinds := map[string]int{}
		b.read(func(r *store.Reader) {
			for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityReview)) {
				if err != nil {
					t.Error(err)
					return
				}
				kinds[rec.Value(crm.ReviewKind).Str()]++
			}
		})
		b.want(kinds, map[string]int{"conflict": 1, "parked": 2, "rejected": 2})
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

func TestRebase_PredictsRejection(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		m.set(func() { m.busyReplies = 1 << 20 })
		b.commit(account("mine", text(accTerritory, "north"), text(16, "K")))
		m.edit(account("theirs", text(accTerritory, "north"), text(16, "K")))
		synctest.Wait()
		b.want(b.field("mine", accName), "-")
		b.want(b.field("theirs", accName), "theirs")
		b.want(b.Status().Outbox.Entries, 1)
		b.wantConsistent()
		m.edit(patch(catalog.Account, "theirs", crm.Version{Rev: m.head()}, crm.Input{Field: 16}))
		synctest.Wait()
		b.want(b.field("mine", accName), "mine")
		b.wantConsistent()
	})
}

func TestPush_BusyAndGapOnlyDelay(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		m.disconnect()
		for i := range 60 {
			b.commit(account("many"+strings.Repeat("i", i), text(accTerritory, "north"), text(accDescription, strings.Repeat("x", 30_000))))
		}
		m.set(func() { m.down, m.busyReplies, m.gapReplies = false, 2, 3 })
		time.Sleep(5 * time.Minute)
		synctest.Wait()
		b.want(b.Status().Outbox.Entries, 0)
		b.want(b.Status().CommittedSeq, crm.Seq(60))
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

func TestSession_ARefusedNodeKeepsServing(t *testing.T) {
	for code, answer := range map[crm.Code]syncproto.Frame{
		crm.CodeFenced:  &syncproto.Fenced{Incarnation: 9, Reason: "old copy"},
		crm.CodeFrozen:  &syncproto.Frozen{Reason: "two disks"},
		"wrong_cluster": &syncproto.Refused{Code: "wrong_cluster", Message: "not ours"},
	} {
		t.Run(string(code), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				m := newScriptedMaster(t)
				b := start(t, m, t.TempDir())
				m.disconnect()
				m.set(func() { m.down, m.helloReply = false, answer })
				seq := b.commit(account("here", text(accTerritory, "north")))
				time.Sleep(10 * time.Minute)
				synctest.Wait()
				b.want(b.Status().Code, code)
				b.want(b.Status().Connected, false)
				b.want(b.field("here", accName), "here")
				b.want(b.outcome(seq), "pending")
				b.want(b.Ready(), nil)
				if n := len(m.hellos); n > 30 {
					t.Errorf("got %d connection attempts in ten minutes, want at most 30", n)
				}
				m.set(func() { m.helloReply = nil })
				time.Sleep(2 * time.Minute)
				synctest.Wait()
				b.want(b.outcome(seq), "accepted")
			})
		})
	}
}

func TestSession_IdleTimeoutReconnects(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.mute = true
		b := start(t, m, t.TempDir())
		b.want(b.Status().Connected, true)
		m.set(func() { m.mute = false })
		time.Sleep(32 * time.Second)
		synctest.Wait()
		b.want(b.Status().Connected, true)
		b.want(b.Ready(), nil)
		b.want(len(m.hellos), 2)
	})
}

func TestSession_BackOffGrowsAndEnds(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.down = true
		var tries atomic.Int64
		dial := m.dial
		b := start(t, m, t.TempDir(), func(c *Config) {
			c.Dial = func(ctx context.Context, addr string) (net.Conn, error) { tries.Add(1); return dial(ctx, addr) }
		})
		time.Sleep(time.Hour)
		synctest.Wait()
		if n := tries.Load(); n < 60 || n > 400 {
			t.Errorf("%d tries in an hour without a master, want about 120", n)
		}
		m.heal()
		time.Sleep(time.Minute)
		synctest.Wait()
		b.want(b.Status().Connected, true)
	})
}

func TestBootstrap_InterruptedAndResumed(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		createAccounts(m, 300)
		m.partItems, m.stopAfterParts = 20, 3
		b := open(t, m, t.TempDir())
		b.cfg.PartItems = 20
		b.run(m)
		m.disconnect()
		synctest.Wait()
		b.want(crm.CodeOf(b.Ready()), crm.CodeUnavailable)
		if b.Status().StagedRev == 0 {
			t.Fatal("nothing was kept from the interrupted bootstrap")
		}
		m.edit(crm.Op{Kind: crm.OpDelete, Entity: catalog.Account, Record: id("bulk 0"), BaseVersion: crm.Version{Rev: m.head()}})
		dir := copyFiles(t, b.dir)
		b.stop()

		c := open(t, m, dir)
		c.cfg.PartItems = 20
		staged := c.Status().StagedRev
		m.set(func() { m.down, m.stopAfterParts = false, 0 })
		c.run(m)
		c.want(m.lastHello().Staged.Upto.Rev, staged)
		c.want(m.lastHello().Bootstrap, false)
		c.want(c.Ready(), nil)
		c.want(c.field("bulk 0", accName), "-")
		c.want(c.field("bulk 299", accName), "bulk 299")
		c.wantSameAs(m)
		c.wantConsistent()
	})
}

func createAccounts(m *scriptedMaster, n int) {
	for i := 0; i < n; i += 10 {
		var ops []crm.Op
		for k := i; k < i+10; k++ {
			ops = append(ops, account("bulk "+strconv.Itoa(k), text(accTerritory, "north")))
		}
		m.edit(ops...)
	}
}

func TestBootstrap_StagesPartialCatalog(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		// Redefine the account's title field, so that its definition arrives last.
		e := func() *crm.Record {
			var found *crm.Record
			m.view(func(tx *store.Tx) {
				for rec, err := range tx.Scan(crm.EntityField) {
					if err == nil && rec.Value(crm.MetaEntity).Int() == int64(catalog.Account) && rec.Value(crm.MetaName).Str() == "name" {
						found = rec
					}
				}
			})
			return found
		}()
		createAccounts(m, 50)
		def := strings.Replace(e.Value(crm.MetaDefinition).Str(), `"label":"Name"`, `"label":"Company"`, 1)
		m.edit(crm.Op{
			Kind:        crm.OpPatch,
			Entity:      crm.EntityField,
			Record:      e.ID,
			BaseVersion: crm.Version{Rev: m.head()},
			Cells:       []crm.Input{text(crm.MetaDefinition, def)},
		})
		m.partItems = 15
		b := open(t, m, t.TempDir())
		b.cfg.PartItems = 15
		b.run(m)
		b.want(b.Ready(), nil)
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

func TestCatchUp_StagedInterruptedAndResumed(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		m.disconnect()
		before := b.Status().Cursor
		createAccounts(m, 200)
		b.cfg.PartItems = 20
		m.set(func() { m.down, m.partItems, m.stopAfterParts = false, 20, 4 })
		for range 5000 { // the node reconnects after a random delay
			time.Sleep(time.Millisecond)
			synctest.Wait()
			if b.Status().StagedRev > before {
				break
			}
		}
		m.disconnect()
		b.want(b.Status().Cursor, before)
		b.want(b.field("bulk 0", accName), "-")
		if b.Status().StagedRev <= before {
			t.Fatal("nothing was staged")
		}
		dir := copyFiles(t, b.dir)
		b.stop()

		m.set(func() { m.down, m.stopAfterParts = false, 0 })
		c := start(t, m, dir)
		if m.lastHello().Staged.Upto.Rev <= before {
			t.Error("the catch-up restarted instead of resuming")
		}
		c.want(c.Status().Cursor, m.head())
		c.want(c.field("bulk 199", accName), "bulk 199")
		c.wantSameAs(m)
		c.wantConsistent()
	})
}

// counterValue returns the sum of a counter over its labels.
func counterValue(t *testing.T, reg *prometheus.Registry, name string) (sum float64) {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == name {
			for _, m := range f.GetMetric() {
				sum += m.GetCounter().GetValue()
			}
			return sum
		}
	}
	t.Fatalf("there is no metric %s", name)
	return 0
}

func TestDigest_MismatchIsAlarmedAndRepaired(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("acme", text(accTerritory, "north")))
		reg := prometheus.NewRegistry()
		b := start(t, m, t.TempDir(), func(c *Config) { c.Metrics = NewMetrics(reg) })
		m.set(func() {
			m.corruptBatch = func(batch *syncproto.Batch) {
				for i := range batch.Items {
					if it := &batch.Items[i]; it.ID == id("acme") && it.Partial {
						rec, _ := crm.DecodeRecord(it.Entity, it.ID, it.Body)
						rec.Cells[0].Value = crm.TextValue("damaged on the way")
						it.Body = crm.AppendRecord(nil, rec)
					}
				}
			}
		})
		hello := m.lastHello()
		m.edit(patch(catalog.Account, "acme", crm.Version{Rev: m.head()}, text(accDescription, "correct")))
		synctest.Wait()
		b.want(m.lastHello() == hello, true) // repaired within the session
		b.want(b.field("acme", accDescription), "correct")
		b.want(len(b.Status().Diverged), 0)
		b.wantSameAs(m)
		b.wantConsistent()
		b.want(counterValue(t, reg, "tradepost_state_hash_mismatch_total") > 0, true)
	})
}

// A drain waits for the verified revision, so it must not stay behind after an edit in another territory.
func TestDigest_VerifiedAfterEditElsewhere(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(create(crm.EntityTerritory, "territory east", text(crm.TerritoryCode, "east"), text(crm.TerritoryName, "East")))
		b := start(t, m, t.TempDir())
		m.set(func() { m.corruptBatch = func(batch *syncproto.Batch) { batch.Digests = nil } })
		m.edit(account("acme", text(accTerritory, "east")))
		synctest.Wait()
		verified := m.head()
		b.want(b.Status().VerifiedRev, verified)

		// Records that arrive without a digest stay unverified, also after a later empty batch.
		m.edit(account("globex", text(accTerritory, "north")))
		synctest.Wait()
		m.edit(account("initech", text(accTerritory, "east")))
		synctest.Wait()
		b.want(b.Status().Cursor, m.head())
		b.want(b.Status().VerifiedRev, verified)
	})
}

func TestPurge_LostGrantLeavesNoByte(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("kept", text(accTerritory, "north")))
		for i := range 30 {
			m.edit(account("secret "+strconv.Itoa(i), text(accTerritory, "south"), text(accDescription, "CANARY-"+strconv.Itoa(i))))
		}
		b := start(t, m, t.TempDir())
		b.commit(patch(catalog.Account, "secret 1", b.version("secret 1"), text(accDescription, "CANARY-edited")))
		synctest.Wait()
		m.set(func() { m.busyReplies = 1 << 20 })
		b.commit(patch(catalog.Account, "secret 2", b.version("secret 2"), text(accDescription, "TYPED-in vain")))
		if !filesContain(t, b.dir, "CANARY") {
			t.Fatal("the canary is not in the files before the purge")
		}
		rev := m.edit(crm.Op{Kind: crm.OpSetRemove, Entity: crm.EntitySite, Record: id("site lisbon"), BaseVersion: crm.Version{Rev: m.head()},
			Cells: []crm.Input{{Field: crm.SiteTerritories, Value: crm.ChoicesValue("south")}}})
		synctest.Wait()
		b.want(b.field("secret 1", accName), "-")
		b.want(b.field("kept", accName), "kept")
		m.set(func() { m.busyReplies = 0 })
		time.Sleep(10 * time.Minute)
		synctest.Wait()
		b.want(b.outcome(2), "rejected territory")
		// The rejected values remain only in the review queue of the lost territory.
		if matchingFilesContain(t, b.dir, "journal.db", "TYPED") {
			t.Error("the rejected edit is still in the journal")
		}
		if filesContain(t, b.dir, "CANARY") {
			t.Error("purged bytes are still in the files")
		}
		var receipts []int64
		m.view(func(tx *store.Tx) {
			for rec, err := range tx.Scan(crm.EntityPurge) {
				if err != nil {
					t.Error(err)
					return
				}
				for _, f := range []crm.FieldID{crm.PurgeRev, crm.PurgeCount, crm.PurgeRemaining, crm.PurgeNode} {
					receipts = append(receipts, rec.Value(f).Int())
				}
				b.want(rec.Value(crm.PurgeTerritory).Str(), "south")
			}
		})
		b.want(receipts, []int64{int64(rev), 30, 0, int64(replicaNode)})
		b.wantSameAs(m)
		b.wantConsistent()

		// When the territory is granted again, it is resent in full.
		m.edit(crm.Op{Kind: crm.OpSetAdd, Entity: crm.EntitySite, Record: id("site lisbon"), BaseVersion: crm.Version{Rev: m.head()},
			Cells: []crm.Input{{Field: crm.SiteTerritories, Value: crm.ChoicesValue("south")}}})
		synctest.Wait()
		b.want(b.field("secret 1", accDescription), "CANARY-edited")
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

// The message of an outcome names its record, so it is kept only as long as the review item is.
func TestPurge_ClearsOutcomeMessages(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("CANARY ltd", text(accTerritory, "south")))
		m.edit(account("plain ltd", text(accTerritory, "north")))
		b := start(t, m, t.TempDir())
		revokedVersion, grantedVersion := b.version("CANARY ltd"), b.version("plain ltd")
		for _, name := range []string{"CANARY ltd", "plain ltd"} {
			m.edit(patch(catalog.Account, name, crm.Version{Rev: m.head()}, text(accDescription, "changed")))
		}
		synctest.Wait()
		b.commit(crm.Op{Kind: crm.OpDelete, Entity: catalog.Account, Record: id("CANARY ltd"), BaseVersion: revokedVersion})
		b.commit(crm.Op{Kind: crm.OpDelete, Entity: catalog.Account, Record: id("plain ltd"), BaseVersion: grantedVersion})
		synctest.Wait()
		m.edit(crm.Op{Kind: crm.OpSetRemove, Entity: crm.EntitySite, Record: id("site lisbon"), BaseVersion: crm.Version{Rev: m.head()},
			Cells: []crm.Input{{Field: crm.SiteTerritories, Value: crm.ChoicesValue("south")}}})
		time.Sleep(10 * time.Minute)
		synctest.Wait()
		if filesContain(t, b.dir, "CANARY") {
			t.Error("the name of a purged record is still in the files")
		}
		for seq, wantText := range map[crm.Seq]string{1: "", 2: "plain ltd"} {
			o, decided, err := b.Outcome(seq)
			if err != nil || !decided || o.Kind != crm.Parked || !strings.Contains(o.Message, wantText) || wantText == "" && o.Message != "" {
				t.Errorf("edit %d: %+v, %v, %v; want it parked, with %q in the message", seq, o, decided, err, wantText)
			}
		}
		b.wantConsistent()
	})
}

// filesContain reports whether s occurs anywhere in the node's files.
func filesContain(t *testing.T, dir, s string) bool {
	t.Helper()
	return matchingFilesContain(t, dir, "*.db", s)
}

func matchingFilesContain(t *testing.T, dir, pattern, s string) bool {
	t.Helper()
	for _, path := range storeFiles(t, dir, pattern) {
		raw, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(raw, []byte(s)) {
			return true
		}
	}
	return false
}

func TestPurge_MovedRecordIsCompactedAway(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(create(crm.EntityTerritory, "territory east", text(crm.TerritoryCode, "east"), text(crm.TerritoryName, "East")))
		m.edit(account("mover", text(accTerritory, "north"), text(accDescription, "CANARY-moved")))
		m.edit(account("stays", text(accTerritory, "north")))
		b := start(t, m, t.TempDir())
		m.edit(patch(catalog.Account, "mover", crm.Version{Rev: m.head()}, text(accTerritory, "east")))
		synctest.Wait()
		b.want(b.field("mover", accName), "-")
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		if filesContain(t, b.dir, "CANARY") {
			t.Error("the moved record is still in the files")
		}
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

// A record moves away while the branch is offline, and its territory is revoked and granted again. No item
// reports the move, but the record must still be purged.
func TestPurge_RecordMissingFromAWholeTerritory(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(create(crm.EntityTerritory, "territory east", text(crm.TerritoryCode, "east"), text(crm.TerritoryName, "East")))
		m.edit(account("mover", text(accTerritory, "north"), text(accDescription, "CANARY-moved")))
		m.edit(account("stays", text(accTerritory, "north")))
		b := start(t, m, t.TempDir())
		m.set(func() { m.down = true })
		m.disconnect()
		m.edit(patch(catalog.Account, "mover", crm.Version{Rev: m.head()}, text(accTerritory, "east")))
		for _, kind := range []crm.OpKind{crm.OpSetRemove, crm.OpSetAdd} {
			m.edit(crm.Op{Kind: kind, Entity: crm.EntitySite, Record: id("site lisbon"), BaseVersion: crm.Version{Rev: m.head()},
				Cells: []crm.Input{{Field: crm.SiteTerritories, Value: crm.ChoicesValue("north")}}})
		}
		m.heal()
		time.Sleep(4 * time.Minute)
		synctest.Wait()
		b.want(b.field("mover", accName), "-")
		b.want(b.field("stays", accName), "stays")
		if filesContain(t, b.dir, "CANARY") {
			t.Error("the moved record is still in the files")
		}
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

func TestRollback_NewEditsAreRenumbered(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		old := rolledBackDir(t, m)

		m.disconnect()
		c := open(t, m, old)
		seq := c.commit(account("new", text(accTerritory, "north")))
		c.commit(patch(catalog.Account, "new", crm.Version{Timeline: 1, Node: replicaNode, Seq: seq}, text(accDescription, "after")))
		c.want(seq, crm.Seq(2))
		m.heal()
		c.run(m)
		c.want(c.field("four", accName), "four")
		c.want(c.field("new", accDescription), "after")
		c.want(c.outcome(seq), "accepted")
		c.want(c.Status().Seq, crm.Seq(6))
		c.want(m.states[replicaNode].Incarnation, crm.Incarnation(2))
		m.view(func(tx *store.Tx) {
			rec, _ := tx.Record(catalog.Account, id("new"))
			c.want(rec.Stamp.Seq, crm.Seq(6))
		})
		c.wantSameAs(m)
		c.wantConsistent()
	})
}

func TestRollback_JournalOlderThanBase(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		old := copyFiles(t, b.dir)
		b.commit(account("one", text(accTerritory, "north")))
		synctest.Wait()
		mixed := copyFiles(t, b.dir)
		b.stop()
		mixed = withJournal(t, mixed, old)

		m.disconnect()
		c := open(t, m, mixed)
		c.want(c.field("one", accName), "one")
		c.wantRefused(crm.CodeUnavailable, account("unchained", text(accTerritory, "north")))
		m.heal()
		c.run(m)
		seq := c.commit(account("chained", text(accTerritory, "north")))
		synctest.Wait()
		c.want(seq, crm.Seq(2))
		c.want(c.outcome(seq), "accepted")
		c.want(m.states[replicaNode].Incarnation, crm.Incarnation(3)) // renumbering starts a new incarnation
		c.wantSameAs(m)
		c.wantConsistent()
	})
}

func TestRollback_ForkIsFrozen(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		b.commit(account("one", text(accTerritory, "north")))
		synctest.Wait()
		old := copyFiles(t, b.dir)
		b.commit(account("two", text(accTerritory, "north")))
		synctest.Wait()
		b.stop()

		c := open(t, m, old)
		c.commit(account("fork 1", text(accTerritory, "north")))
		c.commit(account("fork 2", text(accTerritory, "north")))
		c.run(m)
		c.want(c.Status().Code, crm.CodeFrozen)
		c.want(c.field("fork 2", accName), "fork 2")
		c.want(c.Status().Outbox.Entries, 2)
	})
}

func TestTimeline_RestoredMastersGetTheLostEditsBack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("acme", text(accTerritory, "north")))
		b := start(t, m, t.TempDir())
		b.commit(account("before", text(accTerritory, "north")))
		synctest.Wait()
		backup := filepath.Join(t.TempDir(), "backup.db")
		raw, err := os.ReadFile(m.db.Path())
		if err == nil {
			err = os.WriteFile(backup, raw, 0o600)
		}
		b.want(err, nil)
		state := *m.states[replicaNode]
		b.commit(account("after", text(accTerritory, "north")))
		synctest.Wait()
		m.disconnect()
		synctest.Wait()
		b.want(m.db.Replace(backup), nil)
		m.set(func() { m.states[replicaNode], m.timeline, m.down, m.busyReplies = &state, 2, false, 1<<20 })
		time.Sleep(10 * time.Minute) // the tail is scanned meanwhile
		m.set(func() { m.busyReplies = 0 })
		time.Sleep(10 * time.Second)
		synctest.Wait()
		b.want(b.Status().Timeline, uint64(2))
		b.want(b.field("after", accName), "after")
		b.want(b.field("before", accName), "before")
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

// If a record moves out while the node has no base, its edits are still purged from the tail after the
// bootstrap.
func TestPurge_ScansTailAfterBootstrap(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(create(crm.EntityTerritory, "territory east", text(crm.TerritoryCode, "east"), text(crm.TerritoryName, "East")))
		m.edit(account("mover", text(accTerritory, "north")))
		m.edit(account("stays", text(accTerritory, "north")))
		b := start(t, m, t.TempDir())
		b.commit(patch(catalog.Account, "mover", b.version("mover"), text(accDescription, "CANARY-moved")))
		retained := b.commit(patch(catalog.Account, "stays", b.version("stays"), text(accDescription, "kept")))
		synctest.Wait()
		b.stop()
		dir := copyFiles(t, b.dir)
		m.edit(patch(catalog.Account, "mover", crm.Version{Rev: m.head()}, text(accTerritory, "east")))
		b.want(os.Remove(filepath.Join(dir, "base.db")), nil)
		c := start(t, m, dir)
		time.Sleep(4 * time.Minute)
		synctest.Wait()
		c.want(c.field("mover", accName), "-")
		if filesContain(t, c.dir, "CANARY") {
			t.Error("an edit of the record that moved is still in the journal")
		}
		if e := tailEntry(t, c, retained); e.Seq != retained {
			t.Error("an edit of the remaining record was dropped from the journal")
		}
		c.wantSameAs(m)
		c.wantConsistent()
	})
}

// A record created here may move out before its creation is confirmed. The base never had it, so nothing
// is removed there, but the edit that created it must still be purged.
func TestPurge_RecordMovedBeforeConfirmation(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(create(crm.EntityTerritory, "territory east", text(crm.TerritoryCode, "east"), text(crm.TerritoryName, "East")))
		b := start(t, m, t.TempDir())
		m.set(func() { m.holdFeed = true })
		removed := b.commit(account("mover", text(accTerritory, "north"), text(accDescription, "CANARY-moved")))
		retained := b.commit(account("stays", text(accTerritory, "north")))
		synctest.Wait()
		m.edit(patch(catalog.Account, "mover", crm.Version{Rev: m.head()}, text(accTerritory, "east")))
		m.set(func() { m.holdFeed = false })
		time.Sleep(4 * time.Minute)
		synctest.Wait()
		b.want(b.field("mover", accName), "-")
		if filesContain(t, b.dir, "CANARY") {
			t.Error("the edit that made the record is still in the journal")
		}
		b.want(tailEntry(t, b, removed).Redacted, true)
		b.want(tailEntry(t, b, retained).Redacted, false)
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

// tailEntry returns the journal entry with the given Seq.
func tailEntry(t *testing.T, b *branch, seq crm.Seq) (e store.Entry) {
	t.Helper()
	journal, _ := b.Files()
	if err := journal.View(func(j *store.JournalTx) (err error) { e, _, err = j.Entry(seq); return err }); err != nil {
		t.Fatal(err)
	}
	return e
}

func TestRead_Levels(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		timedRead := func(d time.Duration, consistency crm.Consistency) (crm.Code, time.Duration) {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			defer cancel()
			began := time.Now()
			_, err := b.Read(ctx, consistency, func(*store.Reader) error { return nil })
			return crm.CodeOf(err), time.Since(began)
		}
		head := m.head()
		expect := func(d time.Duration, consistency crm.Consistency, code crm.Code, took time.Duration) {
			t.Helper()
			gotCode, gotTook := timedRead(d, consistency)
			b.want(gotCode, code)
			b.want(gotTook, took)
		}
		session := func(token crm.SessionToken) crm.Consistency {
			return crm.Consistency{Level: crm.Session, Session: token}
		}
		expect(time.Second, session(crm.SessionToken{Timeline: 1, Rev: head}), "", 0)
		expect(time.Second, session(crm.SessionToken{Timeline: 1, Rev: head + 1}), crm.CodeStale, time.Second)
		expect(time.Second, session(crm.SessionToken{Timeline: 2, Rev: 1}), crm.CodeStale, 0)
		expect(time.Second, session(crm.SessionToken{Timeline: 1, Rev: 1, Node: replicaNode, Seq: 99}), crm.CodeStale, 0)
		expect(time.Second, crm.Consistency{Level: crm.Bounded, MaxStale: time.Second}, "", 0)
		expect(time.Second, crm.Consistency{Level: crm.Leader}, "", 0)
		expect(time.Second, crm.Consistency{Level: "soon"}, crm.CodeInvalid, 0)

		go func() {
			time.Sleep(300 * time.Millisecond)
			m.edit(account("acme", text(accTerritory, "north")))
		}()
		expect(time.Second, session(crm.SessionToken{Timeline: 1, Rev: head + 1}), "", 300*time.Millisecond)

		time.Sleep(3 * time.Second) // the last known head is now too old, so the bounded read must send a heartbeat
		expect(time.Second, crm.Consistency{Level: crm.Bounded, MaxStale: time.Second}, "", 0)

		m.set(func() { m.holdFeed = true })
		m.edit(account("late", text(accTerritory, "north")))
		expect(time.Second, crm.Consistency{Level: crm.Leader}, crm.CodeStale, time.Second)
		m.set(func() { m.holdFeed = false })
		synctest.Wait()
		expect(time.Second, crm.Consistency{Level: crm.Leader}, "", 0)

		m.disconnect()
		synctest.Wait()
		time.Sleep(2 * time.Second)
		expect(time.Second, crm.Consistency{Level: crm.Bounded, MaxStale: time.Hour}, "", 0)
		expect(time.Second, crm.Consistency{Level: crm.Bounded, MaxStale: time.Second}, crm.CodeStale, time.Second)
		expect(time.Second, crm.Consistency{Level: crm.Leader}, crm.CodeStale, time.Second)
		expect(time.Second, crm.Consistency{Level: crm.Local}, "", 0)
		f := b.read(func(*store.Reader) {})
		b.want(f.Connected, false)
	})
}

func TestSubscribe_SlowReaderIsDisconnected(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		ctx, cancel := context.WithCancel(t.Context())
		quick, slow := b.Subscribe(ctx), b.Subscribe(ctx)
		b.commit(account("one", text(accTerritory, "north")))
		synctest.Wait()
		pending, decided := <-quick, <-quick
		b.want(pending, crm.Change{Entity: catalog.Account, Record: id("one"), Rev: crm.Pending})
		b.want(decided, crm.Change{Entity: catalog.Account, Record: id("one"), Rev: m.head()})
		n := 2
		for i := 0; n < 2*store.MaxUnreadChanges; i++ {
			var ops []crm.Op
			for k := range 100 {
				ops = append(ops, account("sub "+strconv.Itoa(100*i+k), text(accTerritory, "north")))
			}
			m.edit(ops...)
			synctest.Wait()
			for range 100 {
				if _, ok := <-quick; !ok {
					t.Fatal("the quick subscriber was disconnected")
				}
				n++
			}
		}
		got := 0
		for range slow {
			got++
		}
		if got > store.MaxUnreadChanges {
			t.Errorf("got %d buffered changes, want at most store.MaxUnread", got)
		}
		cancel()
		synctest.Wait()
		if _, ok := <-quick; ok {
			t.Error("the channel is open after its context ended")
		}
	})
}

func TestOpen_CorruptFiles(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		m.disconnect()
		b.commit(account("precious", text(accTerritory, "north")))
		dir := copyFiles(t, b.dir)
		b.stop()
		m.heal()

		if err := os.WriteFile(filepath.Join(dir, "base.db"), []byte("garbage"), 0o600); err != nil {
			t.Fatal(err)
		}
		c := start(t, m, dir)
		c.want(c.Ready(), nil)
		c.want(c.field("precious", accName), "precious")
		c.want(c.outcome(1), "accepted")
		c.wantConsistent()
		broken := copyFiles(t, c.dir)
		if err := os.WriteFile(filepath.Join(broken, "journal.db"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := Open(c.cfg.withDir(broken))
		c.want(crm.CodeOf(err), crm.CodeCorrupt)
		lost := copyFiles(t, c.dir)
		if err := os.Remove(filepath.Join(lost, "journal.db")); err != nil {
			t.Fatal(err)
		}
		_, err = Open(c.cfg.withDir(lost))
		c.want(crm.CodeOf(err), crm.CodeCorrupt)
		other := c.cfg.withDir(copyFiles(t, b.dir))
		other.ID.Node = 8
		_, err = Open(other)
		c.want(crm.CodeOf(err), crm.CodeFormat)
	})
}

func (c Config) withDir(dir string) Config { c.Dir = dir; return c }
