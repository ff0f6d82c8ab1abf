package lostdata

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestSortByLinks_BreaksCycles(t *testing.T) {
	primary := &crm.Field{ID: 16, Name: "primary_contact", Kind: crm.Link, Target: "contact"}
	parent := &crm.Field{ID: 16, Name: "account", Kind: crm.Link, Target: "account"}
	account := &crm.Entity{ID: 16, Name: "account", Fields: []*crm.Field{primary}}
	contact := &crm.Entity{ID: 17, Name: "contact", Parent: "account", Fields: []*crm.Field{parent}}
	schema, err := crm.NewSchema(1, account, contact)
	if err != nil {
		t.Fatal(err)
	}
	create := func(e *crm.Entity, id crm.RecordID, link *crm.Field, target crm.RecordID) *Item {
		return &Item{Changes: []*Change{{Action: Create, Entity: e.Name, Record: id, Fields: []Value{{Field: link, Saved: crm.LinkValue(target)}},
			source: &saved{Record: &crm.Record{Entity: e.ID, ID: id}, e: e}}}}
	}
	var got []string
	items := []*Item{
		create(contact, crm.RecordID{2}, parent, crm.RecordID{1}),
		create(account, crm.RecordID{1}, primary, crm.RecordID{2}),
	}
	for _, item := range sortByLinks(schema, items) {
		c := item.Changes[0]
		got = append(got, fmt.Sprintf("%s %s with %d links", c.Action, c.Entity, len(c.Fields)))
	}
	if want := []string{"create account with 0 links", "create contact with 1 links", "update account with 1 links"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDecode_RejectsDamage(t *testing.T) {
	rec := &crm.Record{Entity: 16, ID: crm.RecordID{1}}
	valid := NewCopy(Origin{Timeline: 1}, &crm.Entity{Name: "account"}, rec, nil)
	encode := func(c Copy) []byte {
		b, err := Encode([]Copy{c})
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	if got, err := Decode(encode(valid), MaxOffer); err != nil || len(got) != 1 || got[0].ID != rec.ID {
		t.Fatalf("valid offer: got %v, %v", got, err)
	}
	extraName, wrongChecksum := valid, encode(valid)
	extraName.Fields = []string{"name"}
	wrongChecksum[len(wrongChecksum)-5] ^= 1
	for name, b := range map[string][]byte{"no record": encode(Copy{}), "more names than cells": encode(extraName), "wrong checksum": wrongChecksum} {
		if _, err := Decode(b, MaxOffer); err == nil {
			t.Errorf("%s: got no error", name)
		}
	}
	if _, err := Decode(encode(valid), 20); err == nil {
		t.Error("over the limit: got no error")
	}
}
