package decide_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// TestReencrypt re-encrypts a value during concurrent edits. It must neither lose an edit nor hide a
// conflict between two users.
func TestReencrypt(t *testing.T) {
	view := newMemView(t)
	person := &crm.Entity{
		ID: 30, Name: "person", Label: "Person", Plural: "Persons",
		Home: crm.HomeHeadOffice, Delete: crm.EditWins, Title: []string{"name"},
		Fields: []*crm.Field{
			{ID: 16, Name: "name", Label: "Name", Kind: crm.Text},
			{ID: 17, Name: "number", Label: "Number", Kind: crm.Encrypted},
		},
	}
	s, err := crm.NewSchema(1, append(testEntities(), person)...)
	if err != nil {
		t.Fatal(err)
	}
	view.schema = s
	id := rid(1)
	encrypted := func(text string) crm.Input { return crm.Input{Field: 17, Value: crm.EncryptedValue([]byte(text))} }
	reencrypt := func(hlc crm.HLC, baseRev crm.Rev, text string) crm.Decision {
		view.actor, view.intent = "cluster", crm.IntentReencrypt
		defer func() { view.actor, view.intent = "", "" }()
		return view.decideIn(t, 1, atMaster(hlc), patch(30, id, baseRev, encrypted(text)))
	}
	assertCiphertext := func(text string) {
		t.Helper()
		if got := string(view.records[id].Value(17).Encrypted()); got != text {
			t.Errorf("the record has %q, want %q", got, text)
		}
	}
	wantOutcome(t, view.decideIn(t, 2, atMaster(10), create(30, id, txt(16, "Anna"), encrypted("1 old key"))), crm.Accepted, "")
	baseRev := view.rev
	wantOutcome(t, reencrypt(30, baseRev, "1 new key"), crm.Accepted, "")
	assertCiphertext("1 new key")
	if r := view.records[id]; r.Entered != view.rev || r.Cell(17).Stamp.Rev != baseRev {
		t.Errorf("want an updated Entered and an unchanged stamp, got: %+v", r)
	}
	// This edit was made before the re-encryption, and synced after it.
	wantOutcome(t, view.decideIn(t, 3, atMaster(20), patch(30, id, baseRev, encrypted("2 old key"))), crm.Accepted, "")
	assertCiphertext("2 old key")
	wantOutcome(t, reencrypt(40, baseRev, "1 newest key"), crm.Accepted, "")
	assertCiphertext("2 old key")
	wantOutcome(t, reencrypt(50, view.rev, "2 new key"), crm.Accepted, "")
	wantOutcome(t, view.decideIn(t, 4, atMaster(15), patch(30, id, baseRev, encrypted("3"))), crm.Merged, "") // a conflict between two users
	assertCiphertext("2 new key")
	deletion := crm.Op{Kind: crm.OpDelete, Entity: 30, Record: id, BaseVersion: crm.Version{Rev: view.rev}}
	wantOutcome(t, view.decideIn(t, 2, atMaster(60), deletion), crm.Accepted, "")
	wantOutcome(t, reencrypt(70, baseRev, "1"), crm.Accepted, "")
	if !view.records[id].Deleted {
		t.Error("re-encryption restored a deleted record")
	}
}
