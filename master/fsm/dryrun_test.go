package fsm

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

// A crashingLeader simulates a leader that crashes whenever it dry-runs a poison mutation. It has an FSM,
// a crash marker file, and a follower that applies the same log.
type crashingLeader struct {
	*testFSM
	follower  *testFSM
	dir       string
	poison    map[crm.Seq]bool
	hangs     bool // poison mutations hang instead of crashing
	runs      int
	remaining syncserver.Submission
}

func newCrashingLeader(t *testing.T, poison ...crm.Seq) *crashingLeader {
	c := &crashingLeader{testFSM: newTestFSM(t), follower: newTestFSM(t), dir: t.TempDir(), poison: map[crm.Seq]bool{}}
	for _, s := range poison {
		c.poison[s] = true
	}
	for _, b := range []*testFSM{c.testFSM, c.follower} {
		b.decide = func(v crm.View, m *crm.Mutation, e decide.Env) (crm.Decision, error) {
			if c.poison[m.Seq] {
				t.Errorf("poison edit %d was evaluated by an FSM", m.Seq)
			}
			return decide.Decide(v, m, e)
		}
	}
	c.applyOnBoth(ActivateEntry{Version: uint64(currentVersion)}) // commits the initial entries, which a dry run reads
	return c
}

// applyOnBoth applies and commits an entry on the leader and the follower.
func (c *crashingLeader) applyOnBoth(e Entry) []MutationResult {
	c.t.Helper()
	out := c.mustApply(e)
	c.follower.mustApply(e)
	for _, b := range []*testFSM{c.testFSM, c.follower} {
		if err := b.Flush(); err != nil {
			c.t.Fatal(err)
		}
	}
	return out
}

// runProcess simulates one run of the leader's process. It continues the submission and reports whether it
// finished without crashing.
func (c *crashingLeader) runProcess() (survived bool) {
	c.runs++
	ended := make(chan struct{})
	end := sync.OnceFunc(func() { close(ended) })
	r, err := OpenDryRunner(c.FSM, c.dir, &syncserver.MembershipCache{}, func(err error) {
		if !c.hangs || crm.CodeOf(err) != crm.CodePoison {
			c.t.Error(err)
		}
		end()
	})
	if err != nil {
		c.t.Fatal(err)
	}
	defer func() {
		if err := r.Close(); err != nil {
			c.t.Error(err)
		}
	}()
	r.decide = func(v crm.View, m *crm.Mutation, e decide.Env) (crm.Decision, error) {
		if c.poison[m.Seq] {
			if c.hangs {
				<-ended
			}
			runtime.Goexit() // unrecoverable, like a stack overflow
		}
		return decide.Decide(v, m, e)
	}
	var process sync.WaitGroup
	defer process.Wait()
	process.Go(func() {
		defer end()
		for len(c.remaining.Mutations) > 0 {
			part, rest, err := r.NextEntry(c.remaining, 1_700_000_000_000)
			if err != nil {
				c.t.Error(err)
				return
			}
			for _, d := range c.applyOnBoth(PushOf(part, 1_700_000_000_000)) {
				if d.Gap != 0 || d.Fork || d.Fenced != 0 || d.Duplicate {
					c.t.Errorf("edit %d: %+v", d.Seq, d)
				}
			}
			c.remaining = rest
		}
		survived = true
	})
	<-ended
	return survived
}

// Wherever the poison mutations are in a batch, all other edits are applied. Each poison mutation crashes
// the process twice, is never evaluated by an FSM, and is rejected once with a review item that shows its
// values.
func TestDryRun_RejectsPoison(t *testing.T) {
	for name, poison := range map[string][]crm.Seq{
		"none": nil, "revision": {1}, "middle": {20}, "tail": {40}, "side by side": {7, 8, 9}, "everywhere": {1, 2, 19, 20, 21, 39, 40},
	} {
		t.Run(name, func(t *testing.T) { newCrashingLeader(t, poison...).checkRejectsPoison(t, poison) })
	}
}

// Mutations whose evaluation never returns are rejected the same way. The process ends by itself.
func TestDryRun_RejectsMutationsThatHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		poison := []crm.Seq{1, 20, 21, 40}
		c := newCrashingLeader(t, poison...)
		c.hangs = true
		start := time.Now()
		c.checkRejectsPoison(t, poison)
		if took, limit := time.Since(start), time.Duration(poisonAfterCrashes*len(poison))*dryRunTimeout; took > limit {
			t.Errorf("it took %v, want %v at most", took, limit)
		}
	})
}

