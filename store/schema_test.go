package store

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// TestSchemaChangeRebuildsRows defines an entity after its records are stored, then adds indexes and
// removes them again.
func TestSchemaChangeRebuildsRows(t *testing.T) {
	db := openBase(t)
	a := account(1, 16, 2, "Häusler")
	d := deal(2, a, 2, "First", 100)
	dead := deal(3, a, 2, "Dead", 100)
	dead.Deleted = true
	put(t, db, a, d, dead) // their entities are not defined yet
	checkBase(t, db)
	search := func(text string, want int) {
		t.Helper()
		checkBase(t, db)
		view(t, db, func(tx *Tx) error {
			r, err := NewReader(tx, nil)
			if err != nil {
				return err
			}
			hits, err := r.Search(text, nil, 10)
			if len(hits) != want {
				t.Errorf("%q: %d hits, want %d", text, len(hits), want)
			}
			return err
		})
	}
	search("hausler", 0)
	put(t, db, append(metadataRecords(3, accountEntity()), metadataRecords(3, dealEntity())...)...)
	search("hausler", 1)
	view(t, db, func(tx *Tx) error {
		e := tx.Schema().Entity("deal")
		tombstones, err := collect(tx.Deleted(crm.Child{Entity: e, Field: e.Field("account")}, a.ID))
		if len(tombstones) != 1 || err != nil {
			t.Errorf("Deleted = %v, %v", tombstones, err)
		}
		return nil
	})

	changed := accountEntity()
	changed.Fields[0].Search, changed.Fields[3].Indexed = false, true
	changed.Indexes = []crm.Index{{ID: 4, Fields: []string{"city", "name"}}}
	put(t, db, metadataRecords(4, changed)...)
	search("hausler", 0)
	view(t, db, func(tx *Tx) error {
		if x := indexOn(tx.Schema().Entity("account"), tx.Schema().Entity("account").Field("city")); x == nil {
			t.Error("the city is not indexed")
		}
		return nil
	})
	put(t, db, metadataRecords(5, accountEntity())...)
	search("hausler", 1)
}

func TestSchema_SharesOnlyEqualDefinitions(t *testing.T) {
	build := func(language string, records []*crm.Record) (s *crm.Schema) {
		db := openBase(t)
		if err := db.Update(func(tx *Tx) error { return tx.SetMeta(metaSortLanguage, []byte(language)) }); err != nil {
			t.Fatal(err)
		}
		put(t, db, records...)
		view(t, db, func(tx *Tx) error { s = tx.Schema(); return nil })
		return s
	}
	first, relabeled := build("en", metadataRecords(3, accountEntity())), accountEntity()
	relabeled.Fields[0].Label = "Company"
	if s := build("sv", metadataRecords(3, accountEntity())); s.Entity("account").SortLanguage != "sv" {
		t.Error("the schema has the sort language of another file")
	}
	if s := build("en", metadataRecords(4, accountEntity())); s.Version != 4 {
		t.Errorf("got version %d, want 4", s.Version)
	}
	if s := build("en", metadataRecords(3, relabeled)); s.Entity("account").Fields[0].Label != "Company" {
		t.Error("the schema has the label of another file")
	}
	if s := build("en", metadataRecords(3, accountEntity())); definitionsOf(s) != definitionsOf(first) {
		t.Error("equal records were decoded twice")
	}
}

