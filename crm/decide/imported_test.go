package decide_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// Two branches that concurrently import overlapping files create the same records, because ids are derived
// from keys. The second import fills in missing values, and its other rows still apply.
func TestCreate_ConcurrentImports(t *testing.T) {
	view := newMemView(t)
	env := envAt(10)
	env.Business = noopBusiness{}
	view.decideIn(t, 1, env, create(16, rid(9), txt(16, "First")))
	wantOutcome(t, view.decideIn(t, 1, env, create(16, rid(1), txt(16, "Acme"))), crm.Accepted, "")
	secondImport := create(16, rid(1), txt(16, "Acme"), crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 1")})
	wantOutcome(t, view.decideIn(t, 2, env, withBaseRev(secondImport, 1), withBaseRev(create(16, rid(2), txt(16, "Bolt")), 1)), crm.Accepted, "")
	if view.records[rid(1)].Value(18).Str() == "" || view.records[rid(2)] == nil {
		t.Errorf("data from the second import was lost:\n%s", view.snapshot(1, 2))
	}
	wantOutcome(t, view.decideIn(t, 2, env, withBaseRev(create(16, rid(1), txt(16, "ACME Ltd")), 1)), crm.Merged, "")
	if got := view.records[rid(1)].Value(16).Str(); got != "Acme" || len(view.reviews("conflict")) != 1 {
		t.Errorf("the name is %q, with %d review items", got, len(view.reviews("conflict")))
	}
	// The author knew that the record exists.
	createAgain := withBaseRev(create(16, rid(1), txt(16, "Acme")), 4)
	wantOutcome(t, view.decideIn(t, 2, env, createAgain), crm.Rejected, crm.CodeExists)

	env.Writable, env.Home = func(t crm.TerritoryID) bool { return t == south }, south // a site that does not hold the first record
	wantOutcome(t, view.decideIn(t, 3, env, withBaseRev(secondImport, 1), withBaseRev(create(16, rid(3), txt(16, "Tar")), 1)), crm.Parked, crm.CodeTerritory)
	if view.records[rid(3)] == nil || len(view.reviews("parked")) != 1 {
		t.Errorf("the other row is lost:\n%s", view.snapshot(1, 3))
	}
}

// An imported row whose key matches a manually created record is a duplicate of it. The other rows of the
// mutation still apply.
func TestCreate_AnImportedKeyIsTaken(t *testing.T) {
	for _, c := range []struct {
		name, territory string
		merged          bool
	}{{"SameTerritory", "north", true}, {"InAnotherTerritory", "south", false}} {
		t.Run(c.name, func(t *testing.T) {
			view := newMemView(t)
			env := envAt(10)
			env.Business, env.Matcher = noopBusiness{}, nameMatcher{}
			wantOutcome(t, view.decideIn(t, 1, env, create(16, rid(1), txt(16, "By hand"), txt(22, "K-1"), txt(17, c.territory))), crm.Accepted, "")
			e := view.schema.EntityByID(16)
			id := crm.KeyedID(e, e.FieldByID(22), crm.TextValue("K-1"))
			row1 := create(16, id, txt(16, "Row 1"), txt(22, "K-1"), crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 1")})
			row2 := create(16, rid(2), txt(16, "Row 2"), txt(22, "K-2"))
			d := view.decideIn(t, 2, env, row1, row2, create(19, rid(4), link(16, id)))
			if d.Outcome.Kind == crm.Rejected || view.records[rid(2)] == nil || len(view.reviews("duplicate")) != 1 {
				t.Fatalf("%v %s, %d review items", d.Outcome.Kind, d.Outcome.Message, len(view.reviews("duplicate")))
			}
			if merged := view.records[rid(4)].Value(16).Link() == rid(1) && view.records[rid(1)].Value(18).Str() != ""; merged != c.merged {
				t.Errorf("merged: %v\n%s", merged, view.snapshot(1, 2, 4))
			}
		})
	}
}
