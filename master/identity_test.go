package master

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A restored cluster may give a new node the same ID as an old node at another site. Both the leader and a
// follower must reject the old node, and the new node must be unaffected.
func TestIdentity_RejectsOldNodeWithSameID(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, r *testCluster) {
		b := r.branch("warsaw", "Warsaw")
		b.connect(r.leader())
		b.push(1, b.mutation(createAccount(newID(), "Made by the new one", "north")))
		expectFrame[*syncproto.Pushed](b)
		r.awaitRev(r.follower(), r.leader().raftNode.Head())
		b.disconnect()
		n := crm.NodeID(b.cert.Identity.Node)
		state := func() (st store.NodeState) {
			r.read(r.leader(), func(tx *store.Tx) (err error) {
				st, _, err = tx.Node(n)
				return err
			})
			return st
		}
		before := state()
		id := b.cert.Identity
		id.Site = "madrid"
		old := &branch{r: r, host: b.host, cert: r.sign(id), nextSeq: b.nextSeq}
		defer old.disconnect()
		for name, incarnation := range map[string]crm.Incarnation{"forked": before.Incarnation, "ahead": before.Incarnation + 1, "new": 0} {
			for _, m := range []*testMaster{r.leader(), r.follower()} {
				h := old.hello()
				h.Incarnation = incarnation
				h.Chain = crm.ChainHash{1}
				f, err := old.dial(m, h)
				if refused, ok := f.(*syncproto.Refused); err != nil || !ok || refused.Code != crm.CodeForbidden {
					t.Errorf("%s: answered with %+v, %v", name, f, err)
				}
			}
		}
		if st := state(); st.FrozenReason != "" || st.Incarnation != before.Incarnation || st.LastSeq != before.LastSeq {
			t.Errorf("the new node is %+v, was %+v", st, before)
		}
		b.connect(r.follower())
	})
}

// After the backup, a branch's disk was readmitted twice because old copies of it were started. The
// restored masters have no record of that. The disk must still get a higher incarnation than the copies,
// whichever connects first.
func TestIdentity_ACopyThatWasFencedBeforeARestore(t *testing.T) {
	for name, copyFirst := range map[string]bool{"the disk first": false, "the copy first": true} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 1, func(t *testing.T, r *testCluster) {
				b := r.branch("warsaw", "Warsaw")
				b.connect(r.leader())
				b.disconnect()
				disk, copied := b.hello(), b.hello()
				disk.Incarnation, copied.Incarnation = 3, 2
				sendHello := func(h *syncproto.Hello) syncproto.Frame {
					f, err := b.dial(r.leader(), h)
					if err != nil {
						t.Fatal(err)
					}
					if w, ok := f.(*syncproto.Welcome); ok {
						h.Incarnation = w.Incarnation
					}
					return f
				}
				if copyFirst {
					sendHello(copied)
				}
				sendHello(disk)
				if f := sendHello(copied); f.Kind() != syncproto.KindFenced {
					t.Errorf("Hello from the copy: got %s, want Fenced", f.Kind())
				}
				if f := sendHello(disk); f.Kind() != syncproto.KindWelcome {
					t.Errorf("Hello from the current disk: got %s, want Welcome", f.Kind())
				}
			})
		})
	}
}
