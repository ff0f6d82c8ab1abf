package decide_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestDecide_UniqueValuesAreExact(t *testing.T) {
	view := newMemView(t)
	wantOutcome(t, view.decide(t, 1, 10, create(16, rid(1), txt(16, "A"), txt(22, "bar")), create(16, rid(2), txt(16, "B"), txt(22, "Bar"))), crm.Accepted, "")
	wantOutcome(t, view.decide(t, 1, 10, create(16, rid(3), txt(16, "C"), txt(22, "bär"))), crm.Accepted, "")
	view.schema.EntityByID(16).FieldByID(22).IgnoreCase = true
	wantOutcome(t, view.decide(t, 1, 10, create(16, rid(4), txt(16, "D"), txt(22, "BÄR"))), crm.Rejected, crm.CodeDuplicateKey)
	lower, upper := create(16, rid(5), txt(16, "E"), txt(22, "x")), create(16, rid(6), txt(16, "F"), txt(22, "X"))
	wantOutcome(t, view.decide(t, 1, 10, lower, upper), crm.Rejected, crm.CodeDuplicateKey)
}

func TestMerge_KeysLeadToTheSurvivor(t *testing.T) {
	view := newMemView(t)
	e := view.schema.EntityByID(16)
	apply := func(ops ...crm.Op) {
		t.Helper()
		wantOutcome(t, view.decide(t, 1, 10, ops...), crm.Accepted, "")
	}
	want := func(key string, id crm.RecordID) {
		t.Helper()
		got, err := crm.SurvivorByKey(view, e, e.FieldByID(22), crm.TextValue(key))
		if err != nil || (got == nil) != id.IsZero() || got != nil && got.ID != id {
			t.Errorf("%s leads to %v, %v; want %v", key, got, err, id)
		}
	}
	apply(create(16, rid(1), txt(16, "A"), txt(22, "a")), create(16, rid(2), txt(16, "B"), txt(22, "b")), create(16, rid(3), txt(16, "C"), txt(22, "c")))
	apply(crm.MergeOp(16, rid(1), rid(2), crm.Version{}))
	want("a", rid(2))
	want("A", crm.RecordID{})
	apply(patch(16, rid(3), view.rev, txt(22, "b")), crm.MergeOp(16, rid(2), rid(3), crm.Version{})) // the survivor takes the other's key
	want("a", rid(3))
	want("c", rid(3))
	apply(crm.Op{Kind: crm.OpRestore, Entity: 16, Record: rid(2)})
	want("a", rid(2))
	want("c", crm.RecordID{})
}

// A branch that has seen neither record imports the key of the one that was merged.
func TestCreate_AnImportedKeyWasMerged(t *testing.T) {
	e := newMemView(t).schema.EntityByID(16)
	imported := crm.KeyedID(e, e.FieldByID(22), crm.TextValue("a"))
	for name, merged := range map[string]crm.RecordID{"Imported": imported, "EnteredByHand": rid(1)} {
		t.Run(name, func(t *testing.T) {
			view, env := newMemView(t), envAt(10)
			env.Business, env.Matcher = noopBusiness{}, nameMatcher{}
			view.decideIn(t, 1, env, create(16, rid(2), txt(16, "Acme"), txt(22, "b")))
			view.decideIn(t, 1, env, create(16, merged, txt(16, "Acme"), txt(22, "a")))
			wantOutcome(t, view.decideIn(t, 1, env, crm.MergeOp(16, merged, rid(2), crm.Version{})), crm.Accepted, "")
			phone := crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 1")}
			view.decideIn(t, 2, env, withBaseRev(create(16, imported, txt(22, "a"), txt(16, "Acme"), phone), 1))
			r, conflicts := view.records[rid(2)], view.reviews("conflict")
			if !view.records[imported].Deleted || r.Value(22).Str() != "b" || r.Value(18).IsNull() || len(conflicts) > 0 {
				t.Errorf("want one record with its own key and the imported phone number, and no conflict:\n%s", view.snapshot(1, 2))
			}
		})
	}
}