// checkRejectsPoison submits 40 edits and checks their outcomes.
func (c *crashingLeader) checkRejectsPoison(t *testing.T, poison []crm.Seq) {
	t.Helper()
	const n = 40
	w := edittest.FirstWriter()
	c.remaining = syncserver.Submission{Node: 1, Incarnation: 1, FirstSeq: 1}
	for i := range n {
		c.remaining.Mutations = append(c.remaining.Mutations, w.Mutation(edittest.TerritoryOp(fmt.Sprint("t", i+1))))
	}
	before := c.rev
	for !c.runProcess() {
		if c.runs > poisonAfterCrashes*len(poison)+1 {
			t.Fatalf("the process has ended %d times", c.runs)
		}
	}
	if want := poisonAfterCrashes*len(poison) + 1; c.runs != want {
		t.Errorf("got %d process runs, want %d", c.runs, want)
	}
	if got := c.rev - before; got != n {
		t.Errorf("%d edits are decided, want %d", got, n)
	}
	if c.stateHash() != c.follower.stateHash() {
		t.Error("the follower's state differs")
	}
	for seq := crm.Seq(1); seq <= n; seq++ {
		c.wantOutcome(t, seq, slices.Contains(poison, seq))
	}
	if items := c.reviews(t); len(items) != len(poison) {
		t.Errorf("got %d review items, want %d", len(items), len(poison))
	}
}

// The process takes a while to exit after a timeout. If the slow decision finishes meanwhile, it keeps its
// crash marker, and no other mutation gets one.
func TestDryRun_TimedOutDecisionKeepsCrashMarker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, w := newCrashingLeader(t), edittest.FirstWriter()
		var ended atomic.Int32 // written by the timer's goroutine
		r, err := OpenDryRunner(c.FSM, c.dir, &syncserver.MembershipCache{}, func(error) { ended.Add(1) })
		if err != nil {
			t.Fatal(err)
		}
		r.decide = func(v crm.View, m *crm.Mutation, e decide.Env) (crm.Decision, error) {
			time.Sleep(dryRunTimeout + time.Second)
			return decide.Decide(v, m, e)
		}
		mutations := [][]byte{w.Mutation(edittest.TerritoryOp("a")), w.Mutation(edittest.TerritoryOp("b"))}
		s := syncserver.Submission{Node: 1, Incarnation: 1, FirstSeq: 1, Mutations: mutations}
		for range 2 {
			_, _, err := r.NextEntry(s, 1)
			wantCode(t, err, crm.CodeUnavailable)
			s.FirstSeq, s.Mutations = 2, s.Mutations[len(s.Mutations)-1:]
		}
		if n := ended.Load(); n != 1 {
			t.Errorf("the process was ended %d times", n)
		}
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
		k, err := openCrashMarkers(c.dir)
		if err != nil {
			t.Fatal(err)
		}
		defer k.close()
		if len(k.markers) != 1 || k.markers[0].seq != 1 {
			t.Errorf("crash markers = %+v, want the first edit", k.markers)
		}
	})
}

