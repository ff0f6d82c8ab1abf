package syncserver_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A copied disk comes with as many edits as the original has shipped, or more: the
// node is frozen, and head office sees it. Each thaw lets one disk in, and in the
// end each edit of both has taken effect once.
func TestThaw_EditsOfBothDisksArriveOnce(t *testing.T) {
	for _, c := range []struct {
		pending, after, own int // edits before the copy, of the original after it, and of the copy
	}{
		{pending: 0, after: 1, own: 1},
		{pending: 2, after: 2, own: 2},
		{pending: 2, after: 1, own: 5}, // numbers are left out
		{pending: 0, after: 3, own: syncproto.MaxTrail + 10},
	} {
		t.Run(fmt.Sprintf("%d shared, %d and %d", c.pending, c.after, c.own), func(t *testing.T) {
			w := newCounted(t)
			w.add(c.pending)
			original, copied := w.dir, w.copyDisk()
			w.add(c.after)
			w.must(w.connect())
			w.must(w.pump())
			w.hangUp()
			w.add(2) // the original goes on, offline

			w.openOn(copied)
			w.add(c.own)
			w.refuses(crm.CodeFrozen)
			if s := w.standing(); s.State.Frozen == "" || s.Thawed() {
				t.Errorf("the masters do not know of the fork: %+v", s)
			}
			w.thaw()
			w.must(w.connect())
			w.must(w.pump())
			w.equal()
			w.hangUp()

			w.openOn(original)
			w.add(1)
			w.refuses(crm.CodeFenced)
			w.thaw()
			w.must(w.connect())
			w.must(w.pump())
			w.add(1)
			w.must(w.pump())
			w.equal()
			w.hangUp()
			w.counts()

			w.openOn(copied)
			w.refuses(crm.CodeFenced)
		})
	}
}

// The disk whose edits the masters have goes on as it is.
func TestThaw_TheKnownDiskKeepsItsNumbers(t *testing.T) {
	w := newCounted(t)
	original, copied := w.dir, w.copyDisk()
	w.add(1)
	w.must(w.connect())
	w.must(w.pump())
	w.hangUp()
	w.openOn(copied)
	w.add(1)
	w.refuses(crm.CodeFrozen)

	w.openOn(original)
	w.add(2)
	w.refuses(crm.CodeFrozen)
	w.thaw()
	w.must(w.connect())
	w.must(w.pump())
	w.equal()
	if s := w.standing(); s.State.LastSeq != 4 || s.State.Incarnation != 2 || s.Thawed() {
		t.Errorf("%+v", s)
	}
}

// Two disks are in session at once. One hears that a number was decided, and it was the
// other one's edit: its own one stays pending, and arrives after the thaw.
func TestThaw_NoEditIsTakenForThatOfACopy(t *testing.T) {
	w := newCounted(t)
	w.must(w.connect())
	w.must(w.pump())
	w.add(1)
	w.addElsewhere(1000)
	act, err := w.down.Due()
	if err = w.do(act, err); crm.CodeOf(err) != syncproto.CodeFrame {
		t.Errorf("the batch about the other disk's edit: %v", err)
	}
	if s := w.branch.Status(); s.Outbox.Entries != 1 {
		t.Errorf("%d edits are pending, want 1", s.Outbox.Entries)
	}
	w.hangUp()
	w.add(1)
	if err := w.again(); crm.CodeOf(err) != crm.CodeFrozen {
		t.Fatalf("the fork was not seen: %v", err)
	}
	w.thaw()
	w.must(w.connect())
	w.must(w.pump())
	w.equal()
	w.counts()
}

// addElsewhere has the masters decide an edit of another disk that bears the node's
// number.
func (w *counted) addElsewhere(weight int64) {
	w.t.Helper()
	st := w.standing().State
	raw := crm.AppendMutation(nil, &crm.Mutation{Node: branchNode, Incarnation: st.Incarnation, Seq: st.LastSeq + 1, Prev: st.LastHash, HLC: crm.NewHLC(w.clock.UnixMilli()), Actor: "bea", Intent: "test",
		Ops: []crm.Op{{Kind: crm.OpCounterAdd, Entity: catalog.Contact, Record: w.contact, Cells: []crm.Input{{Field: contactPoints, Value: crm.IntegerValue(weight)}}}}})
	w.apply(master.PushEntry{Node: branchNode, Incarnation: st.Incarnation, ReceivedMillis: w.clock.UnixMilli(), Mutations: [][]byte{raw}})
	w.sum += weight
}

// A disk that was put back, or thawed, is admitted, and the line fails before it is
// told. It is let in when it comes again; another copy of it is not once it was used.
func TestAdmission_TheWelcomeIsLost(t *testing.T) {
	w := newCounted(t)
	old := w.copyDisk()
	w.add(2)
	w.must(w.connect())
	w.must(w.pump())
	w.hangUp()
	w.openOn(old)
	w.add(1)
	twin := w.copyOf(old)
	w.loseWelcome(2)
	w.must(w.connect())
	w.must(w.pump())
	w.equal()
	w.counts()
	w.hangUp()
	w.openOn(twin)
	w.refuses(crm.CodeFenced)
}

