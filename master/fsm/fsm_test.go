package fsm

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

// A testFSM is an FSM on a real file that tests apply entries to directly.
type testFSM struct {
	*FSM
	t     *testing.T
	path  string
	index uint64
	fatal []error
}

func newTestFSM(t *testing.T) *testFSM {
	t.Helper()
	b := &testFSM{t: t, path: filepath.Join(t.TempDir(), "master.db")}
	b.open()
	t.Cleanup(func() {
		if err := b.Close(); err != nil {
			t.Error(err)
		}
	})
	b.mustApply(TimelineEntry{Timeline: 7, Cluster: "c1", Node: 1, ReceivedMillis: 1000, Site: "hq"})
	return b
}

func (b *testFSM) open() {
	b.t.Helper()
	fatal := func(err error) { b.fatal = append(b.fatal, err) }
	var err error
	b.FSM, err = Open(Config{Path: b.path, Business: rule.Business{}, Store: store.Options{NoSync: true}, Fatal: fatal})
	if err != nil {
		b.t.Fatal(err)
	}
}

// crash discards uncommitted changes and reopens the file.
func (b *testFSM) crash() {
	b.t.Helper()
	if b.tx != nil {
		if err := b.tx.Rollback(); err != nil {
			b.t.Fatal(err)
		}
	}
	if err := b.data.Close(); err != nil {
		b.t.Fatal(err)
	}
	b.open()
}

func (b *testFSM) apply(e Entry) ApplyResult {
	b.t.Helper()
	b.index++
	return b.applyAt(b.index, mustEncode(b.t, e))
}

func (b *testFSM) applyAt(index uint64, data []byte) ApplyResult {
	return b.Apply(index, 1, data)
}

// mustApply applies an entry and fails the test if it is rejected.
func (b *testFSM) mustApply(e Entry) []MutationResult {
	b.t.Helper()
	v := b.apply(e)
	if v.Err != nil {
		b.t.Fatal(v.Err)
	}
	return v.Results
}

func (b *testFSM) mustAccept(c *edittest.Writer, ops ...crm.Op) MutationResult {
	b.t.Helper()
	d := b.mustApply(pushFrom(c, c.Mutation(ops...)))[0]
	if d.Kind != crm.Accepted {
		b.t.Fatalf("not accepted: %+v", d)
	}
	return d
}

func (b *testFSM) stateHash() StateHash {
	b.t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := b.begin(); err != nil {
		b.t.Fatal(err)
	}
	sum, err := HashState(b.tx, b.rev)
	if err != nil {
		b.t.Fatal(err)
	}
	return sum
}

func (b *testFSM) node(n crm.NodeID) store.NodeState {
	b.t.Helper()
	if err := b.begin(); err != nil {
		b.t.Fatal(err)
	}
	s, _, err := b.tx.Node(n)
	if err != nil {
		b.t.Fatal(err)
	}
	return s
}

func TestFSM_AppliesEachMutationOnce(t *testing.T) {
	b := newTestFSM(t)
	c := edittest.FirstWriter()
	raw := make([][]byte, 6)
	for i := range raw {
		raw[i] = c.Mutation(edittest.TerritoryOp(fmt.Sprint("t", i)))
	}
	d := b.mustApply(pushFrom(c, raw[:3]...))
	if len(d) != 3 || d[2].Rev != 4 || d[2].Seq != 3 {
		t.Fatalf("first push: got %+v, want 3 results ending at rev 4, seq 3", d)
	}
	before := b.stateHash()
	if d = b.mustApply(pushFrom(c, raw[:3]...)); len(d) != 3 || !d[0].Duplicate || !d[2].Duplicate || d[1].Kind != crm.Accepted {
		t.Errorf("repeated push: got %+v, want 3 duplicates", d)
	}
	if d = b.mustApply(pushFrom(c, raw[4], raw[5])); len(d) != 1 || d[0].Gap != 4 {
		t.Errorf("push after a gap: got %+v, want a gap at seq 4", d)
	}
	if b.stateHash() != before {
		t.Error("repeats or gaps changed the state")
	}
	if d = b.mustApply(pushFrom(c, raw[2], raw[3], raw[5])); len(d) != 3 || !d[0].Duplicate || d[1].Rev != 5 || d[2].Gap != 5 {
		t.Errorf("mixed push: got %+v, want a duplicate, rev 5 and a gap", d)
	}
}

