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

// Nobody begins to read, and no edit is judged, between the two ends of a turn;
// after it, and after one that came to nothing, everybody does. Who reads from
// before a turn on does not hold it up.
func TestGate_IsShutBetweenTheHalves(t *testing.T) {
	bubble(t, func(t *testing.T) {
		var b *branch
		free := func() bool {
			ok := b.gate.opening.TryRLock()
			if ok {
				b.gate.opening.RUnlock()
			}
			return ok
		}
		turning, ends := false, 0
		b = start(t, newScripted(t), t.TempDir(), func(c *Config) {
			c.Store.Disk = &store.Disk{Before: func(store.DiskOp, string) error {
				if turning {
					ends++
					if free() {
						t.Error("open while the files are committed")
					}
				}
				return nil
			}}
		})
		turn := func(failing error) error {
			turning = true
			defer func() { turning = false }()
			return b.turn(func(tx *store.Tx) error { return tx.SetMeta("test/turn", []byte{1}) }, func(j *store.JTx, tx *store.Tx) error {
				if v, err := tx.Meta("test/turn"); len(v) == 0 || err != nil || !free() {
					t.Errorf("the journal follows %x (%v), open %v", v, err, free())
				}
				return errors.Join(failing, j.SetMeta("test/turn", []byte{1}))
			})
		}
		lost := errors.New("no")
		if err := turn(lost); !errors.Is(err, lost) || ends != 0 || !free() {
			t.Errorf("a turn that failed: %v, %d files committed, open %v", err, ends, free())
		}
		err := b.both(func(*store.JTx, *store.Tx) error { return turn(nil) })
		if err != nil || ends != 2 || !free() {
			t.Errorf("a turn under a reader: %v, %d files committed, open %v", err, ends, free())
		}
	})
}

// turning is a branch with two edits that the masters have lost with a restore. It
// was told so, and is about to be sent what they have.
func turning(t *testing.T, m *scripted, edits ...func(*Config)) *branch {
	t.Helper()
	m.edit(account("old", text(accTerritory, "north"), text(accDescription, "theirs")))
	b := start(t, m, t.TempDir(), edits...)
	saved := b.backup(m)
	b.commit(account("new", text(accTerritory, "north")))
	b.commit(patch(catalog.Account, "old", b.token("old"), text(accDescription, "ours")))
	synctest.Wait()
	m.cut()
	synctest.Wait()
	b.restore(m, saved)
	m.set(func() { m.down, m.holdFeed, m.busy = false, true, 1<<20 })
	time.Sleep(time.Minute)
	synctest.Wait()
	b.want(b.Status().Moving, true)
	return b
}

// showsItsEdits wants the two edits to be seen.
func (b *branch) showsItsEdits() {
	b.t.Helper()
	b.want([]string{b.field("new", accName), b.field("old", accDescription)}, []string{"new", "ours"})
}

// goesOver wants the branch to follow the restored masters, and its edits to be
// decided there.
func (b *branch) goesOver(m *scripted) {
	b.t.Helper()
	m.set(func() { m.busy = 0 })
	m.heal()
	time.Sleep(time.Hour)
	synctest.Wait()
	b.showsItsEdits()
	b.want(b.Status().Moving, false)
	b.want(b.Status().Outbox.Entries, 0)
	b.same(m)
	b.sound()
}

