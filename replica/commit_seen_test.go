package replica

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// seenSeqsOfLastEdit returns "[field IDs] BaseVersion.Seq" for each op in the newest pending edit.
func (b *branch) seenSeqsOfLastEdit() (out []string) {
	b.t.Helper()
	entries, err := b.Outbox(b.t.Context())
	b.want(err, nil)
	for _, op := range entries[len(entries)-1].Mutation.Ops {
		var fields []crm.FieldID
		for _, c := range op.Cells {
			fields = append(fields, c.Field)
		}
		out = append(out, fmt.Sprint(fields, " ", op.BaseVersion.Seq))
	}
	return out
}

// An edit claims to have seen only those pending edits whose values it replaces and its author saw.
func TestSeen_ResolvedPerField(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("acme", text(accTerritory, "north"), text(accDescription, "start")))
		b := start(t, m, t.TempDir())
		old := b.version("acme")
		m.disconnect()
		synctest.Wait()
		set := func(seen crm.Version, cells ...crm.Input) { b.commit(patch(catalog.Account, "acme", seen, cells...)) }

		set(old, text(accDescription, "one")) // edit 1
		b.want(b.seenSeqsOfLastEdit(), []string{"[33] 0"})
		set(b.version("acme"), text(accName, "Acme Ltd")) // edit 2 sets another field
		b.want(b.seenSeqsOfLastEdit(), []string{"[18] 0"})
		set(b.version("acme"), text(accName, "Acme SA"), text(accDescription, "two"), text(accTerritory, "north")) // edit 3
		b.want(b.seenSeqsOfLastEdit(), []string{"[18] 2", "[33] 1", "[35] 0"})

		set(old, text(accDescription, "from an old page")) // edit 4 overwrites edit 3 without having seen it
		b.want(b.seenSeqsOfLastEdit(), []string{"[33] 0"})
		b.want(b.conflicts(), 1)
		set(b.version("acme"), text(accDescription, "three")) // edit 5 claims nothing, because no Seq covers edit 4 without edit 3
		b.want(b.seenSeqsOfLastEdit(), []string{"[33] 0"})
		set(b.version("acme"), text(accName, "Acme"))
		b.want(b.seenSeqsOfLastEdit(), []string{"[18] 3"})
		b.wantConsistent()
	})
}

// A pending edit's value may be hidden by a conflicting edit when a page is opened, but be the current
// value when the page is saved. The page's author did not see that value, so it is kept as a conflict.
func TestSeen_ExcludesHiddenEdits(t *testing.T) {
	for name, decided := range map[string]bool{"while it is pending": false, "once it is decided": true} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				m := newScriptedMaster(t)
				m.edit(account("acme", text(accTerritory, "north"), text(accDescription, "start")))
				b := start(t, m, t.TempDir())
				old := b.version("acme")
				m.set(func() { m.busyReplies = 1 << 20 })
				b.commit(patch(catalog.Account, "acme", old, text(accDescription, "hidden")))
				now := m.now()
				m.editAt(now.Add(time.Hour).UnixMilli(), patch(catalog.Account, "acme", crm.Version{Rev: old.Rev}, text(accDescription, "shown")))
				synctest.Wait()
				b.commit(patch(catalog.Account, "acme", b.version("acme"), text(accName, "Acme Ltd")))
				b.want(b.field("acme", accDescription), "shown")
				page := b.version("acme")

				m.editAt(now.Add(-time.Hour).UnixMilli(), patch(catalog.Account, "acme", crm.Version{Rev: page.Rev}, text(accDescription, "by a slow clock")))
				synctest.Wait()
				b.want(b.field("acme", accDescription), "hidden")
				release := func() {
					m.set(func() { m.busyReplies = 0 })
					time.Sleep(time.Minute)
					synctest.Wait()
				}
				if decided {
					release()
				}
				seq := b.commit(patch(catalog.Account, "acme", page, text(accDescription, "last")))
				b.commit(patch(catalog.Account, "acme", page, text(accName, "Acme SA")))
				release()
				b.want(b.outcome(seq), "merged")
				b.want(b.outcome(seq+1), "accepted")
				b.want(b.field("acme", accDescription), "last")
				b.want(b.conflicts(), 2)
				b.wantSameAs(m)
				b.wantConsistent()
			})
		})
	}
}

// A page that shows two pending edits may be saved after both are decided. Its author has seen both, so
// there is no conflict.
func TestSeen_IncludesVisiblePendingEdits(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("acme", text(accTerritory, "north"), text(accDescription, "start")))
		b := start(t, m, t.TempDir())
		m.set(func() { m.holdFeed = true })
		b.commit(patch(catalog.Account, "acme", b.version("acme"), text(accDescription, "one")))
		b.commit(patch(catalog.Account, "acme", b.version("acme"), text(accName, "Acme Ltd")))
		page := b.version("acme")
		m.set(func() { m.holdFeed = false })
		synctest.Wait()
		seq := b.commit(patch(catalog.Account, "acme", page, text(accDescription, "two"), text(accName, "Acme SA"), text(accTerritory, "south")))
		synctest.Wait()
		b.want(b.outcome(seq), "accepted")
		b.want(b.conflicts(), 0)
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

// A pending merge copies a value of the branch's own earlier edit. Only the author of a page from after the merge saw it.
func TestSeen_OwnValueCopiedByAPendingMerge(t *testing.T) {
	renamed, cleared := text(accName, "Acme Ltd"), crm.Input{Field: accDescription}
	for name, c := range map[string]struct {
		backedUp  bool
		oldPage   bool
		survivor  crm.Input // the earlier edit's change to the survivor
		conflicts int
	}{
		"recent edit":                   {false, false, renamed, 0},
		"edit no longer in the journal": {true, false, renamed, 0},
		"old page":                      {false, true, renamed, 1},
		"old page with a cleared value": {false, true, cleared, 1},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				m := newScriptedMaster(t)
				m.edit(account("acme", text(accTerritory, "north")), account("twin", text(accTerritory, "north")))
				b := start(t, m, t.TempDir())
				m.set(func() { m.holdFeed = c.oldPage })
				editTwin := patch(catalog.Account, "twin", b.version("twin"), text(accDescription, "first"))
				editSurvivor := patch(catalog.Account, "acme", b.version("acme"), c.survivor)
				b.commit(editTwin, editSurvivor)
				page := b.version("acme")
				if synctest.Wait(); c.backedUp {
					m.set(func() { m.backupRev = m.head() })
					m.disconnect()
					m.heal()
					time.Sleep(5 * time.Minute)
				}
				m.set(func() { m.holdFeed = true })
				b.commit(crm.MergeOp(catalog.Account, id("twin"), id("acme"), b.version("twin")))
				if !c.oldPage {
					page = b.version("acme")
				}
				b.commit(patch(catalog.Account, "acme", page, text(accDescription, "second")))
				m.set(func() { m.holdFeed = false })
				time.Sleep(time.Minute)
				b.want(b.Status().Outbox.Entries, 0)
				b.want(b.conflicts(), c.conflicts)
				b.wantSameAs(m)
			})
		})
	}
}
