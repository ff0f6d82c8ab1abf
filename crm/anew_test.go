package crm

import (
	"slices"
	"testing"
)

func TestForgotten_OnlyWhatHasKeys(t *testing.T) {
	s, err := NewSchema(1, append(testEntities(), &Entity{ID: 30, Name: "person", Label: "Person", Plural: "Persons", Home: HomeHeadOffice, Title: []string{"name"}, Fields: []*Field{
		{ID: 16, Name: "name", Label: "Name", Kind: Text}, {ID: 17, Name: "number", Label: "Number", Kind: Sealed}}})...)
	if err != nil {
		t.Fatal(err)
	}
	erasure := &Record{Entity: EntityErasure, Cells: []Cell{{Field: ErasureRecords, Value: ChoicesValue("person:"+rid(1).String(), "order:"+rid(2).String())},
		{Field: ErasureNamed, Value: ChoicesValue("person:" + rid(3).String())}}}
	if got := s.Forgotten(erasure); !slices.Equal(got, []RecordID{rid(1), rid(3)}) {
		t.Errorf("keys of %v are destroyed", got)
	}
}
