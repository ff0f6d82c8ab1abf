package master

import (
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// The version that this binary supports, and a synthetic next one.
const currentVersion, nextVersion = syncproto.MaxVersion, syncproto.MaxVersion + 1

// mutationOnTimeline is like mutation but also sets the timeline.
func (c *writer) mutationOnTimeline(timeline uint64, ops ...crm.Op) []byte {
	c.seq++
	c.hlc++
	raw := crm.AppendMutation(nil, &crm.Mutation{
		Timeline:    timeline,
		Node:        c.node,
		Incarnation: c.incarnation,
		Seq:         c.seq,
		Prev:        c.prevHash,
		HLC:         c.hlc,
		Actor:       "ana",
		Intent:      "test",
		Ops:         ops,
	})
	c.prevHash = crm.Chain(c.prevHash, raw)
	return raw
}

// The FSM uses the stored lineage to interpret revisions from earlier timelines.
func TestFSM_ResolvesRevisionsByLineage(t *testing.T) {
	b := newTestFSM(t)
	c := firstWriter()
	op := territoryOp("north")
	createdRev := b.mustApply(c.push(c.mutationOnTimeline(7, op)))[0].Rev
	fork := b.rev
	rename := func(timeline uint64, seen crm.Rev, name string) []byte {
		return c.mutationOnTimeline(timeline, crm.Op{Kind: crm.OpPatch, Entity: op.Entity, Record: op.Record, BaseVersion: crm.Version{Rev: seen},
			Cells: []crm.Input{{Field: crm.TerritoryName, Value: crm.TextValue(name)}}})
	}
	if err := b.begin(); err != nil {
		t.Fatal(err)
	}
	if err := b.tx.SetLineage(crm.Lineage{Timeline: 9, Forks: []crm.Fork{{Timeline: 7, Rev: fork}}}); err != nil {
		t.Fatal(err)
	}
	if d := b.mustApply(c.push(rename(7, createdRev, "renamed"))); d[0].Kind != crm.Accepted {
		t.Errorf("edit based on a revision before the fork: got %+v, want accepted", d)
	}
	for name, x := range map[string]struct {
		timeline uint64
		want     crm.OutcomeKind
	}{"earlier": {7, crm.Merged}, "unknown": {8, crm.Merged}, "none": {0, crm.Merged}, "current": {9, crm.Accepted}} {
		if d := b.mustApply(c.push(rename(x.timeline, b.rev, name))); d[0].Kind != x.want {
			t.Errorf("timeline %q: unexpected outcome for an edit based on the current revision: %+v", name, d)
		}
	}
}

// A master's own edits carry its timeline.
func TestCommitter_SetsTimeline(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		a := newCommitter(m.Master)
		if err := a.ensureAdmitted(t.Context()); err != nil {
			t.Fatal(err)
		}
		var timeline uint64
		r.read(m, func(tx *store.Tx) (err error) { timeline, err = tx.Timeline(); return err })
		write := func() *crm.Mutation {
			request := crm.Request{Actor: "boss", Intent: "test", Ops: []crm.Op{createAccount(newID(), "acme", "north")}}
			in := &commitRequest{result: make(chan commitResult, 1), request: request}
			b := gatherBatch(t, a, in)
			a.submit(t.Context(), b)
			wantCode(t, (<-in.result).err, "")
			mut, err := crm.DecodeMutation(b.submission.Mutations[0])
			if err != nil {
				t.Fatal(err)
			}
			return mut
		}
		if got := write().Timeline; got != timeline || got == 0 {
			t.Errorf("timeline %d, want %d", got, timeline)
		}
	})
}

// An edit whose base version comes from another node or timeline is treated as concurrent, as at a branch.
func TestCommitter_ClampsVersionFromAnotherTimeline(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		var timeline uint64
		r.read(m, func(tx *store.Tx) (err error) { timeline, err = tx.Timeline(); return err })
		id := newID()
		rev := r.commit(m, createAccount(id, "Fjord AS", "north"))
		rename := func(seen crm.Version, name string) crm.OutcomeKind {
			op := patch(entityAccount, id, 16, crm.TextValue(name))
			op.BaseVersion = seen
			got, err := m.Commit(t.Context(), crm.Request{Actor: "boss", Intent: "test", Ops: []crm.Op{op}})
			wantCode(t, err, "")
			return got.Outcome.Kind
		}
		if got := rename(crm.Version{Timeline: uint32(timeline), Rev: rev}, "Fjord Nord"); got != crm.Accepted {
			t.Errorf("version from this timeline: %v", got)
		}
		if got := rename(crm.Version{Timeline: uint32(timeline) + 2, Rev: rev + 100}, "Fjord Sør"); got != crm.Merged {
			t.Errorf("version from another timeline: %v", got)
		}
		if got := rename(crm.Version{Timeline: uint32(timeline), Node: 9, Rev: rev, Seq: 1 << 40}, "Fjord Vest"); got != crm.Merged {
			t.Errorf("version from another node: %v", got)
		}
	})
}