func (c *crashingLeader) wantOutcome(t *testing.T, seq crm.Seq, poison bool) {
	t.Helper()
	err := c.data.View(func(tx *store.Tx) error {
		o, stored, err := tx.Outcome(1, seq)
		if err == nil && stored != poison || poison && (o.Kind != crm.Rejected || o.Code != crm.CodePoison) {
			t.Errorf("edit %d: %+v", seq, o)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// reviews returns the review items and checks that each describes a poison mutation.
func (c *crashingLeader) reviews(t *testing.T) (out []*crm.Record) {
	t.Helper()
	err := c.data.View(func(tx *store.Tx) error {
		for r, err := range tx.Scan(crm.EntityReview) {
			if err != nil {
				return err
			}
			seq := r.Value(crm.ReviewSeq).Int()
			if r.Value(crm.ReviewCode).Str() != string(crm.CodePoison) {
				t.Errorf("unexpected review item with code %s", r.Value(crm.ReviewCode).Str())
			}
			if ops, name := r.Value(crm.ReviewOps).Str(), fmt.Sprintf(`"t%d"`, seq); !strings.Contains(ops, name) {
				t.Errorf("the review item for edit %d does not show %s: %s", seq, name, ops)
			}
			out = append(out, r)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// An edit is not rejected after a single crash during its dry run.
func TestDryRun_ToleratesOneCrash(t *testing.T) {
	c := newCrashingLeader(t, 2)
	w := edittest.FirstWriter()
	mutations := [][]byte{w.Mutation(edittest.TerritoryOp("a")), w.Mutation(edittest.TerritoryOp("b")), w.Mutation(edittest.TerritoryOp("c"))}
	c.remaining = syncserver.Submission{Node: 1, Incarnation: 1, FirstSeq: 1, Mutations: mutations}
	if c.runProcess() {
		t.Fatal("the first run survived, want a crash")
	}
	clear(c.poison)
	if !c.runProcess() {
		t.Fatal("the second run crashed, want success")
	}
	for seq := crm.Seq(1); seq <= 3; seq++ {
		c.wantOutcome(t, seq, false)
	}
}

// A mutation's dry run sees the records written by earlier mutations in the submission.
func TestDryRun_SeesEarlierWrites(t *testing.T) {
	c := newCrashingLeader(t)
	w := edittest.FirstWriter()
	op := edittest.TerritoryOp("a")
	patch := crm.Op{Kind: crm.OpPatch, Entity: op.Entity, Record: op.Record, Cells: []crm.Input{{Field: crm.TerritoryName, Value: crm.TextValue("A")}}}
	s := syncserver.Submission{Node: 1, Incarnation: 1, FirstSeq: 1, Mutations: [][]byte{w.Mutation(op), w.Mutation(patch)}}
	r, err := OpenDryRunner(c.FSM, c.dir, &syncserver.MembershipCache{}, func(err error) { c.t.Error(err) })
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	var got []crm.OutcomeKind
	r.decide = func(v crm.View, m *crm.Mutation, e decide.Env) (crm.Decision, error) {
		dec, err := decide.Decide(v, m, e)
		got = append(got, dec.Outcome.Kind)
		return dec, err
	}
	if _, _, err := r.NextEntry(s, 1); err != nil {
		t.Fatal(err)
	}
	if len(got) != 2 || slices.Contains(got, crm.Rejected) {
		t.Errorf("dry run outcomes = %v, want two without a rejection", got)
	}
}

// Evaluation recovers from panics, so a mutation that panics is logged and evaluated as usual.
func TestDryRun_PanicIsNotACrash(t *testing.T) {
	c := newCrashingLeader(t)
	r, err := OpenDryRunner(c.FSM, c.dir, &syncserver.MembershipCache{}, func(err error) { c.t.Error(err) })
	if err != nil {
		t.Fatal(err)
	}
	r.decide = func(crm.View, *crm.Mutation, decide.Env) (crm.Decision, error) { panic("a bug") }
	s := syncserver.Submission{Node: 1, Incarnation: 1, FirstSeq: 1, Mutations: [][]byte{edittest.FirstWriter().Mutation(edittest.TerritoryOp("a"))}}
	part, rest, err := r.NextEntry(s, 1)
	if err != nil || len(part.Mutations) != 1 || len(rest.Mutations) != 0 || part.Mutations[0][0] >= opaqueMark {
		t.Errorf("got part %v, rest %v, error %v; want one unmarked mutation and no rest", part, rest, err)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	k, err := openCrashMarkers(c.dir)
	if err != nil {
		t.Fatal(err)
	}
	defer k.close()
	if len(k.markers) != 0 {
		t.Errorf("crash markers = %+v", k.markers)
	}
}

// Only the leader may mark an edit as poison.
func TestDryRun_RejectsPremarkedMutations(t *testing.T) {
	c := newCrashingLeader(t)
	r, err := OpenDryRunner(c.FSM, c.dir, &syncserver.MembershipCache{}, func(err error) { c.t.Error(err) })
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	for _, mark := range []byte{poisonMark, opaqueMark} {
		raw := append([]byte{mark}, edittest.FirstWriter().Mutation(edittest.TerritoryOp("a"))...)
		_, _, err = r.NextEntry(syncserver.Submission{Node: 1, Incarnation: 1, FirstSeq: 1, Mutations: [][]byte{raw}}, 1)
		wantCode(t, err, crm.CodeForbidden)
	}
}

// An edit whose values cannot safely be listed is rejected without them, and its bytes are stored.
func TestFSM_RejectsBarePoison(t *testing.T) {
	c := newCrashingLeader(t, 1)
	raw := edittest.FirstWriter().Mutation(edittest.TerritoryOp("a"))
	d := c.applyOnBoth(PushEntry{Node: 1, Incarnation: 1, Mutations: [][]byte{append([]byte{opaqueMark}, raw...)}})
	if len(d) != 1 || d[0].Kind != crm.Rejected || d[0].Code != crm.CodePoison {
		t.Fatalf("got %+v, want one poison rejection", d)
	}
	if d := c.applyOnBoth(PushEntry{Node: 1, Incarnation: 1, Mutations: [][]byte{raw}}); len(d) != 1 || !d[0].Duplicate || d[0].Code != crm.CodePoison {
		t.Errorf("repeated push: got %+v, want a duplicate of the poison rejection", d)
	}
	err := c.data.View(func(tx *store.Tx) error {
		b, err := tx.Meta(poisonKey(1, 1))
		if string(b) != string(raw) {
			t.Error("the mutation's bytes were not stored")
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// Crash markers survive restarts, torn and empty slots are ignored, and the file size is bounded.
func TestCrashMarkers_SurviveRestart(t *testing.T) {
	dir := t.TempDir()
	for i := range crm.Seq(2 * maxCrashMarkers) {
		s, err := openCrashMarkers(dir)
		if err != nil {
			t.Fatal(err)
		}
		if err := s.setInFlight(crashMarker{node: 7, seq: i + 1}); err != nil {
			t.Fatal(err)
		}
		if err := s.close(); err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(dir, crashMarkerFile)
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if want := (1 + maxCrashMarkers) * crashMarkerSize; len(b) != want {
		t.Errorf("the file has %d bytes, want %d", len(b), want)
	}
	b[crashMarkerSize] ^= 1                                         // corrupt the oldest marker
	if err := os.WriteFile(path, b[:len(b)-1], 0o600); err != nil { // and truncate the newest
		t.Fatal(err)
	}
	s, err := openCrashMarkers(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	for seq, want := range map[crm.Seq]uint8{
		2 * maxCrashMarkers:   1,
		2*maxCrashMarkers - 1: 0,
		maxCrashMarkers + 2:   1,
		maxCrashMarkers:       0,
		maxCrashMarkers - 1:   0,
	} {
		if got := s.crashes(crashMarker{node: 7, seq: seq}); got != want {
			t.Errorf("edit %d has %d crashes, want %d", seq, got, want)
		}
	}
	if got := s.crashes(crashMarker{node: 7, seq: 2 * maxCrashMarkers, chainHash: crm.ChainHash{1}}); got != 0 {
		t.Error("a different edit with the same sequence number has a crash marker")
	}
}

// BenchmarkSubmission measures the overhead of the dry run on a push of 64 edits.
func BenchmarkSubmission(b *testing.B) {
	for _, withDryRun := range []bool{false, true} {
		b.Run(fmt.Sprintf("dryrun=%t", withDryRun), func(b *testing.B) {
			f, err := Open(Config{Business: rule.Business{},
				Path: filepath.Join(b.TempDir(), "master.db"), Store: store.Options{NoSync: true}})
			if err != nil {
				b.Fatal(err)
			}
			defer f.Close()
			f.Apply(1, 1, mustEncode(b, TimelineEntry{Timeline: 7, Cluster: "c1", Node: 1, ReceivedMillis: 1000, Site: "hq"}))
			if err := f.Flush(); err != nil {
				b.Fatal(err)
			}
			r, err := OpenDryRunner(f, b.TempDir(), &syncserver.MembershipCache{}, func(err error) { b.Error(err) })
			if err != nil {
				b.Fatal(err)
			}
			defer r.Close()
			w, index := edittest.FirstWriter(), uint64(1)
			for b.Loop() {
				s := syncserver.Submission{Node: 1, Incarnation: 1, FirstSeq: w.Seq + 1}
				for range 64 {
					createToken := edittest.CreateOp(crm.EntityJoinToken, map[crm.FieldID]crm.Value{
						crm.JoinTokenID:   crm.TextValue(fmt.Sprint("t", w.Seq)),
						crm.JoinTokenSite: crm.TextValue("hq"),
						crm.JoinTokenRole: crm.ChoiceValue("replica"),
					})
					s.Mutations = append(s.Mutations, w.Mutation(createToken))
				}
				if withDryRun {
					if s, _, err = r.NextEntry(s, 1_700_000_000_000); err != nil {
						b.Fatal(err)
					}
				}
				index++
				if v := f.Apply(index, 1, mustEncode(b, PushOf(s, 1_700_000_000_000))); v.Err != nil {
					b.Fatal(v.Err)
				}
				if index%16 == 0 {
					if err := f.Flush(); err != nil {
						b.Fatal(err)
					}
				}
			}
		})
	}
}
