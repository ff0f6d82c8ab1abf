package decide

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// Two branches that import overlapping files, while neither hears of the other, make the
// same records: ids follow from keys. What one of them has more is filled in, and the
// other rows of its Mutation stand.
func TestCreate_WhatAnotherHasImportedToo(t *testing.T) {
	b := newBook(t)
	env := atMerge(10)
	env.Business = idle{}
	b.decideIn(t, 1, env, create(16, rid(9), txt(16, "First")))
	want(t, b.decideIn(t, 1, env, create(16, rid(1), txt(16, "Acme"))), crm.Accepted, "")
	again := create(16, rid(1), txt(16, "Acme"), crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 1")})
	want(t, b.decideIn(t, 2, env, seen(again, 1), seen(create(16, rid(2), txt(16, "Bolt")), 1)), crm.Accepted, "")
	if b.records[rid(1)].Value(18).Str() == "" || b.records[rid(2)] == nil {
		t.Errorf("something of the second file is lost:\n%s", b.snapshot(1, 2))
	}
	want(t, b.decideIn(t, 2, env, seen(create(16, rid(1), txt(16, "ACME Ltd")), 1)), crm.Merged, "")
	if got := b.records[rid(1)].Value(16).Str(); got != "Acme" || len(b.attention("conflict")) != 1 {
		t.Errorf("the name is %q, with %d notes", got, len(b.attention("conflict")))
	}
	want(t, b.decideIn(t, 2, env, seen(create(16, rid(1), txt(16, "Acme")), 4)), crm.Rejected, crm.CodeExists) // who knew of it

	env.Writable, env.Home = func(t crm.TerritoryID) bool { return t == south }, south // where the first one is not held
	want(t, b.decideIn(t, 3, env, seen(again, 1), seen(create(16, rid(3), txt(16, "Tar")), 1)), crm.Parked, crm.CodeTerritory)
	if b.records[rid(3)] == nil || len(b.attention("parked")) != 1 {
		t.Errorf("the other row is lost:\n%s", b.snapshot(1, 3))
	}
}

// A row whose key somebody has given to a record by hand is that record, and the others of
// its Mutation stand.
func TestCreate_AnImportedKeyIsTaken(t *testing.T) {
	for _, c := range []struct {
		name, territory string
		one             bool
	}{{"Here", "north", true}, {"InAnotherTerritory", "south", false}} {
		t.Run(c.name, func(t *testing.T) {
			b := newBook(t)
			env := atMerge(10)
			env.Business, env.Matcher = idle{}, sameName{}
			want(t, b.decideIn(t, 1, env, create(16, rid(1), txt(16, "By hand"), txt(22, "K-1"), txt(17, c.territory))), crm.Accepted, "")
			e := b.schema.EntityByID(16)
			id := crm.KeyedID(e, e.FieldByID(22), crm.TextValue("k-1"))
			d := b.decideIn(t, 2, env, create(16, id, txt(16, "Row 1"), txt(22, "K-1"), crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 1")}), create(16, rid(2), txt(16, "Row 2"), txt(22, "K-2")), create(19, rid(4), link(16, id)))
			if d.Outcome.Kind == crm.Rejected || b.records[rid(2)] == nil || len(b.attention("duplicate")) != 1 {
				t.Fatalf("%v %s, %d notes", d.Outcome.Kind, d.Outcome.Message, len(b.attention("duplicate")))
			}
			if one := b.records[rid(4)].Value(16).Link() == rid(1) && b.records[rid(1)].Value(18).Str() != ""; one != c.one {
				t.Errorf("the two are one record: %v\n%s", one, b.snapshot(1, 2, 4))
			}
		})
	}
}
