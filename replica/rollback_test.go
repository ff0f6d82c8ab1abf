package replica

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// withJournal returns a copy of dir whose journal comes from another directory.
func withJournal(t *testing.T, dir, journal string) string {
	t.Helper()
	out := t.TempDir()
	for _, path := range append(storeFiles(t, dir, "base.db"), storeFiles(t, journal, "journal.db")...) {
		copyFile(t, path, filepath.Join(out, filepath.Base(path)))
	}
	return out
}

// A node whose journal is older than its base rejects edits, across any number of restarts, until a master
// reports where its chain ends.
func TestRollback_RejectsUnchainedEditsAfterRestart(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		old := copyFiles(t, b.dir)
		b.commit(account("one", text(accTerritory, "north")))
		synctest.Wait()
		dir := withJournal(t, b.dir, old)
		b.stop()
		m.disconnect()
		for range 2 {
			c := open(t, m, dir)
			c.wantRefused(crm.CodeUnavailable, account("unchained", text(accTerritory, "north")))
			b.want(c.Close(), nil)
		}
		m.heal()
		c := start(t, m, dir)
		time.Sleep(time.Minute)
		synctest.Wait()
		seq := c.commit(account("chained", text(accTerritory, "north")))
		synctest.Wait()
		c.want(c.outcome(seq), "accepted")
		c.wantSameAs(m)
		c.wantConsistent()
	})
}

// A renumbering whose fsync fails is still visible. It is applied only once, and the node recovers when
// the disk does.
func TestRollback_RenumbersOnceWhenSyncFails(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		old := rolledBackDir(t, m)
		m.disconnect()
		disk := &faultyDisk{file: "journal.db"}
		c := open(t, m, old, disk.install)
		seq := c.commit(account("new", text(accTerritory, "north")))
		m.heal()
		disk.failing.Store(true)
		c.run(m)
		time.Sleep(time.Minute)
		synctest.Wait()
		disk.failing.Store(false)
		time.Sleep(time.Hour)
		synctest.Wait()
		c.want(c.outcome(seq), "accepted")
		c.want(m.states[replicaNode].LastSeq, crm.Seq(5))
		c.want(c.field("new", accName), "new")
		c.wantSameAs(m)
		c.wantConsistent()
	})
}

// A rolled-back disk lacks some of its node's edits that the masters have. A user who reads before they
// are synced back has not seen them, even if that user's pending edit has a higher Seq, and must not
// overwrite them silently.
func TestRollback_MissingOwnEditsCountAsUnseen(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("acme", text(accTerritory, "north"), text(accDescription, "start")))
		b := start(t, m, t.TempDir())
		old := copyFiles(t, b.dir)
		b.commit(patch(catalog.Account, "acme", b.version("acme"), text(accDescription, "hidden")))
		synctest.Wait()
		b.stop()

		m.set(func() { m.holdFeed, m.busyReplies = true, 1<<20 })
		c := start(t, m, old)
		time.Sleep(time.Minute)
		c.commit(patch(catalog.Account, "acme", c.version("acme"), text(accName, "Acme")))
		seen := c.version("acme")
		c.want(c.field("acme", accDescription), "start")
		m.set(func() { m.holdFeed, m.busyReplies = false, 0 })
		time.Sleep(time.Hour)
		synctest.Wait()
		c.want(c.field("acme", accDescription), "hidden")
		seq := c.commit(patch(catalog.Account, "acme", seen, text(accDescription, "new")))
		synctest.Wait()
		c.want(c.outcome(seq), "merged")
		c.want(c.conflicts(), 1)
		c.wantSameAs(m)
		c.wantConsistent()
	})
}

// An edit that is made after the renumbering, but before the other copy's edits arrive, is concurrent with them too.
func TestRollback_DeletionCollidesWithMissingOwnRestore(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("acme", text(accTerritory, "north")))
		b := start(t, m, t.TempDir())
		old := copyFiles(t, b.dir)
		deletion := crm.Op{Kind: crm.OpDelete, Entity: catalog.Account, Record: id("acme"), BaseVersion: b.version("acme")}
		b.commit(deletion)
		b.commit(crm.Op{Kind: crm.OpRestore, Entity: catalog.Account, Record: id("acme")})
		synctest.Wait()
		b.stop()

		m.set(func() { m.holdFeed, m.busyReplies = true, 1<<20 })
		c := start(t, m, old)
		time.Sleep(time.Minute) // the node renumbers and reconnects
		seq := c.commit(deletion)
		m.set(func() { m.holdFeed, m.busyReplies = false, 0 })
		time.Sleep(time.Hour) // the node retries the declined push
		synctest.Wait()
		c.want(c.outcome(seq), "parked deleted")
	})
}

func TestFollows_EntryRedactedAfterRenumbering(t *testing.T) {
	e := store.Entry{Seq: 9, Prev: crm.ChainHash{1}, Chain: crm.ChainHash{2}, Redacted: true}
	if !follows(e, replicaNode, e.Prev) || follows(e, replicaNode, crm.ChainHash{3}) {
		t.Error("the entry must follow its previous hash, and no other")
	}
}

// rolledBackDir simulates restoring an old disk backup. It returns a copy of a node's directory after one
// edit; the node then had three more edits decided and stopped.
func rolledBackDir(t *testing.T, m *scriptedMaster) (dir string) {
	t.Helper()
	b := start(t, m, t.TempDir())
	b.commit(account("one", text(accTerritory, "north")))
	synctest.Wait()
	dir = copyFiles(t, b.dir)
	for _, name := range []string{"two", "three", "four"} {
		b.commit(account(name, text(accTerritory, "north")))
	}
	synctest.Wait()
	b.stop()
	return dir
}
