package store

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// After a long time offline, or at startup, a replica may confirm all of its edits in one batch. That must
// take a small multiple of the time to append them, not quadratic time.
func TestConfirm_ManyAtOnce(t *testing.T) {
	if testing.Short() {
		t.Skip("measures wall-clock time")
	}
	j, err := OpenJournal(filepath.Join(t.TempDir(), "journal.db"), Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	const n = 40_000
	start := time.Now()
	err = j.Update(func(tx *JournalTx) error {
		for seq := range crm.Seq(n) {
			if err := tx.Append(Entry{Seq: seq + 1, Bytes: make([]byte, 300)}); err != nil {
				return err
			}
		}
		return nil
	})
	appendedAt := time.Now()
	if err == nil {
		err = j.Update(func(tx *JournalTx) error { _, err := tx.Confirm(n, 3); return err })
	}
	if err != nil {
		t.Fatal(err)
	}
	if appendTime, confirmTime := appendedAt.Sub(start), time.Since(appendedAt); confirmTime > 6*appendTime {
		t.Errorf("%d edits were appended in %v and confirmed in %v", n, appendTime, confirmTime)
	}
}
