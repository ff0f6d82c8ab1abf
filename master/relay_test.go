package master

import (
	"context"
	"crypto/tls"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

// awaitReport waits until the Raft log has the node's cursor and the lowest revision that its pending
// edits refer to.
func (r *testCluster) awaitReport(n crm.NodeID, cursor, minPendingSeenRev crm.Rev) {
	r.t.Helper()
	var st store.NodeState
	start := time.Now()
	r.waitFor("a report to be logged", func() bool {
		r.read(r.leader(), func(tx *store.Tx) (err error) {
			st, _, err = tx.Node(n)
			return err
		})
		return st.Cursor == cursor && st.MinPendingSeenRev == minPendingSeenRev
	})
	if took := time.Since(start); took > 3*reportInterval {
		r.t.Errorf("a report took %v", took)
	}
}

// Reports from a follower's replicas reach the leader without the replicas reconnecting.
func TestReports_ForwardedByFollower(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		b := r.branch("warsaw", "Warsaw")
		b.connect(r.follower())
		rev := r.commit(r.leader(), createAccount(newID(), "Fjord AS", "north"))
		b.applyUntil(rev)
		node := crm.NodeID(b.cert.Identity.Node)
		if err := b.conn.Send(&syncproto.Applied{Cursor: rev, MinPendingSeenRev: 3}); err != nil {
			t.Fatal(err)
		}
		r.awaitReport(node, rev, 3)
		if err := b.conn.Send(&syncproto.Applied{Cursor: rev}); err != nil {
			t.Fatal(err)
		}
		r.awaitReport(node, rev, 0)
	})
}

// A report from a follower or relay with a fast clock must not hide later reports with correct times,
// either before or after it is logged.
func TestReports_TolerateFastClock(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		b := r.branch("warsaw", "Warsaw")
		b.connect(m)
		node := crm.NodeID(b.cert.Identity.Node)
		b.disconnect()
		now := time.Now().UnixMilli()
		m.progress.receiveReport(node, 10, 5, now+3_600_000)
		m.progress.receiveReport(node, 11, 6, now)
		list := m.progress.reports.take(0)
		if want := (fsm.NodeReport{Node: node, Cursor: 11, MinPendingSeenRev: 6, SeenMillis: now}); len(list) != 1 || list[0] != want {
			t.Errorf("pending reports = %+v, want only the one with the correct time", list)
		}
		for _, report := range []fsm.NodeReport{
			{Node: node, Cursor: 10, MinPendingSeenRev: 5, SeenMillis: now + 3_600_000},
			{Node: node, Cursor: 11, MinPendingSeenRev: 7, SeenMillis: now},
		} {
			if err := m.progress.submitReports(t.Context(), []fsm.NodeReport{report}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second) // wait for the bbolt commit
			r.awaitReport(node, report.Cursor, report.MinPendingSeenRev)
		}
	})
}

// A delayed report does not replace a newer one, either before or after it is logged.
func TestReports_NewestWins(t *testing.T) {
	var list reports
	list.add(7, 10, 5, 2000)
	list.add(7, 10, 0, 1000)
	if got := list.take(0); len(got) != 1 || got[0].MinPendingSeenRev != 5 {
		t.Errorf("pending reports = %+v, want only the newest", got)
	}
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		b := r.branch("warsaw", "Warsaw")
		b.connect(m)
		node, now := crm.NodeID(b.cert.Identity.Node), time.Now().UnixMilli()
		b.disconnect()
		for _, report := range []fsm.NodeReport{
			{Node: node, Cursor: 10, MinPendingSeenRev: 5, SeenMillis: now + 1000},
			{Node: node, Cursor: 10, MinPendingSeenRev: 0, SeenMillis: now + 900},
		} {
			if err := m.progress.submitReports(t.Context(), []fsm.NodeReport{report}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second) // wait for the bbolt commit
			r.awaitReport(node, 10, 5)
		}
	})
}

// link opens a link as a relay does.
func (r *testCluster) link(cert *auth.NodeCert, m *testMaster) *syncserver.Link {
	r.t.Helper()
	host := r.net.Host("Warsaw", "relay")
	link := &syncserver.Link{Name: "m", Logger: m.log, Dial: func(ctx context.Context) (*syncproto.Conn, error) {
		raw, err := host.Dial(ctx, m.cfg.SyncAddress)
		if err != nil {
			return nil, err
		}
		c := tls.Client(raw, auth.ClientTLS(cert, r.ca.Cert, time.Now, auth.ExpectMaster, auth.ALPNLink))
		return syncproto.NewConn(c), c.HandshakeContext(ctx)
	}}
	r.t.Cleanup(link.Close)
	return link
}

