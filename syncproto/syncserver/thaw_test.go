package syncserver_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A cloned disk connects with at least as many edits as the original has pushed, so the masters freeze the
// node. Each thaw admits one disk, and in the end every edit of both has taken effect once.
func TestThaw_EditsOfBothDisksArriveOnce(t *testing.T) {
	for _, c := range []struct {
		pending, originalEdits, cloneEdits int // numbers of edits made before cloning, by the original afterward, and by the clone
	}{
		{pending: 0, originalEdits: 1, cloneEdits: 1},
		{pending: 2, originalEdits: 2, cloneEdits: 2},
		{pending: 2, originalEdits: 1, cloneEdits: 5}, // sequence numbers are skipped
		{pending: 0, originalEdits: 3, cloneEdits: syncproto.MaxChainHistory + 10},
	} {
		t.Run(fmt.Sprintf("%d shared, %d and %d", c.pending, c.originalEdits, c.cloneEdits), func(t *testing.T) {
			w := newCounterFixture(t)
			w.commitIncrements(c.pending)
			original, cloneDir := w.dir, w.copyDisk()
			w.commitIncrements(c.originalEdits)
			w.must(w.connect())
			w.must(w.pump())
			w.disconnect()
			w.commitIncrements(2) // the original keeps editing offline

			w.reopenIn(cloneDir)
			w.commitIncrements(c.cloneEdits)
			w.expectRefused(crm.CodeFrozen)
			if s := w.nodeStatus(); s.State.FrozenReason == "" || s.ThawPending() {
				t.Errorf("the masters do not know of the fork: %+v", s)
			}
			w.thaw()
			w.must(w.connect())
			w.must(w.pump())
			w.checkConverged()
			w.disconnect()

			w.reopenIn(original)
			w.commitIncrements(1)
			w.expectRefused(crm.CodeFenced)
			w.thaw()
			w.must(w.connect())
			w.must(w.pump())
			w.commitIncrements(1)
			w.must(w.pump())
			w.checkConverged()
			w.disconnect()
			w.checkCounter()

			w.reopenIn(cloneDir)
			w.expectRefused(crm.CodeFenced)
		})
	}
}

// The disk whose history matches the masters' continues without renumbering.
func TestThaw_TheKnownDiskKeepsItsNumbers(t *testing.T) {
	w := newCounterFixture(t)
	original, cloneDir := w.dir, w.copyDisk()
	w.commitIncrements(1)
	w.must(w.connect())
	w.must(w.pump())
	w.disconnect()
	w.reopenIn(cloneDir)
	w.commitIncrements(1)
	w.expectRefused(crm.CodeFrozen)

	w.reopenIn(original)
	w.commitIncrements(2)
	w.expectRefused(crm.CodeFrozen)
	w.thaw()
	w.must(w.connect())
	w.must(w.pump())
	w.checkConverged()
	if s := w.nodeStatus(); s.State.LastSeq != 4 || s.State.Incarnation != 2 || s.ThawPending() {
		t.Errorf("node status = %+v, want LastSeq 4, incarnation 2 and no pending thaw", s)
	}
}

// Two disks are connected at once. One learns that a sequence number was decided, but for the other disk's
// edit. Its own edit stays pending and arrives after the thaw.
func TestThaw_EditIsNotMistakenForClonesEdit(t *testing.T) {
	w := newCounterFixture(t)
	w.must(w.connect())
	w.must(w.pump())
	w.commitIncrements(1)
	w.addFromOtherDisk(1000)
	act, err := w.serverSession.Poll()
	if err = w.do(act, err); crm.CodeOf(err) != syncproto.CodeFrame {
		t.Errorf("the batch about the other disk's edit: %v", err)
	}
	if s := w.branch.Status(); s.Outbox.Entries != 1 {
		t.Errorf("%d edits are pending, want 1", s.Outbox.Entries)
	}
	w.disconnect()
	w.commitIncrements(1)
	if err := w.handshakeUntilDone(); crm.CodeOf(err) != crm.CodeFrozen {
		t.Fatalf("handshake after a fork: got %v, want code frozen", err)
	}
	w.thaw()
	w.must(w.connect())
	w.must(w.pump())
	w.checkConverged()
	w.checkCounter()
}

