package syncserver_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

const (
	contactAccount = crm.FieldID(18)
	contactName    = crm.FieldID(22)
	contactPoints  = crm.FieldID(38) // a counter
)

// A replica edits offline, its disk is cloned, and it makes more edits and pushes them all. The clone,
// which does not know what was pushed, then edits and connects in its place. Every edit takes effect once,
// including the clone's.
func TestClone_PendingEditsTakeEffectOnce(t *testing.T) {
	for _, c := range []struct {
		pending, originalEdits, cloneEdits int // edits before cloning, by the original afterward, and by the clone
		duplicates                         int // edits that take effect twice
	}{
		{pending: 2, originalEdits: 2, cloneEdits: 1},
		{pending: 3, originalEdits: 4, cloneEdits: 0},                                            // the masters already have all of the clone's edits
		{pending: 0, originalEdits: 3, cloneEdits: 2},                                            // nothing in common
		{pending: 1, originalEdits: syncproto.MaxChainHistory + 1, cloneEdits: 1, duplicates: 1}, // older than the masters' chain history
	} {
		t.Run(fmt.Sprintf("%d shared, %d and %d", c.pending, c.originalEdits, c.cloneEdits), func(t *testing.T) {
			w := newFixture(t)
			w.must(w.connect())
			w.must(w.pump())
			acme := w.account("acme")
			contact := w.create(catalog.Contact, contactName, crm.TextValue("Costa"), contactAccount, crm.LinkValue(acme.Record))
			w.commit(acme, contact)
			w.must(w.pump())
			w.disconnect()
			weight, sum := int64(1), int64(0)
			add := func(n int) (added int64) {
				for range n {
					cells := []crm.Input{{Field: contactPoints, Value: crm.IntegerValue(weight)}}
					w.commit(crm.Op{Kind: crm.OpCounterAdd, Entity: catalog.Contact, Record: contact.Record, Cells: cells})
					added += weight
					weight++
				}
				sum += added
				return added
			}
			w.reopenIn(w.dir) // reopen, so that the disk has not contacted a master since it was opened
			duplicateSum := add(c.pending)
			if c.duplicates == 0 {
				duplicateSum = 0
			}
			cloneDir := w.copyDisk()
			add(c.originalEdits)
			w.must(w.connect())
			w.must(w.pump())
			w.checkConverged()
			w.disconnect()

			w.reopenIn(cloneDir)
			add(c.cloneEdits)
			w.must(w.connect())
			w.must(w.pump())
			w.checkConverged()
			w.must(w.fsm.DB().View(func(tx *store.Tx) error {
				rec, err := tx.Record(catalog.Contact, contact.Record)
				if err == nil && rec.Value(contactPoints).Int() != sum+duplicateSum {
					t.Errorf("the counter is %d, want %d", rec.Value(contactPoints).Int(), sum+duplicateSum)
				}
				return err
			}))
			distinct := 1 + c.pending + c.originalEdits + c.cloneEdits
			if s, err := w.srv.NodeStatus(branchNode); err != nil || s.State.LastSeq != crm.Seq(distinct+c.duplicates) {
				t.Errorf("the master has decided %d edits, want %d once and %d twice (%v)",
					s.State.LastSeq, distinct, c.duplicates, err)
			}
		})
	}
}

// Edits that the original already pushed stay in the clone's journal tail until a backup covers them,
// because restoring an older backup would need them.
func TestClone_KeepsEditsUntilBackedUp(t *testing.T) {
	w := newCounterFixture(t)
	backup := fsm.BackupEntry{Rev: w.fsm.Head()}
	w.must(w.fsm.DB().View(func(tx *store.Tx) error {
		timeline, err := tx.Timeline()
		backup.Timeline = timeline
		return err
	}))
	w.apply(backup)
	w.reopenIn(w.dir)
	w.commitIncrements(2)
	cloneDir := w.copyDisk()
	w.commitIncrements(2)
	w.must(w.connect())
	w.must(w.pump())
	w.disconnect()

	w.reopenIn(cloneDir)
	w.commitIncrements(1)
	w.must(w.connect())
	w.must(w.pump())
	w.checkConverged()
	journal, _ := w.branch.Files()
	w.must(journal.View(func(j *store.JournalTx) error {
		for _, seq := range []crm.Seq{2, 3} {
			if _, where, err := j.Entry(seq); err != nil || where != store.InTail {
				t.Errorf("edit %d: got location %v, %v, want the journal tail", seq, where, err)
			}
		}
		return nil
	}))
}

// A replica edits offline and restarts. Meanwhile a clone of its disk has pushed more edits than that.
// None of the original's edits is mistaken for one of the clone's.
func TestClone_OvertakesTheOriginal(t *testing.T) {
	w := newCounterFixture(t)
	original, cloneDir := w.dir, w.copyDisk()
	w.commitIncrements(2)
	w.reopenIn(cloneDir)
	w.commitIncrements(4)
	w.must(w.connect())
	w.must(w.pump())
	w.disconnect()
	w.reopenIn(original)
	w.must(w.connect())
	w.must(w.pump())
	w.checkConverged()
	w.checkCounter()
}

// copyDisk clones the replica's files and returns the new directory.
func (w *fixture) copyDisk() string {
	w.t.Helper()
	return w.copyDir(w.dir)
}

func (w *fixture) copyDir(dir string) string {
	w.t.Helper()
	to := w.t.TempDir()
	w.must(os.CopyFS(to, os.DirFS(dir)))
	return to
}

// reopenIn reopens the replica on the files in dir.
func (w *fixture) reopenIn(dir string) {
	w.t.Helper()
	w.must(w.branch.Close())
	c := w.config
	c.Dir = dir
	var err error
	w.branch, err = replica.Open(c)
	w.must(err)
	w.t.Cleanup(func() { _ = w.branch.Close() })
}
