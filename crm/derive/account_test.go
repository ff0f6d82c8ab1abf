package derive_test

import (
	"fmt"
	"iter"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/store"
)

// territoryAndRoot returns a record's territory and root.
func (fx *fixture) territoryAndRoot(name string, entity string) (t crm.TerritoryID, root crm.RecordID) {
	fx.Helper()
	fx.view(func(tx *store.Tx) {
		r, err := tx.Record(fx.schema.Entity(entity).ID, idOf(name))
		if r == nil || err != nil {
			fx.Fatalf("%s: %v", name, err)
		}
		t, root = r.Territory, r.Root
	})
	return t, root
}

// createTerritories creates one territory per code. The first one gets the ID of the home territory.
func (fx *fixture) createTerritories(codes ...string) {
	fx.Helper()
	var ops []crm.Op
	for _, code := range codes {
		ops = append(ops, crm.Op{Kind: crm.OpCreate, Entity: crm.EntityTerritory, Record: idOf(code), Cells: []crm.Input{
			{Field: crm.TerritoryCode, Value: crm.TextValue(code)}, {Field: crm.TerritoryName, Value: crm.TextValue(code)}}})
	}
	fx.mustAccept(fx.decide(1, crm.Pending, ops...))
}

// A user who logs a call with a contact does not have to enter the account.
func TestBusiness_ActivityInheritsAccount(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create contact/ana last_name=Silva account=acme",
		"create case/c subject=Broken contact=ana",
		"create order/o account=acme order_date=2026-01-05"))
	fx.want("case/c", "account="+idOf("account/acme").String())
	fx.mustAccept(fx.do("create activity/1 at=2026-01-05T10:00:00Z contact=ana",
		"create activity/2 at=2026-01-05T11:00:00Z case=c",
		"create activity/3 at=2026-01-05T12:00:00Z",
		"create feedback/1 given_at=2026-01-05T12:00:00Z order=o score=4"))
	for _, name := range []string{"activity/1", "activity/2", "feedback/1"} {
		fx.want(name, "account="+idOf("account/acme").String())
	}
	fx.want("activity/3", "account=")
	fx.mustAccept(fx.do("edit activity/3 contact=ana"))
	fx.want("activity/3", "account="+idOf("account/acme").String())
}

// Changing an activity's contact moves it to the new contact's account, unless a user entered the account.
func TestBusiness_ChangingContactMovesActivity(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create account/best name=Best", "create contact/ana last_name=Silva account=acme", "create contact/bob last_name=Bobo account=best",
		"create activity/1 at=2026-01-05T10:00:00Z contact=ana", "create activity/2 at=2026-01-05T10:00:00Z contact=ana account=acme"))
	fx.mustAccept(fx.do("edit activity/1 contact=bob", "edit activity/2 contact=bob"))
	fx.want("activity/1", "account="+idOf("account/best").String())
	fx.want("activity/2", "account="+idOf("account/acme").String())
}

// Head office stores the email of a branch's contact, so the author's territory is the wrong one.
func TestBusiness_RecordsFollowContactWithoutAccount(t *testing.T) {
	fx := newFixture(t)
	fx.createTerritories("home", "north")
	fx.mustAccept(fx.do("create account/best name=Best territory=north", "create contact/ana last_name=Silva account=best"))
	fx.mustAccept(fx.do("edit contact/ana account="))
	fx.mustAccept(fx.do("create case/c subject=Broken",
		"create activity/1 at=2026-01-05T10:00:00Z case=c",
		"create activity/2 at=2026-01-05T10:00:00Z contact=ana",
		"create activity/entered at=2026-01-05T10:00:00Z contact=ana account=best"))
	north, _ := fx.territoryAndRoot("account/best", "account")
	for _, step := range []struct {
		edit      string
		territory crm.TerritoryID
		root      crm.RecordID
	}{
		{"edit case/c contact=ana", north, crm.RecordID{}},
		{"edit contact/ana account=acme", crm.FirstTerritory, idOf("account/acme")},
		{"edit contact/ana account=best", crm.FirstTerritory, idOf("account/acme")}, // the history stays with the former employer
	} {
		fx.mustAccept(fx.do(step.edit))
		for name, entity := range map[string]string{"case/c": "case", "activity/1": "activity", "activity/2": "activity"} {
			if at, root := fx.territoryAndRoot(name, entity); at != step.territory || root != step.root {
				t.Errorf("after %s, %s has territory %d and root %s", step.edit, name, at, root)
			}
		}
		fx.want("activity/entered", "account="+idOf("account/best").String())
	}
}

// A lead's activities are in its territory and move to its account on conversion, including activities
// logged later.
func TestBusiness_ConversionMovesLeadHistory(t *testing.T) {
	fx := newFixture(t)
	fx.createTerritories("home", "north")
	fx.mustAccept(fx.do("create lead/rui last_name=Costa territory=north", "create activity/1 at=2026-01-05T10:00:00Z lead=rui"))
	north, _ := fx.territoryAndRoot("lead/rui", "lead")
	if at, root := fx.territoryAndRoot("activity/1", "activity"); at != north || at == crm.FirstTerritory || root != idOf("lead/rui") {
		t.Errorf("the lead's activity has territory %d and root %s", at, root)
	}
	fx.mustAccept(fx.do("create contact/rui last_name=Costa account=acme", "edit lead/rui status=converted converted_account=acme converted_contact=rui"))
	at := crm.InstantMillis(int64(fx.seq) * 1000).String()
	fx.mustAccept(fx.do("create activity/2 at=2026-01-05T11:00:00Z lead=rui"))
	for _, name := range []string{"activity/1", "activity/2"} {
		fx.want(name, "account="+idOf("account/acme").String(), "contact="+idOf("contact/rui").String())
		if at, root := fx.territoryAndRoot(name, "activity"); at != crm.FirstTerritory || root != idOf("account/acme") {
			t.Errorf("%s has territory %d and root %s", name, at, root)
		}
	}
	fx.want("lead/rui", "converted_at="+at)
}

// Other edits wait while a mutation is decided, so a conversion has the same limit on moved records as a
// merge.
func TestBusiness_RejectsOversizedLeadHistory(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create lead/rui last_name=Costa"))
	fx.view(func(tx *store.Tx) {
		m := &crm.Mutation{Node: 1, Seq: 1 << 20, Actor: "ana", Ops: []crm.Op{fx.op("edit lead/rui converted_account=acme")}}
		dec, err := decide.Decide(crowdedView{tx, crm.MaxMovedRecords + 1}, m, decide.Env{Rev: 1 << 20, HLC: 1, Home: crm.FirstTerritory, Business: fx.rules})
		if err != nil {
			t.Fatal(err)
		}
		fx.wantRejected(dec.Outcome, crm.CodeTooLarge, "delete unneeded activities")
	})
}

// crowdedView is a View with n records under every root.
type crowdedView struct {
	crm.View
	n int
}

func (c crowdedView) Under(root crm.RecordID) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		for i := range c.n {
			if !yield(&crm.Record{ID: idOf(fmt.Sprint("activity/", i)), Root: root}, nil) {
				return
			}
		}
	}
}
