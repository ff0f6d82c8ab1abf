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

// A disk that was renumbered leaves out numbers: the chain hash tells that nothing
// is missing.
func TestFSM_NumbersMayBeLeftOut(t *testing.T) {
	b := newBench(t)
	c := first()
	b.accept(c, territoryOp("one"))
	further := *c
	further.seq += 5
	raw := further.mutation(territoryOp("two"))
	lost := further
	if d := b.must(c.push(lost.mutation(territoryOp("three")))); d[0].Gap != 2 {
		t.Errorf("chained to one that never came: %+v", d)
	}
	if d := b.must(c.push(raw)); d[0].Kind != crm.Accepted || b.node(1).LastSeq != 7 {
		t.Errorf("chained to the last one: %+v", d)
	}
	if d := b.must(c.push(raw)); !d[0].Duplicate {
		t.Errorf("repeated: %+v", d)
	}
}

// Head office sees since when and why a node is frozen, and lets it go on.
func TestThaw(t *testing.T) {
	inRig(t, 3, func(t *testing.T, r *rig) {
		m := r.leader()
		b := r.branch("warsaw", "Warsaw")
		node := b.hello().Node
		b.connect(m)
		b.push(1, b.mutation(createAccount(newID(), "original", "north")))
		want[*syncproto.Pushed](b)
		began := time.Now().Truncate(time.Millisecond)
		b.next, b.chain = 1, crm.ChainHash{}
		b.push(1, b.mutation(createAccount(newID(), "another history", "north")))
		want[*syncproto.Frozen](b)
		var frozen []api.Frozen
		r.waitFor("the freeze to be seen", func() bool { frozen = m.Status().Frozen; return len(frozen) > 0 })
		if f := frozen[0]; f.Node != node || f.Site != "warsaw" || f.Reason == "" || f.Since.Before(began) || f.Since.After(time.Now()) {
			t.Errorf("frozen: %+v", f)
		}

		if err := r.follower().Thaw(t.Context(), "ana", node); crm.CodeOf(err) != crm.CodeNoLeader {
			t.Errorf("at a follower: %v", err)
		}
		if err := m.Thaw(t.Context(), "ana", 99); crm.CodeOf(err) != crm.CodeNotFound {
			t.Errorf("of no node: %v", err)
		}
		if err := m.Thaw(t.Context(), "ana", m.node); crm.CodeOf(err) != crm.CodeGuard {
			t.Errorf("of a master that is not frozen: %v", err)
		}
		if err := m.Thaw(t.Context(), "ana", node); err != nil || len(m.Status().Frozen) > 0 {
			t.Errorf("thaw: %v, then %+v", err, m.Status().Frozen)
		}
		w, err := b.dial(m, b.hello())
		if got, ok := w.(*syncproto.Welcome); err != nil || !ok || got.Incarnation != 2 || got.LastSeq != 1 || len(got.Trail) != 1 {
			t.Errorf("the next disk got %+v, %v", w, err)
		}
		other := b.hello()
		other.Incarnation, other.Chain = 1, crm.ChainHash{1}
		if f, err := b.dial(m, other); err != nil || f.Kind() != syncproto.KindFenced {
			t.Errorf("the disk after it got %+v, %v", f, err)
		}
	})
}

// Both disks of a thawed node say Hello at the same moment: one is let in.
func TestThaw_LetsOneDiskIn(t *testing.T) {
	inRig(t, 1, func(t *testing.T, r *rig) {
		m, b := r.leader(), r.branch("warsaw", "Warsaw")
		b.connect(m)
		b.push(1, b.mutation(createAccount(newID(), "original", "north")))
		want[*syncproto.Pushed](b)
		b.hangUp()
		if err := errors.Join(m.Freeze(t.Context(), b.hello().Node, "test"), m.Thaw(t.Context(), "ana", b.hello().Node)); err != nil {
			t.Fatal(err)
		}
		var kinds [4]syncproto.Kind
		var greeting sync.WaitGroup
		for i := range kinds {
			h := b.hello()
			h.Chain = crm.ChainHash{byte(i)}
			greeting.Go(func() {
				f, err := lead{m.Master}.Greet(t.Context(), h)
				if err != nil {
					t.Error(err)
					return
				}
				kinds[i] = f.Kind()
			})
		}
		greeting.Wait()
		slices.Sort(kinds[:])
		if kinds != [4]syncproto.Kind{syncproto.KindWelcome, syncproto.KindFenced, syncproto.KindFenced, syncproto.KindFenced} {
			t.Errorf("the disks got %v", kinds)
		}
	})
}

// Two disks of one node are admitted one after the other before either is answered, as by
// two leaders: each Welcome is of the disk's own incarnation, or there is none.
func TestAdmit_NoTwoDisksGetOneIncarnation(t *testing.T) {
	inRig(t, 1, func(t *testing.T, r *rig) {
		m, b := r.leader(), r.branch("warsaw", "Warsaw")
		var given [8]crm.Incarnation
		var admitting sync.WaitGroup
		for i := range given {
			admitting.Go(func() {
				s, err := m.admit(t.Context(), b.hello().Node, "test", syncserver.Admission{byte(i + 1)})
				if err == nil {
					given[i] = s.State.Incarnation
				} else if crm.CodeOf(err) != crm.CodeStale {
					t.Error(err)
				}
			})
		}
		admitting.Wait()
		slices.Sort(given[:])
		for i, n := range given[1:] {
			if n != 0 && n == given[i] {
				t.Errorf("the disks got %v", given)
				break
			}
		}
	})
}

// Without gossip too the leader hears of the others, and they of it.
func TestMembers_HeardOfEachOther(t *testing.T) {
	inRig(t, 3, func(t *testing.T, r *rig) {
		time.Sleep(3 * lagEvery)
		leader, follower := r.leader(), r.follower()
		heard := func(by *rigMaster, n crm.NodeID) bool {
			list, err := by.Members(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range list {
				if m.Node == n {
					return time.Since(m.Seen) <= 2*lagEvery
				}
			}
			return false
		}
		if !heard(leader, follower.Master.node) || !heard(follower, leader.Master.node) {
			t.Error("masters that ask each other every two seconds have not heard of each other")
		}
	})
}
