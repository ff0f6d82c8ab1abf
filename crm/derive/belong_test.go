package derive_test

import (
	"fmt"
	"iter"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/store"
)

// place returns where a record lives and whose it is.
func (o *office) place(name string, entity string) (t crm.TerritoryID, root crm.RecordID) {
	o.Helper()
	o.view(func(tx *store.Tx) {
		r, err := tx.Record(o.schema.Entity(entity).ID, idOf(name))
		if r == nil || err != nil {
			o.Fatalf("%s: %v", name, err)
		}
		t, root = r.Territory, r.Root
	})
	return t, root
}

// territories makes some; the first gets the number of the home.
func (o *office) territories(codes ...string) {
	o.Helper()
	var ops []crm.Op
	for _, code := range codes {
		ops = append(ops, crm.Op{Kind: crm.OpCreate, Entity: crm.EntityTerritory, Record: idOf(code), Cells: []crm.Input{
			{Field: crm.TerritoryCode, Value: crm.TextValue(code)}, {Field: crm.TerritoryName, Value: crm.TextValue(code)}}})
	}
	o.must(o.decide(1, crm.Pending, ops...))
}

// Who logs a call with a person need not say where the person works.
func TestBusiness_WhatHappensBelongsToTheCustomer(t *testing.T) {
	o := newOffice(t)
	o.must(o.do("create contact/ana last_name=Silva account=acme", "create case/c subject=Broken contact=ana", "create order/o account=acme order_date=2026-01-05"))
	o.want("case/c", "account="+idOf("account/acme").String())
	o.must(o.do("create activity/1 at=2026-01-05T10:00:00Z contact=ana", "create activity/2 at=2026-01-05T11:00:00Z case=c", "create activity/3 at=2026-01-05T12:00:00Z",
		"create feedback/1 given_at=2026-01-05T12:00:00Z order=o score=4"))
	for _, name := range []string{"activity/1", "activity/2", "feedback/1"} {
		o.want(name, "account="+idOf("account/acme").String())
	}
	o.want("activity/3", "account=")
	o.must(o.do("edit activity/3 contact=ana"))
	o.want("activity/3", "account="+idOf("account/acme").String())
}

// A clerk who has picked the wrong person picks another, and the call goes along; but not
// where somebody has said whose it is.
func TestBusiness_WhatHappenedWithSomebodyElseGoesToThem(t *testing.T) {
	o := newOffice(t)
	o.must(o.do("create account/best name=Best", "create contact/ana last_name=Silva account=acme", "create contact/bob last_name=Bobo account=best",
		"create activity/1 at=2026-01-05T10:00:00Z contact=ana", "create activity/2 at=2026-01-05T10:00:00Z contact=ana account=acme"))
	o.must(o.do("edit activity/1 contact=bob", "edit activity/2 contact=bob"))
	o.want("activity/1", "account="+idOf("account/best").String())
	o.want("activity/2", "account="+idOf("account/acme").String())
}

// What happened with a lead lives where the lead does, and goes to the account that it
// becomes; also what is told later.
func TestBusiness_ALeadTakesItsHistoryAlong(t *testing.T) {
	o := newOffice(t)
	o.territories("home", "north")
	o.must(o.do("create lead/rui last_name=Costa territory=north", "create activity/1 at=2026-01-05T10:00:00Z lead=rui"))
	north, _ := o.place("lead/rui", "lead")
	if at, root := o.place("activity/1", "activity"); at != north || at == crm.FirstTerritory || root != idOf("lead/rui") {
		t.Errorf("a call with the lead lives in %d under %s", at, root)
	}
	o.must(o.do("create contact/rui last_name=Costa account=acme", "edit lead/rui status=converted converted_account=acme converted_contact=rui"))
	at := crm.InstantMillis(int64(o.seq) * 1000).String()
	o.must(o.do("create activity/2 at=2026-01-05T11:00:00Z lead=rui"))
	for _, name := range []string{"activity/1", "activity/2"} {
		o.want(name, "account="+idOf("account/acme").String(), "contact="+idOf("contact/rui").String())
		if at, root := o.place(name, "activity"); at != crm.FirstTerritory || root != idOf("account/acme") {
			t.Errorf("%s lives in %d under %s", name, at, root)
		}
	}
	o.want("lead/rui", "converted_at="+at)
}

// Everybody's edits wait for one decision, so it takes no more along than a merge does.
func TestBusiness_ALeadWithTooMuchHistory(t *testing.T) {
	o := newOffice(t)
	o.must(o.do("create lead/rui last_name=Costa"))
	o.view(func(tx *store.Tx) {
		m := &crm.Mutation{Node: 1, Seq: 1 << 20, Actor: "ana", Ops: []crm.Op{o.op("edit lead/rui converted_account=acme")}}
		dec, err := decide.Decide(crowded{tx, crm.MaxMerged + 1}, m, decide.Env{Rev: 1 << 20, HLC: 1, Home: crm.FirstTerritory, Business: o.rules})
		if err != nil {
			t.Fatal(err)
		}
		o.refused(dec.Outcome, crm.CodeTooLarge, "delete those that nobody needs")
	})
}

// crowded is a View in which so many records are under each root.
type crowded struct {
	crm.View
	n int
}

func (c crowded) Under(root crm.RecordID) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		for i := range c.n {
			if !yield(&crm.Record{ID: idOf(fmt.Sprint("activity/", i)), Root: root}, nil) {
				return
			}
		}
	}
}