// A relay may act only for nodes whose territories its site holds, and only while its node record lists it
// as a relay.
func TestRelay_ActsOnlyForAuthorizedNodes(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		relay, madrid := r.branch("warsaw", "Warsaw"), r.branch("madrid", "Madrid")
		m := r.follower()
		self, other := crm.NodeID(relay.cert.Identity.Node), crm.NodeID(madrid.cert.Identity.Node)
		link := r.link(relay.cert, m)
		wantHandshake := func(what string, welcomed bool) {
			t.Helper()
			h := madrid.hello()
			f, err := link.Handshake(t.Context(), h)
			if err != nil {
				t.Fatal(err)
			}
			_, ok := f.(*syncproto.Welcome)
			if ok != welcomed {
				t.Errorf("%s: handshake returned %+v", what, f)
			}
			if w, ok := f.(*syncproto.Welcome); ok {
				madrid.incarnation, madrid.timeline = w.Incarnation, w.Timeline
			}
		}
		wantHandshake("no relay", false)
		rev := r.setSyncAddress(self, "warsaw:7400")
		r.awaitRev(m, rev)
		wantHandshake("a relay without the territory", false)
		rev = r.setGrants(r.leader(), "warsaw", "north", "south")
		r.awaitRev(m, rev)
		wantHandshake("a relay with the territory", true)

		mutations := [][]byte{madrid.mutation(createAccount(newID(), "Sierra", "south"))}
		sub := syncserver.Submission{Node: other, Incarnation: madrid.incarnation, FirstSeq: 1, Mutations: mutations}
		if reply, err := link.Submit(t.Context(), sub); err != nil || reply.LastSeq != 1 {
			t.Errorf("Submit for madrid = %+v, %v; want last seq 1", reply, err)
		}
		if a, err := link.Ask(t.Context(), syncproto.AskLeader); err != nil || a.Code != "" || a.Rev < rev {
			t.Errorf("Ask = %+v, %v; want the leader's revision", a, err)
		}
		report := func(at crm.Rev) {
			t.Helper()
			if err := link.Report(t.Context(), []syncproto.Report{{Node: other, Cursor: at, SeenMillis: time.Now().UnixMilli()}}); err != nil {
				t.Fatal(err)
			}
		}
		report(rev)
		r.awaitReport(other, rev, 0)

		rev = r.setGrants(r.leader(), "warsaw", "north")
		r.awaitRev(m, rev)
		sub.FirstSeq, sub.Mutations = 2, [][]byte{madrid.mutation(createAccount(newID(), "Forged", "south"))}
		_, err := link.Submit(t.Context(), sub)
		wantCode(t, err, syncserver.CodeNotServed)
		report(rev)
		time.Sleep(3 * reportInterval)
		r.read(r.leader(), func(tx *store.Tx) error {
			st, _, err := tx.Node(other)
			if st.Cursor == rev || st.LastSeq != 1 {
				t.Errorf("accepted data for madrid from an unauthorized relay: %+v", st)
			}
			return err
		})
	})
}

// An upstream must not answer a branch's Hello with an error about the relay or master that forwarded it,
// because the branch would conclude that it was removed itself.
func TestRelay_RemovalDoesNotRemoveItsBranches(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		relay, madrid := r.branch("warsaw", "Warsaw"), r.branch("madrid", "Madrid")
		m, other := r.leader(), r.follower()
		r.setSyncAddress(crm.NodeID(relay.cert.Identity.Node), "warsaw:7400")
		r.setGrants(m, "warsaw", "north", "south")
		links := map[string]*syncserver.Link{}
		for what, cert := range map[string]*auth.NodeCert{"relay": relay.cert, "master": other.cert} {
			open := r.link(cert, m)
			f, err := open.Handshake(t.Context(), madrid.hello())
			w, ok := f.(*syncproto.Welcome)
			if !ok {
				t.Fatalf("handshake through the %s returned %+v, %v", what, f, err)
			}
			madrid.incarnation, madrid.timeline = w.Incarnation, w.Timeline
			links["open to the "+what], links["new to the "+what] = open, r.link(cert, m)
		}
		if err := m.RemoveNode(t.Context(), "admin", crm.NodeID(relay.cert.Identity.Node)); err != nil {
			t.Fatal(err)
		}
		r.kill(other)
		r.evict(other)
		edit := syncserver.Submission{
			Node:        crm.NodeID(madrid.cert.Identity.Node),
			Incarnation: madrid.incarnation,
			FirstSeq:    1,
			Mutations:   [][]byte{madrid.mutation(createAccount(newID(), "Sierra", "south"))},
		}
		for what, link := range links {
			f, err := link.Handshake(t.Context(), madrid.hello())
			if _, ok := f.(*syncproto.Busy); !ok && err == nil {
				t.Errorf("%s: the branch's handshake returned %+v", what, f)
			}
			if _, err := link.Submit(t.Context(), edit); err == nil || !syncserver.IsTransient(err) {
				t.Errorf("%s: Submit: got %v, want a transient error", what, err)
			}
			if a, err := link.Ask(t.Context(), syncproto.AskContacts); err == nil && len(a.Contacts) > 0 {
				t.Errorf("%s: a removed node received the contacts %+v", what, a.Contacts)
			}
		}
	})
}