func TestFSM_DuplicateReturnsOriginalRejection(t *testing.T) {
	b := newTestFSM(t)
	c := edittest.FirstWriter()
	raw := c.Mutation(crm.Op{Kind: crm.OpPatch, Entity: crm.EntitySite, Record: crm.RecordID{1}})
	d := b.mustApply(pushFrom(c, raw))[0]
	repeated := b.mustApply(pushFrom(c, raw))[0]
	if d.Kind != crm.Rejected || d.Code != crm.CodeNotFound || !repeated.Duplicate || repeated.Outcome != d.Outcome {
		t.Errorf("got %+v, then %+v; want a not_found rejection and its duplicate", d, repeated)
	}
}

func TestFSM_FreezesAForkedNode(t *testing.T) {
	for name, forked := range map[string]func(c *edittest.Writer) []byte{
		"at the last seq": func(c *edittest.Writer) []byte {
			c.Seq--
			return c.Mutation(edittest.TerritoryOp("other"))
		},
		"at an older seq": func(c *edittest.Writer) []byte {
			c.Seq = 1
			return c.Mutation(edittest.TerritoryOp("other"))
		},
		"with a different previous hash": func(c *edittest.Writer) []byte {
			c.PrevHash = crm.ChainHash{1}
			return c.Mutation(edittest.TerritoryOp("other"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newTestFSM(t)
			c := edittest.FirstWriter()
			for i := range 4 {
				b.mustAccept(c, edittest.TerritoryOp(fmt.Sprint("t", i)))
			}
			clone, rev := *c, b.rev
			if d := b.mustApply(pushFrom(c, forked(&clone))); !d[0].Fork {
				t.Fatalf("forked push: got %+v, want Fork", d)
			}
			next := c.Mutation(edittest.TerritoryOp("next"))
			if d := b.mustApply(pushFrom(c, next)); !d[0].Fork || b.rev != rev {
				t.Errorf("push while frozen: got %+v, want Fork and no new revision", d)
			}
			if b.node(1).FrozenReason == "" {
				t.Error("the node is not frozen")
			}
			b.mustApply(FreezeEntry{Node: 1})
			if d := b.mustApply(pushFrom(c, next)); d[0].Kind != crm.Accepted {
				t.Errorf("push after the thaw: got %+v, want accepted", d)
			}
		})
	}
}

// addReplica creates node 2, a replica at a site that holds the territory north.
func addReplica(b *testFSM, c *edittest.Writer) *edittest.Writer {
	b.t.Helper()
	b.mustAccept(c, edittest.TerritoryOp("north"))
	b.mustAccept(c, edittest.CreateOp(crm.EntitySite, map[crm.FieldID]crm.Value{crm.SiteName: crm.TextValue("oslo"),
		crm.SiteTerritories: crm.ChoicesValue("north"), crm.SiteHome: crm.TextValue("north")}))
	b.mustAccept(c, edittest.ReplicaOp("oslo"))
	d := b.mustApply(AdmitEntry{Node: 2, Nonce: [16]byte{1}, Reason: "bootstrap"})
	if d[0].Admitted != 1 {
		b.t.Fatalf("admit: got %+v, want incarnation 1", d)
	}
	return &edittest.Writer{Node: 2, Incarnation: 1}
}

func purgeOp() crm.Op {
	return edittest.CreateOp(crm.EntityPurge, map[crm.FieldID]crm.Value{crm.PurgeSite: crm.TextValue("oslo"), crm.PurgeNode: crm.IntegerValue(2),
		crm.PurgeTerritory: crm.TextValue("north"), crm.PurgeRev: crm.IntegerValue(1)})
}

func TestFSM_FencesAnOldIncarnation(t *testing.T) {
	b := newTestFSM(t)
	c := addReplica(b, edittest.FirstWriter())
	b.mustAccept(c, purgeOp())
	repeated := b.mustApply(AdmitEntry{Node: 2, Nonce: [16]byte{1}})
	if repeated[0].Admitted != 1 || !repeated[0].Duplicate {
		t.Errorf("repeated admit: got %+v, want a duplicate with incarnation 1", repeated)
	}
	if d := b.mustApply(AdmitEntry{Node: 2, Nonce: [16]byte{2}, Reason: "rolled back"}); d[0].Admitted != 2 || d[0].Seq != 1 {
		t.Errorf("admit with a new nonce: got %+v, want incarnation 2 at seq 1", d)
	}
	raw := c.Mutation(purgeOp())
	if d := b.mustApply(pushFrom(c, raw)); d[0].Fenced != 2 {
		t.Errorf("push from the old incarnation: got %+v, want fenced", d)
	}
	c.Incarnation = 2
	if d := b.mustApply(pushFrom(c, raw)); d[0].Kind != crm.Accepted {
		t.Errorf("push from the new incarnation: got %+v, want accepted", d)
	}
}

func TestFSM_RejectsUnknownNodesAndInvalidEntries(t *testing.T) {
	b := newTestFSM(t)
	m := edittest.FirstWriter()
	c := addReplica(b, m)
	foreign := edittest.FirstWriter()
	for name, x := range map[string]struct {
		entry Entry
		code  crm.Code
	}{
		"a node never admitted":     {PushEntry{Node: 9, Incarnation: 1, Mutations: [][]byte{{1}}}, crm.CodeForbidden},
		"admitting an unknown node": {AdmitEntry{Node: 9}, crm.CodeForbidden},
		"freezing an unknown node":  {FreezeEntry{Node: 9, Reason: "x"}, crm.CodeNotFound},
		"corrupt bytes":             {pushFrom(c, []byte{1, 2, 3}), crm.CodeInvalid},
		"another node's mutation":   {pushFrom(c, foreign.Mutation(purgeOp())), crm.CodeInvalid},
		"a second timeline":         {TimelineEntry{Timeline: 8, Cluster: "c2", Node: 1, Site: "hq"}, crm.CodeExists},
	} {
		if v := b.apply(x.entry); crm.CodeOf(v.Err) != x.code {
			t.Errorf("%s: %+v", name, v)
		}
	}
	if d := b.mustApply(TimelineEntry{Timeline: 7}); !d[0].Duplicate || d[0].Rev != 1 {
		t.Errorf("repeated timeline entry: got %+v, want a duplicate at rev 1", d)
	}
	if len(b.fatal) > 0 {
		t.Error(b.fatal)
	}
}

func TestFSM_RefusesANodeThatWasRemoved(t *testing.T) {
	b := newTestFSM(t)
	m := edittest.FirstWriter()
	b.mustAccept(m, edittest.TerritoryOp("north"))
	op := edittest.ReplicaOp("oslo")
	b.mustAccept(m, op)
	b.mustApply(AdmitEntry{Node: 2, Nonce: [16]byte{1}})
	c := &edittest.Writer{Node: 2, Incarnation: 1}
	b.mustAccept(c, purgeOp())
	b.mustAccept(m, crm.Op{Kind: crm.OpPatch, Entity: crm.EntityNode, Record: op.Record, BaseVersion: crm.Version{Rev: b.rev},
		Cells: []crm.Input{{Field: crm.NodeStatus, Value: crm.ChoiceValue("removed")}}})
	if v := b.apply(pushFrom(c, c.Mutation(purgeOp()))); crm.CodeOf(v.Err) != crm.CodeForbidden {
		t.Errorf("push: %+v", v)
	}
	if v := b.apply(AdmitEntry{Node: 2, Nonce: [16]byte{2}}); crm.CodeOf(v.Err) != crm.CodeForbidden {
		t.Errorf("admit: %+v", v)
	}
}

func TestFSM_NodeHasItsSitesPermissions(t *testing.T) {
	b := newTestFSM(t)
	m := edittest.FirstWriter()
	c := addReplica(b, m)
	if d := b.mustApply(pushFrom(c, c.Mutation(edittest.TerritoryOp("mine"))))[0]; d.Code != crm.CodeForbidden {
		t.Errorf("territory created by a replica: got %+v, want forbidden", d)
	}
	replicaMember, err := b.member(2)
	if err != nil {
		t.Fatal(err)
	}
	north := crm.FirstTerritory
	for territory, want := range map[crm.TerritoryID]bool{crm.Shared: true, crm.HeadOffice: false, north: true, north + 1: false} {
		if got := replicaMember.writable(territory); got != want {
			t.Errorf("territory %d writable: %v", territory, got)
		}
	}
	master, err := b.member(1)
	if err != nil {
		t.Fatal(err)
	}
	if replicaMember.home != north || replicaMember.master || master.home != crm.HeadOffice || !master.master || master.writable != nil {
		t.Errorf("replica %+v, master %+v", replicaMember, master)
	}
}

func TestEffectiveHLC(t *testing.T) {
	at := func(ms int64, count crm.HLC) crm.HLC { return crm.NewHLC(ms) + count }
	for _, x := range []struct {
		name             string
		hlc              crm.HLC
		offset, received int64
		last, want       crm.HLC
	}{
		{"a good clock", at(1000, 7), 0, 1200, 0, at(1000, 7)},
		{"an offset within its error", at(1000, 0), 499, 1200, 0, at(1000, 0)},
		{"a slow clock is corrected", at(1000, 7), 5000, 6200, 0, at(6000, 7)},
		{"a fast clock is corrected", at(9000, 0), -5000, 6200, 0, at(4000, 0)},
		{"the future is clamped", at(9000, 0), 0, 1200, 0, at(1200, 0)},
		{"corrected into the future, clamped", at(1000, 0), 5000, 1200, 0, at(1200, 0)},
		{"times increase per node", at(1000, 0), 0, 1200, at(1500, 3), at(1500, 4)},
		{"even at the clamp", at(9000, 0), 0, 1200, at(1200, 0), at(1200, 1)},
		{"made while the clock was ahead", at(900_000, 0), 0, 1200, at(700, 0), at(700, 1)},
		{"after a leader whose clock was ahead", at(1000, 0), 0, 1200, at(900_000, 0), at(1000, 0)},
		{"before the epoch", at(1000, 0), -5000, 1200, 0, at(0, 0) + 1},
		{"the largest reading", 1<<64 - 1, 0, 1200, 0, at(1200, 0)},
		{"the largest offset", at(1000, 0), 1<<63 - 1, 1200, 0, at(1200, 0)},
		{"the smallest offset", at(1000, 0), -1 << 63, 1200, 5, 6},
	} {
		if got := effectiveHLC(x.hlc, x.offset, x.received, x.last); got != x.want {
			t.Errorf("%s: %d ms + %d, want %d ms + %d", x.name, got.Millis(), got&0xffff, x.want.Millis(), x.want&0xffff)
		}
	}
}

func TestFSM_StampsTheEffectiveTime(t *testing.T) {
	b := newTestFSM(t)
	c := edittest.FirstWriter()
	op := edittest.TerritoryOp("north")
	c.HLC = crm.NewHLC(50_000)
	raw := c.Mutation(op)
	b.mustApply(PushEntry{Node: 1, Incarnation: 1, ReceivedMillis: 40_000, OffsetMillis: -20_000, Mutations: [][]byte{raw}})
	r, err := b.tx.Record(op.Entity, op.Record)
	if err != nil {
		t.Fatal(err)
	}
	if r.Stamp.HLC.Millis() != 30_000 || b.node(1).LastHLC != r.Stamp.HLC {
		t.Errorf("stamped %d ms, the node is at %d ms", r.Stamp.HLC.Millis(), b.node(1).LastHLC.Millis())
	}
}

func TestFSM_KeepsAMutationWhoseDecisionPanics(t *testing.T) {
	b := newTestFSM(t)
	var reported []crm.Seq
	b.cfg.Observe.Panicked = func(_ crm.NodeID, seq crm.Seq, _ any) { reported = append(reported, seq) }
	b.decide = func(v crm.View, m *crm.Mutation, env decide.Env) (crm.Decision, error) {
		if m.Seq == 2 {
			panic("a bug")
		}
		return decide.Decide(v, m, env)
	}
	c := edittest.FirstWriter()
	poison := edittest.TerritoryOp("poison")
	raw := [][]byte{c.Mutation(edittest.TerritoryOp("a")), c.Mutation(poison), c.Mutation(edittest.TerritoryOp("b"))}
	d := b.mustApply(pushFrom(c, raw...))
	if d[0].Kind != crm.Accepted || d[1].Kind != crm.Rejected || d[1].Code != crm.CodeInternal || d[1].Rev != 3 || d[2].Kind != crm.Accepted {
		t.Fatalf("%+v", d)
	}
	stored, err := b.tx.Meta(poisonKey(1, 2))
	if err != nil || string(stored) != string(raw[1]) || len(reported) != 1 {
		t.Errorf("stored %x, reported %v, error %v", stored, reported, err)
	}
	reviewID, known, err := b.tx.Refused(poison.Ref())
	if err != nil || !known {
		t.Fatal("the record's creation does not count as refused", err)
	}
	r, err := b.tx.Record(crm.EntityReview, reviewID)
	if err != nil || r == nil || r.Value(crm.ReviewCode).Str() != "internal" {
		t.Errorf("review item %+v, %v", r, err)
	}
	if repeated := b.mustApply(pushFrom(c, raw...)); repeated[1].Outcome != d[1].Outcome || !repeated[1].Duplicate {
		t.Errorf("repeated push: got %+v, want a duplicate of the rejection", repeated[1])
	}
}

// noteEntity returns a small user-defined entity.
func noteEntity(target string) *crm.Entity {
	return &crm.Entity{ID: 100, Name: "note", Label: "Note", Plural: "Notes", Home: crm.HomeShared, Title: []string{"text"}, Fields: []*crm.Field{
		{ID: 16, Name: "text", Label: "Text", Kind: crm.Text},
		{ID: 17, Name: "about", Label: "About", Kind: crm.Link, Target: target},
	}}
}

func TestFSM_RejectsInvalidSchema(t *testing.T) {
	b := newTestFSM(t)
	c := edittest.FirstWriter()
	raw := [][]byte{c.Mutation(edittest.TerritoryOp("a")), c.Mutation(crm.MetadataOps(noteEntity("nothing"))...), c.Mutation(edittest.TerritoryOp("b")),
		c.Mutation(crm.MetadataOps(noteEntity("site"))...)}
	d := b.mustApply(pushFrom(c, raw...))
	if len(d) != 4 || d[1].Kind != crm.Rejected || d[1].Code != crm.CodeInvalid || d[2].Kind != crm.Accepted || d[3].Kind != crm.Accepted {
		t.Fatalf("%+v", d)
	}
	if b.tx.Schema().Entity("note") == nil {
		t.Error("the corrected metadata was not applied")
	}
	if err := b.Flush(); err != nil || len(b.fatal) > 0 {
		t.Fatal(err, b.fatal)
	}
}

// A crash before the commit discards all effects of an entry, including metadata, and replaying it
// produces the same state.
func TestFSM_ReplaysEntryAtomically(t *testing.T) {
	crashed, baseline := newTestFSM(t), newTestFSM(t)
	if err := crashed.commit(); err != nil {
		t.Fatal(err)
	}
	c := edittest.FirstWriter()
	raw := [][]byte{c.Mutation(edittest.TerritoryOp("a")), c.Mutation(crm.MetadataOps(noteEntity("site"))...), c.Mutation(edittest.TerritoryOp("b"))}
	e := pushFrom(c, raw...)
	for i, d := range baseline.mustApply(e) {
		if d.Kind != crm.Accepted {
			t.Fatalf("mutation %d: %+v", i, d)
		}
	}
	crashed.mustApply(e)
	crashed.crash()
	if crashed.rev != 1 || crashed.lastEvaluated.Index != 1 {
		t.Fatalf("the crash left rev %d, raft index %d of an entry that was not committed", crashed.rev, crashed.lastEvaluated.Index)
	}
	crashed.index--
	for i, d := range crashed.mustApply(e) {
		if d.Duplicate || d.Kind != crm.Accepted {
			t.Errorf("replayed mutation %d: %+v", i, d)
		}
	}
	if crashed.stateHash() != baseline.stateHash() {
		t.Error("the replay produced a different state")
	}
}

func TestFSM_SkipsAppliedEntries(t *testing.T) {
	b := newTestFSM(t)
	c := edittest.FirstWriter()
	e := mustEncode(t, pushFrom(c, c.Mutation(edittest.TerritoryOp("a"))))
	b.index++
	b.applyAt(b.index, e)
	conf := raft.Configuration{Servers: []raft.Server{{ID: "node-1", Address: "m1:7400"}}}
	b.index++
	b.ApplyConfiguration(Position{Index: b.index, Term: 3}, conf)
	if err := b.Flush(); err != nil {
		t.Fatal(err)
	}
	want := b.stateHash()
	b.crash()
	if v := b.applyAt(2, e); v.Results != nil || v.Err != nil || b.stateHash() != want {
		t.Errorf("an entry in the file was applied again: %+v", v)
	}
	p := b.Committed()
	if p.Applied != (Position{3, 3}) || p.RaftConfig.Index != 3 || len(p.RaftConfig.Servers) != 1 || p.Rev != 2 {
		t.Errorf("after reopening: %+v", p)
	}
}

func TestFSM_CommitsAFullTransaction(t *testing.T) {
	b := newTestFSM(t)
	c := edittest.FirstWriter()
	changed := b.Committed().changed
	raw := c.Mutation(edittest.TerritoryOp("a"))
	var duplicates [][]byte
	for range maxMutationsPerTx { // duplicates count too, because each costs a lookup
		duplicates = append(duplicates, raw)
	}
	b.mustApply(pushFrom(c, duplicates[:maxMutationsPerTx/4]...))
	select {
	case <-changed:
		t.Error("committed early")
	default:
	}
	for range 3 {
		b.mustApply(pushFrom(c, duplicates[:maxMutationsPerTx/4]...))
	}
	<-changed
	if b.Committed().Rev != 2 {
		t.Errorf("published %+v", b.Committed())
	}
}

func TestFSM_StoresReportsTrimsAndClusterVersion(t *testing.T) {
	b := newTestFSM(t)
	b.mustApply(ReportsEntry{Reports: []NodeReport{{1, 5, 4, 9000}, {77, 1, 1, 1}}})
	b.mustApply(ReportsEntry{Reports: []NodeReport{{1, 3, 2, 8000}}})
	if n := b.node(1); n.Cursor != 3 || n.MinPendingSeenRev != 2 || n.LastContactMillis != 9000 {
		t.Errorf("node state = %+v, want cursor 3, min pending seen rev 2, last seen 9000", n)
	}
	for _, e := range []Entry{TrimEntry{3}, TrimEntry{2}, ActivateEntry{4}, ActivateEntry{3}} {
		b.mustApply(e)
	}
	for name, want := range map[string]byte{store.MetaTrimmed: 3, syncserver.MetaClusterVersion: 4} {
		if v, err := b.tx.Meta(name); err != nil || len(v) != 8 || v[7] != want {
			t.Errorf("%s is %x, %v", name, v, err)
		}
	}
}

func TestFSM_HaltsAtPanic(t *testing.T) {
	b := newTestFSM(t)
	result := b.FSM.apply(Position{Index: 100, Term: 1}, func() (ApplyResult, error) { panic("a bug") })
	if !errors.Is(result.Err, ErrHalted) || len(b.fatal) != 1 || b.tx != nil {
		t.Errorf("got result %+v and failures %v, want a halt and a rollback", result, b.fatal)
	}
}

func TestFSM_HaltsAtCorruptEntry(t *testing.T) {
	b := newTestFSM(t)
	if err := b.Flush(); err != nil {
		t.Fatal(err)
	}
	bad := mustEncode(t, TrimEntry{5})
	bad[1] ^= 1
	if v := b.applyAt(2, bad); !errors.Is(v.Err, ErrHalted) {
		t.Errorf("corrupt entry: %+v", v)
	}
	if v := b.applyAt(3, mustEncode(t, TrimEntry{5})); !errors.Is(v.Err, ErrHalted) {
		t.Errorf("entry after the corrupt one: got %+v, want ErrHalted", v)
	}
	if len(b.fatal) != 1 || !strings.Contains(b.fatal[0].Error(), "entry 2") {
		t.Errorf("failures: %v", b.fatal)
	}
}

// pushFrom returns an entry with mutations of w that the leader has just received.
func pushFrom(w *edittest.Writer, raw ...[]byte) PushEntry {
	return PushEntry{Node: w.Node, Incarnation: w.Incarnation, ReceivedMillis: time.Now().UnixMilli(), Mutations: raw}
}

func TestFSM_KeepsTheAnnouncedBackup(t *testing.T) {
	b := newTestFSM(t)
	b.mustApply(BackupEntry{Timeline: 7, Rev: 1, TakenMillis: 5})
	if got, err := syncserver.ReadBackupCoverage(b.tx); err != nil || got != (syncserver.BackupCoverage{Rev: 1, TakenMillis: 5}) {
		t.Errorf("ReadBackup = %+v, %v; want revision 1 at 5 ms", got, err)
	}
}

// A disk that renumbered its edits skips sequence numbers. The chain hash proves that nothing is missing.
func TestFSM_AllowsSkippedSequenceNumbers(t *testing.T) {
	b := newTestFSM(t)
	c := edittest.FirstWriter()
	b.mustAccept(c, edittest.TerritoryOp("one"))
	skipping := *c
	skipping.Seq += 5
	raw := skipping.Mutation(edittest.TerritoryOp("two"))
	lost := skipping
	if d := b.mustApply(pushFrom(c, lost.Mutation(edittest.TerritoryOp("three")))); d[0].Gap != 2 {
		t.Errorf("mutation chained to a missing one: %+v", d)
	}
	if d := b.mustApply(pushFrom(c, raw)); d[0].Kind != crm.Accepted || b.node(1).LastSeq != 7 {
		t.Errorf("mutation chained to the last committed one: got %+v, want accepted", d)
	}
	if d := b.mustApply(pushFrom(c, raw)); !d[0].Duplicate {
		t.Errorf("repeated push: got %+v, want a duplicate", d)
	}
}

// The FSM uses the stored lineage to interpret revisions from earlier timelines.
func TestFSM_ResolvesRevisionsByLineage(t *testing.T) {
	b := newTestFSM(t)
	c := edittest.FirstWriter()
	op := edittest.TerritoryOp("north")
	createdRev := b.mustApply(pushFrom(c, c.MutationOnTimeline(7, op)))[0].Rev
	fork := b.rev
	rename := func(timeline uint64, seen crm.Rev, name string) []byte {
		return c.MutationOnTimeline(timeline, crm.Op{Kind: crm.OpPatch, Entity: op.Entity, Record: op.Record, BaseVersion: crm.Version{Rev: seen},
			Cells: []crm.Input{{Field: crm.TerritoryName, Value: crm.TextValue(name)}}})
	}
	if err := b.begin(); err != nil {
		t.Fatal(err)
	}
	if err := b.tx.SetLineage(crm.Lineage{Timeline: 9, Forks: []crm.Fork{{Timeline: 7, Rev: fork}}}); err != nil {
		t.Fatal(err)
	}
	if d := b.mustApply(pushFrom(c, rename(7, createdRev, "renamed"))); d[0].Kind != crm.Accepted {
		t.Errorf("edit based on a revision before the fork: got %+v, want accepted", d)
	}
	for name, x := range map[string]struct {
		timeline uint64
		want     crm.OutcomeKind
	}{"earlier": {7, crm.Merged}, "unknown": {8, crm.Merged}, "none": {0, crm.Merged}, "current": {9, crm.Accepted}} {
		if d := b.mustApply(pushFrom(c, rename(x.timeline, b.rev, name))); d[0].Kind != x.want {
			t.Errorf("timeline %q: unexpected outcome for an edit based on the current revision: %+v", name, d)
		}
	}
}

// A master that does not support the active cluster version would diverge, so it halts and refuses to
// reopen the database.
func TestFSM_HaltsAtUnsupportedClusterVersion(t *testing.T) {
	path := filepath.Join(t.TempDir(), "master.db")
	open := func(version uint16) (*FSM, error) {
		return Open(Config{Business: rule.Business{}, Path: path, Store: store.Options{NoSync: true}, MaxVersion: version})
	}
	f, err := open(currentVersion)
	if err != nil {
		t.Fatal(err)
	}
	if v := f.Apply(1, 1, mustEncode(t, ActivateEntry{uint64(currentVersion)})); v.Err != nil {
		t.Errorf("supported cluster version: %v", v.Err)
	}
	if v := f.Apply(2, 1, mustEncode(t, ActivateEntry{uint64(nextVersion)})); !errors.Is(v.Err, ErrHalted) {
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

func wantCode(t *testing.T, err error, code crm.Code) {
	t.Helper()
	if got := crm.CodeOf(err); got != code {
		t.Errorf("got code %q (%v), want %q", got, err, code)
	}
}

// The version that this binary supports, and a synthetic next one.
const currentVersion, nextVersion = syncproto.MaxVersion, syncproto.MaxVersion + 1

// A failed commit loses the evaluated entries, so no later entry may be applied on top of them.
func TestFSM_HaltsAtFailedCommit(t *testing.T) {
	for name, commit := range map[string]func(*FSM) error{
		"flush":    (*FSM).Flush,
		"copy":     func(f *FSM) error { return f.ViewCopy(func(*store.Tx) error { return nil }) },
		"snapshot": func(f *FSM) error { return f.RecordSnapshot(raft.SnapshotMeta{Index: 2, Term: 1}) },
		"replace":  func(f *FSM) error { return f.Replace("incoming.db") },
	} {
		t.Run(name, func(t *testing.T) {
			var diskErr, fatal error
			f, err := Open(Config{
				Path:     filepath.Join(t.TempDir(), "master.db"),
				Business: rule.Business{},
				Store:    store.Options{Disk: &store.Disk{Sync: func(string) error { return diskErr }}},
				Fatal:    func(err error) { fatal = err },
			})
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			f.Apply(1, 1, mustEncode(t, TimelineEntry{Timeline: 7, Cluster: "c1", Node: 1, Site: "hq"}))
			diskErr = errors.New("the disk has failed")
			if err := commit(f); err == nil || fatal == nil {
				t.Errorf("the commit returned %v and reported %v, want an error for both", err, fatal)
			}
			if r := f.Apply(3, 1, mustEncode(t, TrimEntry{1})); !errors.Is(r.Err, ErrHalted) {
				t.Errorf("the next entry: got %+v, want ErrHalted", r)
			}
		})
	}
}
