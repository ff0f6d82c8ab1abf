package decide

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// TestSealAnew changes the keys under a value while people enter others: nobody's edit is lost
// to it, and no conflict between two people is hidden by it.
func TestSealAnew(t *testing.T) {
	b := newBook(t)
	s, err := crm.NewSchema(1, append(testEntities(), &crm.Entity{ID: 30, Name: "person", Label: "Person", Plural: "Persons", Home: crm.HomeHeadOffice, Delete: crm.EditWins, Title: []string{"name"}, Fields: []*crm.Field{
		{ID: 16, Name: "name", Label: "Name", Kind: crm.Text}, {ID: 17, Name: "number", Label: "Number", Kind: crm.Sealed}}})...)
	if err != nil {
		t.Fatal(err)
	}
	b.schema = s
	id := rid(1)
	sealed := func(text string) crm.Input { return crm.Input{Field: 17, Value: crm.SealedValue([]byte(text))} }
	anew := func(hlc crm.HLC, seen crm.Rev, text string) crm.Decision {
		b.actor, b.intent = "cluster", crm.IntentSealAnew
		defer func() { b.actor, b.intent = "", "" }()
		return b.decideIn(t, 1, atOffice(hlc), patch(30, id, seen, sealed(text)))
	}
	has := func(text string) {
		t.Helper()
		if got := string(b.records[id].Value(17).Sealed()); got != text {
			t.Errorf("the record has %q, want %q", got, text)
		}
	}
	want(t, b.decideIn(t, 2, atOffice(10), create(30, id, txt(16, "Anna"), sealed("1 old key"))), crm.Accepted, "")
	seen := b.rev
	want(t, anew(30, seen, "1 new key"), crm.Accepted, "")
	has("1 new key")
	if r := b.records[id]; r.Entered != b.rev || r.Cell(17).Stamp.Rev != seen {
		t.Errorf("replicas are not sent the value, or it is another edit: %+v", r)
	}
	want(t, b.decideIn(t, 3, atOffice(20), patch(30, id, seen, sealed("2 old key"))), crm.Accepted, "") // entered before, sent after
	has("2 old key")
	want(t, anew(40, seen, "1 newest key"), crm.Accepted, "")
	has("2 old key")
	want(t, anew(50, b.rev, "2 new key"), crm.Accepted, "")
	want(t, b.decideIn(t, 4, atOffice(15), patch(30, id, seen, sealed("3"))), crm.Merged, "") // two people
	has("2 new key")
	want(t, b.decideIn(t, 2, atOffice(60), crm.Op{Kind: crm.OpDelete, Entity: 30, Record: id, Seen: crm.Token{Rev: b.rev}}), crm.Accepted, "")
	want(t, anew(70, seen, "1"), crm.Accepted, "")
	if !b.records[id].Deleted {
		t.Error("new keys have brought a deleted record back")
	}
}