// A master that does not support the active cluster version would diverge, so it halts and refuses to
// reopen the database.
func TestFSM_HaltsAtUnsupportedClusterVersion(t *testing.T) {
	path := filepath.Join(t.TempDir(), "master.db")
	open := func(version uint16) (*FSM, error) {
		return OpenFSM(FSMConfig{Business: rule.Business{}, Path: path, Store: store.Options{NoSync: true}, MaxVersion: version})
	}
	f, err := open(currentVersion)
	if err != nil {
		t.Fatal(err)
	}
	if v := f.Apply(1, 1, mustEncode(t, ActivateEntry{uint64(currentVersion)})); v.Err != nil {
		t.Errorf("supported cluster version: %v", v.Err)
	}
	if v := f.Apply(2, 1, mustEncode(t, ActivateEntry{uint64(nextVersion)})); !errors.Is(v.Err, errHalted) {
		t.Errorf("unsupported cluster version: %+v", v)
	}
	if err := f.data.Close(); err != nil {
		t.Fatal(err)
	}
	for _, version := range []uint16{nextVersion, currentVersion} {
		f, err := open(version)
		if err == nil {
			f.Apply(2, 1, mustEncode(t, ActivateEntry{uint64(nextVersion)}))
			err = f.Close()
		}
		if want := map[uint16]crm.Code{nextVersion: "", currentVersion: syncproto.CodeVersion}[version]; crm.CodeOf(err) != want {
			t.Errorf("open as %d: %v, want code %q", version, err, want)
		}
	}
}

// The leader raises the cluster version only once every master supports it, and not while a master is
// offline.
func TestClusterVersion_WaitsForEveryMaster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		versions := map[int]uint16{1: currentVersion, 2: currentVersion, 3: currentVersion}
		r := newTestCluster(t, 3, func(n int, c *Config) { c.Volatile, c.Protocol = false, versions[n] })
		restartAt := func(n int, version uint16) {
			m := r.masters[n-1]
			if !m.dead {
				r.kill(m)
			}
			versions[n] = version
			r.start(m, n)
			r.leader()
			time.Sleep(10 * time.Second)
		}
		want := func(when string, version uint16) {
			t.Helper()
			time.Sleep(10 * time.Second)
			if got := r.leader().Status().ClusterVersion; got != version {
				t.Errorf("%s: cluster version %d, want %d", when, got, version)
			}
		}
		want("after bootstrap", currentVersion)
		restartAt(1, nextVersion)
		restartAt(2, nextVersion)
		want("one is not upgraded", currentVersion)
		r.kill(r.masters[2])
		want("one is offline", currentVersion)
		restartAt(3, nextVersion)
		want("all are upgraded", nextVersion)
	})
}

// Missing built-in entities and fields are added exactly once.
func TestBuiltins_AddsMissingEntities(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parcel := &crm.Entity{
			ID: 40, Name: "parcel", Label: "Parcel", Plural: "Parcels", Home: crm.HomeShared, Title: []string{"name"},
			Fields: []*crm.Field{{ID: 16, Name: "name", Label: "Name", Kind: crm.Text}},
		}
		builtins := func(s *crm.Schema) []crm.Request {
			if s.EntityByID(parcel.ID) != nil {
				return nil
			}
			return []crm.Request{{Actor: "cluster", Intent: "catalog.grow", Ops: crm.MetadataOps(parcel)}}
		}
		r := newTestCluster(t, 3, func(_ int, c *Config) { c.MissingBuiltins = builtins })
		hasParcel := func() (found bool) {
			time.Sleep(30 * time.Second)
			r.read(r.leader(), func(tx *store.Tx) error { found = tx.Schema().Entity("parcel") != nil; return nil })
			return found
		}
		if !hasParcel() {
			t.Error("the missing built-in entity was not added")
		}
		head := r.leader().raftNode.head()
		if hasParcel(); r.leader().raftNode.head() != head {
			t.Errorf("the masters keep writing: got revision %d, want %d", r.leader().raftNode.head(), head)
		}
	})
}
