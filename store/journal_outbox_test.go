package store

import (
	"path/filepath"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// Entries that the masters lost return to the outbox in order, including redacted ones. TrimTail uses the
// revisions set by ResetTailRevs to determine what a backup covers.
func TestJournal_ReopensUncommittedEntries(t *testing.T) {
	j, err := OpenJournal(filepath.Join(t.TempDir(), "journal.db"), Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	step := func(fn func(*JournalTx) error) {
		t.Helper()
		if err := j.Update(fn); err != nil {
			t.Fatal(err)
		}
	}
	step(func(tx *JournalTx) error {
		for seq := crm.Seq(1); seq <= 5; seq++ {
			if err := tx.Append(Entry{Seq: seq, SavedAtMillis: int64(seq), Chain: crm.ChainHash{byte(seq)}, Bytes: []byte{1, byte(seq)}}); err != nil {
				return err
			}
			if seq == 5 {
				break
			}
			if _, err := tx.Confirm(seq, crm.Rev(100+seq)); err != nil {
				return err
			}
		}
		_, err := tx.Redact(3)
		return err
	})
	step(func(tx *JournalTx) error {
		if n, err := tx.ResetTailRevs(101, crm.Pending-1); n != 3 || err != nil {
			t.Errorf("ResetTailRevs = %d, %v; want 3", n, err)
		}
		if n, err := tx.TrimTail(maxSeq, 1000); n != 1 || err != nil {
			t.Errorf("TrimTail = %d, %v; want 1, since the backup covers only the first entry", n, err)
		}
		for _, want := range []int{2, 0} { // a repeat does nothing
			if n, err := tx.MoveBackToOutbox(2); n != want || err != nil {
				t.Errorf("MoveBackToOutbox = %d, %v; want %d", n, err, want)
			}
		}
		d, err := tx.Depth()
		if d.Entries != 3 || d.Bytes != 4 || d.OldestSavedAtMillis != 3 {
			t.Errorf("Depth = %+v, want 3 entries, 4 bytes, oldest at 3", d)
		}
		return err
	})
	step(func(tx *JournalTx) error {
		var seqs []crm.Seq
		for e, err := range tx.Outbox(0) {
			if err != nil {
				return err
			}
			seqs = append(seqs, e.Seq)
			if (e.Rev != 0) != e.Redacted || e.Chain != (crm.ChainHash{byte(e.Seq)}) || e.Redacted != (e.Seq == 3) {
				t.Errorf("reopened entry has a wrong Rev, Chain or Redacted: %+v", e)
			}
		}
		if len(seqs) != 3 || seqs[0] != 3 || seqs[2] != 5 {
			t.Errorf("outbox has sequence numbers %v, want 3 to 5", seqs)
		}
		found, err := tx.Check(t.Context(), nil)
		if len(found) > 0 {
			t.Errorf("Check = %v, want no findings", found)
		}
		if n, err := tx.Confirm(5, 200); n != 3 || err != nil {
			t.Errorf("Confirm = %d, %v; want 3", n, err)
		}
		if n, err := tx.TrimTail(maxSeq, 200); n != 3 || err != nil { // entry 2 still has its placeholder revision
			t.Errorf("TrimTail = %d, %v; want 3", n, err)
		}
		return err
	})
}
