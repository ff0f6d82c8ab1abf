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

// A branch that dies between its first word with restored masters and the batch
// that takes its base over shows what it showed, takes edits, and goes over in its
// next life. Nothing of the branch is lost.
func TestTimeline_CrashWhileTheBaseMoves(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScripted(t)
		m.edit(account("before", text(accTerritory, "north")))
		b := start(t, m, t.TempDir())
		backup := filepath.Join(t.TempDir(), "backup.db")
		raw, err := os.ReadFile(m.db.Path())
		b.want(err, nil)
		b.want(os.WriteFile(backup, raw, 0o600), nil)
		state, fork := *m.states[replicaN], m.head()
		b.commit(account("after", text(accTerritory, "north")))
		m.edit(account("lost", text(accTerritory, "north")))
		synctest.Wait()
		m.cut()
		synctest.Wait()
		b.want(m.db.Replace(backup), nil)
		b.want(m.db.Update(func(tx *store.Tx) error {
			return tx.SetLineage(crm.Lineage{Timeline: 2, Forks: []crm.Fork{{Timeline: 1, Rev: fork}}})
		}), nil)
		m.set(func() { m.states[replicaN], m.timeline, m.down, m.holdFeed = &state, 2, false, true })
		time.Sleep(time.Minute) // the next session comes after a random time
		synctest.Wait()
		m.set(func() { m.down = true })
		shows := func(b *branch) {
			t.Helper()
			b.want(b.Status().Moving, true)
			b.want(b.field("after", accName), "after")
			b.want(b.field("lost", accName), "lost")
		}
		shows(b)
		dir := copyFiles(t, b.dir)
		b.stop()

		c := open(t, m, dir)
		shows(c)
		seq := c.commit(patch(catalog.Account, "after", c.token("after"), text(accDescription, "made while it moved")))
		m.set(func() { m.down, m.holdFeed = false, false })
		c.run(m)
		c.want(c.Status().Moving, false)
		c.want(c.Status().Timeline, uint64(2))
		c.want(c.outcome(seq), "accepted")
		c.want(c.field("after", accDescription), "made while it moved")
		c.want(c.field("lost", accName), "-")
		list, err := os.ReadFile(LostPath(c.dir, 1))
		c.want(err, nil)
		var loss Loss
		c.want(json.Unmarshal(list, &loss), nil)
		c.want(loss.Record, id("lost").String())
		c.same(m)
		c.sound()
	})
}

// A base that went over to restored masters shows this node's edits all along, also
// where the disk does not confirm that it went over.
func TestTimeline_ShowsItsEditsOnADiskThatDoesNotConfirm(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScripted(t)
		m.edit(account("before", text(accTerritory, "north")))
		disk := &unsure{file: "base.db"}
		b := start(t, m, t.TempDir(), disk.disk)
		saved := b.backup(m)
		b.commit(account("after", text(accTerritory, "north")))
		synctest.Wait()
		m.cut()
		synctest.Wait()
		b.restore(m, saved)
		m.set(func() { m.down, m.holdFeed, m.busy = false, true, 1<<20 })
		time.Sleep(time.Minute)
		synctest.Wait()
		b.want(b.Status().Moving, true)
		disk.sick.Store(true)
		m.set(func() { m.holdFeed = false })
		synctest.Wait()
		b.want(b.Status().Connected, false)
		b.want(b.field("after", accName), "after")
		disk.sick.Store(false)
		time.Sleep(time.Hour)
		synctest.Wait()
		b.want(b.field("after", accName), "after")
		b.want(b.Status().Moving, false)
		m.set(func() { m.busy = 0 })
		time.Sleep(5 * time.Minute)
		synctest.Wait()
		b.want(b.field("after", accName), "after")
		b.same(m)
		b.sound()
	})
}

