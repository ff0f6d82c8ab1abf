package master

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Status shows when and why a node was frozen, and Thaw unblocks it.
func TestThaw(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		m := r.leader()
		b := r.branch("warsaw", "Warsaw")
		node := b.hello().Node
		b.connect(m)
		b.push(1, b.mutation(createAccount(newID(), "original", "north")))
		expectFrame[*syncproto.Pushed](b)
		start := time.Now().Truncate(time.Millisecond)
		b.nextSeq, b.chain = 1, crm.ChainHash{}
		b.push(1, b.mutation(createAccount(newID(), "another history", "north")))
		expectFrame[*syncproto.Frozen](b)
		var frozen []api.FrozenNode
		r.waitFor("the freeze to be seen", func() bool { frozen = m.Status().Frozen; return len(frozen) > 0 })
		if f := frozen[0]; f.Node != node || f.Site != "warsaw" || f.Reason == "" || f.Since.Before(start) || f.Since.After(time.Now()) {
			t.Errorf("unexpected frozen node status: %+v", f)
		}

		if err := r.follower().Thaw(t.Context(), "ana", node); crm.CodeOf(err) != crm.CodeNoLeader {
			t.Errorf("Thaw on a follower: got %v, want no_leader", err)
		}
		if err := m.Thaw(t.Context(), "ana", 99); crm.CodeOf(err) != crm.CodeNotFound {
			t.Errorf("unknown node: %v", err)
		}
		if err := m.Thaw(t.Context(), "ana", m.node); crm.CodeOf(err) != crm.CodeGuard {
			t.Errorf("master that is not frozen: %v", err)
		}
		if err := m.Thaw(t.Context(), "ana", node); err != nil || len(m.Status().Frozen) > 0 {
			t.Errorf("thaw: %v, then %+v", err, m.Status().Frozen)
		}
		w, err := b.dial(m, b.hello())
		if got, ok := w.(*syncproto.Welcome); err != nil || !ok || got.Incarnation != 2 || got.LastSeq != 1 || len(got.ChainHistory) != 1 {
			t.Errorf("first disk after the thaw: got %+v, %v; want a Welcome with incarnation 2", w, err)
		}
		other := b.hello()
		other.Incarnation, other.Chain = 1, crm.ChainHash{1}
		if f, err := b.dial(m, other); err != nil || f.Kind() != syncproto.KindFenced {
			t.Errorf("second disk after the thaw: got %+v, %v; want Fenced", f, err)
		}
	})
}

// If several disks of a thawed node send a Hello at the same time, exactly one is admitted.
func TestThaw_AdmitsOneDisk(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m, b := r.leader(), r.branch("warsaw", "Warsaw")
		b.connect(m)
		b.push(1, b.mutation(createAccount(newID(), "original", "north")))
		expectFrame[*syncproto.Pushed](b)
		b.disconnect()
		if err := errors.Join(m.leaderHandler.freeze(t.Context(), b.hello().Node, "test"), m.Thaw(t.Context(), "ana", b.hello().Node)); err != nil {
			t.Fatal(err)
		}
		var kinds [4]syncproto.Kind
		var handshakes sync.WaitGroup
		for i := range kinds {
			h := b.hello()
			h.Chain = crm.ChainHash{byte(i)}
			handshakes.Go(func() {
				f, err := m.leaderHandler.Handshake(t.Context(), h)
				if err != nil {
					t.Error(err)
					return
				}
				kinds[i] = f.Kind()
			})
		}
		handshakes.Wait()
		slices.Sort(kinds[:])
		if kinds != [4]syncproto.Kind{syncproto.KindWelcome, syncproto.KindFenced, syncproto.KindFenced, syncproto.KindFenced} {
			t.Errorf("handshake responses = %v, want one Welcome and three Fenced", kinds)
		}
	})
}

// Several disks of one node are admitted before any gets a response, as can happen with two leaders. Each
// disk gets its own incarnation or an error.
func TestAdmit_NoTwoDisksGetOneIncarnation(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m, b := r.leader(), r.branch("warsaw", "Warsaw")
		var incarnations [8]crm.Incarnation
		var wg sync.WaitGroup
		for i := range incarnations {
			wg.Go(func() {
				s, err := m.leaderHandler.admit(t.Context(), b.hello().Node, "test", syncserver.Admission{byte(i + 1)})
				if err == nil {
					incarnations[i] = s.State.Incarnation
				} else if crm.CodeOf(err) != crm.CodeStale {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		slices.Sort(incarnations[:])
		for i, n := range incarnations[1:] {
			if n != 0 && n == incarnations[i] {
				t.Errorf("incarnations = %v, want no duplicates", incarnations)
				break
			}
		}
	})
}

// The leader and its followers track their last contact even without gossip.
func TestMembers_TrackLastContact(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		time.Sleep(3 * lagInterval)
		leader, follower := r.leader(), r.follower()
		hasRecentContact := func(at *testMaster, n crm.NodeID) bool {
			list, err := at.Members(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range list {
				if m.Node == n {
					return time.Since(m.LastSeen) <= 2*lagInterval
				}
			}
			return false
		}
		if !hasRecentContact(leader, follower.Master.node) || !hasRecentContact(follower, leader.Master.node) {
			t.Error("the leader and the follower have no recent last contact with each other")
		}
	})
}
