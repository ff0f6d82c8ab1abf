package store

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// TestRecordCache_FollowsSnapshots lists a record in transactions before, during and after its changes.
func TestRecordCache_FollowsSnapshots(t *testing.T) {
	db, other := openBaseWithSchema(t), openBaseWithSchema(t)
	withCode := func(rev crm.Rev, code string) *crm.Record {
		a := account(1, 16, rev, "Acme")
		setCell(a, accountCode, crm.TextValue(code))
		return a
	}
	wantCode := func(want string) func(*Tx) error {
		return func(tx *Tx) error {
			t.Helper()
			for range 2 { // the first list may fill the cache
				p, err := tx.reader.List(parseList(t, &tx.reader, "account", `name == "Acme"`, ""))
				if err != nil || len(p.Records) != 1 {
					t.Fatalf("%d records, %v", len(p.Records), err)
				}
				if got := p.Records[0].Value(accountCode).Str(); got != want {
					t.Errorf("code %q, want %q", got, want)
				}
			}
			return nil
		}
	}
	put(t, db, withCode(2, "first"))
	view(t, db, func(old *Tx) error {
		if err := wantCode("first")(old); err != nil {
			t.Fatal(err)
		}
		put(t, db, withCode(3, "second"))
		if err := wantCode("first")(old); err != nil {
			t.Fatal(err)
		}
		view(t, db, wantCode("second"))
		return wantCode("first")(old)
	})
	update(t, db, func(tx *Tx) error {
		if err := tx.Put(withCode(4, "rolled back")); err != nil {
			return err
		}
		if err := wantCode("rolled back")(tx); err != nil {
			t.Fatal(err)
		}
		return tx.Rollback()
	})
	put(t, db, account(2, 16, 4, "Zebra"))
	view(t, db, wantCode("second"))

	update(t, db, func(tx *Tx) error {
		tx.changed = make([]RecordKey, maxChanges+1) // as after a bulk change
		return tx.Put(withCode(5, "bulk"))
	})
	view(t, db, wantCode("bulk"))

	for rev := range crm.Rev(8) { // more commits than db has
		put(t, other, withCode(2+rev, "replaced"))
	}
	if err := other.Close(); err != nil {
		t.Fatal(err)
	}
	if err := db.Replace(other.Path()); err != nil {
		t.Fatal(err)
	}
	view(t, db, wantCode("replaced"))
}

func TestRecordCache_IsBounded(t *testing.T) {
	var c recordCache
	encoded := strings.Repeat("x", maxCachedRecordBytes)
	view(t, openBase(t), func(tx *Tx) error {
		for n := range 2 * maxRecordCacheBytes / len(encoded) {
			c.put(&tx.transaction, RecordKey{entityAccount, recordID(n)}, cachedRecord{encoded: encoded})
		}
		return nil
	})
	if held := len(c.records) * len(encoded); held > maxRecordCacheBytes || held < maxRecordCacheBytes*9/10 {
		t.Errorf("the cache holds %d bytes, want nearly %d", held, maxRecordCacheBytes)
	}
}