// TestSchemaChangesAtRandom checks that the rows match the records after each random schema change.
func TestSchemaChangesAtRandom(t *testing.T) {
	db := openBaseWithSchema(t)
	rnd := rand.New(rand.NewPCG(1, 2))
	var all []*crm.Record
	for n := range 60 {
		a := account(n, 16, 2, fmt.Sprintf("Acme %d", n%7))
		if n%2 == 0 {
			setCell(a, accountPhone, crm.PhoneValue(fmt.Sprintf("+351 21 %07d", n)))
		}
		if n%3 == 0 {
			setCell(a, accountCity, crm.TextValue([]string{"Acme", "Porto", "Lisbon 3"}[n%9/3]))
		}
		d := deal(1000+n, a, 2, fmt.Sprintf("Deal with Acme %d", n%5), int64(n))
		a.Deleted, d.Deleted = n%11 == 0, n%5 == 0
		all = append(all, a, d)
	}
	put(t, db, all...)
	for rev := crm.Rev(3); rev < 60; rev++ {
		e := accountEntity()
		if rev%3 == 0 {
			e = dealEntity()
		}
		for _, f := range e.Fields {
			f.Search, f.Indexed = rnd.IntN(2) == 0, rnd.IntN(3) == 0
			if rnd.IntN(4) == 0 {
				e.Title = append(e.Title, f.Name)
			}
		}
		if rnd.IntN(3) == 0 {
			e.Indexes = []crm.Index{{ID: 1 + uint16(rnd.IntN(2)), Fields: []string{e.Fields[1+3*rnd.IntN(2)].Name, "name"}}}
		}
		if e.ID == entityAccount {
			e.Indexes = nil // tags cannot be part of a composite index
		}
		put(t, db, metadataRecords(rev, e)...)
		checkBase(t, db)
	}
}

// TestSchemaWithinTransaction checks that a schema change is visible immediately and is undone by a
// rollback.
func TestSchemaWithinTransaction(t *testing.T) {
	db := openBase(t)
	errRollback := errors.New("undone")
	err := db.Update(func(tx *Tx) error {
		for _, r := range metadataRecords(2, accountEntity()) {
			if err := tx.Put(r); err != nil {
				return err
			}
		}
		if tx.Schema().Entity("account") == nil || tx.Schema().Version != 2 {
			t.Error("the transaction does not see its own schema")
		}
		return errRollback
	})
	if !errors.Is(err, errRollback) {
		t.Fatal(err)
	}
	view(t, db, func(tx *Tx) error {
		if tx.Schema().Entity("account") != nil {
			t.Error("the schema change is still visible after the rollback")
		}
		return nil
	})
	err = db.Update(func(tx *Tx) error {
		if err := tx.Put(metadataRecords(2, accountEntity())[1]); err != nil { // a field without its entity
			return err
		}
		if tx.SchemaErr() == nil {
			t.Error("SchemaErr is nil")
		}
		return nil
	})
	if crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("Commit of invalid metadata: %v", err)
	}
	checkBase(t, db)
}

