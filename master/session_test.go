package master

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

func TestSession_WelcomesAReplica(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		b := r.branch("warsaw", "Warsaw")
		b.connect(r.leader())
		w := b.welcome
		if w.Incarnation != 1 || w.LastSeq != 0 || w.Timeline == 0 || !w.IsLeader || len(w.Masters) != 1 || w.Masters[0] != syncAddress(1) {
			t.Errorf("unexpected Welcome: %+v", w)
		}
		b.applyUntil(w.Head)
		b.assertDigestsMatch(r.leader(), crm.Shared, territory(r, "north"))
		if len(b.digests) != 2 {
			t.Errorf("digests of %d territories, want 2", len(b.digests))
		}
	})
}

func TestSession_RejectsInvalidHello(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		warsaw, madrid := r.branch("warsaw", "Warsaw"), r.branch("madrid", "Madrid")
		unlisted := r.sign(auth.Identity{Cluster: "c1", Role: auth.RoleReplica, Site: "warsaw", Node: 99})
		moved := r.sign(auth.Identity{Cluster: "c1", Role: auth.RoleReplica, Site: "madrid", Node: warsaw.cert.Identity.Node})
		tests := []struct {
			name string
			cert *auth.NodeCert
			edit func(*syncproto.Hello)
			code crm.Code
		}{
			{"another cluster", warsaw.cert, func(h *syncproto.Hello) { h.Cluster = "c2" }, syncserver.CodeWrongCluster},
			{"another node", warsaw.cert, func(h *syncproto.Hello) { h.Node = crm.NodeID(madrid.cert.Identity.Node) }, syncserver.CodeWrongNode},
			{"a newer protocol", warsaw.cert, func(h *syncproto.Hello) { h.ProtoMin, h.ProtoMax = 90, 91 }, syncproto.CodeVersion},
			{"no node record", unlisted, func(h *syncproto.Hello) { h.Node = 99 }, crm.CodeNodeUnknown},
			{"another site", moved, func(*syncproto.Hello) {}, crm.CodeForbidden},
		}
		for _, tt := range tests {
			b := &branch{r: r, host: warsaw.host, cert: tt.cert, nextSeq: 1}
			h, before := warsaw.hello(), m.rejectionCount(tt.code)
			tt.edit(h)
			f, err := b.dial(m, h)
			if err != nil {
				t.Fatal(tt.name, err)
			}
			if got, ok := f.(*syncproto.Refused); !ok || got.Code != tt.code || got.Message == "" {
				t.Errorf("%s: answered with %s %+v, want code %s", tt.name, f.Kind(), f, tt.code)
			}
			b.disconnect()
			if n := m.rejectionCount(tt.code) - before; n != 1 {
				t.Errorf("%s: counted %d times", tt.name, n)
			}
		}
		for _, reason := range []string{"one", "two"} {
			if _, err := m.leaderHandler.admit(t.Context(), warsaw.hello().Node, reason, syncserver.Admission{}); err != nil {
				t.Fatal(err)
			}
		}
		warsaw.incarnation = 1
		if f, err := warsaw.dial(m, warsaw.hello()); err != nil || f.Kind() != syncproto.KindFenced || m.rejectionCount(crm.CodeFenced) != 1 {
			t.Errorf("a stale incarnation: %+v, %v, counted %d times", f, err, m.rejectionCount(crm.CodeFenced))
		}
	})
}

func TestSession_EndsWhenTheNodeIsRemoved(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		b := r.branch("warsaw", "Warsaw")
		b.connect(m)
		b.applyUntil(b.welcome.Head)
		if err := m.RemoveNode(t.Context(), "admin", crm.NodeID(b.cert.Identity.Node)); err != nil {
			t.Fatal(err)
		}
		if got := expectFrame[*syncproto.Refused](b); got.Code != crm.CodeRemoved {
			t.Errorf("refused with %+v", got)
		}
		f, err := b.dial(m, b.hello())
		if err != nil {
			t.Fatal(err)
		}
		if got, ok := f.(*syncproto.Refused); !ok || got.Code != crm.CodeRemoved {
			t.Errorf("answered with %s %+v", f.Kind(), f)
		}
	})
}

func TestSession_PushAndOutcomes(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		b := r.branch("warsaw", "Warsaw")
		b.connect(m)
		good, ungrantedID := newID(), newID()
		first := b.mutation(createAccount(good, "Fjord AS", "north"))
		second := b.mutation(createAccount(ungrantedID, "Tejo SA", "south"))
		b.push(1, first, second)
		if got := expectFrame[*syncproto.Pushed](b); got.Seq != 2 {
			t.Errorf("Pushed = %+v, want seq 2", got)
		}
		for b.decidedSeq < 2 {
			b.applyUntil(b.cursor + 1)
		}
		if len(b.outcomes) != 1 || b.outcomes[0].Seq != 2 || b.outcomes[0].Kind != crm.Rejected || b.outcomes[0].Code != crm.CodeTerritory {
			t.Errorf("outcomes = %+v, want seq 2 rejected for its territory", b.outcomes)
		}

		b.push(1, first, second) // retry, as if the response was lost
		if got := expectFrame[*syncproto.Pushed](b); got.Seq != 2 {
			t.Errorf("repeated push: got %+v, want seq 2", got)
		}
		b.mutation(createAccount(newID(), "lost on the way", "north"))
		b.push(4, b.mutation(createAccount(newID(), "after a gap", "north")))
		if got := expectFrame[*syncproto.Gap](b); got.Expected != 3 {
			t.Errorf("Gap = %+v, want expected seq 3", got)
		}
		b.assertDigestsMatch(m, crm.Shared, territory(r, "north"))
		if got := len(b.outcomes); got != 1 {
			t.Errorf("%d outcomes after the repeat, want 1", got)
		}
	})
}

