package store

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// TestWipe checks that no deleted bytes remain and that readers of older snapshots are unaffected.
func TestWipe(t *testing.T) {
	db, name := openBase(t), bytes.Repeat([]byte("Xylander "), 200)
	write := func(v []byte) {
		update(t, db, func(tx *Tx) error {
			for n := range 100 {
				if err := tx.SetMeta(fmt.Sprint("note ", n), v); err != nil {
					return err
				}
			}
			return nil
		})
	}
	write(name)
	reader, err := db.Begin(false)
	if err != nil {
		t.Fatal(err)
	}
	write(nil)
	if err := db.Wipe(t.Context()); crm.CodeOf(err) != crm.CodeUnavailable {
		t.Errorf("Wipe with an open reader = %v, want code unavailable", err)
	}
	if v, err := reader.Meta("note 99"); err != nil || !bytes.Equal(v, name) {
		t.Errorf("the open reader got %q, %v; want the old value", v, err)
	}
	if err := reader.Rollback(); err != nil {
		t.Fatal(err)
	}
	for _, want := range []bool{true, false} {
		raw, err := os.ReadFile(db.Path())
		if err != nil || bytes.Contains(raw, name[:8]) != want {
			t.Fatalf("the name is in the file: %v, want %v; %v", !want, want, err)
		}
		if err := db.Wipe(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	write([]byte("x"))
	checkBase(t, db)
}
