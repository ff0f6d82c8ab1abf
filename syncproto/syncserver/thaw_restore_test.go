package syncserver_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// saved copies the masters' file.
func (w *world) saved() string {
	w.t.Helper()
	path := filepath.Join(w.t.TempDir(), "saved.db")
	raw, err := os.ReadFile(w.fsm.DB().Path())
	w.must(err)
	w.must(os.WriteFile(path, raw, 0o600))
	return path
}

// restore puts the masters back to a copy, in a timeline of their own.
func (w *world) restore(path string) {
	w.t.Helper()
	w.hangUp()
	db, err := store.Open(path, store.Options{NoSync: true})
	w.must(err)
	w.must(db.Update(func(tx *store.Tx) error {
		was, err := tx.Timeline()
		rev, err2 := tx.Rev()
		if err != nil || err2 != nil {
			return err
		}
		return tx.SetLineage(crm.Lineage{Timeline: was + 1, Forks: []crm.Fork{{Timeline: was, Rev: rev}}})
	}))
	w.must(db.Close())
	w.serve(path)
}

// A node's disk was copied, the copy was let in, and the masters are restored. Then the
// original is let in: its edits take effect once, those included that the masters had
// and have lost.
func TestThaw_AfterARestore(t *testing.T) {
	for _, c := range []struct {
		decided, own, pending int  // edits of the original before the copy came, of the copy, and of the original offline
		lost                  bool // the masters are restored from before the decided ones
	}{
		{decided: 1, own: 3, pending: 2},
		{decided: 1, own: 3, pending: 20},
		{decided: 1, own: 3, pending: 2, lost: true},
		{decided: 1, own: 3, pending: 20, lost: true},
		{decided: 8, own: 2, pending: 2, lost: true},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			w := newCounted(t)
			original, copied := w.dir, w.copyDisk()
			before := w.saved()
			w.must(w.connect())
			w.must(w.pump())
			w.add(c.decided)
			w.must(w.pump())
			w.hangUp()
			w.add(c.pending)
			if c.lost {
				w.restore(before)
			}
			w.openOn(copied)
			w.add(c.own)
			if err := w.connect(); crm.CodeOf(err) == crm.CodeFrozen || crm.CodeOf(err) == crm.CodeFenced {
				w.thaw()
				w.must(w.connect())
			} else if err != nil {
				w.must(w.connect())
			}
			w.must(w.pump())
			w.hangUp()
			if !c.lost {
				w.restore(w.saved())
			}
			w.openOn(original)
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
			w.equal()
			w.counts()
		})
	}
}

// A disk of before a restore is put back when the masters remember none of its edits
// any more. What they had of it when the backup was taken is not sent again.
func TestClone_OfBeforeARestore(t *testing.T) {
	w := newCounted(t)
	w.must(w.connect())
	w.must(w.pump())
	w.add(3)
	w.must(w.pump())
	saved := w.saved()
	w.office(w.create(catalog.Account, accName, crm.TextValue("lost"), accTerr, crm.TextValue("north")))
	w.must(w.pump())
	w.hangUp()
	copied := w.copyDisk()
	w.restore(saved)
	for range 3 {
		if err := w.connect(); err == nil {
			break
		}
	}
	w.add(syncproto.MaxTrail + 1)
	w.must(w.pump())
	w.equal()
	w.hangUp()

	w.openOn(copied)
	if err := w.connect(); err != nil {
		w.must(w.connect())
	}
	w.must(w.pump())
	w.equal()
	w.counts()
}
