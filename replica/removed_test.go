package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A removed node rejects edits, which could never be delivered. It remembers the removal across a restart,
// serves reads, keeps its outbox, and accepts edits again if the cluster readmits it.
func TestRemoved_NodeRejectsEdits(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("acme", text(accTerritory, "north")))
		dir := t.TempDir()
		b := start(t, m, dir)
		m.disconnect()
		pending := b.commit(account("before", text(accTerritory, "north")))
		m.set(func() { m.down, m.helloReply = false, &syncproto.Refused{Code: crm.CodeRemoved, Message: "removed"} })
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		b.wantRefused(crm.CodeRemoved, account("after", text(accTerritory, "north")))
		b.want(crm.CodeOf(b.Ready()), crm.CodeRemoved)
		b.want(b.field("acme", accName), "acme")
		b.want(b.outcome(pending), "pending")

		restarted := open(t, m, copyFiles(t, dir))
		restarted.wantRefused(crm.CodeRemoved, account("after", text(accTerritory, "north")))

		m.set(func() { m.helloReply = nil })
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		b.want(b.Ready(), nil)
		b.want(b.outcome(pending), "accepted")
		b.wantConsistent()
	})
}
