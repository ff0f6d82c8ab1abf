package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// editThenRevoke edits a record and then revokes the site's grant for its territory.
func editThenRevoke(m *scriptedMaster, b *branch) crm.Seq {
	m.set(func() { m.busyReplies = 1 << 20 })
	seq := b.commit(patch(catalog.Account, "secret 2", b.version("secret 2"), text(accDescription, "TYPED-in vain")))
	m.edit(crm.Op{Kind: crm.OpSetRemove, Entity: crm.EntitySite, Record: id("site lisbon"), BaseVersion: crm.Version{Rev: m.head()},
		Cells: []crm.Input{{Field: crm.SiteTerritories, Value: crm.ChoicesValue("south")}}})
	time.Sleep(10 * time.Minute) // the territory is purged and the files are compacted; the edit is still in the outbox
	synctest.Wait()
	return seq
}

// An edit that is rejected because its territory was revoked leaves no bytes in the journal, even after a
// crash between the base commit and the journal commit.
func TestForbidden_EditIsPurgedAfterCrash(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("secret 2", text(accTerritory, "south")))
		b := start(t, m, t.TempDir())
		seq := editThenRevoke(m, b)
		before := copyFiles(t, b.dir)
		m.set(func() { m.busyReplies = 0 })
		time.Sleep(10 * time.Minute)
		synctest.Wait()
		b.want(b.outcome(seq), "rejected territory")
		crashed := withJournal(t, b.dir, before)
		b.stop()
		c := start(t, m, crashed)
		time.Sleep(24 * time.Hour)
		synctest.Wait()
		c.want(c.outcome(seq), "rejected territory")
		c.want(tailEntry(t, c, seq).Redacted, true)
		c.want(matchingFilesContain(t, c.dir, "journal.db", "TYPED"), false)
		c.wantConsistent()
	})
}
