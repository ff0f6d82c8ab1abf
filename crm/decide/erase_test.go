package decide_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// erasureOp returns the op that creates an erasure of the contacts.
func (view *memView) erasureOp(id crm.RecordID, field crm.FieldID, contacts ...crm.RecordID) crm.Op {
	var all []string
	for _, c := range contacts {
		all = append(all, crm.SubjectRef(view.schema.Entity("contact"), c))
	}
	requestedAt := crm.Input{Field: crm.ErasureRequestedAt, Value: crm.InstantMillis(1)}
	return create(crm.EntityErasure, id, crm.Input{Field: field, Value: crm.ChoicesValue(all...)}, requestedAt)
}

// dump returns the encoding of all records.
func (view *memView) dump() []byte {
	var out []byte
	for r := range view.sortedRecords(func(*crm.Record) bool { return true }) { //nolint:errcheck // never fails
		out = crm.AppendRecord(out, r)
	}
	return out
}

func atMaster(hlc crm.HLC) decide.Env { return decide.Env{HLC: hlc, Home: north, AtMaster: true} }

// The erased contact was merged, appears in the review queue and is an account's main contact.
func TestErase_LeavesNoPersonalData(t *testing.T) {
	view := newMemView(t)
	account, anna, duplicate, unlinked := rid(1), rid(2), rid(3), rid(4)
	wantOutcome(t, view.decideIn(t, 1, atMaster(10), create(16, account, txt(16, "Acme")), create(17, anna, txt(16, "Anna Xylander"), link(17, account)),
		create(17, duplicate, txt(16, "A. Xylander"), link(17, account)), create(17, unlinked, txt(16, "Otto Xylander"))), crm.Accepted, "")
	mergeOp := crm.MergeOp(17, duplicate, anna, crm.Version{Rev: 1})
	wantOutcome(t, view.decideIn(t, 1, atMaster(20), patch(16, account, 1, link(24, anna)), mergeOp), crm.Accepted, "")
	wantOutcome(t, view.decideIn(t, 2, atMaster(30), patch(17, anna, 1, txt(16, "Ann Xylander"))), crm.Accepted, "")
	wantOutcome(t, view.decideIn(t, 3, atMaster(25), patch(17, anna, 1, txt(16, "Anne Xylander"))), crm.Merged, "")

	d := view.decideIn(t, 1, atMaster(40), view.erasureOp(rid(9), crm.ErasureRecords, anna, unlinked))
	wantOutcome(t, d, crm.Accepted, "")
	if got := view.dump(); bytes.Contains(got, []byte("Xylander")) {
		t.Error("the records still contain the name")
	}
	if r := view.records[anna]; r.Deleted || !r.Erased() || r.Value(16).Str() != crm.ErasedText || r.Value(17).Link() != account {
		t.Errorf("a linked contact was not anonymized in place: %+v", r)
	}
	if r := view.records[unlinked]; !r.Deleted || !r.Erased() {
		t.Errorf("an unlinked contact was not deleted: %+v", r)
	}

	t.Run("ConcurrentEditsAreDropped", func(t *testing.T) { // edits concurrent with the erasure are dropped; other records still change
		edits := []crm.Op{
			patch(17, anna, 4, txt(16, "Anna Xylander")),
			patch(17, duplicate, 1, txt(16, "A. Xylander")),
			patch(17, unlinked, 1, txt(16, "Otto Xylander")),
			patch(16, account, 4, txt(16, "Acme Ltd")),
		}
		wantOutcome(t, view.decideIn(t, 4, decide.Env{HLC: 50, Home: north}, edits...), crm.Merged, crm.CodeErased)
		if view.records[account].Value(16).Str() != "Acme Ltd" {
			t.Error("the edit of another record was not applied")
		}
		delete(view.records, unlinked) // as if its tombstone had expired
		wantOutcome(t, view.decideIn(t, 5, decide.Env{HLC: 50, Home: north}, patch(17, unlinked, 1, txt(16, "Otto Xylander"))), crm.Rejected, crm.CodeDeleted)
		if got := view.dump(); bytes.Contains(got, []byte("Xylander")) {
			t.Error("a late edit brought the name back")
		}
	})
	t.Run("EditsAfterSeenErasureAreRejected", func(t *testing.T) {
		wantOutcome(t, view.decideIn(t, 1, atMaster(60), patch(17, anna, view.rev, txt(16, "Somebody else"))), crm.Rejected, crm.CodeErased)
		restore := crm.Op{Kind: crm.OpRestore, Entity: 17, Record: duplicate, BaseVersion: crm.Version{Rev: view.rev}}
		wantOutcome(t, view.decideIn(t, 1, atMaster(61), restore), crm.Rejected, crm.CodeErased)
	})
	t.Run("NodeAcknowledgesOnlyForItself", func(t *testing.T) {
		site := decide.Env{HLC: 70, Home: north}
		ack := func(n string) crm.Op {
			cells := []crm.Input{{Field: crm.ErasureAcknowledged, Value: crm.ChoicesValue(n)}}
			return crm.Op{Kind: crm.OpSetAdd, Entity: crm.EntityErasure, Record: rid(9), Cells: cells}
		}
		wantOutcome(t, view.decideIn(t, 4, site, ack("4")), crm.Rejected, crm.CodeForbidden) // a user cannot acknowledge for the node
		view.actor = "node-4"
		wantOutcome(t, view.decideIn(t, 4, site, ack("4")), crm.Accepted, "")
		wantOutcome(t, view.decideIn(t, 4, site, ack("5")), crm.Rejected, crm.CodeForbidden)
		view.actor = ""
	})
	t.Run("ErasureRecordIsImmutable", func(t *testing.T) { // not even an administrator can change an erasure
		createOp := view.erasureOp(rid(7), crm.ErasureRecords, anna)
		wantOutcome(t, view.decideIn(t, 4, decide.Env{HLC: 80, Home: north}, createOp), crm.Rejected, crm.CodeForbidden)
		createOp.Cells = append(createOp.Cells, crm.Input{Field: crm.ErasureAcknowledged, Value: crm.ChoicesValue("4")})
		ack := crm.Input{Field: crm.ErasureAcknowledged, Value: crm.ChoicesValue("5")}
		for _, op := range []crm.Op{
			createOp,
			patch(crm.EntityErasure, rid(9), view.rev, crm.Input{Field: crm.ErasureRecords, Value: crm.Value{}}),
			{Kind: crm.OpDelete, Entity: crm.EntityErasure, Record: rid(9), BaseVersion: crm.Version{Rev: view.rev}},
			{Kind: crm.OpSetAdd, Entity: crm.EntityErasure, Record: rid(9), Cells: []crm.Input{ack}},
		} {
			wantOutcome(t, view.decideIn(t, 1, atMaster(80), op), crm.Rejected, crm.CodeForbidden)
		}
	})
	t.Run("ListsMergedRecords", func(t *testing.T) { // old copies hold the merged record's encrypted values
		if got := view.records[rid(9)].Value(crm.ErasureRecords).Set(); !slices.Contains(got, "contact:"+duplicate.String()) || len(got) != 3 {
			t.Errorf("the erasure lists %v, want it to include the merged record", got)
		}
	})
}

// A name that an invoice needs is kept until the retention hold ends.
func TestErase_KeepsNameDuringHold(t *testing.T) {
	view := newMemView(t)
	anna := rid(2)
	wantOutcome(t, view.decideIn(t, 1, atMaster(10), create(17, anna, txt(16, "Anna"))), crm.Accepted, "")
	wantOutcome(t, view.decideIn(t, 1, atMaster(20), view.erasureOp(rid(8), crm.ErasureNameRetained, anna)), crm.Accepted, "")
	if r := view.records[anna]; r.Deleted || r.Value(16).Str() != "Anna" || !r.Erased() {
		t.Errorf("the name is not kept: %+v", r)
	}
	wantOutcome(t, view.decideIn(t, 1, atMaster(30), view.erasureOp(rid(9), crm.ErasureRecords, anna)), crm.Accepted, "")
	if r := view.records[anna]; !r.Deleted || len(r.Cells) != 1 {
		t.Errorf("after the hold ended: got %+v, want an empty tombstone", r)
	}
}
