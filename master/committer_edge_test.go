package master

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

func gatherBatch(t *testing.T, a *committer, first *commitRequest) *batch {
	t.Helper()
	b, err := a.newBatch()
	if err != nil {
		t.Fatal(err)
	}
	a.fillBatch(b, first)
	return b
}

// A request that cannot be decoded must not fail the rest of its batch or cause sequence numbers to be
// reused.
func TestCommitter_RejectsUndecodableRequest(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		a := newCommitter(m.base, m.upstream)
		if err := a.ensureAdmitted(t.Context()); err != nil {
			t.Fatal(err)
		}
		newRequest := func(intent string) *commitRequest {
			request := crm.Request{Actor: "boss", Intent: intent, Ops: []crm.Op{createAccount(newID(), "acme", "north")}}
			return &commitRequest{result: make(chan commitResult, 1), request: request}
		}
		good, bad, late := newRequest("test"), newRequest("\xff"), newRequest("test")
		a.queue <- bad
		a.queue <- late
		a.submit(t.Context(), gatherBatch(t, a, good))
		for _, c := range []struct {
			in   *commitRequest
			want crm.Code
		}{{good, ""}, {bad, crm.CodeInvalid}, {late, ""}} {
			wantCode(t, (<-c.in.result).err, c.want)
		}
	})
}

// Sequence numbers used before a rejected mutation are not reused, because the cluster would treat that as
// a fork.
func TestCommitter_NeverReusesSequenceNumbers(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		a := newCommitter(m.base, m.upstream)
		if err := a.ensureAdmitted(t.Context()); err != nil {
			t.Fatal(err)
		}
		newRequest := func() *commitRequest {
			request := crm.Request{Actor: "boss", Intent: "test", Ops: []crm.Op{createAccount(newID(), "acme", "north")}}
			return &commitRequest{result: make(chan commitResult, 1), request: request}
		}
		partlyApplied, next := newRequest(), newRequest()
		b := gatherBatch(t, a, partlyApplied)
		b.submission.Mutations = append(b.submission.Mutations, []byte("damaged")) // the leader applies the first mutation and rejects the second
		a.submit(t.Context(), b)
		wantCode(t, (<-partlyApplied.result).err, "")
		if !a.admitted {
			if err := a.ensureAdmitted(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		a.submit(t.Context(), gatherBatch(t, a, next))
		wantCode(t, (<-next.result).err, "")
	})
}

// A caller gets its edit's outcome even if a later edit in the same entry is rejected. If it got the error
// instead, it would retry the edit.
func TestCommitter_ReportsOutcomesBeforeARejection(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		for _, m := range []*testMaster{r.follower(), r.leader()} {
			info, _ := m.nodeInfo(m.node)
			a := newCommitter(m.base, m.upstream)
			if err := a.ensureAdmitted(t.Context()); err != nil {
				t.Fatal(err)
			}
			newRequest := func(op crm.Op) *commitRequest {
				return &commitRequest{result: make(chan commitResult, 1), request: crm.Request{Actor: "boss", Intent: "test", Ops: []crm.Op{op}}}
			}
			before := newRequest(createAccount(newID(), "acme", "north"))
			removal := newRequest(edittest.PatchOp(crm.EntityNode, info.Record, crm.NodeStatus, crm.ChoiceValue("removed")))
			removal.request.Ops[0].BaseVersion = info.RecordVersion
			after := newRequest(createAccount(newID(), "late", "north"))
			a.queue <- removal
			a.queue <- after
			a.submit(t.Context(), gatherBatch(t, a, before))
			for name, in := range map[string]*commitRequest{"before": before, "removal": removal} {
				if d := <-in.result; d.err != nil || d.outcome.Kind != crm.Accepted {
					t.Errorf("%s (leader=%v): got %+v, want accepted", name, m.Leading(), d)
				}
			}
			wantCode(t, (<-after.result).err, crm.CodeForbidden)
		}
	})
}

// split separates the applied mutations from the rest, which starts at the next sequence number.
func TestBatch_Split(t *testing.T) {
	raws := [][]byte{{1}, {2}, {3}}
	b := &batch{requests: make([]*commitRequest, 3), submission: syncserver.Submission{FirstSeq: 5, Mutations: raws}}
	for last, n := range map[crm.Seq]int{0: 0, 4: 0, 5: 1, 6: 2, 7: 3, 99: 3} {
		done, rest := b.split(last, crm.ChainHash{9})
		want := crm.ChainHash{9}
		for _, raw := range raws[:n] {
			want = crm.Chain(want, raw)
		}
		if len(done.requests) != n || len(done.submission.Mutations) != n || len(rest.requests) != 3-n || len(rest.submission.Mutations) != 3-n ||
			rest.submission.FirstSeq != 5+crm.Seq(n) || done.chain != want {
			t.Errorf("split(%d) returned unexpected batches %+v and %+v", last, done, rest)
		}
	}
}

// A master's own edits carry its timeline.
func TestCommitter_SetsTimeline(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		a := newCommitter(m.base, m.upstream)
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
			op := edittest.PatchOp(entityAccount, id, 16, crm.TextValue(name))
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
