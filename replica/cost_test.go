package replica

import (
	"crypto/rand"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/store"
)

// logCall returns a request that creates a typical activity for the account.
func logCall(account string) crm.Request {
	record := crm.NewRecordID(time.Now(), rand.Reader)
	op := crm.Op{Kind: crm.OpCreate, Entity: catalog.Activity, Record: record, Cells: []crm.Input{
		{Field: 18, Value: crm.ChoiceValue("call")}, text(19, "quarterly renewal pricing question"),
		text(20, "customer asked for renewal pricing and a delivery date, follow up on site visit next week, legal review still waiting"),
		{Field: 21, Value: crm.InstantMillis(1_769_853_600_000)}, {Field: 22, Value: crm.LinkValue(id(account))},
	}}
	return crm.Request{Actor: "bea", Intent: "activity.create", Ops: []crm.Op{op}}
}

// BenchmarkCommitActivity measures the CPU time of a typical edit, including checkpoints.
func BenchmarkCommitActivity(b *testing.B) {
	r := benchReplica(b, false)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := r.Commit(b.Context(), logCall("acme")); err != nil {
			b.Fatal(err)
		}
	}
}

// openModel opens a model whose branch has n pending edits of the first account.
func openModel(t *testing.T, n int) *model {
	t.Helper()
	x := newModelFiles(t).open(t, t)
	t.Cleanup(func() { x.close() })
	for range n {
		if _, err := x.r.Commit(t.Context(), logCall("account 0")); err != nil {
			t.Fatal(err)
		}
	}
	return x
}

func (x *model) reopenJournal(o store.Options) {
	err := x.r.files.journal.Close()
	if err == nil {
		x.r.files.journal, err = store.OpenJournal(x.r.files.journal.Path(), o)
	}
	if err != nil {
		x.Fatal(err)
	}
}

func TestCost_OfAnEdit(t *testing.T) {
	x := openModel(t, 1)
	var commits []store.CommitStats
	syncs := 0
	x.reopenJournal(store.Options{
		OnCommit: func(s store.CommitStats) { commits = append(commits, s) },
		Disk:     &store.Disk{Sync: func(string) error { syncs++; return nil }},
	})
	commit := func() {
		if _, err := x.r.Commit(t.Context(), logCall("account 0")); err != nil {
			t.Fatal(err)
		}
	}
	commit()
	commits, syncs = nil, 0
	allocs := testing.AllocsPerRun(99, commit)
	last := commits[len(commits)-1]
	t.Logf("%d syncs, %d log bytes, %.0f allocations", syncs, last.LogBytes, allocs)
	if syncs != 100 || len(commits) != 100 || last.Pages != 0 || last.LogBytes > 3000 || allocs > 450 {
		t.Errorf("100 edits took %d syncs and %d commits, each with %d pages, %d log bytes and %.0f allocations",
			syncs, len(commits), last.Pages, last.LogBytes, allocs)
	}
}

func TestCost_OfAStartWithPendingEdits(t *testing.T) {
	x := openModel(t, 10)
	if err := x.r.Close(); err != nil {
		t.Fatal(err)
	}
	x.reopen()
	if n := x.r.files.journal.Stats().Commits; n != 0 || x.r.Status().Outbox.Entries != 10 {
		t.Errorf("the start took %d journal transactions and found %d edits", n, x.r.Status().Outbox.Entries)
	}
}

func TestCost_ARebaseYieldsToLocalEdits(t *testing.T) {
	const edits = 20
	x := openModel(t, edits)
	x.push(t, edits)
	before := x.r.files.journal.Stats().Commits
	if err := (&pull{applier: x.r.applier}).handleBatch(x.feed.next()); err != nil {
		t.Fatal(err)
	}
	if n := x.r.files.journal.Stats().Commits - before; n < edits/uint64(x.r.cfg.SliceSize) || x.r.Status().Outbox.Entries != 0 {
		t.Errorf("%d transactions left %d edits", n, x.r.Status().Outbox.Entries)
	}
	x.wantSameAsFullRebase(t)
}