// addFromOtherDisk commits an edit from another disk with the same node ID.
func (w *counterFixture) addFromOtherDisk(weight int64) {
	w.t.Helper()
	st := w.nodeStatus().State
	cells := []crm.Input{{Field: contactPoints, Value: crm.IntegerValue(weight)}}
	raw := crm.AppendMutation(nil, &crm.Mutation{
		Node: branchNode, Incarnation: st.Incarnation, Seq: st.LastSeq + 1, Prev: st.LastHash,
		HLC: crm.NewHLC(w.clock.UnixMilli()), Actor: "bea", Intent: "test",
		Ops: []crm.Op{{Kind: crm.OpCounterAdd, Entity: catalog.Contact, Record: w.contact, Cells: cells}},
	})
	w.apply(fsm.PushEntry{Node: branchNode, Incarnation: st.Incarnation, ReceivedMillis: w.clock.UnixMilli(), Mutations: [][]byte{raw}})
	w.sum += weight
}

// A rolled-back or thawed disk is admitted, but the connection drops before the Welcome arrives. It is
// accepted when it reconnects. Once it has used the incarnation, a clone of it is fenced.
func TestAdmission_TheWelcomeIsLost(t *testing.T) {
	w := newCounterFixture(t)
	old := w.copyDisk()
	w.commitIncrements(2)
	w.must(w.connect())
	w.must(w.pump())
	w.disconnect()
	w.reopenIn(old)
	w.commitIncrements(1)
	cloneDir := w.copyDir(old)
	w.loseWelcome(2)
	w.must(w.connect())
	w.must(w.pump())
	w.checkConverged()
	w.checkCounter()
	w.disconnect()
	w.reopenIn(cloneDir)
	w.expectRefused(crm.CodeFenced)
}

// After a lost Welcome, the node makes offline edits, possibly more than the masters are ahead, and
// restarts. It is still recognized as the admitted disk, and the previous disk is fenced.
func TestAdmission_EditsAfterALostWelcome(t *testing.T) {
	for edits := range 5 {
		t.Run(fmt.Sprint(edits), func(t *testing.T) {
			w := newCounterFixture(t)
			original, old := w.dir, w.copyDisk()
			w.commitIncrements(2)
			w.must(w.connect())
			w.must(w.pump())
			w.disconnect()

			w.reopenIn(old)
			w.loseWelcome(2)
			w.commitIncrements(edits)
			w.reopenIn(original)
			w.expectRefused(crm.CodeFenced)
			w.reopenIn(old)
			w.loseWelcome(2 + crm.Incarnation(min(edits, 1)))
			w.commitIncrements(1)
			w.must(w.connect())
			w.must(w.pump())
			w.checkConverged()
			w.checkCounter()
		})
	}
}

// A clone that accepts an edit between its Hello and the Welcome still reports the fork.
func TestFork_EditDuringTheHandshake(t *testing.T) {
	w := newCounterFixture(t)
	cloneDir := w.copyDisk()
	w.commitIncrements(1)
	w.must(w.connect())
	w.must(w.pump())
	w.disconnect()

	w.reopenIn(cloneDir)
	w.commitIncrements(2)
	h, err := w.branch.Hello()
	w.must(err)
	w.commitIncrements(1)
	if _, err := w.branch.StartSession(h, w.evaluateHello(h), w.clock); !replica.NeedsNewHello(err) {
		t.Fatalf("the handshake ended with %v, want another Hello", err)
	}
	if err := w.handshake(); crm.CodeOf(err) != crm.CodeFrozen || w.nodeStatus().State.FrozenReason == "" {
		t.Errorf("the second handshake ended with %v, and the masters have %+v", err, w.nodeStatus().State)
	}
}

// loseWelcome admits the replica's disk with the given incarnation and drops the Welcome.
func (w *counterFixture) loseWelcome(incarnation crm.Incarnation) {
	w.t.Helper()
	h, err := w.branch.Hello()
	w.must(err)
	if f, ok := w.evaluateHello(h).(*syncproto.Welcome); !ok || f.Incarnation != incarnation {
		w.t.Fatalf("a rolled-back disk got %+v, want incarnation %d", f, incarnation)
	}
}

