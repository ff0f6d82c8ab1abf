package replica

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// conflicts returns the number of conflicts in this node's review queue.
func (b *branch) conflicts() (n int) {
	b.t.Helper()
	b.read(func(r *store.Reader) {
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityReview)) {
			if err != nil {
				b.t.Fatal(err)
			}
			if rec.Value(crm.ReviewKind).Str() == "conflict" {
				n++
			}
		}
	})
	return n
}

// A record version from another node, or from this node before a renumbering, may contain a Seq that here
// belongs to an edit which the reader never saw.
func TestCommit_ForeignSeqCoversNoLocalEdit(t *testing.T) {
	for name, c := range map[string]struct {
		node            crm.NodeID
		incarnationsAgo crm.Incarnation // subtracted from the current incarnation
		outcome         string
		conflicts       int
	}{
		"same node":           {replicaNode, 0, "accepted", 0},
		"earlier incarnation": {replicaNode, 1, "merged", 1},
		"other node":          {replicaNode + 1, 0, "merged", 1},
		"no node":             {0, 0, "merged", 1},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				m := newScriptedMaster(t)
				m.edit(account("acme", text(accTerritory, "north"), text(accDescription, "start")))
				b := start(t, m, t.TempDir())
				m.set(func() { m.holdFeed = true })
				seen := b.version("acme")
				pending := b.commit(patch(catalog.Account, "acme", seen, text(accDescription, "ann's")))
				now := b.version("acme")
				seen.Node, seen.Incarnation, seen.Seq, seen.Shown = c.node, now.Incarnation-c.incarnationsAgo, pending, now.Shown
				seq := b.commit(patch(catalog.Account, "acme", seen, text(accDescription, "bob's")))
				b.want(b.conflicts(), c.conflicts)
				m.set(func() { m.holdFeed = false })
				_, err := b.Await(t.Context(), seq)
				b.want(err, nil)
				b.want(b.outcome(seq), c.outcome)
				b.want(b.field("acme", accDescription), "bob's")
				b.want(b.conflicts(), c.conflicts)
				b.wantSameAs(m)
				b.wantConsistent()
			})
		})
	}
}

// outboxTimelines returns the timeline of each pending edit.
func (b *branch) outboxTimelines() (out []uint64) {
	b.t.Helper()
	entries, err := b.Outbox(b.t.Context())
	b.want(err, nil)
	for _, e := range entries {
		out = append(out, e.Mutation.Timeline)
	}
	return out
}