// While the line is down after that somebody edits, as much as the masters had gone on
// or more, and the node is started again. It is still the disk that was let in; the one
// that was in use before is not.
func TestAdmission_EditsAfterALostWelcome(t *testing.T) {
	for edits := range 5 {
		t.Run(fmt.Sprint(edits), func(t *testing.T) {
			w := newCounted(t)
			original, old := w.dir, w.copyDisk()
			w.add(2)
			w.must(w.connect())
			w.must(w.pump())
			w.hangUp()

			w.openOn(old)
			w.loseWelcome(2)
			w.add(edits)
			w.openOn(original)
			w.refuses(crm.CodeFenced)
			w.openOn(old)
			w.loseWelcome(2 + crm.Incarnation(min(edits, 1)))
			w.add(1)
			w.must(w.connect())
			w.must(w.pump())
			w.equal()
			w.counts()
		})
	}
}

// A copy that takes an edit between its Hello and the Welcome still reports the fork.
func TestFork_EditDuringTheHandshake(t *testing.T) {
	w := newCounted(t)
	copied := w.copyDisk()
	w.add(1)
	w.must(w.connect())
	w.must(w.pump())
	w.hangUp()

	w.openOn(copied)
	w.add(2)
	h, err := w.branch.Hello()
	w.must(err)
	w.add(1)
	if _, err := w.branch.Greeted(h, w.judge(h), w.clock); !replica.Again(err) {
		t.Fatalf("the handshake ended with %v, want another Hello", err)
	}
	if err := w.greet(); crm.CodeOf(err) != crm.CodeFrozen || w.standing().State.Frozen == "" {
		t.Errorf("the second handshake ended with %v, and the masters have %+v", err, w.standing().State)
	}
}

// loseWelcome has the masters admit the branch's disk with an incarnation, of which it
// does not hear.
func (w *counted) loseWelcome(of crm.Incarnation) {
	w.t.Helper()
	h, err := w.branch.Hello()
	w.must(err)
	if f, ok := w.judge(h).(*syncproto.Welcome); !ok || f.Incarnation != of {
		w.t.Fatalf("a disk that was put back got %+v, want incarnation %d", f, of)
	}
}

// counted is a world with a contact whose counter tells whether each edit took
// effect once: each adds one more than the one before.
type counted struct {
	*world
	contact crm.RecordID
	weight  int64
	sum     int64
}

func newCounted(t *testing.T) *counted {
	w := &counted{world: newWorld(t), weight: 1}
	w.must(w.connect())
	w.must(w.pump())
	acme := w.account("acme")
	contact := w.create(catalog.Contact, contactName, crm.TextValue("Costa"), contactAccount, crm.LinkValue(acme.Record))
	w.contact = contact.Record
	w.commit(acme, contact)
	w.must(w.pump())
	w.hangUp()
	return w
}

// add makes n edits.
func (w *counted) add(n int) {
	w.t.Helper()
	for range n {
		w.commit(crm.Op{Kind: crm.OpCounterAdd, Entity: catalog.Contact, Record: w.contact, Cells: []crm.Input{{Field: contactPoints, Value: crm.IntegerValue(w.weight)}}})
		w.sum += w.weight
		w.weight++
	}
}

// counts compares the counter with what was added.
func (w *counted) counts() {
	w.t.Helper()
	w.must(w.fsm.DB().View(func(tx *store.Tx) error {
		rec, err := tx.Record(catalog.Contact, w.contact)
		if err == nil && rec.Value(contactPoints).Int() != w.sum {
			w.t.Errorf("the counter is %d, want %d", rec.Value(contactPoints).Int(), w.sum)
		}
		return err
	}))
}

func (w *counted) refuses(code crm.Code) {
	w.t.Helper()
	if err := w.connect(); crm.CodeOf(err) != code {
		w.t.Errorf("the disk got %v, want %s", err, code)
	}
}

func (w *counted) standing() syncserver.Standing {
	w.t.Helper()
	s, err := w.srv.Standing(branchNode)
	w.must(err)
	return s
}

func (w *counted) thaw() { w.apply(master.ThawEntry{Node: branchNode, AtMillis: w.clock.UnixMilli()}) }

// Two disks have edited as one node, and the masters were restored from a backup of
// before. The second disk holds records of the timeline that was left: it is plainly
// old, or frozen until a thaw lets it in. Each edit of both takes effect once.
func TestThaw_ADiskOfBeforeARestore(t *testing.T) {
	for own, frozen := range map[int]bool{2: true, 5: false} { // edits of the first disk
		t.Run(fmt.Sprint(own), func(t *testing.T) {
			w := newCounted(t)
			original, copied := w.dir, w.copyDisk()
			saved := backup{filepath.Join(t.TempDir(), "backup.db"), w.fsm.Head(), w.index, w.seq, w.chain}
			copyFile(t, saved.path, w.fsm.DB().Path())
			w.add(3)
			w.must(w.connect())
			w.must(w.pump())
			w.hangUp()
			w.add(1)

			w.must(w.fsm.Close())
			w.fsm = saved.restored(t, w.now)
			w.index, w.seq, w.chain = saved.index, saved.seq, saved.chain
			w.server()
			w.openOn(copied)
			w.add(own)
			w.must(w.again())
			w.must(w.pump())
			w.hangUp()

			w.openOn(original)
			if frozen {
				if err := w.again(); crm.CodeOf(err) != crm.CodeFrozen {
					t.Fatalf("the second disk got %v", err)
				}
				w.thaw()
			}
			w.must(w.again())
			w.must(w.pump())
			w.equal()
			w.counts()
		})
	}
}

// again shakes hands until the branch has nothing else to say.
func (w *world) again() (err error) {
	for range 5 {
		if err = w.greet(); !replica.Again(err) {
			return err
		}
	}
	return err
}
