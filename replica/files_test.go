package replica

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// No read or edit starts between the two commits of updateBoth. Both resume afterwards, even if it fails.
// A reader that started earlier does not block it.
func TestBarrier_BlocksReadsBetweenCommits(t *testing.T) {
	bubble(t, func(t *testing.T) {
		var b *branch
		barrierOpen := func() bool {
			ok := b.files.barrier.beginMu.TryRLock()
			if ok {
				b.files.barrier.beginMu.RUnlock()
			}
			return ok
		}
		updating, commits := false, 0
		b = start(t, newScriptedMaster(t), t.TempDir(), func(c *Config) {
			c.Store.Disk = &store.Disk{Before: func(store.DiskOp, string) error {
				if updating {
					commits++
					if barrierOpen() {
						t.Error("the barrier is open during the commits")
					}
				}
				return nil
			}}
		})
		update := func(injected error) error {
			updating = true
			defer func() { updating = false }()
			return b.files.updateBoth(func(tx *store.Tx) error { return tx.SetMeta("test/turn", []byte{1}) }, func(j *store.JournalTx, tx *store.Tx) error {
				if v, err := tx.Meta("test/turn"); len(v) == 0 || err != nil || !barrierOpen() {
					t.Errorf("the journal transaction read %x (%v), barrier open %v", v, err, barrierOpen())
				}
				return errors.Join(injected, j.SetMeta("test/turn", []byte{1}))
			})
		}
		errInjected := errors.New("no")
		if err := update(errInjected); !errors.Is(err, errInjected) || commits != 0 || !barrierOpen() {
			t.Errorf("failed update: %v, %d files committed, barrier open %v", err, commits, barrierOpen())
		}
		err := b.files.viewBoth(func(*store.JournalTx, *store.Tx) error { return update(nil) })
		if err != nil || commits != 2 || !barrierOpen() {
			t.Errorf("update during a read: %v, %d files committed, barrier open %v", err, commits, barrierOpen())
		}
	})
}

// switchingBranch returns a branch with two edits that the masters lost in a restore. The branch has
// started the timeline switch and is waiting for the feed.
func switchingBranch(t *testing.T, m *scriptedMaster, edits ...func(*Config)) *branch {
	t.Helper()
	m.edit(account("old", text(accTerritory, "north"), text(accDescription, "theirs")))
	b := start(t, m, t.TempDir(), edits...)
	saved := b.backup(m)
	b.commit(account("new", text(accTerritory, "north")))
	b.commit(patch(catalog.Account, "old", b.version("old"), text(accDescription, "ours")))
	synctest.Wait()
	m.disconnect()
	synctest.Wait()
	b.restore(m, saved)
	m.set(func() { m.down, m.holdFeed, m.busyReplies = false, true, 1<<20 })
	time.Sleep(time.Minute)
	synctest.Wait()
	b.want(b.Status().SwitchingTimeline, true)
	return b
}

// wantEditsVisible asserts that both edits are visible.
func (b *branch) wantEditsVisible() {
	b.t.Helper()
	b.want([]string{b.field("new", accName), b.field("old", accDescription)}, []string{"new", "ours"})
}

// wantSwitchCompletes asserts that the branch switches to the restored timeline and that its edits are
// decided there.
func (b *branch) wantSwitchCompletes(m *scriptedMaster) {
	b.t.Helper()
	m.set(func() { m.busyReplies = 0 })
	m.heal()
	time.Sleep(manyRetries())
	synctest.Wait()
	b.wantEditsVisible()
	b.want(b.Status().SwitchingTimeline, false)
	b.want(b.Status().Outbox.Entries, 0)
	b.wantSameAs(m)
	b.wantConsistent()
}

// During a timeline switch the base commit succeeds and the journal commit fails. Readers see the branch's
// edits throughout. Once the disk works, the node's next operation updates the journal, even offline.
func TestBarrier_JournalCommitFails(t *testing.T) {
	for next, recoverWith := range map[string]func(*branch, *scriptedMaster) *branch{
		"session": func(b *branch, _ *scriptedMaster) *branch { return b },
		"reader": func(b *branch, _ *scriptedMaster) *branch {
			b.wantEditsVisible()
			b.want(b.files.barrier.isJournalBehind(), false)
			return b
		},
		"edit": func(b *branch, _ *scriptedMaster) *branch {
			b.commit(patch(catalog.Account, "new", b.version("new"), text(accDescription, "more")))
			return b
		},
		"restart": func(b *branch, m *scriptedMaster) *branch {
			b.stop()
			c := open(b.t, m, copyFiles(b.t, b.dir))
			c.wantEditsVisible()
			c.run(m)
			return c
		},
	} {
		t.Run("recovers on the next "+next, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				m := newScriptedMaster(t)
				var full atomic.Bool
				b := switchingBranch(t, m, diskFullFor("journal.db", &full))
				full.Store(true)
				m.set(func() { m.holdFeed = false })
				synctest.Wait()
				b.want(b.files.barrier.isJournalBehind(), true)
				b.wantEditsVisible()
				b.wantRefused(crm.CodeDiskFull, account("no room", text(accTerritory, "north")))
				time.Sleep(manyRetries())
				synctest.Wait()
				b.wantEditsVisible()
				b.want(b.Status().Timeline, uint64(2))

				m.disconnect()
				synctest.Wait()
				full.Store(false)
				recoverWith(b, m).wantSwitchCompletes(m)
			})
		})
	}
}