// A master that joined as a nonvoter replicates the log and serves replicas, but does not vote until it is
// promoted.
func TestNonvoter_FollowsAndServes(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		joined, cert, err := r.join(r.token("hq", auth.RoleNonvoter), auth.RoleNonvoter, func(j *syncproto.Join) {
			j.Sync, j.Raft = syncAddress(4), raftAddress(4)
		})
		if err != nil || cert.Identity.Role != auth.RoleMaster {
			t.Fatalf("joined as %+v: %v", cert, err)
		}
		nonvoter := r.start(&testMaster{cert: cert, dir: t.TempDir()}, 4)
		suffrage := func() string {
			peers, err := r.leader().ListPeers(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			for _, p := range peers {
				if p.ID == string(raftnode.ServerID(joined.Node)) {
					return p.Suffrage
				}
			}
			return ""
		}
		r.waitFor("the nonvoter to follow", func() bool {
			return nonvoter.raftNode.Head() > 0 && nonvoter.raftNode.Head() == r.leader().raftNode.Head() && suffrage() == "nonvoter"
		})
		time.Sleep(2 * time.Minute)
		if s := suffrage(); s != "nonvoter" {
			t.Errorf("the nonvoter became a %s by itself", s)
		}

		b := r.branch("warsaw", "Warsaw")
		b.connect(nonvoter)
		b.push(1, b.mutation(createAccount(newID(), "Made below the nonvoter", "north")))
		expectFrame[*syncproto.Pushed](b)
		rev := r.commit(r.leader(), createAccount(newID(), "Made above it", "north"))
		b.applyUntil(rev)
		b.assertDigestsMatch(nonvoter, crm.Shared, territory(r, "north"))
		if err := b.conn.Send(&syncproto.Applied{Cursor: rev}); err != nil {
			t.Fatal(err)
		}
		r.awaitReport(crm.NodeID(b.cert.Identity.Node), rev, 0)

		if _, err := r.leader().membership.checkRemovable(joined.Node); err != nil {
			t.Errorf("a nonvoter cannot be removed: %v", err)
		}
		info, _ := r.leader().nodeInfo(joined.Node)
		r.commit(r.leader(), edittest.PatchOp(crm.EntityNode, info.Record, crm.NodeSuffrage, crm.ChoiceValue("voter")))
		r.waitFor("the nonvoter to vote", func() bool { return suffrage() == "voter" })
	})
}

// The last voter cannot be removed, regardless of the number of nonvoters.
func TestNonvoter_DoesNotReplaceAVoter(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		_, cert, err := r.join(r.token("hq", auth.RoleNonvoter), auth.RoleNonvoter, func(j *syncproto.Join) {
			j.Sync, j.Raft = syncAddress(2), raftAddress(2)
		})
		if err != nil {
			t.Fatal(err)
		}
		nonvoter := r.start(&testMaster{cert: cert, dir: t.TempDir()}, 2)
		r.waitFor("the nonvoter to follow", func() bool { return nonvoter.raftNode.Head() > 0 })
		_, err = m.membership.checkRemovable(1)
		wantCode(t, err, crm.CodeForbidden)
	})
}

// setSyncAddress sets the sync address in a node's record.
func (r *testCluster) setSyncAddress(n crm.NodeID, addr string) crm.Rev {
	r.t.Helper()
	m := r.leader()
	info, ok := m.nodeInfo(n)
	if !ok {
		r.t.Fatalf("node %d is not known", n)
	}
	return r.commit(m, edittest.PatchOp(crm.EntityNode, info.Record, crm.NodeSyncAddr, crm.TextValue(addr)))
}

