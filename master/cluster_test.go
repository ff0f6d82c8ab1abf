package master

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

func TestCluster_AFollowerServesReplicasAndForwards(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		m := r.follower()
		b := r.branch("warsaw", "Warsaw")
		b.connect(m)
		if b.welcome.IsLeader || b.welcome.Incarnation != 1 || len(b.welcome.Masters) != 3 {
			t.Errorf("Welcome = %+v, want incarnation 1 and 3 masters from a follower", b.welcome)
		}
		raw := b.mutation(createAccount(newID(), "Fjord AS", "north"))
		b.push(1, raw)
		if got := expectFrame[*syncproto.Pushed](b); got.Seq != 1 {
			t.Errorf("Pushed = %+v, want seq 1", got)
		}
		for b.decidedSeq < 1 {
			b.apply(expectFrame[*syncproto.Batch](b))
		}
		b.push(1, raw)
		if got := expectFrame[*syncproto.Pushed](b); got.Seq != 1 {
			t.Errorf("repeated push: got %+v, want seq 1", got)
		}
		b.push(3, crm.AppendMutation(nil, &crm.Mutation{Node: crm.NodeID(b.cert.Identity.Node), Incarnation: 1, Seq: 3}))
		if got := expectFrame[*syncproto.Gap](b); got.Expected != 2 {
			t.Errorf("Gap = %+v, want expected seq 2", got)
		}

		if err := b.conn.Send(&syncproto.Ask{ID: 7, What: syncproto.AskLeader}); err != nil {
			t.Fatal(err)
		}
		if got := expectFrame[*syncproto.Answer](b); got.ID != 7 || got.Code != "" || got.Rev != r.leader().raftNode.Head() {
			t.Errorf("answer %+v, the leader is at %d", got, r.leader().raftNode.Head())
		}
		b.applyUntil(m.raftNode.Head())
		b.assertDigestsMatch(m, crm.Shared, territory(r, "north"))

		b.nextSeq, b.chain = 1, crm.ChainHash{} // only the leader can admit a rolled-back disk
		b.connect(m)
		if b.welcome.Incarnation != 2 || b.welcome.LastSeq != 1 {
			t.Errorf("Welcome for the old copy = %+v", b.welcome)
		}
		b.push(2, crm.AppendMutation(nil, &crm.Mutation{Node: crm.NodeID(b.cert.Identity.Node), Incarnation: 2, Seq: 2, Prev: crm.ChainHash{9}}))
		expectFrame[*syncproto.Frozen](b)
	})
}

func TestCluster_FollowerCommitsItsOwnEdits(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		m := r.follower()
		id := newID()
		rev := r.commit(m, createAccount(id, "Fjord AS", "north"))
		// The edit is immediately readable on the master that wrote it.
		r.read(m, func(tx *store.Tx) error {
			rec, err := tx.Record(entityAccount, id)
			if err == nil && (rec == nil || rec.Stamp.Rev != rev || rec.Stamp.Node != m.node) {
				t.Errorf("record %+v, want rev %d of node %d", rec, rev, m.node)
			}
			return err
		})
		o, ok, err := m.Outcome(1)
		if err != nil || !ok || o.Kind != crm.Accepted {
			t.Errorf("Outcome(1) = %+v, %v, %v; want accepted", o, ok, err)
		}
		_, err = m.Commit(t.Context(), crm.Request{Actor: "boss", Ops: []crm.Op{createAccount(id, "again", "north")}})
		wantCode(t, err, crm.CodeExists)
	})
}

func TestCluster_FollowersDoNotWaitForTheCommitTimeout(t *testing.T) {
	const commitTimeout = 50 * time.Millisecond // Raft's CommitTimeout
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		var checkpoints sync.WaitGroup
		defer checkpoints.Wait()
		for i := range 5 {
			if i%2 == 1 { // an entry without edits enters the log before the edit is committed
				checkpoints.Go(func() {
					time.Sleep(time.Millisecond)
					r.leader().Checkpoint(t.Context())
				})
			}
			rev := r.commit(r.leader(), createAccount(newID(), "Fjord AS", "north"))
			committedAt := time.Now()
			for _, m := range r.masters {
				if err := m.raftNode.WaitRev(t.Context(), rev); err != nil {
					t.Fatal(err)
				}
			}
			if took, limit := time.Since(committedAt), commitTimeout*2/3; took > limit {
				t.Errorf("the followers applied the edit after %v, want at most %v", took, limit)
			}
		}
	})
}

