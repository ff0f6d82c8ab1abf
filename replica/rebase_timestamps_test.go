package replica

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// Rules and guards may read when another record was created or updated. The masters correct those
// timestamps, so dependent edits must be rebased.
func TestOptimistic_CorrectedTimestampsTriggerRebase(t *testing.T) {
	x := newModelFiles(t).open(t, t)
	defer x.close()
	commit := func(op crm.Op, guards ...crm.Guard) {
		if _, err := x.r.Commit(t.Context(), crm.Request{Actor: "bea", Intent: "test", Ops: []crm.Op{op}, Guards: guards}); err != nil {
			t.Fatal(err)
		}
	}
	commit(makeOp("opportunity 1", "account 0", ""))
	commit(account("account 3"))
	commit(makeOp("contact 2", "account 3", "")) // see modelRules
	guard := crm.Guard{Kind: crm.GuardAtMost, Entity: catalog.Opportunity, Record: id("opportunity 1"), Field: crm.FieldCreatedAt}
	_, err := x.r.Read(t.Context(), crm.Consistency{}, func(rd *store.Reader) error {
		rec, err := rd.Record(guard.Entity, guard.Record)
		guard.Value = rec.Value(guard.Field)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	commit(account("account 4"), guard)
	x.push(t, 2)
	if err := (&pull{applier: x.r.applier}).handleBatch(x.feed.next()); err != nil {
		t.Fatal(err)
	}
	x.wantSameAsFullRebase(t)
}
