package master

import (
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// The version that this program supports, and a synthetic next one.
const current, next = syncproto.MaxVersion, syncproto.MaxVersion + 1

// named is mutation with a Timeline.
func (c *writer) named(timeline uint64, ops ...crm.Op) []byte {
	c.seq++
	c.hlc++
	raw := crm.AppendMutation(nil, &crm.Mutation{Timeline: timeline, Node: c.node, Incarnation: c.inc, Seq: c.seq, Prev: c.prev, HLC: c.hlc, Actor: "ana", Intent: "test", Ops: ops})
	c.prev = crm.Chain(c.prev, raw)
	return raw
}

// The file tells what a Rev of an earlier timeline means, and the FSM judges by it.
func TestFSM_JudgesByTheLineage(t *testing.T) {
	b := newBench(t)
	c := first()
	op := territoryOp("north")
	made := b.must(c.push(c.named(7, op)))[0].Rev
	fork := b.rev
	rename := func(timeline uint64, seen crm.Rev, name string) []byte {
		return c.named(timeline, crm.Op{Kind: crm.OpPatch, Entity: op.Entity, Record: op.Record, Seen: crm.Token{Rev: seen},
			Cells: []crm.Input{{Field: crm.TerritoryName, Value: crm.TextValue(name)}}})
	}
	if err := b.begin(); err != nil {
		t.Fatal(err)
	}
	if err := b.tx.SetLineage(crm.Lineage{Timeline: 9, Forks: []crm.Fork{{Timeline: 7, Rev: fork}}}); err != nil {
		t.Fatal(err)
	}
	if d := b.must(c.push(rename(7, made, "of the backup"))); d[0].Kind != crm.Accepted {
		t.Errorf("seen before the fork: %+v", d)
	}
	for name, x := range map[string]struct {
		timeline uint64
		want     crm.OutcomeKind
	}{"the earlier one": {7, crm.Merged}, "an unknown one": {8, crm.Merged}, "none": {0, crm.Merged}, "its own": {9, crm.Accepted}} {
		if d := b.must(c.push(rename(x.timeline, b.rev, name))); d[0].Kind != x.want {
			t.Errorf("%s: the current value, as seen in that timeline: %+v", name, d)
		}
	}
}

// The masters' own edits name their timeline.
func TestAuthor_NamesItsTimeline(t *testing.T) {
	inRig(t, 1, func(t *testing.T, r *rig) {
		m := r.leader()
		a := newAuthor(m.Master)
		if err := a.beAdmitted(t.Context()); err != nil {
			t.Fatal(err)
		}
		var timeline uint64
		r.read(m, func(tx *store.Tx) (err error) { timeline, err = tx.Timeline(); return err })
		write := func() *crm.Mutation {
			in := &intake{answer: make(chan authored, 1), request: crm.Request{Actor: "boss", Intent: "test", Ops: []crm.Op{createAccount(newID(), "acme", "north")}}}
			b := gathered(t, a, in)
			a.decide(t.Context(), b)
			wantCode(t, (<-in.answer).err, "")
			mut, err := crm.DecodeMutation(b.sub.Mutations[0])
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

// A person's edit through a master clamps a token of another node and timeline
// as a branch does.
func TestAuthor_ATokenOfAnotherTimelineVouchesForNothing(t *testing.T) {
	inRig(t, 1, func(t *testing.T, r *rig) {
		m := r.leader()
		var timeline uint64
		r.read(m, func(tx *store.Tx) (err error) { timeline, err = tx.Timeline(); return err })
		id := newID()
		rev := r.commit(m, createAccount(id, "Fjord AS", "north"))
		rename := func(seen crm.Token, name string) crm.OutcomeKind {
			op := patch(entityAccount, id, 16, crm.TextValue(name))
			op.Seen = seen
			got, err := m.Commit(t.Context(), crm.Request{Actor: "boss", Intent: "test", Ops: []crm.Op{op}})
			wantCode(t, err, "")
			return got.Outcome.Kind
		}
		if got := rename(crm.Token{Timeline: uint32(timeline), Rev: rev}, "Fjord Nord"); got != crm.Accepted {
			t.Errorf("of this timeline: %v", got)
		}
		if got := rename(crm.Token{Timeline: uint32(timeline) + 2, Rev: rev + 100}, "Fjord Sør"); got != crm.Merged {
			t.Errorf("of another timeline: %v", got)
		}
		if got := rename(crm.Token{Timeline: uint32(timeline), Node: 9, Rev: rev, Seq: 1 << 40}, "Fjord Vest"); got != crm.Merged {
			t.Errorf("of another node: %v", got)
		}
	})
}

// A master that does not know what the others have activated would decide
// otherwise: it halts, and does not open the file again.
func TestFSM_HaltsAtALevelItDoesNotKnow(t *testing.T) {
	path := filepath.Join(t.TempDir(), "master.db")
	open := func(level uint16) (*FSM, error) {
		return OpenFSM(FSMConfig{Path: path, Store: store.Options{NoSync: true}, Level: level})
	}
	f, err := open(current)
	if err != nil {
		t.Fatal(err)
	}
	if v := f.Apply(1, 1, mustEncode(t, ActivateEntry{uint64(current)})); v.Err != nil {
		t.Errorf("its own level: %v", v.Err)
	}
	if v := f.Apply(2, 1, mustEncode(t, ActivateEntry{uint64(next)})); !errors.Is(v.Err, errHalted) {
		t.Errorf("a level above its own: %+v", v)
	}
	if err := f.data.Close(); err != nil {
		t.Fatal(err)
	}
	for _, level := range []uint16{next, current} {
		f, err := open(level)
		if err == nil {
			f.Apply(2, 1, mustEncode(t, ActivateEntry{uint64(next)}))
			err = f.Close()
		}
		if want := map[uint16]crm.Code{next: "", current: syncproto.CodeVersion}[level]; crm.CodeOf(err) != want {
			t.Errorf("open as %d: %v, want code %q", level, err, want)
		}
	}
}

// The leader activates a level when the last master knows it, and not while one
// is away that may not.
func TestLevel_WaitsForEveryMaster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		speaks := map[int]uint16{1: current, 2: current, 3: current}
		r := newRig(t, 3, func(n int, c *Config) { c.LogStore, c.Protocol = "bbolt", speaks[n] })
		again := func(n int, version uint16) {
			m := r.masters[n-1]
			if !m.dead {
				r.kill(m)
			}
			speaks[n] = version
			r.start(m, n)
			r.leader()
			time.Sleep(10 * time.Second)
		}
		want := func(when string, level uint16) {
			t.Helper()
			time.Sleep(10 * time.Second)
			if got := r.leader().Status().Level; got != level {
				t.Errorf("%s: level %d, want %d", when, got, level)
			}
		}
		want("founded", current)
		again(1, next)
		again(2, next)
		want("one is not upgraded", current)
		r.kill(r.masters[2])
		want("one is away", current)
		again(3, next)
		want("all are upgraded", next)
	})
}

// A cluster gets the entities and fields that its stock catalogue lacks, once.
func TestStock_AddsWhatIsMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parcel := &crm.Entity{ID: 40, Name: "parcel", Label: "Parcel", Plural: "Parcels", Home: crm.HomeShared, Title: []string{"name"}, Fields: []*crm.Field{{ID: 16, Name: "name", Label: "Name", Kind: crm.Text}}}
		stock := func(s *crm.Schema) []crm.Request {
			if s.EntityByID(parcel.ID) != nil {
				return nil
			}
			return []crm.Request{{Actor: "cluster", Intent: "catalog.grow", Ops: crm.MetadataOps(parcel)}}
		}
		r := newRig(t, 3, func(_ int, c *Config) { c.Stock = stock })
		grown := func() (yes bool) {
			time.Sleep(30 * time.Second)
			r.read(r.leader(), func(tx *store.Tx) error { yes = tx.Schema().Entity("parcel") != nil; return nil })
			return yes
		}
		if !grown() {
			t.Error("the catalogue has not grown")
		}
		head := r.leader().ledger.head()
		if grown(); r.leader().ledger.head() != head {
			t.Errorf("the masters go on deciding: %d after %d", r.leader().ledger.head(), head)
		}
	})
}
