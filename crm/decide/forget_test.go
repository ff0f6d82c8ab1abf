package decide

import (
	"bytes"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// erasing is the Mutation by which head office forgets contacts.
func (b *book) erasing(id crm.RecordID, field crm.FieldID, contacts ...crm.RecordID) crm.Op {
	var all []string
	for _, c := range contacts {
		all = append(all, crm.SubjectText(b.schema.Entity("contact"), c))
	}
	return create(crm.EntityErasure, id, crm.Input{Field: field, Value: crm.ChoicesValue(all...)}, crm.Input{Field: crm.ErasureRequestedAt, Value: crm.InstantMillis(1)})
}

// told returns every value that the book holds, as bytes.
func (b *book) told() []byte {
	var out []byte
	for r := range b.sorted(func(*crm.Record) bool { return true }) {
		out = crm.AppendRecord(out, r)
	}
	return out
}

func atOffice(hlc crm.HLC) Env { return Env{HLC: hlc, Home: north, Admin: true} }

// TestErase_NothingOfAPersonIsLeft forgets one who was merged, is on the attention list and
// is the main contact of a customer.
func TestErase_NothingOfAPersonIsLeft(t *testing.T) {
	b := newBook(t)
	account, anna, twin, alone := rid(1), rid(2), rid(3), rid(4)
	want(t, b.decideIn(t, 1, atOffice(10), create(16, account, txt(16, "Acme")), create(17, anna, txt(16, "Anna Xylander"), link(17, account)),
		create(17, twin, txt(16, "A. Xylander"), link(17, account)), create(17, alone, txt(16, "Otto Xylander"))), crm.Accepted, "")
	want(t, b.decideIn(t, 1, atOffice(20), patch(16, account, 1, link(24, anna)), crm.MergeOp(17, twin, anna, crm.Token{Rev: 1})), crm.Accepted, "")
	want(t, b.decideIn(t, 2, atOffice(30), patch(17, anna, 1, txt(16, "Ann Xylander"))), crm.Accepted, "")
	want(t, b.decideIn(t, 3, atOffice(25), patch(17, anna, 1, txt(16, "Anne Xylander"))), crm.Merged, "")

	d := b.decideIn(t, 1, atOffice(40), b.erasing(rid(9), crm.ErasureRecords, anna, alone))
	want(t, d, crm.Accepted, "")
	if got := b.told(); bytes.Contains(got, []byte("Xylander")) {
		t.Error("the records still tell the name")
	}
	if r := b.records[anna]; r.Deleted || !r.Erased() || r.Value(16).Str() != crm.ErasedText || r.Value(17).Link() != account {
		t.Errorf("who others lead to is not there without a name: %+v", r)
	}
	if r := b.records[alone]; !r.Deleted || !r.Erased() {
		t.Errorf("who nobody leads to is not deleted: %+v", r)
	}

	t.Run("LateEdits", func(t *testing.T) { // of who has not heard of it, while other records stand beside
		want(t, b.decideIn(t, 4, Env{HLC: 50, Home: north}, patch(17, anna, 4, txt(16, "Anna Xylander")), patch(17, twin, 1, txt(16, "A. Xylander")),
			patch(17, alone, 1, txt(16, "Otto Xylander")), patch(16, account, 4, txt(16, "Acme Ltd"))), crm.Merged, crm.CodeErased)
		if b.records[account].Value(16).Str() != "Acme Ltd" {
			t.Error("the edit of another record did not stand")
		}
		delete(b.records, alone) // its tombstone was trimmed
		want(t, b.decideIn(t, 5, Env{HLC: 50, Home: north}, patch(17, alone, 1, txt(16, "Otto Xylander"))), crm.Rejected, crm.CodeDeleted)
		if got := b.told(); bytes.Contains(got, []byte("Xylander")) {
			t.Error("a late edit brought the name back")
		}
	})
	t.Run("KnownEdits", func(t *testing.T) {
		want(t, b.decideIn(t, 1, atOffice(60), patch(17, anna, b.rev, txt(16, "Somebody else"))), crm.Rejected, crm.CodeErased)
		want(t, b.decideIn(t, 1, atOffice(61), crm.Op{Kind: crm.OpRestore, Entity: 17, Record: twin, Seen: crm.Token{Rev: b.rev}}), crm.Rejected, crm.CodeErased)
	})
	t.Run("Acknowledged", func(t *testing.T) {
		site := Env{HLC: 70, Home: north}
		tell := func(n string) crm.Op {
			return crm.Op{Kind: crm.OpSetAdd, Entity: crm.EntityErasure, Record: rid(9), Cells: []crm.Input{{Field: crm.ErasureAcknowledged, Value: crm.ChoicesValue(n)}}}
		}
		want(t, b.decideIn(t, 4, site, tell("4")), crm.Rejected, crm.CodeForbidden) // a person says so
		b.actor = "node-4"
		want(t, b.decideIn(t, 4, site, tell("4")), crm.Accepted, "")
		want(t, b.decideIn(t, 4, site, tell("5")), crm.Rejected, crm.CodeForbidden)
		b.actor = ""
	})
	t.Run("Evidence", func(t *testing.T) { // also against who may do everything
		made := b.erasing(rid(7), crm.ErasureRecords, anna)
		want(t, b.decideIn(t, 4, Env{HLC: 80, Home: north}, made), crm.Rejected, crm.CodeForbidden)
		made.Cells = append(made.Cells, crm.Input{Field: crm.ErasureAcknowledged, Value: crm.ChoicesValue("4")})
		for _, op := range []crm.Op{made, patch(crm.EntityErasure, rid(9), b.rev, crm.Input{Field: crm.ErasureRecords, Value: crm.Value{}}), {Kind: crm.OpDelete, Entity: crm.EntityErasure, Record: rid(9), Seen: crm.Token{Rev: b.rev}},
			{Kind: crm.OpSetAdd, Entity: crm.EntityErasure, Record: rid(9), Cells: []crm.Input{{Field: crm.ErasureAcknowledged, Value: crm.ChoicesValue("5")}}}} {
			want(t, b.decideIn(t, 1, atOffice(80), op), crm.Rejected, crm.CodeForbidden)
		}
	})
	t.Run("MergedToo", func(t *testing.T) { // whose sealed values are in old copies
		if got := b.records[rid(9)].Value(crm.ErasureRecords).Set(); !slices.Contains(got, "contact:"+twin.String()) || len(got) != 3 {
			t.Errorf("it names %v", got)
		}
	})
}

// TestErase_PapersKeepTheName leaves the name of who an invoice is about until that may go.
func TestErase_PapersKeepTheName(t *testing.T) {
	b := newBook(t)
	anna := rid(2)
	want(t, b.decideIn(t, 1, atOffice(10), create(17, anna, txt(16, "Anna"))), crm.Accepted, "")
	want(t, b.decideIn(t, 1, atOffice(20), b.erasing(rid(8), crm.ErasureNamed, anna)), crm.Accepted, "")
	if r := b.records[anna]; r.Deleted || r.Value(16).Str() != "Anna" || !r.Erased() {
		t.Errorf("the name is not kept: %+v", r)
	}
	want(t, b.decideIn(t, 1, atOffice(30), b.erasing(rid(9), crm.ErasureRecords, anna)), crm.Accepted, "")
	if r := b.records[anna]; !r.Deleted || len(r.Cells) != 1 {
		t.Errorf("when the hold has ended, something is left: %+v", r)
	}
}