func TestSession_RejectsMutationsFromAnotherNode(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		b := r.branch("warsaw", "Warsaw")
		b.connect(r.leader())
		raw := crm.AppendMutation(nil, &crm.Mutation{Node: 1, Incarnation: 1, Seq: 1, Ops: []crm.Op{createAccount(newID(), "x", "north")}})
		b.push(1, raw)
		if got := expectFrame[*syncproto.Refused](b); got.Code != crm.CodeForbidden {
			t.Errorf("refused with %+v", got)
		}
	})
}

func TestSession_ForkFreezesTheNode(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		b := r.branch("warsaw", "Warsaw")
		b.connect(m)
		b.push(1, b.mutation(createAccount(newID(), "original", "north")))
		expectFrame[*syncproto.Pushed](b)
		b.nextSeq, b.chain = 1, crm.ChainHash{}
		b.push(1, b.mutation(createAccount(newID(), "another history", "north")))
		expectFrame[*syncproto.Frozen](b)
		f, err := b.dial(m, b.hello())
		if err != nil {
			t.Fatal(err)
		}
		if _, ok := f.(*syncproto.Frozen); !ok {
			t.Errorf("answered with %s", f.Kind())
		}
	})
}

func TestSession_ChainHashMismatchInHelloFreezesNode(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		b := r.branch("warsaw", "Warsaw")
		b.connect(m)
		b.push(1, b.mutation(createAccount(newID(), "original", "north")))
		expectFrame[*syncproto.Pushed](b)
		b.chain[0]++
		f, err := b.dial(m, b.hello())
		if err != nil {
			t.Fatal(err)
		}
		if _, ok := f.(*syncproto.Frozen); !ok {
			t.Errorf("answered with %s", f.Kind())
		}
	})
}

func TestSession_OldDisksAreReadmittedOrFenced(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		b := r.branch("warsaw", "Warsaw")
		b.connect(m)
		b.push(1, b.mutation(createAccount(newID(), "one", "north")), b.mutation(createAccount(newID(), "two", "north")))
		expectFrame[*syncproto.Pushed](b)
		last := b.chain
		original := b.hello()

		b.nextSeq, b.chain = 2, crm.ChainHash{1} // roll the disk back to before the second edit
		b.connect(m)
		if b.welcome.Incarnation != 2 || b.welcome.LastSeq != 2 || b.welcome.LastHash != last {
			t.Errorf("Welcome for the old copy = %+v", b.welcome)
		}
		b.disconnect()

		f, err := b.dial(m, original)
		if err != nil {
			t.Fatal(err)
		}
		if got, ok := f.(*syncproto.Fenced); !ok || got.Incarnation != 2 {
			t.Errorf("the other disk was answered with %s %+v", f.Kind(), f)
		}
	})
}

func TestSession_FencedWhilePushing(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		b := r.branch("warsaw", "Warsaw")
		b.connect(m)
		b.applyUntil(b.welcome.Head)
		if _, err := m.leaderHandler.admit(t.Context(), crm.NodeID(b.cert.Identity.Node), "test", syncserver.Admission{}); err != nil {
			t.Fatal(err)
		}
		b.push(1, b.mutation(createAccount(newID(), "late", "north")))
		if got := expectFrame[*syncproto.Fenced](b); got.Incarnation != 2 {
			t.Errorf("Fenced = %+v, want incarnation 2", got)
		}
	})
}

func TestSession_DisconnectsUnresponsiveReplica(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		b := r.branch("warsaw", "Warsaw")
		b.ignoreHeartbeats = true
		b.connect(r.leader())
		b.applyUntil(b.welcome.Head)
		for f := b.frame(); f != nil; f = b.frame() {
			if _, ok := f.(*syncproto.Batch); !ok { // the leader renews the lease when a replica joins
				t.Fatalf("got frame %s, want the session to end", f.Kind())
			}
		}
		if n := len(r.leader().server.Sessions()); n != 0 {
			t.Errorf("%d sessions are left", n)
		}
	})
}

func TestSession_SecondOneReplacesTheFirst(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		b := r.branch("warsaw", "Warsaw")
		b.connect(m)
		b.applyUntil(b.welcome.Head)
		twin := &branch{r: r, host: b.host, cert: b.cert, nextSeq: 1, incarnation: 1, timeline: b.timeline, cursor: b.cursor}
		twin.connect(m)
		defer twin.disconnect()
		for f := b.frame(); f != nil; f = b.frame() {
		}
		if list := m.server.Sessions(); len(list) != 1 {
			t.Errorf("got %d sessions, want 1", len(list))
		}
	})
}

// A leader with too many bytes in flight rejects pushes as busy, and accepts them once the backlog clears.
func TestPush_AnOverloadedLeaderIsBusy(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		b, m := r.branch("warsaw", "Warsaw"), r.leader()
		b.connect(m)
		raw := b.mutation(createAccount(newID(), "acme", "north"))
		m.leaderHandler.inFlightBytes.Store(maxInFlightBytes)
		b.push(1, raw)
		if busy := expectFrame[*syncproto.Busy](b); busy.RetryAfterMillis == 0 {
			t.Errorf("Busy has no retry delay: %+v", busy)
		}
		m.leaderHandler.inFlightBytes.Add(-int64(len(raw)))
		b.push(1, raw)
		if p := expectFrame[*syncproto.Pushed](b); p.Seq != 1 {
			t.Errorf("pushed up to %d, want 1", p.Seq)
		}
		if got := m.leaderHandler.inFlightBytes.Load(); got != maxInFlightBytes-int64(len(raw)) {
			t.Errorf("%d bytes are still in flight", got)
		}
	})
}