// A counterFixture is a fixture with a contact whose counter shows whether each edit took effect once.
// Each edit adds one more than the previous one.
type counterFixture struct {
	*fixture
	contact crm.RecordID
	weight  int64
	sum     int64
}

func newCounterFixture(t *testing.T) *counterFixture {
	w := &counterFixture{fixture: newFixture(t), weight: 1}
	w.must(w.connect())
	w.must(w.pump())
	acme := w.account("acme")
	contact := w.create(catalog.Contact, contactName, crm.TextValue("Costa"), contactAccount, crm.LinkValue(acme.Record))
	w.contact = contact.Record
	w.commit(acme, contact)
	w.must(w.pump())
	w.disconnect()
	return w
}

// commitIncrements commits n edits at the replica, each of which increments the counter.
func (w *counterFixture) commitIncrements(n int) {
	w.t.Helper()
	for range n {
		cells := []crm.Input{{Field: contactPoints, Value: crm.IntegerValue(w.weight)}}
		w.commit(crm.Op{Kind: crm.OpCounterAdd, Entity: catalog.Contact, Record: w.contact, Cells: cells})
		w.sum += w.weight
		w.weight++
	}
}

// checkCounter compares the counter with the sum of all increments.
func (w *counterFixture) checkCounter() {
	w.t.Helper()
	w.must(w.fsm.DB().View(func(tx *store.Tx) error {
		rec, err := tx.Record(catalog.Contact, w.contact)
		if err == nil && rec.Value(contactPoints).Int() != w.sum {
			w.t.Errorf("the counter is %d, want %d", rec.Value(contactPoints).Int(), w.sum)
		}
		return err
	}))
}

func (w *counterFixture) expectRefused(code crm.Code) {
	w.t.Helper()
	if err := w.connect(); crm.CodeOf(err) != code {
		w.t.Errorf("connect: got %v, want code %s", err, code)
	}
}

func (w *counterFixture) nodeStatus() syncserver.NodeStatus {
	w.t.Helper()
	s, err := w.srv.NodeStatus(branchNode)
	w.must(err)
	return s
}

func (w *counterFixture) thaw() {
	w.apply(fsm.ThawEntry{Node: branchNode, AtMillis: w.clock.UnixMilli()})
}

// Two disks have edited as one node, and the masters are restored from an earlier backup. The second disk
// holds records of the abandoned timeline. It is either recognized as rolled back, or frozen until a thaw.
// Every edit of both takes effect once.
func TestThaw_DiskFromBeforeRestore(t *testing.T) {
	for cloneEdits, frozen := range map[int]bool{2: true, 5: false} { // number of edits by the clone, which connects first
		t.Run(fmt.Sprint(cloneEdits), func(t *testing.T) {
			w := newCounterFixture(t)
			original, cloneDir := w.dir, w.copyDisk()
			saved := backup{filepath.Join(t.TempDir(), "backup.db"), w.fsm.Head(), w.index, w.seq, w.chain}
			copyMaster(w.t, w.fsm, saved.path)
			w.commitIncrements(3)
			w.must(w.connect())
			w.must(w.pump())
			w.disconnect()
			w.commitIncrements(1)

			w.must(w.fsm.Close())
			w.fsm = saved.openRestored(t, w.now)
			w.index, w.seq, w.chain = saved.index, saved.seq, saved.chain
			w.startServer()
			w.reopenIn(cloneDir)
			w.commitIncrements(cloneEdits)
			w.must(w.handshakeUntilDone())
			w.must(w.pump())
			w.disconnect()

			w.reopenIn(original)
			if frozen {
				if err := w.handshakeUntilDone(); crm.CodeOf(err) != crm.CodeFrozen {
					t.Fatalf("the second disk got %v", err)
				}
				w.thaw()
			}
			w.must(w.handshakeUntilDone())
			w.must(w.pump())
			w.checkConverged()
			w.checkCounter()
		})
	}
}

// handshakeUntilDone repeats the handshake until the replica stops requesting another.
func (w *fixture) handshakeUntilDone() (err error) {
	for range 5 {
		if err = w.handshake(); !replica.NeedsNewHello(err) {
			return err
		}
	}
	return err
}
