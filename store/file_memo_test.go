package store

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// TestMemo_FollowsSnapshots checks that each transaction gets its own snapshot's value, also from a
// replacement file with the same commit number.
func TestMemo_FollowsSnapshots(t *testing.T) {
	db, other := openBaseWithSchema(t), openBaseWithSchema(t)
	setRev := func(db *DB, rev crm.Rev) { update(t, db, func(tx *Tx) error { return tx.SetRev(rev) }) }
	wantRev := func(want crm.Rev) func(*Tx) error {
		return func(tx *Tx) error {
			got, err := tx.Rev()
			if got != want {
				t.Errorf("revision %d, want %d", got, want)
			}
			return err
		}
	}
	setRev(db, 1)
	view(t, db, func(old *Tx) error {
		setRev(db, 2)
		view(t, db, wantRev(2))
		return wantRev(1)(old)
	})
	view(t, db, wantRev(2))

	setRev(other, 3)
	setRev(other, 4)
	if err := other.Close(); err != nil {
		t.Fatal(err)
	}
	if err := db.Replace(other.Path()); err != nil {
		t.Fatal(err)
	}
	view(t, db, wantRev(4))
}
