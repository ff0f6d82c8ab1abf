package store

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// renamed returns a copy of r with its name changed at rev.
func renamed(r *crm.Record, rev crm.Rev, name string) *crm.Record {
	r = r.Clone()
	r.Stamp = stampAt(rev)
	setCell(r, accountName, crm.TextValue(name))
	return r
}

// pastNames returns the names that the record had, the newest first.
func pastNames(t *testing.T, tx *Tx, r *crm.Record) []string {
	t.Helper()
	var out []string
	for previous, err := range tx.History(r) {
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, previous.Value(accountName).Str())
	}
	return out
}

func TestHistory(t *testing.T) {
	db := openBaseWithSchema(t)
	first := account(1, 16, 5, "Acme")
	setCell(first, accountCity, crm.TextValue("Lisbon"))
	other := account(2, 16, 6, "Other")
	second, third := renamed(first, 7, "Acme Lda"), renamed(first, 9, "Acme SA")
	put(t, db, first, other, second, renamed(other, 8, "Others"), third)
	checkBase(t, db)
	view(t, db, func(tx *Tx) error {
		if got := pastNames(t, tx, third); !slices.Equal(got, []string{"Acme Lda", "Acme"}) {
			t.Errorf("got past names %q, want Acme Lda, Acme", got)
		}
		for previous, err := range tx.History(third) {
			if err != nil {
				return err
			}
			if previous.Cell(accountCity) != nil {
				t.Error("the history includes the unchanged city")
			}
		}
		if got := tx.ChangedAt(9); !slices.Equal(got, []RecordKey{{entityAccount, third.ID}}) {
			t.Errorf("ChangedAt(9) = %v, want only the renamed account", got)
		}
		return nil
	})

	t.Run("Repeated", func(t *testing.T) {
		put(t, db, third)
		view(t, db, func(tx *Tx) error {
			if got := pastNames(t, tx, third); len(got) != 2 {
				t.Errorf("history after a repeated Put = %q, want 2 entries", got)
			}
			return nil
		})
	})
	t.Run("AnotherTimeline", func(t *testing.T) {
		restored := renamed(other, 7, "Back")
		put(t, db, restored)
		view(t, db, func(tx *Tx) error {
			if got := pastNames(t, tx, restored); len(got) != 0 || len(tx.ChangedAt(8)) != 0 {
				t.Errorf("history after a restore = %q, want none", got)
			}
			return nil
		})
	})
	t.Run("Dropped", func(t *testing.T) {
		update(t, db, func(tx *Tx) error { _, err := tx.DropTerritory(16); return err })
		if err := db.Compact(); err != nil {
			t.Fatal(err)
		}
		raw, err := os.ReadFile(db.Path())
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(raw, []byte("Acme")) {
			t.Error("the file still contains the name of a dropped record")
		}
	})
}

// TestHistory_DropWithCorruptRow checks that Drop also deletes the history rows behind a corrupt one.
func TestHistory_DropWithCorruptRow(t *testing.T) {
	db := openBaseWithSchema(t)
	r := account(1, 16, 5, "Acme")
	put(t, db, r, renamed(r, 7, "Acme Lda"), renamed(r, 9, "Other"))
	k := RecordKey{entityAccount, r.ID}
	valueRef{bucketHistory, nil, historyKey(9, k)}.flip(t, db.file)
	update(t, db, func(tx *Tx) error { _, err := tx.Drop(k.Entity, k.ID); return err })
	view(t, db, func(tx *Tx) error {
		if key, _ := tx.history.bucket().Cursor().First(); key != nil || historySize(t, tx) != 0 {
			t.Errorf("after the drop the history holds %x, %d bytes", key, historySize(t, tx))
		}
		return nil
	})
}

// TestHistory_UnmergeErasesValues checks that an unmerge leaves no history of the values saved in the
// merge record, because the two records may then move to different territories.
func TestHistory_UnmergeErasesValues(t *testing.T) {
	db := openBaseWithSchema(t)
	merged := &crm.Record{Entity: crm.EntityMerge, ID: crm.RecordID{1}, Territory: 16, Stamp: stampAt(5)}
	setCell(merged, crm.MergeTitle, crm.TextValue("Acme"))
	unmerged := merged.Clone()
	unmerged.Stamp, unmerged.Cells = stampAt(6), nil
	put(t, db, merged, unmerged)
	view(t, db, func(tx *Tx) error {
		if got := tx.ChangedAt(6); len(got) != 0 {
			t.Errorf("history remains for %v, want none", got)
		}
		return nil
	})
}

// TestHistory_Bounded checks that only the newest rows are kept when the history exceeds its limit.
func TestHistory_Bounded(t *testing.T) {
	db, err := Open(t.TempDir()+"/base.db", Options{NoSync: true, InitialMmap: 1 << 20, MaxHistoryBytes: 2000})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	put(t, db, append(metadataRecords(1, accountEntity()), metadataRecords(1, dealEntity())...)...)
	r := account(1, 16, 5, "Acme")
	put(t, db, r)
	for rev := crm.Rev(6); rev < 200; rev++ {
		r = renamed(r, rev, "Acme")
		put(t, db, r)
	}
	view(t, db, func(tx *Tx) error {
		size, rows := 0, 0
		if err := tx.history.bucket().ForEach(func(k, v []byte) error { size, rows = size+len(k)+len(v), rows+1; return nil }); err != nil {
			return err
		}
		if size > 2000 || size < 1500 || size != historySize(t, tx) {
			t.Errorf("history has %d bytes and its counter is %d; want them equal, between 1500 and 2000", size, historySize(t, tx))
		}
		if got := pastNames(t, tx, r); len(got) != rows {
			t.Errorf("History returned %d rows, want %d", len(got), rows)
		}
		return nil
	})
	checkBase(t, db)
}

// TestRecent pages through the most recently deleted records.
func TestRecent(t *testing.T) {
	db, j := openBaseWithSchema(t), openJournal(t)
	var want []crm.RecordID
	for n := range 6 {
		r := account(n+1, crm.TerritoryID(16+n%2), crm.Rev(10+n/2), "Acme")
		r.Deleted = n != 3
		put(t, db, r)
		if r.Deleted {
			want = append(want, r.ID)
		}
	}
	slices.Reverse(want)
	deleted := account(4, 17, crm.Pending, "Acme")
	deleted.Deleted = true
	want = append([]crm.RecordID{deleted.ID}, want...)
	view(t, db, func(tx *Tx) error {
		return j.Update(func(jtx *JournalTx) error { return jtx.PutOverlay(tx.Schema(), deleted) })
	})
	read(t, db, j, func(r *Reader) error {
		var got []crm.RecordID
		var at *RecentPosition
		for {
			more := false
			for rec, err := range r.Recent(true, at) {
				if err != nil {
					return err
				}
				position := RecentPositionOf(rec)
				got, at, more = append(got, rec.ID), &position, true
				break
			}
			if !more {
				break
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		return nil
	})
}

// historySize returns the stored size of the history.
func historySize(t *testing.T, tx *Tx) int {
	t.Helper()
	n, err := tx.number(bucketState, "history")
	if err != nil {
		t.Fatal(err)
	}
	return int(n)
}