func TestCluster_FailoverAppliesEachEditOnce(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		b := r.branch("warsaw", "Warsaw")
		author := r.follower()
		b.connect(author)
		b.applyUntil(author.raftNode.Head())

		// Ten workers on a follower and one branch keep writing while the leader is killed.
		var workers sync.WaitGroup
		var mu sync.Mutex
		accepted := map[crm.RecordID]bool{}
		for worker := range 10 {
			workers.Go(func() {
				for i := range 20 {
					id := newID()
					ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
					got, err := author.Commit(ctx, crm.Request{Actor: "clerk", Ops: []crm.Op{createAccount(id, fmt.Sprintf("%d/%d", worker, i), "north")}})
					cancel()
					if err != nil {
						t.Errorf("worker %d: %v", worker, err)
						return
					}
					mu.Lock()
					accepted[id] = got.Outcome.Kind == crm.Accepted
					mu.Unlock()
					time.Sleep(100 * time.Millisecond)
				}
			})
		}
		for seq := crm.Seq(1); seq <= 40; seq++ {
			b.push(seq, b.mutation(createAccount(newID(), fmt.Sprintf("pushed %d", seq), "north")))
			if seq == 20 {
				r.kill(r.leader())
			}
			time.Sleep(50 * time.Millisecond)
		}
		workers.Wait()
		for b.decidedSeq < 40 {
			switch f := b.frame().(type) {
			case *syncproto.Batch:
				b.apply(f)
			case *syncproto.Busy:
				time.Sleep(time.Duration(f.RetryAfterMillis) * time.Millisecond)
				t.Log("busy:", f.Reason)
				b.repush()
			case *syncproto.Pushed:
			case *syncproto.Gap:
				b.repush()
			default:
				t.Fatalf("got %T %+v", f, f)
			}
		}
		b.applyUntil(author.raftNode.Head())
		b.assertDigestsMatch(author, crm.Shared, territory(r, "north"))
		if len(accepted) != 200 {
			t.Errorf("%d edits were accepted, want 200", len(accepted))
		}
		for id, ok := range accepted {
			if b.base[store.RecordKey{Entity: entityAccount, ID: id}] == nil || !ok {
				t.Errorf("account %s: accepted=%v, want it accepted and replicated to the branch", id, ok)
			}
		}
		if n := countOf(b, entityAccount); n != 240 {
			t.Errorf("%d accounts, want 240", n)
		}
	})
}

func TestCluster_WithoutAMajority(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		b := r.branch("warsaw", "Warsaw")
		m := r.follower()
		b.connect(m)
		b.applyUntil(m.raftNode.Head())
		time.Sleep(time.Second) // let the admission replicate to this master
		for _, other := range r.masters {
			if other != m {
				r.kill(other)
			}
		}
		r.waitFor("the last master to report no leader", func() bool { return crm.CodeOf(m.Ready()) == crm.CodeNoLeader })

		_, err := m.Commit(t.Context(), crm.Request{Actor: "boss", Ops: []crm.Op{createAccount(newID(), "x", "north")}})
		wantCode(t, err, crm.CodeNoLeader)
		if _, err := m.Read(t.Context(), crm.Consistency{Level: crm.Local}, func(*store.Reader) error { return nil }); err != nil {
			t.Error(err)
		}
		_, err = m.Read(t.Context(), crm.Consistency{Level: crm.Leader}, func(*store.Reader) error { return nil })
		wantCode(t, err, crm.CodeNoLeader)
		peers, err := m.ListPeers(t.Context())
		if err != nil || len(peers) != 3 || !peers[0].Stale {
			t.Errorf("ListPeers = %+v, %v; want 3 stale peers", peers, err)
		}

		b.push(1, b.mutation(createAccount(newID(), "x", "north")))
		if got := expectFrame[*syncproto.Busy](b); got.RetryAfterMillis == 0 {
			t.Errorf("Busy has no retry delay: %+v", got)
		}
		b.connect(m) // the replica still gets its feed
		b.apply(expectFrame[*syncproto.Batch](b))
		fresh := b.hello()
		fresh.Incarnation = 0 // but a new disk cannot be admitted
		f, err := b.dial(m, fresh)
		if err != nil {
			t.Fatal(err)
		}
		if _, ok := f.(*syncproto.Busy); !ok {
			t.Errorf("Hello from a new disk: got %s, want Busy", f.Kind())
		}
	})
}