// Another disk of this node has had its edits decided by the restored masters: what
// they came to before counts for nothing.
func TestTimeline_ForgetsOwnLostOutcomes(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScripted(t)
		b := start(t, m, t.TempDir())
		synctest.Wait()
		const fork = 5
		b.want(b.base.Update(func(tx *store.Tx) error {
			for seq := crm.Seq(1); seq <= 4; seq++ {
				b.want(tx.PutOutcome(crm.Outcome{Node: replicaN, Seq: seq, Rev: fork - 2 + crm.Rev(seq), Kind: crm.Merged}), nil)
			}
			next, err := crm.NewLineage(2, []crm.Fork{{Timeline: 1, Rev: fork}})
			b.want(err, nil)
			b.want(b.aim(tx, next, fork, 9), nil)
			var kept []crm.Seq
			for o, err := range tx.Outcomes(replicaN, 0) {
				b.want(err, nil)
				kept = append(kept, o.Seq)
			}
			b.want(kept, []crm.Seq{1, 2})
			return errors.New("only looked")
		}) != nil, true)
	})
}

// A node that was a relay once, and is none when the masters are restored, keeps of
// what it was told of other nodes' edits only what still holds: it may be a relay again.
func TestTimeline_ForgetsLostOutcomesOfOthers(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScripted(t)
		b := start(t, m, t.TempDir())
		saved := b.backup(m)
		for range 2 {
			m.edit(account(strconv.Itoa(int(m.head())), text(accTerritory, "north")))
		}
		synctest.Wait()
		other := replicaN + 1
		b.want(b.base.Update(func(tx *store.Tx) error {
			for seq := range crm.Seq(4) {
				o := crm.Outcome{Node: other, Seq: 10 + seq, Rev: saved.fork - 1 + crm.Rev(seq), Kind: crm.Rejected, Code: crm.CodeDeleted}
				if err := tx.PutOutcome(o); err != nil {
					return err
				}
			}
			return nil
		}), nil)
		m.cut()
		b.restore(m, saved)
		m.heal()
		time.Sleep(time.Minute)
		synctest.Wait()
		b.want([]any{b.Status().Timeline, b.Status().Moving}, []any{uint64(2), false})
		var kept []crm.Seq
		b.want(b.base.View(func(tx *store.Tx) error {
			for o, err := range tx.Outcomes(other, 0) {
				b.want(err, nil)
				kept = append(kept, o.Seq)
			}
			return nil
		}), nil)
		b.want(kept, []crm.Seq{10, 11})
		b.sound()
	})
}

// TestPurge_ANoteThatTellsLessAfterARestore: the note of an edit that was rejected
// because its record had left the territory tells what was asked for. Restored masters
// are not sent it again, so their note of the same edit does not.
func TestPurge_ANoteThatTellsLessAfterARestore(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScripted(t)
		m.edit(create(crm.EntityTerritory, "territory east", text(crm.TerritoryCode, "east"), text(crm.TerritoryName, "East")))
		m.edit(account("mover", text(accTerritory, "north")))
		b := start(t, m, t.TempDir())
		m.set(func() { m.holdFeed = true })
		m.edit(patch(catalog.Account, "mover", crm.Token{Rev: m.head()}, text(accTerritory, "east")))
		saved := b.backup(m)
		vain := b.commit(patch(catalog.Account, "mover", b.token("mover"), text(accDescription, "TYPED-in vain")))
		synctest.Wait()
		m.set(func() { m.holdFeed = false })
		time.Sleep(10 * time.Minute)
		synctest.Wait()
		b.want(b.outcome(vain), "rejected territory")
		b.want(holds(t, b.dir, "TYPED"), true)

		m.cut()
		b.restore(m, saved)
		m.set(func() { m.holdFeed = true })
		m.heal()
		time.Sleep(time.Minute)
		m.set(func() { m.holdFeed = false })
		time.Sleep(10 * time.Minute)
		synctest.Wait()
		b.want([]any{b.Status().Timeline, b.Status().Moving}, []any{uint64(2), false})
		b.want(b.outcome(vain), "rejected withheld")
		b.want(holds(t, b.dir, "TYPED"), false)
		b.same(m)
		b.sound()
	})
}
