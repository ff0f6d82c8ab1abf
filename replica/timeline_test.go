package replica

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// A branch crashes after the handshake with restored masters but before the batch that completes the
// switch. After the restart it serves the same data, accepts edits and completes the switch. None of its
// edits is lost.
func TestTimeline_CrashDuringSwitch(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("before", text(accTerritory, "north")))
		b := start(t, m, t.TempDir())
		backup := filepath.Join(t.TempDir(), "backup.db")
		raw, err := os.ReadFile(m.db.Path())
		b.want(err, nil)
		b.want(os.WriteFile(backup, raw, 0o600), nil)
		state, fork := *m.states[replicaNode], m.head()
		b.commit(account("after", text(accTerritory, "north")))
		m.edit(account("lost", text(accTerritory, "north")))
		synctest.Wait()
		m.disconnect()
		synctest.Wait()
		b.want(m.db.Replace(backup), nil)
		b.want(m.db.Update(func(tx *store.Tx) error {
			return tx.SetLineage(crm.Lineage{Timeline: 2, Forks: []crm.Fork{{Timeline: 1, Rev: fork}}})
		}), nil)
		m.set(func() { m.states[replicaNode], m.timeline, m.down, m.holdFeed = &state, 2, false, true })
		time.Sleep(time.Minute) // the node reconnects after a random delay
		synctest.Wait()
		m.set(func() { m.down = true })
		wantOldTimelineVisible := func(b *branch) {
			t.Helper()
			b.want(b.Status().SwitchingTimeline, true)
			b.want(b.field("after", accName), "after")
			b.want(b.field("lost", accName), "lost")
		}
		wantOldTimelineVisible(b)
		dir := copyFiles(t, b.dir)
		b.stop()

		c := open(t, m, dir)
		wantOldTimelineVisible(c)
		seq := c.commit(patch(catalog.Account, "after", c.version("after"), text(accDescription, "made while it moved")))
		m.set(func() { m.down, m.holdFeed = false, false })
		c.run(m)
		c.want(c.Status().SwitchingTimeline, false)
		c.want(c.Status().Timeline, uint64(2))
		c.want(c.outcome(seq), "accepted")
		c.want(c.field("after", accDescription), "made while it moved")
		c.want(c.field("lost", accName), "-")
		list, err := os.ReadFile(LostPath(c.dir, 1))
		c.want(err, nil)
		var loss Loss
		c.want(json.Unmarshal(list, &loss), nil)
		c.want(loss.Record, id("lost").String())
		c.wantSameAs(m)
		c.wantConsistent()
	})
}

// This node's edits stay visible throughout a timeline switch, even if the fsync of the base fails.
func TestTimeline_EditsStayVisibleWhenSyncFails(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("before", text(accTerritory, "north")))
		disk := &faultyDisk{file: "base.db"}
		b := start(t, m, t.TempDir(), disk.install)
		saved := b.backup(m)
		b.commit(account("after", text(accTerritory, "north")))
		synctest.Wait()
		m.disconnect()
		synctest.Wait()
		b.restore(m, saved)
		m.set(func() { m.down, m.holdFeed, m.busyReplies = false, true, 1<<20 })
		time.Sleep(time.Minute)
		synctest.Wait()
		b.want(b.Status().SwitchingTimeline, true)
		disk.failing.Store(true)
		m.set(func() { m.holdFeed = false })
		synctest.Wait()
		b.want(b.Status().Connected, false)
		b.want(b.field("after", accName), "after")
		disk.failing.Store(false)
		time.Sleep(manyRetries())
		synctest.Wait()
		b.want(b.field("after", accName), "after")
		b.want(b.Status().SwitchingTimeline, false)
		m.set(func() { m.busyReplies = 0 })
		time.Sleep(5 * time.Minute)
		synctest.Wait()
		b.want(b.field("after", accName), "after")
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