func TestCluster_ResumesAfterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestCluster(t, 1, func(_ int, c *Config) { c.Volatile = false })
		m := r.leader()
		for i := range 5 {
			r.commit(m, createAccount(newID(), fmt.Sprint(i), "north"))
		}
		r.awaitHead(m)
		before := m.Status()
		r.kill(m)
		r.start(m, 1)
		r.leader()
		// Without replicas, a restarted leader keeps its lease, so the restart adds no edit.
		r.waitFor("the replay", func() bool { return m.raftNode.Head() >= before.Revision })
		synctest.Wait()
		r.commit(m, createAccount(newID(), "after", "north"))
		r.awaitHead(m)
		if s := m.Status(); s.Timeline != before.Timeline || s.Seq != before.Seq+1 || s.Revision != before.Revision+1 {
			t.Errorf("status %+v, before %+v", s, before)
		}
		// A repeated Bootstrap skips what already exists, and the master is not ready until it completes.
		stopped, stop := context.WithCancel(t.Context())
		stop()
		if err := m.Bootstrap(stopped, Initial{Catalog: testCatalog()}); err == nil || crm.CodeOf(m.Ready()) != crm.CodeUnavailable {
			t.Errorf("interrupted bootstrap: error %v, Ready() = %v; want both to fail", err, m.Ready())
		}
		extended := testCatalog()
		extended[1].Ops = append(extended[1].Ops, createAccount(newID(), "beside what is there", "north"))
		if err := errors.Join(m.Bootstrap(t.Context(), Initial{Catalog: extended}), m.Ready()); err != nil {
			t.Error(err)
		}
		if head := m.Status().Revision; head != before.Revision+2 {
			t.Errorf("the head is %d, want %d: the rest of a partly applied request must be committed", head, before.Revision+2)
		}
		if found, err := m.Check(t.Context()); err != nil || len(found) > 0 {
			t.Errorf("check found %v, %v", found, err)
		}
	})
}

func TestCluster_AMasterAnnouncesItsNewAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		http := ""
		r := newTestCluster(t, 1, func(_ int, c *Config) { c.Volatile, c.URL = false, http })
		m := r.leader()
		r.kill(m)
		http = "m1:8080"
		r.start(m, 1)
		r.waitFor("the node record to be updated", func() bool {
			n, ok := m.nodeInfo(1)
			return ok && n.URL == http
		})
		head := m.raftNode.Head()
		time.Sleep(time.Minute)
		if now := m.raftNode.Head(); now != head {
			t.Errorf("the head went from %d to %d while nothing happened", head, now)
		}
	})
}

func TestCluster_TransferLeader(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		m, to := r.leader(), r.follower()
		wantCode(t, to.TransferLeader(t.Context(), ""), crm.CodeNoLeader)
		if err := m.TransferLeader(t.Context(), string(raftnode.ServerID(to.node))); err != nil {
			t.Fatal(err)
		}
		r.waitFor("the leadership transfer", func() bool { return to.Leading() })
		r.commit(m, createAccount(newID(), "by the old leader", "north"))
	})
}

func TestRead_Levels(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		leader, m := r.leader(), r.follower()
		id := newID()
		rev := r.commit(leader, createAccount(id, "Fjord AS", "north"))
		readAt := func(consistency crm.Consistency) crm.Freshness {
			t.Helper()
			f, err := m.Read(t.Context(), consistency, func(rd *store.Reader) error {
				rec, err := rd.Record(entityAccount, id)
				if rec == nil {
					t.Errorf("%s does not show the record", consistency.Level)
				}
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
			return f
		}
		f := readAt(crm.Consistency{Level: crm.Leader})
		if f.Rev < rev || !f.Connected || time.Since(f.AsOf) > time.Second || f.Node != m.node {
			t.Errorf("unexpected freshness after a leader read: %+v", f)
		}
		id = newID()
		rev = r.commit(leader, createAccount(id, "next", "north"))
		readAt(crm.Consistency{Level: crm.Session, Session: crm.SessionToken{Timeline: f.Timeline, Rev: rev}})
		id = newID()
		r.commit(leader, createAccount(id, "own", "north"))
		readAt(crm.Consistency{Level: crm.Bounded, MaxStale: time.Millisecond})

		readNothing := func(*store.Reader) error { return nil }
		futureRev := crm.SessionToken{Timeline: f.Timeline, Rev: rev + 1000}
		_, err := m.Read(t.Context(), crm.Consistency{Level: crm.Session, Session: futureRev}, readNothing)
		wantCode(t, err, crm.CodeStale)
		otherTimeline := crm.SessionToken{Timeline: f.Timeline + 1}
		_, err = m.Read(t.Context(), crm.Consistency{Level: crm.Session, Session: otherTimeline}, readNothing)
		wantCode(t, err, crm.CodeStale)
		_, err = m.Read(t.Context(), crm.Consistency{Level: "guess"}, readNothing)
		wantCode(t, err, crm.CodeInvalid)
	})
}