// The base has space for a batch but the journal does not. Readers see the whole batch with the pending
// edits on top.
func TestBarrier_BatchOnFullDisk(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		inNorth, oldDescription := text(accTerritory, "north"), text(accDescription, "old")
		m.edit(account("one", inNorth, oldDescription), account("two", inNorth, oldDescription))
		var full atomic.Bool
		b := start(t, m, t.TempDir(), diskFullFor("journal.db", &full))
		m.set(func() { m.busyReplies = 1 << 20 })
		b.commit(patch(catalog.Account, "one", b.version("one"), text(accLegal, "ours")))
		full.Store(true)
		seen := crm.Version{Rev: m.head()}
		m.edit(patch(catalog.Account, "one", seen, text(accDescription, "new")), patch(catalog.Account, "two", seen, text(accDescription, "new")))
		synctest.Wait()
		wantBatchVisible := func() {
			t.Helper()
			b.want([]string{b.field("one", accLegal), b.field("one", accDescription), b.field("two", accDescription)}, []string{"ours", "new", "new"})
		}
		wantBatchVisible()
		full.Store(false)
		time.Sleep(manyRetries())
		synctest.Wait()
		wantBatchVisible()
		b.want(b.Status().Connected, true)
		b.wantConsistent()
	})
}

// If the base has no space, the cursor does not advance, even when the journal is already behind.
func TestBarrier_FullBaseKeepsCursor(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		var full atomic.Bool
		b := start(t, m, t.TempDir(), diskFullFor("base.db", &full))
		at := m.head()
		_ = b.files.markJournalBehind(errors.New("no room"))
		full.Store(true)
		m.edit(account("one", text(accTerritory, "north")))
		synctest.Wait()
		b.want(b.Status().Cursor, at)
		full.Store(false)
		time.Sleep(manyRetries())
		synctest.Wait()
		b.want(b.Status().Cursor, m.head())
		b.wantConsistent()
	})
}

// diskFullFor fails writes to a file with ENOSPC while full is set.
func diskFullFor(file string, full *atomic.Bool) func(*Config) {
	return func(c *Config) {
		c.Store.Disk = &store.Disk{Before: func(_ store.DiskOp, path string) error {
			if filepath.Base(path) == file && full.Load() {
				return syscall.ENOSPC
			}
			return nil
		}}
	}
}

// One of the edits that the masters lost is corrupt in the journal during the timeline switch. It is
// abandoned and listed, and the other edit is resent.
func TestBarrier_CorruptEditIsListed(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := switchingBranch(t, m)
		m.disconnect()
		b.corruptJournal("tail", bitFlip{0, -1})
		m.set(func() { m.down, m.holdFeed, m.busyReplies = false, false, 0 })
		b.run(m)
		time.Sleep(manyRetries())
		synctest.Wait()
		b.want(b.Status().SwitchingTimeline, false)
		b.want([]string{b.field("new", accName), b.field("old", accDescription)}, []string{"-", "ours"})
		b.want(b.outcome(1), "rejected redacted")
		b.want(b.listedLosses(), []string{"creation " + id("new").String()})
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

// The base is corrupt too, and is reset while the masters are restored. The node must still start, because
// only a running node can recover the journal.
func TestBarrier_CorruptEditAndCorruptBase(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := switchingBranch(t, m)
		m.disconnect()
		b.stop()
		b.want(b.Close(), nil)
		b.want(os.WriteFile(filepath.Join(b.dir, "base.db"), []byte("garbage"), 0o600), nil)
		b.corruptJournal("tail", bitFlip{0, -1})
		m.set(func() { m.down, m.holdFeed, m.busyReplies = false, false, 0 })
		b.run(m)
		time.Sleep(manyRetries())
		synctest.Wait()
		b.commit(account("after", text(accTerritory, "north")))
		synctest.Wait()
		b.want([]string{b.field("old", accDescription), b.field("after", accName)}, []string{"ours", "after"})
		b.want([]string{b.outcome(1), b.outcome(3)}, []string{"rejected redacted", "accepted"})
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

// An unrecoverable journal blocks the timeline switch, which would otherwise hide the edits that the
// masters lost. The node does not keep fetching the base in the meantime. The switch completes once the
// journal is repaired.
func TestBarrier_CorruptJournalBlocksSwitch(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := switchingBranch(t, m)
		b.commit(account("pending", text(accTerritory, "north")))
		b.commit(account("pending too", text(accTerritory, "north")))
		m.disconnect()
		flips := []bitFlip{{0, 12}, {0, -1}, {1, -1}} // destroys every copy of the chain hash between the two edits
		b.corruptJournal("outbox", flips...)
		m.set(func() { m.down, m.holdFeed = false, false })
		hellos := len(m.hellos)
		b.run(m)
		time.Sleep(24 * time.Hour)
		synctest.Wait()
		s := b.Status()
		b.want([]any{s.SwitchingTimeline, s.Code, s.Corruption != "", len(m.hellos) - hellos}, []any{true, crm.CodeCorrupt, true, 1})

		b.corruptJournal("outbox", flips...)
		b.run(m)
		b.wantSwitchCompletes(m)
		b.want(b.field("pending", accName), "pending")
	})
}