// The batch that ends a backlog does little more than move the edits to the tail.
func TestCost_OfConfirmingABacklog(t *testing.T) {
	const decided, pending = 150, 1
	for name, edit := range map[string]func(x *model, i int) crm.Op{
		"many records": func(*model, int) crm.Op { return logCall("account 0").Ops[0] },
		"one record": func(x *model, i int) crm.Op {
			seen := x.version(catalog.Account, id("account 0"))
			return patch(catalog.Account, "account 0", seen, text(accDescription, fmt.Sprint("draft ", i)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			x := openModel(t, 0)
			x.r.cfg.SliceSize = 32
			for i := range decided + pending {
				if _, err := x.r.Commit(t.Context(), crm.Request{Actor: "bea", Intent: "test", Ops: []crm.Op{edit(x, i)}}); err != nil {
					t.Fatal(err)
				}
			}
			x.push(t, decided)
			extraBytes := -int(x.r.Status().Outbox.Bytes)
			x.reopenJournal(store.Options{OnCommit: func(s store.CommitStats) { extraBytes += int(s.LogBytes) }})
			if err := (&pull{applier: x.r.applier}).handleBatch(x.feed.next()); err != nil {
				t.Fatal(err)
			}
			left := x.r.Status().Outbox.Entries
			t.Logf("%d log bytes for each edit besides the edit itself; %d edits left", extraBytes/decided, left)
			if extraBytes <= 0 || extraBytes > 150*decided || left != pending {
				t.Errorf("want at most 150 bytes, and %d edits", pending)
			}
			x.wantSameAsFullRebase(t)
		})
	}
}

// BenchmarkCommitActivityGroup is like BenchmarkCommitActivity with 64 clients, whose edits share transactions.
func BenchmarkCommitActivityGroup(b *testing.B) {
	r := benchReplica(b, false)
	b.ReportAllocs()
	b.SetParallelism(max(1, 64/runtime.GOMAXPROCS(0)))
	b.ResetTimer()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			if _, err := r.Commit(b.Context(), logCall("acme")); err != nil {
				b.Error(err)
				return
			}
		}
	})
}

// countingBusiness counts the decisions that a replica makes.
type countingBusiness struct {
	decide.Business
	decisions *int
}

func (b countingBusiness) Derive(d *decide.Draft) error {
	*b.decisions++
	return b.Business.Derive(d)
}

// However many steps a rebase has, it decides each pending edit only a few times.
func TestCost_OfARebaseIsLinear(t *testing.T) {
	const records, rounds = 60, 6
	forAccounts := func(op func(name string) crm.Op) (ops []crm.Op) {
		for i := range records {
			ops = append(ops, op(fmt.Sprint("customer ", i)))
		}
		return ops
	}
	describe := func(value string) []crm.Op {
		return forAccounts(func(name string) crm.Op {
			return patch(catalog.Account, name, crm.Version{}, text(accDescription, value))
		})
	}
	var updates, imports [][]crm.Op
	for i := range rounds {
		updates = append(updates, describe(fmt.Sprint("draft ", i)))
		imports = append(imports, forAccounts(func(name string) crm.Op { return logCall(name).Ops[0] }))
	}
	singly := func(ops []crm.Op) [][]crm.Op { return slices.Collect(slices.Chunk(ops, 1)) }
	for name, c := range map[string]struct {
		edits   [][]crm.Op
		decided int
	}{
		"mass updates":                 {edits: updates},
		"partly decided mass updates":  {edits: updates, decided: 2},
		"imports":                      {edits: imports},
		"imports after decided edits":  {edits: slices.Concat(singly(updates[0]), imports), decided: records},
		"edits after one mass update":  {edits: slices.Concat(updates[:1], singly(updates[1]))},
		"mass updates after new calls": {edits: slices.Concat(singly(imports[0]), updates)},
	} {
		t.Run(name, func(t *testing.T) {
			x := openModel(t, 0)
			receive := func() {
				if err := (&pull{applier: x.r.applier}).handleBatch(x.feed.next()); err != nil {
					t.Fatal(err)
				}
			}
			x.m.edit(forAccounts(func(name string) crm.Op { return account(name, text(accTerritory, "north")) })...)
			receive()
			for _, ops := range c.edits {
				if _, err := x.r.Commit(t.Context(), crm.Request{Actor: "bea", Intent: "test", Ops: ops}); err != nil {
					t.Fatal(err)
				}
			}
			x.m.editAt(x.tick().UnixMilli(), describe("reviewed")...)
			if c.decided > 0 {
				x.push(t, c.decided)
			}
			decisions, pending := 0, len(c.edits)-c.decided
			x.r.cfg.Business = countingBusiness{x.r.cfg.Business, &decisions}
			receive()
			t.Logf("%d decisions for %d pending edits", decisions, pending)
			if decisions < pending || decisions > 4*pending {
				t.Error("want 1 to 4 for each")
			}
			x.wantSameAsFullRebase(t)
		})
	}
}