// An edit records its timeline even while the masters are unreachable.
func TestCommit_NamesTheTimeline(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		m.disconnect()
		b.commit(account("one", text(accTerritory, "north")))
		b.commit(account("two", text(accTerritory, "north")))
		seq := b.commit(account("three", text(accTerritory, "north")))
		b.want(b.outboxTimelines(), []uint64{1, 1, 1})
		b.wantConsistent()
		b.stop()
		b.want(b.Close(), nil)

		b = open(t, m, b.dir)
		b.commit(patch(catalog.Account, "three", b.version("three"), text(accDescription, "after a restart")))
		b.want(b.outboxTimelines(), []uint64{1, 1, 1, 1})
		b.want(m.db.Update(func(tx *store.Tx) error { return tx.SetTimeline(1) }), nil)
		m.heal()
		b.run(m)
		b.want(b.outcome(seq), "accepted")
		b.want(b.outcome(seq+1), "accepted")
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

// restoreWithConflictingEdit restores the masters from a backup that lacks the last edit of acme, and has
// them decide a different edit at the same revision. It calls beforeRestore after the edit that will be
// lost, and returns the new lineage.
func restoreWithConflictingEdit(t *testing.T, m *scriptedMaster, b *branch, beforeRestore func()) crm.Lineage {
	t.Helper()
	backup := filepath.Join(t.TempDir(), "backup.db")
	raw, err := os.ReadFile(m.db.Path())
	if err == nil {
		err = os.WriteFile(backup, raw, 0o600)
	}
	b.want(err, nil)
	state, fork := *m.states[replicaNode], m.head()
	m.edit(patch(catalog.Account, "acme", b.version("acme"), text(accDescription, "lost with the masters")))
	synctest.Wait()
	b.want(b.version("acme").Rev, fork+1)
	beforeRestore()
	m.disconnect()
	synctest.Wait()
	l := crm.Lineage{Timeline: 2, Forks: []crm.Fork{{Timeline: 1, Rev: fork}}}
	b.want(m.db.Replace(backup), nil)
	b.want(m.db.Update(func(tx *store.Tx) error { return tx.SetLineage(l) }), nil)
	m.set(func() { m.states[replicaNode], m.timeline, m.busyReplies = &state, 2, 0 })
	b.want(m.edit(patch(catalog.Account, "acme", crm.Version{Timeline: 2, Rev: fork}, text(accDescription, "made since"))), fork+1)
	m.heal()
	time.Sleep(time.Minute)
	synctest.Wait()
	return l
}

// A record version from before a restore does not cover later decisions, even those with the same
// revision.
func TestCommit_VersionFromEarlierTimeline(t *testing.T) {
	for name, c := range map[string]struct {
		knowsLineage    bool // the branch knows the lineage
		readAfterBackup bool // the record was read after the backup
		field           crm.FieldID
		outcome         string
	}{
		"after the lost edit":                  {true, true, accDescription, "merged"},
		"after the lost edit, another field":   {true, true, accName, "accepted"},
		"before the backup":                    {true, false, accName, "accepted"},
		"before the backup, the changed field": {true, false, accDescription, "merged"},
		"unknown lineage":                      {false, true, accDescription, "merged"},
		"unknown lineage, before the backup":   {false, false, accName, "merged"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				m := newScriptedMaster(t)
				m.edit(account("acme", text(accTerritory, "north"), text(accDescription, "start")))
				b := start(t, m, t.TempDir())
				seen := b.version("acme")
				lineage := restoreWithConflictingEdit(t, m, b, func() {
					if c.readAfterBackup {
						seen = b.version("acme")
					}
				})
				b.want(b.field("acme", accDescription), "made since")
				if !c.knowsLineage {
					lineage.Forks = nil
				}
				b.want(b.files.base.Update(func(tx *store.Tx) error { return tx.SetLineage(lineage) }), nil)
				seq := b.commit(patch(catalog.Account, "acme", seen, text(c.field, "mine")))
				_, err := b.Await(t.Context(), seq)
				b.want(err, nil)
				b.want(b.outcome(seq), c.outcome)
				b.want(b.field("acme", c.field), "mine")
				b.wantSameAs(m)
				b.wantConsistent()
			})
		})
	}
}

// An edit made before a restore and pushed after it is decided against the history that both timelines
// share.
func TestCommit_AnEditThatCrossesARestore(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("acme", text(accTerritory, "north"), text(accDescription, "start")))
		b := start(t, m, t.TempDir())
		m.set(func() { m.busyReplies = 1 << 20 })
		var made, other crm.Seq
		restoreWithConflictingEdit(t, m, b, func() {
			made = b.commit(patch(catalog.Account, "acme", b.version("acme"), text(accDescription, "mine")))
			other = b.commit(patch(catalog.Account, "acme", b.version("acme"), text(accName, "mine too")))
		})
		b.want(b.outcome(made), "merged")
		b.want(b.outcome(other), "accepted")
		b.want(b.field("acme", accName), "mine too")
		b.want(b.conflicts(), 1)
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