// A bitFlip identifies the lowest bit of one byte in a stored edit. Edits are numbered from 0, oldest
// first, and a negative byte offset counts from the end.
type bitFlip struct{ edit, byte int }

// corruptJournal flips bits in the journal.
func (b *branch) corruptJournal(bucket string, bits ...bitFlip) {
	b.t.Helper()
	b.corrupt("journal.db", bucket, bits...)
}

// corrupt stops the node, flips bits in a bucket of a file, and reopens the node.
func (b *branch) corrupt(file, bucket string, bits ...bitFlip) {
	b.t.Helper()
	b.stop()
	b.want(b.Close(), nil)
	db, err := bolt.Open(filepath.Join(b.dir, file), 0o600, nil)
	b.want(err, nil)
	b.want(db.Update(func(tx *bolt.Tx) error {
		edits := tx.Bucket([]byte(bucket))
		for _, at := range bits {
			c := edits.Cursor()
			k, v := c.First()
			for range at.edit {
				k, v = c.Next()
			}
			v = bytes.Clone(v)
			v[(at.byte+len(v))%len(v)] ^= 1
			if err := edits.Put(k, v); err != nil {
				return err
			}
		}
		return nil
	}), nil)
	b.want(db.Close(), nil)
	b.Replica, err = Open(b.cfg)
	b.want(err, nil)
	b.t.Cleanup(func() { _ = b.Close() })
}

// listedLosses returns the edits that the branch has listed as lost in a restore.
func (b *branch) listedLosses() (out []string) {
	b.t.Helper()
	paths, err := filepath.Glob(filepath.Join(b.dir, "lost-*.jsonl"))
	b.want(err, nil)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		b.want(err, nil)
		for line := range bytes.Lines(text) {
			var l Loss
			b.want(json.Unmarshal(line, &l), nil)
			out = append(out, l.Kind+" "+l.Record)
		}
	}
	return out
}

// If another change fails to reach the journal during a rebase, the journal is still behind afterwards.
func TestBarrier_JournalFallsBehindDuringRebase(t *testing.T) {
	bubble(t, func(t *testing.T) {
		b := start(t, newScriptedMaster(t), t.TempDir())
		full := &crm.Error{Code: crm.CodeDiskFull}
		_ = b.files.markJournalBehind(full)
		failAgain := func(*store.JournalTx, *store.Tx) { _ = b.files.markJournalBehind(full) }
		if _, err := b.files.rebase(failAgain); err != nil || !b.files.barrier.isJournalBehind() {
			t.Errorf("error %v, journal behind %v", err, b.files.barrier.isJournalBehind())
		}
		if _, err := b.files.rebase(nil); err != nil || b.files.barrier.isJournalBehind() {
			t.Errorf("error %v, journal behind %v", err, b.files.barrier.isJournalBehind())
		}
	})
}

// A node restarts while its journal is behind and has no space for a rebase. It still serves reads.
func TestBarrier_RestartOnFullDisk(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		var full atomic.Bool
		b := switchingBranch(t, m, diskFullFor("journal.db", &full))
		full.Store(true)
		m.set(func() { m.holdFeed = false })
		synctest.Wait()
		b.want(b.files.barrier.isJournalBehind(), true)
		b.stop()
		m.disconnect()
		commits := 0
		c := open(t, m, copyFiles(t, b.dir), func(c *Config) {
			c.Store.Disk = &store.Disk{Before: func(op store.DiskOp, path string) error {
				if filepath.Base(path) == "journal.db" && op == store.DiskCommit && full.Load() {
					if commits++; commits > 1 {
						return syscall.ENOSPC
					}
				}
				return nil
			}}
		})
		c.wantEditsVisible()
		full.Store(false)
		c.run(m)
		c.wantSwitchCompletes(m)
	})
}

// manyRetries returns a span of virtual time in which a replica retries a failing session several times.
func manyRetries() time.Duration {
	if testing.Short() {
		return 3 * time.Minute
	}
	return time.Hour
}