// A base goes over to restored masters, and the disk does not take the journal's
// half. Readers see the branch's edits all along. Once the disk works the node makes
// up for it by whatever it does next, without masters too.
func TestGate_TheDiskTakesOneHalf(t *testing.T) {
	for next, heal := range map[string]func(*branch, *scripted) *branch{
		"session": func(b *branch, _ *scripted) *branch { return b },
		"reader": func(b *branch, _ *scripted) *branch {
			b.showsItsEdits()
			b.want(b.gate.isHalfway(), false)
			return b
		},
		"edit": func(b *branch, _ *scripted) *branch {
			b.commit(patch(catalog.Account, "new", b.token("new"), text(accDescription, "more")))
			return b
		},
		"restart": func(b *branch, m *scripted) *branch {
			b.stop()
			c := open(b.t, m, copyFiles(b.t, b.dir))
			c.showsItsEdits()
			c.run(m)
			return c
		},
	} {
		t.Run("made up for by the next "+next, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				m := newScripted(t)
				var full atomic.Bool
				b := turning(t, m, fullFor("journal.db", &full))
				full.Store(true)
				m.set(func() { m.holdFeed = false })
				synctest.Wait()
				b.want(b.gate.isHalfway(), true)
				b.showsItsEdits()
				b.refuse(crm.CodeDiskFull, account("no room", text(accTerritory, "north")))
				time.Sleep(time.Hour)
				synctest.Wait()
				b.showsItsEdits()
				b.want(b.Status().Timeline, uint64(2))

				m.cut()
				synctest.Wait()
				full.Store(false)
				heal(b, m).goesOver(m)
			})
		})
	}
}

// A batch comes for which the base has room and the journal has none. Readers see all
// of it, with the branch's pending edits on top.
func TestGate_ABatchOnAFullDisk(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScripted(t)
		m.edit(account("one", text(accTerritory, "north"), text(accDescription, "old")), account("two", text(accTerritory, "north"), text(accDescription, "old")))
		var full atomic.Bool
		b := start(t, m, t.TempDir(), fullFor("journal.db", &full))
		m.set(func() { m.busy = 1 << 20 })
		b.commit(patch(catalog.Account, "one", b.token("one"), text(accLegal, "ours")))
		full.Store(true)
		seen := crm.Token{Rev: m.head()}
		m.edit(patch(catalog.Account, "one", seen, text(accDescription, "new")), patch(catalog.Account, "two", seen, text(accDescription, "new")))
		synctest.Wait()
		shows := func() {
			t.Helper()
			b.want([]string{b.field("one", accLegal), b.field("one", accDescription), b.field("two", accDescription)}, []string{"ours", "new", "new"})
		}
		shows()
		full.Store(false)
		time.Sleep(time.Hour)
		synctest.Wait()
		shows()
		b.want(b.Status().Connected, true)
		b.sound()
	})
}

// A base that has no room itself has not moved, whatever the journal has to make up for.
func TestGate_TheBaseHasNoRoom(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScripted(t)
		var full atomic.Bool
		b := start(t, m, t.TempDir(), fullFor("base.db", &full))
		at := m.head()
		_ = b.halfway(errors.New("no room"))
		full.Store(true)
		m.edit(account("one", text(accTerritory, "north")))
		synctest.Wait()
		b.want(b.Status().Cursor, at)
		full.Store(false)
		time.Sleep(time.Hour)
		synctest.Wait()
		b.want(b.Status().Cursor, m.head())
		b.sound()
	})
}

// fullFor has the disk take nothing for a file while full is set.
func fullFor(file string, full *atomic.Bool) func(*Config) {
	return func(c *Config) {
		c.Store.Disk = &store.Disk{Before: func(_ store.DiskOp, path string) error {
			if filepath.Base(path) == file && full.Load() {
				return syscall.ENOSPC
			}
			return nil
		}}
	}
}

// An edit that the masters have lost is damaged in the journal when the base is to go
// over. It is given up by name, and the other one is sent again.
func TestGate_ADamagedEditIsListed(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScripted(t)
		b := turning(t, m)
		m.cut()
		b.flip("tail", bit{0, -1})
		m.set(func() { m.down, m.holdFeed, m.busy = false, false, 0 })
		b.run(m)
		time.Sleep(time.Hour)
		synctest.Wait()
		b.want(b.Status().Moving, false)
		b.want([]string{b.field("new", accName), b.field("old", accDescription)}, []string{"-", "ours"})
		b.want(b.outcome(1), "rejected withheld")
		b.want(b.listed(), []string{"creation " + id("new").String()})
		b.same(m)
		b.sound()
	})
}