func (r *testCluster) awaitRev(m *testMaster, rev crm.Rev) {
	r.t.Helper()
	r.waitFor("a master to catch up", func() bool { return m.raftNode.Head() >= rev })
}

// A node may update its address and audit log head in its own record, and nothing else. An audit log that
// shrinks is detected.
func TestFSM_ANodeAnnouncesItself(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		b, other := r.branch("warsaw", "Warsaw"), r.branch("madrid", "Madrid")
		b.connect(m)
		info, _ := m.nodeInfo(crm.NodeID(b.cert.Identity.Node))
		foreign, _ := m.nodeInfo(crm.NodeID(other.cert.Identity.Node))
		for i, c := range []struct {
			op   crm.Op
			want crm.OutcomeKind
		}{
			{edittest.PatchOp(crm.EntityNode, info.Record, crm.NodeSyncAddr, crm.TextValue("warsaw:7400")), crm.Accepted},
			{edittest.PatchOp(crm.EntityNode, foreign.Record, crm.NodeSyncAddr, crm.TextValue("warsaw:7400")), crm.Rejected},
			{edittest.PatchOp(crm.EntityNode, info.Record, crm.NodeRole, crm.ChoiceValue("master")), crm.Rejected},
			{edittest.PatchOp(crm.EntityNode, info.Record, crm.NodeStatus, crm.ChoiceValue("active")), crm.Rejected},
			{crm.Op{Kind: crm.OpDelete, Entity: crm.EntityNode, Record: info.Record, BaseVersion: crm.Version{Rev: crm.Pending - 1}}, crm.Rejected},
			{edittest.PatchOp(crm.EntityNode, foreign.Record, crm.NodeAuditHead, crm.TextValue("9:x")), crm.Rejected},
			{edittest.PatchOp(crm.EntityNode, info.Record, crm.NodeAuditHead, crm.TextValue("9:x")), crm.Accepted},
			{edittest.PatchOp(crm.EntityNode, info.Record, crm.NodeAuditHead, crm.TextValue("10:y")), crm.Accepted},
			{edittest.PatchOp(crm.EntityNode, info.Record, crm.NodeAuditHead, crm.TextValue("9:x")), crm.Merged},
			{edittest.PatchOp(crm.EntityNode, info.Record, crm.NodeAuditHead, crm.TextValue("9:z")), crm.Merged},
			{edittest.PatchOp(crm.EntityNode, info.Record, crm.NodeAuditHead, crm.Value{}), crm.Merged},
		} {
			b.push(crm.Seq(i+1), b.mutation(c.op))
			for b.decidedSeq < crm.Seq(i+1) {
				if batch, ok := b.frame().(*syncproto.Batch); ok {
					b.apply(batch)
				}
			}
			got := crm.Accepted
			for _, o := range b.outcomes {
				if o.Seq == crm.Seq(i+1) {
					got = o.Kind
				}
			}
			if got != c.want {
				t.Errorf("op %d: %s, want %s", i, got, c.want)
			}
		}
	})
}

// A follower reports how stale it is, especially when partitioned, so that a branch does not mistake its
// state for the leader's.
func TestAge_GrowsOnPartitionedFollower(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		b := r.branch("warsaw", "Warsaw")
		b.connect(r.leader())
		b.disconnect()
		welcomeAge := func(m *testMaster) time.Duration {
			t.Helper()
			f, err := b.dial(m, b.hello())
			if err != nil {
				t.Fatal(err)
			}
			w, ok := f.(*syncproto.Welcome)
			if !ok {
				t.Fatalf("handshake returned %+v", f)
			}
			b.conn.Close()
			time.Sleep(10 * time.Second) // stay below the handshake rate limit
			return time.Duration(w.AgeMillis) * time.Millisecond
		}
		if age := welcomeAge(r.leader()); age != 0 {
			t.Errorf("the leader's age is %v", age)
		}
		f := r.follower()
		if age := welcomeAge(f); age <= 0 || age > 2*lagInterval {
			t.Errorf("a follower's age is %v", age)
		}
		cut := time.Now()
		for _, m := range r.masters {
			if m != f {
				if err := r.net.Cut(masterCities[int(m.node)%3], masterCities[int(f.node)%3]); err != nil {
					t.Fatal(err)
				}
			}
		}
		time.Sleep(time.Minute)
		if age, want := welcomeAge(f), time.Since(cut)-20*time.Second; age < want {
			t.Errorf("the age of a follower that was cut off is %v, want at least %v", age, want)
		}
	})
}