// An edit that replaces a value set by this node refers to that edit by Seq, because restored masters may
// not know its revision. An older record version refers to none.
func TestCommit_RefersToOwnEditsBySeq(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		b.commit(account("one", text(accTerritory, "north")))
		synctest.Wait()
		old := b.version("one")
		last := b.commit(patch(catalog.Account, "one", old, text(accName, "One"), text(accDescription, "decided")))
		synctest.Wait()
		m.disconnect()
		for name, c := range map[string]struct {
			seen  crm.Version
			field crm.FieldID
			want  crm.Seq
		}{"current": {b.version("one"), accName, last}, "old": {old, accDescription, 0}} {
			seq := b.commit(patch(catalog.Account, "one", c.seen, text(c.field, name)))
			made, err := crm.DecodeMutation(tailEntry(t, b, seq).Bytes)
			b.want(err, nil)
			b.want(made.Ops[0].BaseVersion.Seq, c.want)
		}
		b.wantConsistent()
	})
}

// This node resends an edit that the masters lost in a restore. A user who saw that edit's value
// overwrites it without a conflict. If the user instead saw another node's value from the lost history,
// the resent edit is kept as a conflict.
func TestCommit_OverwritesOnlySeenEditsAfterRestore(t *testing.T) {
	for name, c := range map[string]struct {
		masterEdits, switching bool
		wantVisible, outcome   string
		conflicts              int
	}{
		"shown":                                 {false, false, "mine", "accepted", 0},
		"shown, during the timeline switch":     {false, true, "mine", "accepted", 0},
		"not shown":                             {true, false, "theirs", "merged", 1},
		"not shown, during the timeline switch": {true, true, "theirs", "merged", 1},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				m := newScriptedMaster(t)
				m.edit(account("acme", text(accTerritory, "north"), text(accDescription, "start")))
				b := start(t, m, t.TempDir())
				saved := b.backup(m)
				m.set(func() { m.busyReplies = 1 << 20 })
				seen := b.version("acme")
				b.commit(patch(catalog.Account, "acme", seen, text(accDescription, "mine")))
				time.Sleep(time.Second)
				if c.masterEdits {
					m.edit(patch(catalog.Account, "acme", seen, text(accDescription, "theirs")))
				}
				m.set(func() { m.busyReplies = 0 })
				time.Sleep(time.Minute)
				synctest.Wait()
				m.disconnect()
				synctest.Wait()
				b.restore(m, saved)
				if c.switching {
					m.set(func() { m.down, m.holdFeed = false, true })
					time.Sleep(time.Minute)
					synctest.Wait()
				}
				b.want(b.Status().SwitchingTimeline, c.switching)
				b.want(b.field("acme", accDescription), c.wantVisible)
				seq := b.commit(patch(catalog.Account, "acme", b.version("acme"), text(accDescription, "last")))
				m.set(func() { m.down, m.holdFeed = false, false })
				time.Sleep(time.Minute)
				synctest.Wait()
				b.want(b.outcome(seq), c.outcome)
				b.want(b.field("acme", accDescription), "last")
				b.want(b.conflicts(), c.conflicts)
				b.wantSameAs(m)
				b.wantConsistent()
			})
		})
	}
}

// The review item for a local edit can be reapplied immediately, without waiting for a rebase.
func TestCommit_ReviewItemCanBeAppliedImmediately(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		b.commit(account("acme", text(accTerritory, "north")))
		synctest.Wait()
		m.disconnect()
		seen := b.version("acme")
		b.commit(crm.Op{Kind: crm.OpDelete, Entity: catalog.Account, Record: id("acme"), BaseVersion: seen})
		b.commit(patch(catalog.Account, "acme", seen, text(accDescription, "mine")))
		b.wantConsistent()

		var ops []crm.Op
		b.read(func(r *store.Reader) {
			for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityReview)) {
				b.want(err, nil)
				var texts []crm.OpJSON
				b.want(json.Unmarshal([]byte(rec.Value(crm.ReviewOps).Str()), &texts), nil)
				ops, err = crm.ParseOps(r.Schema(), texts)
				b.want(err, nil)
			}
		})
		b.commit(ops...)
		b.want(b.field("acme", accDescription), "mine")
	})
}