// The base is damaged as well, so that it begins anew, while the masters are restored. The
// node starts all the same: nothing else brings the journal back to use.
func TestGate_ADamagedEditBesideADamagedBase(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScripted(t)
		b := turning(t, m)
		m.cut()
		b.stop()
		b.want(b.Close(), nil)
		b.want(os.WriteFile(filepath.Join(b.dir, "base.db"), []byte("garbage"), 0o600), nil)
		b.flip("tail", bit{0, -1})
		m.set(func() { m.down, m.holdFeed, m.busy = false, false, 0 })
		b.run(m)
		time.Sleep(time.Hour)
		synctest.Wait()
		b.commit(account("after", text(accTerritory, "north")))
		synctest.Wait()
		b.want([]string{b.field("old", accDescription), b.field("after", accName)}, []string{"ours", "after"})
		b.want([]string{b.outcome(1), b.outcome(3)}, []string{"rejected withheld", "accepted"})
		b.same(m)
		b.sound()
	})
}

// A journal that cannot be brought back to use keeps the base where it is: what the
// masters have would be shown without the edits that they have lost. It is not
// fetched in vain again and again. Once the journal is whole the base goes over.
func TestGate_ADamagedJournalKeepsTheBase(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScripted(t)
		b := turning(t, m)
		b.commit(account("pending", text(accTerritory, "north")))
		b.commit(account("pending too", text(accTerritory, "north")))
		m.cut()
		damage := []bit{{0, 12}, {0, -1}, {1, -1}} // nothing is left that tells the hash between the two
		b.flip("outbox", damage...)
		m.set(func() { m.down, m.holdFeed = false, false })
		hellos := len(m.hellos)
		b.run(m)
		time.Sleep(24 * time.Hour)
		synctest.Wait()
		s := b.Status()
		b.want([]any{s.Moving, s.Code, s.Damage != "", len(m.hellos) - hellos}, []any{true, crm.CodeCorrupt, true, 1})

		b.flip("outbox", damage...)
		b.run(m)
		b.goesOver(m)
		b.want(b.field("pending", accName), "pending")
	})
}

// A bit is the lowest of a byte, counted from the end if negative, of an edit, counted
// from the oldest.
type bit struct{ edit, byte int }

// flip is rot in the journal.
func (b *branch) flip(bucket string, bits ...bit) {
	b.t.Helper()
	b.rot("journal.db", bucket, bits...)
}

// rot stops the node, flips bits in a bucket of a file, and opens it.
func (b *branch) rot(file, bucket string, bits ...bit) {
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

// listed returns what the branch has listed as lost to a restore of the masters.
func (b *branch) listed() (out []string) {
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

// While the journal is made to follow, another change comes for which it has no room.
// That one is still to be made up for.
func TestGate_HalfwayOnceMore(t *testing.T) {
	bubble(t, func(t *testing.T) {
		b := start(t, newScripted(t), t.TempDir())
		full := &crm.Error{Code: crm.CodeDiskFull}
		_ = b.halfway(full)
		if _, err := b.refold(func(*store.JTx, *store.Tx) { _ = b.halfway(full) }); err != nil || !b.gate.isHalfway() {
			t.Errorf("%v, halfway %v", err, b.gate.isHalfway())
		}
		if _, err := b.refold(nil); err != nil || b.gate.isHalfway() {
			t.Errorf("%v, halfway %v", err, b.gate.isHalfway())
		}
	})
}

// A node whose journal has room for its own records only is restarted before the
// journal has followed. It serves its readers all the same.
func TestGate_RestartOnAFullDisk(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScripted(t)
		var full atomic.Bool
		b := turning(t, m, fullFor("journal.db", &full))
		full.Store(true)
		m.set(func() { m.holdFeed = false })
		synctest.Wait()
		b.want(b.gate.isHalfway(), true)
		b.stop()
		m.cut()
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
		c.showsItsEdits()
		full.Store(false)
		c.run(m)
		c.goesOver(m)
	})
}
