package crm

import (
	"bytes"
	"slices"
	"testing"
)

// erasing is the Mutation by which head office forgets contacts.
func (b *book) erasing(id RecordID, field FieldID, contacts ...RecordID) Op {
	var all []string
	for _, c := range contacts {
		all = append(all, SubjectText(b.schema.Entity("contact"), c))
	}
	return create(EntityErasure, id, Input{field, ChoicesValue(all...)}, Input{ErasureRequestedAt, InstantMillis(1)})
}

// told returns every value that the book holds, as bytes.
func (b *book) told() []byte {
	var out []byte
	for r := range b.sorted(func(*Record) bool { return true }) {
		out = AppendRecord(out, r)
	}
	return out
}

func atOffice(hlc HLC) Env { return Env{HLC: hlc, Home: north, Admin: true} }

// TestErase_NothingOfAPersonIsLeft forgets one who was merged, is on the attention list and
// is the main contact of a customer.
func TestErase_NothingOfAPersonIsLeft(t *testing.T) {
	b := newBook(t)
	account, anna, twin, alone := rid(1), rid(2), rid(3), rid(4)
	want(t, b.decideIn(t, 1, atOffice(10), create(16, account, txt(16, "Acme")), create(17, anna, txt(16, "Anna Xylander"), link(17, account)),
		create(17, twin, txt(16, "A. Xylander"), link(17, account)), create(17, alone, txt(16, "Otto Xylander"))), Accepted, "")
	want(t, b.decideIn(t, 1, atOffice(20), patch(16, account, 1, link(24, anna)), MergeOp(17, twin, anna, Token{Rev: 1})), Accepted, "")
	want(t, b.decideIn(t, 2, atOffice(30), patch(17, anna, 1, txt(16, "Ann Xylander"))), Accepted, "")
	want(t, b.decideIn(t, 3, atOffice(25), patch(17, anna, 1, txt(16, "Anne Xylander"))), Merged, "")

	d := b.decideIn(t, 1, atOffice(40), b.erasing(rid(9), ErasureRecords, anna, alone))
	want(t, d, Accepted, "")
	if got := b.told(); bytes.Contains(got, []byte("Xylander")) {
		t.Error("the records still tell the name")
	}
	if r := b.records[anna]; r.Deleted || !r.Erased() || r.Value(16).Str() != ErasedText || r.Value(17).Link() != account {
		t.Errorf("who others lead to is not there without a name: %+v", r)
	}
	if r := b.records[alone]; !r.Deleted || !r.Erased() {
		t.Errorf("who nobody leads to is not deleted: %+v", r)
	}

	t.Run("LateEdits", func(t *testing.T) { // of who has not heard of it, while other records stand beside
		want(t, b.decideIn(t, 4, Env{HLC: 50, Home: north}, patch(17, anna, 4, txt(16, "Anna Xylander")), patch(17, twin, 1, txt(16, "A. Xylander")),
			patch(17, alone, 1, txt(16, "Otto Xylander")), patch(16, account, 4, txt(16, "Acme Ltd"))), Merged, CodeErased)
		if b.records[account].Value(16).Str() != "Acme Ltd" {
			t.Error("the edit of another record did not stand")
		}
		delete(b.records, alone) // its tombstone was trimmed
		want(t, b.decideIn(t, 5, Env{HLC: 50, Home: north}, patch(17, alone, 1, txt(16, "Otto Xylander"))), Rejected, CodeDeleted)
		if got := b.told(); bytes.Contains(got, []byte("Xylander")) {
			t.Error("a late edit brought the name back")
		}
	})
	t.Run("KnownEdits", func(t *testing.T) {
		want(t, b.decideIn(t, 1, atOffice(60), patch(17, anna, b.rev, txt(16, "Somebody else"))), Rejected, CodeErased)
		want(t, b.decideIn(t, 1, atOffice(61), Op{Kind: OpRestore, Entity: 17, Record: twin, Seen: Token{Rev: b.rev}}), Rejected, CodeErased)
	})
	t.Run("Acknowledged", func(t *testing.T) {
		site := Env{HLC: 70, Home: north}
		tell := func(n string) Op {
			return Op{Kind: OpSetAdd, Entity: EntityErasure, Record: rid(9), Cells: []Input{{ErasureAcknowledged, ChoicesValue(n)}}}
		}
		want(t, b.decideIn(t, 4, site, tell("4")), Rejected, CodeForbidden) // a person says so
		b.actor = "node-4"
		want(t, b.decideIn(t, 4, site, tell("4")), Accepted, "")
		want(t, b.decideIn(t, 4, site, tell("5")), Rejected, CodeForbidden)
		b.actor = ""
	})
	t.Run("Evidence", func(t *testing.T) { // also against who may do everything
		made := b.erasing(rid(7), ErasureRecords, anna)
		want(t, b.decideIn(t, 4, Env{HLC: 80, Home: north}, made), Rejected, CodeForbidden)
		made.Cells = append(made.Cells, Input{ErasureAcknowledged, ChoicesValue("4")})
		for _, op := range []Op{made, patch(EntityErasure, rid(9), b.rev, Input{ErasureRecords, Value{}}), {Kind: OpDelete, Entity: EntityErasure, Record: rid(9), Seen: Token{Rev: b.rev}},
			{Kind: OpSetAdd, Entity: EntityErasure, Record: rid(9), Cells: []Input{{ErasureAcknowledged, ChoicesValue("5")}}}} {
			want(t, b.decideIn(t, 1, atOffice(80), op), Rejected, CodeForbidden)
		}
	})
	t.Run("MergedToo", func(t *testing.T) { // whose sealed values are in old copies
		if got := b.records[rid(9)].Value(ErasureRecords).Set(); !slices.Contains(got, "contact:"+twin.String()) || len(got) != 3 {
			t.Errorf("it names %v", got)
		}
	})
}

// TestErase_PapersKeepTheName leaves the name of who an invoice is about until that may go.
func TestErase_PapersKeepTheName(t *testing.T) {
	b := newBook(t)
	anna := rid(2)
	want(t, b.decideIn(t, 1, atOffice(10), create(17, anna, txt(16, "Anna"))), Accepted, "")
	want(t, b.decideIn(t, 1, atOffice(20), b.erasing(rid(8), ErasureNamed, anna)), Accepted, "")
	if r := b.records[anna]; r.Deleted || r.Value(16).Str() != "Anna" || !r.Erased() {
		t.Errorf("the name is not kept: %+v", r)
	}
	want(t, b.decideIn(t, 1, atOffice(30), b.erasing(rid(9), ErasureRecords, anna)), Accepted, "")
	if r := b.records[anna]; !r.Deleted || len(r.Cells) != 1 {
		t.Errorf("when the hold has ended, something is left: %+v", r)
	}
}