func TestReports_AndTrim(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		retention := m.cfg.KeepDeleted
		m.cfg.KeepDeleted = time.Nanosecond
		b, other := r.branch("warsaw", "Warsaw"), r.branch("madrid", "Madrid")
		b.connect(m)
		other.connect(m)
		id := newID()
		r.commit(m, createAccount(id, "Fjord AS", "north"))
		deleted := r.commit(m, crm.Op{Kind: crm.OpDelete, Entity: entityAccount, Record: id, BaseVersion: crm.Version{Rev: crm.Pending - 1}})
		b.applyUntil(deleted)
		other.applyUntil(deleted)
		tombstone := func() (exists bool) {
			r.read(m, func(tx *store.Tx) error {
				rec, err := tx.Record(entityAccount, id)
				exists = rec != nil
				return err
			})
			return exists
		}
		sendErr := b.conn.Send(&syncproto.Applied{Cursor: b.cursor, MinPendingSeenRev: 1}) // an op in its outbox refers to revision 1
		time.Sleep(2 * reportInterval)
		if err := m.progress.trim(t.Context()); err != nil || sendErr != nil {
			t.Fatal(err, sendErr)
		}
		time.Sleep(time.Second) // wait for the bbolt commit
		if !tombstone() {
			t.Error("dropped a tombstone that a pending edit may refer to")
		}
		if err := b.conn.Send(&syncproto.Applied{Cursor: b.cursor}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * reportInterval)
		m.cfg.KeepDeleted = retention
		if err := m.progress.trim(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if !tombstone() {
			t.Error("a record cannot be restored a minute after it was deleted")
		}
		m.cfg.KeepDeleted = time.Nanosecond
		if err := m.progress.trim(t.Context()); err != nil {
			t.Fatal(err)
		}
		r.waitFor("the tombstone to be dropped", func() bool { return !tombstone() })

		list, err := m.Members(t.Context())
		if err != nil || len(list) != 3 {
			t.Fatalf("%d members, %v", len(list), err)
		}
		warsaw := list[1]
		connected := warsaw.Session && warsaw.RTT >= 5*time.Millisecond && !warsaw.LastSeen.IsZero()
		masterLeads := list[0].Raft == "voter" && list[0].Leader
		if !connected || warsaw.Cursor != b.cursor || warsaw.Site != "warsaw" || !masterLeads {
			t.Errorf("unexpected members: %+v", list)
		}

		// A replica whose cursor is older than the trim cannot learn of the deletion incrementally.
		b.disconnect()
		b.cursor = deleted - 1
		b.connect(m)
		batch := expectFrame[*syncproto.Batch](b)
		if len(batch.FullTerritories) != 2 {
			t.Errorf("batch.FullTerritories = %v, want both territories", batch.FullTerritories)
		}
	})
}

func TestSubscribe_DeliversChanges(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		r.awaitHead(m)
		time.Sleep(time.Second)
		ctx, cancel := context.WithCancel(t.Context())
		changes := m.Subscribe(ctx)
		id := newID()
		rev := r.commit(m, createAccount(id, "Fjord AS", "north"))
		if got, want := <-changes, (crm.Change{Entity: entityAccount, Record: id, Rev: rev}); got != want {
			t.Errorf("change %+v, want %+v", got, want)
		}
		cancel()
		for range changes {
		}
		slow := m.Subscribe(t.Context())
		for range store.MaxUnreadChanges/100 + 1 {
			var ops []crm.Op
			for range 100 {
				ops = append(ops, createAccount(newID(), "one of many", "north"))
			}
			r.commit(m, ops...)
		}
		synctest.Wait() // changes are published after Commit returns
		n := 0
		for range slow {
			n++
		}
		if n > store.MaxUnreadChanges {
			t.Errorf("%d changes were buffered, want at most MaxUnread", n)
		}
	})
}

// Until its election timeout, a follower sends its first edit to the restarted master, which no longer leads.
func TestCluster_FirstEditWaitsForTheSuccessorOfARestartedLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTestCluster(t, 3, func(_ int, c *Config) { c.Volatile = false })
		restart := func(m *testMaster) {
			n := int(m.node)
			r.kill(m)
			r.start(m, n)
		}
		author := r.follower()
		restart(author) // it now needs a new admission
		r.waitFor("the follower to be ready", func() bool { return author.Ready() == nil })
		restart(r.leader())
		r.commit(author, createAccount(newID(), "first", "north"))
	})
}
