package syncserver_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
)

// A backup is a copy of the masters' store file at one revision.
type backup struct {
	path  string
	rev   crm.Rev
	index uint64
	seq   crm.Seq // sequence number of the master's last edit
	chain crm.ChainHash
}

func copyFile(t testing.TB, to, from string) {
	t.Helper()
	b, err := os.ReadFile(from)
	if err == nil {
		err = os.WriteFile(to, b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (w *tree) backup() backup {
	w.t.Helper()
	b := backup{filepath.Join(w.t.TempDir(), "backup.db"), w.fsm.Head(), w.index, w.seq, w.chain}
	copyMaster(w.t, w.fsm, b.path)
	return b
}

// openRestored opens a copy of the backup on a new timeline.
func (b backup) openRestored(t testing.TB, now func() time.Time) *fsm.FSM {
	t.Helper()
	path := filepath.Join(t.TempDir(), "restored.db")
	copyFile(t, path, b.path)
	db, err := store.Open(path, storeOptions)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *store.Tx) error {
		timeline, err := tx.Timeline()
		if err != nil {
			return err
		}
		return tx.SetLineage(crm.Lineage{Timeline: timeline + 1, Forks: []crm.Fork{{Timeline: timeline, Rev: b.rev}}})
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	machine, err := fsm.Open(fsm.Config{Business: rule.Business{}, Path: path, Store: storeOptions, Now: now})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = machine.Close() })
	return machine
}

// restore restores the masters from the backup, on a new timeline, and ends all sessions.
func (w *tree) restore(b backup) {
	w.t.Helper()
	for _, p := range w.peers {
		p.disconnect()
	}
	w.must(w.fsm.Close())
	w.fsm = b.openRestored(w.t, w.now)
	w.index, w.seq, w.chain = b.index, b.seq, b.chain
	w.startServer()
}

// After the masters are restored, each tier of the tree switches to the new timeline in turn, and edits
// made since the backup are resent. A relay still on the old timeline does not move a replica back to it.
func TestTree_MastersRestored(t *testing.T) {
	w := newTree(t, 1)
	w.connectTree()
	region, porto, lisbon, faro := w.peers["region"], w.peers["porto"], w.peers["lisbon"], w.peers["faro"]
	saved := w.backup()
	after := w.account("made in lisbon after the backup", "north")
	seq := lisbon.commit(after)
	w.converge()
	w.grant("lisbon", "north", "east") // no relay holds east; the restore undoes this grant
	w.converge()

	w.restore(saved)
	for range 20 {
		w.commitAtMaster(w.account("made by the restored masters", "north"))
	}
	w.must(faro.connect(nil))
	w.converge()
	before := faro.r.Status()
	if err := faro.connect(porto); crm.CodeOf(err) != crm.CodeUnavailable {
		t.Errorf("connect to an offline relay on the old timeline: got %v, want code unavailable", err)
	}
	if s := faro.r.Status(); s.Timeline != before.Timeline || s.Cursor != before.Cursor || s.Timeline != 8 {
		t.Errorf("the branch was at %d of timeline %d and is at %d of %d", before.Cursor, before.Timeline, s.Cursor, s.Timeline)
	}
	w.must(region.connect(nil))
	if err := faro.connect(porto); crm.CodeOf(err) != crm.CodeUnavailable {
		t.Errorf("connect to a relay that has not switched timelines: got %v, want code unavailable", err)
	}
	w.converge()
	w.must(porto.connect(region))
	w.converge()
	for _, p := range []*peer{lisbon, faro} {
		if err := p.connect(porto); err != nil {
			t.Fatalf("connect %s to a relay on the new timeline: %v", p.id.Site, err)
		}
	}
	w.must(w.peers["oslo"].connect(nil))
	w.converge()
	w.checkConverged()
	if o, ok, err := lisbon.r.Outcome(seq); err != nil || !ok || o.Kind != crm.Accepted {
		t.Errorf("the edit after the backup: %+v %v %v", o, ok, err)
	}
	w.must(w.fsm.DB().View(func(tx *store.Tx) error {
		if rec, err := tx.Record(after.Entity, after.Record); rec == nil || err != nil {
			t.Errorf("the masters did not recover the record: %v", err)
		}
		return nil
	}))
}