// TestUpgradeRebuildsRows opens a file whose rows were written by another version. A read-only check, as
// used for backups and stopped masters, must not report them as corrupt.
func TestUpgradeRebuildsRows(t *testing.T) {
	path := createSmallBase(t)
	db := openBaseAt(t, path)
	update(t, db, func(tx *Tx) error {
		return errors.Join(tx.clearBucket(bucketWords), tx.clearBucket(bucketIndex), tx.setNumber(bucketState, "layout", 1))
	})
	db.Close()
	db, err := Open(path, Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	checkBase(t, db)
	db.Close()
	checkBase(t, openBaseAt(t, path))
}

func TestNumbersAndCodes(t *testing.T) {
	db := openBase(t)
	next := func(e crm.EntityID, want int64) {
		t.Helper()
		view(t, db, func(tx *Tx) error {
			if n, err := tx.NextNumber(e); n != want || err != nil {
				t.Errorf("NextNumber(%d) = %d, %v, want %d", e, n, err, want)
			}
			return nil
		})
	}
	next(crm.EntityTerritory, int64(crm.FirstTerritory))
	next(crm.EntityNode, 1)
	territory := func(n int, number int64) *crm.Record {
		r := newRecord(crm.EntityTerritory, recordID(n), crm.Shared, crm.Rev(n))
		setCell(r, crm.TerritoryCode, crm.TextValue(fmt.Sprintf("DE-%d", number)))
		setCell(r, crm.TerritoryName, crm.TextValue("Germany"))
		setCell(r, crm.TerritoryNumber, crm.IntegerValue(number))
		return r
	}
	put(t, db, territory(1, 16), territory(2, 40), territory(3, 17))
	next(crm.EntityTerritory, 41)
	update(t, db, func(tx *Tx) error { _, err := tx.Drop(crm.EntityTerritory, recordID(2)); return err })
	next(crm.EntityTerritory, 41) // numbers are never reused
	view(t, db, func(tx *Tx) error {
		wantByCode := map[string]crm.TerritoryID{
			"DE-16": 16, "de-17": 17, "DE-40": 0, "DE-1": 0, "shared": crm.Shared, "headoffice": crm.HeadOffice, "": 0,
		}
		for code, want := range wantByCode {
			got, ok, err := tx.TerritoryByCode(code)
			if got != want || ok != (want != 0) || err != nil {
				t.Errorf("TerritoryByCode(%q) = %d, %v, %v, want %d", code, got, ok, err, want)
			}
		}
		if _, err := tx.NextNumber(entityAccount); err == nil {
			t.Error("NextNumber succeeded for accounts, want an error")
		}
		return nil
	})
}

// TestLookup checks that unique values, including long ones, are compared exactly.
func TestLookup(t *testing.T) {
	db, j := openBaseWithSchema(t), openJournal(t)
	longCode := func(suffix string) string {
		s := "x"
		for len(s) < 120 {
			s += "yz"
		}
		return s + suffix
	}
	codes := []string{"Häusler-1", longCode("a"), longCode("b"), "taken", "häusler-1"}
	var all []*crm.Record
	for n, code := range codes {
		r := account(n, 16, 2, "A")
		setCell(r, accountCode, crm.TextValue(code))
		all = append(all, r)
	}
	put(t, db, all...)
	moved := account(3, 16, crm.Pending, "A")
	setCell(moved, accountCode, crm.TextValue("moved"))
	updateJournal(t, j, func(tx *JournalTx) error {
		var s *crm.Schema
		view(t, db, func(tx *Tx) error { s = tx.Schema(); return nil })
		return tx.PutOverlay(s, moved)
	})
	read(t, db, j, func(r *Reader) error {
		e := r.Schema().Entity("account")
		wantByCode := map[string]int{
			"Häusler-1": 0, "Hausler-1": -1, "HÄUSLER-1": -1, "häusler-1": 4,
			longCode("b"): 2, longCode("a"): 1, longCode("c"): -1,
			"taken": -1, "moved": 3, "": -1,
		}
		for code, want := range wantByCode {
			id, ok, err := r.Lookup(e, e.Field("code"), crm.TextValue(code))
			if err != nil || ok != (want >= 0) || ok && id != recordID(want) {
				t.Errorf("Lookup(%.20q) = %v, %v, %v, want %d", code, id, ok, err, want)
			}
		}
		if _, _, err := r.Lookup(e, e.Field("city"), crm.TextValue("x")); err == nil {
			t.Error("Lookup by a field without an index succeeded")
		}
		if title, err := r.Title(entityAccount, recordID(3)); title != "A" || err != nil {
			t.Errorf("Title = %q, %v", title, err)
		}
		return nil
	})
}

// The permission check of each edit asks for every territory of the user's site.
func TestTerritoryByCode_IsCachedUntilATerritoryChanges(t *testing.T) {
	update(t, openBase(t), func(tx *Tx) error {
		check := func(code string, want crm.TerritoryID) {
			if got, _, err := tx.TerritoryByCode(code); got != want || err != nil {
				t.Errorf("TerritoryByCode(%q) = %d, %v, want %d", code, got, err, want)
			}
		}
		for rev, code := range []string{"north", "south"} {
			r := newRecord(crm.EntityTerritory, recordID(1), crm.Shared, crm.Rev(rev+1))
			setCell(r, crm.TerritoryCode, crm.TextValue(code))
			setCell(r, crm.TerritoryNumber, crm.IntegerValue(16))
			if err := tx.Put(r); err != nil {
				return err
			}
			if allocs := testing.AllocsPerRun(5, func() { check(code, 16) }); allocs > 1 {
				t.Errorf("a repeated lookup made %v allocations", allocs)
			}
		}
		check("north", 0)
		_, err := tx.Drop(crm.EntityTerritory, recordID(1))
		check("south", 0)
		return err
	})
}
