package syncserver_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// copyMaster writes the committed state of a master to a file.
func copyMaster(t testing.TB, fsm *fsm.FSM, path string) {
	t.Helper()
	err := fsm.ViewCopy(func(tx *store.Tx) error {
		f, err := os.Create(path)
		if err != nil {
			return err
		}
		_, err = tx.WriteTo(f)
		return errors.Join(err, f.Close())
	})
	if err != nil {
		t.Fatal(err)
	}
}

// saveBackup copies the masters' file and returns the path of the copy.
func (w *fixture) saveBackup() string {
	w.t.Helper()
	path := filepath.Join(w.t.TempDir(), "saved.db")
	copyMaster(w.t, w.fsm, path)
	return path
}

// restore restores the masters from a copy, on a new timeline.
func (w *fixture) restore(path string) {
	w.t.Helper()
	w.disconnect()
	db, err := store.Open(path, storeOptions)
	w.must(err)
	w.must(db.Update(func(tx *store.Tx) error {
		timeline, err := tx.Timeline()
		rev, err2 := tx.Rev()
		if err != nil || err2 != nil {
			return err
		}
		return tx.SetLineage(crm.Lineage{Timeline: timeline + 1, Forks: []crm.Fork{{Timeline: timeline, Rev: rev}}})
	}))
	w.must(db.Close())
	w.reopenMaster(path)
}

// A clone of a node's disk is admitted, and the masters are restored. Then the original is admitted. Its
// edits take effect once, including those that the masters lost in the restore.
func TestThaw_AfterARestore(t *testing.T) {
	for _, c := range []struct {
		decided, cloneEdits, pending int  // the original's edits before the clone connected, the clone's edits, and the original's offline edits
		lost                         bool // the backup predates the decided edits
	}{
		{decided: 1, cloneEdits: 3, pending: 2},
		{decided: 1, cloneEdits: 3, pending: 20},
		{decided: 1, cloneEdits: 3, pending: 2, lost: true},
		{decided: 1, cloneEdits: 3, pending: 20, lost: true},
		{decided: 8, cloneEdits: 2, pending: 2, lost: true},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			w := newCounterFixture(t)
			original, cloneDir := w.dir, w.copyDisk()
			before := w.saveBackup()
			w.must(w.connect())
			w.must(w.pump())
			w.commitIncrements(c.decided)
			w.must(w.pump())
			w.disconnect()
			w.commitIncrements(c.pending)
			if c.lost {
				w.restore(before)
			}
			w.reopenIn(cloneDir)
			w.commitIncrements(c.cloneEdits)
			if err := w.connect(); crm.CodeOf(err) == crm.CodeFrozen || crm.CodeOf(err) == crm.CodeFenced {
				w.thaw()
				w.must(w.connect())
			} else if err != nil {
				w.must(w.connect())
			}
			w.must(w.pump())
			w.disconnect()
			if !c.lost {
				w.restore(w.saveBackup())
			}
			w.reopenIn(original)
			var err error
			for range 6 {
				if err = w.connect(); err == nil {
					break
				}
				t.Log(err)
				if crm.CodeOf(err) == crm.CodeFrozen || crm.CodeOf(err) == crm.CodeFenced {
					w.thaw()
				}
			}
			w.must(err)
			w.must(w.pump())
			w.checkConverged()
			w.checkCounter()
		})
	}
}

// A disk from before a restore comes back after its edits have left the masters' chain history. Edits that
// the backup contains are not resent.
func TestClone_DiskFromBeforeRestore(t *testing.T) {
	w := newCounterFixture(t)
	w.must(w.connect())
	w.must(w.pump())
	w.commitIncrements(3)
	w.must(w.pump())
	path := w.saveBackup()
	w.commitAtMaster(w.create(catalog.Account, accName, crm.TextValue("lost"), accTerritory, crm.TextValue("north")))
	w.must(w.pump())
	w.disconnect()
	cloneDir := w.copyDisk()
	w.restore(path)
	for range 3 {
		if err := w.connect(); err == nil {
			break
		}
	}
	w.commitIncrements(syncproto.MaxChainHistory + 1)
	w.must(w.pump())
	w.checkConverged()
	w.disconnect()

	w.reopenIn(cloneDir)
	if err := w.connect(); err != nil {
		w.must(w.connect())
	}
	w.must(w.pump())
	w.checkConverged()
	w.checkCounter()
}
