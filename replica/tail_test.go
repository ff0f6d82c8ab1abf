package replica

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// An edit that restored masters lack is resent, even if their new timeline has a backup past the edit's
// old revision and this node has no base to distinguish the timelines.
func TestTail_KeepsWhatRestoredMastersLack(t *testing.T) {
	for name, loseBase := range map[string]bool{"the base is lost": true, "the base switches timeline": false} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				m := newScriptedMaster(t)
				b := start(t, m, t.TempDir())
				b.commit(account("before", text(accTerritory, "north")))
				synctest.Wait()
				saved := b.backup(m)
				lost := b.commit(account("after", text(accTerritory, "north")))
				synctest.Wait()
				b.want(b.outcome(lost), "accepted")
				m.disconnect()
				synctest.Wait()
				b.stop()
				b.restore(m, saved)
				for _, name := range []string{"x", "y", "z"} {
					m.edit(account(name, text(accTerritory, "north")))
				}
				m.set(func() { m.backupRev, m.down = m.head(), false })
				dir := copyFiles(t, b.dir)
				if loseBase {
					b.want(os.Remove(filepath.Join(dir, "base.db")), nil)
				}
				d := start(t, m, dir)
				time.Sleep(10 * time.Minute)
				synctest.Wait()
				d.want(d.field("after", accName), "after")
				d.want(d.Status().Outbox.Entries, 0)
				d.wantSameAs(m)
				d.wantConsistent()
			})
		})
	}
}

// Retention of an edit starts at its decision, however long the branch was offline before, because masters
// restored from a slightly older backup need it.
func TestTail_RetentionStartsAtDecision(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		m.disconnect()
		synctest.Wait()
		seq := b.commit(account("offline", text(accTerritory, "north")))
		saved := b.backup(m)
		reconnect := func(after time.Duration) {
			time.Sleep(after)
			m.heal()
			time.Sleep(5 * time.Minute)
			synctest.Wait()
		}
		reconnect(15 * 24 * time.Hour)
		b.want(b.outcome(seq), "accepted")
		m.disconnect()
		reconnect(time.Minute)
		b.want(tailEntry(t, b, seq).Seq, seq)
		m.disconnect()
		synctest.Wait()
		b.restore(m, saved)
		reconnect(0)
		b.want(b.outcome(seq), "accepted")
		b.want(b.field("offline", accName), "offline")
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

// After an outage the journal holds all offline edits. Once a backup of the masters covers them, the file
// shrinks, even if nothing is ever purged.
func TestTail_TheJournalShrinksAgain(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		b := start(t, m, t.TempDir())
		size := func() int64 {
			journal, _ := b.Files()
			return journal.Stats().Bytes
		}
		m.disconnect()
		synctest.Wait()
		for i := range 1000 {
			b.commit(account(fmt.Sprint("offline ", i), text(accTerritory, "north"), text(accDescription, strings.Repeat("x", 32<<10))))
		}
		journal, _ := b.Files()
		if err := journal.Checkpoint(); err != nil { // the size of the file omits the write-ahead log
			t.Fatal(err)
		}
		full := size()
		m.heal()
		time.Sleep(5 * time.Minute)
		synctest.Wait()
		b.want(b.Status().Outbox.Entries, 0)
		m.set(func() { m.backupRev = m.head() })
		m.disconnect()
		synctest.Wait()
		m.heal()
		time.Sleep(5 * time.Minute)
		synctest.Wait()
		if now := size(); now > full/4 {
			t.Errorf("the journal was %d MiB after the outage and is still %d MiB", full>>20, now>>20)
		}
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

func TestCheckpoints_ExpireByDecisionTime(t *testing.T) {
	const day, retention = 100, 1600
	var marks []retentionMark
	var expired crm.Seq
	for d := range int64(40) { // one edit is decided per day
		marks, expired = advanceRetentionMarks(marks, d*day, retention, crm.Seq(d+1), crm.Seq(d+1))
		if want := crm.Seq(max(0, d-15)); expired != want || len(marks) > maxRetentionMarks+1 {
			t.Fatalf("day %d: expired up to %d, want %d; %d retention marks", d, expired, want, len(marks))
		}
	}
	// The masters lose the edits after day 29, which are decided again on day 40.
	marks, _ = advanceRetentionMarks(marks, 40*day, retention, 30, 30)
	marks, _ = advanceRetentionMarks(marks, 41*day, retention, 41, 41)
	if _, expired = advanceRetentionMarks(marks, 56*day, retention, 41, 41); expired != 30 {
		t.Errorf("expired up to %d, want 30: retention must restart for resent edits", expired)
	}
	if _, expired = advanceRetentionMarks(marks, 57*day, retention, 41, 41); expired != 41 {
		t.Errorf("expired up to %d, want 41", expired)
	}
}
