package store

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestIdempotencyEntries(t *testing.T) {
	j, err := OpenJournal(filepath.Join(t.TempDir(), "journal.db"), Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	err = j.Update(func(tx *JournalTx) error {
		put := func(id byte, expires int64) error {
			return tx.PutIdempotencyEntry(&crm.IdempotencyEntry{RequestKey: crm.RequestKey{ID: crm.KeyID{id}}, Expires: expires})
		}
		want := func(id byte, now int64, want bool) {
			t.Helper()
			if k, err := tx.IdempotencyEntry(crm.KeyID{id}, now); err != nil || (k != nil) != want {
				t.Errorf("key %d at %d: %v, %v", id, now, k, err)
			}
		}
		if err := errors.Join(put(1, 10), put(2, 10), put(2, 30), put(3, 21), tx.ExpireKeys(20)); err != nil {
			return err
		}
		want(1, 0, false)
		want(2, 29, true) // replaced, so its first expiry does not count
		want(3, 20, true)
		want(3, 21, false)

		corruptID := crm.KeyID{3}
		if err := tx.put(bucketIdempotency, corruptID[:], []byte("damaged")); err != nil {
			return err
		}
		if _, err := tx.IdempotencyEntry(corruptID, 0); crm.CodeOf(err) != crm.CodeCorrupt {
			t.Errorf("IdempotencyEntry of a corrupt key = %v, want code corrupt", err)
		}
		n, err := tx.DropCorruptIdempotencyKeys()
		if n != 1 {
			t.Errorf("dropped %d keys, want 1", n)
		}
		want(3, 0, false)
		want(2, 0, true)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
