package store

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A branch that was offline for long may hear of all its edits in one batch, or as it
// starts. To settle them takes a small multiple of what it took to append them, and
// not the square of their number.
func TestSettle_ManyAtOnce(t *testing.T) {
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
	err = j.Update(func(tx *JTx) error {
		for seq := range crm.Seq(n) {
			if err := tx.Append(Entry{Seq: seq + 1, Bytes: make([]byte, 300)}); err != nil {
				return err
			}
		}
		return nil
	})
	appended := time.Now()
	if err == nil {
		err = j.Update(func(tx *JTx) error { _, err := tx.Settle(n, 3); return err })
	}
	if err != nil {
		t.Fatal(err)
	}
	if wrote, settled := appended.Sub(start), time.Since(appended); settled > 6*wrote {
		t.Errorf("%d edits were appended in %v and settled in %v", n, wrote, settled)
	}
}