// A user's edit reads permissions and linked records by value. That must not make it depend on every change.
func TestCost_ARebaseSkipsUnrelatedEditsOfUsers(t *testing.T) {
	x, decisions := openModel(t, 0), 0
	for i := range 5 {
		for _, op := range []crm.Op{logCall("account 0").Ops[0], makeOp(fmt.Sprint("opportunity ", i+1), "account 0", "")} {
			if _, err := x.r.Commit(t.Context(), crm.Request{Actor: modelUser, Intent: "test", Ops: []crm.Op{op}}); err != nil {
				t.Fatal(err)
			}
		}
	}
	x.r.cfg.Business = countingBusiness{x.r.cfg.Business, &decisions}
	wantDecisions := func(want int, change crm.Op) {
		t.Helper()
		x.m.editAt(x.tick().UnixMilli(), change)
		decisions = 0
		if err := (&pull{applier: x.r.applier}).handleBatch(x.feed.next()); err != nil || decisions != want {
			t.Errorf("got %d decisions and error %v, want %d", decisions, err, want)
		}
		x.wantSameAsFullRebase(t)
	}
	wantDecisions(0, logCall("account 1").Ops[0])
	x.push(t, 1)
	wantDecisions(0, makeOp("opportunity 9", "account 1", ""))
	wantDecisions(9, patch(catalog.User, modelUser, crm.Version{Timeline: 1, Rev: x.m.head()}, text(19, "Ana Silva")))
}

func TestCost_OfAFeedBatch(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m, synced := newScriptedMaster(t), make(chan string, 1000)
		b := start(t, m, t.TempDir(), func(c *Config) {
			c.Store.Disk = &store.Disk{Sync: func(path string) error { synced <- path; return nil }}
		})
		for i := range 5 {
			m.edit(account(fmt.Sprint("account ", i), text(accTerritory, "north")))
			synctest.Wait()
			syncs := map[string]int{}
			for len(synced) > 0 {
				syncs[<-synced]++
			}
			if path := b.files.base.Path(); i > 0 { // the first batch starts the log
				b.want([]int{syncs[path], syncs[store.LogPaths(path)[0]]}, []int{0, 1})
			}
		}
		b.wantSameAs(m)
	})
}

// The log would hold a deletion for every row of the territory, and readers would have to sort them in memory.
func TestCost_ARevocationBypassesTheLog(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m, synced := newScriptedMaster(t), make(chan string, 1000)
		b := start(t, m, t.TempDir(), func(c *Config) {
			c.Store.Disk = &store.Disk{Sync: func(path string) error {
				if strings.Contains(path, "base.db") {
					synced <- path
				}
				return nil
			}}
		})
		synctest.Wait()
		m.edit(account("account", text(accTerritory, "south")))
		synctest.Wait()
		for len(synced) > 0 {
			<-synced
		}
		m.edit(crm.Op{Kind: crm.OpSetRemove, Entity: crm.EntitySite, Record: id("site lisbon"), BaseVersion: crm.Version{Rev: m.head()},
			Cells: []crm.Input{{Field: crm.SiteTerritories, Value: crm.ChoicesValue("south")}}})
		synctest.Wait()
		b.want(<-synced, b.files.base.Path())
	})
}
