package store

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestKeyRecords(t *testing.T) {
	j, err := OpenJournal(filepath.Join(t.TempDir(), "journal.db"), Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	err = j.Update(func(tx *JTx) error {
		put := func(id byte, expires int64) error {
			return tx.PutKeyRecord(&crm.KeyRecord{RequestKey: crm.RequestKey{ID: crm.KeyID{id}}, Expires: expires})
		}
		want := func(id byte, now int64, want bool) {
			t.Helper()
			if k, err := tx.KeyRecord(crm.KeyID{id}, now); err != nil || (k != nil) != want {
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

		damaged := crm.KeyID{3}
		if err := tx.put(bucketKeys, damaged[:], []byte("damaged")); err != nil {
			return err
		}
		if _, err := tx.KeyRecord(damaged, 0); crm.CodeOf(err) != crm.CodeCorrupt {
			t.Errorf("a damaged key: %v", err)
		}
		n, err := tx.DropDamagedKeys()
		if n != 1 {
			t.Errorf("%d keys dropped", n)
		}
		want(3, 0, false)
		want(2, 0, true)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