// If the restored masters already decided this node's edits through another disk, the outcomes from the
// old timeline are dropped.
func TestTimeline_ForgetsOwnLostOutcomes(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		synctest.Wait()
		const fork = 5
		b.want(b.files.base.Update(func(tx *store.Tx) error {
			for seq := crm.Seq(1); seq <= 4; seq++ {
				b.want(tx.PutOutcome(crm.Outcome{Node: replicaNode, Seq: seq, Rev: fork - 2 + crm.Rev(seq), Kind: crm.Merged}), nil)
			}
			next, err := crm.NewLineage(2, []crm.Fork{{Timeline: 1, Rev: fork}})
			b.want(err, nil)
			b.want(b.handshaker.setTargetTimeline(tx, next, fork, 9), nil)
			var remaining []crm.Seq
			for o, err := range tx.Outcomes(replicaNode, 0) {
				b.want(err, nil)
				remaining = append(remaining, o.Seq)
			}
			b.want(remaining, []crm.Seq{1, 2})
			return errors.New("roll back")
		}) != nil, true)
	})
}

// A former relay keeps only those outcomes of other nodes that survive the restore, because it may become
// a relay again.
func TestTimeline_ForgetsLostOutcomesOfOthers(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		saved := b.backup(m)
		for range 2 {
			m.edit(account(strconv.Itoa(int(m.head())), text(accTerritory, "north")))
		}
		synctest.Wait()
		other := replicaNode + 1
		b.want(b.files.base.Update(func(tx *store.Tx) error {
			for seq := range crm.Seq(4) {
				o := crm.Outcome{Node: other, Seq: 10 + seq, Rev: saved.fork - 1 + crm.Rev(seq), Kind: crm.Rejected, Code: crm.CodeDeleted}
				if err := tx.PutOutcome(o); err != nil {
					return err
				}
			}
			return nil
		}), nil)
		m.disconnect()
		b.restore(m, saved)
		m.heal()
		time.Sleep(time.Minute)
		synctest.Wait()
		b.want([]any{b.Status().Timeline, b.Status().SwitchingTimeline}, []any{uint64(2), false})
		var remaining []crm.Seq
		b.want(b.files.base.View(func(tx *store.Tx) error {
			for o, err := range tx.Outcomes(other, 0) {
				b.want(err, nil)
				remaining = append(remaining, o.Seq)
			}
			return nil
		}), nil)
		b.want(remaining, []crm.Seq{10, 11})
		b.wantConsistent()
	})
}

// If an edit is rejected because its record left the territory, its review item contains the values that
// the edit tried to set. That edit is not resent to restored masters, so their review item lacks the
// values, and the replica must purge them from its files.
func TestPurge_ReviewItemValuesAfterRestore(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(create(crm.EntityTerritory, "territory east", text(crm.TerritoryCode, "east"), text(crm.TerritoryName, "East")))
		m.edit(account("mover", text(accTerritory, "north")))
		b := start(t, m, t.TempDir())
		m.set(func() { m.holdFeed = true })
		m.edit(patch(catalog.Account, "mover", crm.Version{Rev: m.head()}, text(accTerritory, "east")))
		saved := b.backup(m)
		rejectedSeq := b.commit(patch(catalog.Account, "mover", b.version("mover"), text(accDescription, "TYPED-in vain")),
			account("local", text(accTerritory, "north"))) // with a second account, the item stays at this site
		synctest.Wait()
		m.set(func() { m.holdFeed = false })
		time.Sleep(10 * time.Minute)
		synctest.Wait()
		b.want(b.outcome(rejectedSeq), "rejected territory")
		b.want(filesContain(t, b.dir, "TYPED"), true)

		m.disconnect()
		b.restore(m, saved)
		m.set(func() { m.holdFeed = true })
		m.heal()
		time.Sleep(time.Minute)
		m.set(func() { m.holdFeed = false })
		time.Sleep(10 * time.Minute)
		synctest.Wait()
		b.want([]any{b.Status().Timeline, b.Status().SwitchingTimeline}, []any{uint64(2), false})
		b.want(b.outcome(rejectedSeq), "rejected redacted")
		b.want(filesContain(t, b.dir, "TYPED"), false)
		b.wantSameAs(m)
		b.wantConsistent()
	})
}
